/**
 * Schedules compaction over a broker's log directories, like Apache's LogCleaner. Each round compacts the log with the
 * highest dirty ratio, applies retention to all compacted logs, and backs off if there was no work. It runs in time
 * slices, so that requests never wait long.
 */

import { expiryTimeMs } from "../../base/expiry-time.ts";
import { messageOf } from "../../base/message-of.ts";
import { inParallelSlices } from "../../base/parallel.ts";
import { type Clock, DiskError, type Logger, type Random } from "../../base/ports.ts";
import { sleep } from "../../base/sleep.ts";
import { Slices } from "../../base/slices.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { isDiskFull } from "../files/disk-full.ts";
import { isUnreadable } from "../files/unreadable.ts";
import { CompactionStopped } from "../log/compactable-log.ts";
import type { Log } from "../log/log.ts";
import type { LogDirectory } from "../log-dir/log-dir.ts";
import { CorruptLog } from "../segment/corrupt-log.ts";
import type { Segment } from "../segment/segment.ts";
import { type Cleanable, cleanableOf, isDue } from "./cleanable.ts";
import { type CompactionResult, CorruptSegment, compactLog, type Pace } from "./compact.ts";
import { ReplayedLogs } from "./replayed-logs.ts";

/** The cleaner sleeps once it owes this much time to `log.cleaner.io.max.bytes.per.second`. */
const OWED_MS_MAX = 2;
const SLICE_BYTES = 4 << 20;
const REPLAYED_CHECK_MS = 1_000;
const IO_BYTES_MIN = 4096;

/** Dynamic broker configs, read on each use. */
export interface CleanerSettings {
  /** `log.cleaner.enable`, and at least one of `log.cleaner.threads` */
  readonly enabled: boolean;
  /** `log.cleaner.backoff.ms` */
  readonly backoffMs: number;
  /** `log.cleaner.dedupe.buffer.size` for one compaction */
  readonly mapBytes: number;
  /** `log.cleaner.io.buffer.load.factor` */
  readonly mapLoadFactor: number;
  /** Half of `log.cleaner.io.buffer.size`: for reading, and as much for writing */
  readonly ioBytes: number;
  /** `log.cleaner.io.max.bytes.per.second` */
  readonly bytesPerSecondMax: number;
}

export interface LogCleanerOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly directories: readonly LogDirectory[];
  readonly settings: CleanerSettings;
}

export class LogCleaner {
  private readonly options: LogCleanerOptions;
  private readonly replayed = new ReplayedLogs();
  private stopping = false;
  private wake: (() => void) | null = null;
  private ended: Promise<void> = Promise.resolve();

  constructor(options: LogCleanerOptions) {
    this.options = options;
  }

  start(): void {
    if (this.options.settings.enabled) this.ended = this.loop();
  }

  /** Aborts the running compaction, and resolves when it has ended. */
  async stop(): Promise<void> {
    this.stopping = true;
    this.wake?.();
    await this.ended;
  }

  /** Compacts the dirtiest log, then applies retention to compacted logs. Returns false if none was compacted. */
  async round(): Promise<boolean> {
    const nowMs = expiryTimeMs(this.options.clock);
    this.replayed.clear();
    const found = await this.filthiest(nowMs);
    const cleaned = found !== null && (await this.clean(found.directory, found.cleanable.log, nowMs));
    for (const directory of this.online()) await directory.deleteFromCompacted(expiryTimeMs(this.options.clock));
    return cleaned;
  }

  private async loop(): Promise<void> {
    while (!this.stopping) if (!(await this.round())) await this.backOff();
  }

  /** Ends early for a coordinator's log, which can grow by a million records within `log.cleaner.backoff.ms`. */
  private async backOff(): Promise<void> {
    let leftMs = this.options.settings.backoffMs;
    do {
      const stepMs = this.replayed.isEmpty ? leftMs : Math.min(leftMs, REPLAYED_CHECK_MS);
      await this.sleep(stepMs);
      leftMs -= stepMs;
    } while (leftMs > 0 && !this.stopping && !this.replayed.hasGrown);
  }

