/**
 * Collects the garbage of HTTP work before it exhausts a small memory limit. Uploads and streamed responses can leave
 * 250 MB of it in a second, and the runtime starts its own collections by the size of its heap, not of the process.
 */
import type { Clock } from "../../../base/ports.ts";

/** With more memory, the runtime's own collections come in time. */
const SMALL_MEMORY_BYTES = 1 << 30;
/** A collection blocks the event loop, so none is forced while the process has less than this share of the limit. */
const RESIDENT_SHARE = 0.65;
/** Nor before it has grown by this share: what the last collection could not free is not garbage. */
const GROWTH_SHARE = 0.05;
/** Reading the resident memory opens a file. */
const CHECK_INTERVAL_MS = 5;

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
export function garbageCheck(clock: Pick<Clock, "ticksMs">, memory: ProcessMemory): () => void {
  const { limitBytes } = memory;
  if (limitBytes > SMALL_MEMORY_BYTES) return () => {};
  let nextCheckMs = 0;
  /** The least resident memory since the last forced collection. */
  let lowestBytes = Infinity;
  return () => {
    const nowMs = clock.ticksMs();
    if (nowMs < nextCheckMs) return;
    nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    const bytes = tryResidentBytes(memory);
    if (bytes === null) return;
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes < RESIDENT_SHARE * limitBytes || bytes - lowestBytes < GROWTH_SHARE * limitBytes) return;
    memory.collect();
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
