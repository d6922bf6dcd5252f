/**
 * Compacts one log (Apache's Cleaner). It maps each key of the dirty section to its last offset, then rewrites each
 * group of segments without the superseded records. Between batches `Pace` may pause or stop it.
 */
import type { Random } from "../../base/ports.ts";
import * as batch from "../../protocol/records/batch.ts";
import { RecordCursor } from "../../protocol/records/cursor.ts";
import { readLegacyRecords } from "../../protocol/records/legacy.ts";
import { type CompactableLog, CompactionStopped } from "../log/compactable-log.ts";
import type { ExpiredOffsets } from "../log/expiry-marks.ts";
import { isIntact, lastOffsetOf } from "../segment/batch-facts.ts";
import { WholeWalk } from "../segment/batch-walk.ts";
import { RELATIVE_OFFSET_MAX } from "../segment/offset-index.ts";
import type { Segment } from "../segment/segment.ts";
import { CleanedTransactions } from "./cleaned-transactions.ts";
import { BatchCompactor } from "./compact-batch.ts";
import { OffsetMap } from "./offset-map.ts";

/** Throttles a compaction. Both methods may throw CompactionStopped. */
export interface Pace {
  /** Accounts for bytes read or written. Returns null if no pause is needed. */
  spent(bytes: number): Promise<void> | null;
  /** Resolves when the range is in the page cache. */
  warm(segment: Segment, position: number, length: number): Promise<void> | null;
}

/** A batch is corrupt. The log is left unchanged. */
export class CorruptSegment extends Error {
  override readonly name = "CompactionRefused"; // released under this name
  /** @internal The base offset of its segment. */
  segmentOffset: number = Infinity;
}

export interface CompactionTask {
  readonly log: CompactableLog;
  /** Everything below has been compacted. */
  readonly firstDirtyOffset: number;
  /** A segment's base offset. Nothing from there on is changed. */
  readonly upperBoundOffset: number;
  readonly nowMs: number;
  /** New delete horizons count from this time. It is after `nowMs` while the clocks of a cluster disagree. */
  readonly latestMs?: number | undefined;
  /** `log.cleaner.dedupe.buffer.size`, for this compaction. */
  readonly mapBytes: number;
  /** `log.cleaner.io.buffer.load.factor` */
  readonly mapLoadFactor: number;
  readonly ioBytes: number;
  readonly random: Random;
  readonly pace: Pace;
}

export interface CompactionResult {
  /** The next compaction begins here. */
  readonly endOffset: number;
  readonly keys: number;
  bytesRead: number;
  bytesWritten: number;
  recordsRead: number;
  recordsKept: number;
  recordsWithoutKey: number;
}

export async function compactLog(task: CompactionTask): Promise<CompactionResult> {
  const { log, firstDirtyOffset, upperBoundOffset } = task;
  await log.completeAborted(upperBoundOffset);
  const clean = log.segmentsBetween(0, firstDirtyOffset);
  const lastClean = clean.at(-1);
  const legacyHorizonMs = lastClean === undefined ? 0 : lastClean.modifiedMs() - log.settings.deleteRetentionMs;
  const map = await buildOffsetMap(task);
  const endOffset = map.latestOffset + 1;
  const result: CompactionResult = {
    endOffset,
    keys: map.size,
    bytesRead: 0,
    bytesWritten: 0,
    recordsRead: 0,
    recordsKept: 0,
    recordsWithoutKey: 0,
  };
  let output: Segment | null = null;
  const transactions = new CleanedTransactions((aborted) => output?.aborted.append(aborted));
  for (const group of groupSegments(log.segmentsBetween(0, endOffset), log.settings, upperBoundOffset)) {
    output = log.openCleaned((group[0] as Segment).baseOffset);
    try {
      const expired = await compactGroup(task, { group, output, map, transactions, legacyHorizonMs }, result);
      checkNotLeased(log, expired);
      if (expired.tombstone >= 0 || expired.marker >= 0) await log.marks.store(expired);
      checkNotLeased(log, expired);
      await log.replace(group, output);
    } catch (error) {
      log.discard(output);
      throw error;
    }
  }
  await log.marks.store({ cleanedTo: endOffset });
  return result;
}

function checkNotLeased(log: CompactableLog, { tombstone, marker }: ExpiredOffsets): void {
  if (Math.max(tombstone, marker) >= log.keepsTombstonesFrom) {
    throw new CompactionStopped("a follower has begun to copy the log");
  }
}

