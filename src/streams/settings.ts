/** The settings of an application, with the names of Java's Kafka Streams, and its defaults where those are safe. */
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf } from "../../base/message-of.ts";
import { codecs, compress } from "../../protocol/records/codecs.ts";
import { ClientProperties } from "../client/properties.ts";
import { serdeOfSetting } from "./default-serdes.ts";
import { StreamsError } from "./errors.ts";
import type { Serde, SerdePair } from "./serdes.ts";
import { effectiveSettings, SECURITY_SETTING } from "./setting-names.ts";
import type { FailureSettings } from "./task/failures.ts";
import { requireLegalName } from "./topology/plan.ts";

/** The value of a setting. */
type Value = string | number | boolean;

/** The settings of an application, by their names in Java's Kafka Streams. */
export interface StreamsConfig {
  /** Names the application. It is the id of its group, and the prefix of its internal topics. */
  readonly "application.id": string;
  /** The `host:port` of one or more brokers, separated by commas. */
  readonly "bootstrap.servers": string;
  /** The directory for the stores' files. Default: `kafka-streams` in the temporary directory. */
  readonly "state.dir"?: string;
  /** Whether a crash may repeat results, or transactions prevent that. Default: "exactly_once_v2". */
  readonly "processing.guarantee"?: "at_least_once" | "exactly_once_v2";
  /** The serde of keys where the topology names none, or the name of one of Java's built-in ones. Default: strings. */
  readonly "default.key.serde"?: Serde<unknown> | string;
  /** As `default.key.serde`, for values. */
  readonly "default.value.serde"?: Serde<unknown> | string;
  /**
   * Another setting of Streams, a property of Java's clients (also after `producer.` or `consumer.`), or a setting of
   * the internal topics after `topic.`. One without effect gives a warning, and an unknown name is rejected.
   */
  readonly [name: string]: Value | Serde<unknown> | undefined;
}

/** The address that an instance has published as its `application.server`. */
export interface HostInfo {
  /** The instance's host name. */
  readonly host: string;
  /** The instance's port. */
  readonly port: number;
}

export interface Settings {
  /** Null: whichever the cluster and the group allow. */
  readonly groupProtocol: "streams" | "classic" | null;
  /** Of a classic group. */
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly standbyReplicas: number;
  /** `acceptable.recovery.lag` */
  readonly acceptableLag: number;
  /** `application.server` */
  readonly server: HostInfo | null;
  readonly applicationId: string;
  /** `odradek.discarded.stores` */
  readonly discardedStores: readonly string[];
  readonly stateDirectory: string;
  /** `odradek.lmdb.max.bytes` */
  readonly lmdbBytesMax: number;
  readonly isExactlyOnce: boolean;
  readonly commitIntervalMs: number;
  readonly cacheBytes: number;
  readonly idleMs: number;
  readonly pollIntervalMsMax: number;
  readonly replicationFactor: number;
  readonly extraRetentionMs: number;
  readonly purgeIntervalMs: number;
  readonly cleanupDelayMs: number;
  /** `state.cleanup.dir.max.age.ms` */
  readonly stateAgeMsMax: number;
  readonly defaultSerdes: SerdePair;
  readonly offsetReset: "earliest" | "latest" | "none";
  readonly failures: FailureSettings;
  /** For all internal topics. */
  readonly topicConfig: Readonly<Record<string, string>>;
  readonly consumer: ClientProperties;
  readonly producer: ClientProperties;
}

/** What a transaction gets by default, beyond a `commit.interval.ms` that the application has set. */
const TRANSACTION_TIMEOUT_MS = 10_000;
const NOTICEABLE_DELAY_MS = 500;

/** @throws StreamsError */
export function settingsOf(
  config: Readonly<Record<string, Value | Serde<unknown> | undefined>>,
  warnings: string[] = [],
): Settings {
  const { "default.key.serde": keySerde, "default.value.serde": valueSerde, ...others } = config;
  const defaultSerdes = {
    keySerde: serdeOfSetting("default.key.serde", keySerde),
    valueSerde: serdeOfSetting("default.value.serde", valueSerde),
  };
  const entries = Object.entries(others).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, `${value}`] as const],
  );
  try {
    const settings = parse(effectiveSettings(entries, warnings), warnings);
    for (const client of [settings.consumer, settings.producer]) checkSecurity(client, warnings);
    return { ...settings, defaultSerdes };
  } catch (cause) {
    throw cause instanceof StreamsError ? cause : new StreamsError(messageOf(cause), { cause });
  }
}

/** @throws ConfigError for a security setting that the client cannot honour */
function checkSecurity({ texts }: ClientProperties, warnings: string[]): void {
  const security = new Map([...texts].filter(([name]) => SECURITY_SETTING.test(name)));
  if (!security.has("security.protocol")) {
    for (const name of security.keys()) warnings.push(`The setting ${name} has no effect without security.protocol.`);
    return;
  }
  // An application without security should not load this module.
  const checks: typeof import("../client/check-properties.ts") = require("../client/check-properties");
  checks.prepareClientSettings(security, { environment: {}, workingDirectory: ".", readFile: readFileSync }, warnings);
}

