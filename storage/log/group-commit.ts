/**
 * Knows how far a log is durable, and fsyncs it: one sync at a time; what is appended meanwhile waits for the next. A
 * sync covers all that is not durable yet: the active file, sealed segments with their indexes, producer snapshots,
 * the leader epochs and the directory. A failed sync is never tried again: the kernel may have dropped what it could
 * not write. On a full disk it waits instead, and such pages are written again first (see `PooledFile`). Between syncs,
 * the journal makes appends to the active segment durable (commit-rounds.ts).
 */

import { assert } from "../../base/assert.ts";
import { DiskError } from "../../base/ports.ts";
import { putFile } from "../files/checkpoint.ts";
import { diskFullError, isDiskFull, type SpaceWait, unlessDiskFull, withDiskSpace } from "../files/disk-full.ts";
import { removeFile } from "../files/remove-tree.ts";
import { entryAddress, ID_BYTES, REVOKED_TOKEN_FILE, tokenFileName } from "../journal/format.ts";
import { type FilePool, PooledFile } from "../segment/file-pool.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import type { CommitTicket } from "./commit-ticket.ts";
import type { LeaderEpochs } from "./leader-epochs.ts";
import type { LogHealth } from "./log-health.ts";
import type { LogOptions } from "./log-options.ts";

export interface CommittedLog {
  readonly options: Pick<LogOptions, "clock" | "marks" | "onSealedDurable" | "path" | "random" | "rounds" | "settings">;
  readonly files: FilePool;
  readonly segments: SegmentList;
  readonly epochs: LeaderEpochs;
  readonly health: LogHealth;
  readonly logEndOffset: number;
}

/**
 * A token is a file in the log's directory. A replay applies a journal entry only if the token that the entry names
 * still exists. While the token exists, its segment is only appended to. It is removed only after an fsync of that
 * segment, when the entries are no longer needed.
 */
export interface JournalToken {
  readonly path: string;
  readonly address: Uint8Array;
  readonly segment: Segment;
  /** The segment's bytes below this position are durable, in the segment or the journal. */
  position: number;
  /** Those below this position are fsynced in the segment. */
  flushedPosition: number;
  isRevoked: boolean;
}

export class GroupCommit {
  /** All records below this offset survive a power loss, in the segments or the journal. */
  durableOffset: number;
  /** All records below this offset are fsynced in the segments. */
  flushedOffset: number;
  /** No power loss brings back a deleted segment below this offset: the directory has been fsynced since. */
  durableFirstBaseOffset: number;
  /** False until the first sync begins. A log that has not changed since it was opened never begins one. */
  hasSynced = false;
  /** This log's entry in the next commit round; null if it has not asked for one. */
  ticket: CommitTicket | null = null;
  private readonly log: CommittedLog;
  private running: Promise<void> | null = null;
  private next: Promise<void> | null = null;
  /** The offset that the running sync will make durable. A truncation lowers it. */
  private target = 0;
  private ceiling = Number.POSITIVE_INFINITY;
  private changed = false;
  private token: JournalToken | null = null;
  private wantsToken = false;
  private hasRevoked = false;
  private isMarked = false;
  /** The write of the log's mark, until a sync waits for it. */
  private marking: Promise<void> | null = null;
  /** Whether the running sync also covers new or renamed files, and not only the active segment's batches. */
  private isSyncingFiles = false;
  /** A log that is closing does not wait for free space. */
  isClosing = false;
  private spaceWait: SpaceWait | null = null;
  /** The error of a sync that failed before all its files were durable. Every later sync fails with it too. */
  private syncFailure: unknown = null;
  private retiring: Promise<void> | null = null;
  private readonly directories = new Set<string>();
  private readonly sealed = new Set<Segment>();
  /** Other files that the next sync must fsync, each with the promise of its write if that may still be running. */
  private readonly paths = new Map<string, Promise<void> | undefined>();
  private readonly writes = new Set<Promise<void>>();

