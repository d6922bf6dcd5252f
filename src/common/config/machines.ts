/**
 * Which nodes share a machine, and with it a clock, a network link, the power and perhaps a disk. `machinesOf` is the one
 * definition. The ids of further nodes are allocated here too: in a cluster of `odradek init`, a member's *further*
 * nodes have the key and the file of its first node, and beside node 2 run 1002, 2002 and so on.
 */
import { isLoopback } from "./endpoints.ts";

export const NODES_SETTING = "odradek.nodes";
export const NODE_INDEX_SETTING = "odradek.node.index";
export const NODES_PER_MACHINE_MAX = 16;
const ID_STRIDE = 1_000;

export interface RegisteredNode {
  readonly id: number;
  /** The hosts that it advertises. */
  readonly hosts: readonly string[];
  /** The name that it has registered. Apache Kafka and releases up to 1.0.0-rc.3 register none. */
  readonly machine?: string | undefined;
}

/** Returns a node's machine, as the lowest node id on it. An unknown node has a machine of its own. */
export type MachineOf = (nodeId: number) => number;

/** A node with the result of `MachineOf`. Without one, it has a machine of its own. */
interface PlacedNode {
  readonly id: number;
  readonly machine?: number | undefined;
}

/** The first node has the index 0. */
export const nodeIdAt = (firstId: number, index: number): number => firstId + index * ID_STRIDE;

/** Null unless `id` is that of the first node, or of one beside it. */
export function indexBeside(firstId: number, id: number): number | null {
  const index = (id - firstId) / ID_STRIDE;
  return Number.isInteger(index) && index >= 0 && index < NODES_PER_MACHINE_MAX ? index : null;
}

/** The first node, and those of `ids` that share its key and its service. */
export const idsOfMember = (firstId: number, ids: Iterable<number>): number[] => [
  firstId,
  ...[...ids].filter((id) => indexBeside(firstId, id)).sort((a, b) => a - b),
];

/** The default name of a machine. A loopback address says nothing if the node has another one. */
export function machineNameAt(hosts: readonly string[]): string {
  const names = hosts.map((host) => host.toLowerCase().replace(/^(localhost|::1)$/, "127.0.0.1"));
  const remote = names.filter((host) => !isLoopback(host));
  return [...new Set(remote.length > 0 ? remote : names)].sort().join(",");
}

/**
 * A node that has registered no machine shares that of a node with the same hosts, so the answer stays the same during
 * an upgrade. A cluster on a single loopback address is for trying failures out, so each of its nodes stands for a
 * machine, with its further nodes.
 */
export function machinesOf(nodes: readonly RegisteredNode[]): MachineOf {
  const registered = new Map(nodes.flatMap(({ hosts, machine }) => (machine ? [[machineNameAt(hosts), machine]] : [])));
  const named = nodes.map(({ id, hosts, machine }) => {
    const byHosts = machineNameAt(hosts);
    return { id, name: machine ?? registered.get(byHosts) ?? (byHosts || `node ${id}`) };
  });
  const isTrial = new Set(named.map(({ name }) => name).filter(isLoopback)).size === 1;
  const groups = Map.groupBy(named, ({ id, name }) => (isTrial && isLoopback(name) ? id % ID_STRIDE : name));
  const machines = new Map<number, number>();
  for (const group of groups.values()) {
    const lowest = Math.min(...group.map(({ id }) => id));
    for (const { id } of group) machines.set(id, lowest);
  }
  return (id) => machines.get(id) ?? id;
}

export const byMachine = <Node extends PlacedNode>(nodes: readonly Node[]): Node[][] => [
  ...Map.groupBy(nodes, ({ id, machine }) => machine ?? id).values(),
];

/** By id: a broker's place among those of its machine. Brokers with the same place form a *lane*. */
export function lanesOf(brokers: readonly PlacedNode[]): Map<number, number> {
  const machines = byMachine(brokers.toSorted((a, b) => a.id - b.id));
  // With one machine there is nothing to pair.
  return new Map(machines.flatMap((own) => own.map(({ id }, at) => [id, machines.length > 1 ? at : 0])));
}

/** Whether all machines have equally many brokers. Otherwise keeping to lanes would overload the longer ones. */
export const hasEqualLanes = (brokers: readonly PlacedNode[]): boolean =>
  new Set(byMachine(brokers).map(({ length }) => length)).size === 1;
