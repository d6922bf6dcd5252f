/**
 * Appends the leader's batches unchanged to a follower's log, and finds where to truncate a diverged log (KIP-101,
 * KIP-279, KIP-595). Corresponds to Kafka's ReplicaFetcherThread and UnifiedLog.appendAsFollower.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { smallestBytes } from "../../../../protocol/records/whole-batch.ts";
import type { EpochEnd } from "../../../../storage/log/leader-epochs.ts";
import type { Log } from "../../../../storage/log/log.ts";
import { isIntact, lastOffsetOf, leaderEpochOf } from "../../../../storage/segment/batch-facts.ts";

/**
 * The first fetched batch starts below the follower's log end offset, and the follower has nothing to keep: its log is
 * empty, or lies entirely below the leader's log start offset, which is inside that batch.
 */
export class BeginsEarlier extends Error {
  override readonly name = "BeginsEarlier";
  readonly firstOffset: number;
  constructor(firstOffset: number) {
    super(`the first batch begins at ${firstOffset}`);
    this.firstOffset = firstOffset;
  }
}

/**
 * Appends the complete batches in `bytes` and returns their size. A partial last batch is left for the next fetch. So
 * are batches of a later leader epoch: the log may still be truncated before this follower learns of that epoch. For
 * `mayWait` see `Log.append`.
 * @throws CORRUPT_MESSAGE before anything is appended; BeginsEarlier; DiskError.
 */
export function appendFetched(
  log: Log,
  bytes: Uint8Array,
  leaderEpoch: number,
  leaderStartOffset = 0,
  mayWait = false,
): number {
  const end = checkedEnd(log, bytes, leaderEpoch, leaderStartOffset);
  let at = 0;
  while (at < end) {
    const next = fitting(log, bytes, at, end);
    log.append(next - at === bytes.length ? bytes : bytes.subarray(at, next), "replication", undefined, mayWait);
    at = next;
  }
  return end;
}

/** Validates the batches, and returns the end position of those that can be appended. */
function checkedEnd(log: Log, bytes: Uint8Array, leaderEpoch: number, leaderStartOffset: number): number {
  let nextOffset = log.logEndOffset;
  let at = 0;
  while (bytes.length - at >= batch.HEADER_UP_TO_MAGIC) {
    const sizeBytes = batch.sizeBytes(bytes, at);
    if (sizeBytes < smallestBytes(bytes, at)) throw corrupt(log, `a batch of ${sizeBytes} bytes`);
    if (sizeBytes > bytes.length - at || leaderEpochOf(bytes, at) > leaderEpoch) break;
    if (!isIntact(bytes, at))
      throw corrupt(log, `a batch with a wrong checksum at offset ${batch.baseOffset(bytes, at)}`);
    const baseOffset = batch.baseOffset(bytes, at);
    const lastOffset = lastOffsetOf(bytes, at);
    if (baseOffset < nextOffset) {
      const isDisposable = log.logEndOffset <= Math.max(log.logStartOffset, leaderStartOffset);
      if (at === 0 && isDisposable && lastOffset >= nextOffset) throw new BeginsEarlier(baseOffset);
      throw corrupt(
        log,
        `a batch with offsets ${baseOffset} to ${lastOffset}, but the log end offset is ${nextOffset}`,
      );
    }
    nextOffset = lastOffset + 1;
    at += sizeBytes;
  }
  return at;
}

/**
 * Returns the end position of the batches that fit the active segment, so that it rolls at the same batch as the
 * leader's. The first batch is always included.
 */
function fitting(log: Log, bytes: Uint8Array, from: number, end: number): number {
  const freeBytes = log.segmentRoomBytes;
  let at = from + batch.sizeBytes(bytes, from);
  while (at < end && at + batch.sizeBytes(bytes, at) - from <= freeBytes) at += batch.sizeBytes(bytes, at);
  return at;
}

function corrupt(log: Log, what: string): KafkaError {
  return new KafkaError("CORRUPT_MESSAGE", `The leader of ${log.name} sent ${what}`);
}

/**
 * Returns the truncation offset for a diverging epoch. `leader` is the leader's largest epoch at or below the last
 * fetched one, with its end offset. If this log lacks that epoch, all later epochs are removed and the next fetch
 * checks again. Messages of the old formats have no epoch, so of those only the committed ones are kept.
 */
export function truncationOffset(
  log: Pick<Log, "logEndOffset" | "epochs" | "highWatermark">,
  leader: EpochEnd,
): number {
  const offset = endOfSharedEpoch(log, leader);
  return log.epochs.epochFor(offset - 1) === null ? Math.min(offset, log.highWatermark) : offset;
}

function endOfSharedEpoch({ logEndOffset, epochs }: Pick<Log, "logEndOffset" | "epochs">, leader: EpochEnd): number {
  const own = epochs.endOffsetFor(leader.epoch, logEndOffset);
  if (own.endOffset === -1) return Math.min(leader.endOffset, logEndOffset);
  const isShared = own.epoch === leader.epoch;
  return Math.min(isShared ? Math.min(own.endOffset, leader.endOffset) : own.endOffset, logEndOffset);
}