  private sleep(ms: number): Promise<void> {
    if (this.stopping) return Promise.resolve();
    return new Promise((resume) => {
      const cancel = this.options.clock.after(ms, resume);
      this.wake = () => {
        cancel();
        resume();
      };
    });
  }

  private async filthiest(nowMs: number): Promise<{ directory: LogDirectory; cleanable: Cleanable } | null> {
    let found: { directory: LogDirectory; cleanable: Cleanable } | null = null;
    for (const directory of this.online()) {
      try {
        for (const cleanable of await this.dueIn(directory, nowMs)) {
          if (found === null || cleanable.ratio > found.cleanable.ratio) found = { directory, cleanable };
        }
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        if (!isDiskFull(error)) directory.fail(error); // a full disk may recover
      }
    }
    return found;
  }

  private mustStop(directory: LogDirectory, log: Log): boolean {
    return this.stopping || !directory.reserve.hasRoomToCompact || !log.compaction.settings.cleanupCompact;
  }

  private async dueIn(directory: LogDirectory, nowMs: number): Promise<Cleanable[]> {
    const { cleaner } = directory;
    const due: Cleanable[] = [];
    // Yields now and then: the first pass after startup reads from the disk for every log.
    await inParallelSlices(await directory.compactedLogs(), 1, this.options.clock, async (log) => {
      const { name } = log;
      if (this.stopping || !isInUse(directory, log)) return; // it was deleted meanwhile
      if (!log.compaction.settings.cleanupCompact || !cleaner.isFree(name)) return;
      if (directory.reserve.hasRoomToCompact) this.replayed.rollIfGrown(log);
      const cleanable = cleanablePart(directory, log, nowMs);
      if (cleanable === null) return;
      if (cleanable.checkpointInvalid) await cleaner.cleaned(name, cleanable.firstDirtyOffset);
      if (isDue(cleanable)) due.push(cleanable);
    });
    return due;
  }

  /** Returns false if the log was not compacted. Only a disk error affects other logs. */
  private async clean(directory: LogDirectory, log: Log, nowMs: number): Promise<boolean> {
    const { logger } = this.options;
    const { cleaner } = directory;
    // Since it was selected, the log may have been deleted, moved or truncated.
    if (!isInUse(directory, log) || !cleaner.isFree(log.name) || !directory.reserve.hasRoomToCompact) return false;
    const cleanable = cleanablePart(directory, log, nowMs);
    if (cleanable === null || !isDue(cleanable)) return false;
    try {
      await cleaner.run(log.name, async (stopped) => {
        const began = this.options.clock.ticksMs();
        await this.makeDurable(directory, log);
        const result = await this.compact(cleanable, nowMs, () => stopped() || this.mustStop(directory, log));
        await cleaner.cleaned(log.name, result.endOffset);
        logger.info(summary(cleanable, result, this.options.clock.ticksMs() - began));
      });
    } catch (error) {
      if (error instanceof CompactionStopped || directory.offline !== null) return false;
      if (directory.logs.get(log.name) !== log) return false; // deleted meanwhile, so its files are closed
      const reason = messageOf(error);
      const disk = error instanceof KafkaError ? error.cause : error;
      if (isDiskFull(error)) logger.warn(`Postponing the compaction of ${log.name}: ${reason}`);
      else if (isUnreadable(disk)) log.local.health.readFailed(disk);
      else if (disk instanceof DiskError) directory.fail(disk);
      else {
        logger.error(`Marking ${log.directory} as uncleanable until the next restart or repair: ${reason}`);
        cleaner.refuse(log.name);
        if (error instanceof CorruptSegment || error instanceof CorruptLog) {
          log.local.health.failed(new CorruptLog(reason, error.segmentOffset));
        }
      }
      return false;
    }
    return true;
  }

  /**
   * Fsyncs and checkpoints the log before compaction. Otherwise a crash could lose a record whose predecessor was
   * already removed, and recovery would treat the gaps as data loss.
   */
  private async makeDurable(directory: LogDirectory, log: Log): Promise<void> {
    await log.sync();
    await directory.checkpoint();
  }

