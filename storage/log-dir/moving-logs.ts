/**
 * The logs that are moving into or out of a directory (KIP-113): future logs in `TOPIC-N.UUID-future`, and logs that a
 * copy in another directory has replaced.
 */

import { assert } from "../../base/assert.ts";
import type { Clock, Disk } from "../../base/ports.ts";
import { replaceFile } from "../files/checkpoint.ts";
import { withDiskSpace } from "../files/disk-full.ts";
import {
  FUTURE_DIRECTORY_SUFFIX,
  logDirectoryName,
  parseLogDirectoryName,
  STRAY_DIRECTORY_SUFFIX,
} from "../files/names.ts";
import { COPY_MARK_FILE } from "../files/own-files.ts";
import { removeFile, removeTree } from "../files/remove-tree.ts";
import type { Log } from "../log/log.ts";
import { readPartitionMetadata } from "../log/partition-metadata.ts";
import { isCorruption } from "../segment/corrupt-file.ts";

/** The operations of the log directory that moves need. */
export interface MovingLogsHost {
  readonly path: string;
  readonly disk: Disk;
  readonly clock: Clock;
  /** The current logs, by "topic-partition". */
  readonly logs: Map<string, Log>;
  newName(topic: string, partition: number): string;
  openLog(name: string, topic: string, partition: number): Promise<Log>;
  /** Renames the log to `-delete` and removes it from the map. Its files are deleted later. */
  deleteLog(from: Map<string, Log>, topic: string, partition: number): Promise<void>;
  checkpoint(): Promise<void>;
  /** Keeps it in the checkpoints until it is deleted. */
  leaves(log: Log): void;
  /** @throws KAFKA_STORAGE_ERROR */
  checkNameIsFree(name: string): void;
  ensureOnline(): void;
  failIfDisk(error: unknown): void;
}

export class MovingLogs {
  private readonly host: MovingLogsHost;
  private readonly incoming = new Map<string, Log>();
  private readonly outgoing = new Map<string, Log>();

  constructor(host: MovingLogsHost) {
    this.host = host;
  }

  *all(): Iterable<Log> {
    yield* this.incoming.values();
    yield* this.outgoing.values();
  }

  /** Creates an empty future log, after removing the leftovers of an earlier move. */
  async create(topic: string, partition: number, topicId: string): Promise<Log> {
    await this.drop(topic, partition);
    const { host } = this;
    // Otherwise recovery would apply the checkpoint entries of an earlier log of this name to the copy.
    await host.checkpoint();
    const log = await this.open(host.newName(topic, partition), topic, partition, topicId);
    await this.orFail(() => replaceFile(host.disk, markOf(log), ""));
    return log;
  }

  /** Whether the log is marked as a copy, which may lack records of the original. */
  isCopy(log: Log): boolean {
    return this.host.disk.info(markOf(log)) !== null;
  }

  /** Removes the copy mark. Call it once the copy has all records on disk. */
  isWhole(log: Log): Promise<void> {
    return this.orFail(async () => {
      removeFile(this.host.disk, markOf(log));
      await this.host.disk.syncDirectory(log.directory);
    });
  }

  /** Closes the copy, renames it to the partition's plain name and reopens it. It is not the current log yet. */
  async settle(log: Log): Promise<Log> {
    const { host } = this;
    host.ensureOnline();
    assert(
      this.incoming.get(log.name) === log && !host.logs.has(log.name),
      "the target directory has no current log of this name",
    );
    try {
      host.checkNameIsFree(log.name);
      await log.close();
      this.incoming.delete(log.name);
      host.disk.rename(log.directory, `${host.path}/${log.name}`);
      await withDiskSpace(host, () => host.disk.syncDirectory(host.path));
    } catch (error) {
      host.failIfDisk(error);
      throw error;
    }
    return this.open(log.name, log.topic, log.partition, log.topicId as string);
  }

  /** Makes the copy the partition's current log. */
  takeOver(log: Log): void {
    assert(this.incoming.get(log.name) === log, "the new log is this directory's future log");
    this.incoming.delete(log.name);
    this.host.logs.set(log.name, log);
  }

  /** Removes the log from the current ones. `discard` deletes its files. */
  giveUp(log: Log): void {
    assert(this.host.logs.get(log.name) === log, "the replaced log is a current log");
    this.host.logs.delete(log.name);
    this.host.leaves(log);
    this.outgoing.set(log.name, log);
  }

  discard(topic: string, partition: number): Promise<void> {
    return this.host.deleteLog(this.outgoing, topic, partition);
  }

  /** Removes the leftovers of an aborted move, in memory and on disk. */
  async drop(topic: string, partition: number): Promise<void> {
    const { host } = this;
    host.ensureOnline();
    await host.deleteLog(this.incoming, topic, partition);
    try {
      for (const left of this.left()) {
        if (left.topic === topic && left.partition === partition) removeTree(host.disk, `${host.path}/${left.name}`);
      }
    } catch (error) {
      host.failIfDisk(error);
      throw error;
    }
  }

  /** Renames a directory from `left` to `-stray`, so that no move deletes it. Returns the new name. */
  async markStray(name: string): Promise<string> {
    const { disk, path } = this.host;
    const marked = name.slice(0, -FUTURE_DIRECTORY_SUFFIX.length) + STRAY_DIRECTORY_SUFFIX;
    await this.orFail(async () => {
      disk.rename(`${path}/${name}`, `${path}/${marked}`);
      await disk.syncDirectory(path);
    });
    return marked;
  }

  /** The future logs on disk that no move is using. */
  left(): { readonly name: string; readonly topic: string; readonly partition: number }[] {
    const used = new Set([...this.incoming.values()].map((log) => log.directory));
    return this.host.disk.list(this.host.path).flatMap(({ name }) => {
      const parsed = parseLogDirectoryName(name);
      if (parsed?.kind !== "future" || used.has(`${this.host.path}/${name}`)) return [];
      return [{ name, topic: parsed.topic, partition: parsed.partition }];
    });
  }

  /** Of a future log from `left`. Null if its `partition.metadata` is missing or corrupt. */
  topicIdOf(name: string): string | null {
    try {
      return readPartitionMetadata(this.host.disk, `${this.host.path}/${name}`);
    } catch (error) {
      if (isCorruption(error)) return null;
      this.host.failIfDisk(error);
      throw error;
    }
  }

  /** Whether this log directory has the partition's current log, according to the disk and not to the loaded logs. */
  hasCurrentOnDisk(topic: string, partition: number): boolean {
    return this.host.disk.info(`${this.host.path}/${logDirectoryName(topic, partition)}`) !== null;
  }

  private async open(name: string, topic: string, partition: number, topicId: string): Promise<Log> {
    const { host } = this;
    host.ensureOnline();
    return this.orFail(async () => {
      const log = await host.openLog(name, topic, partition);
      log.assignTopicId(topicId);
      this.incoming.set(log.name, log);
      return log;
    });
  }

  private async orFail<Value>(step: () => Promise<Value>): Promise<Value> {
    try {
      return await step();
    } catch (error) {
      this.host.failIfDisk(error);
      throw error;
    }
  }
}

const markOf = ({ directory }: Log): string => `${directory}/${COPY_MARK_FILE}`;
