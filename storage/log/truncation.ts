/** Removes records from the end of a log. A truncation is fsynced before it resolves. */
import { assert } from "../../base/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { replaceFile } from "../files/checkpoint.ts";
import { snapshotName } from "../files/names.ts";
import { rebuildProducers } from "../producer-state/producer-rebuild.ts";
import { decodeProducerSnapshot } from "../producer-state/producer-snapshot.ts";
import type { Segment } from "../segment/segment.ts";
import type { EpochEntry } from "./leader-epochs.ts";
import type { LocalLog } from "./local-log.ts";

/**
 * Removes the records from `offset` on, in whole batches. If the last two batches have the offsets 90 to 94 and 95 to
 * 99, then offset 97 removes the second batch, and the log ends at 95. Resolves with false if nothing was removed.
 */
export async function truncateTo(log: LocalLog, offset: number): Promise<boolean> {
  const { segments, epochs, health } = log;
  health.ensureUsable();
  assert(offset >= 0, "offsets are not negative");
  if (offset >= log.logEndOffset) {
    epochs.truncateFromEnd(log.logEndOffset);
    return false;
  }
  if (offset < segments.first.baseOffset) {
    // The offset is below all local segments, so the log is emptied. A tiered log restarts at its log start offset, so
    // that the follower then loads the leader epochs and producer state of the remote records again.
    const start = Math.min(offset, log.logStartOffset);
    await truncateFullyAndStartAt(log, start, start);
    return true;
  }
  const last = segments.at(segments.floorIndex(offset)) as Segment;
  const end = health.guardRead(() => last.readNextOffset(offset));
  const below = end < log.highWatermark ? `, below the high watermark ${log.highWatermark}` : "";
  log.options.logger.info(`${log.name}: Truncating to offset ${end} from log end offset ${log.logEndOffset}${below}`);
  await truncate(log, end, async () => {
    log.deleteSegments(segments.all.filter((segment) => segment.baseOffset > last.baseOffset));
    log.logEndOffset = end;
    log.logStartOffset = Math.min(log.logStartOffset, end);
    last.reactivate();
    await last.truncateTo(end);
    epochs.truncateFromEnd(end);
    await rebuildProducerState(log, end);
    // The rebuilt producer state treats every transaction as not yet replicated, which holds back the last stable
    // offset. Setting the high watermark again tells the producer state which transactions are replicated.
    log.updateHighWatermark(log.highWatermark);
  });
  return true;
}

/**
 * Removes all records. A log with the offsets 0 to 99 that is restarted at 500 gives its next record offset 500. This
 * function cannot check that the records may be deleted, so each caller asserts that.
 */
export async function truncateFullyAndStartAt(log: LocalLog, offset: number, logStartOffset: number): Promise<void> {
  log.health.ensureUsable();
  log.options.logger.info(`${log.name}: Truncating the whole log and starting at offset ${offset}`);
  await truncate(log, 0, async () => {
    log.logEndOffset = offset;
    log.logStartOffset = logStartOffset;
    log.deleteSegments([...log.segments.all]);
    log.addSegment(offset);
    log.epochs.clear();
    log.producers.truncateFullyAndStartAt(offset);
    await rebuildProducerState(log, offset);
    log.updateHighWatermark(offset);
  });
}

/**
 * The leader epochs and producer state of the records in [logStartOffset, endOffset), for a log that has those records
 * only in tiered storage.
 */
export interface LogHistory {
  readonly logStartOffset: number;
  readonly endOffset: number;
  readonly epochs: readonly EpochEntry[];
  /** The producer state at `endOffset`, in the format of a snapshot file. */
  readonly producerSnapshot: Uint8Array;
}

/**
 * Empties the log, and restarts it at `history.endOffset`, above records that only tiered storage has. The leader
 * epochs and producer state of those records are fsynced before the new segment is created. After a crash in between,
 * the log is empty at its log start offset, and recovery drops those epochs and that producer state, because they lie
 * beyond the log end.
 */
export async function startAfterHistory(log: LocalLog, history: LogHistory): Promise<void> {
  const { logStartOffset, endOffset, producerSnapshot } = history;
  const producers = decodeProducerSnapshot(producerSnapshot);
  if (typeof producers === "string") {
    throw new KafkaError(
      "CORRUPT_MESSAGE",
      `Invalid producer snapshot at offset ${endOffset} of ${log.name}: ${producers}`,
    );
  }
  await truncateFullyAndStartAt(log, logStartOffset, logStartOffset);
  log.options.logger.info(`${log.name}: Starting the local log at offset ${endOffset}, above the remote tier`);
  await truncate(log, logStartOffset, async () => {
    const { disk, path } = log.options;
    await log.commit.withSpace(() => replaceFile(disk, `${path}/${snapshotName(endOffset)}`, producerSnapshot));
    for (const { epoch, startOffset } of history.epochs) log.epochs.assign(epoch, startOffset);
    log.epochs.truncateFromStart(logStartOffset);
    await log.commit.withSpace(() => log.epochs.save());
    log.deleteSegments([...log.segments.all]);
    log.addSegment(endOffset);
    log.logEndOffset = endOffset;
    log.producers.restore(producers, endOffset);
    log.updateHighWatermark(endOffset);
  });
}

async function rebuildProducerState(log: LocalLog, upTo: number): Promise<void> {
  const rebuild = { segments: log.segments, logStartOffset: log.logStartOffset, upTo };
  for (const path of await rebuildProducers(log.producers, rebuild, log.options.clock)) log.commit.notePath(path);
}

async function truncate(log: LocalLog, offset: number, change: () => Promise<void>): Promise<void> {
  assert(!log.truncating, "one truncation at a time");
  const { commit } = log;
  log.health.guard(() => log.segments.active.writeGathered());
  log.truncating = true;
  log.truncationCount++;
  try {
    commit.truncationBegins(offset);
    // The high watermark is lowered first, so that the checkpoint written during the truncation has no high watermark
    // above the new log end.
    log.highWatermark = Math.min(log.highWatermark, offset);
    if (log.options.rounds !== undefined) await commit.leaveJournal();
    await (log.options.truncation?.(offset, change, (work) => commit.withSpace(work)) ?? change());
    assert(log.highWatermark <= log.logEndOffset, "no truncated record counts as committed");
    commit.truncationEnds();
    // The log is marked as needing an fsync again, because one that began during the truncation may have missed some of
    // the truncation's writes.
    commit.note();
    await commit.sync();
  } catch (error) {
    log.health.failed(error);
    throw error;
  } finally {
    log.truncating = false;
    log.durableLogStartOffset = Math.min(log.durableLogStartOffset, log.logStartOffset);
  }
}
