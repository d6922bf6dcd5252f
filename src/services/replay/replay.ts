/** Produces records again: the console's Import and Send to topic, and `odradek replay`. */
import { messageOf } from "../../../base/message-of.ts";
import { firstNames, plural } from "../../../base/text.ts";
import type { TopicConfigs } from "../search/key-deletion.ts";
import { EXPIRY_MARGIN_MS } from "../topic-policies/retention-threats.ts";
import { type KeyMemory, type Placement, placeRecords } from "./placement.ts";
import { withJobs } from "./queue-letters.ts";
import type { Content, Replayed } from "./record-file.ts";
import { withTargetSchemas } from "./schemas.ts";
import type { OutgoingRecord, ReplayTarget } from "./target.ts";

const REQUEST_RECORDS_MAX = 1_000;
/** By default nginx rejects a body of more than 1 MiB. */
const REQUEST_LENGTH_MAX = 900_000;
/** The names, numbers and punctuation in the JSON of a record, and in that of a header. */
const RECORD_JSON_LENGTH = 100;
const HEADER_JSON_LENGTH = 25;

export interface ReplayOptions {
  /** Instead of finding the partitions of the keys. */
  readonly keepsPartitions: boolean;
  readonly keepsTimestamps: boolean;
  /** Also aborted records, and those of open transactions. */
  readonly includesUncommitted: boolean;
  /** The records may be from another cluster. They are in base64. */
  readonly isFromFile?: boolean;
  /** The records of a file are sent as they are, and no registry is asked. */
  readonly keepsSchemaIds?: boolean;
  /** No schema is registered. The target must not store the records either. */
  readonly isDryRun?: boolean;
  /** For a replay in several parts. */
  readonly keyMemory?: KeyMemory;
}

/** A replay adds to it as it goes, so it is also right after a failure, and several replays can share one. */
export interface ReplayTally {
  stored: number;
  /** Sent without a response, so they may or may not be stored. */
  unknown: number;
  /** Aborted or open. */
  leftOut: number;
  unsearchedKeys: number;
  /** The subjects that have got a schema of the file. */
  subjects: readonly string[];
  /** What was not checked, as parts of a sentence. */
  unchecked: readonly string[];
}

export const newTally = (): ReplayTally => ({
  stored: 0,
  unknown: 0,
  leftOut: 0,
  unsearchedKeys: 0,
  subjects: [],
  unchecked: [],
});

const count = (value: number): string => value.toLocaleString("en-US");

export const progressText = ({ stored }: ReplayTally, ofTotal: string = ""): string =>
  `Produced ${count(stored)}${ofTotal}`;

/** The records that are stored are exactly the first ones. */
export class ReplayCancelled extends Error {}

/** `isLast`: no further part follows, so the total is known. @throws the cause, saying how many records are stored */
export async function replay<Field extends Content>(
  target: ReplayTarget<Field>,
  all: readonly Replayed<Field>[],
  options: ReplayOptions,
  tally: ReplayTally,
  isLast: boolean = true,
): Promise<void> {
  const isWanted = ({ isCommitted }: Replayed<Field>): boolean => isCommitted || options.includesUncommitted;
  const wanted = all.every(isWanted) ? all : all.filter(isWanted);
  const storedBefore = tally.stored;
  const ofTotal = isLast ? ` of ${count(storedBefore + wanted.length)}` : "";
  tally.leftOut += all.length - wanted.length;
  try {
    let records: readonly Replayed<Content>[] = wanted;
    if (options.isFromFile && !options.keepsSchemaIds) {
      const outcome = await withTargetSchemas(target, records as readonly Replayed[], options.isDryRun === true);
      ({ records, subjects: tally.subjects, unchecked: tally.unchecked } = outcome);
    }
    records = await withJobs(target, records, options.isFromFile === true);
    const keyless = records.findIndex(({ key }) => key === null);
    if (keyless >= 0 && (await target.cleanupPolicy())?.includes("compact")) {
      const number = count(storedBefore + keyless + 1);
      throw new Error(`Record ${number} has no key, which the compacted topic ${target.name} requires.`);
    }
    const partitions = await partitionsFor(target, records, options, tally, isLast);
    for (const chunk of outgoingChunks(records, partitions, options.keepsTimestamps)) {
      if (target.signal.aborted) throw new ReplayCancelled("The replay was cancelled.");
      target.setStatus(progressText(tally, ofTotal));
      await tallied(tally, chunk.length, () => target.produce(chunk as OutgoingRecord<Field>[]));
    }
  } catch (cause) {
    throw withStoredCount(cause, tally, ofTotal);
  } finally {
    target.setStatus("");
  }
}

