/** Loaded into a traced node. On SIGUSR2 it writes the traces since the last signal to traces.json in its directory. */
import { renameSync, writeFileSync } from "node:fs";
import { traceRequests } from "./steps.ts";
import type { RequestTrace } from "./summary.ts";

if (Bun.isMainThread) {
  const traces: RequestTrace[] = [];
  traceRequests(
    () => performance.now(),
    (times) => traces.push(times),
  );
  process.on("SIGUSR2", () => {
    writeFileSync("traces.tmp", JSON.stringify(traces.splice(0)));
    renameSync("traces.tmp", "traces.json");
  });
}
