/** What the znodes of Kafka 1.0 to 3.9 say about the cluster and its topics. No I/O. */
import { createHash } from "node:crypto";
import * as v from "valibot";
import { uuidToText, ZERO_UUID } from "../../../../base/uuid.ts";
import { parseJson, textOf } from "../../../services/zookeeper/kafka/json.ts";
import { CommandFailed } from "../../frame/tool.ts";
import type { Znodes } from "./znodes.ts";

export interface OldPartition {
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  /** False if no controller has ever brought it online, or if no replica was left in its ISR. */
  readonly hadIsr: boolean;
  /** It has had a leader, but its ISR is empty. Kafka 1.0 lets the last member leave if unclean elections are on. */
  readonly hasLostIsr: boolean;
}

export interface OldTopic {
  readonly id: string;
  readonly partitions: readonly OldPartition[];
  readonly isMarkedForDeletion: boolean;
}

export interface OldCluster {
  readonly id: string;
  readonly controllerEpoch: number;
  readonly nextProducerId: number;
  readonly topics: ReadonlyMap<string, OldTopic>;
  /** Those with a replica. ZooKeeper knows nothing else of a stopped broker. */
  readonly brokerIds: readonly number[];
  /** The lowest id in any ISR, so that it names no broker that died long ago. Null if there is no partition. */
  readonly firstBrokerId: number | null;
}

const NAMES_SHOWN = 10;

const count = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(2 ** 31 - 1));
const ByPartition = v.record(v.string(), v.array(count));
const TopicData = v.object({
  partitions: ByPartition,
  topic_id: v.nullish(v.pipe(v.string(), v.regex(/^[\w-]{22}$/)), ZERO_UUID),
  adding_replicas: v.nullish(ByPartition, {}),
  removing_replicas: v.nullish(ByPartition, {}),
});
const StateData = v.object({ leader_epoch: count, isr: v.array(count) });
const ReassignmentData = v.object({ partitions: v.optional(v.array(v.unknown())) });
const ClusterData = v.object({ id: v.pipe(v.string(), v.regex(/^[!-~]{1,255}$/)) });
const BlockData = v.object({ block_end: v.pipe(v.string(), v.regex(/^\d{1,15}$/)) });

export function someNames(names: readonly (string | number)[]): string {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
  return names.slice(0, NAMES_SHOWN).join(", ") + more;
}

/** An id that every machine derives alike, since the machines cannot agree on a random one. */
export function derivedId(...parts: readonly (string | number)[]): string {
  const bytes = createHash("sha256").update(JSON.stringify(parts)).digest();
  bytes[0] = ((bytes[0] as number) & 0x7f) | 1; // Kafka's ids neither begin with "-" nor with 64 zero bits
  return uuidToText(bytes);
}

export const childrenOf = (znodes: Znodes, path: string): readonly string[] => znodes.get(path)?.children ?? [];

export function invalidZnode(path: string, problem: string): CommandFailed {
  return new CommandFailed(`Cannot import the znode ${path}. ${problem}. Correct or delete it, and repeat.`);
}

/** Null for a znode that is missing or empty. @throws CommandFailed */
export function jsonAt<Schema extends v.GenericSchema>(
  znodes: Znodes,
  path: string,
  schema: Schema,
): v.InferOutput<Schema> | null {
  const data = znodes.get(path)?.data;
  try {
    return data?.length ? parseJson(schema, data) : null;
  } catch (failure) {
    throw invalidZnode(path, (failure as Error).message);
  }
}

