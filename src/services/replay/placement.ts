/**
 * Chooses the partitions of records that are produced again. The broker hashes a key as Java does, but librdkafka and
 * Sarama do not, so a key that the topic has already must go where it is.
 */
import { filtersForBytes } from "../search/key-deletion.ts";
import type { Filters } from "../search/types.ts";
import { type Content, formerPartition, inBase64, type Replayed } from "./record-file.ts";
import type { FoundKey, ReplayTarget } from "./target.ts";

/** All keys are looked for at once among so many of the topic's newest records. */
const NEWEST_RECORDS = 100_000;
/** So many keys get a search of the whole topic each, if they are not among its newest records. */
const SINGLE_SEARCHES_MAX = 10;
/** In base64. A part with a longer key makes a search of its own. */
const REMEMBERED_KEY_LENGTH = 512;

export interface Placement {
  /** For each record; undefined leaves it to the hash of its key. */
  readonly partitions: readonly (number | undefined)[];
  /** The keys that are left to the hash although the topic may have them, because not all of it was searched. */
  readonly unsearchedKeys: number;
}

/**
 * What the search for one part of a replay has found, for the later parts. Searching again would find only the records
 * of the replay itself, which are the newest by then.
 */
export interface KeyMemory {
  newest: NewestKeys | null;
}

interface NewestKeys {
  /** The partition of each key's newest record. */
  readonly found: Map<string, number>;
  /** Keys of this length and more may have been cut. */
  readonly truncate: number;
  /** The topic has no other keys. */
  readonly isComplete: boolean;
  /** It has none at all, so each key goes by its hash. */
  readonly hasNoKeys: boolean;
}

export async function placeRecords(
  target: ReplayTarget<Content>,
  records: readonly Replayed<Content>[],
  memory: KeyMemory | null = null,
): Promise<Placement> {
  const former = records.map((record) => formerPartition(record, target.name));
  // Otherwise the records are from an earlier or another topic of this name.
  const known = former.every((partition = 0) => partition < target.partitions) ? former : [];
  const isSettled = target.partitions === 1 || memory?.newest?.hasNoKeys === true;
  const placement = isSettled ? { partitions: known, unsearchedKeys: 0 } : await byKeys(target, records, known, memory);
  // These records may put a key where neither the memory nor its hash would.
  if (memory !== null && known.some((partition) => partition !== undefined)) memory.newest = null;
  return placement;
}

async function byKeys(
  target: ReplayTarget<Content>,
  records: readonly Replayed<Content>[],
  known: Placement["partitions"],
  memory: KeyMemory | null,
): Promise<Placement> {
  const keys = records.map(({ key }, at) => (key === null || known[at] !== undefined ? null : inBase64(key)));
  const missing = new Set<string>();
  for (const key of keys) if (key !== null) missing.add(key);
  if (missing.size === 0) return { partitions: known, unsearchedKeys: 0 };
  // Longer than every wanted key, so that a cut key equals none of them.
  const truncate = missing.values().reduce((most, key) => Math.max(most, key.length), 0) + 1;
  let newest = memory?.newest ?? null;
  if (newest === null || newest.truncate < truncate) {
    newest = await (memory === null ? findKeys(target, {}, truncate, missing) : findAllKeys(target, truncate));
    if (memory !== null) memory.newest = newest;
  }
  const { found } = newest;
  for (const key of missing) if (found.has(key)) missing.delete(key);
  const isComplete = newest.isComplete || (await findSingly(target, missing, found, truncate));
  return {
    partitions: keys.map((key, at) => known[at] ?? (key === null ? undefined : found.get(key))),
    unsearchedKeys: isComplete ? 0 : missing.size,
  };
}

/** Whether every key goes by its hash, because the target has one partition or no keys. */
export async function hashesAllKeys(target: ReplayTarget<Content>, memory: KeyMemory): Promise<boolean> {
  if (target.partitions === 1) return true;
  memory.newest ??= await findAllKeys(target, 0);
  return memory.newest.hasNoKeys;
}

const findAllKeys = (target: ReplayTarget<Content>, truncate: number): Promise<NewestKeys> =>
  findKeys(target, {}, Math.max(truncate, REMEMBERED_KEY_LENGTH), null);

/** Moves keys from `missing` to `found`. False if the topic may have more of them. */
async function findSingly(
  target: ReplayTarget<Content>,
  missing: Set<string>,
  found: Map<string, number>,
  truncate: number,
): Promise<boolean> {
  if (missing.size > SINGLE_SEARCHES_MAX) return false;
  for (const key of missing) {
    const own = await findKeys(target, filtersForBytes(key), truncate, new Set([key]));
    const partition = own.found.get(key);
    if (partition === undefined && !own.isComplete) return false;
    if (partition === undefined) continue;
    found.set(key, partition);
    missing.delete(key);
  }
  return true;
}

/** Among the newest matches. It ends once it has all of `wanted`; null wants every key. */
async function findKeys(
  target: ReplayTarget<Content>,
  filters: Filters,
  truncate: number,
  wanted: ReadonlySet<string> | null,
): Promise<NewestKeys> {
  const found = new Map<string, number>();
  const done = new AbortController();
  let hasKeys = false;
  const onRecord = ({ key, partition }: FoundKey): void => {
    if (typeof key !== "string") return;
    hasKeys = true;
    if (found.has(key) || !(wanted?.has(key) ?? key.length < truncate)) return;
    found.set(key, partition);
    if (found.size === wanted?.size) done.abort();
  };
  const query = { ...filters, direction: "backward", format: "base64", truncate, limit: NEWEST_RECORDS } as const;
  const isComplete = await target
    .search(query, AbortSignal.any([target.signal, done.signal]), onRecord)
    .catch((failure: unknown) => {
      if (done.signal.aborted) return false;
      throw failure;
    });
  return { found, truncate, isComplete, hasNoKeys: isComplete && !hasKeys };
}
