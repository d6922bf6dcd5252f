/**
 * Opens files on first use and closes the least recently used, so that ten thousand partitions of ten segments do not
 * need four hundred thousand descriptors. Also owns the buffers that synchronous reads share.
 */

import { assert } from "../../base/assert.ts";
import { Limiter } from "../../base/limiter.ts";
import { NameMap } from "../../base/name-map.ts";
import { type Disk, DiskError, type FileId } from "../../base/ports.ts";
import { diskFullError, isDiskFull, unlessDiskFull } from "../files/disk-full.ts";

/** The size of a cached index block. */
export const WINDOW_BYTES = 4096;
const WINDOWS = 32;
const headerBytes = 8192;
/** Holds a batch of the default `max.message.bytes`. */
const CHECK_BYTES = (1 << 20) + 4096;
/** Half of a disk's sixteen concurrent fsyncs (see `BunDisk`), which leaves the rest for awaited ones. */
const UNAWAITED_MAX = 8;

export interface IndexWindow {
  owner: object | null;
  block: number;
  length: number;
  /** Empty until it is first used. */
  bytes: Uint8Array;
}

interface DirectorySync {
  readonly running: Promise<void>;
  /** The next fsync, which covers changes made since `running` started. */
  next: Promise<void> | null;
}

export class FilePool {
  readonly disk: Disk;
  /** For one synchronous walk over batch headers at a time. */
  readonly headerBuffer: Uint8Array = new Uint8Array(headerBytes);
  /** A direct-mapped cache of index blocks. Every binary search starts with the same few blocks. */
  readonly windows: readonly IndexWindow[];
  /** How many files one caller may pin at a time. */
  readonly pinnedMax: number;
  /** How many files are pinned. Only PooledFile changes it. */
  pinnedCount = 0;
  private readonly openMax: number;
  private readonly open = new Set<PooledFile>();
  /** The least recently used files as of `candidatesAsOf` uses, the oldest last. */
  private candidates: PooledFile[] = [];
  private candidatesAsOf = 0;
  private checkBytes: Uint8Array | null = null;
  private uses = 0;
  private indexes = 0;
  /** Limits concurrent fsyncs, because each keeps its file open. */
  private readonly syncing: Limiter;
  private readonly putting = new Limiter(UNAWAITED_MAX);
  private readonly directorySyncs = new NameMap<DirectorySync>();

  constructor(disk: Disk, openMax = 4096) {
    this.disk = disk;
    this.openMax = openMax;
    this.pinnedMax = Math.ceil(openMax / 4);
    this.syncing = new Limiter(this.pinnedMax);
    this.windows = Array.from({ length: WINDOWS }, () => {
      return { owner: null, block: -1, length: 0, bytes: new Uint8Array(0) };
    });
  }

  /** For one synchronous check of whole batches at a time. */
  get checkBuffer(): Uint8Array {
    this.checkBytes ??= new Uint8Array(CHECK_BYTES);
    return this.checkBytes;
  }

  /** Pinned files cannot be closed, so responses leave half of the pool to other work. */
  get hasRoomForResponses(): boolean {
    return this.pinnedCount < this.openMax / 2;
  }

  /** Numbers the indexes, so that equal block numbers map to different cache slots. */
  nextIndexNumber(): number {
    return this.indexes++;
  }

  /** Opens the file if needed and marks it as recently used. Only for PooledFile. */
  use(file: PooledFile): FileId {
    file.usedAt = ++this.uses;
    if (file.id !== null) return file.id;
    while (this.open.size >= this.openMax && this.closeOldest());
    file.id = this.disk.open(file.path);
    this.open.add(file);
    return file.id;
  }

  /**
   * Runs a task that keeps a file open for an fsync, pooled or not. Concurrency is limited, because the epochs of ten
   * thousand partitions may change together.
   */
  whileSyncing(task: () => Promise<void>): Promise<void> {
    return this.syncing.run(task);
  }

  /** Runs a background fsync with a lower concurrency limit, so that thousands of them do not delay awaited ones. */
  unawaited(task: () => Promise<void>): Promise<void> {
    return this.putting.run(task);
  }

  /**
   * Callers that arrive during an fsync of the same directory share the next one. Ten thousand new partitions all have
   * one parent directory.
   */
  syncDirectory(path: string): Promise<void> {
    const current = this.directorySyncs.get(path);
    if (current === undefined) return this.startDirectorySync(path);
    const next = (): Promise<void> => this.startDirectorySync(path);
    current.next ??= current.running.then(next, (error: unknown) =>
      isDiskFull(error) ? next() : Promise.reject(error),
    );
    return current.next;
  }

  private startDirectorySync(path: string): Promise<void> {
    const running = this.whileSyncing(() => this.disk.syncDirectory(path)).finally(() => {
      if (current.next === null) this.directorySyncs.delete(path);
    });
    const current: DirectorySync = { running, next: null };
    this.directorySyncs.set(path, current);
    return running;
  }

