/** Maps offset ranges to byte ranges of segments, and validates those before they are served. */

import { assert } from "../../base/assert.ts";
import { DiskError, type FileView } from "../../base/ports.ts";
import { DATA } from "../../base/scheduler.ts";
import { atOnce, inSlices, nextSlice, type Steps } from "../../base/slices.ts";
import { KafkaError } from "../../protocol/errors.ts";
import * as batch from "../../protocol/records/batch.ts";
import { ignoreUnreadable, isUnreadable } from "../files/unreadable.ts";
import { AbortedCheck } from "../producer-state/aborted-check.ts";
import { MissingAborts } from "../producer-state/missing-aborts.ts";
import { CorruptLog, KnownCorruption } from "../segment/corrupt-log.ts";
import { LatestSearch } from "../segment/latest-search.ts";
import { type AbortedTransaction, emptyRead, type LogRead, type ViewHolder } from "../segment/log-read.ts";
import type { BatchPlace, Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import { SentRange } from "../segment/sent-range.ts";
import type { LogPorts } from "../settings.ts";
import type { LeaderEpochs } from "./leader-epochs.ts";
import type { LogHealth } from "./log-health.ts";
import type { LogOptions } from "./log-options.ts";
import { ReadAhead } from "./read-ahead.ts";
import { checkBatches } from "./read-check.ts";
import type { LoadedLog } from "./recover.ts";

/** A cached range up to this size is checked at once, which takes less time than sending it. */
const INLINE_CHECK_BYTES = 2 << 20;
/** Other ranges are checked in steps of this size, one in each event loop turn. */
const CHECK_STEP_BYTES = 512 << 10;
/** The step size of scans that read only batch headers. */
const HEADERS_STEP_BYTES = 16 << 20;
const HEADERS_BYTES = 4096;
const SEND_FILE_BYTES_MIN = 32 << 10;
/** If these have been evicted after all, the event loop waits for one read from the disk. */
const JUST_WRITTEN_BYTES_MAX = 32 << 10;
/** Each segment costs a few index reads. */
const SEGMENTS_PER_TURN = 8;
/** Each empty batch that a read steps over costs a search. */
const EMPTY_BATCHES_MAX = 64;

/** A range of one segment's file. */
interface Range {
  readonly segment: Segment;
  /** Where the search for `position` started. The bytes from here on must be valid for it to be right. */
  readonly searchedFrom: number;
  readonly position: number;
  readonly length: number;
  readonly startOffset: number;
  readonly firstBatchBytes: number;
  readonly firstBatchIncomplete: boolean;
}

export interface ReadRequest {
  readonly offset: number;
  readonly maxBytes: number;
  /** Not beyond the end of the log. */
  readonly upToOffset: number;
  readonly minOneBatch: boolean;
}

type ReadDependencies = LogPorts & Pick<LogOptions, "settings">;

interface ReadLog {
  readonly health: LogHealth;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly commit: { readonly flushedOffset: number; readonly durableOffset: number };
}

export class Reads {
  private readonly deps: ReadDependencies;
  private readonly segments: SegmentList;
  private readonly epochs: LeaderEpochs;
  private readonly log: ReadLog;
  /** Reports a bad range, and takes the log directory offline on any other disk error. */
  private readonly guard: <T>(use: () => T) => T;
  private readAhead: ReadAhead | null = null;
  private readonly indexedFrom: number;
  private missingAborts: MissingAborts | null = null;

  constructor(
    deps: ReadDependencies,
    { segments, epochs, indexedFrom }: Pick<LoadedLog, "segments" | "epochs" | "indexedFrom">,
    log: ReadLog,
    guard: <T>(use: () => T) => T,
  ) {
    this.guard = guard;
    this.deps = deps;
    this.segments = segments;
    this.epochs = epochs;
    this.log = log;
    this.indexedFrom = indexedFrom;
  }

  copy(request: ReadRequest): Uint8Array {
    const range = this.locate(request);
    return range === null ? new Uint8Array(0) : this.copyOf(range);
  }

  copyOf(range: Range, into?: Uint8Array): Uint8Array {
    this.check(range);
    const { segment, position, length } = range;
    if (segment.gathered.holds(position)) return segment.gathered.read(position, length, into);
    const { disk } = this.deps;
    return this.guard(() => {
      const file = segment.fileUpTo(position + length);
      if (into === undefined) return disk.read(file, position, length);
      const count = disk.readInto(file, position, into);
      return count === length ? into : into.slice(0, count);
    });
  }

  viewOf({ segment, position, length }: Range): FileView {
    return this.guard(() => this.deps.disk.view(segment.fileUpTo(position + length), position, length));
  }

  /** Opens the file with the whole range in it. */
  hold({ segment, position, length }: Range, read: LogRead): void {
    this.guard(() => segment.fileUpTo(position + length));
    segment.viewOpened(read, position + length);
  }

  canSend({ length }: Range): boolean {
    const { disk } = this.deps;
    return disk.sendFile !== undefined && length >= (disk.sendFileBytesMin ?? SEND_FILE_BYTES_MIN);
  }

  sendTo(socket: number, { segment, position }: Range, at: number, length: number): number {
    const { id } = segment.file;
    assert(id !== null, "a view keeps its file open");
    segment.sent ??= new SentRange();
    segment.sent.note(position + at, position + at + length, this.deps.clock.ticksMs());
    return this.deps.disk.sendFile?.(id, position + at, length, socket) ?? 0;
  }

  /**
   * A view keeps its file open, so this works even after the log was closed or deleted. A failure affects only this
   * response; the directory goes offline at the next use of the log.
   */
  readInto({ segment, position }: Range, at: number, into: Uint8Array): void {
    const { id, path } = segment.file;
    assert(id !== null, "a view keeps its file open");
    const count = this.deps.disk.readInto(id, position + at, into);
    if (count < into.length) throw new DiskError("read", path, "ENODATA"); // truncated by another process
  }

  /** @throws CORRUPT_MESSAGE */
  check(range: Range): void {
    if (isChecked(range)) return;
    const { segment, searchedFrom, position, length } = range;
    this.guard(() => this.checkBetween(segment, segment.checked.endFrom(searchedFrom), position + length));
  }

  /**
   * Prefetches and validates the range in steps; null if it can be served now. With `abortedFrom`, it also validates
   * the transaction indexes that `aborted` needs from that offset on.
   */
  prepare(range: Range, abortedFrom: number | null): Promise<void> | null {
    const unchecked = abortedFrom !== null && this.uncheckedIndex(abortedFrom, range) !== null;
    const preparing = this.prepareBytes(range);
    const prepared = unchecked ? this.prepareAborted(abortedFrom, range, preparing) : preparing;
    if (abortedFrom === null || abortedFrom >= this.indexedFrom) return prepared;
    const upToOffset = this.endOffsetOf(range);
    const complete = () =>
      inSlices(this.deps.clock, "transaction index check", this.completion(abortedFrom, upToOffset), DATA);
    const completing = prepared === null ? complete() : prepared.then(complete);
    if (completing === undefined) return null;
    range.segment.file.pin();
    return completing.finally(() => range.segment.file.unpin());
  }

  /** Rebuilds the transaction indexes that lack an entry for records in [offset, upToOffset). */
  *completion(offset: number, upToOffset: number): Steps {
    if (offset >= this.indexedFrom) return;
    this.missingAborts ??= new MissingAborts(this.segments, this.indexedFrom, this.deps.logger, this.checkRange);
    const steps = this.missingAborts.complete(offset, upToOffset, (this.deps.settings.tiering ?? "off") !== "off");
    while (!this.guard(() => this.reporting(() => steps.next())).done) yield;
  }

  private async prepareAborted(offset: number, range: Range, preparing: Promise<void> | null): Promise<void> {
    range.segment.file.pin();
    try {
      await preparing;
      for (;;) {
        const segment = this.uncheckedIndex(offset, range);
        if (segment === null) return;
        await this.checkAbortedInSteps(segment);
      }
    } finally {
      range.segment.file.unpin();
    }
  }

  /** The next segment whose transaction index `aborted` would have to validate synchronously. */
  private uncheckedIndex(offset: number, range: Range): Segment | null {
    const segments = this.segments.from(offset);
    if (segments.every(({ aborted }) => aborted.checked)) return null;
    const upToOffset = this.endOffsetOf(range);
    for (const segment of segments) {
      if (segment.aborted.corruption !== null) return null; // `aborted` throws it
      if (!segment.aborted.checked) return segment;
      if (segment.aborted.collect(offset, upToOffset, [])) return null;
    }
    return null;
  }

  private async checkAbortedInSteps(segment: Segment): Promise<void> {
    segment.file.pin();
    try {
      const check = this.reporting(() => new AbortedCheck(segment, this.segments, this.log.logStartOffset));
      while (!this.reporting(() => check.step(HEADERS_STEP_BYTES)))
        await nextSlice(this.deps.clock, "validating a transaction index", DATA);
    } finally {
      segment.file.unpin();
    }
  }

  /**
   * Returns a task that loads, in steps, the max timestamps that this lookup needs; null if they are loaded. They are
   * unknown after startup. The task rejects with the error that the lookup would throw.
   */
  prepareTimestampLookup(timestamp: number, startOffset: number): (() => Promise<void>) | null {
    return this.firstUnpreparedSegment(timestamp, startOffset) === null
      ? null
      : () => this.loadMaxTimestamps(timestamp, startOffset);
  }

  private async loadMaxTimestamps(timestamp: number, startOffset: number): Promise<void> {
    for (let n = 1; ; n++) {
      const segment = this.guard(() => this.firstUnpreparedSegment(timestamp, startOffset));
      if (segment === null) return;
      if (!segment.isLargestTimestampKnown) await this.loadMaxTimestamp(segment);
      else await this.prepareInSteps(rangeOf(segment, 0, segment.sizeBytes), null);
      if (n % SEGMENTS_PER_TURN === 0) await nextSlice(this.deps.clock, "timestamp lookups");
    }
  }

  private async loadMaxTimestamp(segment: Segment): Promise<void> {
    const search = this.guard(() => new LatestSearch(segment, new Uint8Array(HEADERS_BYTES)));
    segment.file.pin();
    try {
      while (!this.guard(() => search.step(HEADERS_STEP_BYTES))) await nextSlice(this.deps.clock, "timestamp lookups");
    } finally {
      segment.file.unpin();
    }
    segment.noteLargestTimestamp(search);
  }

  /**
   * The first segment that the lookup would have to scan, up to one with a remaining batch that reaches the timestamp.
   * If that batch has lost its matching record, which is rare, the lookup loads the later segments itself.
   */
  private firstUnpreparedSegment(timestamp: number, startOffset: number): Segment | null {
    for (const segment of this.segments.from(startOffset)) {
      if (!segment.isLargestTimestampKnown) return segment;
      if (segment.timesDisagree && !segment.checked.covers(0, segment.sizeBytes)) return segment;
      const largest = segment.largestTimestampOffset;
      if (largest.timestamp >= timestamp && largest.offset >= startOffset) return null;
    }
    return null;
  }

  private prepareBytes(range: Range): Promise<void> | null {
    const { segment, searchedFrom, position, length } = range;
    const end = position + length;
    const isWarm = this.isJustWritten(range) || this.deps.disk.cached(segment.fileUpTo(end), position, length);
    if (isWarm && isChecked(range)) return null;
    this.readAhead ??= new ReadAhead();
    const loading = isWarm ? null : this.readAhead.load(segment, position, end);
    const loadsNext = this.readAhead.loadAfter(segment, position, end);
    // Evicted pages may have been corrupted on disk. The kernel reads ahead too, by an unknown amount.
    if (!isWarm || loadsNext) segment.checked.forget(position, Number.POSITIVE_INFINITY);
    return isWarm && end - searchedFrom <= INLINE_CHECK_BYTES ? null : this.prepareInSteps(range, loading);
  }

  /**
   * Whether the range is in memory without asking the kernel: it is gathered, or it is in the last pages of a log that
   * only the journal has made durable. Those were written within the journal's last two laps.
   */
  private isJustWritten({ segment, position, startOffset }: Range): boolean {
    if (segment.gathered.holds(position)) return true;
    const { flushedOffset, durableOffset } = this.log.commit;
    const isJournaled = startOffset >= flushedOffset && durableOffset > flushedOffset;
    return isJournaled && segment.sizeBytes - position <= JUST_WRITTEN_BYTES_MAX;
  }

  private async prepareInSteps(range: Range, loading: Promise<unknown> | null): Promise<void> {
    const { segment, searchedFrom, position, length } = range;
    segment.file.pin();
    try {
      await loading?.catch(ignoreUnreadable);
      for (let at = searchedFrom; ; await nextSlice(this.deps.clock, "validating a segment", DATA)) {
        const end = Math.min(position + length, segment.sizeBytes); // it may have been truncated meanwhile
        at = segment.checked.endFrom(at);
        if (at < end) at = this.checkBetween(segment, at, Math.min(end, at + CHECK_STEP_BYTES));
        if (at >= end) return;
      }
    } finally {
      segment.file.unpin();
    }
  }

  /** Returns the end of the last batch that was checked. */
  checkBetween(segment: Segment, from: number, to: number): number {
    const endOffset = this.after(segment)?.baseOffset ?? this.log.logEndOffset;
    try {
      return checkBatches(segment, from, to, { epochs: this.epochs, endOffset });
    } catch (error) {
      if (!(error instanceof CorruptLog || isUnreadable(error))) throw error;
      if (this.segments.all.includes(segment)) throw this.log.health.readFailed(error);
      throw new KafkaError("KAFKA_STORAGE_ERROR", `${segment.file.path} was corrupt, and has been replaced or deleted`);
    }
  }

  /** Reports corruption. Unlike `guard`, it also works on a log that was closed meanwhile. */
  private reporting<T>(use: () => T): T {
    try {
      return use();
    } catch (error) {
      throw error instanceof CorruptLog || isUnreadable(error) ? this.log.health.readFailed(error) : error;
    }
  }

  view(request: ReadRequest, skipsEmpty = false): LogRead {
    const range = this.locate(request);
    if (range === null) return emptyRead(request.offset);
    return new RangeRead(this, request.offset, skipsEmpty ? this.afterEmptyBatches(range, request) : range);
  }

  /** The range from the first batch with records on, or `first` if there is no such batch. */
  private afterEmptyBatches(first: Range, request: ReadRequest): Range {
    let range: Range | null = first;
    for (let n = 0; range !== null && n <= EMPTY_BATCHES_MAX; n++) {
      if (range.firstBatchBytes !== batch.HEADER_SIZE) return range;
      const header = this.copyOf({ ...range, length: batch.HEADER_SIZE });
      if (batch.magic(header, 0) < 2) return range;
      range = this.locate({ ...request, offset: batch.lastOffset(header, 0) + 1 });
    }
    return first;
  }

  /** Bytes of the batches in [offset, upToOffset). */
  bytesBetween(offset: number, upToOffset: number): number {
    if (offset >= upToOffset) return 0;
    let sum = 0;
    for (const segment of this.segments.from(offset)) {
      if (segment.baseOffset >= upToOffset) break;
      const from = segment.baseOffset >= offset ? 0 : (segment.locate(offset)?.position ?? segment.sizeBytes);
      sum += this.endPosition(segment, upToOffset) - from;
    }
    return sum;
  }

  aborted(offset: number, upToOffset: number): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    if (offset < this.indexedFrom) atOnce(this.completion(offset, upToOffset));
    for (const segment of this.segments.from(offset)) {
      if (!segment.aborted.checked) this.checkAborted(segment);
      if (segment.aborted.collect(offset, upToOffset, found)) break;
    }
    return found;
  }

  /** @throws CORRUPT_MESSAGE if the transaction index contradicts the log */
  checkAborted(segment: Segment): void {
    const { aborted } = segment;
    if (aborted.corruption !== null) throw aborted.corruption;
    try {
      const { logStartOffset } = this.log;
      this.reporting(() => new AbortedCheck(segment, this.segments, logStartOffset).step(Number.POSITIVE_INFINITY));
    } catch (error) {
      if (error instanceof KafkaError) aborted.corruption = error;
      throw error;
    }
  }

  /** An exclusive upper bound of the range's offsets, which Apache also uses for the transaction index. */
  endOffsetOf({ segment, position, length }: Range): number {
    return segment.offsets.offsetFrom(position + length) ?? this.after(segment)?.baseOffset ?? this.log.logEndOffset;
  }

  private locate({ offset, maxBytes, upToOffset, minOneBatch }: ReadRequest): Range | null {
    if (offset >= upToOffset) return null;
    for (let n = this.segments.floorIndex(offset); ; n++) {
      const segment = this.segments.at(n);
      if (segment === undefined || segment.baseOffset >= upToOffset) return null;
      segment.distrustIfModified();
      const bad = segment.badRangeAt(Math.max(offset, segment.baseOffset));
      if (bad !== undefined) throw new KnownCorruption(segment, bad);
      const place = this.reporting(() => segment.locate(offset));
      if (place === null) {
        this.checkUpTo(segment, offset, segment.sizeBytes);
        continue; // compaction left a gap up to the next segment
      }
      // The batches before a corrupt one can be served.
      const validEnd = segment.checked.corruptFrom(place.position + place.sizeBytes);
      const available = Math.min(this.endPosition(segment, upToOffset), validEnd) - place.position;
      const wanted = minOneBatch ? Math.max(maxBytes, place.sizeBytes) : maxBytes;
      const length = Math.min(available, wanted);
      if (length <= 0) return null;
      const { position, baseOffset: startOffset, sizeBytes: firstBatchBytes } = place;
      const searchedFrom = validatedFrom(segment, place, offset);
      const firstBatchIncomplete = wanted < place.sizeBytes;
      return { segment, searchedFrom, position, length, startOffset, firstBatchBytes, firstBatchIncomplete };
    }
  }

  /** Where in the segment's file the batches below `upTo` end. */
  private endPosition(segment: Segment, upTo: number): number {
    const end = this.after(segment)?.baseOffset ?? this.log.logEndOffset;
    if (upTo >= end) return segment.sizeBytes;
    const place = this.reporting(() => segment.locate(upTo));
    if (place !== null) this.checkUpTo(segment, upTo, place.position, validatedFrom(segment, place, upTo));
    return place?.position ?? segment.sizeBytes;
  }

  /** Validates the batches that a search has skipped. */
  private checkUpTo(
    segment: Segment,
    offset: number,
    end: number,
    searchedFrom: number = segment.searchFor(offset).position,
  ): void {
    this.checkRange(segment, searchedFrom, end);
  }

  /** `from` is where a batch begins. @throws CORRUPT_MESSAGE */
  readonly checkRange = (segment: Segment, from: number, to: number): void => {
    if (to > from) this.check(rangeOf(segment, from, to));
  };

  private after(segment: Segment): Segment | undefined {
    return this.segments.at(this.segments.floorIndex(segment.baseOffset) + 1);
  }
}

