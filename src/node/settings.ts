/** The settings of each part of a node, out of the live configuration: read each time they are needed. */

import type { Ports } from "../../base/ports.ts";
import type { CleanerSettings } from "../../storage/compaction/cleaner.ts";
import { HIGH_WATERMARKS_FILE, LOG_STARTS_FILE, RECOVERY_POINTS_FILE } from "../../storage/files/checkpoint.ts";
import type { LogDirectoryOptions } from "../../storage/log-dir/log-dir.ts";
import { listenerConfig } from "../broker/config/listener-config.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import type { StaticGetter } from "../broker/config/static-config.ts";
import { brokerConfigs } from "../broker/config/table.ts";
import type { ControllerTimes } from "../broker/metadata/controller/quorum-controller.ts";
import type { ControllerSettings } from "../broker/metadata/controller/state.ts";
import type { SnapshotSettings } from "../broker/metadata/publisher.ts";
import { logSettings } from "../broker/partition/configs/topic-settings.ts";
import type { ReplicaManagerOptions } from "../broker/partition/replica-manager-options.ts";
import type { RaftSettings } from "../broker/raft/driver.ts";
import { javaHostText } from "../broker/server/host-text.ts";
import { defaultServerSettings, type ServerSettings } from "../broker/server/settings.ts";
import { parseHostLimits } from "../common/config/endpoints.ts";

export function raftSettings(config: LiveConfig): RaftSettings {
  return {
    get requestTimeoutMs() {
      return config.get("controller.quorum.request.timeout.ms");
    },
    get foundsWithAllVoters() {
      return config.get("odradek.quorum.founding.requires.all.voters");
    },
    get autoJoin() {
      return config.get("controller.quorum.auto.join.enable");
    },
    get electionTimeoutMs() {
      return config.get("controller.quorum.election.timeout.ms");
    },
    get fetchTimeoutMs() {
      return config.get("controller.quorum.fetch.timeout.ms");
    },
    get electionBackoffMaxMs() {
      return config.get("controller.quorum.election.backoff.max.ms");
    },
    get retryBackoffMs() {
      return config.get("controller.quorum.retry.backoff.ms");
    },
    get fetchMaxBytes() {
      return config.get("controller.quorum.fetch.max.bytes");
    },
    get fetchSnapshotMaxBytes() {
      return config.get("controller.quorum.fetch.snapshot.max.bytes");
    },
    get segmentBytes() {
      return config.get("internal.metadata.log.segment.bytes") ?? config.get("metadata.log.segment.bytes");
    },
    get segmentMs() {
      return config.get("metadata.log.segment.ms");
    },
    get retentionBytes() {
      return config.get("metadata.max.retention.bytes");
    },
    get retentionMs() {
      return config.get("metadata.max.retention.ms");
    },
    get snapshotDeleteDelayMs() {
      return config.get("internal.metadata.delete.delay.millis");
    },
  };
}

export function snapshotSettings(config: LiveConfig): SnapshotSettings {
  return {
    get maxRecordBytesBetweenSnapshots() {
      return config.get("metadata.log.max.record.bytes.between.snapshots");
    },
    get maxSnapshotIntervalMs() {
      return config.get("metadata.log.max.snapshot.interval.ms");
    },
  };
}

/** Whether the operator has asked for more patience with a silent broker than Apache Kafka has by default. */
export function hasLongTimeouts(config: LiveConfig): boolean {
  const names = ["broker.session.timeout.ms", "replica.lag.time.max.ms"] as const;
  return names.some((name) => config.get(name) > Number(brokerConfigs.get(name)?.default));
}

export function controllerSettings(config: LiveConfig): ControllerSettings {
  return {
    get defaultPartitions() {
      return config.get("num.partitions");
    },
    get defaultReplicationFactor() {
      return config.get("default.replication.factor");
    },
    get topicDeletionEnabled() {
      return config.get("delete.topic.enable");
    },
    get hasLongTimeouts() {
      return hasLongTimeouts(config);
    },
    staticVoters: config.static.quorumVoters.map(({ id }) => id),
  };
}

export function controllerTimes(config: LiveConfig): ControllerTimes {
  return {
    get brokerSessionTimeoutMs() {
      return config.get("broker.session.timeout.ms");
    },
    get maxIdleIntervalMs() {
      return config.get("metadata.max.idle.interval.ms");
    },
  };
}

