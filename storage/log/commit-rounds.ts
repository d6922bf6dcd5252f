/**
 * The commit round of a log directory (docs/internals/commit-path.md). One round runs at a time. It writes the gathered
 * appends of each log with one call, and meanwhile makes the small ones of all logs durable with one journal block.
 * Logs with large appends or new files are then fsynced; the next round does not wait for that.
 */

import { assert } from "../../base/assert.ts";
import type { Lease } from "../../base/lease.ts";
import { type Cancel, DiskError, type FileWrite } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { isDiskFull } from "../files/disk-full.ts";
import { BLOCK_HEADER_BYTES, entryBytes, putEntry } from "../journal/format.ts";
import { allocate, Journal } from "../journal/journal.ts";
import type { Segment } from "../segment/segment.ts";
import type { LogPorts } from "../settings.ts";
import { type CommitListener, CommitTicket } from "./commit-ticket.ts";
import type { GroupCommit, JournalToken } from "./group-commit.ts";

/** Above this many bytes of one log in a round, an fsync of its segment costs the disk less than writing them twice. */
export const JOURNALED_BYTES_MAX: number = 32 << 10;
/**
 * A round of up to `SMALL_ROUND_BYTES` waits for the disk's latency, not its bandwidth, so it journals more of each log:
 * the five batches of 16 KiB that Java's producer has in flight.
 */
export const SMALL_ROUND_JOURNALED_BYTES_MAX: number = 80 << 10;
export const SMALL_ROUND_BYTES: number = 1 << 20;
/**
 * A log with more bytes that only the journal has made durable is fsynced in the background. Otherwise the end of a
 * lap would write tens of megabytes at once, and the journal's writes would queue behind them.
 */
const WRITE_BEHIND_BYTES: number = 1 << 20;
/** If those fsyncs fall this far behind, the disk has no bandwidth to spare for the larger limit. */
const WRITE_BEHIND_BYTES_MAX: number = 4 * WRITE_BEHIND_BYTES;
/** A larger append gains nothing by sharing a write. */
const GATHERED_APPEND_BYTES_MAX = 128 << 10;
const GATHERED_BYTES_MAX = 8 << 20;
const BUFFER_BYTES_MIN = 64 << 10;
/** Records that no request waits for get a round after this time, so that later consumers need not wait. */
const IDLE_DELAY_MS = 5;
/** Once a log has this many such bytes, its round starts at once, so that the kernel never throttles the writer. */
const IDLE_BYTES_MAX = 8 << 20;
const DISK_FULL_DELAY_MS = 100;
/** Four times the fsyncs that a disk runs at once (see `Fsyncs`), so that the disk has work until the next turn. */
const FSYNC_STARTS_PER_TURN = 64;
/** The limit for syncs that first create files. That blocks the event loop for up to a third of a millisecond each. */
export const CREATING_STARTS_PER_TURN = 8;

const resolved = Promise.resolve();

export interface CommitRoundsOptions extends LogPorts {
  readonly path: string;
  /** 0: no journal. */
  readonly journalBytes: number;
  /** How many files a round may hold open. */
  readonly filesMax: number;
  /** Whether the disk is far from full. If not, an append is written at once, while it can still be rejected. */
  readonly hasAmpleSpace: () => boolean;
  readonly failed: (error: unknown) => void;
}

/** One log's part in a round: the bytes [from, end) of its segment. */
interface Part {
  readonly log: GroupCommit;
  readonly ticket: CommitTicket;
  readonly segment: Segment;
  readonly endOffset: number;
  readonly end: number;
  from: number;
  /** Null if the bytes do not go into the journal. */
  token: JournalToken | null;
}

export class CommitRounds {
  readonly journal: Journal | null;
  /** Resolves when the running round has ended; never rejects. */
  running: Promise<void> | null = null;
  private readonly options: CommitRoundsOptions;
  /** The logs of the next round. */
  private wanted: CommitTicket[] = [];
  /** The logs of finished rounds whose fsync has not started yet. */
  private readonly unsynced = new Map<GroupCommit, CommitTicket>();
  private isRoundDue = false;
  private isWritingBehind = false;
  private cancelTimer: Cancel | null = null;
  /** The requests whose batches the next round writes from where they are. */
  private leases: Lease[] = [];
  /** Appends without a lease are copied here. It takes turns with `lastGathered`, which the running round writes. */
  private gathered: Uint8Array = new Uint8Array(0);
  private lastGathered: Uint8Array = new Uint8Array(0);
  private gatheredAt = 0;
  private gatheredBytes = 0;
  /** The journal block of the running round. */
  private buffer: Uint8Array = new Uint8Array(0);
  /** The parts of the last round. Until the next round starts, fetches read the journaled ones from `buffer`. */
  private lastParts: readonly Part[] = [];

