/**
 * The faults of brokers, their log directories and links, as reported and as the controller records them (ADR 46).
 * A record is a cluster-wide setting, which Apache Kafka stores and ignores. It counts only for the broker epoch in it.
 */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { BROKER_HEALTH_PREFIX, LEADER_PINS_PREFIX } from "../config/rows/own.ts";
import {
  type BrokerRegistration,
  configOf,
  type MetadataImage,
  MIGRATING_DIRECTORY,
  type PartitionRegistration,
  UNASSIGNED_DIRECTORY,
} from "./image.ts";
import { countIndependent } from "./machines.ts";
import { type MetadataRecord, record } from "./records/record.ts";

export type DiskFault = "slow" | "stalled" | "full";
/** "recovering": the fault has ended, and the hold-off after it has not. */
export type DirectoryState = DiskFault | "recovering";
export type LinkState = "unreachable" | "recovering";
export type NodeState = "silent" | "slow" | "recovering";

/** Only what is not healthy is listed. */
export interface BrokerHealth {
  /** By directory id. */
  readonly directories: Readonly<Record<string, DirectoryState>>;
  /** The broker's links to the leaders that it follows, by their id. */
  readonly links: Readonly<Record<string, LinkState>>;
  /** The controller's verdict on the broker as a whole, from the reports of its peers. Only in a record. */
  readonly node?: NodeState | undefined;
}

export interface HealthReport extends BrokerHealth {
  /** The ids of the directories with recent late writes. */
  readonly strained: readonly string[];
  /** How the other brokers respond to this one, by their id. */
  readonly peers?: Readonly<Record<string, NodeState>> | undefined;
}

interface RecordedHealth extends BrokerHealth {
  readonly epoch: number;
}

type Replicas = Pick<PartitionRegistration, "replicas" | "directories">;

/** Stands for a missing report or record, and is compared by identity. */
export const allWell: HealthReport = { directories: {}, links: {}, strained: [] };

export const isDiskFault = (state: string | undefined): state is DiskFault =>
  state === "slow" || state === "stalled" || state === "full";

export const isNodeFault = (state: NodeState | undefined): boolean => state === "silent" || state === "slow";

/** Each follows "Broker N". */
export const nodeStateTexts: Readonly<Record<NodeState, string>> = {
  silent: "is silent: most other brokers get no response from it",
  slow: "is slow: most other brokers often wait more than half a second for its response",
  recovering: "was silent or slow, and must stay healthy for a while before it rejoins the ISRs",
};

const nodeStates: readonly NodeState[] = ["silent", "slow", "recovering"];

/**
 * Whether enough replicas stay in sync if a silent or slow one leaves early. A replica that leaves a sufficient ISR
 * does not become an eligible leader replica, so with only one machine left, a single failure could lose committed
 * records.
 */
export const sufficesAfterEarlyLeave = (image: MetadataImage, isr: readonly number[], minInsync: number): boolean =>
  isr.length >= minInsync && countIndependent(image, isr) >= 2;

/** Leaves out what it does not understand: the text may come from a later release, or from an operator. */
export function parseHealth(text: string): HealthReport & RecordedHealth {
  let fields: Record<string, unknown> = {};
  try {
    fields = Object(JSON.parse(text));
  } catch {
    // It reports nothing.
  }
  const { epoch, directories, links, strained, node, peers } = fields;
  return {
    epoch: typeof epoch === "number" ? epoch : -1,
    directories: statesIn(directories, /^[\w-]{22}$/, ["slow", "stalled", "full", "recovering"]),
    links: statesIn(links, /^\d{1,10}$/, ["unreachable", "recovering"]),
    strained: Array.isArray(strained) ? strained.filter((id) => typeof id === "string") : [],
    node: nodeStates.find((state) => state === node),
    peers: peers === undefined ? undefined : statesIn(peers, /^\d{1,10}$/, nodeStates),
  };
}

function statesIn<State>(value: unknown, key: RegExp, known: readonly State[]): Record<string, State> {
  const entries = Object.entries<State>(Object(value));
  return Object.fromEntries(entries.filter(([name, state]) => key.test(name) && known.includes(state)));
}

export const isHealthSetting = (name: string): boolean =>
  name.startsWith(BROKER_HEALTH_PREFIX) && !name.startsWith(LEADER_PINS_PREFIX);

const noRecords: ReadonlyMap<number, RecordedHealth> = new Map();
const parsed = new WeakMap<ReadonlyMap<string, string>, ReadonlyMap<number, RecordedHealth>>();

