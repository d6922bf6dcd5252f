/** Live views of a topic's configs for its partitions and logs. */

import type { Codec } from "../../../../protocol/records/codecs.ts";
import type { LogSettings } from "../../../../storage/settings.ts";
import type { TopicConfig } from "../../config/live.ts";
import { CONSUMER_OFFSETS, TRANSACTION_STATE } from "../../metadata/topic-names.ts";
import { schemaRulesOf } from "./schema-rules.ts";
import type { TopicRules } from "./topic-rules.ts";

/** 2^63-1 is clamped when parsed. As a timestamp difference it means no limit. */
const unbounded = (ms: number): number => (ms >= Number.MAX_SAFE_INTEGER ? Number.POSITIVE_INFINITY : ms);

/** Returns a getter for the current configs. It returns the same object until one of them changes. */
export function topicRules(topic: TopicConfig, nodeId: number): () => TopicRules {
  const current = new DerivedConfig(topic, (settings) => rulesOf(settings, nodeId), sharedRules);
  return () => current.values;
}

/** By the map of values, which all topics without configs of their own share: an append finds it in the CPU's cache. */
type Derived<Values> = WeakMap<TopicConfig["values"], Values>;

/** Caches values derived from the topic's configs until those change, to keep lookups off the append path. */
class DerivedConfig<Values> {
  private readonly topic: TopicConfig;
  private readonly live: TopicConfig["live"];
  private readonly read: (topic: TopicConfig) => Values;
  private readonly shared: Derived<Values>;
  private version = -1;
  private cached: Values | null = null;

  constructor(topic: TopicConfig, read: (topic: TopicConfig) => Values, shared: Derived<Values>) {
    this.topic = topic;
    this.live = topic.live;
    this.read = read;
    this.shared = shared;
  }

  get values(): Values {
    return this.version === this.live.version ? (this.cached as Values) : this.refresh();
  }

  private refresh(): Values {
    const { topic, shared } = this;
    const values = shared.get(topic.values) ?? this.read(topic);
    shared.set(topic.values, values);
    this.cached = values;
    this.version = this.live.version;
    return values;
  }
}

/** Each node has maps of its own, so the rules may depend on its id. */
const sharedRules: Derived<TopicRules> = new WeakMap();
const sharedAppendSettings: Derived<ReturnType<typeof appendSettings>> = new WeakMap();

const segmentBytesOf = (topic: TopicConfig): number =>
  topic.get("internal.segment.bytes") ?? topic.get("segment.bytes");

function rulesOf(topic: TopicConfig, nodeId: number): TopicRules {
  const type = topic.get("compression.type");
  const codec = type === "producer" ? null : type === "uncompressed" ? "none" : (type as Codec);
  const policy = topic.get("cleanup.policy");
  const throttled = {
    leader: topic.get("leader.replication.throttled.replicas"),
    follower: topic.get("follower.replication.throttled.replicas"),
  };
  return {
    maxMessageBytes: topic.get("max.message.bytes"),
    maxDecompressedRecordBytes: topic.get("max.decompressed.message.bytes"),
    compacted: policy.includes("compact"),
    deletes: policy.includes("delete"),
    hasBudgetAge: topic.get("odradek.disk.budget.min.age.ms") >= 0,
    timestampType: topic.get("message.timestamp.type") === "LogAppendTime" ? "LogAppendTime" : "CreateTime",
    timestampBeforeMaxMs: unbounded(topic.get("message.timestamp.before.max.ms")),
    timestampAfterMaxMs: unbounded(topic.get("message.timestamp.after.max.ms")),
    codec,
    codecLevel: codecLevelOf(topic, codec),
    minInsyncReplicas: topic.get("min.insync.replicas"),
    flushMessages: topic.get("flush.messages"),
    segmentBytes: segmentBytesOf(topic),
    mirror: topic.get("odradek.mirror"),
    isMirrorStopped: topic.get("odradek.mirror.stopped"),
    schemas: schemaRulesOf(topic),
    isThrottled: (as, partition) =>
      throttled[as].length > 0 && (throttled[as][0] === "*" || throttled[as].includes(`${partition}:${nodeId}`)),
  };
}

