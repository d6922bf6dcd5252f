/**
 * One log directory (an entry of `log.dirs`): its lock, its checkpoints and the logs in it. The first failing
 * operation takes the whole directory offline (KIP-112); the others of the node go on.
 */

import { assert } from "../../base/assert.ts";
import { messageOf } from "../../base/message-of.ts";
import { NameMap, NameSet } from "../../base/name-map.ts";
import { inParallelSlices } from "../../base/parallel.ts";
import { DiskError } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { LogCheckpoint } from "../files/checkpoint.ts";
import { ignoreDiskFull, isDiskFull, type SpaceWait, withDiskSpace } from "../files/disk-full.ts";
import {
  DELETE_DIRECTORY_SUFFIX,
  FUTURE_DIRECTORY_SUFFIX,
  logDirectoryName,
  markedDirectoryName,
  STRAY_DIRECTORY_SUFFIX,
} from "../files/names.ts";
import { Removals } from "../files/removals.ts";
import { treeRemoval } from "../files/remove-tree.ts";
import { CommitRounds } from "../log/commit-rounds.ts";
import { Log } from "../log/log.ts";
import { readPartitionMetadata } from "../log/partition-metadata.ts";
import type { NewLogStart } from "../log/split-segment.ts";
import { FilePool } from "../segment/file-pool.ts";
import type { LogSettings } from "../settings.ts";
import { type LastStop, readCleanShutdown, removeCleanShutdown, writeCleanShutdown } from "./clean-shutdown.ts";
import { CleanerState } from "./cleaner-state.ts";
import { logsOfCorruptJournal, MissingJournalEntries, replayOrListLogs } from "./corrupt-journal.ts";
import { CorruptionCounts } from "./corruption-counts.ts";
import { DiskReserve } from "./disk-reserve.ts";
import { findLogs } from "./find-logs.ts";
import { KeptLogs } from "./kept-logs.ts";
import { Progress } from "./load-progress.ts";
import { LogCheckpoints } from "./log-checkpoints.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";
import { LogMaintenance } from "./log-maintenance.ts";
import { LogMarks } from "./log-marks.ts";
import { MovingLogs } from "./moving-logs.ts";
import { OpenLogs } from "./open-logs.ts";
import { ReadErrors } from "./read-errors.ts";
import type { ReclaimEffort } from "./reclaim.ts";
import { RepairManifests } from "./repair-manifests.ts";
import { ReplacedLogs } from "./replaced-logs.ts";
import { SalvagedLogs } from "./salvaged-logs.ts";
import { SetAside } from "./set-aside.ts";
import { StartupCheckpoints } from "./startup-checkpoints.ts";
import { type StrayLog, StrayLogs, type StrayLogsHost } from "./stray-logs.ts";

export type { LogDirectoryOptions } from "./log-dir-options.ts";

export const LOCK_FILE = ".lock";
/** A checkpoint is written once this many logs have been removed, so that `removedLogs` stays small. */
const REMOVED_LOGS_MAX = 1_000;

