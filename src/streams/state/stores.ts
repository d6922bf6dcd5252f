/** Stores as users define, query and change them. */
import { InvalidStateStoreError, requireInteger } from "../errors.ts";
import { checked } from "../options.ts";
import { forKeys, type Serde, stringSerde } from "../serdes.ts";
import type { StoreSpec } from "../topology/specs.ts";
import type { Windowed } from "../windows.ts";
import { isWindowed } from "./byte-store.ts";
import { Snapshot } from "./snapshot.ts";
import type { Entry, StateStore } from "./state-store.ts";
import type { VersionedByteStore } from "./versioned-store.ts";

/** Reads a store that has one value for each key. */
export interface ReadOnlyKeyValueStore<K, V> {
  /** Returns the key's value, or null if it has none. */
  get(key: K): V | null;
  /**
   * Iterates over the keys from `from` to `to`, both included, in the order of the serialized keys within each
   * partition. Null leaves an end open.
   */
  range(from: K | null, to: K | null): IterableIterator<[K, V]>;
  /** Iterates over all keys and their values. */
  all(): IterableIterator<[K, V]>;
}

/** A processor's store with one value for each key. */
export interface KeyValueStore<K, V> extends ReadOnlyKeyValueStore<K, V> {
  /** Sets the key's value. A null value deletes the key. */
  put(key: K, value: V | null): void;
  /** Removes the key and its value. */
  delete(key: K): void;
}

/** Reads a store that has a value for each key and window. */
export interface ReadOnlyWindowStore<K, V> {
  /**
   * Iterates over the time windows of a key that start in the range, or its sessions that end in it. The range includes
   * both ends.
   */
  fetch(key: K, fromMs?: number, toMs?: number): IterableIterator<[Windowed<K>, V]>;
  /** As `fetch`, for all keys. */
  fetchAll(fromMs?: number, toMs?: number): IterableIterator<[Windowed<K>, V]>;
}

/** A processor's store with a value for each key and time window. */
export interface WindowStore<K, V> extends ReadOnlyWindowStore<K, V> {
  /** Sets the key's value in the window that starts at this time. A null value deletes it. */
  put(key: K, value: V | null, windowStartMs: number): void;
}

/** One version of a key's value. */
export interface VersionedRecord<V> {
  /** The value of this version. */
  readonly value: V;
  /** The time from which this version is valid. */
  readonly timestamp: number;
  /** The timestamp of the next version; null for the latest. */
  readonly validTo: number | null;
}

/** Reads a store that also keeps the earlier values of each key. */
export interface ReadOnlyVersionedStore<K, V> {
  /** The version that was valid at this time. Default: the latest. */
  get(key: K, asOfMs?: number): VersionedRecord<V> | null;
}

/** A processor's store that also keeps the earlier values of each key. */
export interface VersionedKeyValueStore<K, V> extends ReadOnlyVersionedStore<K, V> {
  /**
   * Adds a version that is valid from `timestamp`. A null value is a deletion. Returns false, and does nothing, if the
   * time is before the history.
   */
  put(key: K, value: V | null, timestamp: number): boolean;
  /** Deletes the key as of `timestamp`, as `put` does with a null value. */
  delete(key: K, timestamp: number): boolean;
}

/** Describes a store, of which each task gets its own. Create one with `Stores`. */
export interface StoreBuilder<Store> {
  /** @internal */
  readonly spec: StoreSpec;
  /** Only carries the store's type for the compiler. It has no value at run time. */
  readonly type?: Store;
}

/** The options that all kinds of store take. */
export interface StoreOptions<K, V> {
  /** The serde of the keys. Default: `default.key.serde`. */
  readonly keySerde?: Serde<K>;
  /** The serde of the values. Default: `default.value.serde`. */
  readonly valueSerde?: Serde<V>;
  /** Settings of the changelog topic. */
  readonly topicConfig?: Readonly<Record<string, string>>;
}

