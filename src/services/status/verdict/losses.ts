/** Works out what the destruction of each running machine, and of each rack, would stop or lose now. */
import type { Steps } from "../../../../base/slices.ts";
import type { Loss } from "../../../../protocol/own/messages/verdict.ts";
import { voterFaults } from "../../../broker/lifecycle/health/voters.ts";
import { byMachine } from "../../../common/config/machines.ts";
import { majorityOf } from "../../balancer/cluster/quorum.ts";
import { isrShortage } from "../../balancer/isr-shortage.ts";
import { obstaclesAfterLoss } from "./client-rules.ts";
import { include, lostWith, type PartitionSet, stoppedWith } from "./dependents.ts";
import { reportsIn, type StatusFacts } from "./facts.ts";
import { nodesIn } from "./node-states.ts";

export type FailureDomain = Pick<Loss, "nodes" | "rack">;

/** Empty unless there are several racks: a cluster in one rack is not meant to survive its loss. */
export function racksOf({ nodes }: StatusFacts): FailureDomain[] {
  const racks = Map.groupBy(nodes, ({ rack }) => rack);
  racks.delete(null);
  return racks.size < 2 ? [] : Array.from(racks, ([rack, members]) => ({ rack, nodes: members.map(({ id }) => id) }));
}

/** The voters that fetch the metadata log, or that know a new leader from which they have yet to fetch. */
export function workingVoters(facts: StatusFacts): number[] {
  const { voters, progress } = facts.quorum;
  const followsLeader = (id: number): boolean =>
    facts.nodes.some((node) => node.id === id && node.report?.hasController === true);
  const faults = progress === null ? [] : voterFaults(progress);
  const faulty = faults.filter(({ id, state }) => state === "replaced" || !followsLeader(id)).map(({ id }) => id);
  const down = nodesIn(facts, "down");
  return voters.filter((id) => !faulty.includes(id) && !down.includes(id));
}

/** The replicas that stay in the ISR while they fetch a corrupt range again, by their topic. */
function replicasInRepair(facts: StatusFacts): Map<string, { broker: number; partition: number }[]> {
  const replicas = reportsIn(facts).flatMap(({ broker, damaged = [] }) =>
    damaged.filter(({ state }) => state === "repairing").map((each) => ({ ...each, broker })),
  );
  return Map.groupBy(replicas, ({ topic }) => topic);
}

export function* lossesOf(facts: StatusFacts): Steps<Loss[]> {
  const absent = new Set(nodesIn(facts, "down", "fenced"));
  const alive = nodesIn(facts, "up", "fenced", "unreachable");
  const machines = byMachine(facts.nodes).map((own) => ({ nodes: own.map(({ id }) => id), rack: null }));
  const running = machines.filter(({ nodes }) => nodes.some((id) => alive.includes(id)));
  const domains = [...running, ...racksOf(facts)].map((domain) => ({
    ...domain,
    remains: (id: number) => !absent.has(id) && !domain.nodes.includes(id),
    lost: new Map() as PartitionSet,
    stopped: new Map() as PartitionSet,
  }));
  const byNode = new Map(facts.nodes.map(({ id }) => [id, domains.filter(({ nodes }) => nodes.includes(id))]));
  const inRepair = replicasInRepair(facts);
  for (const topic of facts.topics) {
    const corrupt = inRepair.get(topic.name) ?? [];
    for (const [index, partition] of topic.partitions) {
      const { isr, replicas } = partition;
      // Below the minimum ISR nothing is committed, so a replica that has left such an ISR lacks no committed record.
      const holders = isr.length >= Math.min(topic.minIsr, replicas.length) ? isr : replicas;
      const intact = holders.filter((id) => !corrupt.some((each) => each.broker === id && each.partition === index));
      for (const { nodes, remains, lost, stopped } of new Set(replicas.flatMap((id) => byNode.get(id) ?? []))) {
        if (intact.every((id) => nodes.includes(id))) include(lost, topic, index);
        else if (isrShortage(partition, topic.minIsr, remains) !== null) include(stopped, topic, index);
      }
      yield;
    }
  }
  const { voters } = facts.quorum;
  const working = workingVoters(facts);
  const losses: Loss[] = [];
  for (const { nodes, rack, lost, stopped } of domains) {
    const others = (ids: readonly number[]): number => ids.filter((id) => !nodes.includes(id)).length;
    const [loses, stops] = [lostWith(facts, lost), stoppedWith(facts, stopped)];
    if (voters.length > 0 && others(voters) === 0) loses.unshift("the cluster's metadata");
    else if (voters.length > 0 && others(working) < majorityOf(voters.length)) stops.unshift("the metadata quorum");
    if (loses.length + stops.length === 0) stops.push(...obstaclesAfterLoss(facts, nodes).map(({ what }) => what));
    losses.push({ nodes, rack, loses, stops });
    yield;
  }
  return losses;
}

export const costsNothing = ({ loses, stops }: Loss): boolean => loses.length + stops.length === 0;
