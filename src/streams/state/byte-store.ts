/**
 * The rows of one store in its database, by their keys in the changelog. A windowed key ends with its time (the start
 * of a window, the end of a session) and some more bytes.
 *
 *     key in the database    1 | key                                          key-value stores
 *                            1 | segment (8) | key length (4) | key | suffix   windowed stores
 *     value                  timestamp (8) | length (4) | whole key, if it was shortened | value
 *
 * A segment is a range of times, so that expired rows lie together at the start.
 */
import { createHash } from "node:crypto";
import { assert } from "../../../base/assert.ts";
import { compareBytes, concat, int32, int64, int64Bytes, putInt32, putInt64, successor } from "../bytes.ts";
import type { StoreSpec } from "../topology/specs.ts";
import type { Database, Pair } from "./database.ts";
import type { Snapshot } from "./snapshot.ts";

export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly timestamp: number;
}

/** How far a store has got in the partitions of the topic that it is restored from. */
export interface Checkpoint {
  readonly topicId: string;
  /** By partition: the next offset to restore. */
  readonly offsets: readonly (number | null)[];
  /** The wall-clock time up to which the rows reflect every tombstone of the topic. */
  readonly currentAtMs: number;
}

/** Of a windowed store: its changelog had deleted the records below `offset` before the store got them. */
export interface ChangelogGap {
  readonly offset: number;
  /** No row with a later time is missing. Unknown until an active task has compared the gap with its offsets. */
  readonly upToMs?: number;
}

interface Saved extends Omit<Checkpoint, "currentAtMs"> {
  /** Odradek 0.5 did not write it. */
  readonly currentAtMs?: number;
  readonly version: number;
  readonly kind: string;
  readonly segmentMs: number;
  readonly observedMs: number;
  readonly sequence: number;
  readonly gap?: ChangelogGap | undefined;
}

const FORMAT_VERSION = 1;
const SAVED_KEY = Uint8Array.of(0);
const ROWS = Uint8Array.of(1);
const ROWS_END = Uint8Array.of(2);
/** A longer key is stored as this many of its bytes and its SHA-256. */
const KEY_BYTES_MAX = 1_000;
const ABOVE_ANY_HASH = new Uint8Array(33).fill(0xff);
const WINDOW_PREFIX_BYTES = 13;
const VALUE_PREFIX_BYTES = 12;
const SEGMENT_MS_MIN = 60_000;
/** Each write deletes this many expired rows at most, so deleting outpaces writing and never stalls it. */
const EXPIRED_PER_WRITE = 8;
const SCAN_ROWS_MAX = 256;
const PAGE_BYTES = 4_096;
/** LMDB holds the pages that were changed since the last checkpoint in memory. */
const DIRTY_BYTES_MAX = 256 << 20;
/** RocksDB applies the changes during the commit, which blocks the event loop. */
const APPENDED_WRITES_MAX = 20_000;
const APPENDED_BYTES_MAX = 16 << 20;
const CHEAP_CHECKPOINT_BYTES = 1 << 20;

const suffixBytesOf = { keyValue: 0, versioned: 0, expiring: 0, window: 12, duplicates: 12, session: 16 } as const;

export const isWindowed = ({ kind }: StoreSpec): boolean => suffixBytesOf[kind] > 0;

export class ByteStore {
  readonly suffixBytes: number;
  /** Since the last checkpoint. */
  pendingWrites = 0;
  pendingBytes = 0;
  /** Of the last row of a "duplicates" store. */
  sequence = 0;
  /** The highest time of any windowed key, or of any version. */
  observedMs = -1;
  gap: ChangelogGap | null = null;
  /** Of the iterators that are open. */
  readonly snapshots = new Set<Snapshot>();
  readonly #database: Database;
  readonly #kind: StoreSpec["kind"];
  readonly #retentionMs: number;
  readonly #segmentMs: number;
  /** No rows are left in the segments below this one. */
  #firstSegment = 0;

  constructor(database: Database, { kind, retentionMs = Infinity }: StoreSpec) {
    this.#database = database;
    this.#kind = kind;
    this.suffixBytes = suffixBytesOf[kind];
    this.#retentionMs = retentionMs;
    this.#segmentMs = this.suffixBytes === 0 ? 0 : Math.max(Math.floor(retentionMs / 2), SEGMENT_MS_MIN);
  }