/** A store is described before its topology is known. `addStateStore` puts that topology's default in this one's place. */
export const unnamedSerde: Serde<unknown> = { ...stringSerde };

function specOf<K, V>(name: string, options: StoreOptions<K, V>): Omit<StoreSpec, "kind"> {
  const { keySerde = unnamedSerde, valueSerde = unnamedSerde, topicConfig } = checked(options);
  return { name, keySerde: forKeys<unknown>(keySerde), valueSerde, topicConfig, isQueryable: true };
}

/** Describes stores for processors. */
export const Stores = {
  /** A store with one value for each key. */
  keyValueStore<K = string, V = string>(
    name: string,
    options: StoreOptions<K, V> = {},
  ): StoreBuilder<KeyValueStore<K, V>> {
    return { spec: { kind: "keyValue", ...specOf(name, options) } };
  },
  /** A store that keeps each value that was valid within `historyRetentionMs` of stream time. */
  versionedKeyValueStore<K = string, V = string>(
    name: string,
    options: StoreOptions<K, V> & { readonly historyRetentionMs: number },
  ): StoreBuilder<VersionedKeyValueStore<K, V>> {
    const retentionMs = requireInteger("historyRetentionMs", options.historyRetentionMs, 0);
    return { spec: { kind: "versioned", ...specOf(name, options), retentionMs } };
  },
  /** A store with a value for each key and window of `windowSizeMs`. It keeps a window for `retentionMs`. */
  windowStore<K = string, V = string>(
    name: string,
    options: StoreOptions<K, V> & { readonly windowSizeMs: number; readonly retentionMs: number },
  ): StoreBuilder<WindowStore<K, V>> {
    const windowSizeMs = requireInteger("windowSizeMs", options.windowSizeMs, 1);
    const retentionMs = requireInteger("retentionMs", options.retentionMs, windowSizeMs);
    return { spec: { kind: "window", ...specOf(name, options), windowSizeMs, retentionMs } };
  },
} as const;

/** The partitions of a store that this instance has. @throws InvalidStateStoreError */
type Partitions = () => readonly StateStore[];

function* pairsOf<K, V>(partitions: Partitions, entriesOf: (store: StateStore) => Iterable<Entry>): Generator<[K, V]> {
  for (const store of partitions()) {
    for (const { key, value } of entriesOf(store)) {
      yield [key as K, value as V];
      if (!partitions().includes(store)) {
        throw new InvalidStateStoreError(`A partition of the store ${store.spec.name} has moved; query it again.`);
      }
    }
  }
}

export function keyValueQueries<K, V>(partitions: Partitions): ReadOnlyKeyValueStore<K, V> {
  return {
    get(key) {
      for (const store of partitions()) {
        const entry = store.get(key);
        if (entry !== null) return entry.value as V;
      }
      return null;
    },
    range: (from, to) => pairsOf(partitions, (store) => store.range(from, to)),
    all: () => pairsOf(partitions, (store) => store.range(null, null)),
  };
}

function requireKey(key: unknown): unknown {
  if (key === null || key === undefined) throw new TypeError("The key of a window query must not be null.");
  return key;
}

export function windowQueries<K, V>(partitions: Partitions): ReadOnlyWindowStore<K, V> {
  return {
    fetch(key, fromMs = 0, toMs = Infinity) {
      requireKey(key);
      return pairsOf(partitions, (store) => store.remainingWindows(key, fromMs, toMs));
    },
    fetchAll: (fromMs = 0, toMs = Infinity) =>
      pairsOf(partitions, (store) => store.remainingWindows(null, fromMs, toMs)),
  };
}

export function versionedQueries<K, V>(partitions: Partitions): ReadOnlyVersionedStore<K, V> {
  return {
    get(key, asOfMs = Infinity) {
      if (typeof asOfMs !== "number" || Number.isNaN(asOfMs)) throw new TypeError("The time must be a number.");
      for (const store of partitions()) {
        const found = store.asOf(key, asOfMs);
        if (found !== null) return { value: found.value as V, timestamp: found.timestamp, validTo: found.validTo };
      }
      return null;
    },
  };
}