export class LogDirectory {
  readonly path: string;
  /** @internal Whether `a` and `A` name the same file here, as by default on macOS and Windows. */
  ignoresCase = false;
  /** @internal How often the start offset of any log has advanced. */
  logStartMoves = 0;
  private readonly corrupt = new Map<string, Error>();
  /** Logs that failed to load, with the reason. They stay offline until they are replaced or repaired. */
  readonly corruptLogs: ReadonlyMap<string, Error> = this.corrupt;
  /** The same map as `corruptLogs`, under the name that `odradek/storage` first released. */
  readonly damaged: ReadonlyMap<string, Error> = this.corrupt;
  readonly found = new CorruptionCounts();
  readonly cleaner: CleanerState;
  readonly reserve: DiskReserve;
  readonly moving: MovingLogs;
  /** @internal */
  readonly kept: KeptLogs;
  /** @internal */
  readonly manifests: RepairManifests;
  /** @internal */
  readonly setAside: SetAside;
  /** @internal */
  readonly replaced: ReplacedLogs;
  /** @internal */
  readonly salvaged: SalvagedLogs;
  /** @internal */
  readonly marks: LogMarks;
  /** @internal The logs that the checkpoints list with records, and that are gone. Another release left no marks. */
  vanishedLogs: readonly string[] = [];
  private readonly options: LogDirectoryOptions;
  private readonly files: FilePool;
  private readonly readErrors: ReadErrors;
  private lock: { release(): void } | null = null;
  private lastShutdown: LastStop = { clean: false, brokerEpoch: -1 };
  private readonly open = new OpenLogs();
  private readonly opening = new NameMap<Promise<Log>>();
  /** By topic, so that its logs share one view of its configs. Removing any of them drops the entry. */
  private readonly settings = new NameMap<LogSettings>();
  private readonly checkpoints: LogCheckpoints;
  /** @internal */
  readonly removals: Removals;
  private readonly rounds: CommitRounds;
  private failure: DiskError | null = null;
  /**
   * Removed logs that the checkpoint files may still list. A new log of the same name waits for the next checkpoint:
   * recovery would take the old log's offsets for lost records.
   */
  private readonly removedLogs = new NameSet();
  private removalCheckpoint: Promise<void> | null = null;
  private readonly maintenance: LogMaintenance;
  private readonly strays: StrayLogs;
  private loaded = false;
  private closed = false;

  /** Locks the directory and loads every log in it. After a disk error the directory is offline. */
  static async open(options: LogDirectoryOptions): Promise<LogDirectory> {
    const directory = await LogDirectory.lock(options);
    await directory.load();
    return directory;
  }

  /** Locks the directory and reads its clean-shutdown marker. `load` loads the logs. */
  static async lock(options: LogDirectoryOptions): Promise<LogDirectory> {
    const directory = new LogDirectory(options);
    if (options.failure === undefined) await directory.orOffline(() => directory.acquireLock());
    else directory.fail(options.failure);
    return directory;
  }

  /** Call once, when the topic configs are known and before any log is used. */
  async load(): Promise<void> {
    if (this.failure === null) await this.orOffline(() => this.loadLogs());
  }

  private constructor(options: LogDirectoryOptions) {
    this.options = options;
    this.path = options.path;
    this.files = new FilePool(options.disk, options.openFilesMax);
    this.marks = new LogMarks({ ...options, files: this.files, failIfDisk: (error) => this.failIfDisk(error) });
    this.readErrors = new ReadErrors(options);
    this.removals = new Removals(options.clock);
    this.checkpoints = new LogCheckpoints({
      ...options,
      logs: this.open,
      isInUse: () => this.loaded && !this.closed && this.failure === null,
      failIfDisk: (error) => this.failIfDisk(error),
    });
    const { path, clock, logger, reserveBytes = () => 0 } = options;
    this.reserve = new DiskReserve({ path, clock, logger, space: () => this.space(), reserveBytes });
    this.kept = new KeptLogs(options, (name) => this.deleteLater(name, 0));
    this.manifests = new RepairManifests(options);
    this.setAside = new SetAside(options, this.kept, this.reserve, (error) => this.failIfDisk(error));
    this.replaced = this.createReplacedLogs();
    this.rounds = new CommitRounds({
      ...options,
      journalBytes: options.journalBytes ?? 0,
      filesMax: this.files.pinnedMax,
      hasAmpleSpace: () => this.reserve.hasAmpleSpace,
      failed: (error) => {
        if (!(error instanceof DiskError)) throw error;
        this.fail(error);
      },
    });
    this.moving = new MovingLogs({
      path,
      disk: options.disk,
      clock,
      logs: this.open,
      checkNameIsFree: (name) => this.checkNameIsFree(name),
      newName: (topic, partition) => this.markedName(topic, partition, FUTURE_DIRECTORY_SUFFIX),
      openLog: (name, topic, partition) => this.openLog(name, topic, partition, {}),
      deleteLog: (from, topic, partition) => this.deleteLog(from, topic, partition),
      checkpoint: () => this.checkpoint(),
      leaves: (log) => this.checkpoints.leaves(log),
      ensureOnline: () => this.ensureOnline(),
      failIfDisk: (error) => this.failIfDisk(error),
    });
    this.cleaner = new CleanerState(options.disk, options.path, options.logger, this.open);
    const isOpen = (): boolean => this.failure === null && !this.closed;
    this.maintenance = new LogMaintenance({
      logger: options.logger,
      usableBytes: () => options.disk.space(options.path).usableBytes,
      appendedBytes: () => this.reserve.admittedBytes,
      expedite: () => this.removals.expedite(),
      clock,
      logs: this.open,
      cleaner: this.cleaner,
      isOpen,
    });
    this.strays = new StrayLogs(this.loadingHost());
    this.salvaged = new SalvagedLogs(this.loadingHost());
  }