/** Adds to `notes` what is not carried over. @throws CommandFailed */
export function parseCluster(znodes: Znodes, notes: string[]): OldCluster {
  const id = jsonAt(znodes, "/cluster/id", ClusterData)?.id;
  if (id === undefined) {
    throw new CommandFailed(
      "This ZooKeeper has no Kafka cluster: /cluster/id is missing. Check the address and its chroot, and that " +
        "ZooKeeper runs on the data that it had under Kafka.",
    );
  }
  // zookeeper-security-migration.sh creates every znode that it protects, and leaves this one empty.
  if (znodes.get("/migration")?.data?.length) {
    throw new CommandFailed(
      "Apache Kafka's migration to KRaft has begun (/migration has its state). Finish or revert it first.",
    );
  }
  const reassignments = jsonAt(znodes, "/admin/reassign_partitions", ReassignmentData);
  if (reassignments !== null && reassignments.partitions?.length !== 0) {
    throw openReassignment("/admin/reassign_partitions exists");
  }
  const marked = new Set(childrenOf(znodes, "/admin/delete_topics"));
  const topics = new Map(
    childrenOf(znodes, "/brokers/topics").map((name) => [name, parseTopic(znodes, id, name, marked.has(name))]),
  );
  for (const [first, second] of Map.groupBy(topics.keys(), (name) => topics.get(name)?.id).values()) {
    if (second !== undefined) throw invalidZnode(`/brokers/topics/${second}`, `It has the topic_id of ${first}`);
  }
  if (topics.has("_confluent-tier-state")) {
    notes.push(
      "Confluent's tiered storage has been set up. If a topic once had confluent.tier.enable=true, the records that " +
        "are only in the object store are not carried over. In that case, copy the cluster with odradek mirror instead.",
    );
  }
  const note = (names: readonly string[], text: (list: string) => string): void => {
    if (names.length > 0) notes.push(text(someNames(names)));
  };
  note(
    [...marked].filter((name) => topics.has(name)),
    (list) => `The unfinished deletion of ${list} is not carried over. Delete these topics again after the start.`,
  );
  const partitionsWhere = (holds: (partition: OldPartition) => boolean): string[] =>
    [...topics].flatMap(([name, { partitions }]) =>
      partitions.flatMap((each, at) => (holds(each) ? `${name}-${at}` : [])),
    );
  note(
    partitionsWhere(({ hadIsr, hasLostIsr }) => !hadIsr && !hasLostIsr),
    (list) => `ZooKeeper has no ISR for ${list}. Any of their replicas can become the leader.`,
  );
  note(
    partitionsWhere(({ hasLostIsr }) => hasLostIsr),
    (list) => `The ISR of ${list} is empty. Each waits for all its replicas, and the one with the best log then leads.`,
  );
  note(
    childrenOf(znodes, "/consumers"),
    (list) =>
      `The offsets that the groups ${list} keep in ZooKeeper are not carried over. If they are in use, set them after ` +
      "the start with kafka-consumer-groups.sh --reset-offsets, and use consumers that take bootstrap.servers.",
  );
  const tokens = childrenOf(znodes, "/delegation_token/tokens").length;
  if (tokens > 0) notes.push(`Delegation tokens (${tokens}) are not carried over. Create new ones after the start.`);
  const replicas = [...topics.values()].flatMap(({ partitions }) => partitions.flatMap((each) => each.replicas));
  const inSync = new Set([...topics.values()].flatMap(({ partitions }) => partitions.flatMap(({ isr }) => isr)));
  return {
    id,
    controllerEpoch: Number(/^\d{1,10}$/.exec(textOf(znodes.get("/controller_epoch")?.data ?? null))?.[0] ?? 0),
    nextProducerId: Number(jsonAt(znodes, "/latest_producer_id_block", BlockData)?.block_end ?? -1) + 1,
    topics,
    brokerIds: [...new Set(replicas)].sort((a, b) => a - b),
    firstBrokerId: inSync.size === 0 ? null : Math.min(...inSync),
  };
}

export function openReassignment(sign: string): CommandFailed {
  return new CommandFailed(
    `A reassignment is open: ${sign}. Start the old brokers, let it finish or cancel it with ` +
      "kafka-reassign-partitions.sh, and stop them again.",
  );
}

function parseTopic(znodes: Znodes, clusterId: string, name: string, isMarkedForDeletion: boolean): OldTopic {
  const path = `/brokers/topics/${name}`;
  const data = jsonAt(znodes, path, TopicData);
  if (data === null || data.partitions[0] === undefined) throw invalidZnode(path, "It has no partition 0");
  if (!/^[\w.-]{1,249}$/.test(name) || name === "__cluster_metadata")
    throw invalidZnode(path, "KRaft allows no such name");
  const moving = [...Object.values(data.adding_replicas), ...Object.values(data.removing_replicas)];
  if (moving.some((ids) => ids.length > 0)) throw openReassignment(`topic ${name} is gaining or losing replicas`);
  const partitions = Object.keys(data.partitions).map((_, index): OldPartition => {
    const replicas = data.partitions[index] ?? [];
    if (replicas.length === 0 || new Set(replicas).size < replicas.length) {
      throw invalidZnode(path, `Partition ${index} has no replicas, or one of them twice`);
    }
    const statePath = `${path}/partitions/${index}/state`;
    const state = jsonAt(znodes, statePath, StateData);
    const isr = state?.isr.filter((id) => replicas.includes(id)) ?? [];
    if (isr.length === 0 && state?.isr.length) throw invalidZnode(statePath, "No broker of its ISR is a replica");
    const epochs = { leaderEpoch: state?.leader_epoch ?? 0, partitionEpoch: znodes.get(statePath)?.version ?? 0 };
    return {
      replicas,
      isr: isr.length > 0 ? isr : replicas,
      ...epochs,
      hadIsr: isr.length > 0,
      hasLostIsr: state?.isr.length === 0,
    };
  });
  // Topics have had ids since Kafka 2.8.
  const id = data.topic_id === ZERO_UUID ? derivedId(clusterId, name, znodes.get(path)?.czxid ?? 0) : data.topic_id;
  return { id, partitions, isMarkedForDeletion };
}
