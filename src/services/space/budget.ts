/** Frees space near the disk budget: first local copies of remote segments, then records that every group has read. */
import { messageOf } from "../../../base/message-of.ts";
import { NameMap } from "../../../base/name-map.ts";
import type { ReclaimEffort } from "../../../storage/log-dir/reclaim.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { BUDGET_AGE_SETTING } from "../../broker/config/rows/own-topic.ts";
import { isStateTopic } from "../../broker/metadata/state-topics.ts";
import { policiesFor } from "../../broker/metadata/topic-policies.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { BlockedBudget } from "../../client/network/space-report.ts";
import type { TopicReader, TopicReaders } from "../http/kafka/readers.ts";
import { deleteReadRecords, type ReadLogPrefix } from "./delete-read.ts";
import { forEachReplica, localBytesFrom } from "./replicas.ts";

/** Under a budget, a log has about this many segments, so that its oldest records can go without a copy of the rest. */
const SEGMENTS_PER_LOG = 8;
const SEGMENTS_PER_BUDGET_MAX = 1_000;
const HOLDERS_MAX = 3;

/** Null unless the budget may delete records of this replica. */
export function minAgeOf({ config, image }: Services, { topic, rules, log }: Replica): number | null {
  const minAgeMs = config.topic(topic).get(BUDGET_AGE_SETTING);
  if (minAgeMs < 0 || rules.compacted || !rules.deletes || rules.mirror !== null || log.tiered.isEnabled) return null;
  const isProtected = policiesFor(image(), topic).some(({ spec }) => spec.protect);
  return isProtected || isStateTopic(image(), topic) ? null : minAgeMs;
}

export function rollForBudget(services: Services, replicas: readonly Replica[], budgetBytes: number): Promise<void> {
  return forEachReplica(services, replicas, (replica) => {
    const { log } = replica;
    const segmentBytes = Math.max(log.sizeBytes / SEGMENTS_PER_LOG, budgetBytes / SEGMENTS_PER_BUDGET_MAX);
    if (log.tiered.activeSizeBytes < segmentBytes) return;
    if (log.compaction.settings.tiering === "copy" || minAgeOf(services, replica) !== null) log.roll();
  });
}

export async function evictRemoteCopies(
  services: Services,
  replicas: readonly Replica[],
  wantedBytes: number,
): Promise<void> {
  let freedBytes = 0;
  const tiered = replicas.filter(({ tier }) => tier !== null).sort((a, b) => b.log.sizeBytes - a.log.sizeBytes);
  await forEachReplica(services, tiered, (replica) => {
    const { sizeBytes } = replica.log;
    replica.tier?.evict(replica, wantedBytes - freedBytes);
    freedBytes += sizeBytes - replica.log.sizeBytes;
  });
}

/** Returns what keeps it from deleting more. */
export async function deleteRead(
  services: Services,
  replicas: readonly Replica[],
  wantedBytes: number,
  splitEffort: () => ReclaimEffort | null,
  findReaders: () => Promise<TopicReaders>,
): Promise<BlockedBudget> {
  if (replicas.every((replica) => minAgeOf(services, replica) === null)) return { holders: [], failure: null };
  let readers: TopicReaders;
  try {
    readers = await findReaders();
  } catch (failure) {
    return { holders: [], failure: messageOf(failure) };
  }
  const prefixes: ReadLogPrefix[] = [];
  const heldBytes = new NameMap<number>();
  await forEachReplica(services, replicas, (replica) => {
    const { log } = replica;
    const minAgeMs = minAgeOf(services, replica);
    const groups = readers.get(replica.topicId) ?? [];
    if (minAgeMs === null || groups.length === 0) return;
    let readOffset = log.lastStableOffset;
    for (const reader of groups) {
      const offset = readOffsetOf(reader, replica);
      readOffset = Math.min(readOffset, offset);
      heldBytes.set(reader.group, (heldBytes.get(reader.group) ?? 0) + localBytesFrom(log, offset));
    }
    prefixes.push({ log, readOffset: () => readOffset, minAgeMs });
  });
  await deleteReadRecords(services, prefixes, wantedBytes, splitEffort);
  const holders = Array.from(heldBytes, ([group, bytes]) => ({ group, bytes }))
    .filter(({ bytes }) => bytes >= wantedBytes / 4) // a group that is a little behind is not the cause
    .sort((a, b) => b.bytes - a.bytes);
  return { holders: holders.slice(0, HOLDERS_MAX), failure: null };
}

/** An offset beyond the partition's end is left from another log, and says nothing about these records. */
export function readOffsetOf({ offsets }: TopicReader, replica: Replica): number {
  const { partition, logEndOffset, isLeader, leaderHighWatermark } = replica;
  const offset = offsets.get(partition) ?? 0;
  return offset > Math.max(logEndOffset, isLeader ? 0 : leaderHighWatermark) ? 0 : offset;
}