  constructor(log: CommittedLog, durableOffset: number, durableFirstBaseOffset: number) {
    this.log = log;
    this.durableFirstBaseOffset = durableFirstBaseOffset;
    this.durableOffset = durableOffset;
    this.flushedOffset = durableOffset;
  }

  get isUsable(): boolean {
    return this.log.health.isUsable;
  }

  get active(): Segment {
    return this.log.segments.active;
  }

  get logEndOffset(): number {
    return this.log.logEndOffset;
  }

  /**
   * The token for a journal entry, or null if the log needs an fsync instead. The journal holds only batches, so new
   * files need an fsync, and so do changes of the leader epochs that the batches do not show. So does a log that has
   * reached `flush.messages`, because a broker that cannot read the journal relies on that fsync.
   */
  get usableToken(): JournalToken | null {
    const { token } = this;
    if (token === null || this.hasUnsyncedFiles || token.segment.gathered.isBlocked) return null;
    if (this.logEndOffset - this.flushedOffset >= this.log.options.settings.flushMessages) return null;
    return token.isRevoked || token.segment !== this.active ? null : token;
  }

  private get hasUnsyncedFiles(): boolean {
    return this.directories.size > 0 || this.isSyncingFiles || !this.log.epochs.isRecoverable;
  }

  /** Whether all records below `offset` are durable, and so are the files that recovery needs to read them. */
  isDurable(offset: number): boolean {
    return offset <= this.durableOffset && !this.hasUnsyncedFiles;
  }

  /**
   * Records that the journal durably holds the segment's bytes up to `position`. Returns false, and changes nothing, if
   * the token was revoked or the log became unusable during the write.
   */
  journaled(token: JournalToken, position: number, endOffset: number): boolean {
    if (token.isRevoked || !this.isUsable) return false;
    assert(position <= token.segment.writtenBytes, "the segment has all bytes that are acknowledged");
    assert(endOffset <= this.logEndOffset, "a truncation revokes the token");
    token.position = Math.max(token.position, position);
    this.durableOffset = Math.max(this.durableOffset, endOffset);
    return true;
  }

  /** Resolves when the log no longer needs the journal entries written so far. */
  flushJournaled(): Promise<void> {
    if (this.token === null) return Promise.resolve();
    return this.sync().catch((error: unknown) => this.retiring ?? Promise.reject(error));
  }

  /** Before a truncation changes a file: makes the journal entries stale, and waits for writes on other threads. */
  async leaveJournal(): Promise<void> {
    if (this.token !== null) await this.sync();
    await this.log.options.rounds?.running;
  }

  /** Deletes the token files. The log must be fsynced, and must get no more appends. */
  removeToken(): void {
    if (this.hasRevoked) removeFile(this.log.files.disk, this.revokedPath);
    if (this.token === null) return;
    this.token.isRevoked = true;
    removeFile(this.log.files.disk, this.token.path);
    this.token = null;
  }

  private revoke(token: JournalToken): void {
    const { disk } = this.log.files;
    token.isRevoked = true;
    this.hasRevoked = true;
    if (!unlessDiskFull(() => disk.rename(token.path, this.revokedPath))) removeFile(disk, token.path);
    this.token = null;
  }

  private get revokedPath(): string {
    return `${this.log.options.path}/${REVOKED_TOKEN_FILE}`;
  }

  /**
   * Fsyncs the records that only the journal holds, and removes the token. Call it on a closed log before its directory
   * is renamed: a crash may undo the rename, and the log must then still have its acknowledged records.
   */
  retire(): Promise<void> {
    this.retiring ??= (async () => {
      await this.idle();
      await this.log.options.rounds?.running;
      const { token } = this;
      if (token === null || this.log.health.failure !== null) return;
      // Gathered appends are dropped: they were not acknowledged, and the disk may be too full to write them.
      token.segment.gathered.clear();
      try {
        const { file } = token.segment;
        if (this.flushedOffset < this.durableOffset) await withDiskSpace(this.log.options, () => file.sync());
        // A full disk must not hold up a deletion, so the epochs are not written. Recovery then needs their batches.
        if (this.log.epochs.isSaved) this.flushedOffset = this.durableOffset;
        this.removeToken();
      } catch (error) {
        this.log.health.failed(error);
        throw error;
      }
    })();
    return this.retiring;
  }