  /** Rows with an earlier time have expired. */
  get liveFromMs(): number {
    return Math.max(0, this.observedMs - this.#retentionMs + 1);
  }

  get commitsByAppending(): boolean {
    return this.#database.commitsByAppending === true;
  }

  /** Its part of the changes that the stores of its engine may hold in memory. At a sum of 1, they checkpoint. */
  get pendingShare(): number {
    const { pendingWrites, pendingBytes } = this;
    const { commitsByAppending, sizeBytes } = this.#database;
    if (commitsByAppending) return Math.max(pendingWrites / APPENDED_WRITES_MAX, pendingBytes / APPENDED_BYTES_MAX);
    // A page for each write, but no page twice. New pages are not full.
    return Math.min(pendingWrites * PAGE_BYTES + pendingBytes, sizeBytes + 2 * pendingBytes) / DIRTY_BYTES_MAX;
  }

  /**
   * Writes to random keys change every page of the file. Waiting until they are as large as the pages that they make
   * it write again keeps the bytes written linear; until then the changelog has them.
   */
  get isWorthCheckpoint(): boolean {
    if (this.#database.commitsByAppending) return true;
    const rewrittenBytes = Math.min(this.pendingWrites * PAGE_BYTES, this.#database.sizeBytes);
    return rewrittenBytes <= Math.max(this.pendingBytes, CHEAP_CHECKPOINT_BYTES);
  }

  /** Of a key-value store. A long key is shortened. */
  get lastKey(): Uint8Array | null {
    return this.#database.last(ROWS, ROWS_END)?.[0].subarray(ROWS.length) ?? null;
  }

  get isEmpty(): boolean {
    return this.#database.scan(ROWS, ROWS_END, 1).length === 0;
  }

  get(key: Uint8Array): Row | null {
    if (this.suffixBytes > 0 && this.timeOf(key) < this.liveFromMs) return null;
    const stored = this.#database.get(this.#localKey(key));
    return stored === undefined ? null : rowOf(key, stored);
  }

  /** A null value deletes the row. */
  put(key: Uint8Array, value: Uint8Array | null, timestamp: number): void {
    if (this.suffixBytes > 0 && !this.#observe(key, value !== null)) return;
    this.pendingWrites++;
    if (this.snapshots.size > 0)
      for (const each of this.snapshots) each.beforeWrite(this.#database, this.#localKey(key));
    if (value === null) {
      this.#database.delete(this.#localKey(key));
      return;
    }
    const wholeKey = key.length - this.suffixBytes > KEY_BYTES_MAX ? key : null;
    const stored = new Uint8Array(VALUE_PREFIX_BYTES + (wholeKey?.length ?? 0) + value.length);
    putInt64(stored, 0, timestamp);
    putInt32(stored, 8, wholeKey?.length ?? 0);
    if (wholeKey !== null) stored.set(wholeKey, VALUE_PREFIX_BYTES);
    stored.set(value, stored.length - value.length);
    this.pendingBytes += key.length + stored.length;
    this.#database.put(this.#localKey(key), stored);
  }

  /** Of a key-value store, with both ends; null leaves an end open. Without a snapshot, it may see later writes. */
  *range(from: Uint8Array | null, to: Uint8Array | null, snapshot?: Snapshot): Generator<Row> {
    assert(this.suffixBytes === 0, "only a key-value store is in the order of its keys");
    const start = from === null ? ROWS : concat(ROWS, from.subarray(0, KEY_BYTES_MAX));
    const isLong = to !== null && to.length > KEY_BYTES_MAX;
    const last = to === null ? null : concat(ROWS, to.subarray(0, KEY_BYTES_MAX));
    const end = last === null ? ROWS_END : isLong ? concat(last, ABOVE_ANY_HASH) : successor(last);
    for (const row of this.#scan(start, end, snapshot)) if (isBetween(row.key, from, to)) yield row;
  }

  /** Of a key-value store. */
  *withPrefix(prefix: Uint8Array): Generator<Row> {
    const stored = prefix.subarray(0, KEY_BYTES_MAX);
    for (const row of this.#scan(concat(ROWS, stored), ROWS_END)) {
      if (compareBytes(row.key.subarray(0, stored.length), stored) !== 0) return;
      if (compareBytes(row.key.subarray(0, prefix.length), prefix) === 0) yield row;
    }
  }

  /** Of a windowed store: the rows of a key (null: of all keys) whose time is in the range, with both ends. */
  *windows(key: Uint8Array | null, fromMs: number, toMs: number, snapshot?: Snapshot): Generator<Row> {
    assert(this.suffixBytes > 0, "only a windowed store has segments");
    const firstMs = Math.max(Math.ceil(fromMs), this.liveFromMs);
    const lastMs = Math.min(Math.floor(toMs), this.observedMs);
    if (firstMs > lastMs) return;
    const shortKey = key === null ? null : shortened(key);
    for (let segment = this.#segmentOf(firstMs); segment <= this.#segmentOf(lastMs); segment++) {
      if (shortKey === null) {
        for (const row of this.#scan(segmentStart(segment), segmentStart(segment + 1), snapshot)) {
          if (this.timeOf(row.key) >= firstMs && this.timeOf(row.key) <= lastMs) yield row;
        }
      } else {
        const bound = (timeMs: number): Uint8Array => windowKey(segment, shortKey, int64Bytes(timeMs));
        yield* this.#scan(bound(firstMs), bound(lastMs + 1), snapshot);
      }
    }
  }

  timeOf(key: Uint8Array): number {
    return int64(key, key.length - this.suffixBytes);
  }

  /** The last checkpoint. Null if there is none, or the rows were written for another definition of the store. */
  load(): Checkpoint | null {
    const bytes = this.#database.get(SAVED_KEY);
    const saved = bytes === undefined ? null : (JSON.parse(Buffer.from(bytes).toString()) as Saved);
    if (saved?.version !== FORMAT_VERSION || saved.kind !== this.#kind || saved.segmentMs !== this.#segmentMs)
      return null;
    this.observedMs = saved.observedMs;
    this.sequence = saved.sequence;
    this.gap = saved.gap ?? null;
    return { ...saved, currentAtMs: Math.min(saved.currentAtMs ?? Infinity, this.#database.modifiedMs) };
  }

  /** Stores the rows together with the checkpoint. All of them must be committed in the changelog. */
  checkpoint({ topicId, offsets, currentAtMs }: Checkpoint): void {
    assert(
      offsets.every((offset) => offset === null || offset >= 0),
      "a checkpoint has the offsets from which to restore",
    );
    const layout = { version: FORMAT_VERSION, kind: this.#kind, segmentMs: this.#segmentMs };
    const saved: Saved = {
      ...layout,
      topicId,
      offsets,
      currentAtMs,
      observedMs: this.observedMs,
      sequence: this.sequence,
      gap: this.gap ?? undefined,
    };
    this.#database.put(SAVED_KEY, Buffer.from(JSON.stringify(saved)));
    this.#database.commit();
    this.pendingWrites = 0;
    this.pendingBytes = 0;
  }

  async clear(): Promise<void> {
    await this.#database.clear();
    this.pendingWrites = 0;
    this.pendingBytes = 0;
    this.observedMs = -1;
    this.sequence = 0;
    this.gap = null;
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  /** Advances the store's time, and deletes some expired rows. False if the key itself has expired. */
  #observe(key: Uint8Array, isPut: boolean): boolean {
    if (key.length < this.suffixBytes) throw new RangeError(`A key of a ${this.#kind} store is too short.`);
    const timeMs = this.timeOf(key);
    if (timeMs > this.observedMs) this.observedMs = timeMs;
    if (this.#kind === "duplicates") this.sequence = int32(key, key.length - 4);
    const liveSegment = this.#segmentOf(this.liveFromMs);
    if (this.#firstSegment < liveSegment) {
      const expired = this.#database.scan(ROWS, segmentStart(liveSegment), EXPIRED_PER_WRITE);
      for (const [localKey] of expired) this.#database.delete(localKey);
      if (expired.length < EXPIRED_PER_WRITE) this.#firstSegment = liveSegment;
    }
    return timeMs >= this.liveFromMs || (!isPut && timeMs >= 0);
  }

  #segmentOf(timeMs: number): number {
    return Math.floor(timeMs / this.#segmentMs);
  }

  #localKey(key: Uint8Array): Uint8Array {
    if (this.suffixBytes === 0) return concat(ROWS, shortened(key));
    const end = key.length - this.suffixBytes;
    return windowKey(this.#segmentOf(int64(key, end)), shortened(key.subarray(0, end)), key.subarray(end));
  }

  /** In growing steps, with no cursor open between them. */
  *#scan(start: Uint8Array, end: Uint8Array, snapshot?: Snapshot): Generator<Row> {
    const prefixBytes = this.suffixBytes === 0 ? ROWS.length : WINDOW_PREFIX_BYTES;
    for (let from = start, limit = 4; ; limit = Math.min(limit * 4, SCAN_ROWS_MAX)) {
      const pairs = this.#database.scan(from, end, limit);
      const next = pairs.length < limit ? end : successor((pairs.at(-1) as Pair)[0]);
      for (const [localKey, stored] of snapshot?.read(from, next, pairs) ?? pairs) {
        const length = int32(stored, 8);
        const wholeKey = length === 0 ? null : stored.subarray(VALUE_PREFIX_BYTES, VALUE_PREFIX_BYTES + length);
        yield rowOf(wholeKey ?? localKey.subarray(prefixBytes), stored);
      }
      if (pairs.length < limit) return;
      from = next;
    }
  }
}

export function isBetween(key: Uint8Array, from: Uint8Array | null, to: Uint8Array | null): boolean {
  return (from === null || compareBytes(key, from) >= 0) && (to === null || compareBytes(key, to) <= 0);
}

function rowOf(key: Uint8Array, stored: Uint8Array): Row {
  return { key, value: stored.subarray(VALUE_PREFIX_BYTES + int32(stored, 8)), timestamp: int64(stored, 0) };
}

export function shortened(key: Uint8Array): Uint8Array {
  if (key.length <= KEY_BYTES_MAX) return key;
  return concat(key.subarray(0, KEY_BYTES_MAX), createHash("sha256").update(key).digest());
}

const segmentStart = (segment: number): Uint8Array => concat(ROWS, int64Bytes(segment));

function windowKey(segment: number, key: Uint8Array, suffix: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(WINDOW_PREFIX_BYTES + key.length + suffix.length);
  bytes.set(ROWS);
  putInt64(bytes, 1, segment);
  putInt32(bytes, 9, key.length);
  bytes.set(key, WINDOW_PREFIX_BYTES);
  bytes.set(suffix, WINDOW_PREFIX_BYTES + key.length);
  return bytes;
}
