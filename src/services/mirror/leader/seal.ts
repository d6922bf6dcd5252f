/**
 * Prepares a log for local producers. It aborts the source's open transactions, and clears the state of each source
 * producer whose id a local one may have. Both are ABORT markers, so every replica derives the same state (ADR 35).
 */
import * as batch from "../../../../protocol/records/batch.ts";
import { buildControlBatch } from "../../../../protocol/records/builder.ts";
import type { ProducerDescription } from "../../../../storage/producer-state/producer-state.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import { PROMOTION_EPOCHS } from "../controller.ts";
import type { IdRanges, SealedPartition } from "./requests.ts";

/**
 * After `restart` a producer must begin with sequence 0. After `forget` it may also go on with any sequence, as in a
 * topic that was created again: see `ProducerEntry.isForgotten`.
 */
type Reset = "restart" | "forget";

/** The producer epoch and the coordinator epoch of each marker that a producer needs. */
function markersFor(producer: ProducerDescription, ownIds: IdRanges, reset: Reset): (readonly [number, number])[] {
  const { producerId, producerEpoch, coordinatorEpoch, lastSequence, currentTxnStartOffset } = producer;
  const isOpen = currentTxnStartOffset >= 0;
  if (!ownIds.some(([from, to]) => producerId >= from && producerId < to)) {
    return isOpen ? [[producerEpoch, Math.max(0, coordinatorEpoch)]] : [];
  }
  const last = [0, reset === "forget" ? -1 : 0] as const;
  // A new producer starts in epoch 0, and only a change of the epoch clears the sequence numbers.
  if (producerEpoch === 0 && lastSequence >= 0) return [[1, 0], last];
  return isOpen || producerEpoch > 0 || coordinatorEpoch > last[1] ? [last] : [];
}

export function appendAbort(
  replica: Replica,
  {
    producerId,
    producerEpoch,
    coordinatorEpoch,
  }: Pick<ProducerDescription, "producerId" | "producerEpoch" | "coordinatorEpoch">,
  partitionLeaderEpoch: number,
  nowMs: number,
): void {
  const value = new Uint8Array(6); // version 0, then the coordinator epoch
  batch.putInt32(value, 2, coordinatorEpoch);
  const place = { baseOffset: replica.log.logEndOffset, partitionLeaderEpoch };
  const marker = buildControlBatch("ABORT", value, nowMs, {
    ...place,
    producerId,
    producerEpoch,
    isTransactional: true,
  });
  replica.log.append(marker, "replication");
  replica.mirrored(marker.length);
}

/** May be repeated, also by a later leader. Returns null until the whole ISR has the same log. */
export function seal(
  replica: Replica,
  ownIds: IdRanges,
  nowMs: number,
  reset: Reset = "restart",
): SealedPartition | null {
  const { log, topicId, partition, leaderEpoch } = replica;
  for (const producer of log.producers.active()) {
    for (const [producerEpoch, coordinatorEpoch] of markersFor(producer, ownIds, reset)) {
      appendAbort(replica, { ...producer, producerEpoch, coordinatorEpoch }, leaderEpoch, nowMs);
    }
  }
  if (!isReplicated(replica)) return null;
  const firstOwn = log.epochs.entries().find(({ epoch }) => epoch > leaderEpoch - PROMOTION_EPOCHS / 2);
  const endOffset = firstOwn?.startOffset ?? log.logEndOffset;
  const aborted = endOffset < log.logEndOffset ? log.abortedTransactions(endOffset, log.logEndOffset) : [];
  return { topicId, partition, endOffset, abortedTransactions: aborted.length };
}

/** The high watermark alone does not show a follower that has more than the leader. */
export function isReplicated({ followers, highWatermark, logEndOffset, role }: Replica): boolean {
  const hasSameEnd = (id: number): boolean =>
    id === role.leader || followers?.progressOf(id)?.endOffset === logEndOffset;
  return highWatermark === logEndOffset && (followers?.maximalIsr.every(hasSameEnd) ?? true);
}
