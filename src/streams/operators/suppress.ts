/**
 * Holds back the changes of a table until stream time has passed a limit, and then forwards the last one of each key.
 *
 *     0 | key          the buffer time, the value before the first change, the last value, the headers
 *     1 | time | key   empty: the order in which keys leave
 */
import { concat, int32, int64, int64Bytes, joinParts, splitParts } from "../bytes.ts";
import { requireInteger, StreamsError } from "../errors.ts";
import { checked } from "../options.ts";
import { deserialize, type Serde, serialize } from "../serdes.ts";
import type { StateStore } from "../state/state-store.ts";
import type { Change, NodeContext, RecordHeader, StoreSpec, StreamRecord } from "../topology/specs.ts";
import type { Windowed } from "../windows.ts";
import { observe } from "./aggregate.ts";
import { ChangedRows } from "./changed-rows.ts";
import { type Buffered, isPartList, javaBufferRow, unknownRow } from "./java-rows.ts";
import type { TableOperator } from "./table.ts";

/** Limits the buffer in which `suppress` holds changes back. */
export interface BufferConfig {
  /** The most records that the buffer of one task may hold. Default: no limit; the buffer is on disk. */
  readonly maxRecords?: number;
  /** Whether a full buffer forwards its oldest records early, or stops the application. Default: "emitEarly". */
  readonly whenFull?: "emitEarly" | "shutDown";
}

/** Says how long `KTable.suppress` holds changes back. */
export class Suppressed {
  /** How much stream time a change is held back; null if until its window closes. */
  readonly timeLimitMs: number | null;
  /** The limits of the buffer. */
  readonly buffer: BufferConfig;

  private constructor(timeLimitMs: number | null, buffer: BufferConfig) {
    this.timeLimitMs = timeLimitMs;
    this.buffer = checked(buffer);
    if (buffer.maxRecords !== undefined) requireInteger("maxRecords", buffer.maxRecords, 1);
  }

  /** One final result for each window. A full buffer stops the application. */
  static untilWindowCloses(buffer: Pick<BufferConfig, "maxRecords"> = {}): Suppressed {
    return new Suppressed(null, { ...buffer, whenFull: "shutDown" });
  }

  /** At most one result for each key in this much stream time. */
  static untilTimeLimit(timeLimitMs: number, buffer: BufferConfig = {}): Suppressed {
    return new Suppressed(requireInteger("The time limit", timeLimitMs, 0), buffer);
  }
}

export interface Suppression {
  readonly suppressed: Suppressed;
  /** How long after its buffer time a key leaves: the time limit, or the grace of the windows. */
  readonly delayMs: number;
  /** Bytes to bytes, with the table's serdes as `content`. */
  readonly spec: StoreSpec;
}

const BY_KEY = Uint8Array.of(0);
const BY_TIME = Uint8Array.of(1);
const EMPTY = new Uint8Array(0);

export function suppressedTable(parent: TableOperator, suppression: Suppression): TableOperator {
  parent.sendOldValues(true);
  const { spec } = suppression;
  return {
    isVersioned: false,
    stores: () => [spec],
    create(context) {
      const buffer = new SuppressionBuffer(context, suppression);
      return (record) => buffer.add(record);
    },
    sendOldValues: () => true,
    view() {
      const view = parent.view();
      return {
        stores: [...view.stores, spec],
        open(context) {
          const lookUp = view.open(context);
          const rows = new BufferRows(context.task.store(spec.name));
          // Until a change has reached the buffer, the table before shows it already.
          const unbuffered = new ChangedRows(context.task, view.stores, (key) => lookUp(key));
          rows.store.watchers.push((key) => unbuffered.delete(key));
          return (key) => {
            const buffered = rows.get(rows.keyBytes(key));
            if (buffered === null) {
              const before = unbuffered.get(key);
              return before === undefined ? lookUp(key) : before;
            }
            return buffered.oldValue === null ? null : { value: rows.valueOf(buffered.oldValue), timestamp: -1 };
          };
        },
      };
    },
  };
}

class BufferRows {
  readonly store: StateStore;
  readonly #serdes: Record<"keySerde" | "valueSerde", Serde<unknown>>;

  constructor(store: StateStore) {
    this.store = store;
    this.#serdes = store.spec.content ?? store.spec;
  }

  keyBytes(key: unknown): Uint8Array {
    return this.#serdes.keySerde.serialize(key, this.store.topic);
  }

  keyOf(bytes: Uint8Array): unknown {
    return this.#serdes.keySerde.deserialize(bytes, this.store.topic);
  }

