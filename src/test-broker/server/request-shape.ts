/**
 * Finds the topics and partitions in a decoded request of any API. Kafka's messages name these fields in a few ways
 * (`topics`, `topicData`; `partition`, `index`, `partitionIndex`), and all keep topics above partitions.
 */
import type { MetadataImage } from "../../broker/metadata/image.ts";
import type { Filter } from "./schemas.ts";

export type Struct = Readonly<Record<string, unknown>>;

export interface RequestTarget {
  readonly topic: string;
  /** Null where the request names only the topic. */
  readonly partition: number | null;
}

const isStruct = (value: unknown): value is Struct =>
  typeof value === "object" && value !== null && !ArrayBuffer.isView(value);

const topicList = /topic(s|Data|Names|Partitions)$/i;
const partitionList = /^partition/;

function topicNameOf(entry: unknown, image: MetadataImage): string {
  if (!isStruct(entry)) return String(entry);
  const name = entry.name || entry.topic || entry.topicName;
  return typeof name === "string" ? name : (image.topicsById.get(String(entry.topicId))?.name ?? "");
}

const indexOf = (entry: unknown): number =>
  Number(isStruct(entry) ? (entry.partition ?? entry.index ?? entry.partitionIndex) : entry);

function listIn(struct: unknown, name: RegExp): [key: string, entries: unknown[]] | undefined {
  const entries = isStruct(struct) ? Object.entries(struct) : [];
  return entries.find((entry): entry is [string, unknown[]] => name.test(entry[0]) && Array.isArray(entry[1]));
}

export function topicPartitionsIn(request: unknown, image: MetadataImage): RequestTarget[] {
  if (!isStruct(request)) return [];
  return Object.entries(request).flatMap(([key, entries]) => {
    // Null asks for all topics.
    if (key === "topics" && entries === null)
      return [...image.topicsByName.keys()].map((topic) => ({ topic, partition: null }));
    if (!Array.isArray(entries) || partitionList.test(key)) return [];
    if (!topicList.test(key)) return entries.flatMap((entry) => topicPartitionsIn(entry, image));
    return entries.flatMap((entry): RequestTarget[] => {
      const topic = topicNameOf(entry, image);
      const partitions = listIn(entry, partitionList)?.[1] ?? [];
      if (partitions.length === 0) return [{ topic, partition: null }];
      return partitions.map((partition) => ({ topic, partition: indexOf(partition) }));
    });
  });
}

export interface RequestFacts {
  readonly api: string;
  readonly clientId: string;
  readonly topicPartitions: readonly RequestTarget[];
}

export const isFetch = ({ api }: RequestFacts): boolean => api === "Fetch" || api === "ShareFetch";

export function matches(filter: Filter, { api, clientId, topicPartitions }: RequestFacts): boolean {
  if ((filter.api ?? api) !== api || (filter.clientId ?? clientId) !== clientId) return false;
  return (filter.topic ?? filter.partition) === undefined || topicPartitions.some((each) => selects(filter, each));
}

function selects(filter: Filter, { topic, partition }: RequestTarget): boolean {
  return (filter.topic ?? topic) === topic && (filter.partition ?? partition) === partition;
}

/** The request with only the partitions that the filter selects, or only the others; null if none are left. */
export function partOf(request: Struct, filter: Filter, isSelected: boolean, image: MetadataImage): Struct | null {
  const [topicsKey = "", topics = []] = listIn(request, topicList) ?? [];
  const kept = topics.flatMap((entry) => {
    const topic = topicNameOf(entry, image);
    const [key = "", all = []] = listIn(entry, partitionList) ?? [];
    const some = all.filter((each) => selects(filter, { topic, partition: indexOf(each) }) === isSelected);
    return some.length === 0 ? [] : [{ ...(entry as Struct), [key]: some }];
  });
  return kept.length === 0 ? null : { ...request, [topicsKey]: kept };
}

/** One response for the two parts of a request; a topic that is in both appears once. */
export function mergeResponses(first: Struct, second: Struct, image: MetadataImage): Struct {
  const [topicsKey = "", topics = []] = listIn(first, /^(responses|topics)$/) ?? [];
  const all = [...topics, ...(second[topicsKey] as unknown[])] as Struct[];
  const groups = Map.groupBy(all, (entry) => topicNameOf(entry, image) || entry.topicId);
  const merged = [...groups.values()].map((entries) => {
    const [key = ""] = listIn(entries[0], partitionList) ?? [];
    return { ...entries[0], [key]: entries.flatMap((entry) => entry[key]) };
  });
  return { ...first, [topicsKey]: merged };
}