  private createReplacedLogs(): ReplacedLogs {
    return new ReplacedLogs({
      options: this.options,
      logs: this.open,
      restore: (stray, topic, offsets) => this.strays.restore(stray, topic, offsets),
      files: this.files,
      kept: this.kept,
      setAside: this.setAside,
      renameLog: (topic, partition, name) => this.mark(topic, partition, () => name),
      highWatermarkOf: (name) => this.open.get(name)?.highWatermark ?? this.checkpoints.heldHighWatermark(name),
      deleteSoon: (name) => this.deleteLater(name, 0),
    });
  }

  private loadingHost(): StrayLogsHost {
    return {
      options: this.options,
      files: this.files,
      checkpoints: this.checkpoints,
      logs: this.open,
      corrupt: this.corrupt,
      checkpoint: () => this.checkpoint(),
      openLog: (name, topic, partition, loading) => this.openLog(name, topic, partition, loading),
      failIfDisk: (error) => this.failIfDisk(error),
      loadFailed: (reason, loading) => this.salvaged.loadFailed(reason, loading),
    };
  }

  /** From the clean-shutdown marker; -1 after an unclean shutdown. */
  get previousBrokerEpoch(): number {
    return this.lastShutdown.brokerEpoch;
  }

  get cleanShutdown(): boolean {
    return this.lastShutdown.clean;
  }

  /** The open logs, by their name ("topic-partition"). */
  get logs(): ReadonlyMap<string, Log> {
    return this.open;
  }

  /** The values of `logs`, without a copy. Later changes do not affect the result. */
  get logList(): readonly Log[] {
    return this.open.list;
  }

  /** The failure that took the directory offline. */
  get offline(): DiskError | null {
    return this.failure;
  }

  /** @internal */
  straysOf(topicId: string, partition: number): StrayLog[] {
    return this.strays.of(topicId, partition);
  }

  /** @internal Gives the stray its partition's name, which must be free, and loads it. @throws KAFKA_STORAGE_ERROR */
  restoreStray(stray: StrayLog, topic: string): Promise<Log> {
    this.checkNameIsFree(logDirectoryName(topic, stray.partition));
    this.marks.add(logDirectoryName(topic, stray.partition), stray.topicId);
    return this.strays.restore(stray, topic, { recoveryPoint: stray.lastBaseOffset });
  }

  log(topic: string, partition: number): Log | null {
    return this.open.get(logDirectoryName(topic, partition)) ?? null;
  }

  /** The topic id of the log, loaded or corrupt; null if there is no such log or it has no readable id. */
  topicIdOf(topic: string, partition: number): string | null {
    const name = logDirectoryName(topic, partition);
    const log = this.open.get(name);
    if (log !== undefined || !this.corrupt.has(name)) return log?.topicId ?? null;
    try {
      return readPartitionMetadata(this.options.disk, `${this.path}/${name}`);
    } catch (error) {
      this.failIfDisk(error);
      return null;
    }
  }

