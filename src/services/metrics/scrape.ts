/** One scrape of a node, in slices: with many partitions or groups its text has megabytes. */
import { inSlices, type Steps } from "../../../base/slices.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { type LazyFamily, type Sample, textChunks } from "../../common/http/exposition.ts";
import { processMetrics, procText } from "../../common/http/process-metrics.ts";
import { diskIoMetrics } from "./disk-io-metrics.ts";
import { readMetrics } from "./metrics.ts";
import { statusMetrics } from "./status-metrics.ts";

export async function scrape(
  services: Services,
  further: readonly LazyFamily[],
  isVisible?: (sample: Sample) => boolean,
): Promise<Buffer<ArrayBuffer>> {
  const ofProcess = [...(await processMetrics()), ...diskIoMetrics(await procText("/proc/self/io"))];
  const ofStatus = statusMetrics(services.status?.recent());
  function* steps(): Steps<Buffer<ArrayBuffer>> {
    const chunks: Uint8Array[] = [];
    for (const text of textChunks(
      [...(yield* readMetrics(services)), ...ofProcess, ...ofStatus, ...further],
      isVisible,
    )) {
      if (text !== "") chunks.push(Buffer.from(text));
      yield;
    }
    return yield* joined(chunks);
  }
  return inSlices(services.clock, "metrics scrape", steps());
}

/** `Buffer.concat` in steps: fresh pages make it take a millisecond for each megabyte. */
export function* joined(chunks: readonly Uint8Array[]): Steps<Buffer<ArrayBuffer>> {
  const whole = Buffer.allocUnsafeSlow(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
    yield;
  }
  return whole;
}
