/** What the program does when a node starts it as one of its worker threads (ADR 0029, ADR 0042). */
import { INFLATED_BYTES_MAX } from "../../../protocol/records/codecs.ts";
import { scanBatch } from "../../../protocol/records/scan.ts";
import { isThread, parentPort } from "../../common/runtime/threads/named-thread.ts";
import { serveScans } from "../../common/runtime/threads/scan-thread.ts";
import { YieldingClock } from "../../common/runtime/threads/yielding-clock.ts";

export async function runWorker(): Promise<void> {
  if (isThread("search")) {
    const { StepRunner } = await import("../../services/search/thread/step-runner.ts");
    const runner = new StepRunner(new YieldingClock(), (message) => parentPort.postMessage(message));
    parentPort.onmessage = ({ data }) => runner.receive(data);
    runner.receive({ kind: "ping" });
  } else if (isThread("schemas")) (await import("../../services/registry/parsing/thread-main.ts")).serveSchemaJobs();
  else serveScans((batch, isLarge) => (isLarge ? scanBatch(batch, INFLATED_BYTES_MAX) : scanBatch(batch)));
}
