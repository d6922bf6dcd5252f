/**
 * The beginning of a large replay without filters, from bytes to bytes. It ends before the first record that needs a
 * decision, such as a dead letter or a key that the target may have, and leaves the rest to `replay`.
 */
import type { Clock } from "../../../../base/ports.ts";
import type { RecordCursor } from "../../../../protocol/records/cursor.ts";
import { isMaskHeader } from "../../../services/masking/marks.ts";
import { hashesAllKeys } from "../../../services/replay/placement.ts";
import { isLetter } from "../../../services/replay/queue-letters.ts";
import { type Content, formerPartition } from "../../../services/replay/record-file.ts";
import {
  progressText,
  type ReplayOptions,
  type ReplayTally,
  tallied,
  withStoredCount,
} from "../../../services/replay/replay.ts";
import type { ReplayTarget } from "../../../services/replay/target.ts";
import type { Skim } from "../../../services/search/skim.ts";
import type { Deliveries } from "./deliveries.ts";

/** So much is sent before its results are awaited. */
const REQUEST_BYTES = 2 << 20;
const RECORD_OVERHEAD_BYTES = 100;

export interface BulkCopy {
  readonly skim: Skim;
  /** Another topic than the source. */
  readonly target: ReplayTarget<Content> & { readonly deliveries: Deliveries };
  readonly options: ReplayOptions & Required<Pick<ReplayOptions, "keyMemory">>;
  /** No earlier timestamp may be kept. */
  readonly expiryMs: number;
  readonly clock: Clock;
}

/** @throws the cause, saying how many records are stored */
export async function copyInBulk(copy: BulkCopy, tally: ReplayTally): Promise<void> {
  const { skim, target, options, expiryMs, clock } = copy;
  const { deliveries } = target;
  const { keepsPartitions, keepsTimestamps, keyMemory } = options;
  try {
    const takesKeys = keepsPartitions || (await hashesAllKeys(target, keyMemory));
    const takesKeyless = !(await target.cleanupPolicy())?.includes("compact");
    const needsKeys = !keepsPartitions && target.partitions > 1;
    const isOrdinary = (cursor: RecordCursor, partition: number): boolean =>
      (cursor.keyLength < 0 ? takesKeyless : takesKeys) &&
      (!keepsPartitions || partition < target.partitions) &&
      (!keepsTimestamps || cursor.timestamp >= Math.max(0, expiryMs)) &&
      (cursor.headersCount === 0 || hasOrdinaryHeaders(cursor, target.name));
    let [sentBytes, nowMs, isOver] = [0, 0, false];
    const send = (cursor: RecordCursor, partition: number): boolean => {
      if (sentBytes >= REQUEST_BYTES) return false;
      isOver = !isOrdinary(cursor, partition);
      if (isOver) return false;
      const { bytes, contentAt, endAt } = cursor;
      const timestamp = keepsTimestamps ? cursor.timestamp : nowMs;
      const record = { timestamp, key: needsKeys ? cursor.key() : null, bytes, contentAt, endAt };
      deliveries.send(record, keepsPartitions ? partition : undefined);
      sentBytes += RECORD_OVERHEAD_BYTES + endAt - contentAt;
      return true;
    };
    while (!isOver && !target.signal.aborted) {
      target.setStatus(progressText(tally));
      [sentBytes, nowMs] = [0, clock.nowMs()];
      try {
        while (!isOver && sentBytes < REQUEST_BYTES && !target.signal.aborted) {
          if (await skim.fill()) skim.visit(send);
          else isOver = true;
        }
      } finally {
        await tallied(tally, deliveries.count, () => deliveries.results());
      }
      skim.confirm();
    }
  } catch (cause) {
    throw withStoredCount(cause, tally);
  } finally {
    target.setStatus("");
  }
}

function hasOrdinaryHeaders(cursor: RecordCursor, target: string): boolean {
  const record = { key: null, value: null, headers: cursor.headers(), partition: 0, timestamp: 0, isCommitted: true };
  return !isLetter(record) && formerPartition(record, target) === undefined && !record.headers.some(isMaskHeader);
}