  constructor(options: CommitRoundsOptions) {
    this.options = options;
    const { journalBytes: sizeBytes, hasAmpleSpace: mayGrow } = options;
    this.journal = sizeBytes === 0 ? null : new Journal({ ...options, sizeBytes, mayGrow });
  }

  /**
   * Returns the bytes that the next round writes, which are a copy unless they have a lease; null if the caller must
   * write them itself. It starts no round: only the caller of `persist` knows how soon that is needed.
   */
  gather(log: GroupCommit, bytes: Uint8Array, lease?: Lease): Uint8Array | null {
    const { length } = bytes;
    if (length > GATHERED_APPEND_BYTES_MAX || this.gatheredBytes + length > GATHERED_BYTES_MAX) return null;
    if (!this.options.hasAmpleSpace()) return null;
    if (log.ticket === null && this.wanted.length >= this.options.filesMax) return null;
    this.ticketOf(log);
    this.gatheredBytes += length;
    if (lease !== undefined) {
      lease.retain();
      this.leases.push(lease);
      return bytes;
    }
    if (this.gatheredAt + length > this.gathered.length) {
      const grown = Math.min(GATHERED_BYTES_MAX, 2 * (this.gathered.length + length));
      this.gathered = new Uint8Array(Math.max(BUFFER_BYTES_MIN, grown));
      this.gatheredAt = 0;
    }
    const copy = this.gathered.subarray(this.gatheredAt, this.gatheredAt + length);
    copy.set(bytes);
    this.gatheredAt += length;
    return copy;
  }

  /** Resolves when what the log has now is durable. If no request waits (`isIdle`), the round may start later. */
  persist(log: GroupCommit, isIdle: boolean): Promise<void> {
    this.startFor(isIdle);
    return this.ticketOf(log).promise;
  }

  /** As `persist`, but calls the listener. */
  persistFor(log: GroupCommit, listener: CommitListener, bytes: number, isIdle: boolean): void {
    const ticket = this.ticketOf(log);
    ticket.listen(listener, bytes);
    this.startFor(isIdle && ticket.bytes < IDLE_BYTES_MAX);
  }

  /** Waits for the running round, and closes the journal. Call it after all logs are closed. */
  async close(): Promise<void> {
    await this.running;
    await this.journal?.close();
  }

  private ticketOf(log: GroupCommit): CommitTicket {
    if (log.ticket === null) {
      log.ticket = new CommitTicket(log);
      this.wanted.push(log.ticket);
    }
    return log.ticket;
  }

  private startFor(isIdle: boolean): void {
    if (isIdle) this.startAfter(IDLE_DELAY_MS);
    else this.startSoon();
  }

  private startAfter(delayMs: number): void {
    if (this.isRoundDue) return;
    this.cancelTimer ??= this.options.clock.after(delayMs, () => this.startSoon());
  }

  /** Starts a round at the end of this event loop turn, so that all requests of the turn share it. */
  private startSoon(): void {
    if (this.isRoundDue) return;
    this.isRoundDue = true;
    this.cancelTimer?.();
    this.cancelTimer = null;
    if (this.running === null) this.options.clock.turnEnd(this.start);
  }

  private readonly start = (): void => {
    if (!this.isRoundDue || this.running !== null) return;
    const { wanted, leases, gathered } = this;
    this.leases = [];
    this.gathered = this.lastGathered;
    this.lastGathered = gathered;
    this.wanted = [];
    this.isRoundDue = false;
    this.gatheredAt = 0;
    this.gatheredBytes = 0;
    for (const { segment, token, end } of this.lastParts) if (token !== null) segment.gathered.releaseBelow(end);
    const parts = this.partsOf(wanted);
    this.lastParts = parts;
    this.running = this.write(parts).then((isJournaled) => {
      this.running = null;
      for (const { segment, token, end } of parts)
        if (token === null || !isJournaled) segment.gathered.releaseBelow(end);
      for (const lease of leases) lease.release();
      if (this.isRoundDue) this.options.clock.turnEnd(this.start);
      const isStarting = this.unsynced.size > 0;
      const durable = parts.filter((part) => this.finish(part, isJournaled));
      // Notify in a separate microtask: listeners may append, and an exception in one must not reject `running`.
      void resolved.then(() => {
        for (const { ticket } of durable) ticket.settle(null);
      });
      if (!isStarting && this.unsynced.size > 0) this.startFsyncs();
      if (!this.isWritingBehind) this.writeBehind(durable);
    });
  };

