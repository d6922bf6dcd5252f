/** Tracks the partitions that are moving between this broker's log directories (AlterReplicaLogDirs, KIP-113). */
import { NameMap } from "../../../../base/name-map.ts";
import type { Clock, Logger } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { FUTURE_DIRECTORY_SUFFIX, logDirectoryName, markedDirectoryName } from "../../../../storage/files/names.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { Replica } from "../replica.ts";
import type { ReplicationQuota } from "../replication-quota.ts";
import { LogMove, type LogMoveOptions } from "./log-move.ts";

const NAME_BYTES_MAX = 255;
/** Clients may name partitions that are never created, so the oldest preferences are dropped. */
const PREFERRED_MAX = 10_000;

export interface LogMovesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directories: readonly LogDirectory[];
  readonly isCordoned?: (path: string) => boolean;
  /** Returns the online replica, or throws the partition's error. */
  readonly online: (topic: string, partition: number) => Replica;
  /** Resolves when the metadata has the replica in the directory that `directoryOf` returns. */
  readonly assign: (topicId: string, partition: number) => Promise<void>;
  /** Stops the fetcher from changing the replica's log until `resume`. */
  readonly pause: (replica: Replica) => Promise<void>;
  readonly resume: (replica: Replica) => void;
  readonly quota: ReplicationQuota;
  readonly logOpened?: LogMoveOptions["logOpened"];
}

interface Running {
  readonly move: LogMove;
  readonly ended: Promise<void>;
}

export class LogMoves {
  private readonly options: LogMovesOptions;
  private readonly running = new Map<string, Running>();
  /** Directories that were requested for partitions that this broker does not host yet. */
  private readonly preferred = new NameMap<LogDirectory>();
  private isStopped = false;

  constructor(options: LogMovesOptions) {
    this.options = options;
  }

  /**
   * Starts a move, unless the partition is already in that directory or moving there.
   * @throws in Apache's order: INVALID_TOPIC_EXCEPTION, LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR,
   * INVALID_REPLICA_ASSIGNMENT, REPLICA_NOT_AVAILABLE, UNKNOWN_TOPIC_OR_PARTITION.
   */
  request(topic: string, partition: number, path: string): void {
    const name = logDirectoryName(topic, partition);
    if (markedDirectoryName(topic, partition, "0".repeat(32), FUTURE_DIRECTORY_SUFFIX).length > NAME_BYTES_MAX) {
      throw new KafkaError("INVALID_TOPIC_EXCEPTION", "The topic name is too long");
    }
    const target = this.options.directories.find((directory) => directory.path === path);
    if (target === undefined) throw new KafkaError("LOG_DIR_NOT_FOUND", `${path} is not a log directory of this node`);
    if (target.offline !== null) throw new KafkaError("KAFKA_STORAGE_ERROR", `${path} is offline`);
    if (this.options.isCordoned?.(path)) throw new KafkaError("INVALID_REPLICA_ASSIGNMENT", `${path} is cordoned`);
    if (this.isStopped) throw new KafkaError("KAFKA_STORAGE_ERROR", "The broker is shutting down");
    const replica = this.find(topic, partition, target);
    const current = this.running.get(name);
    if (current?.move.target === target) return;
    current?.move.stop();
    const source = this.options.directories.find((directory) => directory.log(topic, partition) === replica.log);
    if (source === undefined || source === target) return;
    if (this.options.directories.some(({ offline }) => offline !== null)) {
      throw new KafkaError("KAFKA_STORAGE_ERROR", "An offline log directory may hold another copy of the partition");
    }
    this.begin(name, this.newMove(replica, source, target), current?.ended ?? Promise.resolve());
  }

  /** The directory to report to the controller. */
  directoryOf(topic: string, partition: number): LogDirectory | null {
    const moving = this.running.get(logDirectoryName(topic, partition));
    if (moving !== undefined) return moving.move.directory;
    return this.options.directories.find((directory) => directory.log(topic, partition) !== null) ?? null;
  }

  /** The moves into the directory, for DescribeLogDirs. */
  into(directory: LogDirectory): LogMove[] {
    return [...this.running.values()].map(({ move }) => move).filter(({ target }) => target === directory);
  }

  /** Returns and forgets the preferred directory of a new partition. */
  takePreferred(topic: string, partition: number): LogDirectory | null {
    const name = logDirectoryName(topic, partition);
    const wanted = this.preferred.get(name) ?? null;
    this.preferred.delete(name);
    return wanted?.offline === null ? wanted : null;
  }

  /** Resolves when the partition's move has ended. */
  async cancel(topic: string, partition: number): Promise<void> {
    const moving = this.running.get(logDirectoryName(topic, partition));
    moving?.move.stop();
    await moving?.ended;
  }

  /** Cancels all moves and rejects new ones. */
  async stop(): Promise<void> {
    this.isStopped = true;
    for (const { move } of this.running.values()) move.stop();
    await Promise.all([...this.running.values()].map(({ ended }) => ended));
  }

  private find(topic: string, partition: number, target: LogDirectory): Replica {
    try {
      return this.options.online(topic, partition);
    } catch (cause) {
      if (!(cause instanceof KafkaError) || cause.error === "KAFKA_STORAGE_ERROR") throw cause;
      this.prefer(logDirectoryName(topic, partition), target);
      if (cause.error !== "NOT_LEADER_OR_FOLLOWER") throw cause;
      throw new KafkaError("REPLICA_NOT_AVAILABLE", cause.message);
    }
  }

  private prefer(name: string, target: LogDirectory): void {
    this.preferred.delete(name);
    this.preferred.set(name, target);
    const [first] = this.preferred.keys();
    if (this.preferred.size > PREFERRED_MAX) this.preferred.delete(first as string);
  }

  private newMove(replica: Replica, source: LogDirectory, target: LogDirectory): LogMove {
    const { clock, logger, quota, assign, pause, resume, logOpened } = this.options;
    return new LogMove({
      replica,
      source,
      target,
      clock,
      logger,
      quota,
      logOpened,
      assign: () => assign(replica.topicId, replica.partition),
      pause: () => pause(replica),
      resume: () => resume(replica),
    });
  }

  private begin(name: string, move: LogMove, before: Promise<void>): void {
    const ended = before
      .then(() => move.run())
      .then((moved) => {
        if (this.running.get(name)?.move === move) this.running.delete(name);
        if (!moved) void this.options.assign(move.topicId, move.partition); // it may name the target already
      });
    this.running.set(name, { move, ended });
  }
}
