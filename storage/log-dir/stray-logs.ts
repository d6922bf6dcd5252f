/** The stray logs that a log directory has found at startup, and how one becomes its partition's log again. */

import { assert } from "../../base/assert.ts";
import { messageOf } from "../../base/message-of.ts";
import { type Disk, DiskError } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { withDiskSpace } from "../files/disk-full.ts";
import { LOG_SUFFIX, logDirectoryName, offsetOf, parseLogDirectoryName } from "../files/names.ts";
import { COPY_MARK_FILE } from "../files/own-files.ts";
import type { Log } from "../log/log.ts";
import type { LogOptions } from "../log/log-options.ts";
import { readPartitionMetadata } from "../log/partition-metadata.ts";
import type { FilePool } from "../segment/file-pool.ts";
import type { FoundLog } from "./find-logs.ts";
import { keptKindOf } from "./kept-logs.ts";
import type { LogCheckpoints } from "./log-checkpoints.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";

export interface StrayLog {
  readonly path: string;
  /** The directory's name may have only the beginning of the topic's name. */
  readonly topicId: string;
  readonly partition: number;
  readonly sizeBytes: number;
  /** The segments below it were fsynced before the log was renamed. */
  readonly lastBaseOffset: number;
}

/** What the checkpoints must list for a log that is restored. All of it was fsynced. */
export interface RestoredOffsets {
  readonly recoveryPoint: number;
  readonly logStartOffset?: number;
  readonly highWatermark?: number;
}

/** The parts of the log directory that a restore needs. */
export interface StrayLogsHost {
  readonly options: LogDirectoryOptions;
  readonly files: FilePool;
  readonly checkpoints: LogCheckpoints;
  /** The current logs and those that failed to load, by "topic-partition". */
  readonly logs: Map<string, Log>;
  readonly corrupt: Map<string, Error>;
  checkpoint(): Promise<void>;
  openLog(name: string, topic: string, partition: number, loading: Partial<LogOptions>): Promise<Log>;
  failIfDisk(error: unknown): void;
  loadFailed(reason: Error, loading: Partial<LogOptions>): void;
}

export class StrayLogs {
  private readonly host: StrayLogsHost;
  private strays: readonly StrayLog[] = [];

  constructor(host: StrayLogsHost) {
    this.host = host;
  }

  /** Reads the stray directories that startup has listed. */
  found(directories: readonly FoundLog[]): void {
    const { disk, path } = this.host.options;
    this.strays = directories.flatMap(({ name }) => readStrayLog(disk, path, name) ?? []);
  }

  of(topicId: string, partition: number): StrayLog[] {
    return this.strays.filter((stray) => stray.topicId === topicId && stray.partition === partition);
  }

  async restore(stray: Pick<StrayLog, "path" | "partition">, topic: string, offsets: RestoredOffsets): Promise<Log> {
    const { host } = this;
    const { disk, logger, path } = host.options;
    const { partition } = stray;
    const { recoveryPoint, logStartOffset = 0, highWatermark = 0 } = offsets;
    const loading = { ...offsets, cleanShutdown: false };
    const name = logDirectoryName(topic, partition);
    assert(!host.logs.has(name) && !host.corrupt.has(name), "a stray replaces no log");
    this.strays = this.strays.filter((each) => each !== stray);
    // The recovery point is checkpointed first. Without it, recovery after a crash would truncate at compaction gaps.
    const at = (offset: number) => ({ topic, partition, offset });
    host.checkpoints.holdBack({
      recoveryPoint: at(recoveryPoint),
      logStart: at(logStartOffset),
      highWatermark: at(highWatermark),
    });
    try {
      await withDiskSpace(host.options, () => host.checkpoint());
      disk.rename(stray.path, `${path}/${name}`);
      await withDiskSpace(host.options, () => host.files.syncDirectory(path));
      const log = await host.openLog(name, topic, partition, loading);
      log.updateHighWatermark(highWatermark);
      host.checkpoints.dropCorrupt(name);
      host.logs.set(name, log);
      // After a roll, a recovery point at the log end would skip a segment whose rebuilt indexes are not fsynced.
      if (log.recoveryPoint < recoveryPoint) await withDiskSpace(host.options, () => host.checkpoint());
      logger.warn(`Restored stray log ${stray.path} as ${name}, with log end offset ${log.logEndOffset}`);
      return log;
    } catch (error) {
      host.failIfDisk(error);
      if (error instanceof DiskError) throw error;
      const reason = new Error(messageOf(error));
      host.corrupt.set(name, reason);
      host.loadFailed(reason, loading);
      throw new KafkaError("KAFKA_STORAGE_ERROR", messageOf(error));
    }
  }
}

/** Null for a log without records or topic id, and for the copy of an unfinished move, which may lack records. */
export function readStrayLog(disk: Disk, directory: string, name: string): StrayLog | null {
  if (keptKindOf(name) !== undefined) return null;
  const path = `${directory}/${name}`;
  const partition = parseLogDirectoryName(name)?.partition;
  const files = disk.list(path).map((file) => file.name);
  const segments = files.filter((file) => file.endsWith(LOG_SUFFIX)).sort();
  const sizeBytes = segments.reduce((sum, file) => sum + (disk.info(`${path}/${file}`)?.sizeBytes ?? 0), 0);
  if (partition === undefined || sizeBytes === 0 || files.includes(COPY_MARK_FILE)) return null;
  const topicId = topicIdIn(disk, path);
  const lastBaseOffset = offsetOf(segments.at(-1) as string) ?? 0;
  return topicId === null ? null : { path, topicId, partition, sizeBytes, lastBaseOffset };
}

function topicIdIn(disk: Disk, path: string): string | null {
  try {
    return readPartitionMetadata(disk, path);
  } catch (error) {
    if (error instanceof DiskError) throw error;
    return null; // the file is malformed
  }
}