function requireTime(what: string, timeMs: number): number {
  if (Number.isSafeInteger(timeMs) && timeMs >= 0) return timeMs;
  throw new RangeError(`${what} must be an integer of at least 0, but is ${timeMs}.`);
}

/** The record or punctuation that a processor is handling. */
export interface WriteScope {
  /** @throws outside of one */
  timestamp(): number;
  /** Calls `end` when it has been handled. */
  onEnd(end: () => void): void;
}

/** For a processor. As in Java, its iterators do not see the writes that are made after they were created. */
export function writableStore(store: StateStore, scope: WriteScope): unknown {
  const partitions = [store];
  const timestamp = (): number => scope.timestamp();
  const iterate = <K>(entriesOf: (snapshot: Snapshot) => Iterable<Entry>): Generator<[K, unknown]> => {
    const snapshot = new Snapshot();
    const entries = entriesOf(snapshot);
    const release = (): void => void store.bytes.snapshots.delete(snapshot);
    store.bytes.snapshots.add(snapshot);
    scope.onEnd(release);
    return (function* (): Generator<[K, unknown]> {
      try {
        for (const { key, value } of entries) yield [key as K, value];
      } finally {
        release();
      }
    })();
  };
  if (store.spec.kind === "versioned") {
    const put = (key: unknown, value: unknown, timeMs: number): boolean => {
      // It throws outside of a record or punctuation.
      timestamp();
      if ((store.bytes as VersionedByteStore).isExpired(requireTime("The time of a version", timeMs))) return false;
      store.put(key, value, timeMs);
      return true;
    };
    return {
      ...versionedQueries(() => partitions),
      put,
      delete: (key, timeMs) => put(key, null, timeMs),
    } satisfies VersionedKeyValueStore<unknown, unknown>;
  }
  if (store.spec.kind === "keyValue") {
    return {
      ...keyValueQueries(() => partitions),
      range: (from, to) => iterate((snapshot) => store.range(from, to, snapshot)),
      all: () => iterate((snapshot) => store.range(null, null, snapshot)),
      put: (key, value) => store.put(key, value, timestamp()),
      delete: (key) => store.put(key, null, timestamp()),
    } satisfies KeyValueStore<unknown, unknown>;
  }
  return {
    fetch: (key, fromMs = 0, toMs = Infinity) =>
      iterate((snapshot) => store.windows(requireKey(key), fromMs, toMs, snapshot)),
    fetchAll: (fromMs = 0, toMs = Infinity) => iterate((snapshot) => store.windows(null, fromMs, toMs, snapshot)),
    put(key, value, windowStartMs) {
      store.put({ key, window: { start: requireTime("The start of a window", windowStartMs) } }, value, timestamp());
    },
  } satisfies WindowStore<unknown, unknown>;
}

export type QueryKind = "keyValue" | "windowed" | "versioned";

/** The store that a query names. @throws InvalidStateStoreError */
export function queryableSpec(specs: readonly StoreSpec[], name: string, kind: QueryKind | null): StoreSpec {
  const queryable = specs.filter(({ isQueryable }) => isQueryable === true);
  const spec = queryable.find((each) => each.name === name);
  if (spec === undefined) {
    const names = queryable.map((each) => each.name).join(", ") || "none";
    throw new InvalidStateStoreError(`The topology has no store named ${name}; its named stores are: ${names}.`);
  }
  const fits = { keyValue: !isWindowed(spec), windowed: isWindowed(spec), versioned: spec.kind === "versioned" };
  if (kind === null || fits[kind]) return spec;
  throw new InvalidStateStoreError(`The store ${name} is ${kind === "keyValue" ? "windowed" : `not ${kind}`}.`);
}
