/** The topics of an application: the names and settings of the internal ones are those of Java's Kafka Streams. */
import type { Plan } from "./plan.ts";
import type { SinkSpec, SourceSpec, StoreSpec } from "./specs.ts";

const INTERNAL_SUFFIX = /-(changelog|repartition|subscription-(registration|response)(-\d+)?-topic)$/i;

export const changelogTopic = (applicationId: string, store: StoreSpec): string =>
  `${applicationId}-${store.name}-changelog`;

/** Empty if the sink chooses a topic for each record. */
export function sinkTopics(applicationId: string, { topic, isInternal }: SinkSpec): string[] {
  if (typeof topic !== "string") return [];
  return [isInternal ? `${applicationId}-${topic}` : topic];
}

/** The changelogs and repartition topics. */
export function internalTopicsOf({ subtopologies }: Plan, applicationId: string): string[] {
  return subtopologies.flatMap(({ stores, sinks }) => [
    ...stores.map((store) => changelogTopic(applicationId, store)),
    ...sinks.filter(({ isInternal }) => isInternal).flatMap((sink) => sinkTopics(applicationId, sink)),
  ]);
}

/** By the name of each source with a pattern. */
export type MatchedTopics = Readonly<Record<string, readonly string[]>>;

export function sourceTopics(
  applicationId: string,
  source: SourceSpec,
  matched: MatchedTopics = {},
): readonly string[] {
  const { name, topics, pattern, isInternal } = source;
  if (pattern !== undefined) return Object.hasOwn(matched, name) ? (matched[name] as string[]) : [];
  return isInternal ? topics.map((topic) => `${applicationId}-${topic}`) : topics;
}

/** A topic that matches several patterns belongs to the first. */
export function matchedTopics(
  { subtopologies }: Plan,
  applicationId: string,
  existing: readonly string[],
): MatchedTopics {
  const sources = subtopologies.flatMap((each) => each.sources).filter(({ pattern }) => pattern !== undefined);
  const bySource = Map.groupBy(existing.toSorted(), (topic) =>
    sources.find((each) => matches(applicationId, each, topic)),
  );
  return Object.fromEntries(sources.map((source) => [source.name, bySource.get(source) ?? []]));
}

/** A pattern never matches an internal topic of the application or the cluster. */
export function matches(applicationId: string, { pattern }: SourceSpec, topic: string): boolean {
  if (pattern?.test(topic) !== true || topic.startsWith("__")) return false;
  return !isInternalTopicOf(applicationId, topic);
}

/** By its name alone. */
export function isInternalTopicOf(applicationId: string, topic: string): boolean {
  return topic.startsWith(`${applicationId}-`) && INTERNAL_SUFFIX.test(topic);
}

/** The application deletes what it has processed. */
export const repartitionConfig: Readonly<Record<string, string>> = {
  "cleanup.policy": "delete",
  "message.timestamp.type": "CreateTime",
  "retention.ms": "-1",
  "segment.bytes": "52428800",
};

/** Compaction goes by the wall clock, and the history by stream time. */
const VERSIONS_EXTRA_MS = 86_400_000;

export function changelogConfig(
  { kind, retentionMs = 0 }: StoreSpec,
  extraRetentionMs: number,
): Record<string, string> {
  const common = { "message.timestamp.type": "CreateTime" };
  const compacted = { ...common, "cleanup.policy": "compact" };
  if (kind === "keyValue" || kind === "expiring") return compacted;
  if (kind === "versioned") return { ...compacted, "min.compaction.lag.ms": `${retentionMs + VERSIONS_EXTRA_MS}` };
  const policy = kind === "duplicates" ? "delete" : "compact,delete";
  return { ...common, "cleanup.policy": policy, "retention.ms": `${retentionMs + extraRetentionMs}` };
}
