/**
 * Reads a recovery point: the end offsets of partitions and the offsets of groups, at a time when no transaction
 * commits (ADR 88). Mirrors and backups both use it.
 *
 * If no transaction has changed its state during the reading, and none is committing, each
 * transaction has all its COMMIT markers below the end offsets and its group offsets in the point, or has neither.
 * A transaction that read the output of another one committed later, so a point also holds for a chain of applications.
 */
import { inSlices, mapFew } from "../../../../base/slices.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import { DescribeTransactions, type TransactionState } from "../../../../protocol/generated/describe-transactions.ts";
import { TRANSACTION_STATE } from "../../../broker/metadata/topic-names.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import { type ListedTransaction, listTransactions } from "../../../client/admin/transactions.ts";
import type { Client } from "../../../client/client.ts";
import { check, nullIfUnsupported } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import {
  describeTransactions,
  listAllTransactions,
  listFromAllCoordinators,
} from "../../cluster-state/coordinators.ts";
import { type GroupEntry, listGroupKeys, offsetsWithin, readOffsets } from "../../cluster-state/offsets.ts";
import { patternOf } from "../validate.ts";

const WORK = "reading a recovery point";
const READ_COMMITTED = 1;
/** Start times are in milliseconds. After this pause, a new transaction cannot have that of an earlier one. */
const SETTLE_MS = 2;

/** The patterns are regular expressions for whole names. */
export interface PointScope {
  readonly topics: string;
  /** Topics that count although they do not match. */
  readonly topicNames: readonly string[];
  readonly groups: string;
}

/** The offsets are by partition. */
export interface PointTopic {
  readonly name: string;
  readonly topicId: string;
  readonly startOffsets: readonly number[];
  /** A transaction that commits after the point has no records below these. */
  readonly stableOffsets: readonly number[];
  readonly endOffsets: readonly number[];
}

export interface RecoveryPoint {
  /** By the clock of the reader. */
  readonly timeMs: number;
  readonly hasTransactions: boolean;
  /** Of all transactional ids. Only backups ask for them, because the list can be long. */
  readonly producerIds?: readonly number[];
  readonly topics: readonly PointTopic[];
  /** Without share groups, which take no part in transactions. */
  readonly groups: readonly GroupEntry[];
}

/** It differs between two descriptions of a transactional id if a transaction has begun or ended in between. */
export const transactionFingerprint = (state: TransactionState): string =>
  `${state.producerId} ${state.producerEpoch} ${state.transactionStartTimeMs} ${state.transactionState}`;

/** Null if a COMMIT marker may arrive at any moment, or a coordinator did not respond. */
async function fingerprintOfAll(client: Client, ids: readonly ListedTransaction[]): Promise<string | null> {
  const states = await describeTransactions(client, ids);
  const steps = mapFew(ids, ({ transactionalId }) => {
    const state = states.get(transactionalId);
    return typeof state !== "object" || state.transactionState === "PrepareCommit"
      ? null
      : transactionFingerprint(state);
  });
  const lines = await inSlices(client.ports.clock, WORK, steps);
  return lines.includes(null) ? null : lines.join();
}

/**
 * A list silently lacks the ids that the principal may not describe. So this asks about an id that no ACL names.
 * @throws TRANSACTIONAL_ID_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION
 */
export async function checkSeesTransactions(client: Client): Promise<void> {
  const request = { transactionalIds: ["__odradek_recovery_point"] };
  const ask = (await client.metadata([])).brokers.map(async (broker) => {
    const response = await client.send(broker, DescribeTransactions, request).catch(nullIfUnsupported);
    if (response === null) throw new KafkaError("UNSUPPORTED_VERSION", "Recovery points need Kafka 3.0 or later.");
    if (response.transactionStates[0]?.errorCode !== code("TRANSACTIONAL_ID_AUTHORIZATION_FAILED")) return;
    const message = "Recovery points need Describe on all transactional ids, or on an Odradek source's cluster.";
    throw new KafkaError("TRANSACTIONAL_ID_AUTHORIZATION_FAILED", message);
  });
  await Promise.all(ask);
}