  /** Opens the partition's log, making its directory where it is missing. Durable with the log's first sync. */
  async create(topic: string, partition: number, topicId: string): Promise<Log> {
    this.ensureOnline();
    const name = logDirectoryName(topic, partition);
    const failure = this.corrupt.get(name);
    if (failure !== undefined) throw new KafkaError("KAFKA_STORAGE_ERROR", failure.message);
    while (this.removedLogs.has(name)) {
      await this.checkpointRemovals();
      this.ensureOnline();
    }
    let opening = this.opening.get(name);
    if (opening === undefined) {
      const existing = this.open.get(name);
      if (existing === undefined) this.checkNameIsFree(name);
      opening = existing === undefined ? this.openLog(name, topic, partition, {}) : Promise.resolve(existing);
      this.opening.set(name, opening);
    }
    try {
      const log = await opening;
      log.assignTopicId(topicId);
      this.open.set(name, log);
      if (log.logEndOffset > 0) this.marks.add(name, topicId);
      return log;
    } catch (error) {
      this.failIfDisk(error);
      throw error;
    } finally {
      this.opening.delete(name);
    }
  }

  /** Renames to `TOPIC-N.UUID-delete` now; the files go after `file.delete.delay.ms`. */
  delete(topic: string, partition: number): Promise<void> {
    return this.deleteLog(this.open, topic, partition);
  }

  private async deleteLog(from: Map<string, Log>, topic: string, partition: number): Promise<void> {
    const delayMs = this.options.settingsFor(topic).fileDeleteDelayMs;
    const marked = await this.mark(
      topic,
      partition,
      () => this.markedName(topic, partition, DELETE_DIRECTORY_SUFFIX),
      from,
    );
    if (marked !== null) this.deleteLater(marked, delayMs);
  }

  /** Renames to `TOPIC-N.UUID-stray`: the metadata does not assign it here, but its data is kept. */
  async markStray(topic: string, partition: number): Promise<void> {
    const marked = await this.mark(topic, partition, () => this.markedName(topic, partition, STRAY_DIRECTORY_SUFFIX));
    if (marked !== null)
      this.options.logger.warn(
        `Log ${topic}-${partition} is not assigned to this broker: marked as stray and renamed to ${marked}`,
      );
  }

  /** Takes a log offline as if it were corrupt. */
  async withhold(log: Log, reason: string): Promise<void> {
    this.options.logger.error(reason);
    this.open.delete(log.name);
    this.corrupt.set(log.name, new Error(reason));
    await log.close();
  }

  /** Writes the offsets of its logs, as far as they have changed; one run at a time. */
  async checkpoint(files?: readonly LogCheckpoint[]): Promise<void> {
    if (this.failure !== null) return;
    const gone = files === undefined ? [...this.removedLogs] : [];
    const marking = this.marks.save();
    if (marking !== null) await marking.catch(ignoreDiskFull);
    await this.checkpoints.write(files);
    await this.cleaner.save()?.catch((error) => {
      this.failIfDisk(error);
      throw error;
    });
    for (const name of gone) this.removedLogs.delete(name);
  }

  /** Writes a checkpoint, which no longer lists the removed logs. Concurrent callers share one write. */
  private checkpointRemovals(): Promise<void> {
    this.removalCheckpoint ??= this.checkpoint().finally(() => {
      this.removalCheckpoint = null;
    });
    return this.removalCheckpoint;
  }

  /** Runs `applyRetention` and `expireProducers`. A broker runs each at its own interval. */
  async maintain(nowMs: number): Promise<void> {
    await this.applyRetention(nowMs);
    await this.expireProducers(nowMs);
  }

  /** Compacted logs are left to the cleaner, which calls `deleteFromCompacted` between its compactions. */
  applyRetention(nowMs: number): Promise<void> {
    if (this.failure === null && !this.closed) void this.setAside.expire(nowMs);
    return this.maintenance.applyRetention(nowMs);
  }