export function serverSettings(config: LiveConfig, descriptorsMax: number, memoryBytes = Infinity): ServerSettings {
  const inputBytes = Math.min(defaultServerSettings.inputBytesMax(), Math.floor(memoryBytes / 4));
  const outputBytes = Math.min(defaultServerSettings.outputBytesMax(), Math.floor(memoryBytes / 8));
  const linksMax = descriptorsMax - 2 * openFilesMax(descriptorsMax);
  const of = (listener?: string): { get: StaticGetter } =>
    listener === undefined ? config : { get: listenerConfig(config.texts, listener) };
  return {
    linksMax: () => linksMax,
    requestBytesMax: () => config.get("socket.request.max.bytes"),
    idleMsMax: () => {
      const idleMs = config.get("connections.max.idle.ms");
      return idleMs < 0 ? Infinity : idleMs;
    },
    connectionsMax: (listener) => of(listener).get("max.connections"),
    connectionsPerSecondMax: (listener) => of(listener).get("max.connection.creation.rate"),
    connectionsPerHostMax: (host) => perHost(config).get(host) ?? config.get("max.connections.per.ip"),
    inputBytesMax: () => {
      const bytes = config.get("queued.max.request.bytes");
      return bytes > 0 ? bytes : inputBytes;
    },
    outputBytesMax: () => config.get("odradek.response.memory.bytes") || outputBytes,
  };
}

/** At each listener while the node starts; Apache leaves 50 to the system. */
export function heldLinksMax(descriptorsMax: number): number {
  return Math.min(512, Math.floor(descriptorsMax / 16));
}

/** By the address as a connection has it. */
function perHost(config: LiveConfig): ReadonlyMap<string, number> {
  const limits = parseHostLimits(config.get("max.connections.per.ip.overrides"));
  return new Map([...limits].map(([host, count]) => [javaHostText(host), count]));
}

/** Apache's cleaner threads share its memory; here one compaction at a time has what one of them would have. */
export function cleanerSettings(config: LiveConfig): CleanerSettings {
  const threads = () => Math.max(1, config.get("log.cleaner.threads"));
  return {
    get enabled() {
      return config.get("log.cleaner.enable") && config.get("log.cleaner.threads") > 0;
    },
    get backoffMs() {
      return config.get("log.cleaner.backoff.ms");
    },
    get mapBytes() {
      return Math.floor(config.get("log.cleaner.dedupe.buffer.size") / threads());
    },
    get mapLoadFactor() {
      return config.get("log.cleaner.io.buffer.load.factor");
    },
    get ioBytes() {
      return Math.floor(config.get("log.cleaner.io.buffer.size") / threads() / 2);
    },
    get bytesPerSecondMax() {
      return config.get("log.cleaner.io.max.bytes.per.second");
    },
  };
}

/** When the periodic work on logs is done. */
export function taskTimes(
  config: LiveConfig,
): Pick<
  ReplicaManagerOptions,
  "initialTaskDelayMs" | "retentionCheckMs" | "producerExpirationCheckMs" | "checkpointMs"
> {
  return {
    initialTaskDelayMs: () => config.get("log.initial.task.delay.ms"),
    retentionCheckMs: () => config.get("log.retention.check.interval.ms"),
    producerExpirationCheckMs: () => config.get("producer.id.expiration.check.interval.ms"),
    checkpointMs: {
      [RECOVERY_POINTS_FILE]: () => config.get("log.flush.offset.checkpoint.interval.ms"),
      [LOG_STARTS_FILE]: () => config.get("log.flush.start.offset.checkpoint.interval.ms"),
      [HIGH_WATERMARKS_FILE]: () => config.get("replica.high.watermark.checkpoint.interval.ms"),
    },
  };
}

/** Of all log directories together. As many again are left for other files: a node that cannot open one ends. */
function openFilesMax(descriptorsMax: number): number {
  return Math.min(4096, Math.floor(descriptorsMax / 4));
}

/** What every log directory of the node has in common. */
export function directoryOptions(
  config: LiveConfig,
  ports: Pick<Ports, "disk" | "clock" | "random" | "logger" | "descriptorsMax">,
): Omit<LogDirectoryOptions, "path"> {
  const { disk, clock, random, logger, descriptorsMax } = ports;
  return {
    disk,
    clock,
    random,
    logger,
    settingsFor: (topic) => logSettings(config.topic(topic), () => config.get("producer.id.expiration.ms")),
    concurrency: () => config.get("num.recovery.threads.per.data.dir"),
    corruptionIsFailure: () => config.get("odradek.on.corruption") === "directory",
    reserveBytes: () => config.get("odradek.disk.reserve.bytes"),
    setAsideBytes: () => config.get("odradek.set.aside.bytes"),
    recoveryPointBytes: () => config.get("odradek.recovery.point.bytes"),
    journalBytes: config.get("odradek.journal.bytes"),
    openFilesMax: Math.ceil(openFilesMax(descriptorsMax) / config.static.logDirs.length),
    skipTopics: new Set(["__cluster_metadata"]),
  };
}
