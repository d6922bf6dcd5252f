/** The dependencies and configs of the replica manager. */
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import type { CleanerSettings } from "../../../storage/compaction/cleaner.ts";
import type { LogCheckpoint } from "../../../storage/files/checkpoint.ts";
import type { LogDirectory } from "../../../storage/log-dir/log-dir.ts";
import type { MetadataImage } from "../metadata/image.ts";
import type { TopicRules } from "./configs/topic-rules.ts";
import type { FetchersOptions } from "./follower/fetchers.ts";
import type { IsrProposals } from "./leader/leadership.ts";
import type { ReplicationQuota } from "./replication-quota.ts";

export interface ReplicaManagerOptions {
  readonly nodeId: number;
  /** Whether the registration in the image is that of this process. */
  readonly isRegistered?: (image: MetadataImage) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly directories: readonly LogDirectory[];
  /** Log directory ids by path. */
  readonly directoryIds?: ReadonlyMap<string, string>;
  /** The ids of the former log directories that the operator has given up. */
  readonly lostDirectoryIds?: readonly string[];
  /** Whether the log directory of this path gets no new replicas. */
  readonly isCordoned?: (path: string) => boolean;
  /** Whether the disk of this log directory is slow, stalled or full. */
  readonly hasDiskFault?: (path: string) => boolean;
  /** Whether work in a log directory may have to wait for a long time. Metadata updates then go on without it. */
  readonly isDiskBlocked?: () => boolean;
  /** As in `NodeHealth`. */
  readonly isCutOffFrom?: (replicas: readonly number[], forWholeSession: boolean) => boolean;
  readonly mayBeReplaced?: () => boolean;
  /** The replica has got its log or its role only after the metadata update that assigned them. */
  readonly onLateReplica?: (topic: string, partition: number) => void;
  readonly onProducerExpired?: () => void;
  /** The live settings of a topic's partitions. */
  readonly rulesFor: (topic: string) => () => TopicRules;
  readonly logOpened?: (log: { readonly topic: string; readonly directory: string }) => void;
  /** `odradek.flush.before.ack` */
  readonly flushBeforeAck: () => boolean;
  /** `log.initial.task.delay.ms`: the delay from startup to the first retention check and log checkpoints. */
  readonly initialTaskDelayMs: () => number;
  /** `log.retention.check.interval.ms` */
  readonly retentionCheckMs: () => number;
  /** `producer.id.expiration.check.interval.ms` */
  readonly producerExpirationCheckMs: () => number;
  /** How often each checkpoint is written. */
  readonly checkpointMs: Readonly<Record<LogCheckpoint, () => number>>;
  /** `odradek.scan.bytes.per.second` */
  readonly scanBytesPerSecond?: () => number;
  /** `log.cleaner.*` */
  readonly cleaner: CleanerSettings;
  /** Resolves when the metadata has the replica in the directory that `moves.directoryOf` names. */
  readonly assignDirectory?: (topicId: string, partition: number) => Promise<void>;
  readonly replication: ReplicationOptions;
}

/** The dependencies of replicated partitions. */
export interface ReplicationOptions {
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: () => number;
  /** -1 before this broker has registered. */
  readonly brokerEpoch: () => number;
  readonly proposals: IsrProposals;
  /** Limits the bytes sent to throttled followers. */
  readonly leaderQuota: ReplicationQuota;
  /** Limits moves between log directories. */
  readonly moveQuota: ReplicationQuota;
  readonly fetching: Pick<FetchersOptions, "settings" | "listener" | "connect" | "quota">;
}