async function readPositions(client: Client, scope: PointScope): Promise<Pick<RecoveryPoint, "topics" | "groups">> {
  const [topicPattern, groupPattern] = [patternOf(scope.topics), patternOf(scope.groups, "groups")];
  const named = new Set(scope.topicNames);
  const [metadata, groupKeys] = await Promise.all([client.metadata(null), listGroupKeys(client)]);
  const chosen = metadata.topics.filter(
    ({ name }) => name !== null && !name.startsWith("__") && (named.has(name) || topicPattern.matches(name)),
  );
  chosen.forEach(check);
  const partitionsOf = ({ name, partitions }: (typeof chosen)[number]) =>
    partitions.map((_, partition) => ({ topic: name as string, partition }));
  const read = async (time: number, isolationLevel = 0) =>
    allOffsets(await listOffsets(client, chosen.flatMap(partitionsOf), time, isolationLevel));
  const consumers = groupKeys.filter(({ groupId, isShare }) => !isShare && groupPattern.matches(groupId));
  const [groups, starts, stables] = await Promise.all([
    readOffsets(client, consumers),
    read(offsetTimes.earliest),
    read(offsetTimes.latest, READ_COMMITTED),
  ]);
  // These come last, so that a group that commits without transactions is not ahead of its input or its output.
  const ends = await read(offsetTimes.latest);
  const steps = mapFew(chosen, (topic): PointTopic => {
    const own = (offsets: ReadonlyMap<string, number>): number[] =>
      partitionsOf(topic).map((each) => offsets.get(partitionName(each)) as number);
    const offsets = { startOffsets: own(starts), stableOffsets: own(stables), endOffsets: own(ends) };
    return { name: topic.name as string, topicId: topic.topicId, ...offsets };
  });
  const topics = await inSlices(client.ports.clock, WORK, steps);
  return { topics, groups: offsetsWithin(groups, new Set(topics.map(({ name }) => name))) };
}

/** By partition; empty if the cluster has never had a transaction. Null if the principal may not describe the topic. */
export async function transactionLogEnds(client: Client): Promise<number[] | null> {
  const [topic] = (await client.metadata([TRANSACTION_STATE])).topics;
  if (topic === undefined || topic.errorCode === code("TOPIC_AUTHORIZATION_FAILED")) return null;
  if (topic.errorCode === code("UNKNOWN_TOPIC_OR_PARTITION")) return [];
  check(topic);
  const partitions = topic.partitions.map((_, partition) => ({ topic: TRANSACTION_STATE, partition }));
  const ends = allOffsets(await listOffsets(client, partitions, offsetTimes.latest));
  return partitions.map((each) => ends.get(partitionName(each)) as number);
}

/**
 * One attempt, for a client that has passed `checkSeesTransactions`. Null if a transaction got in the way.
 *
 * Take a transaction that lacked a COMMIT marker when the reading began, and had one when it ended. Either the list
 * after the reading has it in PrepareCommit, or its coordinator has appended CompleteCommit to the transaction log by
 * then. So the log's end offsets are read first and last, and idle transactional ids cost nothing.
 */
export function tryReadPoint(client: Client, scope: PointScope): Promise<RecoveryPoint | null> {
  return listFromAllCoordinators(client, TRANSACTION_STATE, async () => {
    const before = await transactionLogEnds(client);
    if (before === null) return tryByDescriptions(client, scope);
    const timeMs = client.ports.clock.nowMs();
    const positions = await readPositions(client, scope);
    const hasTransactions = before.some((offset) => offset > 0);
    // A broker may not know of a new transaction log yet, so without one the coordinators must have no id at all.
    const obstacles = await listTransactions(client, { stateFilters: hasTransactions ? ["PrepareCommit"] : [] });
    if (obstacles.length > 0 || before.join() !== (await transactionLogEnds(client))?.join()) return null;
    return { timeMs, hasTransactions, ...positions };
  });
}

/** The point splits no transaction of any producer, so the ids may be listed after it. */
export async function withProducerIds(client: Client, point: RecoveryPoint): Promise<RecoveryPoint> {
  const steps = mapFew(await listAllTransactions(client), ({ producerId }) => producerId);
  return { ...point, producerIds: await inSlices(client.ports.clock, WORK, steps) };
}

/** For a principal that may not describe the transaction log: compares every transactional id before and after. */
async function tryByDescriptions(client: Client, scope: PointScope): Promise<RecoveryPoint | null> {
  const ids = await listAllTransactions(client);
  const before = await fingerprintOfAll(client, ids);
  await client.sleep(SETTLE_MS);
  if (before === null || before !== (await fingerprintOfAll(client, ids))) return null;
  const timeMs = client.ports.clock.nowMs();
  const positions = await readPositions(client, scope);
  // The list takes several round trips, during which the known ids may commit again.
  const [after, idsAfter] = await Promise.all([fingerprintOfAll(client, ids), listAllTransactions(client)]);
  const known = new Set(ids.map(({ transactionalId }) => transactionalId));
  if (before !== after || !idsAfter.every(({ transactionalId }) => known.has(transactionalId))) return null;
  return { timeMs, hasTransactions: ids.length > 0, ...positions };
}