function codecLevelOf(topic: TopicConfig, codec: Codec | null): number {
  switch (codec) {
    case "gzip":
      return topic.get("compression.gzip.level");
    case "lz4":
      return topic.get("compression.lz4.level");
    case "zstd":
      return topic.get("compression.zstd.level");
    default:
      return -1;
  }
}

/** `producerIdExpirationMs` is a broker setting, read live as well. */
export function logSettings(topic: TopicConfig, producerIdExpirationMs: () => number): LogSettings {
  return new ConfiguredLog(topic, producerIdExpirationMs);
}

/** The active segment is never compacted, so it must roll within `max.compaction.lag.ms`. */
const segmentMsOf = (topic: TopicConfig): number =>
  topic.get("cleanup.policy").includes("compact")
    ? Math.min(topic.get("segment.ms"), topic.get("max.compaction.lag.ms"))
    : topic.get("segment.ms");

const appendSettings = (topic: TopicConfig) => ({
  segmentBytes: segmentBytesOf(topic),
  segmentMs: segmentMsOf(topic),
  indexIntervalBytes: topic.get("index.interval.bytes"),
  flushMessages: topic.get("flush.messages"),
  flushMs: topic.get("flush.ms"),
});

class ConfiguredLog implements LogSettings {
  private readonly topic: TopicConfig;
  private readonly expiration: () => number;
  private readonly current: DerivedConfig<ReturnType<typeof appendSettings>>;
  constructor(topic: TopicConfig, expiration: () => number) {
    this.topic = topic;
    this.expiration = expiration;
    this.current = new DerivedConfig(topic, appendSettings, sharedAppendSettings);
  }
  get segmentBytes(): number {
    return this.current.values.segmentBytes;
  }
  get segmentMs(): number {
    return this.current.values.segmentMs;
  }
  get isReplayed(): boolean {
    return this.topic.name === CONSUMER_OFFSETS || this.topic.name === TRANSACTION_STATE;
  }
  get segmentJitterMs(): number {
    return this.topic.get("segment.jitter.ms");
  }
  get segmentIndexBytes(): number {
    return this.topic.get("segment.index.bytes");
  }
  get indexIntervalBytes(): number {
    return this.current.values.indexIntervalBytes;
  }
  get retentionMs(): number {
    return this.topic.get("retention.ms");
  }
  get retentionBytes(): number {
    return this.topic.get("retention.bytes");
  }
  get cleanupDelete(): boolean {
    return this.topic.get("cleanup.policy").includes("delete");
  }
  get cleanupCompact(): boolean {
    return this.topic.get("cleanup.policy").includes("compact");
  }
  get minCleanableRatio(): number {
    return this.topic.get("min.cleanable.dirty.ratio");
  }
  get minCompactionLagMs(): number {
    return this.topic.get("min.compaction.lag.ms");
  }
  get maxCompactionLagMs(): number {
    return this.topic.get("max.compaction.lag.ms");
  }
  get deleteRetentionMs(): number {
    return this.topic.get("delete.retention.ms");
  }
  get fileDeleteDelayMs(): number {
    // A mirror or a restore passes a topic's whole history through the disk, where a minute of it would not fit.
    const isPassingThrough = this.tiering === "copy" && this.topic.get("odradek.mirror") !== null;
    return isPassingThrough ? 0 : this.topic.get("file.delete.delay.ms");
  }
  get flushMessages(): number {
    return this.current.values.flushMessages;
  }
  get flushMs(): number {
    return this.current.values.flushMs;
  }
  get preallocate(): boolean {
    return this.topic.get("preallocate");
  }
  get tiering(): "off" | "copy" | "readOnly" {
    if (!this.topic.get("remote.storage.enable")) return "off";
    return this.topic.get("remote.log.copy.disable") ? "readOnly" : "copy";
  }
  get producerIdExpirationMs(): number {
    return this.expiration();
  }
}
