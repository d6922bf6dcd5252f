/**
 * Collects the garbage of HTTP work before it exhausts a small memory limit. Uploads and streamed responses can leave
 * 250 MB of it in a second, and the runtime starts its own collections by the size of its heap, not of the process.
 */
import type { Clock } from "../../../base/ports.ts";

/** With more memory, the runtime's own collections come in time. */
const SMALL_MEMORY_BYTES = 1 << 30;
/** A collection blocks the event loop, so none is forced while the process has less than this share of the limit. */
const RESIDENT_SHARE = 0.65;
/** The process must also have grown by this share of the limit: what a collection could not free is not garbage. */
const GROWTH_SHARE = 0.05;
/** Reading the resident memory opens a file. */
const CHECK_INTERVAL_MS = 5;
/** Growth during such a pause in HTTP work has another cause, for which a scrape or a health probe must not wait. */
const PAUSE_MS = 1_000;
/** In reports of event loop stalls. */
const WORK_NAME = "a garbage collection near the memory limit";

export interface ProcessMemory {
  /** Infinity without a limit. */
  readonly limitBytes: number;
  /** May throw. */
  residentBytes(): number;
  collect(): void;
}

export function processMemory(): ProcessMemory {
  return {
    limitBytes: Number(process.env.BUN_JSC_forceRAMSize) || process.constrainedMemory() || Infinity,
    residentBytes: () => process.memoryUsage.rss(),
    collect: () => void Bun.gc(true),
  };
}

/** Returns the function to call after each turn of the event loop that had HTTP work. */
export function garbageCheck(clock: Pick<Clock, "ticksMs" | "loop">, memory: ProcessMemory): () => void {
  const { limitBytes } = memory;
  if (limitBytes > SMALL_MEMORY_BYTES) return () => {};
  let checkedMs = -Infinity;
  /** The least resident memory since the last forced collection or pause. */
  let lowestBytes = Infinity;
  return () => {
    const nowMs = clock.ticksMs();
    if (nowMs - checkedMs < CHECK_INTERVAL_MS) return;
    if (nowMs - checkedMs >= PAUSE_MS) lowestBytes = Infinity;
    checkedMs = nowMs;
    const bytes = tryResidentBytes(memory);
    if (bytes === null) return;
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes < RESIDENT_SHARE * limitBytes || bytes - lowestBytes < GROWTH_SHARE * limitBytes) return;
    clock.loop?.working(WORK_NAME);
    memory.collect();
    checkedMs = clock.ticksMs();
    lowestBytes = tryResidentBytes(memory) ?? bytes;
  };
}

/** Null if the process has no free file descriptor. */
function tryResidentBytes(memory: ProcessMemory): number | null {
  try {
    return memory.residentBytes();
  } catch {
    return null;
  }
}