  /** Fsyncs the log that is furthest behind, if any is far enough. No request waits for that. */
  private writeBehind(parts: readonly Part[]): void {
    let furthest: GroupCommit | null = null;
    let bytes = WRITE_BEHIND_BYTES;
    for (const { log, token, end } of parts) {
      if (token === null || end - token.flushedPosition <= bytes) continue;
      furthest = log;
      bytes = end - token.flushedPosition;
    }
    if (furthest === null) return;
    this.isWritingBehind = true;
    const ended = (): void => {
      this.isWritingBehind = false;
    };
    furthest.flushJournaled().then(ended, ended); // the log reports a disk error to its directory
  }

  private partsOf(wanted: readonly CommitTicket[]): Part[] {
    const parts: Part[] = [];
    for (const ticket of wanted) {
      const { log } = ticket;
      log.ticket = null;
      if (!log.isUsable) {
        // Give the gathered appends their own memory: an fsync or a read that began earlier may still use them.
        log.active.gathered.detach();
        this.settleAfter(ticket, log.sync()); // rejects with the reason
        continue;
      }
      const { active: segment, logEndOffset: endOffset } = log;
      const end = segment.sizeBytes;
      const from = Math.min(segment.gathered.from, end);
      parts.push({ log, ticket, segment, endOffset, end, from, token: null });
    }
    return parts;
  }

  /** Chooses the parts that go into the journal, and returns the length of their block. */
  private chooseJournaled(parts: readonly Part[], journal: Journal): number {
    let roundBytes = 0;
    for (const { from, end } of parts) roundBytes += end - from;
    let blockBytes = BLOCK_HEADER_BYTES;
    for (const part of parts) {
      const token = part.log.usableToken;
      if (token === null || token.position >= part.end) continue;
      const from = Math.min(part.from, token.position);
      const sizeBytes = entryBytes(token.address, part.end - from);
      const hasSpare = roundBytes <= SMALL_ROUND_BYTES && part.end - token.flushedPosition <= WRITE_BEHIND_BYTES_MAX;
      const bytesMax = hasSpare ? SMALL_ROUND_JOURNALED_BYTES_MAX : JOURNALED_BYTES_MAX;
      if (part.end - from > bytesMax || blockBytes + sizeBytes > journal.blockBytesMax) continue;
      blockBytes += sizeBytes;
      part.from = from;
      part.token = token;
    }
    return blockBytes;
  }

  /** Returns whether the journal block is durable. Any disk error but a full disk takes the directory offline. */
  private async write(parts: readonly Part[]): Promise<boolean> {
    const { journal } = this;
    let segments: Promise<unknown> | null = null;
    try {
      const blockBytes = journal === null ? 0 : this.chooseJournaled(parts, journal);
      const reserved = journal !== null && blockBytes > BLOCK_HEADER_BYTES ? journal.reserve(blockBytes) : 0;
      if (reserved === 0) for (const part of parts) part.token = null;
      this.fill(parts, reserved);
      const logs = parts.filter(({ token }) => token !== null).map(({ log }) => log);
      const block = reserved > 0 && journal?.write(this.buffer.subarray(0, reserved), blockBytes, logs);
      segments = this.writeSegments(parts);
      const isJournaled = (await block) === true;
      const failure = await segments;
      if (failure !== null) throw failure;
      return isJournaled;
    } catch (error) {
      if (segments !== null) await segments; // another thread may still use the round's files and memory
      this.options.failed(error);
      return false;
    }
  }