class RangeRead implements LogRead {
  readonly startOffset: number;
  readonly sizeBytes: number;
  readonly firstBatchIncomplete: boolean;
  private readonly reads: Reads;
  private readonly offset: number;
  private readonly range: Range;
  private opened: FileView | null = null;
  private state: "new" | "held" | "released" = "new";
  holder: ViewHolder | null = null;

  constructor(reads: Reads, offset: number, range: Range) {
    this.reads = reads;
    this.offset = offset;
    this.range = range;
    this.startOffset = range.startOffset;
    this.sizeBytes = range.length;
    this.firstBatchIncomplete = range.firstBatchIncomplete;
  }

  get view(): FileView {
    this.opened ??= this.reads.viewOf(this.range);
    this.hold();
    return this.opened;
  }

  hold(): void {
    if (this.state !== "new") return;
    this.reads.hold(this.range, this);
    this.state = "held";
  }

  get mayHold(): boolean {
    const { file } = this.range.segment;
    return file.pins > 0 || file.pool.hasRoomForResponses;
  }

  get canSend(): boolean {
    return this.reads.canSend(this.range);
  }

  sendTo(socket: number, at: number, length: number): number {
    assert(this.state === "held", "a range is held while it is sent, so that no truncation cuts it");
    return this.reads.sendTo(socket, this.range, at, length);
  }

