/** Clusters for the planner's tests and its benchmark. */
import { atOnce } from "../../../../base/slices.ts";
import { placeReplicas } from "../../../broker/metadata/controller/placement.ts";
import type { PlanBroker, PlanOptions, PlanPartition, Snapshot } from "../planner/layout.ts";
import { planMoves } from "../planner/plan.ts";
import type { Plan } from "../results.ts";

export const balanceOptions: PlanOptions = { balance: true, evacuate: [], factors: new Map(), diskPercentMax: 80 };

export function plan(snapshot: Snapshot, options: Partial<PlanOptions> = {}): Plan {
  return atOnce(planMoves(snapshot, { ...balanceOptions, ...options }));
}

/** With ids from 1. */
export function brokersOf(count: number, own: (id: number) => Partial<PlanBroker> = () => ({})): PlanBroker[] {
  return Array.from({ length: count }, (_, index) => {
    const id = index + 1;
    return { id, rack: null, host: `host-${id}`, machine: id, isLive: true, disk: null, ...own(id) };
  });
}

export function partitionOn(
  topic: string,
  partition: number,
  replicas: readonly number[],
  own: Partial<PlanPartition> = {},
): PlanPartition {
  const state = { replicas, isr: replicas, leader: replicas[0] as number, addingReplicas: [], removingReplicas: [] };
  return { topic, partition, ...state, bytes: 1_000, bytesPerSecond: 0, ...own };
}

/** As the controller places it. */
export function topicOn(
  brokers: readonly PlanBroker[],
  name: string,
  [partitions, factor]: readonly [number, number],
  random: { below(limit: number): number },
  own: () => Partial<PlanPartition> = () => ({}),
): PlanPartition[] {
  const usable = brokers.map(({ id, rack }) => ({ id, rack, fenced: false }));
  return placeReplicas(usable, partitions, factor, random).map((ids, index) => partitionOn(name, index, ids, own()));
}

/** The cluster after the plan has run. */
export function applied({ brokers, partitions }: Snapshot, { moves, brokers: spread }: Plan): Snapshot {
  const targets = new Map(moves.map(({ topic, partition, to }) => [`${topic}-${partition}`, to]));
  const growth = new Map(spread.map(({ id, before, after }) => [id, after.bytes - before.bytes]));
  return {
    brokers: brokers.map((broker) => {
      const { id, disk } = broker;
      return { ...broker, disk: disk && { ...disk, usedBytes: disk.usedBytes + (growth.get(id) ?? 0) } };
    }),
    partitions: partitions.map((each) => {
      const to = targets.get(`${each.topic}-${each.partition}`);
      return to === undefined ? each : { ...each, replicas: to, isr: to, leader: to[0] as number };
    }),
  };
}
