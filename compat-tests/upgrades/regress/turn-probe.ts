/**
 * Preloaded into a node of any release. A timer cannot fire during a turn of the event loop, so the thread's CPU time
 * between two ticks is that of the longest turn, plus at most one interval. Waiting for a CPU does not count.
 */
import { heapStats } from "bun:jsc";
import { appendFileSync } from "node:fs";

const INTERVAL_MS = 10;

if (Bun.isMainThread) {
  let last = process.threadCpuUsage();
  setInterval(() => {
    const now = process.threadCpuUsage();
    const cpuMs = (now.user - last.user + now.system - last.system) / 1_000;
    last = now;
    if (cpuMs > INTERVAL_MS) appendFileSync(process.env.TURN_PROBE_FILE as string, `${Date.now()} ${cpuMs}\n`);
  }, INTERVAL_MS).unref();
  // For `leaks.ts`. No release uses this signal. The size includes the memory of buffers.
  process.on("SIGWINCH", () => {
    Bun.gc(true);
    appendFileSync(process.env.HEAP_PROBE_FILE as string, `${heapStats().heapSize}\n`);
  });
}