  valueBytes(value: unknown): Uint8Array | null {
    return serialize(this.#serdes.valueSerde, value, this.store.topic);
  }

  valueOf(bytes: Uint8Array | null): unknown {
    return deserialize(this.#serdes.valueSerde, bytes, this.store.topic);
  }

  get(key: Uint8Array): Buffered | null {
    const entry = this.store.get(concat(BY_KEY, key));
    if (entry === null) return null;
    const [time, oldValue = null, newValue = null, ...rest] = splitParts(entry.value as Uint8Array);
    const headers: RecordHeader[] = [];
    for (let at = 0; at < rest.length; at += 2) {
      headers.push({ key: Buffer.from(rest[at] as Uint8Array).toString(), value: rest[at + 1] ?? null });
    }
    return { timeMs: int64(time as Uint8Array, 0), timestamp: entry.timestamp, oldValue, newValue, headers };
  }

  put(key: Uint8Array, buffered: Buffered): void {
    this.store.put(concat(BY_KEY, key), rowValue(buffered), buffered.timestamp);
  }
}

function rowValue({ timeMs, oldValue, newValue, headers }: Buffered): Uint8Array {
  const headerParts = headers.flatMap((header) => [Buffer.from(header.key), header.value]);
  return joinParts([int64Bytes(timeMs), oldValue, newValue, ...headerParts]);
}

/** Java has one row for each key, without a prefix. */
export const adoptBufferRow: NonNullable<StoreSpec["adopt"]> = (row, { store, stableKey }) => {
  const { key, value } = row;
  const stable = (bytes: Uint8Array): Uint8Array =>
    stableKey((store.spec.content ?? store.spec).keySerde, store.topic, bytes);
  const isIndex = key[0] === BY_TIME[0] && value.length === 0;
  if (isIndex || (key[0] === BY_KEY[0] && value.length >= 12 && int32(value, 0) === 8 && isPartList(value))) {
    const inner = key.subarray(isIndex ? 9 : 1);
    const rewritten = stable(inner);
    return rewritten === inner ? null : [{ ...row, key: concat(key.subarray(0, isIndex ? 9 : 1), rewritten) }];
  }
  const buffered = javaBufferRow(value);
  if (buffered === null) throw unknownRow(store);
  const { timeMs, timestamp } = buffered;
  return [
    { key: concat(BY_KEY, stable(key)), value: rowValue(buffered), timestamp },
    { key: concat(BY_TIME, int64Bytes(timeMs), stable(key)), value: EMPTY, timestamp },
  ];
};

class SuppressionBuffer {
  readonly #context: NodeContext;
  readonly #suppression: Suppression;
  readonly #rows: BufferRows;
  #count = 0;
  /** No key has an earlier buffer time. */
  #oldestMs = -1;

  constructor(context: NodeContext, suppression: Suppression) {
    this.#context = context;
    this.#suppression = suppression;
    this.#rows = new BufferRows(context.task.store(suppression.spec.name));
    if (suppression.suppressed.buffer.maxRecords === undefined) return;
    for (const _ of this.#rows.store.range(BY_TIME, null)) this.#count++;
  }

  add({ key, value, timestamp, headers }: StreamRecord): void {
    const rows = this.#rows;
    const { suppressed, delayMs } = this.#suppression;
    const change = value as Change;
    const keyBytes = rows.keyBytes(key);
    const earlier = rows.get(keyBytes);
    const timeMs =
      earlier?.timeMs ?? (suppressed.timeLimitMs === null ? (key as Windowed<unknown>).window.end : timestamp);
    const oldValue = earlier === null ? rows.valueBytes(change.oldValue) : earlier.oldValue;
    rows.store.beforeChange(key);
    rows.put(keyBytes, { timeMs, timestamp, oldValue, newValue: rows.valueBytes(change.newValue), headers });
    if (earlier === null) {
      rows.store.put(concat(BY_TIME, int64Bytes(timeMs), keyBytes), EMPTY, timestamp);
      this.#oldestMs = Math.min(this.#oldestMs, timeMs);
      this.#count++;
    }
    const expiredUpTo = observe(this.#context, timestamp) - delayMs;
    const { maxRecords = Infinity, whenFull } = suppressed.buffer;
    const capacity = whenFull === "shutDown" ? Infinity : maxRecords;
    if (this.#oldestMs <= expiredUpTo || this.#count > capacity) this.#evict(expiredUpTo, capacity);
    if (this.#count > maxRecords) {
      throw new StreamsError(`The buffer of ${this.#context.name} has more than its maxRecords of ${maxRecords} keys.`);
    }
  }

  #evict(expiredUpTo: number, capacity: number): void {
    const rows = this.#rows;
    this.#oldestMs = Infinity;
    for (const row of rows.store.range(BY_TIME, null)) {
      const indexKey = row.key as Uint8Array;
      if (int64(indexKey, 1) > expiredUpTo && this.#count <= capacity) {
        this.#oldestMs = int64(indexKey, 1);
        return;
      }
      const key = indexKey.subarray(9);
      const buffered = rows.get(key);
      rows.store.put(indexKey, null, buffered?.timestamp ?? row.timestamp);
      this.#count--;
      // Two encodings of a key that were adopted as one have left two rows in the order.
      if (buffered === null) continue;
      const { timestamp, oldValue, newValue, headers } = buffered;
      const decodedKey = rows.keyOf(key);
      rows.store.beforeChange(decodedKey);
      rows.store.put(concat(BY_KEY, key), null, timestamp);
      // No result of the window has been forwarded, so there is nothing to delete.
      if (newValue === null && this.#suppression.suppressed.timeLimitMs === null) continue;
      const change: Change = { newValue: rows.valueOf(newValue), oldValue: rows.valueOf(oldValue) };
      this.#context.forward({ key: decodedKey, value: change, timestamp, headers });
    }
  }
}
