/** What the program does when a node starts it as one of its worker threads (ADR 0029). */
import { scanBatch } from "../../protocol/records/scan.ts";
import { serveScans } from "../runtime/scan-thread.ts";

export function runWorker(): void {
  serveScans(scanBatch);
}
