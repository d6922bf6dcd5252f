/** The options of the public consumers, as properties of the client layer. */
import type { GroupSettings } from "../../consumer/settings.ts";
import type { ConnectionOptions } from "../connection.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { expect, is, type Rules, rule } from "../options.ts";
import type { ConsumerConfig, ConsumerRunConfig, ShareConsumerConfig } from "../types/consumer.ts";

type Properties = ConnectionOptions["properties"];

export const sharedRules: Rules<ShareConsumerConfig> = {
  groupId: is.name,
  metadataMaxAge: is.amount(0),
  allowAutoTopicCreation: is.boolean,
  minBytes: is.amount(0),
  maxBytes: is.amount(0),
  maxWaitTimeInMs: is.amount(0),
  retry: is.object,
  maxInFlightRequests: is.amount(0),
  rackId: is.string,
  shutdownTimeout: is.amount(0),
};

export const groupRules: Rules<ConsumerConfig> = {
  ...sharedRules,
  partitionAssigners: rule("an array that is not empty", (value) => Array.isArray(value) && value.length > 0),
  sessionTimeout: is.amount(1),
  rebalanceTimeout: is.amount(1),
  heartbeatInterval: is.amount(0),
  maxBytesPerPartition: is.amount(0),
  readUncommitted: is.boolean,
  groupProtocol: is.oneOf("classic", "consumer"),
  groupRemoteAssignor: is.name,
  groupInstanceId: is.name,
  matchNewTopics: is.boolean,
  onRebalance: is.function,
};

/**
 * With `minBytes` 1, a longer wait delivers no message differently; it only delays a seek, a resume or a new partition.
 */
const IDLE_WAIT_MAX_MS = 500;
const REBALANCE_TIMEOUT_MS = 60_000;
/** What a rebalance needs beside a handler's own time: for overtaken messages, a retry's copy and the commit. */
const REBALANCE_MARGIN_MS = 15_000;
/** With its margins, it must fit the 32 bits of a timer and of JoinGroup. */
const TIMEOUT_MS_MAX = 24 * 86_400_000;

export function sharedProperties(config: ShareConsumerConfig): Properties {
  expect("option groupId", config.groupId, is.name);
  const [minBytes, maxWaitMs] = [config.minBytes ?? 1, config.maxWaitTimeInMs ?? 5_000];
  return {
    "group.id": config.groupId,
    "metadata.max.age.ms": config.metadataMaxAge,
    "allow.auto.create.topics": config.allowAutoTopicCreation,
    "fetch.min.bytes": minBytes,
    "fetch.max.bytes": config.maxBytes ?? 10 << 20,
    "fetch.max.wait.ms": minBytes > 1 ? maxWaitMs : Math.min(maxWaitMs, IDLE_WAIT_MAX_MS),
    "max.in.flight.requests.per.connection": config.maxInFlightRequests || undefined,
    "client.rack": config.rackId,
  };
}

/** The settings of a group member that depend on the options of `run`. */
export interface RunSettings extends Pick<GroupSettings, "rebalanceTimeoutMs" | "serverAssignor"> {
  /** How long a handler may make no progress. */
  readonly progressTimeoutMs: number;
  readonly shutdownTimeoutMs: number | null;
}

/** `sourceCounts` has the partition count of each topic that has retry topics. @throws KafkaJSNonRetriableError */
export function runSettings(
  config: ConsumerConfig,
  run: ConsumerRunConfig,
  sourceCounts: readonly number[],
  warn: (message: string) => void,
): RunSettings {
  const { handlerTimeout = 0 } = run;
  const rebalanceTimeoutMs =
    config.rebalanceTimeout ?? Math.max(REBALANCE_TIMEOUT_MS, handlerTimeout + REBALANCE_MARGIN_MS);
  if (handlerTimeout > TIMEOUT_MS_MAX)
    throw new KafkaJSNonRetriableError(
      `handlerTimeout (${handlerTimeout}) must be at most ${TIMEOUT_MS_MAX}, which is 24 days.`,
    );
  if (handlerTimeout >= rebalanceTimeoutMs) {
    throw new KafkaJSNonRetriableError(
      `handlerTimeout (${handlerTimeout}) must be less than rebalanceTimeout (${rebalanceTimeoutMs}), after which the consumer leaves its group. Leave rebalanceTimeout out, or raise it.`,
    );
  }
  return {
    rebalanceTimeoutMs,
    serverAssignor: serverAssignorOf(config, run, sourceCounts, warn),
    // A program for kafkajs allows for a slow handler with a long `sessionTimeout`, and often leaves `rebalanceTimeout`
    // as it is.
    progressTimeoutMs: Math.max(rebalanceTimeoutMs, config.sessionTimeout ?? 0),
    shutdownTimeoutMs: config.shutdownTimeout ?? null,
  };
}

/**
 * The broker's `uniform` assignor counts the nearly idle partitions of retry topics like any other, and so may give one
 * member all source partitions. Its `range` assignor divides each topic by itself, which fails only
 * for small topics: it gives all topics of one partition to the same member.
 */
function serverAssignorOf(
  config: ConsumerConfig,
  run: ConsumerRunConfig,
  sourceCounts: readonly number[],
  warn: (message: string) => void,
): string | null {
  const given = config.groupRemoteAssignor ?? null;
  if (config.groupProtocol !== "consumer" || !run.retryTopics?.delays?.length) return given;
  const singleCount = sourceCounts.filter((count) => count === 1).length;
  if (singleCount > 1 && singleCount > sourceCounts.reduce((sum, count) => sum + count, 0) / 2) {
    warn(
      'No assignor of the broker balances topics of one partition that have retry topics; use groupProtocol "classic".',
    );
    return given;
  }
  if (given === "uniform")
    warn(
      'Using the groupRemoteAssignor "range": with retry topics, "uniform" may give one member all source partitions.',
    );
  return given === null || given === "uniform" ? "range" : given;
}

export function groupProperties(config: ConsumerConfig): Properties {
  const [sessionTimeoutMs, heartbeatIntervalMs] = [config.sessionTimeout ?? 30_000, config.heartbeatInterval ?? 3_000];
  if (heartbeatIntervalMs >= sessionTimeoutMs) {
    throw new KafkaJSNonRetriableError(
      `heartbeatInterval (${heartbeatIntervalMs}) must be less than sessionTimeout (${sessionTimeoutMs}).`,
    );
  }
  const protocol = config.groupProtocol ?? "classic";
  const unused =
    protocol === "classic"
      ? ["groupRemoteAssignor" as const]
      : (["partitionAssigners", "sessionTimeout", "heartbeatInterval"] as const);
  for (const name of unused) {
    if (config[name] !== undefined)
      throw new KafkaJSNonRetriableError(`${name} cannot be set with groupProtocol "${protocol}".`);
  }
  return {
    ...sharedProperties(config),
    "group.protocol": protocol,
    "group.remote.assignor": config.groupRemoteAssignor,
    "group.instance.id": config.groupInstanceId,
    "session.timeout.ms": sessionTimeoutMs,
    "heartbeat.interval.ms": heartbeatIntervalMs,
    "max.poll.interval.ms": config.rebalanceTimeout ?? REBALANCE_TIMEOUT_MS,
    "max.partition.fetch.bytes": config.maxBytesPerPartition,
    "isolation.level": config.readUncommitted ? "read_uncommitted" : "read_committed",
  };
}
