/** Loads a log that has failed to load again, with its bad ranges in place (ADR 80). */

import { messageOf } from "../../base/message-of.ts";
import { DiskError } from "../../base/ports.ts";
import { logDirectoryName } from "../files/names.ts";
import { isUnreadable } from "../files/unreadable.ts";
import { EpochMismatch } from "../log/epoch-recovery.ts";
import type { LogOptions } from "../log/log-options.ts";
import { LogDamaged, LogSalvaged } from "../log/recover.ts";
import { CorruptLog } from "../segment/corrupt-log.ts";
import type { StrayLogsHost } from "./stray-logs.ts";

export class SalvagedLogs {
  private readonly host: StrayLogsHost;
  /** The options of the loads that have failed, by their errors. */
  private readonly failedLoads = new WeakMap<Error, Partial<LogOptions>>();

  constructor(host: StrayLogsHost) {
    this.host = host;
  }

  loadFailed(reason: Error, loading: Partial<LogOptions>): void {
    this.failedLoads.set(reason, loading);
  }

  mayLoad(name: string): boolean {
    const reason = this.host.corrupt.get(name);
    return reason !== undefined && this.failedLoads.has(reason);
  }

  /** Whether the log's batches have made it fail, and not a checkpoint that contradicts them. */
  hasBadBatches(name: string): boolean {
    const reason = this.host.corrupt.get(name);
    return (
      [LogDamaged, LogSalvaged, CorruptLog, DiskError].some((type) => reason instanceof type) && this.mayLoad(name)
    );
  }

  /** Either may be wrong. A salvage trusts the checkpoint, as the recovery after a crash does. */
  hasEpochMismatch(name: string): boolean {
    return this.host.corrupt.get(name) instanceof EpochMismatch && this.mayLoad(name);
  }

  /** A log that lacks fsynced bytes stays offline, because readers would take the loss for a compaction gap. */
  async load(topic: string, partition: number, salvages: "knownEnd" | "anyEnd" = "anyEnd"): Promise<void> {
    const { host } = this;
    const { logger, path } = host.options;
    const name = logDirectoryName(topic, partition);
    const reason = host.corrupt.get(name);
    if (reason === undefined || !this.failedLoads.has(reason)) return;
    const loading = { ...this.failedLoads.get(reason), salvages };
    try {
      const log = await host.openLog(name, topic, partition, loading);
      log.updateHighWatermark(host.checkpoints.heldHighWatermark(name));
      host.checkpoints.dropCorrupt(name);
      host.corrupt.delete(name);
      host.logs.set(name, log);
      logger.warn(`${name}: Loaded the log around its corrupt batches; the partition is online again`);
    } catch (error) {
      if (error instanceof DiskError && !isUnreadable(error)) throw error;
      if (salvages === "knownEnd") return;
      this.failedLoads.delete(reason);
      logger.error(`Failed to load log ${path}/${name}; the partition is offline: ${messageOf(error)}`);
    }
  }
}