  /** Recovery skips the segments below it, which are fsynced with their indexes. */
  get recoveryPoint(): number {
    const { active } = this.log.segments;
    let point = this.flushedOffset;
    // Stay below the log end offset. A roll would make it the next segment's base offset, and recovery would then skip
    // this segment.
    if (active.grows && active.sizeBytes > 0) point = Math.min(point, this.log.logEndOffset - 1);
    if (this.sealed.size === 0) return point;
    for (const { baseOffset } of this.sealed) point = Math.min(point, baseOffset);
    return point;
  }

  /** Marks the log as dirty. */
  note(): void {
    this.changed = true;
  }

  /** Marks the log as clean. The work noted so far stays pending, and is done by the sync after the next change. */
  postpone(): void {
    this.changed = false;
  }

  noteSealed(segment: Segment): void {
    this.sealed.add(segment);
    this.noteDirectory();
  }

  noteDirectory(directory: string = this.log.options.path): void {
    this.directories.add(directory);
    this.changed = true;
  }

  /** Adds a separate file, such as a producer snapshot, to the next sync. */
  notePath(path: string | null, written?: Promise<void>): void {
    if (path === null) return;
    this.paths.set(path, written);
    written?.catch(() => {}); // the sync that waits for it reports the failure
    this.noteDirectory();
  }

  /** Writes a small file, such as `partition.metadata`, in the background. The next sync waits for it. */
  putFile(path: string, content: string): void {
    const { files } = this.log;
    const write = this.withSpace(() => files.unawaited(() => putFile(files.disk, path, content)));
    this.writes.add(write);
    write.catch(() => {}); // the sync that waits for it reports the failure
    this.noteDirectory();
  }

  /** After an append: has the log directory mark this log. No record counts as durable before the mark is. */
  markOnce(name: string, topicId: string | null): void {
    const { marks } = this.log.options;
    if (this.isMarked || marks === undefined) return;
    this.isMarked = true;
    marks.add(name, topicId);
    if (marks.save() === null) return;
    this.marking = this.withSpace(async () => void (await marks.save()));
    this.marking.catch(() => {}); // the sync that waits for it reports the failure
    this.noteDirectory(); // keeps the append out of the journal
  }

  /** Repeats the work while the disk is full. @throws KafkaError if the log is closed meanwhile */
  withSpace<Result>(work: () => Promise<Result>): Promise<Result> {
    this.spaceWait ??= {
      clock: this.log.options.clock,
      onFull: (error) => {
        this.log.health.ensureUsable();
        if (this.isClosing) throw diskFullError(error);
      },
    };
    return withDiskSpace(this.spaceWait, work);
  }

  forget(segment: Segment): void {
    this.sealed.delete(segment);
  }

  /** Until `truncationEnds`, nothing at or after the offset counts as durable. */
  truncationBegins(offset: number): void {
    this.ceiling = offset;
    this.target = Math.min(this.target, offset);
    this.durableOffset = Math.min(this.durableOffset, offset);
    this.flushedOffset = Math.min(this.flushedOffset, offset);
    if (this.token !== null) this.token.isRevoked = true;
    this.changed = true;
  }

  truncationEnds(): void {
    this.ceiling = Number.POSITIVE_INFINITY;
  }

  get isDirty(): boolean {
    return this.changed || !this.log.epochs.isSaved;
  }

