/**
 * The rows of a versioned store (KIP-889). The latest value of each key is a row as in any key-value store. Beside it:
 *
 *     2 | key length (4) | key | timestamp (8)    0 for a deletion, or 1 | value: each version
 *     3 | timestamp (8) | key                     the order in which versions leave the history
 */
import { concat, int32Bytes, int64, int64Bytes, successor } from "../bytes.ts";
import type { StoreSpec } from "../topology/specs.ts";
import { ByteStore, shortened } from "./byte-store.ts";
import type { Database } from "./database.ts";
import { TimeIndex } from "./time-index.ts";

export interface Version {
  readonly value: Uint8Array;
  readonly timestamp: number;
  /** The timestamp of the next version; null for the latest. */
  readonly validTo: number | null;
}

const HISTORY = Uint8Array.of(2);
const BY_TIME = 3;
const DELETED = Uint8Array.of(0);
const PRESENT = Uint8Array.of(1);
const AFTER_ALL_TIMES = Uint8Array.of(0x80);
/** More than the one version that a write adds. */
const EXPIRED_PER_WRITE = 4;

const timeOfVersion = (key: Uint8Array): number => int64(key, key.length - 8);

export class VersionedByteStore extends ByteStore {
  readonly #database: Database;
  readonly #byTime: TimeIndex;
  readonly #historyMs: number;

  constructor(database: Database, spec: StoreSpec) {
    super(database, spec);
    this.#database = database;
    this.#byTime = new TimeIndex(database, BY_TIME);
    this.#historyMs = spec.retentionMs ?? 0;
  }

  /** The history retention is also the grace period of writes. */
  isExpired(timestamp: number): boolean {
    return timestamp < Math.max(0, this.observedMs - this.#historyMs);
  }

  /** The timestamp of the first version after this one, a deletion included; null if there is none. */
  nextTimestamp(key: Uint8Array, timestamp: number): number | null {
    const prefix = prefixOf(key);
    const [next] = this.#database.scan(concat(prefix, int64Bytes(timestamp + 1)), concat(prefix, AFTER_ALL_TIMES), 1);
    return next === undefined ? null : timeOfVersion(next[0]);
  }

  /** Before the history begins, only the latest version is found. */
  asOf(key: Uint8Array, timestamp: number): Version | null {
    const latest = this.get(key);
    if (latest !== null && latest.timestamp <= timestamp) return { ...latest, validTo: null };
    if (this.isExpired(timestamp) || timestamp >= this.observedMs) return null;
    const prefix = prefixOf(key);
    const found = this.#database.last(prefix, concat(prefix, int64Bytes(Math.floor(timestamp) + 1)));
    if (found === undefined || found[1][0] === DELETED[0]) return null;
    const validFrom = timeOfVersion(found[0]);
    return { value: found[1].subarray(1), timestamp: validFrom, validTo: this.nextTimestamp(key, validFrom) };
  }

  /** The versions of a key, oldest first. One that began before the history begins with it. */
  history(key: Uint8Array): { readonly value: Uint8Array | null; readonly timestamp: number }[] {
    const prefix = prefixOf(key);
    return this.#database.scan(prefix, concat(prefix, AFTER_ALL_TIMES), Infinity).map(([versionKey, value]) => ({
      value: value[0] === DELETED[0] ? null : value.subarray(1),
      timestamp: Math.max(timeOfVersion(versionKey), this.observedMs - this.#historyMs),
    }));
  }

  override put(key: Uint8Array, value: Uint8Array | null, timestamp: number): void {
    if (this.isExpired(timestamp)) return;
    this.observedMs = Math.max(this.observedMs, timestamp);
    if (this.nextTimestamp(key, timestamp) === null) super.put(key, value, timestamp);
    this.#database.put(concat(prefixOf(key), int64Bytes(timestamp)), value === null ? DELETED : concat(PRESENT, value));
    this.#byTime.add(timestamp, key);
    this.pendingWrites += 2;
    this.pendingBytes += 3 * key.length + (value?.length ?? 0);
    for (let count = 0; count < EXPIRED_PER_WRITE && this.#expireOne(); count++);
  }

  /** A version from before the history makes the older ones useless, and itself too if it is a deletion. */
  #expireOne(): boolean {
    const oldest = this.#byTime.oldest(this.observedMs - this.#historyMs - 1);
    if (oldest === null) return false;
    const { timeMs, key } = oldest;
    const prefix = prefixOf(key);
    const end = successor(concat(prefix, int64Bytes(timeMs)));
    // The versions leave in order, so at most one older version is left.
    for (const [versionKey, value] of this.#database.scan(prefix, end, 2)) {
      if (timeOfVersion(versionKey) < timeMs || value[0] === DELETED[0]) this.#database.delete(versionKey);
    }
    this.#byTime.remove(timeMs, key);
    return true;
  }
}

function prefixOf(key: Uint8Array): Uint8Array {
  const short = shortened(key);
  return concat(HISTORY, int32Bytes(short.length), short);
}
