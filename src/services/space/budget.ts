/** Frees space near the disk budget: first local copies of remote segments, then records that every reader has read. */
import { assert } from "../../../base/assert.ts";
import { messageOf } from "../../../base/message-of.ts";
import { NameMap } from "../../../base/name-map.ts";
import type { BlockedBudget, HolderState } from "../../../protocol/own/messages/space-report.ts";
import type { ReclaimEffort } from "../../../storage/log-dir/reclaim.ts";
import { BUDGET_AGE_SETTING } from "../../broker/config/rows/own-topic.ts";
import { isStateTopic } from "../../broker/metadata/state-topics.ts";
import { policiesFor } from "../../broker/metadata/topic-policies.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { ReaderCensus } from "./census.ts";
import { deleteReadRecords, type ReadLogPrefix } from "./delete-read.ts";
import type { SpaceHost } from "./host.ts";
import { isIn, type SpacePool } from "./pool.ts";
import { positionsIn, readOffsetOf } from "./read-offsets.ts";
import { forEachReplica, localBytesFrom, replicasWhere } from "./replicas.ts";

/** Under a budget, a log has about this many segments, so that its oldest records can go without a copy of the rest. */
const SEGMENTS_PER_LOG = 8;
const SEGMENTS_PER_BUDGET_MAX = 1_000;
const HOLDERS_MAX = 3;

/** Null unless the budget may delete records of this replica. */
export function minAgeOf({ config, image }: SpaceHost, { topic, rules, log }: Replica): number | null {
  const minAgeMs = config.topic(topic).get(BUDGET_AGE_SETTING);
  if (minAgeMs < 0 || rules.compacted || !rules.deletes || rules.mirror !== null || log.tiered.isEnabled) return null;
  const isProtected = policiesFor(image(), topic).some(({ spec }) => spec.protect);
  return isProtected || isStateTopic(image(), topic) ? null : minAgeMs;
}

/** Keeps segments small, and consumers watched, from long before the budget has to delete. */
export async function prepareForBudget(services: SpaceHost, pool: SpacePool, budgetBytes: number): Promise<void> {
  const large = await replicasWhere(services, (replica) => {
    if (replica.rules.hasBudgetAge) replica.watchConsumers();
    else replica.consumers = null;
    const { tiered, sizeBytes } = replica.log;
    const segmentBytes = Math.max(sizeBytes / SEGMENTS_PER_LOG, budgetBytes / SEGMENTS_PER_BUDGET_MAX);
    return tiered.activeSizeBytes >= segmentBytes && isIn(pool, replica);
  });
  await forEachReplica(services, large, (replica) => {
    if (replica.log.compaction.settings.tiering === "copy" || minAgeOf(services, replica) !== null) replica.log.roll();
  });
}

export async function evictRemoteCopies(
  services: SpaceHost,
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

export interface BudgetObstacles extends BlockedBudget {
  /** The topic with the most unread bytes, if any. */
  readonly backlogTopic?: string | undefined;
}

/** Returns what keeps it from deleting more. */
export async function deleteRead(
  services: SpaceHost,
  replicas: readonly Replica[],
  wantedBytes: number,
  splitEffort: () => ReclaimEffort | null,
  findReaders: (topicIds: readonly string[]) => Promise<ReaderCensus>,
): Promise<BudgetObstacles> {
  assert(wantedBytes > 0, "the budget deletes only above its target");
  const chosen: Replica[] = [];
  await forEachReplica(services, replicas, (each) => minAgeOf(services, each) !== null && chosen.push(each));
  if (chosen.length === 0) return { holders: [], failure: null };
  let census: ReaderCensus;
  try {
    census = await findReaders([...new Set(chosen.map(({ topicId }) => topicId))]);
  } catch (failure) {
    return { holders: [], failure: messageOf(failure) };
  }
  const prefixes: ReadLogPrefix[] = [];
  const [byGroup, byClient, byTopic] = [new HeldBytes(), new HeldBytes(), new HeldBytes()];
  const states = new NameMap<HolderState>();
  let unknownBytes = 0;
  await forEachReplica(services, chosen, (replica) => {
    const { log, topic, name, partition } = replica;
    const minAgeMs = minAgeOf(services, replica);
    const groups = census.groups.get(topic) ?? [];
    if (minAgeMs === null || groups.length === 0) return;
    let counted = log.lastStableOffset;
    for (const group of groups) {
      const offset = readOffsetOf(group, replica);
      counted = Math.min(counted, offset);
      byGroup.add(group.group, localBytesFrom(log, offset));
      if (group.hasMembers === false) states.set(group.group, "stopped");
      else if (group.hasMembers && !group.offsets.has(partition) && log.sizeBytes > 0)
        states.set(group.group, "uncommitted");
    }
    const positions = positionsIn(census.replicas.get(name) ?? []);
    if (positions === null) unknownBytes += log.sizeBytes - localBytesFrom(log, counted);
    const slowest = positions?.[0];
    if (slowest !== undefined && slowest.offset < counted) {
      counted = slowest.offset;
      byClient.add(slowest.client, localBytesFrom(log, counted));
    }
    byTopic.add(topic, localBytesFrom(log, counted));
    assert(counted >= 0 && counted <= log.highWatermark, "the budget deletes only committed records");
    const readOffset = (): number =>
      replica.consumers?.current().reduce((least, { offset }) => Math.min(least, offset), counted) ?? 0;
    if (positions !== null) prefixes.push({ log, readOffset, minAgeMs });
  });
  await deleteReadRecords(services, prefixes, wantedBytes, splitEffort);
  // Readers that are only a little behind are not the cause, however many they are.
  const bytesMin =
    byTopic.totalBytes < wantedBytes / 4 ? Infinity : Math.max(byGroup.mostBytes, byClient.mostBytes) / 4;
  return {
    holders: byGroup.largest(bytesMin).map(([group, bytes]) => ({ group, bytes, state: states.get(group) })),
    fetchers: byClient.largest(bytesMin).map(([client, bytes]) => ({ client, bytes })),
    unknownBytes,
    backlogTopic: byTopic.largest(1)[0]?.[0],
    failure: null,
  };
}

class HeldBytes {
  totalBytes = 0;
  mostBytes = 0;
  readonly #byName = new NameMap<number>();

  add(name: string, bytes: number): void {
    const sum = (this.#byName.get(name) ?? 0) + bytes;
    this.#byName.set(name, sum);
    this.totalBytes += bytes;
    this.mostBytes = Math.max(this.mostBytes, sum);
  }

  largest(bytesMin: number): [name: string, bytes: number][] {
    return [...this.#byName]
      .filter(([, bytes]) => bytes >= bytesMin)
      .sort((a, b) => b[1] - a[1])
      .slice(0, HOLDERS_MAX);
  }
}
