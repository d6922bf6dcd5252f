/** Chooses the log directory of a partition, and opens or creates its log there. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { MissingLog } from "../../../../protocol/own/messages/give-up-logs.ts";
import type { Log } from "../../../../storage/log/log.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { StrayLog } from "../../../../storage/log-dir/stray-logs.ts";
import {
  LOST_DIRECTORY,
  type MetadataImage,
  MIGRATING_DIRECTORY,
  type PartitionRegistration,
  type TopicImage,
  UNASSIGNED_DIRECTORY,
} from "../../metadata/image.ts";
import { isMarkedLost } from "../repair/whole-copy/rules.ts";
import type { ReplicaManagerOptions } from "../replica-manager-options.ts";
import type { LogMoves } from "./log-moves.ts";
import { evidenceOf, replicaState, standingOf } from "./replica-state.ts";

/** The replica has had a log that is gone, and waits. */
export class LogMissing extends KafkaError {
  readonly log: MissingLog;

  constructor(log: MissingLog, nodeId: number) {
    const { topic, partition, path, directoryId, mayGiveUp } = log;
    const cause =
      directoryId === null
        ? `its log is missing, and an empty one must not lead. Put the directory ${path ?? `${topic}-${partition}`} back`
        : `its log is in the directory with the id ${directoryId}, which is not in log.dirs. Add that to log.dirs`;
    const remedy = mayGiveUp
      ? `If it is lost for good, give up its records with odradek replicas give-up --broker ${nodeId}`
      : "It is also copied again once another replica leads. If none can, see odradek doctor";
    super("KAFKA_STORAGE_ERROR", `${cause}, or mount its disk, and restart. ${remedy}`);
    this.log = log;
  }
}

interface FoundStray {
  readonly directory: LogDirectory;
  readonly log: StrayLog;
}

export class LogPlacement {
  private readonly options: ReplicaManagerOptions;
  private readonly moves: LogMoves;
  /** How many logs each directory is creating: they are not among its logs yet. */
  private readonly beingCreated = new Map<LogDirectory, number>();

  constructor(options: ReplicaManagerOptions, moves: LogMoves) {
    this.options = options;
    this.moves = moves;
  }

  /**
   * Marks the logs that the first image shows to be lost without a mark. A new disk that was formatted with its former
   * id lacks all that the metadata has in it, and the controller cannot notice that.
   */
  async adoptMarks(image: MetadataImage): Promise<void> {
    const { directories, directoryIds, nodeId } = this.options;
    for (const directory of directories) {
      const { marks, vanishedLogs, path, offline } = directory;
      if (offline !== null || (!marks.isNew && vanishedLogs.length === 0)) continue;
      const vanished = new Set(vanishedLogs);
      const lost: [string, string][] = [];
      for (const { name: topic, id, partitions } of image.topicsById.values()) {
        for (const [partition, role] of partitions) {
          const assigned = role.directories[role.replicas.indexOf(nodeId)];
          const name = `${topic}-${partition}`;
          const wasHere = marks.isNew && assigned !== undefined && assigned === directoryIds?.get(path);
          if (wasHere || vanished.has(name)) lost.push([name, id]);
        }
      }
      directory.vanishedLogs = [];
      marks.adopt(lost);
      await marks.save()?.catch(() => {}); // the directory is offline now, or its next checkpoint tries again
    }
  }

  /**
   * `started` is false while the broker catches up with the metadata log. With `givesUp`, a missing log starts empty.
   * @throws KAFKA_STORAGE_ERROR, DiskError
   */
  async open(topic: TopicImage, partition: number, started: boolean, givesUp = false): Promise<Log> {
    const directory = this.directoryFor(topic, partition, started);
    if (directory === null) throw new KafkaError("KAFKA_STORAGE_ERROR", "All log directories are offline");
    // A topic of the same name may have been deleted while this broker was down, or one of its disks was away.
    for (const each of this.options.directories) {
      const found = each.offline === null ? each.topicIdOf(topic.name, partition) : null;
      if (found !== null && found !== topic.id) await each.markStray(topic.name, partition);
    }
    const stray = started ? null : this.strayToRestore(topic, partition, directory);
    if (stray !== null) {
      await directory.delete(topic.name, partition); // the empty log, if there is one
      return stray.directory.restoreStray(stray.log, topic.name);
    }
    const givenUp = this.checkMissing(topic, partition, directory, givesUp);
    this.countCreating(directory, 1);
    const log = await directory
      .create(topic.name, partition, topic.id)
      .finally(() => this.countCreating(directory, -1));
    if (givenUp) await log.sync(); // or a crash would leave the replica waiting again
    return log;
  }

  /**
   * A log becomes a stray when the node starts with metadata that lacks it, and comes back with the right metadata. If
   * the controller does not count on this replica's records, the stray stays: as a follower it could be truncated to
   * match a leader that was started empty.
   */
  private strayToRestore(topic: TopicImage, partition: number, chosen: LogDirectory): FoundStray | null {
    const { directories, logger, nodeId } = this.options;
    const [found] = directories
      .filter(({ offline }) => offline === null)
      .flatMap((directory) => directory.straysOf(topic.id, partition).map((log) => ({ directory, log })))
      .sort((a, b) => b.log.sizeBytes - a.log.sizeBytes);
    const role = topic.partitions.get(partition);
    const name = `${topic.name}-${partition}`;
    if (found === undefined || role === undefined || chosen.corruptLogs.has(name)) return null;
    const current = chosen.log(topic.name, partition);
    const isOnlyReplica = role.replicas.length === 1;
    if (
      current === null
        ? isOnlyReplica || standingOf(role, nodeId) === "candidate"
        : isOnlyReplica && current.logEndOffset === 0
    ) {
      return found;
    }
    if (current !== null) {
      logger.warn(
        `${found.log.path} holds records of ${name} that may not be in its current log. To serve them instead, stop ` +
          `all its replicas, move the directory ${name} out of log.dirs on each, and start them`,
      );
    }
    return null;
  }

