/** The size that the logs of some directories may have together, and the order in which they give up space. */

import { type SliceClock, Slices } from "../../base/slices.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { dropOlderBatches } from "../log/exact-retention.ts";
import type { Log } from "../log/log.ts";
import { deletable, readByAll } from "../log/retention.ts";
import { positionOf } from "../log/split-segment.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";
import { unlessLogFails } from "./reclaim.ts";

/** Followers may exceed the budget by this share, so that brokers which reach it together keep their ISRs. */
const REPLICATION_EXCESS = 0.05;

export class DiskBudget {
  private readonly limitBytes: number;
  private usedBytes: number;
  private readonly isExempt: (topic: string) => boolean;

  /** Exempt topics are never rejected: no space is freed unless consumers can commit their offsets. */
  constructor(limitBytes: number, usedBytes: number, isExempt: (topic: string) => boolean) {
    this.limitBytes = limitBytes;
    this.usedBytes = usedBytes;
    this.isExempt = isExempt;
  }

  /** @throws KAFKA_STORAGE_ERROR, which clients retry */
  admit(bytes: number, origin: AppendOrigin, topic: string): void {
    if (this.usedBytes >= this.limitBytes) {
      const isFarOver = this.usedBytes >= this.limitBytes * (1 + REPLICATION_EXCESS);
      if ((origin === "client" || (origin === "replication" && isFarOver)) && !this.isExempt(topic))
        throw new KafkaError(
          "KAFKA_STORAGE_ERROR",
          `The logs have reached their disk budget of ${this.limitBytes} bytes`,
        );
    }
    this.usedBytes += bytes;
  }
}

/** A log whose topic lets the budget delete records. */
export interface ReadLogPrefix {
  readonly log: Log;
  /** Every group has read the records below this offset. */
  readonly readOffset: number;
  readonly minAgeMs: number;
}

/**
 * Deletes the oldest segments that have been read, until `wantedBytes` are gone. If those are not enough, it advances
 * log start offsets within segments, and `reclaimSpace` frees that space.
 */
export async function deleteReadRecords(
  clock: SliceClock,
  prefixes: readonly ReadLogPrefix[],
  wantedBytes: number,
  nowMs: number,
): Promise<void> {
  const slices = new Slices(clock, "disk budget");
  const step = async (log: Log, work: () => unknown): Promise<void> => {
    if (slices.isOver()) await slices.next();
    if (!log.local.truncating && !log.damage.exists) await unlessLogFails(log, work);
  };
  const whole: (ReadLogPrefix & { timestamp: number })[] = [];
  const partial: typeof whole = [];
  for (const prefix of prefixes) {
    const { local } = prefix.log;
    await step(prefix.log, () => {
      const segments = deletable(local, readByAll(local, prefix.readOffset, prefix.minAgeMs, nowMs));
      for (const segment of segments) whole.push({ ...prefix, timestamp: segment.largestTimestamp() });
      const next = local.segments.at(segments.length);
      if (next !== undefined) partial.push({ ...prefix, timestamp: next.firstBatchTimestamp() });
    });
  }
  let leftBytes = wantedBytes;
  for (const { log, readOffset, minAgeMs } of whole.sort((a, b) => a.timestamp - b.timestamp)) {
    if (leftBytes <= 0) return;
    await step(log, () => {
      const { sizeBytes } = log.local.segments.first;
      leftBytes -= sizeBytes * log.local.deleteBy(readByAll(log.local, readOffset, minAgeMs, nowMs), 1);
    });
  }
  for (const { log, readOffset, minAgeMs } of partial.sort((a, b) => a.timestamp - b.timestamp)) {
    if (leftBytes <= 0) return;
    await step(log, async () => {
      await dropOlderBatches(log.local, nowMs - minAgeMs, readOffset, "disk budget");
      leftBytes -= log.local.health.guardRead(() => positionOf(log.local.segments.first, log.logStartOffset));
    });
  }
}
