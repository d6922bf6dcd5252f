/** The group coordinator of the node, with its settings out of the live configuration. */
import type { LiveConfig } from "../broker/config/live.ts";
import type { PartitionWriter } from "../broker/coordinator/partition-writer.ts";
import { GroupCoordinatorService } from "../broker/groups/group-coordinator-service.ts";
import type { GroupSettings, StreamsGroupSettings } from "../broker/groups/settings.ts";
import { type ShareGroupParts, shareGroupPorts } from "../broker/internode/end-offsets.ts";
import { DEFAULT_METADATA_VERSION, supports } from "../broker/metadata/features.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";

export function createGroups(parts: ShareGroupParts & { readonly writer: PartitionWriter }): GroupCoordinatorService {
  const { ports, config, writer, publisher } = parts;
  const { clock, random, logger } = ports;
  const share = shareGroupPorts(parts);
  const image = () => publisher.image;
  const released = (bytes: number): void => ports.work.released?.(bytes);
  return new GroupCoordinatorService({
    settings: groupSettings(config, image),
    writer,
    clock,
    random,
    logger,
    image,
    share,
    released,
  });
}

export function groupSettings(config: LiveConfig, image?: () => MetadataImage): GroupSettings {
  return {
    get writesFlexibleOffsets() {
      return supports.flexibleOffsets(image?.().features.metadataVersion ?? DEFAULT_METADATA_VERSION);
    },
    get sessionTimeoutMinMs() {
      return config.get("group.min.session.timeout.ms");
    },
    get sessionTimeoutMaxMs() {
      return config.get("group.max.session.timeout.ms");
    },
    get membersMax() {
      return config.get("group.max.size");
    },
    get initialRebalanceDelayMs() {
      return config.get("group.initial.rebalance.delay.ms");
    },
    get metadataLengthMax() {
      return config.get("offset.metadata.max.bytes");
    },
    get offsetsRetentionMs() {
      return config.get("offsets.retention.minutes") * 60_000;
    },
    get keepsUnreadOffsets() {
      return !config.texts.has("offsets.retention.minutes");
    },
    get offsetsCheckIntervalMs() {
      return config.get("offsets.retention.check.interval.ms");
    },
    get commitTimeoutMs() {
      return config.get("offsets.commit.timeout.ms");
    },
    get loadBytes() {
      return config.get("offsets.load.buffer.size");
    },
    get topicPartitions() {
      return config.get("offsets.topic.num.partitions");
    },
    get topicCodecId() {
      return config.get("offsets.topic.compression.codec");
    },
    get consumerMembersMax() {
      return config.get("group.consumer.max.size");
    },
    get consumerAssignors() {
      return [...new Set(config.get("group.consumer.assignors").map(assignorName))];
    },
    get patternsRefreshMs() {
      return config.get("group.consumer.regex.refresh.interval.ms");
    },
    get migrationPolicy() {
      const policy = config.get("group.consumer.migration.policy").toLowerCase();
      const isEither = policy === "bidirectional";
      return { upgrades: isEither || policy === "upgrade", downgrades: isEither || policy === "downgrade" };
    },
    get shareMembersMax() {
      return config.get("group.share.max.size");
    },
    get shareInitializeRetryMs() {
      return config.get("group.share.initialize.retry.interval.ms");
    },
    shareGroup(groupId) {
      const group = config.group(groupId);
      return {
        sessionTimeoutMs: group.get("share.session.timeout.ms"),
        heartbeatIntervalMs: group.get("share.heartbeat.interval.ms"),
        assignmentIntervalMs: group.get("share.assignment.interval.ms"),
      };
    },
    consumerGroup(groupId) {
      const group = config.group(groupId);
      return {
        sessionTimeoutMs: group.get("consumer.session.timeout.ms"),
        heartbeatIntervalMs: group.get("consumer.heartbeat.interval.ms"),
        assignmentIntervalMs: group.get("consumer.assignment.interval.ms"),
      };
    },
    get streamsMembersMax() {
      return config.get("group.streams.max.size");
    },
    streamsGroup: (groupId) => streamsGroupSettings(config, groupId),
  };
}

function streamsGroupSettings(config: LiveConfig, groupId: string): StreamsGroupSettings {
  const group = config.group(groupId);
  return {
    sessionTimeoutMs: within(
      group.get("streams.session.timeout.ms"),
      config.get("group.streams.min.session.timeout.ms"),
      config.get("group.streams.max.session.timeout.ms"),
    ),
    heartbeatIntervalMs: within(
      group.get("streams.heartbeat.interval.ms"),
      config.get("group.streams.min.heartbeat.interval.ms"),
      config.get("group.streams.max.heartbeat.interval.ms"),
    ),
    assignmentIntervalMs: within(
      group.get("streams.assignment.interval.ms"),
      config.get("group.streams.min.assignment.interval.ms"),
      config.get("group.streams.max.assignment.interval.ms"),
    ),
    initialDelayMs: group.get("streams.initial.rebalance.delay.ms"),
    standbyReplicas: within(
      group.get("streams.num.standby.replicas"),
      0,
      config.get("group.streams.max.standby.replicas"),
    ),
    rackAwareTags: group.get("streams.rack.aware.assignment.tags"),
    taskOffsetIntervalMs: Math.max(
      group.get("streams.task.offset.interval.ms"),
      config.get("group.streams.min.task.offset.interval.ms"),
    ),
    acceptableRecoveryLag: group.get("streams.acceptable.recovery.lag"),
  };
}

/** A group may have got its value before the node got its bounds. */
const within = (value: number, min: number, max: number): number => Math.min(max, Math.max(min, value));

/** Older files have their classes: `org.apache.kafka.coordinator.group.assignor.UniformAssignor` is `uniform`. */
function assignorName(name: string): string {
  return name.replace(/^.*\.(\w+)Assignor$/, "$1").toLowerCase();
}
