/** The group coordinator's configuration. Values are read on each use, so dynamic changes take effect immediately. */
export interface GroupSettings {
  /** group.min.session.timeout.ms */
  readonly sessionTimeoutMinMs: number;
  /** group.max.session.timeout.ms */
  readonly sessionTimeoutMaxMs: number;
  /** group.max.size */
  readonly membersMax: number;
  /** group.initial.rebalance.delay.ms */
  readonly initialRebalanceDelayMs: number;
  /** offset.metadata.max.bytes */
  readonly metadataLengthMax: number;
  /** False while metadata.version allows a release that cannot read the current format of committed offsets. */
  readonly writesFlexibleOffsets?: boolean;
  /** offsets.retention.minutes, in ms */
  readonly offsetsRetentionMs: number;
  /** True unless offsets.retention.minutes is set: offsets with unread records outlast the retention. */
  readonly keepsUnreadOffsets: boolean;
  /** offsets.retention.check.interval.ms */
  readonly offsetsCheckIntervalMs: number;
  /** offsets.commit.timeout.ms */
  readonly commitTimeoutMs: number;
  /** offsets.load.buffer.size */
  readonly loadBytes: number;
  /** offsets.topic.num.partitions */
  readonly topicPartitions: number;
  /** offsets.topic.compression.codec, as its id */
  readonly topicCodecId: number;
  /** group.consumer.max.size */
  readonly consumerMembersMax: number;
  /** group.consumer.assignors: the first is the default */
  readonly consumerAssignors: readonly string[];
  /** group.consumer.regex.refresh.interval.ms */
  readonly patternsRefreshMs: number;
  /** group.consumer.migration.policy */
  readonly migrationPolicy: { readonly upgrades: boolean; readonly downgrades: boolean };
  /** group.share.max.size */
  readonly shareMembersMax: number;
  /** group.share.initialize.retry.interval.ms */
  readonly shareInitializeRetryMs: number;
  /** The group-level configs of a share group, which have the prefix `share.` instead of `consumer.`. */
  shareGroup(groupId: string): ConsumerGroupSettings;
  /** The group-level configs of a consumer group. */
  consumerGroup(groupId: string): ConsumerGroupSettings;
  /** group.streams.max.size */
  readonly streamsMembersMax: number;
  /** The group-level configs of a streams group. */
  streamsGroup(groupId: string): StreamsGroupSettings;
}

export interface StreamsGroupSettings {
  /** streams.session.timeout.ms */
  readonly sessionTimeoutMs: number;
  /** streams.heartbeat.interval.ms */
  readonly heartbeatIntervalMs: number;
  /** streams.assignment.interval.ms */
  readonly assignmentIntervalMs: number;
  /** streams.initial.rebalance.delay.ms */
  readonly initialDelayMs: number;
  /** streams.num.standby.replicas */
  readonly standbyReplicas: number;
  /** streams.rack.aware.assignment.tags */
  readonly rackAwareTags: readonly string[];
  /** streams.task.offset.interval.ms */
  readonly taskOffsetIntervalMs: number;
  /** streams.acceptable.recovery.lag */
  readonly acceptableRecoveryLag: number;
}

export interface ConsumerGroupSettings {
  /** consumer.session.timeout.ms */
  readonly sessionTimeoutMs: number;
  /** consumer.heartbeat.interval.ms */
  readonly heartbeatIntervalMs: number;
  /** consumer.assignment.interval.ms */
  readonly assignmentIntervalMs: number;
}

/** How long a new member, which cannot heartbeat yet, may wait in JoinGroup. Not configurable in Kafka either. */
export const newMemberJoinTimeoutMs = 5 * 60 * 1000;