  get mapped(): Uint8Array | null {
    return this.opened?.bytes ?? null;
  }

  readInto(at: number, into: Uint8Array): void {
    this.reads.readInto(this.range, at, into);
  }

  copy(into?: Uint8Array): Uint8Array {
    return this.reads.copyOf(this.range, into);
  }

  prepare(withAborted: boolean): Promise<void> | null {
    return this.reads.prepare(this.range, withAborted ? this.offset : null);
  }

  check(): void {
    this.reads.check(this.range);
  }

  aborted(): AbortedTransaction[] {
    return this.reads.aborted(this.offset, this.reads.endOffsetOf(this.range));
  }

  release(): void {
    if (this.state === "new") return;
    assert(this.state === "held", "a read is released once");
    this.state = "released";
    this.opened?.release();
    this.range.segment.viewReleased(this);
  }
}

/** A search that has found the very offset has skipped nothing, even if it has passed a batch known to be corrupt. */
function validatedFrom(
  { checked }: Segment,
  { baseOffset, position, searchedFrom }: BatchPlace,
  offset: number,
): number {
  return baseOffset === offset && checked.corruptFrom(searchedFrom) < position ? position : searchedFrom;
}

const rangeOf = (segment: Segment, from: number, to: number): Range => ({
  segment,
  searchedFrom: from,
  position: from,
  length: to - from,
  startOffset: segment.baseOffset,
  firstBatchBytes: 0,
  firstBatchIncomplete: false,
});

function isChecked({ segment, searchedFrom, position, length }: Range): boolean {
  return segment.checked.covers(searchedFrom, position + length);
}
