/** The planner's working copy of a cluster: where each replica is, with the counts that every phase reads. */
import type { Steps } from "../../../../base/slices.ts";
import { hasEqualLanes, lanesOf } from "../../../common/config/machines.ts";
import { type BrokerState, isReassigning, type PartitionState, targetOf } from "../cluster/access.ts";
import type { MoveReason } from "../results.ts";

/** Brokers that share a disk have the same `id`. */
export interface DiskState {
  readonly id: number;
  readonly totalBytes: number;
  readonly usedBytes: number;
}

export interface PlanBroker extends BrokerState {
  readonly disk: DiskState | null;
  /** It has not reported its directories: its disk may be full, or it may have just died. */
  readonly isSilent?: boolean;
}

export interface PlanPartition extends PartitionState {
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** Only a drain or a new replication factor moves it. */
  readonly isPinned?: boolean;
}

export interface Snapshot {
  readonly brokers: readonly PlanBroker[];
  readonly partitions: readonly PlanPartition[];
}

export interface PlanOptions {
  /** False: only the partitions that `evacuate` and `factors` force to move are changed. */
  readonly balance: boolean;
  readonly evacuate: readonly number[];
  /** The wanted replication factor, by topic. */
  readonly factors: ReadonlyMap<string, number>;
  /** With a lower factor, this broker keeps its replicas that are in sync. */
  readonly keptBroker?: number | undefined;
  /** Replicas move off a disk that is fuller. */
  readonly diskPercentMax: number;
}

export interface Node {
  readonly id: number;
  readonly index: number;
  readonly broker: PlanBroker;
  /** Indexes of the distinct names, which compare faster. */
  readonly rack: number;
  readonly machine: number;
  /** See `lanesOf`. */
  readonly lane: number;
  readonly disk: { readonly totalBytes: number; usedBytes: number } | null;
  /** False if only a replica names it. Its rack and machine are then unknown. */
  readonly isRegistered: boolean;
  readonly isLeaving: boolean;
  /** It can take replicas: live, not cordoned and not leaving. */
  readonly isOpen: boolean;
}

export interface Topic {
  readonly name: string;
  readonly parts: Part[];
}

export interface Part {
  readonly state: PlanPartition;
  readonly topic: Topic;
  readonly bytes: number;
  /** Of each replica: its size plus what is written to it in `TRAFFIC_SECONDS`. */
  readonly load: number;
  readonly original: readonly Node[];
  /** The first is the preferred leader. */
  replicas: Node[];
  /** The optional phases may change it. */
  isMovable: boolean;
  /** Of its first change. */
  reason: MoveReason | null;
}

/** A smaller topic is counted on demand: arrays for 100,000 of them would take longer to fill. */
const COUNTED_PARTITIONS_MIN = 9;

/** How many replicas, or leaderships, each node has: in total and by topic. */
export class Tally {
  readonly totals: Int32Array;
  readonly #byTopic = new Map<Topic, Int32Array>();
  readonly #holders: (part: Part) => readonly Node[];

  constructor(nodes: number, holders: (part: Part) => readonly Node[]) {
    this.totals = new Int32Array(nodes);
    this.#holders = holders;
  }