  /** Whether `syncNow` would create a token file or a leader epoch checkpoint. */
  createsFiles(wantsToken: boolean): boolean {
    return (wantsToken && this.token === null) || !this.log.epochs.isSaved;
  }

  /**
   * Like `sync`, but does not wait for the end of the event loop turn: the calling commit round already has. With
   * `wantsToken` it also creates a token, so that later rounds can use the journal.
   */
  syncNow(wantsToken: boolean): Promise<void> {
    this.wantsToken = wantsToken;
    return this.sync(false);
  }

  /** Resolves when everything noted before the call is fsynced. */
  sync(waitsForTurnEnd = true): Promise<void> {
    try {
      this.log.health.ensureUsable();
    } catch (error) {
      return Promise.reject(error);
    }
    if (this.next !== null) return this.next;
    if (this.syncFailure !== null) return Promise.reject(this.syncFailure);
    if (!this.isDirty) return this.running ?? Promise.resolve();
    this.next = this.afterTurn(waitsForTurnEnd);
    return this.next;
  }

  /** Resolves when no sync is under way; does not start one. */
  async idle(): Promise<void> {
    while (this.running !== null || this.next !== null) await Promise.allSettled([this.running, this.next]);
    await Promise.allSettled([...this.writes, this.marking]);
  }

  /** Waits for the sync in flight and for the end of the turn, so that all batches of a turn share one sync. */
  private async afterTurn(waitsForTurnEnd: boolean): Promise<void> {
    const before = this.running;
    let hasSynced = false;
    if (before === null) await (waitsForTurnEnd && new Promise<void>((done) => this.log.options.clock.turnEnd(done)));
    else {
      hasSynced = await before.then(
        () => true,
        () => false,
      );
    }
    this.next = null;
    this.log.health.ensureUsable();
    if (hasSynced && !this.isDirty) return; // the previous sync has covered this request
    assert(this.running === null, "one sync runs at a time, so a failed one is never covered by the next");
    this.running = this.perform();
    try {
      await this.running;
    } finally {
      this.running = null;
    }
  }

