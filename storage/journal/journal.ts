/**
 * Writes the journal of a log directory (ADR 31). Blocks go into one of two files until it is full or old. Then the
 * other takes over, the segments that the first one covers are fsynced in the background, and a new header frees it.
 * The files are created when they are first needed, and grow only as far as one lap fills them.
 */
import { assert } from "../../base/assert.ts";
import { type Cancel, type Disk, DiskError, type FileId } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { isDiskFull } from "../files/disk-full.ts";
import { removeFile } from "../files/remove-tree.ts";
import type { LogPorts } from "../settings.ts";
import { ALIGNMENT, aligned, ID_BYTES, JOURNAL_FILES, putHeader, sealBlock } from "./format.ts";

const BLOCK_BYTES_MAX = 4 << 20;
/** A file grows by this many zeros at a time: a write over existing blocks is faster than one that allocates. */
const GROWTH_BYTES = 256 << 10;
/** A lap lasts this long for each log in it, within the two limits, so that few fsyncs run in the background. */
const LAP_MS_PER_LOG = 50;
const LAP_MS_MIN = 1_000;
const LAP_MS_MAX = 30_000;
/** Segments are fsynced one by one, and this many at a time once the other file is half full. */
const URGENT_FSYNCS = 16;
const DISK_FULL_PAUSE_MS = 1_000;

export interface JournaledLog {
  /** Fsyncs what only the journal has of this log. Rejects with KafkaError while the disk is full. */
  flushJournaled(): Promise<void>;
}

export interface JournalOptions extends LogPorts {
  /** Of the log directory. */
  readonly path: string;
  /** The limit for both files together. */
  readonly sizeBytes: number;
  readonly mayGrow: () => boolean;
  readonly failed: (error: unknown) => void;
}

interface JournalFile {
  readonly file: FileId;
  /** The logs with entries in this lap. Empty if the file is free. */
  readonly logs: Set<JournaledLog>;
  lap: number;
  id: Uint8Array;
  position: number;
  sizeBytes: number;
}

export class Journal {
  readonly blockBytesMax: number;
  private readonly options: JournalOptions;
  private readonly fileBytesMax: number;
  /** The two files. Blocks are written to `files[0]`; the order is reversed when a lap ends. */
  private files: JournalFile[] = [];
  private state: "absent" | "ready" | "failed" = "absent";
  private isStopped = false;
  private isWriting = false;
  /** The running background task, which creates the files, frees the one whose lap has ended, or deletes both. */
  private background: Promise<void> | null = null;
  private writing: Promise<unknown> = Promise.resolve();
  private cancelTimer: Cancel | null = null;

  constructor(options: JournalOptions) {
    this.options = options;
    this.fileBytesMax = Math.max(2, Math.floor(options.sizeBytes / 2 / ALIGNMENT)) * ALIGNMENT;
    this.blockBytesMax = Math.min(BLOCK_BYTES_MAX, this.fileBytesMax - ALIGNMENT);
  }

  /** Makes room for a block. Returns how many bytes `write` needs for it, or 0 if there is no room now. */
  reserve(blockBytes: number): number {
    if (this.isStopped) return 0;
    if (this.state === "absent" && this.options.mayGrow()) this.inBackground(() => this.create());
    if (this.state !== "ready") return 0;
    return this.roomFor(blockBytes) || (this.endLap() ? this.roomFor(blockBytes) : 0);
  }

  /**
   * Writes the block at the start of `bytes`, whose length `reserve` gave. One write at a time.
   * Resolves true once the block is durable, and false if the disk is full.
   */
  write(bytes: Uint8Array, blockBytes: number, logs: readonly JournaledLog[]): Promise<boolean> {
    const { current } = this;
    const { position } = current;
    assert(this.state === "ready", "a block follows its file's durable header and name");
    assert(!this.isWriting, "a block is written only after the one before it is durable");
    assert(position >= ALIGNMENT && position % ALIGNMENT === 0, "a block shares no page with an earlier one");
    assert(blockBytes <= bytes.length && position + bytes.length <= this.fileBytesMax, "a block has reserved space");
    assert(logs.length > 0, "a lap knows the logs that must be fsynced before it is freed");
    this.isWriting = true;
    if (current.logs.size === 0) this.endLapWhenOld(LAP_MS_MIN);
    for (const log of logs) current.logs.add(log);
    sealBlock(bytes, blockBytes, current.id);
    bytes.fill(0, blockBytes);
    const written = this.writeBlock(current, bytes, blockBytes);
    this.writing = written;
    return written;
  }

  private async writeBlock(into: JournalFile, bytes: Uint8Array, blockBytes: number): Promise<boolean> {
    const { position } = into;
    try {
      await writeDurably(this.options.disk, into.file, position, bytes);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      this.onDiskFull();
      return false;
    } finally {
      this.isWriting = false;
    }
    assert(into.position === position, "no lap begins in a file while a block is written to it");
    into.position = position + aligned(blockBytes);
    into.sizeBytes = Math.max(into.sizeBytes, position + bytes.length);
    return true;
  }

  /** Fsyncs the segments and deletes the journal. No block may be written meanwhile. */
  async close(): Promise<void> {
    this.isStopped = true;
    this.cancelTimer?.();
    await this.background;
    await this.discard();
  }

  /** Closes the files without deleting them, so that the next startup replays them. */
  abandon(): void {
    this.isStopped = true;
    this.closeFiles();
  }