  /** Returns whether the replica's records are given up. @throws LogMissing if it waits */
  private checkMissing(topic: TopicImage, partition: number, chosen: LogDirectory, givesUp: boolean): boolean {
    const { nodeId, directories, directoryIds, lostDirectoryIds = [], logger } = this.options;
    const name = `${topic.name}-${partition}`;
    const role = topic.partitions.get(partition) as PartitionRegistration;
    const assigned = role.directories[role.replicas.indexOf(nodeId)] ?? UNASSIGNED_DIRECTORY;
    const marked = directories.find(({ marks }) => marks.has(name, topic.id));
    const evidence = evidenceOf(assigned, directoryIds?.values() ?? [assigned], marked !== undefined);
    // The controller distrusts a replica that returns in another directory. Otherwise an empty log may be elected.
    const mayGiveUp = evidence === "directory" || role.replicas.every((id) => id === nodeId || isMarkedLost(role, id));
    const state = replicaState({
      hasLog: chosen.logs.has(name) || chosen.corruptLogs.has(name),
      evidence,
      standing: standingOf(role, nodeId),
      isGivenUp: (givesUp && mayGiveUp) || lostDirectoryIds.includes(assigned),
    });
    if (state === "giveUp") logger.warn(`Giving up the records of ${name}: it starts with an empty log`);
    if (state !== "wait") return state === "giveUp";
    const directoryId = evidence === "directory" ? assigned : null;
    const path = marked === undefined || directoryId !== null ? null : `${marked.path}/${name}`;
    throw new LogMissing({ topic: topic.name, topicId: topic.id, partition, path, directoryId, mayGiveUp }, nodeId);
  }

  private countCreating(directory: LogDirectory, change: number): void {
    this.beingCreated.set(directory, (this.beingCreated.get(directory) ?? 0) + change);
  }

  /**
   * The directory that has the log, even a corrupt one; otherwise the uncordoned, healthy one with the fewest logs.
   * @throws KAFKA_STORAGE_ERROR if the log may be in an offline directory: an empty log elsewhere would replace it.
   */
  private directoryFor(topic: TopicImage, partition: number, started: boolean): LogDirectory | null {
    const count = (directory: LogDirectory) => directory.logs.size + (this.beingCreated.get(directory) ?? 0);
    const name = `${topic.name}-${partition}`;
    const online = this.options.directories.filter((directory) => directory.offline === null);
    const here =
      online.find((each) => each.logs.get(name)?.topicId === topic.id) ??
      online.find((each) => each.logs.has(name) || each.corruptLogs.has(name)) ??
      online.find(({ replaced }) => replaced.of(topic.id, partition) !== undefined);
    if (here !== undefined) return here;
    const offline = this.offlineDirectoryOf(topic.partitions.get(partition), started);
    if (offline !== undefined) throw new KafkaError("KAFKA_STORAGE_ERROR", `${offline.path} is offline`);
    const preferred = this.moves.takePreferred(topic.name, partition);
    const open = online.filter(({ path }) => this.options.isCordoned?.(path) !== true);
    if (preferred !== null && this.options.isCordoned?.(preferred.path) !== true) return preferred;
    let fewest: LogDirectory | null = null;
    // A replica that was assigned before its broker was cordoned completely still needs a directory.
    const allowed = open.length > 0 ? open : online;
    const healthy = allowed.filter(({ path }) => this.options.hasDiskFault?.(path) !== true);
    for (const directory of healthy.length > 0 ? healthy : allowed) {
      if (fewest === null || count(directory) < count(fewest)) fewest = directory;
    }
    return fewest;
  }

  /**
   * An offline directory that may hold the replica. One that failed before its id was read matches any unknown id. Any
   * offline directory matches a replica that is marked lost or predates KIP-858, and, at startup, one that is missing
   * from its assigned directory.
   */
  private offlineDirectoryOf(role: PartitionRegistration | undefined, started: boolean): LogDirectory | undefined {
    const { directories, directoryIds, nodeId } = this.options;
    const assigned = role?.directories[role.replicas.indexOf(nodeId)];
    if (assigned === undefined || assigned === UNASSIGNED_DIRECTORY) return undefined;
    const ids = directoryIds ?? new Map<string, string>();
    const isUnnamed = assigned === MIGRATING_DIRECTORY || assigned === LOST_DIRECTORY;
    const isUnknown = ![...ids.values()].includes(assigned);
    // After an interrupted move the metadata may name the target directory while the log is still in the source.
    const mayBeMoving = !started && !isUnknown;
    return directories.find(({ path, offline }) => {
      const isIt = isUnnamed || (ids.get(path) === undefined ? isUnknown : ids.get(path) === assigned);
      return offline !== null && (isIt || mayBeMoving);
    });
  }
}
