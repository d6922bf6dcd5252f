/** Reads the transaction markers in the segments of a partition, and turns commits into aborts. */

import { free } from "../../../../base/free-buffer.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { leaderEpochOf } from "../../../../storage/segment/batch-facts.ts";
import { abortIfCommit, isCommitMarker, markerAt } from "../../mirror/recovery-points/markers.ts";
import type { OpenTransaction, Segment } from "../archive/format.ts";
import { byProducer, followTransaction, isTransactional } from "../copy/segment-buffer.ts";
import type { PartitionPlan } from "./plan.ts";
import type { SegmentReader } from "./segment-reader.ts";
import type { TransactionPart } from "./split-transactions.ts";

/** Turns each producer's markers from its offset on into ABORT markers. */
export function abortMarkers(bytes: Uint8Array, abortsFrom: ReadonlyMap<number, number>): void {
  if (abortsFrom.size === 0) return;
  for (let at = 0; at < bytes.length; at += batch.sizeBytes(bytes, at)) {
    if (!isTransactional(bytes, at) || !batch.isControl(bytes, at)) continue;
    if (batch.baseOffset(bytes, at) < (abortsFrom.get(batch.producerId(bytes, at)) ?? Infinity)) continue;
    abortIfCommit(bytes, at);
  }
}

/**
 * Visits the parts of transactions in offset order, from the first segment that `isFirst` accepts, and then the open
 * ones. Resolves with whether that was all.
 */
export async function scanParts(
  reader: SegmentReader,
  plan: PartitionPlan,
  isFirst: (segment: Segment) => boolean,
  visit: (producerId: number, part: TransactionPart) => void,
): Promise<boolean> {
  const { logId } = plan;
  const segments = plan.segments.filter(({ transactions }) => transactions !== null);
  const first = segments.findIndex(isFirst);
  const open = byProducer(segments[first]?.transactions ?? plan.openTransactions);
  /** By producer, as of its last records. Of records before the first segment nothing is known. */
  const written = new Map<number, { readonly recordsNotBeforeMs: number; readonly leaderEpoch: number }>();
  const firstOffsets = new Map(open.keys().map((id) => [id, (segments[first]?.fromOffset ?? plan.copied.offset) - 1]));
  const lastMarkerMs = new Map<number, number>();
  let brokerMs = -Infinity;
  const partOf = ({ producerId, epoch }: OpenTransaction, leaderEpoch: number) => ({
    logId,
    epoch,
    firstOffset: firstOffsets.get(producerId) ?? Infinity,
    recordsNotBeforeMs: written.get(producerId)?.recordsNotBeforeMs ?? -Infinity,
    hasNewLeader: written.get(producerId)?.leaderEpoch !== leaderEpoch,
  });
  for (const segment of first < 0 ? [] : segments.slice(first)) {
    const bytes = await reader.read(plan, segment);
    for (let at = 0; at < bytes.length; at += batch.sizeBytes(bytes, at)) {
      if (!isTransactional(bytes, at)) continue;
      const producerId = batch.producerId(bytes, at);
      const isMarker = batch.isControl(bytes, at);
      if (isMarker || batch.isLogAppendTime(bytes, at)) brokerMs = batch.maxTimestamp(bytes, at);
      if (!isMarker) written.set(producerId, { recordsNotBeforeMs: brokerMs, leaderEpoch: leaderEpochOf(bytes, at) });
      if (!isMarker && !open.has(producerId)) firstOffsets.set(producerId, batch.baseOffset(bytes, at));
      const ended = followTransaction(open, bytes, at);
      if (ended === undefined) continue;
      const marker = markerAt(bytes, at);
      const isCommit = isCommitMarker(bytes, at);
      const markerMs = Math.max(brokerMs, lastMarkerMs.get(producerId) ?? -Infinity);
      lastMarkerMs.set(producerId, markerMs);
      visit(producerId, {
        ...partOf(ended, leaderEpochOf(bytes, at)),
        outcome: isCommit ? "commit" : "abort",
        markerOffset: batch.baseOffset(bytes, at),
        markerMs,
        // The coordinator's own abort raises the epoch of an old client too.
        hasOwnEpoch: isCommit && batch.producerEpoch(bytes, at) > ended.epoch,
        coordinatorEpoch: marker?.coordinatorEpoch ?? -1,
      });
    }
    free(bytes);
  }
  for (const each of open.values()) {
    visit(each.producerId, {
      ...partOf(each, plan.copied.leaderEpoch),
      outcome: "open",
      markerOffset: plan.copied.offset,
      markerMs: plan.copied.timeMs,
      hasOwnEpoch: false,
      coordinatorEpoch: -1,
    });
  }
  return first === 0 || segments.length === 0;
}