function parse(entries: readonly (readonly [string, string])[], warnings: string[]): Omit<Settings, "defaultSerdes"> {
  const all = new ClientProperties(entries);
  const below = (prefix: string): [string, string][] =>
    entries.filter(([name]) => name.startsWith(prefix)).map(([name, value]) => [name.slice(prefix.length), value]);
  const applicationId = all.string("application.id");
  if (!applicationId) throw new StreamsError("The setting application.id is missing.");
  const common = new ClientProperties([["client.id", applicationId], ...entries]);
  const consumer = common.with([...below("consumer."), ...below("main.consumer.")]);
  const isolation = consumer.choice("isolation.level", ["read_uncommitted", "read_committed"], "read_committed");
  const isExactlyOnce = isExactlyOnceWith(all, isolation === "read_committed", warnings);
  const producerDefaults = { "linger.ms": "100", "batch.size": "131072", "retry.backoff.ms": "10" };
  const transactionTimeoutMs = TRANSACTION_TIMEOUT_MS + all.int("commit.interval.ms", 0);
  const producer = new ClientProperties([
    ...Object.entries({
      ...producerDefaults,
      "transaction.timeout.ms": `${Math.min(transactionTimeoutMs, 2 ** 31 - 1)}`,
    }),
    ...common.texts,
    ...below("producer."),
  ]);
  // A codec that the runtime lacks would otherwise fail at the first batch, outside of any caller.
  compress(producer.choice("compression.type", codecs, "none"), Uint8Array.of(0));
  const commitIntervalMs = all.int("commit.interval.ms", isExactlyOnce ? 100 : 30_000);
  if (isExactlyOnce && commitIntervalMs >= producer.int("transaction.timeout.ms", 0, 1)) {
    throw new StreamsError("With exactly_once_v2, commit.interval.ms must be below transaction.timeout.ms.");
  }
  if (isExactlyOnce && commitIntervalMs > NOTICEABLE_DELAY_MS && all.string("processing.guarantee") === undefined) {
    warnings.push(
      `Processing is exactly_once_v2 by default, so commit.interval.ms=${commitIntervalMs} delays every result by up to that long, ` +
        "and again for each repartition. Remove it, or set processing.guarantee: at_least_once has no such delay.",
    );
  }
  const [server = null, ...moreServers] = all.addresses("application.server");
  if (moreServers.length > 0) throw new StreamsError("The setting application.server must be one host:port.");
  const stateAgeMs = all.int("state.cleanup.dir.max.age.ms", -1, -1);
  const lmdbBytes = all.int("odradek.lmdb.max.bytes", 32 << 20, -1);
  const hasProtocol = all.string("group.protocol") !== undefined;
  return {
    groupProtocol: hasProtocol ? all.choice("group.protocol", ["streams", "classic"], "streams") : null,
    sessionTimeoutMs: consumer.int("session.timeout.ms", 45_000, 1),
    heartbeatIntervalMs: consumer.int("heartbeat.interval.ms", 3_000, 1),
    standbyReplicas: all.int("num.standby.replicas", 0),
    acceptableLag: all.int("acceptable.recovery.lag", 10_000),
    server,
    applicationId: requireLegalName("application.id", applicationId),
    discardedStores: all.string("odradek.discarded.stores")?.match(/[^\s,]+/g) ?? [],
    stateDirectory: resolve(all.string("state.dir") ?? join(tmpdir(), "kafka-streams")),
    lmdbBytesMax: lmdbBytes < 0 ? Infinity : lmdbBytes,
    isExactlyOnce,
    commitIntervalMs,
    cacheBytes: all.int("statestore.cache.max.bytes", 10 << 20),
    idleMs: all.int("max.task.idle.ms", 0, -1),
    pollIntervalMsMax: Math.min(consumer.int("max.poll.interval.ms", 300_000, 1), 2 ** 31 - 1),
    replicationFactor: all.int("replication.factor", -1, -1),
    extraRetentionMs: all.int("windowstore.changelog.additional.retention.ms", 86_400_000),
    purgeIntervalMs: all.int("repartition.purge.interval.ms", 30_000),
    cleanupDelayMs: all.int("state.cleanup.delay.ms", 600_000),
    stateAgeMsMax: stateAgeMs < 0 ? Infinity : stateAgeMs,
    offsetReset: consumer.choice("auto.offset.reset", ["earliest", "latest", "none"], "earliest"),
    failures: failureSettings(all),
    topicConfig: Object.fromEntries(below("topic.")),
    consumer: consumer.with([["isolation.level", isExactlyOnce ? "read_committed" : isolation]]),
    producer,
  };
}

/** With exactly-once, a store that is restored with `read_uncommitted` would get the rows of aborted transactions. */
function isExactlyOnceWith(all: ClientProperties, readsCommitted: boolean, warnings: string[]): boolean {
  const name = "processing.guarantee";
  if (readsCommitted || all.string(name) !== undefined)
    return all.choice(name, ["at_least_once", "exactly_once_v2"], "exactly_once_v2") === "exactly_once_v2";
  warnings.push(`With isolation.level=read_uncommitted, ${name} is at_least_once: a crash can repeat results.`);
  return false;
}

function failureSettings(all: ClientProperties): FailureSettings {
  const topic = all.string("errors.dead.letter.queue.topic.name") || null;
  const continues = (name: string): boolean => {
    const handler = all.string(name);
    if (handler === undefined) return topic !== null;
    const kind = /^(?:org\.apache\.kafka\.streams\.errors\.)?LogAnd(Continue|Fail)(?:\w*Handler)?$/.exec(handler)?.[1];
    if (kind === undefined) throw new StreamsError(`The setting ${name} must be LogAndFail or LogAndContinue.`);
    return kind === "Continue";
  };
  return {
    deadLetterTopic: topic === null ? null : requireLegalName("dead-letter topic", topic),
    continuesAfterMisplacedKey: all.choice("odradek.misplaced.keys", ["fail", "warn"], "fail") === "warn",
    continuesAfter: {
      decode: continues("deserialization.exception.handler"),
      process: continues("processing.exception.handler"),
    },
  };
}