  /** Copies the parts for the journal into its block. */
  private fill(parts: readonly Part[], reserved: number): void {
    const { disk } = this.options;
    if (reserved > this.buffer.length)
      this.buffer = allocate(disk, Math.max(BUFFER_BYTES_MIN, Math.ceil(1.5 * reserved)));
    let inBlock = BLOCK_HEADER_BYTES;
    for (const { token, segment, from, end } of parts) {
      if (from === end) continue;
      segment.gathered.ensureWritable();
      if (token === null) continue;
      assert(from <= token.position, "an entry leaves no hole after the durable bytes");
      const at = putEntry(this.buffer, inBlock, token.address, from, end - from);
      inBlock = at + end - from;
      const bytes = this.buffer.subarray(at, inBlock);
      const inFile = Math.min(segment.gathered.from, end) - from;
      if (inFile > 0 && disk.readInto(segment.file.getAsWritten(), from, bytes.subarray(0, inFile)) < inFile) {
        throw new DiskError("read", segment.file.path, "ENODATA");
      }
      segment.gathered.moveTo(bytes);
    }
    assert(reserved === 0 || inBlock <= reserved, "the entries stay within their block");
  }

  /**
   * Writes the parts to their segment files, on another thread if the disk offers one. That thread also starts the
   * writeback of the files that will be fsynced after the round. Resolves to the failure, or null. It never rejects,
   * because the round first waits for the journal.
   */
  private async writeSegments(parts: readonly Part[]): Promise<unknown> {
    const written: Part[] = [];
    const writes: FileWrite[] = [];
    try {
      for (const part of parts) {
        const { segment, end, token } = part;
        const position = Math.min(segment.gathered.unwrittenFrom, end);
        const writesBack =
          token === null && writes.length < this.options.filesMax && part.log.durableOffset < part.endOffset;
        if (position === end && !writesBack) continue;
        const chunks = segment.gathered.unwritten();
        writes.push({ file: segment.file.getAsWritten(), position, chunks, sizeBytes: end - position, writesBack });
        written.push(part);
        segment.file.pin();
      }
      const writing = this.options.disk.writeMany?.(writes) ?? null;
      const failures = writing === null ? null : await writing;
      for (const [n, { segment, end }] of written.entries()) {
        const failure = failures?.[n] ?? null;
        if (failures === null) writeUnlessFull(segment);
        else if (failure !== null && isDiskFull(failure)) segment.gathered.block();
        else if (failure !== null) throw failure;
        else segment.gathered.written(end);
      }
      return null;
    } catch (error) {
      return error;
    } finally {
      for (const { segment } of written) segment.file.unpin();
    }
  }

  /** Returns true if the part is durable. Otherwise its ticket waits for an fsync or for free space. */
  private finish({ log, ticket, segment, token, end, endOffset }: Part, isJournaled: boolean): boolean {
    if (segment.gathered.isBlocked && log.isUsable) this.retry(ticket);
    else if (isJournaled && token !== null && log.journaled(token, end, endOffset)) return true;
    else if (log.isUsable && log.isDurable(endOffset)) return true;
    else if (this.unsynced.has(log)) this.unsynced.get(log)?.join(ticket);
    else this.unsynced.set(log, ticket);
    return false;
  }

  private readonly startFsyncs = (): void => {
    const wantsToken = this.journal !== null;
    let started = 0;
    let creating = 0;
    for (const [log, ticket] of this.unsynced) {
      if (started++ === FSYNC_STARTS_PER_TURN) break;
      if (log.createsFiles(wantsToken) && creating++ === CREATING_STARTS_PER_TURN) break;
      this.unsynced.delete(log);
      this.settleAfter(ticket, log.syncNow(wantsToken));
    }
    if (this.unsynced.size > 0) this.options.clock.turnEnd(this.startFsyncs);
  };

  private settleAfter(ticket: CommitTicket, sync: Promise<void>): void {
    sync.then(
      () => ticket.settle(null),
      (error: unknown) => {
        if (ticket.log.isUsable && error instanceof KafkaError) this.retry(ticket);
        else ticket.settle(error);
      },
    );
  }

  /** The disk is full. The log rejects appends until a later round has written what it gathered. */
  private retry(ticket: CommitTicket): void {
    this.ticketOf(ticket.log).join(ticket);
    this.startAfter(DISK_FULL_DELAY_MS);
  }
}

function writeUnlessFull({ gathered }: Segment): void {
  try {
    gathered.write();
  } catch (error) {
    if (!gathered.isBlocked || error instanceof DiskError) throw error;
  }
}