  private get current(): JournalFile {
    return this.files[0] as JournalFile;
  }

  private roomFor(blockBytes: number): number {
    const { position, sizeBytes } = this.current;
    const end = position + aligned(blockBytes);
    if (end <= sizeBytes) return end - position;
    if (end > this.fileBytesMax || !this.options.mayGrow()) return 0;
    return Math.min(this.fileBytesMax, end + Math.min(position - ALIGNMENT, GROWTH_BYTES)) - position;
  }

  /** Switches to the other file. Returns false if this lap has no entries, or if the other file is not free yet. */
  private endLap(): boolean {
    const { current } = this;
    if (current.logs.size === 0 || this.background !== null) return false;
    this.cancelTimer?.();
    this.files.reverse();
    assert(this.current.logs.size === 0, "a file is reused only after its logs are fsynced");
    assert(this.current.lap > current.lap, "replay orders the files by their laps");
    this.inBackground(() => this.release(current));
    return true;
  }

  private endLapWhenOld(ageMs: number): void {
    this.cancelTimer = this.options.clock.after(LAP_MS_MIN, () => {
      const isOld = ageMs >= Math.min(LAP_MS_MAX, LAP_MS_PER_LOG * this.current.logs.size);
      if (!(isOld && this.endLap())) this.endLapWhenOld(ageMs + LAP_MS_MIN);
    });
  }

  private async create(): Promise<void> {
    const { disk, path } = this.options;
    for (const name of JOURNAL_FILES) {
      const file = disk.open(`${path}/${name}`, { direct: true });
      disk.makePrivate?.(`${path}/${name}`); // it has records of every topic, also of those with passwords
      const lap = this.files.length;
      this.files.push({ file, logs: new Set(), lap, id: new Uint8Array(0), position: 0, sizeBytes: ALIGNMENT });
    }
    for (const each of this.files) await this.beginLap(each);
    await disk.syncDirectory(path);
    this.state = "ready";
  }

  private async release(full: JournalFile): Promise<void> {
    await this.writing;
    const logs = [...full.logs];
    const { position } = full;
    while (logs.length > 0 && !this.isStopped) {
      const count = this.current.position > this.fileBytesMax / 2 ? URGENT_FSYNCS : 1;
      await Promise.all(logs.splice(0, count).map((log) => log.flushJournaled()));
    }
    if (this.isStopped) return;
    assert(full !== this.current && full.position === position, "a lap gets no block while its logs are fsynced");
    full.lap = this.current.lap + 1;
    await this.beginLap(full);
    full.logs.clear();
  }

  private async beginLap(each: JournalFile): Promise<void> {
    const { disk, random } = this.options;
    const header = allocate(disk, ALIGNMENT);
    each.id = random.bytes(ID_BYTES);
    each.position = ALIGNMENT;
    putHeader(header, each);
    try {
      await writeDurably(disk, each.file, 0, header);
    } catch (error) {
      // Empty the file: a torn header followed by old blocks would count as corruption, and no log needs those blocks
      // any more.
      if (isDiskFull(error) && this.files.includes(each)) disk.truncate(each.file, 0);
      throw error;
    }
  }

  /** Fsyncs the segments and deletes the files. No block may be written meanwhile. */
  private async discard(): Promise<void> {
    const { disk, path } = this.options;
    await this.writing;
    for (const { logs } of this.files) for (const log of logs) await log.flushJournaled();
    if (this.state === "absent" || (this.isStopped && this.files.length === 0)) return; // none, or abandoned
    assert(!this.isWriting, "the journal is deleted only when no block is being written");
    this.closeFiles();
    for (const name of JOURNAL_FILES) removeFile(disk, `${path}/${name}`);
    this.state = "absent";
  }

  private closeFiles(): void {
    this.cancelTimer?.();
    for (const { file } of this.files.splice(0)) {
      try {
        this.options.disk.close(file);
      } catch (error) {
        if (!(error instanceof DiskError)) throw error; // every block was durable when its write returned
      }
    }
  }

  /**
   * Runs the task, unless another one is running. A KafkaError is handled like a full disk: it means that a log has no
   * space for its gathered appends.
   */
  private inBackground(task: () => Promise<void>): void {
    this.background ??= task()
      .catch((error: unknown) => {
        if (error instanceof KafkaError || isDiskFull(error)) this.onDiskFull();
        else this.options.failed(error);
      })
      .finally(() => {
        this.background = null;
      });
  }

  /** A file whose write has failed is never written again. Rounds fsync the segments until there is a new journal. */
  private onDiskFull(): void {
    if (this.isStopped) return;
    this.state = "failed";
    this.cancelTimer?.();
    this.cancelTimer = this.options.clock.after(DISK_FULL_PAUSE_MS, () => {
      if (this.background === null) this.inBackground(() => this.discard());
      else this.onDiskFull();
    });
  }
}

/** Zeroed memory that suits `writeDurably`. */
export function allocate(disk: Disk, length: number): Uint8Array {
  return disk.allocate?.(length) ?? new Uint8Array(length);
}

/** May also throw. It is not async, which would cost each block another promise and three microtasks. */
function writeDurably(disk: Disk, file: FileId, position: number, bytes: Uint8Array): Promise<void> {
  if (disk.writeDurably !== undefined) return disk.writeDurably(file, position, bytes);
  disk.write(file, position, [bytes]);
  return disk.sync(file);
}