/** By broker id, outdated ones included. Images without a record share one map, so callers can compare identity. */
export function healthRecordsIn(image: MetadataImage): ReadonlyMap<number, RecordedHealth> {
  const settings = configOf(image, configResourceTypes.broker, "");
  let records = parsed.get(settings);
  if (records === undefined) {
    const entries = [...settings]
      .filter(([name]) => isHealthSetting(name))
      .map(([name, text]) => [Number(name.slice(BROKER_HEALTH_PREFIX.length)), parseHealth(text)] as const);
    records = entries.length === 0 ? noRecords : new Map(entries);
    parsed.set(settings, records);
  }
  return records;
}

/** What is recorded of the broker's current registration. */
export function healthOf(image: MetadataImage, brokerId: number): BrokerHealth {
  const recorded = healthRecordsIn(image).get(brokerId);
  return recorded !== undefined && recorded.epoch === image.brokers.get(brokerId)?.epoch ? recorded : allWell;
}

/** Whether a running broker is recorded with a slow or stalled disk. */
export function hasLateDisk(image: MetadataImage): boolean {
  return [...healthRecordsIn(image).keys()].some(
    (id) =>
      image.brokers.get(id)?.fenced === false &&
      Object.values(healthOf(image, id).directories).some((state) => state === "slow" || state === "stalled"),
  );
}

/** The record that stores the broker's health, or none if the image has it already. */
export function healthRecords(
  image: MetadataImage,
  { id, epoch }: Pick<BrokerRegistration, "id" | "epoch">,
  { directories, links, node }: BrokerHealth,
): MetadataRecord[] {
  const name = `${BROKER_HEALTH_PREFIX}${id}`;
  const isWell = Object.keys(directories).length + Object.keys(links).length === 0 && node === undefined;
  const value = isWell ? null : JSON.stringify({ epoch, directories, links, node });
  if (value === (configOf(image, configResourceTypes.broker, "").get(name) ?? null)) return [];
  return [record("ConfigRecord", { resourceType: configResourceTypes.broker, resourceName: "", name, value })];
}

/**
 * Which of `ids`, the ids of some directories of the broker, holds its replica. A replica whose directory the metadata
 * does not name is in one of them only if they are all that the broker has.
 */
export function directoryAmong(
  ids: readonly string[],
  image: MetadataImage,
  { replicas, directories }: Replicas,
  brokerId: number,
): string | undefined {
  if (ids.length === 0) return undefined;
  const directory = directories[replicas.indexOf(brokerId)] ?? MIGRATING_DIRECTORY;
  if (directory !== MIGRATING_DIRECTORY && directory !== UNASSIGNED_DIRECTORY)
    return ids.find((id) => id === directory);
  return image.brokers.get(brokerId)?.directories.every((id) => ids.includes(id)) ? ids[0] : undefined;
}

/** The state of the directory that holds the broker's replica; undefined if it is healthy. */
export function replicaState(
  image: MetadataImage,
  partition: Replicas,
  brokerId: number,
  { directories }: BrokerHealth = healthOf(image, brokerId),
): DirectoryState | undefined {
  const id = directoryAmong(Object.keys(directories), image, partition, brokerId);
  return id === undefined ? undefined : directories[id];
}

/**
 * Whether the follower may not join the ISR. That is so only while the partition can do without it: enough members of
 * the ISR are in a better state than it is.
 */
export function isKeptOutOfIsr(
  image: MetadataImage,
  partition: Replicas & Pick<PartitionRegistration, "isr">,
  brokerId: number,
  minInsync: number,
): boolean {
  if (healthOf(image, brokerId).node !== undefined) {
    const healthy = partition.isr.filter(
      (id) => !isNodeFault(healthOf(image, id).node) && !isDiskFault(replicaState(image, partition, id)),
    );
    if (sufficesAfterEarlyLeave(image, healthy, minInsync)) return true;
  }
  const own = replicaState(image, partition, brokerId);
  if (own === undefined) return false;
  const isBetter = (id: number): boolean => {
    const state = replicaState(image, partition, id);
    return state === undefined || (state === "recovering" && own !== "recovering");
  };
  return partition.isr.filter(isBetter).length >= minInsync;
}

/** Whether the replica should lead only if no other can: its broker, its disk or a link has or just had a fault. */
export function isPoorLeader(image: MetadataImage, partition: Replicas, brokerId: number): boolean {
  if (healthRecordsIn(image).size === 0) return false;
  if ((healthOf(image, brokerId).node ?? replicaState(image, partition, brokerId)) !== undefined) return true;
  return partition.replicas.some(
    (id) => image.brokers.get(id)?.fenced === false && healthOf(image, id).links[brokerId] !== undefined,
  );
}