  *count(topics: readonly Topic[]): Steps {
    for (const topic of topics) {
      if (topic.parts.length >= COUNTED_PARTITIONS_MIN) this.#byTopic.set(topic, new Int32Array(this.totals.length));
      for (const part of topic.parts) {
        for (const node of this.#holders(part)) this.add(topic, node, 1);
        yield;
      }
    }
  }

  add(topic: Topic, { index }: Node, count: number): void {
    (this.totals[index] as number) += count;
    const counts = this.#byTopic.get(topic);
    if (counts !== undefined) (counts[index] as number) += count;
  }

  total({ index }: Node): number {
    return this.totals[index] as number;
  }

  of(topic: Topic, node: Node): number {
    if (topic.parts.length >= COUNTED_PARTITIONS_MIN) return this.#byTopic.get(topic)?.[node.index] as number;
    let count = 0;
    for (const part of topic.parts) if (this.#holders(part).includes(node)) count++;
    return count;
  }

  /** A copy, by node index. */
  ofAll(topic: Topic): Int32Array {
    const known = this.#byTopic.get(topic);
    if (known !== undefined) return known.slice();
    const counts = new Int32Array(this.totals.length);
    for (const part of topic.parts) for (const { index } of this.#holders(part)) (counts[index] as number)++;
    return counts;
  }
}

/** Two replicas on one machine outweigh any number in one rack. */
export const SHARED_HOST = 1_000;
/** A disk takes optional moves up to this far below the limit, so that it does not have to give them back. */
export const DISK_MARGIN_PERCENT = 5;
/** The limit for moves that must happen. */
const DISK_PERCENT_FULL = 95;
const TRAFFIC_SECONDS = 600;

/** What it costs to have a replica on `node`, beside the replicas other than `without`. */
export function overlap(replicas: readonly Node[], node: Node, without: Node | null): number {
  let cost = 0;
  for (const other of replicas) {
    if (other === without) continue;
    if (other.machine === node.machine) cost += SHARED_HOST;
    if (other.rack === node.rack) cost++;
  }
  return cost;
}

/** How many of the replicas are in another lane than `node`. */
export function outsideLane(replicas: readonly Node[], { lane }: Node): number {
  let count = 0;
  for (const other of replicas) if (other.lane !== lane) count++;
  return count;
}

export class Layout {
  /** Whether some machine has several brokers. */
  readonly hasLanes: boolean;
  /** Whether the machines have equal numbers of open brokers. */
  readonly hasEqualLanes: boolean;
  readonly options: PlanOptions;
  /** By id. Includes brokers that are only named by a replica. */
  readonly nodes: readonly Node[];
  readonly open: readonly Node[];
  readonly topics: readonly Topic[];
  readonly parts: readonly Part[];
  readonly replicas: Tally;
  /** By node index. */
  readonly loads: Float64Array;
  /** The open nodes, by rack. */
  readonly #racks: (readonly Node[])[];

  static *of(snapshot: Snapshot, options: PlanOptions): Steps<Layout> {
    const brokers = new Map(snapshot.brokers.map((broker) => [broker.id, broker]));
    for (const { replicas } of snapshot.partitions) {
      for (const id of replicas) {
        if (!brokers.has(id))
          brokers.set(id, { id, rack: null, host: "unknown", machine: id, isLive: false, disk: null });
      }
      yield;
    }
    const nodes = nodesOf([...brokers.values()], snapshot, options);
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const topics = new Map<string, Topic>();
    const parts: Part[] = [];
    for (const state of snapshot.partitions) {
      const topic = topics.getOrInsertComputed(state.topic, (name) => ({ name, parts: [] }));
      const original = targetOf(state).map((id) => byId.get(id) as Node);
      // The controller rejects a target that has a cordoned broker, even one that keeps its replica.
      const isFree = !isReassigning(state) && state.leader >= 0 && original.every(({ isOpen }) => isOpen);
      const part = {
        state,
        topic,
        bytes: state.bytes,
        load: state.bytes + state.bytesPerSecond * TRAFFIC_SECONDS,
        original,
        replicas: [...original],
        isMovable: options.balance && isFree && state.isPinned !== true,
        reason: null,
      };
      topic.parts.push(part);
      parts.push(part);
      yield;
    }
    const layout = new Layout(options, nodes, [...topics.values()], parts);
    yield* layout.replicas.count(layout.topics);
    for (const part of parts) {
      for (const { index } of part.replicas) (layout.loads[index] as number) += part.load;
      yield;
    }
    return layout;
  }

  private constructor(options: PlanOptions, nodes: readonly Node[], topics: readonly Topic[], parts: readonly Part[]) {
    this.options = options;
    this.nodes = nodes;
    this.hasLanes = nodes.some(({ lane }) => lane > 0);
    this.open = nodes.filter(({ isOpen }) => isOpen);
    this.hasEqualLanes = hasEqualLanes(this.open);
    this.#racks = [...Map.groupBy(this.open, ({ rack }) => rack).values()];
    this.topics = topics;
    this.parts = parts;
    this.replicas = new Tally(nodes.length, ({ replicas }) => replicas);
    this.loads = new Float64Array(nodes.length);
  }

  load({ index }: Node): number {
    return this.loads[index] as number;
  }

  /**
   * The sets of open nodes between which the replicas of these partitions can move. Where each partition has one
   * replica in every rack, which is the usual case, none can leave its rack.
   */
  *domains(parts: readonly Part[]): Steps<(readonly Node[])[]> {
    for (const { replicas, isMovable } of parts) {
      if (!isMovable) continue;
      const isInOwnRack = (node: Node): boolean => overlap(replicas, node, node) === 0;
      if (replicas.length !== this.#racks.length || !replicas.every(isInOwnRack)) return [this.open];
      yield;
    }
    return this.#racks;
  }

  hasRoom({ bytes }: Part, from: Node | null, { disk }: Node, isRequired: boolean): boolean {
    if (disk === null) return true;
    if (disk === from?.disk || (isRequired && bytes === 0)) return disk.totalBytes - disk.usedBytes >= 2 * bytes;
    const percent = isRequired ? DISK_PERCENT_FULL : this.options.diskPercentMax - DISK_MARGIN_PERCENT;
    return disk.usedBytes + bytes <= (disk.totalBytes * percent) / 100;
  }

  /** Whether an optional phase may move this replica. Without `balance`, only if that copies nothing more. */
  canMove(part: Part, from: Node, to: Node): boolean {
    const { replicas, original } = part;
    if (replicas.includes(to) || overlap(replicas, to, from) > overlap(replicas, from, from)) return false;
    if (!this.options.balance && original.includes(from) && !original.includes(to)) return false;
    return this.hasRoom(part, from, to, false);
  }

  /** A null `from` adds a replica, and a null `to` removes one. */
  move(part: Part, from: Node | null, to: Node | null, reason: MoveReason): void {
    const index = from === null ? part.replicas.length : part.replicas.indexOf(from);
    if (to === null) part.replicas.splice(index, 1);
    else part.replicas[index] = to;
    if (from !== null) this.#count(part, from, -1);
    if (to !== null) this.#count(part, to, 1);
    part.reason ??= reason;
  }

  #count(part: Part, node: Node, sign: 1 | -1): void {
    this.replicas.add(part.topic, node, sign);
    (this.loads[node.index] as number) += sign * part.load;
    if (node.disk !== null) node.disk.usedBytes += sign * part.bytes;
  }
}

function nodesOf(brokers: readonly PlanBroker[], snapshot: Snapshot, { evacuate }: PlanOptions): Node[] {
  const racks = brokers.map(({ rack }) => rack);
  const lanes = lanesOf(brokers);
  const disks = new Map(brokers.flatMap(({ disk }) => (disk === null ? [] : [[disk.id, { ...disk }] as const])));
  return brokers
    .toSorted((a, b) => a.id - b.id)
    .map((broker, index) => {
      const isLeaving = evacuate.includes(broker.id);
      return {
        id: broker.id,
        index,
        broker,
        rack: racks.indexOf(broker.rack),
        machine: broker.machine,
        lane: lanes.get(broker.id) as number,
        disk: disks.get(broker.disk?.id ?? -1) ?? null,
        isRegistered: snapshot.brokers.includes(broker),
        isLeaving,
        isOpen: broker.isLive && broker.isCordoned !== true && !isLeaving,
      };
    });
}

/** The movable partitions of each node. Those that the plan has already put there come last. */
export type Holdings = Map<Node, Part[]>;

export function* holdingsOf(parts: readonly Part[], holders: (part: Part) => readonly Node[]): Steps<Holdings> {
  const holdings: Holdings = new Map();
  const arrived: [Node, Part][] = [];
  for (const part of parts) {
    for (const node of part.isMovable ? holders(part) : []) {
      if (part.reason === null || part.original.includes(node)) heldBy(holdings, node).push(part);
      else arrived.push([node, part]);
    }
    yield;
  }
  for (const [node, part] of arrived) heldBy(holdings, node).push(part);
  return holdings;
}

export function heldBy(holdings: Holdings, node: Node): Part[] {
  return holdings.get(node) ?? holdings.getOrInsert(node, []);
}

export function handOver(holdings: Holdings, part: Part, from: Node, to: Node): void {
  const held = heldBy(holdings, from);
  held.splice(held.lastIndexOf(part), 1);
  heldBy(holdings, to).push(part);
}

/** The first of the items that no other precedes. */
export function best<Item>(items: Iterable<Item>, compare: (a: Item, b: Item) => number): Item | undefined {
  let found: Item | undefined;
  for (const item of items) if (found === undefined || compare(item, found) < 0) found = item;
  return found;
}
