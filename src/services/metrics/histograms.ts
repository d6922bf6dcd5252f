/** Writes histograms as the JMX exporter's example for Kafka does: a count, and quantiles. */
import type { Histogram } from "../../../base/histogram.ts";
import { type Family, type Labels, sample } from "../../common/http/exposition.ts";

const quantiles = ["0.50", "0.75", "0.95", "0.98", "0.99", "0.999"] as const;
const shares = quantiles.map(Number);

export function histogramFamilies(
  name: string,
  help: string,
  histograms: readonly (readonly [Histogram, Labels])[],
): Family[] {
  const counts = histograms.map(([{ count }, labels]) => sample(count, labels));
  const spread = histograms.flatMap(([histogram, labels]) =>
    histogram.quantiles(shares).map((value, n) => sample(value, { ...labels, quantile: quantiles[n] as string })),
  );
  return [
    { name: `${name}_count`, type: "counter", help: `${help}: sample count.`, samples: counts },
    { name, type: "gauge", help: `${help}: recent quantiles.`, samples: spread },
  ];
}