/** Maps the keys of the dirty section to their last offsets, until the map is full. */
async function buildOffsetMap(task: CompactionTask): Promise<OffsetMap> {
  const { log, firstDirtyOffset, upperBoundOffset } = task;
  const map = new OffsetMap(task.mapBytes, task.random);
  const keysMax = Math.max(1, Math.min(map.slots - 1, Math.trunc(map.slots * task.mapLoadFactor)));
  const dirty = log.segmentsBetween(firstDirtyOffset, upperBoundOffset);
  const transactions = new CleanedTransactions();
  // Skip transactions that ended before the dirty section: their marker would never be reached. The producer's next
  // commit would then count as aborted, and its tombstones could be dropped before the records that they delete.
  const aborted = log.abortedTransactions(firstDirtyOffset, upperBoundOffset);
  transactions.expect(aborted.filter(({ lastOffset }) => lastOffset >= firstDirtyOffset));
  const indexer = new KeyIndexer(map, keysMax, firstDirtyOffset, transactions);
  for (const [n, segment] of dirty.entries()) {
    const { position } = segment.searchFor(firstDirtyOffset);
    const whole = await eachBatch(segment, position, task, (bytes, at) => indexer.add(bytes, at));
    if (!whole) break;
    // Skip any gap between the segment's last batch and the next segment.
    map.latestOffset = (dirty[n + 1]?.baseOffset ?? upperBoundOffset) - 1;
  }
  return map;
}

/** Adds each batch's keys to the offset map. */
class KeyIndexer {
  private readonly map: OffsetMap;
  private readonly keysMax: number;
  private readonly from: number;
  private readonly transactions: CleanedTransactions;
  private readonly cursor = new RecordCursor();

  constructor(map: OffsetMap, keysMax: number, from: number, transactions: CleanedTransactions) {
    this.map = map;
    this.keysMax = keysMax;
    this.from = from;
    this.transactions = transactions;
  }

  /** False where the map is full. */
  add(bytes: Uint8Array, at: number): boolean {
    const lastOffset = lastOffsetOf(bytes, at);
    if (batch.magic(bytes, at) >= 2 && batch.isControl(bytes, at)) this.transactions.control(bytes, at);
    else if (!this.transactions.data(bytes, at, lastOffset) && !this.addRecords(bytes, at)) return false;
    if (lastOffset >= this.from) this.map.latestOffset = lastOffset;
    return true;
  }

  private addRecords(bytes: Uint8Array, at: number): boolean {
    if (batch.magic(bytes, at) < 2) {
      return readLegacyRecords(bytes, at).every(
        ({ offset, key }) => key === null || this.addKey(key, 0, key.length, offset),
      );
    }
    const { cursor } = this;
    cursor.open(bytes, at);
    while (cursor.next()) {
      if (cursor.keyLength < 0) continue;
      if (!this.addKey(cursor.bytes, cursor.keyAt, cursor.keyLength, cursor.offsetByPosition)) return false;
    }
    return true;
  }

  private addKey(bytes: Uint8Array, at: number, length: number, offset: number): boolean {
    if (offset < this.from) return true;
    if (this.map.size >= this.keysMax || !this.map.reaches(offset)) return false;
    this.map.put(bytes, at, length, offset);
    return true;
  }
}

interface Group {
  readonly group: readonly Segment[];
  readonly output: Segment;
  readonly map: OffsetMap;
  readonly transactions: CleanedTransactions;
  readonly legacyHorizonMs: number;
}

/**
 * Writes the retained records of a group into one new segment, then seals and fsyncs it. Returns the last offsets at
 * which a tombstone or marker may have been removed.
 */
async function compactGroup(task: CompactionTask, group: Group, result: CompactionResult): Promise<ExpiredOffsets> {
  const { log, nowMs, upperBoundOffset, pace, ioBytes } = task;
  const { output, map, transactions } = group;
  const { deleteRetentionMs } = log.settings;
  const producers = { get: (producerId: number) => log.lastOfProducer(producerId) };
  const compactor = new BatchCompactor({
    nowMs,
    latestMs: task.latestMs,
    deleteRetentionMs,
    upperBoundOffset,
    keepsTombstonesFrom: log.keepsTombstonesFrom,
    producers,
    map,
    transactions,
  });
  const writer = new SegmentWriter(output, ioBytes);
  for (const [n, segment] of group.group.entries()) {
    const end = group.group[n + 1]?.baseOffset ?? segment.readNextOffset();
    transactions.expect(log.abortedTransactions(segment.baseOffset, end));
    const keepLegacy = segment.modifiedMs() > group.legacyHorizonMs;
    await eachBatch(segment, 0, task, (bytes, at) => {
      const kept = compactor.compact(bytes, at, keepLegacy);
      if (kept !== null) writer.add(kept);
      return true;
    });
    result.bytesRead += segment.sizeBytes;
  }
  writer.flush();
  output.seal();
  result.bytesWritten += output.sizeBytes;
  result.recordsRead += compactor.counts.recordsRead;
  result.recordsKept += compactor.counts.recordsKept;
  result.recordsWithoutKey += compactor.counts.withoutKey;
  await pace.spent(output.sizeBytes);
  await output.syncAll();
  const modifiedMs = (group.group.at(-1) as Segment).modifiedMs();
  output.setModified(modifiedMs);
  return compactor.expired;
}

