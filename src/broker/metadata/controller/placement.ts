/**
 * Places the replicas of new partitions. It stripes over racks, and over the brokers in each rack, from random starting
 * points, so that leaders and replicas spread evenly. Unfenced brokers are preferred, and a partition's first replica
 * is always unfenced. As Kafka's StripedReplicaPlacer, which then leaves replicas that share a machine; here they are
 * separated, and kept in their leader's lane.
 */
import type { Random as AnyRandom } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { byMachine, hasEqualLanes, lanesOf } from "../../../common/config/machines.ts";
import type { MetadataImage } from "../image.ts";
import { machinesIn } from "../machines.ts";
import { type ControllerState, hasUncordonedDirectory } from "./state.ts";

type Random = Pick<AnyRandom, "below">;

export interface UsableBroker {
  readonly id: number;
  readonly rack: string | null;
  readonly fenced: boolean;
  readonly machine?: number;
}

/** Registered, not in controlled shutdown, and with a log directory that takes new replicas. */
export function usableBrokers({ image, heartbeats }: Pick<ControllerState, "image" | "heartbeats">): UsableBroker[] {
  const shuttingDown = (id: number) => heartbeats.controlledShutdownOffset(id) >= 0;
  return [...registeredBrokers(image)].filter(({ id }) => !shuttingDown(id));
}

function* registeredBrokers(image: MetadataImage): Generator<UsableBroker> {
  for (const broker of image.brokers.values()) {
    const { id, rack, fenced } = broker;
    if (hasUncordonedDirectory(broker)) yield { id, rack, fenced, machine: machinesIn(image)(id) };
  }
}

/**
 * The replicas of each new partition.
 * @throws KafkaError INVALID_REPLICATION_FACTOR
 */
export function placeReplicas(
  brokers: readonly UsableBroker[],
  partitions: number,
  replicationFactor: number,
  random: Random,
): number[][] {
  const unfenced = brokers.filter(({ fenced }) => !fenced).length;
  if (replicationFactor <= 0) {
    reject(`Invalid replication factor ${replicationFactor}: the replication factor must be positive.`);
  }
  if (unfenced === 0) reject("All brokers are currently fenced, or have all their log directories cordoned.");
  if (replicationFactor > brokers.length) {
    reject(
      `The target replication factor of ${replicationFactor} cannot be reached because only ${brokers.length} ` +
        "broker(s) are registered or some brokers have all their log directories cordoned.",
    );
  }
  const racks = new Racks(brokers, unfenced, random);
  const placed = Array.from({ length: partitions }, () => racks.place(replicationFactor));
  const machines = byMachine(brokers).length;
  return machines === 1 || machines === brokers.length ? placed : inLanes(separateMachines(placed, brokers), brokers);
}

/** Moves each follower to its machine's broker in the leader's lane, so that fewer pairs of brokers talk. */
function inLanes(placed: number[][], brokers: readonly UsableBroker[]): number[][] {
  const unfenced = brokers.filter(({ fenced }) => !fenced);
  if (!hasEqualLanes(unfenced)) return placed;
  const [lanes, byId] = [lanesOf(unfenced), new Map(brokers.map((broker) => [broker.id, broker]))];
  const byPlace = new Map(unfenced.map((broker) => [`${broker.machine} ${lanes.get(broker.id)}`, broker]));
  for (const replicas of placed) {
    const lane = lanes.get(replicas[0] as number);
    for (const [at, id] of replicas.entries()) {
      const { machine, rack } = byId.get(id) as UsableBroker;
      const better = byPlace.get(`${machine} ${lane}`);
      if (better !== undefined && better.rack === rack && !replicas.includes(better.id)) replicas[at] = better.id;
    }
  }
  return placed;
}

/** Replaces each follower that shares a machine with another replica, if some machine has fewer of the replicas. */
function separateMachines(placed: readonly number[][], brokers: readonly UsableBroker[]): number[][] {
  const byId = new Map(brokers.map((broker) => [broker.id, { ...broker, replicas: 0 }]));
  const assignments = placed.map((ids) => ids.flatMap((id) => byId.get(id) ?? []));
  for (const broker of assignments.flat()) broker.replicas++;
  for (const replicas of assignments) {
    for (const [index, current] of replicas.entries()) {
      const others = replicas.filter((each) => each !== current);
      const sharing = (key: "machine" | "rack", broker: UsableBroker): number =>
        others.filter((each) => each[key] === broker[key]).length;
      const shared = sharing("machine", current);
      if (index === 0 || shared === 0) continue;
      const [better] = [...byId.values()]
        .filter((each) => !replicas.includes(each) && sharing("machine", each) < shared)
        .sort(
          (a, b) =>
            sharing("machine", a) - sharing("machine", b) ||
            sharing("rack", a) - sharing("rack", b) ||
            Number(a.fenced) - Number(b.fenced) ||
            a.replicas - b.replicas,
        );
      if (better === undefined) continue;
      current.replicas--;
      better.replicas++;
      replicas[index] = better;
    }
  }
  return assignments.map((replicas) => replicas.map(({ id }) => id));
}

