/**
 * A store as the operators use it: typed keys and values, an optional cache, and the changelog. With a cache, a key
 * that changes many times between two commits is written and forwarded once.
 */
import { assert } from "../../../base/assert.ts";
import { compareBytes, latin1, putInt32 } from "../bytes.ts";
import { describePosition, LostWindowsError, RecordError, StreamsError } from "../errors.ts";
import { actualSerde } from "../serde-hooks.ts";
import { deserialize, longSerde, type Serde, serialize, stringSerde } from "../serdes.ts";
import type { Origin, RecordHeader, StoreSpec } from "../topology/specs.ts";
import { WindowedSerdes, windowStoreKeySerde } from "../windows.ts";
import { type ByteStore, isBetween, isWindowed, type Row } from "./byte-store.ts";
import type { Snapshot } from "./snapshot.ts";
import type { VersionedByteStore } from "./versioned-store.ts";

export interface Entry<K = unknown, V = unknown> {
  readonly key: K;
  readonly value: V;
  readonly timestamp: number;
  /** The value as it is stored, if it was looked up by its key. */
  readonly bytes?: Uint8Array;
}

/** The place of one key, found once for a read and the write that follows it. */
export interface Slot {
  readonly key: Uint8Array;
  value: Uint8Array | null;
  timestamp: number;
  /** The value in the database, which a flush forwards as the old one. */
  flushedValue: Uint8Array | null;
  /** The order of the last write; 0 if it has been flushed. */
  dirtySince: number;
  origin: Origin | null;
  headers: readonly RecordHeader[];
}

export interface FollowedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly timestamp: number;
  readonly partition: number;
}

export interface StoreHost {
  /** Of a task. */
  readonly id?: string;
  origin: Origin | null;
  /** Of all its stores. */
  cacheBytes: number;
}

export interface StoreOptions {
  readonly spec: StoreSpec;
  readonly bytes: ByteStore;
  /** The changelog, or the topic of a global table. */
  readonly topic: string;
  readonly host: StoreHost;
  readonly usesCache: boolean;
  /** Throws if the row is too large for the changelog. Missing if any failure stops the application. */
  readonly checkRow?: ((topic: string, key: Uint8Array, value: Uint8Array | null) => void) | undefined;
  log(key: Uint8Array, value: Uint8Array | null, timestamp: number): void;
}

/** About what the objects of a slot take. */
const SLOT_BYTES = 320;
const noHeaders: readonly RecordHeader[] = [];

export class StateStore {
  readonly spec: StoreSpec;
  readonly bytes: ByteStore;
  readonly topic: string;
  /** Gets each changed slot when the cache is flushed, with the host's `origin` set to that of its last write. */
  onFlush: (slot: Slot, oldValue: Uint8Array | null) => void = () => {};
  /** Of a table's store. Each is called with a row's key before the row changes. */
  readonly watchers: ((key: unknown) => void)[] = [];
  readonly #options: StoreOptions;
  /** With the window. */
  readonly #keySerde: Serde<unknown>;
  readonly #cache: Map<string, Slot> | null;
  #dirty: Slot[] = [];
  #writes = 0;

  constructor(options: StoreOptions) {
    this.#options = options;
    this.spec = options.spec;
    this.bytes = options.bytes;
    this.topic = options.topic;
    this.#keySerde = keySerdeOf(options.spec);
    this.#cache = options.usesCache && options.spec.isCached === true ? new Map() : null;
  }

  get isCached(): boolean {
    return this.#cache !== null;
  }

  get isDirty(): boolean {
    return this.#dirty.length > 0;
  }

  slot(key: unknown): Slot {
    const cache = this.#cache;
    if (cache === null) return this.slotAt(this.keyBytes(key));
    if (this.#keySerde !== stringSerde) {
      const bytes = this.keyBytes(key);
      const id = latin1(bytes);
      return cache.get(id) ?? this.#remember(cache, id, bytes);
    }
    const known = cache.get(key as string);
    if (known !== undefined) return known;
    // Decoding again gives one id to strings with equal bytes, and no slice that would keep a long string alive.
    const bytes = this.keyBytes(key);
    const id = this.keyOf(bytes) as string;
    return cache.get(id) ?? this.#remember(cache, id, bytes);
  }

  beforeChange(key: unknown): void {
    for (const watcher of this.watchers) watcher(key);
  }

  /** Null if the key has no value. */
  read(slot: Slot): unknown {
    return this.valueOf(slot.value);
  }

  /** A null value deletes the key. */
  write(slot: Slot, value: unknown, timestamp: number, headers: readonly RecordHeader[] = noHeaders): void {
    const bytes = this.valueBytes(value);
    if (this.#cache === null) {
      this.putBytes(slot.key, bytes, timestamp);
      return;
    }
    const { host, checkRow } = this.#options;
    // At the flush, the row would hold the changes of other records too.
    checkRow?.(this.topic, slot.key, bytes);
    host.cacheBytes += (bytes?.length ?? 0) - (slot.dirtySince === 0 ? 0 : (slot.value?.length ?? 0));
    if (slot.dirtySince === 0) this.#dirty.push(slot);
    slot.dirtySince = ++this.#writes;
    // A copy, because a serde's bytes may be part of a large buffer. Those of a count never are.
    slot.value = bytes === null || this.spec.valueSerde === longSerde ? bytes : new Uint8Array(bytes);
    slot.timestamp = timestamp;
    slot.origin = host.origin;
    slot.headers = headers.length === 0 ? noHeaders : headers.map(copyHeader);
  }

