/**
 * The partitions on which a leader acknowledges records before its followers have them (`acks=0` or `acks=1`). Such a
 * partition is *pinned*: the controller replaces its leader only when Apache Kafka's would (ADR 81).
 *
 * A broker's pins are one cluster-wide setting, so a new controller knows them without a word from that broker. Like a
 * health record, it counts only for the broker epoch in it.
 */
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { LEADER_PINS_PREFIX } from "../config/rows/own.ts";
import { type BrokerRegistration, configOf, type MetadataImage } from "./image.ts";
import { type MetadataRecord, record } from "./records/record.ts";

/** A setting has at most 32,767 characters. */
const TEXT_LENGTH_MAX = 30_000;

/** The partitions by topic id. */
type PinnedTopics = Readonly<Record<string, readonly number[] | "all">> | "all";

export interface PinList {
  /** Rises with each change, so that a delayed heartbeat cannot bring back an earlier list. */
  readonly version: number;
  readonly topics: PinnedTopics;
}

interface RecordedPins extends PinList {
  readonly epoch: number;
}

export const hasPins = ({ topics }: PinList): boolean => topics === "all" || Object.keys(topics).length > 0;

/** A list that would not fit a setting pins whole topics instead, and at worst all that the broker leads. */
export function fitted(topics: PinnedTopics): PinnedTopics {
  if (JSON.stringify(topics).length <= TEXT_LENGTH_MAX) return topics;
  const whole = Object.fromEntries(Object.keys(topics).map((id) => [id, "all" as const]));
  return JSON.stringify(whole).length <= TEXT_LENGTH_MAX ? whole : "all";
}

/** What it does not understand counts as pinned, which can delay a failover but loses nothing. */
export function parsePins(text: string): RecordedPins {
  let fields: Record<string, unknown> = {};
  try {
    fields = Object(JSON.parse(text));
  } catch {
    // It has no epoch, so the broker's next heartbeat replaces it.
  }
  const { epoch, version, topics } = fields;
  const entries = Object.entries(Object(topics)).map(([id, each]) => [id, Array.isArray(each) ? each : "all"]);
  return {
    epoch: typeof epoch === "number" ? epoch : -1,
    version: typeof version === "number" ? version : -1,
    topics: typeof topics === "object" && topics !== null ? fitted(Object.fromEntries(entries)) : "all",
  };
}

const parsed = new WeakMap<ReadonlyMap<string, string>, Map<number, RecordedPins>>();

/** What is recorded for the broker's current registration. */
export function pinsOf(image: MetadataImage, brokerId: number): PinList | undefined {
  const settings = configOf(image, configResourceTypes.broker, "");
  const text = settings.get(`${LEADER_PINS_PREFIX}${brokerId}`);
  if (text === undefined) return undefined;
  const byBroker = parsed.get(settings) ?? new Map<number, RecordedPins>();
  const pins = byBroker.get(brokerId) ?? parsePins(text);
  parsed.set(settings, byBroker.set(brokerId, pins));
  return pins.epoch === image.brokers.get(brokerId)?.epoch ? pins : undefined;
}

export function isPinned(image: MetadataImage, leaderId: number, topicId: string, partition: number): boolean {
  const topics = pinsOf(image, leaderId)?.topics;
  const partitions = topics === "all" ? topics : topics?.[topicId];
  return partitions === "all" || partitions?.includes(partition) === true;
}

/** For a broker that leads nothing any more. */
export const noPins: PinList = { version: Number.POSITIVE_INFINITY, topics: {} };

/** Stores the list if it is newer than the recorded one. Without a list, deletes that of an earlier registration. */
export function pinRecords(
  image: MetadataImage,
  { id, epoch }: Pick<BrokerRegistration, "id" | "epoch">,
  list: PinList | undefined,
): MetadataRecord[] {
  const recorded = pinsOf(image, id);
  if (recorded !== undefined && (list === undefined || list.version <= recorded.version)) return [];
  const name = `${LEADER_PINS_PREFIX}${id}`;
  const value = list !== undefined && hasPins(list) ? JSON.stringify({ ...list, epoch }) : null;
  if (value === null && !configOf(image, configResourceTypes.broker, "").has(name)) return [];
  return [record("ConfigRecord", { resourceType: configResourceTypes.broker, resourceName: "", name, value })];
}
