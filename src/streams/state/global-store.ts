/** A store that only follows a topic: of a global table, or of a standby task. */
import { compareBytes, concat, int32, int32Bytes, int64, int64Bytes } from "../bytes.ts";
import { hooksOf } from "../serde-hooks.ts";
import { canLoad, deserialize, loadRecord, type Serde } from "../serdes.ts";
import type { GlobalSpec, StoreSpec } from "../topology/specs.ts";
import { shortened } from "./byte-store.ts";
import type { Database } from "./database.ts";
import { byteStoreOf } from "./open-store.ts";
import { type FollowedRecord, StateStore, type StoreOptions } from "./state-store.ts";

/** The record's serde has rejected it with `cause`. The store is unchanged. */
export class UndecodableRecord extends Error {}

const LAST_WRITES = Uint8Array.of(2);
/** In a file whose rows have all been decoded once. Odradek 0.5 stored them unread. */
const ALL_DECODED = Uint8Array.of(3);
/** For a lookup of a key that no schema of the topic can express. */
const NO_SUCH_KEY = new Uint8Array(0);

function optionsOf(spec: StoreSpec, topic: string, database: Database): StoreOptions {
  const host = { origin: null, cacheBytes: 0 };
  return { spec, bytes: byteStoreOf(database, spec), topic, host, usesCache: false, log: () => {} };
}

export const followingStore = (spec: StoreSpec, topic: string, database: Database): StateStore =>
  new StateStore(optionsOf(spec, topic, database));

export const globalStore = (spec: GlobalSpec, database: Database): GlobalStore => new GlobalStore(spec, database);

function withStableKeys(serde: Serde<unknown>): Serde<unknown> {
  if (hooksOf(serde).stableKey === undefined) return serde;
  return { ...serde, serialize: (key, topic) => hooksOf(serde).stableKey?.(key, topic) ?? NO_SUCH_KEY };
}

/**
 * Holds the values as they are in the topic. If a key can have several encodings, its row has the stable one, and
 * the database also has the key's last write:
 *
 *     2 | key    partition (4) | timestamp (8)
 */
export class GlobalStore extends StateStore {
  readonly #database: Database;
  readonly #hasStableKeys: boolean;
  #isMarked = false;

  constructor({ source, store }: GlobalSpec, database: Database) {
    super(optionsOf({ ...store, keySerde: withStableKeys(store.keySerde) }, source.topics[0] as string, database));
    this.#database = database;
    this.#hasStableKeys = hooksOf(store.keySerde).stableKey !== undefined;
  }

  /** The serdes must have loaded the record. @throws UndecodableRecord */
  override follow(record: FollowedRecord): void {
    const key = this.#rowKey(record);
    if (!this.#isMarked) this.#database.put(ALL_DECODED, ALL_DECODED);
    this.#isMarked = true;
    if (!this.#hasStableKeys || this.#isLatest(key, record)) this.bytes.put(key, record.value, record.timestamp);
  }

  /**
   * Loads the schemas of the rows that an earlier process has stored. False if a row is not as this one would store
   * it, so that the table has to be read again.
   */
  async loadRows(): Promise<boolean> {
    if (!canLoad(this.spec) && this.#database.get(ALL_DECODED) !== undefined) return true;
    for (const row of this.bytes.range(null, null)) {
      const loading = loadRecord(this.spec, this.topic, row.key, row.value);
      if (loading !== undefined) await loading;
      try {
        if (compareBytes(this.#rowKey(row), row.key) !== 0) return false;
      } catch {
        return false;
      }
    }
    return true;
  }

  /** Decodes the value too: later, its failure would be blamed on the record that looks it up. */
  #rowKey({ key, value }: Pick<FollowedRecord, "key" | "value">): Uint8Array {
    try {
      const decoded = this.keyOf(key);
      deserialize(this.spec.valueSerde, value, this.topic);
      return (this.#hasStableKeys ? hooksOf(this.spec.keySerde).stableKey?.(decoded, this.topic) : null) ?? key;
    } catch (cause) {
      throw new UndecodableRecord("", { cause });
    }
  }

  /** Two encodings of a key may be in two partitions, which are read in any order. Then the timestamp decides. */
  #isLatest(key: Uint8Array, { partition, timestamp }: FollowedRecord): boolean {
    const place = concat(LAST_WRITES, shortened(key));
    const last = this.#database.get(place);
    if (last !== undefined && int32(last, 0) !== partition && timestamp < int64(last, 4)) return false;
    this.#database.put(place, concat(int32Bytes(partition), int64Bytes(timestamp)));
    return true;
  }
}