/** Counts the results of one request, as `ReplayTarget.produce` gives them. @throws unless all records are stored */
export async function tallied(
  tally: ReplayTally,
  sentCount: number,
  resultsOf: () => Promise<(string | Error | null)[]>,
): Promise<void> {
  tally.unknown = sentCount;
  const results = await resultsOf();
  const first = results.findIndex((each) => each !== null);
  if (first < 0) {
    tally.unknown = 0;
    tally.stored += results.length;
    return;
  }
  const number = tally.stored + first + 1;
  const doubts = results.filter((each) => each instanceof Error);
  tally.unknown = doubts.length;
  tally.stored += results.filter((each) => each === null).length;
  throw doubts[0] ?? new Error(`Record ${count(number)} was rejected: ${results[first]}`);
}

export function withStoredCount(cause: unknown, tally: ReplayTally, ofTotal: string = ""): Error {
  const perhaps = tally.unknown === 0 ? "" : `, and perhaps up to ${count(tally.unknown)} more`;
  const failure = cause instanceof Error ? cause : new Error(messageOf(cause));
  failure.message += ` ${count(tally.stored)}${ofTotal} records are stored${perhaps}.`;
  return failure;
}

/** Follows "Sent" or "Imported". */
export function tallyText(tally: ReplayTally, topic: string): string {
  const { stored, leftOut, unsearchedKeys: keys, subjects, unchecked } = tally;
  return [
    `${count(stored)} record${plural(stored)} to ${topic}`,
    ...(leftOut > 0 ? [`left out ${count(leftOut)} aborted or open`] : []),
    ...(keys > 0
      ? [`${count(keys)} key${plural(keys)} went by Java's hash, because not all of the topic was searched`]
      : []),
    ...(subjects.length > 0 ? [`with new schemas in ${firstNames(subjects)}`] : []),
    ...unchecked,
  ].join("; ");
}

/** The target's retention would delete a record with an earlier timestamp now or within an hour. */
export function expiryMs(configs: TopicConfigs, nowMs: number): number {
  const retentionMs = Number(configs["retention.ms"]);
  const deletes = configs["cleanup.policy"]?.includes("delete") === true && retentionMs >= 0;
  if (!deletes || configs["message.timestamp.type"] === "LogAppendTime") return -Infinity;
  return nowMs - Math.max(0, retentionMs - EXPIRY_MARGIN_MS);
}

/** How many of the records would expire, if they keep their timestamps. */
export function expiringCount(records: readonly Replayed<Content>[], configs: TopicConfigs, nowMs: number): number {
  const beforeMs = expiryMs(configs, nowMs);
  return records.filter(({ timestamp = Infinity }) => timestamp < beforeMs).length;
}

async function partitionsFor(
  target: ReplayTarget<Content>,
  records: readonly Replayed<Content>[],
  { keepsPartitions, keyMemory }: ReplayOptions,
  tally: ReplayTally,
  isLast: boolean,
): Promise<Placement["partitions"]> {
  // A replay of one part can end its search early, once it has found its keys.
  const memory = keyMemory === undefined || (isLast && keyMemory.newest === null) ? null : keyMemory;
  const { partitions, unsearchedKeys } = keepsPartitions
    ? { partitions: records.map(({ partition }) => partition), unsearchedKeys: 0 }
    : await placeRecords(target, records, memory);
  const missing = partitions.find((partition = 0) => partition >= target.partitions);
  if (missing !== undefined) throw new Error(`Topic ${target.name} has no partition ${missing}.`);
  if (!target.signal.aborted) tally.unsearchedKeys += unsearchedKeys;
  return partitions;
}

/** Each is made when it is due, so that its objects do not live long. */
function* outgoingChunks(
  records: readonly Replayed<Content>[],
  partitions: Placement["partitions"],
  keepsTimestamps: boolean,
): Generator<OutgoingRecord<Content>[]> {
  let start = 0;
  for (const chunk of chunksOf(records, requestLength)) {
    yield chunk.map(({ key, value, headers, timestamp }, at) => ({
      key,
      value,
      headers,
      partition: partitions[start + at],
      timestamp: keepsTimestamps ? timestamp : undefined,
    }));
    start += chunk.length;
  }
}

/** At least the length of its JSON, if it is in base64. An escape makes six characters of one in a header's name. */
function requestLength({ key, value, headers }: OutgoingRecord<Content>): number {
  let length = RECORD_JSON_LENGTH + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) length += HEADER_JSON_LENGTH + 6 * header.key.length + (header.value?.length ?? 0);
  return length;
}

/** Each fits a request to the gateway, unless it has one item. */
export function* chunksOf<Item>(
  items: readonly Item[],
  sizeOf = (item: Item): number => JSON.stringify(item).length,
): Generator<Item[]> {
  let chunk: Item[] = [];
  let length = 0;
  for (const item of items) {
    const size = sizeOf(item);
    if (chunk.length === REQUEST_RECORDS_MAX || (chunk.length > 0 && length + size > REQUEST_LENGTH_MAX)) {
      yield chunk;
      [chunk, length] = [[], 0];
    }
    chunk.push(item);
    length += size;
  }
  if (chunk.length > 0) yield chunk;
}
