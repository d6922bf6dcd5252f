/**
 * Reads a recovery point: the end offsets of partitions and the offsets of groups, at a time when no transaction
 * commits (ADR 88). Mirrors and backups both use it.
 *
 * All transactional ids are described before and after the reading. If none has changed and none is committing, each
 * transaction has all its COMMIT markers below the end offsets and its group offsets in the point, or has neither.
 * A transaction that read the output of another one committed later, so a point also holds for a chain of applications.
 */
import { code, KafkaError } from "../../../../protocol/errors.ts";
import { DescribeTransactions, type TransactionState } from "../../../../protocol/generated/describe-transactions.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import type { ListedTransaction } from "../../../client/admin/transactions.ts";
import type { Client } from "../../../client/client.ts";
import { check, nullIfUnsupported } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { describeTransactions, listAllTransactions } from "../../cluster-state/coordinators.ts";
import { type GroupEntry, listGroupKeys, offsetsWithin, readOffsets } from "../../cluster-state/offsets.ts";
import { patternOf } from "../validate.ts";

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
  /** Of all transactional ids. */
  readonly producerIds: readonly number[];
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
  const lines: string[] = [];
  for (const { transactionalId } of ids) {
    const state = states.get(transactionalId);
    if (typeof state !== "object" || state.transactionState === "PrepareCommit") return null;
    lines.push(transactionFingerprint(state));
  }
  return lines.sort().join();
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
  const topics = chosen.map((topic): PointTopic => {
    const own = (offsets: ReadonlyMap<string, number>): number[] =>
      partitionsOf(topic).map((each) => offsets.get(partitionName(each)) as number);
    const offsets = { startOffsets: own(starts), stableOffsets: own(stables), endOffsets: own(ends) };
    return { name: topic.name as string, topicId: topic.topicId, ...offsets };
  });
  return { topics, groups: offsetsWithin(groups, new Set(topics.map(({ name }) => name))) };
}

/**
 * One attempt, for a client that has passed `checkSeesTransactions`. Null if a transaction got in the way.
 * `listed` may be an earlier list of the transactional ids: the attempt fails if it lacks one.
 */
export async function tryReadPoint(
  client: Client,
  scope: PointScope,
  listed?: readonly ListedTransaction[],
): Promise<RecoveryPoint | null> {
  const ids = listed ?? (await listAllTransactions(client));
  const before = await fingerprintOfAll(client, ids);
  await client.sleep(SETTLE_MS);
  if (before === null || before !== (await fingerprintOfAll(client, ids))) return null;
  const timeMs = client.ports.clock.nowMs();
  const positions = await readPositions(client, scope);
  // The list takes several round trips, during which the known ids may commit again.
  const [after, idsAfter] = await Promise.all([fingerprintOfAll(client, ids), listAllTransactions(client)]);
  const known = new Set(ids.map(({ transactionalId }) => transactionalId));
  if (before !== after || !idsAfter.every(({ transactionalId }) => known.has(transactionalId))) return null;
  return { timeMs, producerIds: [...new Set([...ids, ...idsAfter].map(({ producerId }) => producerId))], ...positions };
}
