/** The periodic passes over the logs of a directory: retention and producer expiration, both in slices. */
import { inParallelSlices } from "../../base/parallel.ts";
import { DiskError } from "../../base/ports.ts";
import { inSlices, nextSlice } from "../../base/slices.ts";
import { exactRetentionStart } from "../log/exact-retention.ts";
import type { Log } from "../log/log.ts";
import type { NewLogStart } from "../log/split-segment.ts";
import type { CleanerState } from "./cleaner-state.ts";
import type { OpenLogs } from "./open-logs.ts";
import { type ReclaimEffort, reclaimLog } from "./reclaim.ts";
import { SplitGuard, type SplitGuardHost } from "./split-guard.ts";

const SEGMENTS_PER_SLICE = 16;

export interface LogMaintenanceHost extends SplitGuardHost {
  readonly logs: OpenLogs;
  readonly cleaner: CleanerState;
  /** False once the directory is closed or offline. */
  isOpen(): boolean;
}

export class LogMaintenance {
  private readonly host: LogMaintenanceHost;
  private readonly guard: SplitGuard;

  constructor(host: LogMaintenanceHost) {
    this.host = host;
    this.guard = new SplitGuard(host);
  }

  applyRetention(nowMs: number): Promise<void> {
    return this.retain(this.host.logs.list, nowMs, (log) => !log.compaction.settings.cleanupCompact);
  }

  reclaim(nowMs: number, effort: ReclaimEffort): Promise<void> {
    return this.eachLog(this.host.logs.list, (log) =>
      this.split(log, effort, () => {
        log.applyRetention(nowMs);
        return exactRetentionStart(log.local, nowMs);
      }),
    );
  }

  async split(log: Log, effort: ReclaimEffort, findStart: () => Promise<NewLogStart>): Promise<void> {
    const { cleaner } = this.host;
    if (!this.serves(log) || log.sizeBytes < effort.bytesMin || !cleaner.isFree(log.name)) return;
    await cleaner.run(log.name, (isStopped) => reclaimLog(log, findStart, effort, this.guard, isStopped));
    this.host.expedite();
  }

  expireProducers(nowMs: number, expired?: () => void): Promise<void> {
    return this.eachLog(this.host.logs.list, (log) =>
      inSlices(this.host.clock, "producer expiration", log.producers.expiration(nowMs, expired)),
    );
  }

  async compactedLogs(): Promise<readonly Log[]> {
    return inSlices(this.host.clock, "log maintenance", this.host.logs.compacted());
  }

  async deleteFromCompacted(nowMs: number): Promise<void> {
    const isDue = (log: Log): boolean => log.compaction.settings.cleanupCompact && this.host.cleaner.isFree(log.name);
    return this.retain(await this.compactedLogs(), nowMs, isDue);
  }

  /** Renaming the files of a thousand segments would block the event loop, so a log may take many slices. */
  private retain(logs: readonly Log[], nowMs: number, isDue: (log: Log) => boolean): Promise<void> {
    const hasMore = (log: Log): boolean =>
      isDue(log) && log.applyRetention(nowMs, SEGMENTS_PER_SLICE) === SEGMENTS_PER_SLICE;
    const deleteRest = async (log: Log): Promise<void> => {
      do await nextSlice(this.host.clock, "deleting segments");
      while (this.serves(log) && hasMore(log));
    };
    return this.eachLog(logs, (log) => (hasMore(log) ? deleteRest(log) : undefined));
  }

  /** Yields to the event loop now and then: the first pass after startup reads file times for every log. */
  private eachLog(logs: readonly Log[], use: (log: Log) => void | Promise<void>): Promise<void> {
    return inParallelSlices(logs, 1, this.host.clock, async (log) => {
      if (!this.serves(log)) return;
      try {
        await use(log);
      } catch (error) {
        if (!(error instanceof DiskError)) throw error; // the directory is offline now
      }
    });
  }

  /** False if the log was removed meanwhile, or the directory is closed or offline. */
  private serves(log: Log): boolean {
    return this.host.isOpen() && this.host.logs.get(log.name) === log;
  }
}