/** Buffers batches into larger writes. */
export class SegmentWriter {
  private readonly output: Segment;
  private readonly buffer: Uint8Array;
  private used = 0;
  private lastOffset = -1;

  constructor(output: Segment, bufferBytes: number) {
    this.output = output;
    this.buffer = new Uint8Array(bufferBytes);
  }

  /** The bytes are copied. */
  add(bytes: Uint8Array): void {
    if (this.used + bytes.length > this.buffer.length) this.flush();
    if (bytes.length > this.buffer.length) {
      this.output.append(bytes, lastOffsetOf(bytes, 0));
      return;
    }
    this.buffer.set(bytes, this.used);
    this.used += bytes.length;
    this.lastOffset = lastOffsetOf(bytes, 0);
  }

  flush(): void {
    if (this.used === 0) return;
    this.output.append(this.buffer.subarray(0, this.used), this.lastOffset);
    this.used = 0;
  }
}

/** Visits each batch from a position on. Returns false if `visit` stopped it. The bytes are valid during the call. */
async function eachBatch(
  segment: Segment,
  from: number,
  { log, ioBytes: blockBytes, pace }: CompactionTask,
  visit: (bytes: Uint8Array, at: number) => boolean,
): Promise<boolean> {
  const { file, sizeBytes } = segment;
  const endOffset = log.endOffsetOf(segment);
  const id = file.get();
  file.pin();
  try {
    const walk = new WholeWalk(file.disk, id, from, sizeBytes, blockBytes);
    let warmUpTo = from;
    let nextOffset = segment.baseOffset;
    for (;;) {
      const next = walk.position + walk.sizeBytes;
      if (next === sizeBytes) return true;
      if (next >= warmUpTo) {
        warmUpTo = Math.min(next + blockBytes, sizeBytes);
        // The next read starts at a batch boundary, so it may extend past this block.
        await pace.warm(segment, next, Math.min(2 * blockBytes, sizeBytes - next));
      }
      // The CRC does not cover the base offset, which decides the last record of a key.
      if (!walk.next() || !isIntact(walk.bytes, walk.at) || !isWithin(walk, nextOffset, endOffset)) {
        const error = new CorruptSegment(`${file.path} has no valid batch at byte ${next}`);
        throw Object.assign(error, { segmentOffset: segment.baseOffset });
      }
      nextOffset = lastOffsetOf(walk.bytes, walk.at) + 1;
      if (!visit(walk.bytes, walk.at)) return false;
      const wait = pace.spent(walk.sizeBytes);
      if (wait !== null) await wait;
    }
  } finally {
    file.unpin();
  }
}

const isWithin = ({ bytes, at }: WholeWalk, from: number, to: number): boolean =>
  batch.baseOffset(bytes, at) >= from && lastOffsetOf(bytes, at) < to;

export interface GroupLimits {
  readonly segmentBytes: number;
  readonly segmentIndexBytes: number;
}

/** Groups adjacent segments within the limits of segment size, index size and relative offsets. */
function groupSegments(
  segments: readonly Segment[],
  { segmentBytes, segmentIndexBytes }: GroupLimits,
  firstUncleanableOffset: number,
): Segment[][] {
  const groups: Segment[][] = [];
  let sizeBytes = 0;
  let indexBytes = 0;
  let timeIndexBytes = 0;
  for (const [n, segment] of segments.entries()) {
    const group = groups.at(-1);
    const nextIndexBytes = segment.offsets.entries.sizeBytes;
    const nextTimeIndexBytes = segment.times.entries.sizeBytes;
    const lastOffset = (segments[n + 1]?.baseOffset ?? firstUncleanableOffset) - 1;
    const fits =
      group !== undefined &&
      sizeBytes + segment.sizeBytes <= segmentBytes &&
      indexBytes + nextIndexBytes <= segmentIndexBytes &&
      timeIndexBytes + nextTimeIndexBytes <= segmentIndexBytes &&
      (segment.sizeBytes === 0 || lastOffset - (group[0] as Segment).baseOffset <= RELATIVE_OFFSET_MAX);
    if (!fits) {
      groups.push([segment]);
      sizeBytes = 0;
      indexBytes = 0;
      timeIndexBytes = 0;
    } else {
      group.push(segment);
    }
    sizeBytes += segment.sizeBytes;
    indexBytes += nextIndexBytes;
    timeIndexBytes += nextTimeIndexBytes;
  }
  return groups;
}
