/** Kafka's RequestMetrics: the counts, errors and times of each API. */
import type { ApiMetrics, RequestMetrics } from "../../broker/apis/handler/request-metrics.ts";
import { type Family, type Sample, sample } from "../../common/http/exposition.ts";
import { histogramFamilies } from "./histograms.ts";

const times = [
  ["totaltimems", "totalMs", "Total request time in milliseconds"],
  ["requestqueuetimems", "queueMs", "Time waiting for the scheduler or for response memory in milliseconds"],
  ["localtimems", "localMs", "Local processing time in milliseconds"],
  ["remotetimems", "remoteMs", "Time waiting for replication, new records or fsync in milliseconds"],
  ["responsesendtimems", "sendMs", "Response send time in milliseconds"],
  ["throttletimems", "throttleMs", "Quota throttle time in milliseconds"],
] as const satisfies readonly (readonly [string, keyof ApiMetrics, string])[];

export function requestMetrics({ byName }: RequestMetrics): Family[] {
  const all = [...byName];
  const family = (name: string, type: Family["type"], help: string, samples: Sample[]): Family => {
    return { name: `kafka_network_requestmetrics_${name}`, type, help, samples };
  };
  const requests = all.flatMap(([request, { requests }]) =>
    Object.entries(requests).map(([version, count]) => sample(count, { request, version })),
  );
  const errors = all.flatMap(([request, { namedErrors }]) =>
    namedErrors.map(([error, count]) => sample(count, { request, error })),
  );
  return [
    family("requests_total", "counter", "Completed requests.", requests),
    family(
      "errors_total",
      "counter",
      "Error codes in responses, counted per partition or other response entry.",
      errors,
    ),
    ...times.flatMap(([name, time, help]) => {
      const counted = all.filter(([, metrics]) => metrics[time].count > 0);
      const histograms = counted.map(([request, metrics]) => [metrics[time], { request }] as const);
      return histogramFamilies(`kafka_network_requestmetrics_${name}`, help, histograms);
    }),
  ];
}
