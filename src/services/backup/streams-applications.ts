/**
 * The state of an exactly-once Streams application is right only together with the offsets that it committed in the
 * same transactions. Its group is its application id, and its internal topics and transactional ids begin with that.
 */
import { partitionName } from "../../client/topic-partitions.ts";
import type { GroupState } from "./archive/format.ts";

const INTERNAL_ENDING = /-(changelog|repartition|subscription-(registration|response)-topic)$/;

export const belongsTo = (groupId: string, name: string): boolean => name.startsWith(`${groupId}-`);

/** The groups that have a changelog among the topics. One of "shop-eu" is not also one of "shop". */
export function applicationsAmong(groupIds: readonly string[], topics: Iterable<string>): Set<string> {
  const longestFirst = groupIds.toSorted((a, b) => b.length - a.length);
  const changelogs = [...topics].filter((topic) => topic.endsWith("-changelog"));
  return new Set(changelogs.flatMap((topic) => longestFirst.find((id) => belongsTo(id, topic)) ?? []));
}

const isInternalTo = (groupId: string, topic: string): boolean =>
  belongsTo(groupId, topic) && INTERNAL_ENDING.test(topic);

interface RestoredTopic {
  /** In the backup. */
  readonly name: string;
  readonly partitions: readonly {
    readonly name: string;
    readonly startOffset: number;
    readonly segments: readonly { readonly transactions: unknown }[];
  }[];
}

/** Names the exactly-once applications whose restored state may not be that of their restored offsets. */
export function applicationsToReset(
  groups: readonly GroupState[],
  topics: readonly RestoredTopic[],
  isTimeOfBackup: boolean,
): string[] {
  const transactional = topics.filter(({ partitions }) =>
    partitions.some(({ segments }) => segments.some(({ transactions }) => transactions !== null)),
  );
  const applications = applicationsAmong(
    groups.map(({ groupId }) => groupId),
    transactional.map(({ name }) => name),
  );
  const starts = new Map(topics.flatMap(({ partitions }) => partitions.map((each) => [each.name, each.startOffset])));
  return groups.flatMap(({ groupId, offsets, matchesChangelogs }) => {
    if (!applications.has(groupId)) return [];
    // An application deletes what it has processed from its repartition topics, also while a backup copies them.
    const lacksRecords = offsets.some(
      (each) => isInternalTo(groupId, each.topic) && each.offset < (starts.get(partitionName(each)) ?? 0),
    );
    if (matchesChangelogs && isTimeOfBackup && !lacksRecords) return [];
    const inputs = new Set(offsets.map(({ topic }) => topic).filter((topic) => !isInternalTo(groupId, topic)));
    const inputTopics = inputs.size === 0 ? "" : ` --input-topics ${[...inputs].sort().join(",")}`;
    return `The state of Streams application ${groupId} may not match its offsets, so it may count records twice or miss some. Unless it was stopped at that time, reset it before you start it: odradek streams-application-reset --application-id ${groupId}${inputTopics}`;
  });
}