  /** Adds nothing to the cache, so that queries cannot fill it. */
  get(key: unknown): Entry | null {
    const bytes = this.keyBytes(key);
    const id = this.#cache === null ? "" : this.#keySerde === stringSerde ? (key as string) : latin1(bytes);
    const found = this.#cache?.get(id) ?? this.bytes.get(bytes);
    if (found === null || found.value === null) return null;
    return { key, value: this.valueOf(found.value), timestamp: found.timestamp, bytes: found.value };
  }

  /** Of a versioned store. */
  asOf(key: unknown, timestamp: number): (Entry & { readonly validTo: number | null }) | null {
    const found = (this.bytes as VersionedByteStore).asOf(this.keyBytes(key), timestamp);
    return found && { ...found, key, value: this.valueOf(found.value), bytes: found.value };
  }

  put(key: unknown, value: unknown, timestamp: number): void {
    if (this.#cache === null) this.putBytes(this.keyBytes(key), this.valueBytes(value), timestamp);
    else this.write(this.slot(key), value, timestamp);
  }

  /** Applies a record of the store's topic, without writing to the changelog. */
  follow({ key, value, timestamp }: FollowedRecord): void {
    this.bytes.put(key, value, timestamp);
  }

  /** Serializes and checks a row now, and adds it when the result is called. */
  preparePut(key: unknown, value: unknown): (timestamp: number) => void {
    assert(this.#cache === null, "a prepared row is written past the cache");
    const [keyBytes, valueBytes] = [this.keyBytes(key), this.valueBytes(value)];
    this.#options.checkRow?.(this.topic, keyBytes, valueBytes);
    return (timestamp) => {
      if (this.spec.kind === "duplicates") {
        putInt32(keyBytes, keyBytes.length - 4, (this.bytes.sequence + 1) & 0x7fff_ffff);
      }
      this.putBytes(keyBytes, valueBytes, timestamp);
    };
  }

  /** Of a key-value store, in the order of the serialized keys, with both ends; null leaves an end open. */
  range(from: unknown, to: unknown, snapshot?: Snapshot): Generator<Entry> {
    const { topic } = this;
    const [first, last] = [serialize(this.#keySerde, from, topic), serialize(this.#keySerde, to, topic)];
    return this.#merged(this.bytes.range(first, last, snapshot), (key) => isBetween(key, first, last));
  }

  /** Of a windowed store, by the time of the window; a null key means all. The keys of the entries are windowed. */
  windows(key: unknown, fromMs: number, toMs: number, snapshot?: Snapshot): Generator<Entry> {
    this.requireWindows(fromMs, toMs);
    return this.remainingWindows(key, fromMs, toMs, snapshot);
  }

  /** Before an operator reads these times. @throws LostWindowsError if the store may have lost rows of them */
  requireWindows(fromMs: number, toMs: number): void {
    const { gap, liveFromMs } = this.bytes;
    if (gap === null || Math.max(fromMs, liveFromMs) > Math.min(toMs, gap.upToMs ?? Infinity)) return;
    const { name } = this.spec;
    const { id = "", origin } = this.#options.host;
    throw new LostWindowsError(
      id,
      `The store ${name} has lost windows that ${origin === null ? "a punctuation" : describePosition(origin)} needs: ` +
        `its changelog ${this.topic} has deleted them, as it does after its retention.ms, and this instance's state.dir ` +
        "has no complete copy. Start the instance that last ran its task, or compute the state again: stop all instances, and run " +
        `streams-application-reset with all --input-topics. To go on without those windows, start once with odradek.discarded.stores=${name}.`,
    );
  }

  /** As `windows`, for a query. It gets what the store has, as no result depends on it. */
  remainingWindows(key: unknown, fromMs: number, toMs: number, snapshot?: Snapshot): Generator<Entry> {
    const { bytes } = this;
    const inner = serialize(this.spec.keySerde, key, this.topic);
    return this.#merged(bytes.windows(inner, fromMs, toMs, snapshot), (cached) => {
      const timeMs = bytes.timeOf(cached);
      if (timeMs < Math.max(fromMs, bytes.liveFromMs) || timeMs > toMs) return false;
      return inner === null || compareBytes(cached.subarray(0, cached.length - bytes.suffixBytes), inner) === 0;
    });
  }

  /** Writes and forwards the changed slots, in the order of their last writes. Returns whether there were any. */
  flush(): boolean {
    if (this.#dirty.length === 0) return false;
    const dirty = this.#dirty.sort((left, right) => left.dirtySince - right.dirtySince);
    this.#dirty = [];
    for (const slot of dirty) if (slot.dirtySince > 0) this.#flushSlot(slot);
    return true;
  }

  /** Writes and forwards one key's change now, if the cache has one. */
  flushKey(key: unknown): void {
    const slot = this.isDirty ? this.#cache?.get(this.idOf(key)) : undefined;
    if (slot === undefined || slot.dirtySince === 0) return;
    const { host } = this.#options;
    const { origin } = host;
    this.#flushSlot(slot);
    host.origin = origin;
  }

  /** Equal for keys that the store takes for the same. */
  idOf(key: unknown): string {
    return this.#keySerde === stringSerde && typeof key === "string" ? key : latin1(this.keyBytes(key));
  }

  /** After a flush. The host resets its `cacheBytes`. */
  clearCache(): void {
    assert(!this.isDirty, "a cache is cleared only after its changes have been stored");
    this.#cache?.clear();
  }

  keyBytes(key: unknown): Uint8Array {
    const bytes = serialize(this.#keySerde, key, this.topic);
    if (bytes === null) throw new TypeError(`A key of the store ${this.spec.name} must not be null.`);
    return bytes;
  }

  keyOf(bytes: Uint8Array): unknown {
    return this.#keySerde.deserialize(bytes, this.topic);
  }

  /** Without the window. */
  innerKeyBytes(key: unknown): Uint8Array {
    return this.spec.keySerde.serialize(key, this.topic);
  }

  innerKeyOf(bytes: Uint8Array): unknown {
    return this.spec.keySerde.deserialize(bytes, this.topic);
  }

  valueBytes(value: unknown): Uint8Array | null {
    return serialize(this.spec.valueSerde, value, this.topic);
  }

  valueOf(bytes: Uint8Array | null): unknown {
    return deserialize(this.spec.valueSerde, bytes, this.topic);
  }

  /** Past the cache. The changelog comes first: if it rejects the record, the store has not changed. */
  putBytes(key: Uint8Array, value: Uint8Array | null, timestamp: number): void {
    this.#options.checkRow?.(this.topic, key, value);
    this.#options.log(key, value, timestamp);
    this.bytes.put(key, value, timestamp);
  }

  /** Not from the cache. */
  slotAt(key: Uint8Array): Slot {
    if (this.bytes.gap !== null) this.requireWindows(this.bytes.timeOf(key), this.bytes.timeOf(key));
    const row = this.bytes.get(key);
    const value = row?.value ?? null;
    const timestamp = row?.timestamp ?? -1;
    return { key, value, timestamp, flushedValue: value, dirtySince: 0, origin: null, headers: noHeaders };
  }

  #flushSlot(slot: Slot): void {
    const { flushedValue: oldValue, value, origin } = slot;
    slot.dirtySince = 0;
    slot.flushedValue = value;
    slot.origin = null;
    if (value === null && oldValue === null) return;
    this.#options.host.origin = origin;
    this.#options.host.cacheBytes -= oldValue?.length ?? 0;
    try {
      this.putBytes(slot.key, value, slot.timestamp);
    } catch (cause) {
      // No dead letter: the value holds the changes of other records too.
      throw cause instanceof StreamsError ? cause : new RecordError("process", this.spec.name, origin, cause);
    }
    this.onFlush(slot, oldValue);
  }

  #remember(cache: Map<string, Slot>, id: string, key: Uint8Array): Slot {
    const slot = this.slotAt(new Uint8Array(key));
    cache.set(id, slot);
    this.#options.host.cacheBytes += SLOT_BYTES + 2 * key.length + (slot.value?.length ?? 0);
    return slot;
  }

  /** The rows, with the unflushed changes among them. */
  *#merged(rows: Iterable<Row>, isInRange: (key: Uint8Array) => boolean): Generator<Entry> {
    const changes = this.#dirty
      .filter(({ key }) => isInRange(key))
      .map(({ key, value, timestamp }) => ({ key, value, timestamp }))
      .sort((left, right) => compareBytes(right.key, left.key));
    const changed = changes.length === 0 ? null : new Set(changes.map(({ key }) => latin1(key)));
    const entryOf = ({ key, value, timestamp }: Row): Entry => ({
      key: this.keyOf(key),
      value: this.valueOf(value),
      timestamp,
    });
    for (const row of rows) {
      for (let next = changes.at(-1); next && compareBytes(next.key, row.key) < 0; next = changes.at(-1)) {
        changes.pop();
        if (next.value !== null) yield entryOf(next as Row);
      }
      if (changed?.has(latin1(row.key)) !== true) yield entryOf(row);
    }
    for (const change of changes.reverse()) if (change.value !== null) yield entryOf(change as Row);
  }
}

export function copyHeader({ key, value }: RecordHeader): RecordHeader {
  return { key, value: value === null ? null : new Uint8Array(value) };
}

function keySerdeOf(spec: StoreSpec): Serde<unknown> {
  const { kind, keySerde, windowSizeMs = 0 } = spec;
  if (!isWindowed(spec)) return actualSerde(keySerde);
  if (kind === "session") return WindowedSerdes.sessionWindowedSerdeFrom(keySerde);
  return windowStoreKeySerde(keySerde, windowSizeMs);
}
