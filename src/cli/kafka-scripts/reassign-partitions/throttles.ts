/** The broker and topic configs that throttle a reassignment. */

import { plural } from "../../../../base/text.ts";
import { code } from "../../../../protocol/errors.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/generated/incremental-alter-configs.ts";
import {
  DIRECTORY_RATE,
  REPLICATION_RATES,
  THROTTLE_RATES,
  THROTTLED_REPLICAS,
} from "../../../broker/config/throttle-names.ts";
import { askAny, describeCluster } from "../../../client/admin/cluster.ts";
import { alterConfigs, type ConfigChanges } from "../../../client/admin/configs.ts";
import type { Reassignment } from "../../../client/admin/replicas.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { checkTopic } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { configChange } from "../../../services/balancer/cluster/configs.ts";
import type { ToolContext } from "../../frame/context.ts";
import { inIdOrder, inNameOrder } from "../common/java.ts";
import type { Assignment, Plan } from "./plan.ts";

interface Copy extends TopicPartition {
  readonly sources: readonly number[];
  readonly destinations: readonly number[];
}

interface Change {
  readonly ongoing: readonly Reassignment[];
  readonly current: readonly Assignment[];
  readonly wanted: readonly Assignment[];
}

const [LEADER_REPLICAS, FOLLOWER_REPLICAS] = THROTTLED_REPLICAS;

async function alterBrokers(client: Client, ids: Iterable<number>, changes: ConfigChanges): Promise<void> {
  await Promise.all([...new Set(ids)].map((id) => alterConfigs(client, "broker", `${id}`, changes)));
}

/** Covers the reassignments in progress too, because the configs of a topic are replaced. */
export async function throttleReplication(
  client: Client,
  { ongoing, current, wanted }: Change,
  rate: bigint,
): Promise<void> {
  const copies = new Map<string, Copy>(
    current.map((each) => [partitionName(each), { ...each, sources: each.replicas, destinations: [] }]),
  );
  for (const each of ongoing) {
    const sources = each.replicas.filter((id) => !each.addingReplicas.includes(id));
    copies.set(partitionName(each), { ...each, sources, destinations: each.addingReplicas });
  }
  for (const each of wanted) {
    const { sources } = copies.get(partitionName(each)) as Copy;
    copies.set(partitionName(each), {
      ...each,
      sources,
      destinations: each.replicas.filter((id) => !sources.includes(id)),
    });
  }
  const altered = [...Map.groupBy(copies.values(), ({ topic }) => topic)].map(([topic, own]) => {
    const list = (side: "sources" | "destinations") =>
      own
        .flatMap((copy) => copy[side].map((id) => `${copy.partition}:${id}`))
        .sort()
        .join(",");
    return alterConfigs(client, "topic", topic, [
      [LEADER_REPLICAS, list("sources")],
      [FOLLOWER_REPLICAS, list("destinations")],
    ]);
  });
  await Promise.all(altered);
  const involved = [...copies.values()].flatMap(({ sources, destinations }) => [...sources, ...destinations]);
  await alterBrokers(
    client,
    involved,
    REPLICATION_RATES.map((name) => [name, `${rate}`]),
  );
}

export function throttleDirectoryMoves(client: Client, { moves }: Plan, rate: bigint): Promise<void> {
  return alterBrokers(
    client,
    moves.map(({ brokerId }) => brokerId),
    [[DIRECTORY_RATE, `${rate}`]],
  );
}

/**
 * Any broker of Odradek removes another's rates, also if that one has died and is not fenced yet. Apache Kafka needs
 * the broker itself. Returns false if the rates stay for that reason.
 */
async function clearRates(client: Client, id: number, isLive: boolean): Promise<boolean> {
  const removals = THROTTLE_RATES.map((name) => [name, null] as const);
  const resources = [configChange("broker", `${id}`, removals)];
  const { responses } = await askAny(client, IncrementalAlterConfigs, { resources, validateOnly: false });
  if (responses.some(({ errorCode }) => errorCode === code("INVALID_REQUEST"))) {
    if (isLive) await alterConfigs(client, "broker", `${id}`, removals);
    return isLive;
  }
  for (const each of responses) checkTopic(each, `${id}`, "AlterConfigs");
  return true;
}

export async function clearThrottles(client: Client, { assignments }: Plan, context: ToolContext): Promise<void> {
  const live = (await describeCluster(client)).nodes.map(({ nodeId }) => nodeId);
  const ids = inIdOrder([...live, ...assignments.flatMap(({ replicas }) => replicas)]);
  context.print(`Clearing broker-level throttles on broker${plural(ids.length)} ${ids}`);
  const cleared = await Promise.all(ids.map((id) => clearRates(client, id, live.includes(id))));
  for (const id of ids.filter((_, index) => !cleared[index])) {
    context.warn(`Broker ${id} is down, and keeps its throttle. When it is back, run this command with --verify.`);
  }
  const topics = inNameOrder([...new Set(assignments.map(({ topic }) => topic))], String);
  context.print(`Clearing topic-level throttles on topic${plural(topics.length)} ${topics}`);
  await Promise.all(
    topics.map((topic) =>
      alterConfigs(client, "topic", topic, [
        [LEADER_REPLICAS, null],
        [FOLLOWER_REPLICAS, null],
      ]),
    ),
  );
}
