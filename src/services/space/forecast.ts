/** Predicts the size of logs from their write rates and their retention. */
import type { RetentionLimits } from "../../../storage/log/retention.ts";

/** A rate covers between one and two of these periods. */
const PERIOD_MS = 3_600_000;

export interface LogGrowth extends RetentionLimits {
  readonly sizeBytes: number;
  readonly bytesPerMs: number;
}

export interface Forecast {
  readonly fullInMs: number | null;
  readonly levelBytes: number | null;
}

/** Each log grows at its rate until it has what its retention keeps. None is expected to shrink. */
export function forecast(logs: readonly LogGrowth[], freeBytes: number): Forecast {
  const growing = logs
    .filter(({ bytesPerMs }) => bytesPerMs > 0)
    .map(({ sizeBytes, bytesPerMs, retentionBytes, retentionMs }) => {
      const bySize = retentionBytes < 0 ? Infinity : retentionBytes;
      const byTime = retentionMs < 0 ? Infinity : retentionMs * bytesPerMs;
      return { bytesPerMs, forMs: Math.max(0, Math.min(bySize, byTime) - sizeBytes) / bytesPerMs };
    })
    .sort((a, b) => a.forMs - b.forMs || 0);
  const growth = growing.reduce((sum, { bytesPerMs, forMs }) => sum + bytesPerMs * forMs, 0);
  const levelBytes = growth === Infinity ? null : Math.round(logs.reduce((sum, log) => sum + log.sizeBytes, growth));
  if (freeBytes <= 0) return { fullInMs: 0, levelBytes };
  let rate = growing.reduce((sum, { bytesPerMs }) => sum + bytesPerMs, 0);
  let leftBytes = freeBytes;
  for (const { bytesPerMs, forMs } of growing) {
    if (leftBytes / rate <= forMs) return { fullInMs: Math.round(leftBytes / rate), levelBytes };
    leftBytes -= bytesPerMs * forMs;
    rate -= bytesPerMs;
  }
  return { fullInMs: null, levelBytes };
}

interface ByteCount {
  readonly atMs: number;
  readonly bytes: number;
}

/** The average growth of a byte count over the last one to two hours. */
export class WriteRate {
  #older: ByteCount;
  #newer: ByteCount;

  constructor(atMs: number, bytes: number) {
    this.#older = { atMs, bytes };
    this.#newer = this.#older;
  }

  bytesPerMs(nowMs: number, bytes: number): number {
    if (nowMs - this.#newer.atMs >= PERIOD_MS) [this.#older, this.#newer] = [this.#newer, { atMs: nowMs, bytes }];
    return Math.max(0, bytes - this.#older.bytes) / Math.max(1, nowMs - this.#older.atMs);
  }
}