function reject(message: string): never {
  throw new KafkaError("INVALID_REPLICATION_FACTOR", message);
}

/** The fenced or unfenced brokers of one rack. Each partition (epoch) starts one broker further on. */
class BrokerRing {
  private readonly ids: number[];
  private offset: number;
  private index = 0;
  private epoch = 0;

  constructor(ids: readonly number[], random: Random) {
    this.ids = ids.toSorted((a, b) => a - b);
    this.offset = ids.length === 0 ? 0 : random.below(ids.length);
  }

  /** The next broker for this partition, or -1 after all have been returned. */
  next(epoch: number): number {
    if (this.ids.length === 0) return -1;
    if (this.epoch !== epoch) {
      this.epoch = epoch;
      this.index = 0;
      this.offset = (this.offset + 1) % this.ids.length;
    }
    if (this.index >= this.ids.length) return -1;
    return this.ids[(this.index++ + this.offset) % this.ids.length] as number;
  }

  shuffle(random: Random): void {
    shuffle(this.ids, random);
  }
}

interface Rack {
  readonly unfenced: BrokerRing;
  readonly fenced: BrokerRing;
}

class Racks {
  private readonly racks: readonly Rack[];
  /** Indexes into `racks`, in visiting order. */
  private readonly order: number[];
  private readonly unfenced: number;
  private readonly random: Random;
  private epoch = 0;
  private offset: number;

  constructor(brokers: readonly UsableBroker[], unfenced: number, random: Random) {
    // Brokers without a rack form their own rack, which sorts first.
    const names = [...new Set(brokers.map(({ rack }) => rack))].sort((a, b) => {
      if (a === null || b === null) return a === b ? 0 : a === null ? -1 : 1;
      return a < b ? -1 : a > b ? 1 : 0;
    });
    const ring = (rack: string | null, fenced: boolean) => {
      const members = brokers.filter((broker) => broker.rack === rack && broker.fenced === fenced);
      return new BrokerRing(
        members.map(({ id }) => id),
        random,
      );
    };
    this.racks = names.map((name) => ({ fenced: ring(name, true), unfenced: ring(name, false) }));
    this.order = this.racks.map((_, index) => index);
    this.unfenced = unfenced;
    this.random = random;
    this.offset = random.below(this.racks.length);
  }

  place(replicationFactor: number): number[] {
    this.shuffleAfterFullRound();
    if (this.offset === this.racks.length) this.offset = 0;
    let leaderRack = this.offset;
    let leader = this.rack(leaderRack).unfenced.next(this.epoch);
    while (leader < 0) {
      leaderRack = (leaderRack + 1) % this.racks.length;
      leader = this.rack(leaderRack).unfenced.next(this.epoch);
    }
    const replicas = [leader, ...this.followers(replicationFactor - 1, leaderRack)];
    this.epoch++;
    this.offset++;
    return replicas;
  }

  /** Takes one broker from each rack in turn, and skips the leader's rack in the first round. */
  private followers(count: number, leaderRack: number): number[] {
    const replicas: number[] = [];
    let skip = leaderRack;
    for (let rack = this.offset; replicas.length < count; rack = (rack + 1) % this.racks.length) {
      if (rack === skip) {
        skip = -1;
        continue;
      }
      const { unfenced, fenced } = this.rack(rack);
      let broker = unfenced.next(this.epoch);
      if (broker < 0) broker = fenced.next(this.epoch);
      if (broker >= 0) replicas.push(broker);
    }
    return replicas;
  }

  /** Assignments would repeat after as many partitions as there are unfenced brokers. */
  private shuffleAfterFullRound(): void {
    if (this.epoch !== this.unfenced || this.unfenced <= 1) return;
    // Only the visiting order is shuffled, not `racks` itself.
    shuffle(this.order, this.random);
    for (const { unfenced, fenced } of this.racks) {
      fenced.shuffle(this.random);
      unfenced.shuffle(this.random);
    }
    this.epoch = 0;
  }

  private rack(index: number): Rack {
    return this.racks[this.order[index] as number] as Rack;
  }
}

function shuffle<Item>(items: Item[], random: Random): void {
  for (let last = items.length - 1; last > 0; last--) {
    const other = random.below(last + 1);
    [items[last], items[other]] = [items[other] as Item, items[last] as Item];
  }
}
