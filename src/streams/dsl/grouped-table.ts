/** A table that is grouped by a new key. Its changes go through a repartition topic with their old values. */
import { isDeepStrictEqual } from "node:util";
import { putVarint, sizeOfVarint } from "../../../protocol/records/varint.ts";
import { concat } from "../bytes.ts";
import { requireSync } from "../errors.ts";
import { type Fold, tableAggregate } from "../operators/aggregate.ts";
import { deserialize, type Serde, serialize } from "../serdes.ts";
import type { Change, ProcessorSpec } from "../topology/specs.ts";
import { type Flow, keyValueSpec, type Materialized, serdesOf, tableFlow } from "./graph.ts";
import { type Aggregation, type Aggregator, aggregating, counting, type Reducer, reducing } from "./grouped.ts";
import type { KTable } from "./ktable.ts";

type Pair = readonly [key: unknown, value: unknown];

/** Sends the old value to its group, and then the new value to its own: in one record, if the group is the same. */
export function regroup(selector: (key: unknown, value: unknown) => Pair | null): ProcessorSpec["create"] {
  const select = (key: unknown, value: unknown): Pair | null => {
    const pair = value === null ? null : selector(key, value);
    return (pair?.[0] ?? null) === null || (pair?.[1] ?? null) === null ? null : pair;
  };
  return (context) => (record) => {
    const change = record.value as Change;
    if (change.isOutdated === true) return;
    const added = select(record.key, change.newValue);
    const removed = select(record.key, change.oldValue);
    const forward = (key: unknown, newValue: unknown, oldValue: unknown): void =>
      context.forward({ ...record, key, value: { newValue, oldValue } });
    if (added !== null && removed !== null && isDeepStrictEqual(added[0], removed[0])) {
      return forward(added[0], added[1], removed[1]);
    }
    if (removed !== null) forward(removed[0], null, removed[1]);
    if (added !== null) forward(added[0], added[1], null);
  };
}

const flags = { old: 0, new: 1, both: 2 } as const;

/** As Java writes it: one value, or the length of the new one as a varint and both; then a flag. */
function changeSerde(inner: Serde<unknown>): Serde<Change> {
  return {
    serialize({ newValue, oldValue }, topic) {
      const [added, removed] = [serialize(inner, newValue, topic), serialize(inner, oldValue, topic)];
      if (added === null) return concat(removed as Uint8Array, Uint8Array.of(flags.old));
      if (removed === null) return concat(added, Uint8Array.of(flags.new));
      const length = new Uint8Array(sizeOfVarint(added.length));
      putVarint(length, 0, added.length);
      return concat(length, added, removed, Uint8Array.of(flags.both));
    },
    deserialize(bytes, topic) {
      const [added, removed] = splitChange(bytes);
      return { newValue: deserialize(inner, added, topic), oldValue: deserialize(inner, removed, topic) };
    },
    open: async (use) => inner.open?.(use),
    load(bytes, topic) {
      const loading = splitChange(bytes).flatMap((part) => (part === null ? [] : (inner.load?.(part, topic) ?? [])));
      return loading.length === 0 ? undefined : Promise.all(loading).then(() => {});
    },
  };
}

function splitChange(bytes: Uint8Array): [added: Uint8Array | null, removed: Uint8Array | null] {
  const end = bytes.length - 1;
  if (bytes[end] === flags.old) return [null, bytes.subarray(0, end)];
  if (bytes[end] === flags.new) return [bytes.subarray(0, end), null];
  if (bytes[end] !== flags.both) throw new RangeError(`A change has the unknown flag ${bytes[end]}.`);
  let [at, zigZag] = [0, 0];
  for (let byte = 0x80; byte >= 0x80; at++) {
    byte = bytes[at] ?? 0;
    zigZag |= (byte & 0x7f) << (7 * at);
  }
  const length = zigZag >>> 1;
  return [bytes.subarray(at, at + length), bytes.subarray(at + length, end)];
}

/**
 * A table that is grouped by a new key. When a row changes, its old value leaves its group and the new one is added.
 */
export class KGroupedTable<K, V> {
  readonly #flow: Flow;
  readonly #name: string | undefined;
  #repartitioned: Flow | null = null;

  /** @internal */
  constructor(flow: Flow, name: string | undefined) {
    this.#flow = flow;
    this.#name = name;
  }

  /** Counts the rows of each group. */
  count(options: Materialized<K, number> = {}): KTable<K, number, never> {
    return this.#table(counting, (_key, _value, count) => (count as number) - 1, options);
  }

  /** Combines the values of each group into one of the same type. `subtractor` takes an old value out again. */
  reduce(adder: Reducer<V>, subtractor: Reducer<V>, options: Materialized<K, V> = {}): KTable<K, V, never> {
    requireSync("reduce", subtractor);
    const subtract: Fold = (_key, value, aggregate) => subtractor(aggregate as V, value as V);
    return this.#table(reducing(adder, this.#flow.valueSerde), subtract, options);
  }

  /**
   * Combines the values of each group, starting from the value of `initializer`. `subtractor` takes an old value out
   * again.
   */
  aggregate<A>(
    initializer: () => A,
    adder: Aggregator<K, V, A>,
    subtractor: Aggregator<K, V, A>,
    options: Materialized<K, A> = {},
  ): KTable<K, A, never> {
    requireSync("aggregate", subtractor);
    return this.#table(aggregating(initializer, adder), subtractor as Fold, options);
  }

  #table<A>(
    { prefix, valueSerde, add }: Aggregation,
    subtract: Fold,
    options: Materialized<K, A>,
  ): KTable<K, A, never> {
    const flow = this.#flow;
    const { graph } = flow;
    const storeName = graph.storeName("KTABLE-AGGREGATE", options.store);
    const sink = graph.name("KSTREAM-SINK", options.name && `${options.name}-sink`);
    const source = graph.name("KSTREAM-SOURCE", options.name && `${options.name}-source`);
    const name = graph.name(`KTABLE-${prefix}`, options.name);
    const serdes = { keySerde: options.keySerde ?? flow.keySerde, valueSerde: options.valueSerde ?? valueSerde };
    if (this.#name === undefined || this.#repartitioned === null) {
      const keySerde = flow.keySerde ?? serdes.keySerde;
      const changes = { ...flow, keySerde, valueSerde: changeSerde(serdesOf(flow).valueSerde) };
      const topic = `${this.#name ?? storeName}-repartition`;
      this.#repartitioned = graph.through(changes, { topic, sink, source, partitions: 0 });
    }
    const table = tableAggregate(keyValueSpec(storeName, { graph, ...serdes }, options), add, subtract);
    return graph.wrap.table(tableFlow({ ...this.#repartitioned, ...serdes }, name, table));
  }
}