  /** @internal For a full disk: splits the segments that begin with records that are deleted or beyond retention. */
  reclaimSpace(nowMs: number, effort: ReclaimEffort): Promise<void> {
    return this.maintenance.reclaim(nowMs, effort);
  }

  /** @internal Deletes a log's records below a new start, if that frees enough space. */
  split(log: Log, effort: ReclaimEffort, findStart: () => Promise<NewLogStart>): Promise<void> {
    return this.maintenance.split(log, effort, findStart);
  }

  expireProducers(nowMs: number, expired?: () => void): Promise<void> {
    return this.maintenance.expireProducers(nowMs, expired);
  }

  /** A log may be removed, or change its `cleanup.policy`, before the caller gets to it. */
  compactedLogs(): Promise<readonly Log[]> {
    return this.maintenance.compactedLogs();
  }

  deleteFromCompacted(nowMs: number): Promise<void> {
    return this.maintenance.deleteFromCompacted(nowMs);
  }

  sizeBytes(): number {
    return this.open.list.reduce((sum, log) => sum + log.sizeBytes, 0);
  }

  space(): { totalBytes: number; usableBytes: number } {
    return this.options.disk.space(this.path);
  }

  /** Syncs and closes every log, checkpoints, and leaves the clean-shutdown marker. */
  async close(brokerEpoch: number): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    this.removals.stop();
    await Promise.allSettled([...this.opening.values(), this.cleaner.stopAll(), this.setAside.idle()]);
    if (this.failure !== null || !this.loaded) return this.lock?.release(); // nothing may be written
    try {
      await inParallelSlices([...this.open.values()], this.concurrency, this.options.clock, (log) => log.close());
      await this.rounds.close();
      await this.checkpoint();
      // A corrupt log was not closed cleanly: the next startup must recover it again.
      if (this.corrupt.size === 0) await writeCleanShutdown(this.options.disk, this.path, brokerEpoch);
    } catch (error) {
      this.failIfDisk(error);
      throw error;
    } finally {
      this.rounds.journal?.abandon();
      this.lock?.release();
    }
  }

  /** The directory has failed: every later use of its logs throws. */
  fail(error: DiskError): void {
    if (this.failure !== null) return;
    this.failure = error;
    this.options.logger.error(`Log directory ${this.path} is offline: ${error.message}`);
    this.removals.stop();
    this.rounds.journal?.abandon();
    for (const log of [...this.open.values(), ...this.moving.all()]) log.takeOffline(error);
    this.options.onOffline?.(this, error);
  }

  private get concurrency(): number {
    return this.options.concurrency?.() ?? 4;
  }

  /** A disk error takes the directory offline; any other error fails the startup. */
  private async orOffline(step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      if (!(error instanceof DiskError)) {
        this.lock?.release();
        this.lock = null;
        throw error;
      }
      this.fail(error);
    }
  }

  /** Where file names ignore case, the logs of the topics `Foo` and `foo` would share their files. */
  private checkNameIsFree(name: string): void {
    if (!this.ignoresCase) return;
    const { disk } = this.options;
    const onDisk = disk.info(`${this.path}/${name}`) === null ? [] : disk.list(this.path).map((each) => each.name);
    const folded = name.toLowerCase();
    const other = [...onDisk, ...this.opening.keys()].find((each) => each !== name && each.toLowerCase() === folded);
    if (other === undefined) return;
    const cause = `file names in ${this.path} ignore case, and it has the log ${other}`;
    throw new KafkaError("KAFKA_STORAGE_ERROR", `Cannot create the log ${name}: ${cause}`);
  }

  private async acquireLock(): Promise<void> {
    const { disk, path } = this.options;
    if (disk.info(path) === null) {
      disk.makeDirectory(path);
      await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")) || "/");
    }
    this.lock = disk.lock(`${path}/${LOCK_FILE}`);
    if (this.lock === null) throw new Error(`${path} is in use by another process, which holds its ${LOCK_FILE}`);
    this.ignoresCase = disk.info(`${path}/${LOCK_FILE.toUpperCase()}`) !== null;
    this.lastShutdown = readCleanShutdown(disk, path);
  }

  private async loadLogs(): Promise<void> {
    const { disk, path, logger, settingsFor } = this.options;
    const wait = this.startupWait();
    if (this.lastShutdown.clean) await withDiskSpace(wait, () => removeCleanShutdown(disk, path));
    // Replay the journal before any log is opened: opening a log deletes its token, which makes its entries stale.
    const journal = await withDiskSpace(wait, () => replayOrListLogs(this.options));
    const incomplete = logsOfCorruptJournal(this.options);
    const { current, deleted, strays } = findLogs(this.options);
    this.strays.found(strays);
    const strayNames = strays.map(({ name }) => name);
    await this.kept.found(strayNames, wait);
    for (const each of [this.setAside, this.replaced]) each.found(strayNames);
    this.manifests.load();
    for (const { name, topic } of deleted) this.deleteLater(name, settingsFor(topic).fileDeleteDelayMs);
    const checkpoints = new StartupCheckpoints(this.options, this.cleanShutdown, journal?.missingSegments);
    this.marks.load({ hasLogs: current.length > 0, hasCheckpoints: !checkpoints.areMissing });
    const present = new Set(current.map(({ name }) => name));
    // After a crash, a checkpoint can still list a deleted topic, so it counts only where the marks cannot tell.
    if (this.cleanShutdown || this.marks.wasIncomplete)
      this.vanishedLogs = checkpoints.logsWithRecords.filter((name) => !present.has(name));
    const progress = new Progress(current.length, this.options.onProgress);
    await inParallelSlices(current, this.concurrency, this.options.clock, async (found) => {
      const { name, topic, partition } = found;
      try {
        if (incomplete.has(name)) throw new MissingJournalEntries(path);
        const onProgress = (recovered: number, total: number): void => progress.recovered(name, recovered, total);
        const loading = { ...checkpoints.optionsFor(name), onProgress };
        const log = await withDiskSpace(wait, () => this.openLog(name, topic, partition, loading));
        log.updateHighWatermark(checkpoints.highWatermark(name));
        if (this.failure !== null) return log.takeOffline(this.failure); // another log had a disk error meanwhile
        this.open.set(name, log);
        if (log.logEndOffset > 0) this.marks.add(name, log.topicId);
      } catch (error) {
        if (error instanceof DiskError && !this.readErrors.isBadRange(error)) throw error;
        const reason = error instanceof Error ? error : new Error(String(error));
        logger.error(`Failed to load log ${path}/${name}; the partition is offline: ${reason.message}`);
        if (this.options.corruptionIsFailure?.()) throw this.corruption(name, reason);
        this.corrupt.set(name, reason);
        if (!incomplete.has(name)) this.salvaged.loadFailed(reason, checkpoints.optionsFor(name));
        this.checkpoints.holdBack(checkpoints.entriesOf(found));
      }
      progress.loaded();
    });
    this.loaded = true;
    await withDiskSpace(wait, async () => this.cleaner.load());
    await this.marks.save()?.catch(ignoreDiskFull);
    if (this.cleanShutdown && !checkpoints.leftByApache && this.vanishedLogs.length === 0) return;
    // A full disk may fail this checkpoint: a periodic one follows, and every truncation first writes its own.
    await this.checkpoint().catch(ignoreDiskFull);
  }

  /** Makes a write wait for free space, and logs that once. Used for the few writes that loading cannot do without. */
  private startupWait(): SpaceWait {
    const { clock, logger, path } = this.options;
    let isLogged = false;
    const onFull = (error: unknown): void => {
      if (this.closed) throw error;
      if (!isLogged) logger.error(`Loading ${path} waits for free space: ${messageOf(error)}`);
      isLogged = true;
    };
    return { clock, onFull };
  }

  private openLog(
    name: string,
    topic: string,
    partition: number,
    loading: Partial<Parameters<typeof Log.open>[0]>,
  ): Promise<Log> {
    const { disk, clock, random, logger, settingsFor } = this.options;
    return Log.open({
      disk,
      clock,
      random,
      logger,
      path: `${this.path}/${name}`,
      topic,
      partition,
      settings: this.settings.getOrInsertComputed(topic, settingsFor),
      files: this.files,
      removals: this.removals,
      rounds: this.rounds,
      marks: this.marks,
      onLogStartMoved: () => this.logStartMoves++,
      admit: this.reserve.admit,
      onDiskError: (error) => this.fail(error),
      isBadRange: this.readErrors.isBadRange,
      onSealedDurable: (bytes) => this.checkpoints.sealedDurable(bytes),
      onCorruption: (error) => {
        this.found.corruptBatches++;
        if (this.options.corruptionIsFailure?.()) this.fail(this.corruption(name, error));
      },
      setAside: (log, request) => this.setAside.keep(log, request),
      onRecoveryCut: this.found.noteCut,
      checkpointLogStarts: () => this.checkpoints.writeLogStarts(),
      truncation: (offset, change, withSpace) =>
        this.cleaner.without(name, async () => {
          await withSpace(async () => {
            await this.cleaner.truncated(name, offset);
            await this.checkpoint();
          });
          await change();
        }),
      ...loading,
    });
  }

  private async mark(
    topic: string,
    partition: number,
    newName: () => string,
    from: Map<string, Log> = this.open,
  ): Promise<string | null> {
    this.ensureOnline();
    const { disk } = this.options;
    const name = logDirectoryName(topic, partition);
    await this.opening.get(name)?.catch(() => {});
    const log = from.get(name);
    const isCorrupt = log === undefined && from === this.open && this.corrupt.has(name);
    if (log === undefined && !isCorrupt) return null;
    from.delete(name);
    this.settings.delete(topic);
    if (log !== undefined && from === this.open) this.checkpoints.leaves(log);
    try {
      if (log !== undefined) await this.cleaner.without(name, () => log.retire());
      const marked = newName();
      disk.rename(log?.directory ?? `${this.path}/${name}`, `${this.path}/${marked}`);
      await withDiskSpace(this.options, () => this.files.syncDirectory(this.path));
      if (log === undefined) this.forgetCorrupt(name);
      else this.checkpoints.left(log);
      if (!this.open.has(name)) {
        this.cleaner.forget(name);
        this.marks.remove(name);
        this.removedLogs.add(name);
        // A failed checkpoint has already taken the directory offline.
        if (this.removedLogs.size >= REMOVED_LOGS_MAX) this.checkpointRemovals().catch(() => {});
      }
      return marked;
    } catch (error) {
      this.failIfDisk(error);
      throw error;
    }
  }

  /** Forgets a corrupt log whose directory has been renamed, so that a new log can take its name. */
  private forgetCorrupt(name: string): void {
    this.corrupt.delete(name);
    this.checkpoints.dropCorrupt(name);
  }

  private markedName(topic: string, partition: number, suffix: Parameters<typeof markedDirectoryName>[3]): string {
    return markedDirectoryName(topic, partition, Buffer.from(this.options.random.bytes(16)).toString("hex"), suffix);
  }

  private deleteLater(name: string, delayMs: number): void {
    const files = treeRemoval(this.options.disk, `${this.path}/${name}`);
    this.removals.after(delayMs, files, (error) => this.failIfDisk(error));
  }

  /** EBADMSG is what file systems report for a block with a bad checksum. */
  private corruption(name: string, cause: Error): DiskError {
    return new DiskError("check", `${this.path}/${name}`, "EBADMSG", cause);
  }

  private ensureOnline(): void {
    if (this.failure !== null) throw this.failure;
    assert(!this.closed, "a closed directory is not used");
  }

  private failIfDisk(error: unknown): void {
    if (error instanceof DiskError && !isDiskFull(error)) this.fail(error); // a full disk may recover
  }
}