  forget(file: PooledFile): void {
    if (file.id === null) return;
    const id = file.id;
    file.id = null;
    this.open.delete(file);
    this.disk.close(id);
  }

  /** Returns false if every file is pinned. One sort finds the candidates for a quarter of the pool. */
  private closeOldest(): boolean {
    for (;;) {
      if (this.candidates.length === 0) {
        const idle = [...this.open].filter((file) => file.pins === 0).sort((a, b) => b.usedAt - a.usedAt);
        this.candidates = idle.slice(-Math.ceil(this.openMax / 4));
        this.candidatesAsOf = this.uses;
      }
      const file = this.candidates.pop();
      if (file === undefined) return false;
      if (file.id === null || file.pins > 0 || file.usedAt > this.candidatesAsOf) continue;
      file.mayHaveLostWrites ||= file.dirtyFrom < Number.POSITIVE_INFINITY;
      this.forget(file);
      return true;
    }
  }
}

export class PooledFile {
  path: string;
  /** Managed by the pool; null while closed. */
  id: FileId | null = null;
  usedAt = 0;
  /** The number of views and running fsyncs that keep it open. */
  pins = 0;
  /** Appends that the file still lacks. */
  unwritten: { write(): void } | null = null;
  /** Of a segment's log file: the position of the first batch that was appended since the last fsync began. */
  dirtyFrom = Number.POSITIVE_INFINITY;
  /**
   * An fsync found the disk full, or the file was closed before its fsync. The kernel may then have dropped pages, and
   * no later fsync would report it.
   */
  mayHaveLostWrites = false;
  /** Writes the file again from a position on, so that the next fsync covers it. */
  rewrite: (from: number) => void = this.rewriteAll;
  /** The disk was too full to create it. */
  isMissing = false;
  /** `sync` does nothing if the file has been deleted. */
  isOptional = false;
  private hasSynced = false;
  private closing = false;
  readonly pool: FilePool;

  constructor(pool: FilePool, path: string) {
    this.pool = pool;
    this.path = path;
  }

  get disk(): Disk {
    return this.pool.disk;
  }

  /** Writes pending appends first. @throws KAFKA_STORAGE_ERROR if the disk is full */
  get(): FileId {
    this.unwritten?.write();
    return this.getAsWritten();
  }

  /** Possibly without the last appends. */
  getAsWritten(): FileId {
    assert(!this.closing, "a closed file is not used again");
    if (this.isMissing && !this.create()) throw diskFullError(new DiskError("open", this.path, "ENOSPC"));
    return this.pool.use(this);
  }

  /** Returns false if the disk is full. The next use then tries again. */
  create(): boolean {
    this.isMissing = !unlessDiskFull(() => this.pool.use(this));
    return !this.isMissing;
  }

  pin(): void {
    if (this.pins === 0) this.pool.pinnedCount++;
    this.pins++;
  }

  unpin(): void {
    assert(this.pins > 0, "unpin follows a pin");
    this.pins--;
    if (this.pins === 0) this.pool.pinnedCount--;
    if (this.pins === 0 && this.closing) this.pool.forget(this);
  }

  /** Closes the file permanently, once it is unpinned. */
  close(): void {
    this.closing = true;
    if (this.pins === 0) this.pool.forget(this);
  }

  get isClosed(): boolean {
    return this.closing;
  }

  exists(): boolean {
    return this.id !== null || this.disk.info(this.path) !== null;
  }

  /**
   * An open descriptor stays valid. A file that does not exist yet takes the new path too, because another file may
   * soon have the old one.
   */
  rename(to: string): void {
    if (this.exists()) this.disk.rename(this.path, to);
    this.path = to;
  }

  /** Covers what has been written; gathered appends are the caller's to write first. A full disk allows a retry. */
  sync(): Promise<void> {
    return this.pool.whileSyncing(async () => {
      if (this.closing || (this.isOptional && !this.exists())) return; // deleted meanwhile
      const id = this.getAsWritten();
      if (this.mayHaveLostWrites) this.rewrite(this.dirtyFrom);
      // The last process may have left dirty pages.
      const covered = this.hasSynced ? this.dirtyFrom : 0;
      this.mayHaveLostWrites = false;
      this.dirtyFrom = Number.POSITIVE_INFINITY;
      this.pin();
      try {
        await this.disk.sync(id);
        this.hasSynced = true;
      } catch (error) {
        this.mayHaveLostWrites = true;
        this.dirtyFrom = Math.min(this.dirtyFrom, covered);
        // At once, while the pages are still cached.
        if (isDiskFull(error) && !this.closing) unlessDiskFull(() => this.rewrite(this.dirtyFrom));
        throw error;
      } finally {
        this.unpin();
      }
    });
  }

  /** For indexes and snapshots, which are small, and are validated when they are read. */
  private rewriteAll(): void {
    const id = this.getAsWritten();
    const sizeBytes = this.disk.sizeBytes(id);
    this.disk.write(id, 0, [this.disk.read(id, 0, sizeBytes)]);
    this.disk.truncate(id, sizeBytes);
  }
}