  private compact(cleanable: Cleanable, nowMs: number, stopped: () => boolean): Promise<CompactionResult> {
    const { random, clock, settings } = this.options;
    const { log, firstDirtyOffset, upperBoundOffset } = cleanable;
    return compactLog({
      log: log.compaction,
      firstDirtyOffset,
      upperBoundOffset,
      nowMs,
      latestMs: this.options.clock.nowMs(),
      mapBytes: settings.mapBytes,
      mapLoadFactor: settings.mapLoadFactor,
      ioBytes: Math.max(IO_BYTES_MIN, settings.ioBytes),
      random,
      pace: new CleanerPace(clock, settings, stopped),
    });
  }

  private online(): LogDirectory[] {
    return this.options.directories.filter((directory) => directory.offline === null);
  }
}

/** Null for a damaged log. Its repair relies on the tombstones and markers that it has now. */
function cleanablePart({ cleaner }: LogDirectory, log: Log, nowMs: number): Cleanable | null {
  try {
    return log.damage.exists ? null : cleanableOf(log, cleaner.cleanedTo(log.name), nowMs);
  } catch (error) {
    if (!(error instanceof CorruptLog || isUnreadable(error))) throw error;
    log.local.health.readFailed(error);
    return null;
  }
}

/** A deleted or offline log has closed its files. */
const isInUse = (directory: LogDirectory, log: Log): boolean =>
  directory.offline === null && directory.logs.get(log.name) === log;

/** Yields to the event loop after every slice, and throttles to the configured rate. */
class CleanerPace implements Pace {
  private readonly clock: Clock;
  private readonly settings: CleanerSettings;
  private readonly stopped: () => boolean;
  private readonly slices: Slices;
  private sliceBeganMs: number;
  private sliceBytes = 0;
  /** The earliest time at which the bytes so far are within the rate. */
  private paidUntilMs: number;

  constructor(clock: Clock, settings: CleanerSettings, stopped: () => boolean) {
    this.clock = clock;
    this.settings = settings;
    this.stopped = stopped;
    this.slices = new Slices(clock, "log compaction");
    this.sliceBeganMs = clock.ticksMs();
    this.paidUntilMs = this.sliceBeganMs;
  }

  spent(bytes: number): Promise<void> | null {
    if (this.stopped()) throw new CompactionStopped("the compaction was aborted");
    this.sliceBytes += bytes;
    const owedMs = (this.sliceBytes / this.settings.bytesPerSecondMax) * 1000;
    const inSlice = !this.slices.isOver() && this.sliceBytes < SLICE_BYTES;
    if (inSlice && owedMs < OWED_MS_MAX) return null;
    this.paidUntilMs = Math.max(this.paidUntilMs, this.sliceBeganMs) + owedMs;
    return this.pause(Math.max(0, Math.floor(this.paidUntilMs - this.clock.ticksMs())));
  }

  warm({ file }: Segment, position: number, length: number): Promise<void> | null {
    const id = file.get();
    return file.disk.cached(id, position, length) ? null : file.disk.load(id, position, length);
  }

  private async pause(ms: number): Promise<void> {
    await sleep(this.clock, ms);
    await this.slices.next();
    if (this.stopped()) throw new CompactionStopped("the compaction was aborted");
    this.sliceBeganMs = this.clock.ticksMs();
    this.sliceBytes = 0;
  }
}

function summary({ log, firstDirtyOffset, upperBoundOffset }: Cleanable, result: CompactionResult, ms: number): string {
  const { endOffset, keys, recordsRead, recordsKept, bytesRead, bytesWritten, recordsWithoutKey } = result;
  const without = recordsWithoutKey === 0 ? "" : `; ${recordsWithoutKey} records without a key were discarded`;
  return (
    `Log cleaner cleaned log ${log.name} up to offset ${endOffset} (dirty section = [${firstDirtyOffset}, ${upperBoundOffset}], ${keys} keys): ` +
    `retained ${recordsKept} of ${recordsRead} records and ${bytesWritten} of ${bytesRead} bytes ` +
    `in ${Math.round(ms)} ms${without}`
  );
}