  private async perform(): Promise<void> {
    this.hasSynced = true;
    if (this.syncFailure !== null) throw this.syncFailure;
    if (this.writes.size > 0) await this.finishWrites();
    const round = this.log.options.rounds?.running ?? null;
    if (round !== null && this.sealed.size > 0) await round; // its write would make a sealed segment dirty again
    const { files, segments } = this.log;
    // The directory's fsync must cover the names of these files.
    if (!this.hasAllFiles()) await this.createFiles();
    if (this.log.health.failure !== null) throw this.log.health.failure; // the directory has failed meanwhile
    const { active } = segments;
    const { sizeBytes } = active;
    const obsolete = this.token?.isRevoked || this.token?.segment !== active ? this.token : null;
    try {
      active.gathered.write();
      if (this.wantsToken && this.token === null) this.createToken();
      this.wantsToken = false;
    } catch (error) {
      this.log.health.failed(error);
      throw error;
    }
    assert(active.writtenBytes >= sizeBytes, "gathered appends are written before their fsync");
    const sealed = [...this.sealed]; // kept in the set until fsynced, for `recoveryPoint`
    const paths = [...this.paths];
    const directories = [...this.directories];
    const firstBaseOffset = segments.first.baseOffset;
    const { marking } = this;
    this.marking = null;
    this.paths.clear();
    this.directories.clear();
    this.changed = false;
    this.isSyncingFiles = directories.length > 0;
    this.target = Math.min(this.log.logEndOffset, this.ceiling);
    try {
      active.flushIndexes();
      await Promise.all([
        // `close` seals the active segment too.
        sealed.includes(active) ? undefined : this.withSpace(() => active.file.sync()),
        ...sealed.map((segment) => this.withSpace(() => segment.syncAll())),
        ...paths.map(([path, written]) => this.syncPath(path, written)),
        ...this.syncEpochsAnd(directories),
        marking,
      ]);
      if (obsolete !== null && this.log.health.failure === null) {
        this.revoke(obsolete);
        await this.withSpace(() => files.syncDirectory(this.log.options.path));
      }
    } catch (error) {
      this.syncFailure = error;
      this.log.health.failed(error);
      throw error;
    }
    const failure = this.log.health.failure;
    if (failure !== null) throw failure; // a file that was closed meanwhile was not fsynced
    for (const segment of sealed) this.sealed.delete(segment);
    this.isSyncingFiles = false;
    if (directories.includes(this.log.options.path)) this.durableFirstBaseOffset = firstBaseOffset;
    this.flushedOffset = Math.max(this.flushedOffset, this.target);
    this.durableOffset = Math.max(this.durableOffset, this.target);
    if (this.token?.segment === active) {
      this.token.position = Math.max(this.token.position, sizeBytes);
      this.token.flushedPosition = sizeBytes;
    }
    if (sealed.length > 0)
      this.log.options.onSealedDurable?.(sealed.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  }

  /** A write of the leader epochs ends with an fsync of the log's directory, which covers its other new files too. */
  private syncEpochsAnd(directories: readonly string[]): Promise<unknown>[] {
    const { epochs, files, options } = this.log;
    const sync = (directory: string): Promise<void> => this.withSpace(() => files.syncDirectory(directory));
    if (epochs.isSaved) return directories.map(sync);
    const saving = this.withSpace(() => epochs.save());
    const syncs = directories.map((directory) =>
      directory === options.path
        ? saving.then((hasWritten) => (hasWritten ? undefined : sync(directory)))
        : sync(directory),
    );
    return [saving, ...syncs];
  }

  /**
   * Creates a token for the active segment, unless that is sealed or a truncation is running. The token becomes usable
   * once the directory is fsynced.
   */
  private createToken(): void {
    const { files, options } = this.log;
    const segment = this.active;
    if (!segment.grows || this.ceiling < Number.POSITIVE_INFINITY) return;
    assert(this.token === null, "a log has one token, so a truncation revokes all its entries");
    const id = options.random.bytes(ID_BYTES);
    const path = `${options.path}/${tokenFileName(id)}`;
    try {
      files.disk.close(files.disk.open(path));
    } catch (error) {
      if (isDiskFull(error)) return;
      throw error;
    }
    const address = entryAddress(id, segment.baseOffset, options.path.slice(options.path.lastIndexOf("/") + 1));
    this.token = { path, address, segment, position: 0, flushedPosition: 0, isRevoked: false };
    this.noteDirectory();
  }

  /** Waits for the writes of `putFile`. They must end before the directory's fsync, which makes their names durable. */
  private async finishWrites(): Promise<void> {
    const writes = [...this.writes];
    this.writes.clear();
    try {
      await Promise.all(writes);
    } catch (error) {
      this.syncFailure = error;
      this.log.health.failed(error);
      throw error;
    }
  }

  private hasAllFiles(): boolean {
    if (this.active.file.isMissing) return false;
    if (this.sealed.size === 0) return true;
    return this.log.health.guard(() => [...this.sealed].every((segment) => segment.flushIndexes()));
  }

  private async createFiles(): Promise<void> {
    while (!this.hasAllFiles()) {
      await this.withSpace(async () => {
        this.log.health.guard(() => this.active.file.getAsWritten());
        if (!this.hasAllFiles()) throw new DiskError("write", this.log.options.path, "ENOSPC");
      });
      await this.log.options.rounds?.running;
    }
  }

  private async syncPath(path: string, written: Promise<void> | undefined): Promise<void> {
    if (written !== undefined) await written;
    const { files } = this.log;
    const file = new PooledFile(files, path);
    // A snapshot may be deleted at any time, and opening it would create it again.
    file.isOptional = true;
    await this.withSpace(() => file.sync()).finally(() => file.close());
  }
}
