/** What the partitions of a node need of it. */
import type { Clock, Logger, Random } from "../../base/ports.ts";
import type { LogCheckpoint } from "../../storage/checkpoint.ts";
import type { CleanerSettings } from "../../storage/compaction/cleaner.ts";
import type { LogDirectory } from "../../storage/log-dir/log-dir.ts";
import type { MetadataImage } from "../metadata/image.ts";
import type { FetchersOptions } from "./fetchers.ts";
import type { IsrProposals } from "./leadership.ts";
import type { ReplicationQuota } from "./replication-quota.ts";
import type { TopicRules } from "./topic-rules.ts";

export interface ReplicaManagerOptions {
  readonly nodeId: number;
  /** Whether the registration in the image is that of this process. */
  readonly isRegistered?: (image: MetadataImage) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly directories: readonly LogDirectory[];
  /** Ids of log directories by their paths. */
  readonly directoryIds?: ReadonlyMap<string, string>;
  /** Whether the log directory of this path gets no new replicas. */
  readonly isCordoned?: (path: string) => boolean;
  /** The live settings of a topic's partitions. */
  readonly rulesFor: (topic: string) => () => TopicRules;
  /** `odradek.flush.before.ack` */
  readonly flushBeforeAck: () => boolean;
  /** `log.initial.task.delay.ms`: after the start, before retention and the checkpoints of logs are first seen to */
  readonly initialTaskDelayMs: () => number;
  /** `log.retention.check.interval.ms` */
  readonly retentionCheckMs: () => number;
  /** How often each checkpoint is written. */
  readonly checkpointMs: Readonly<Record<LogCheckpoint, () => number>>;
  /** `log.cleaner.*` */
  readonly cleaner: CleanerSettings;
  /** Resolves when the metadata has the replica in the directory that `moves.directoryOf` names. */
  readonly assignDirectory?: (topicId: string, partition: number) => Promise<void>;
  readonly replication: ReplicationOptions;
}

/** What partitions need that have replicas on other nodes. */
export interface ReplicationOptions {
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: () => number;
  /** Of this node's registration; -1 before it. */
  readonly brokerEpoch: () => number;
  readonly proposals: IsrProposals;
  /** Of what this node sends to throttled followers. */
  readonly leaderQuota: ReplicationQuota;
  /** Of moves between log directories. */
  readonly moveQuota: ReplicationQuota;
  readonly fetching: Pick<FetchersOptions, "settings" | "listener" | "connect" | "quota">;
}
