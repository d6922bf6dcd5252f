/** A stream of records. The operators have the names and semantics of Java's `KStream`. */
import { requireInteger, requireSync, syncResult, TopologyError } from "../errors.ts";
import { type AsyncFunction, asyncOperator } from "../operators/async.ts";
import type { ProcessorSupplier } from "../operators/processor.ts";
import { sourceTable } from "../operators/table.ts";
import type { Joiner, JoinKind } from "../operators/table-join.ts";
import { checked } from "../options.ts";
import type { StoreBuilder } from "../state/stores.ts";
import type { NodeContext, ProcessorSpec, StreamRecord, TopicExtractor } from "../topology/specs.ts";
import type { SerdeOptions } from "../topology/topology.ts";
import { JoinWindows } from "../windows.ts";
import { BranchedKStream } from "./branched.ts";
import {
  type Expiring,
  keyValueSpec,
  type Materialized,
  type Named,
  type StreamFlow,
  serdesOf,
  tableFlow,
  withSerdes,
} from "./graph.ts";
import { Grouping, KGroupedStream } from "./grouped.ts";
import { GlobalKTable, KTable } from "./ktable.ts";
import { type Joined, joinGlobalTable, joinStreams, joinTable, type StreamJoined } from "./stream-joins.ts";

/** The options of the asynchronous operators. */
export interface AsyncOptions extends Named {
  /** How many calls may be in progress in each task, at most 10,000. Default: 10. */
  readonly concurrency?: number;
}

/** The options of `process` and `processValues`. */
export interface ProcessOptions extends Named {
  /** The stores of the processor: builders, or the names of stores that `addStateStore` has added. */
  readonly stores?: readonly (string | StoreBuilder<unknown>)[];
}

/** The options of `repartition`. */
export interface Repartitioned<K, V> extends SerdeOptions<K, V>, Named {
  /** The number of partitions of the internal topic. Default: as many as the topics before it have. */
  readonly partitions?: number;
}

/** What an operator may change. A new key needs a repartition before the next aggregate or join. */
type Changes = "nothing" | "value" | "key" | "both";

const CONCURRENCY_MAX = 10_000;

/**
 * A stream of records, each of which is an event of its own. After an operator that may change the key, the next
 * aggregate or join sends the records through a repartition topic.
 */
export class KStream<K, V> {
  readonly #flow: StreamFlow;

  /** @internal */
  constructor(flow: StreamFlow) {
    this.#flow = flow;
  }

  /** Keeps the records that pass a type guard, and narrows the type of their values. */
  filter<R extends V>(predicate: (key: K, value: V) => value is R, options?: Named): KStream<K, R>;
  /** Keeps the records for which `predicate` returns true. */
  filter(predicate: (key: K, value: V) => boolean, options?: Named): KStream<K, V>;
  filter(predicate: (key: K, value: V) => boolean, options: Named = {}): KStream<K, V> {
    requireSync("filter", predicate);
    return this.#each("FILTER", "nothing", options, (context, record) => {
      if (syncResult("filter", predicate(record.key, record.value))) context.forward(record);
    });
  }

  /** Keeps the records for which `predicate` returns false. */
  filterNot(predicate: (key: K, value: V) => boolean, options: Named = {}): KStream<K, V> {
    requireSync("filterNot", predicate);
    return this.filter((key, value) => !syncResult("filterNot", predicate(key, value)), options);
  }

  /** Replaces each record with the `[key, value]` that `mapper` returns. */
  map<KR, VR>(mapper: (key: K, value: V) => readonly [KR, VR], options: Named = {}): KStream<KR, VR> {
    requireSync("map", mapper);
    return this.#each("MAP", "both", options, (context, record) => {
      const [key, value] = pairOf(mapper(record.key, record.value));
      forward(context, record, key, value);
    });
  }

  /** Replaces each value. The key stays, so no repartition follows. */
  mapValues<R>(mapper: (value: V, key: K) => R, options: Named = {}): KStream<K, R> {
    requireSync("mapValues", mapper);
    return this.#each("MAPVALUES", "value", options, (context, record) =>
      forward(context, record, record.key, mapper(record.value, record.key)),
    );
  }

  /** Replaces each record with any number of `[key, value]` pairs. */
  flatMap<KR, VR>(mapper: (key: K, value: V) => Iterable<readonly [KR, VR]>, options: Named = {}): KStream<KR, VR> {
    requireSync("flatMap", mapper);
    return this.#each("FLATMAP", "both", options, (context, record) => {
      for (const pair of listOf(mapper(record.key, record.value))) forward(context, record, ...pairOf(pair));
    });
  }

  /** Replaces each record with any number of values, all with its key. */
  flatMapValues<R>(mapper: (value: V, key: K) => Iterable<R>, options: Named = {}): KStream<K, R> {
    requireSync("flatMapValues", mapper);
    return this.#each("FLATMAPVALUES", "value", options, (context, record) => {
      for (const value of listOf(mapper(record.value, record.key))) forward(context, record, record.key, value);
    });
  }

  /** Gives each record a new key. */
  selectKey<KR>(mapper: (key: K, value: V) => KR, options: Named = {}): KStream<KR, V> {
    requireSync("selectKey", mapper);
    return this.#each("KEY-SELECT", "key", options, (context, record) =>
      forward(context, record, mapper(record.key, record.value), record.value),
    );
  }

  /** Calls `action` for each record, and passes the record on unchanged. */
  peek(action: (key: K, value: V) => void, options: Named = {}): KStream<K, V> {
    requireSync("peek", action);
    return this.#each("PEEK", "nothing", options, (context, record) => {
      syncResult("peek", action(record.key, record.value));
      context.forward(record);
    });
  }

  /** Calls `action` for each record, and ends the stream. */
  foreach(action: (key: K, value: V) => void, options: Named = {}): void {
    requireSync("foreach", action);
    this.#each("FOREACH", "nothing", options, (_context, record) =>
      syncResult("foreach", action(record.key, record.value)),
    );
  }

  /**
   * Replaces each value with the result of an asynchronous call. Several calls run at once, those of one key one after
   * the other. The signal aborts when the task is closed.
   */
  mapValuesAsync<R>(
    mapper: (value: V, key: K, signal: AbortSignal) => PromiseLike<R>,
    options: AsyncOptions = {},
  ): KStream<K, R> {
    return this.#async("MAPVALUES", "value", options, async (key, value, signal) => [
      [key, await mapper(value as V, key as K, signal)],
    ]);
  }

  /** Replaces each record with the `[key, value]` pairs of an asynchronous call, which runs as in `mapValuesAsync`. */
  flatMapAsync<KR, VR>(
    mapper: (key: K, value: V, signal: AbortSignal) => PromiseLike<Iterable<readonly [KR, VR]>>,
    options: AsyncOptions = {},
  ): KStream<KR, VR> {
    return this.#async("FLATMAP", "both", options, async (key, value, signal) =>
      Array.from(listOf(await mapper(key as K, value as V, signal)), pairOf),
    );
  }

  /** Makes an asynchronous call for each record, as in `mapValuesAsync`, and ends the stream. */
  foreachAsync(
    action: (key: K, value: V, signal: AbortSignal) => PromiseLike<unknown>,
    options: AsyncOptions = {},
  ): void {
    this.#async("FOREACH", "nothing", options, async (key, value, signal) => {
      await action(key as K, value as V, signal);
      return [];
    });
  }

  /** Begins to divide the stream into branches. */
  split(options: Named = {}): BranchedKStream<K, V> {
    return new BranchedKStream(this.#flow, checked(options).name);
  }

  /** Returns one stream with the records of this one and of `other`. */
  merge(other: KStream<K, V>, options: Named = {}): KStream<K, V> {
    const [left, right] = [this.#flow, other.#flow];
    if (left.graph !== right.graph) throw new TopologyError("Only streams of one builder can be merged.");
    const node = left.graph.name("KSTREAM-MERGE", checked(options).name);
    left.graph.processor(node, [left.node, right.node], (context) => (record) => context.forward(record));
    const isSameKeySerde = right.keySerde !== undefined && serdesOf(left).keySerde === serdesOf(right).keySerde;
    return new KStream({
      graph: left.graph,
      node,
      keySerde: isSameKeySerde ? left.keySerde : undefined,
      valueSerde: left.valueSerde === right.valueSerde ? left.valueSerde : undefined,
      sources: [...left.sources, ...right.sources],
      needsRepartition: left.needsRepartition || right.needsRepartition,
      nullKeyFilters: [...left.nullKeyFilters, ...right.nullKeyFilters],
    });
  }

  /** Sends the records through an internal topic, which is partitioned by the key. */
  repartition(options: Repartitioned<K, V> = {}): KStream<K, V> {
    const flow = withSerdes(this.#flow, options);
    const partitions = options.partitions === undefined ? 0 : requireInteger("partitions", options.partitions, 1);
    const name = options.name ?? flow.graph.name("KSTREAM-REPARTITION");
    return new KStream(flow.graph.repartition(flow, name, partitions));
  }

  /** Writes the records to a topic. If `topic` is a function, it chooses the topic of each record. */
  to(topic: string | TopicExtractor<K, V>, options: SerdeOptions<K, V> & Named = {}): void {
    const { graph } = this.#flow;
    if (typeof topic === "function") requireSync("to", topic);
    graph.sink(
      graph.name("KSTREAM-SINK", options.name),
      withSerdes(this.#flow, options),
      topic as string | TopicExtractor,
      false,
    );
  }

  /** Returns a table with the latest value of each key. A null value deletes the key. */
  toTable(options: Materialized<K, V> & Partial<Expiring> = {}): KTable<K, NonNullable<V>> {
    const input = withSerdes(this.#flow, options);
    const { graph } = input;
    const name = graph.name("KSTREAM-TOTABLE", options.name);
    const storeName = graph.storeName("KSTREAM-TOTABLE", options.store);
    const flow = input.needsRepartition ? graph.repartition(input, name) : input;
    return new KTable(tableFlow(flow, name, sourceTable(keyValueSpec(storeName, flow, options))));
  }

  /** Groups the records by their key, for an aggregate. */
  groupByKey(options: SerdeOptions<K, V> & Named = {}): KGroupedStream<NonNullable<K>, NonNullable<V>> {
    return new KGroupedStream(new Grouping(withSerdes(this.#flow, options), options.name));
  }

  /** Groups the records by a new key, for an aggregate. They go through a repartition topic. */
  groupBy<KR>(
    selector: (key: K, value: V) => KR,
    options: SerdeOptions<KR, V> & Named = {},
  ): KGroupedStream<NonNullable<KR>, NonNullable<V>> {
    return this.selectKey(selector, options).groupByKey(options);
  }

  /** Joins each record with every record of `other` that has the same key and lies within `windows`. */
  join<VO, R>(
    other: KStream<K, VO>,
    joiner: (left: NonNullable<V>, right: NonNullable<VO>, key: K) => R,
    windows: JoinWindows,
    options?: StreamJoined<K, V, VO>,
  ): KStream<K, R>;
  /** Joins each record with the table's value for its key, and drops a record that has none. */
  join<VO, R>(
    table: KTable<K, VO>,
    joiner: (left: NonNullable<V>, right: VO, key: K) => R,
    options?: Joined<K, V>,
  ): KStream<K, R>;
  /**
   * Joins each record with the global table's value for the key that `keyOf` returns, and drops a record that has none.
   */
  join<KO, VO, R>(
    table: GlobalKTable<KO, VO>,
    keyOf: (key: K, value: NonNullable<V>) => KO | null,
    joiner: (left: NonNullable<V>, right: VO, key: K) => R,
    options?: Named,
  ): KStream<K, R>;
  join(other: unknown, ...rest: unknown[]): unknown {
    return this.#join("inner", other, rest);
  }

  /**
   * As `join` of two streams, but a record of this stream that has no partner when its window closes is joined with
   * null.
   */
  leftJoin<VO, R>(
    other: KStream<K, VO>,
    joiner: (left: NonNullable<V>, right: VO | null, key: K) => R,
    windows: JoinWindows,
    options?: StreamJoined<K, V, VO>,
  ): KStream<K, R>;
  /** Joins each record with the table's value for its key, or with null if there is none. */
  leftJoin<VO, R>(
    table: KTable<K, VO>,
    joiner: (left: NonNullable<V>, right: VO | null, key: K) => R,
    options?: Joined<K, V>,
  ): KStream<K, R>;
  /**
   * Joins each record with the global table's value for the key that `keyOf` returns, or with null if there is none.
   */
  leftJoin<KO, VO, R>(
    table: GlobalKTable<KO, VO>,
    keyOf: (key: K, value: NonNullable<V>) => KO | null,
    joiner: (left: NonNullable<V>, right: VO | null, key: K) => R,
    options?: Named,
  ): KStream<K, R>;
  leftJoin(other: unknown, ...rest: unknown[]): unknown {
    return this.#join("left", other, rest);
  }

  /**
   * As `join` of two streams, but a record of either stream that has no partner when its window closes is joined with
   * null.
   */
  outerJoin<VO, R>(
    other: KStream<K, VO>,
    joiner: (left: V | null, right: VO | null, key: K) => R,
    windows: JoinWindows,
    options: StreamJoined<K, V, VO> = {},
  ): KStream<K, R> {
    return this.#join("outer", other, [joiner, windows, options]);
  }

  /** Runs a processor, which can use stores and may change keys. */
  process<KR, VR>(supplier: ProcessorSupplier<K, V, KR, VR>, options: ProcessOptions = {}): KStream<KR, VR> {
    return this.#process("PROCESSOR", "both", supplier, options);
  }

  /** Runs a processor that must forward the key it got, so that no repartition follows. */
  processValues<R>(supplier: ProcessorSupplier<K, V, K, R>, options: ProcessOptions = {}): KStream<K, R> {
    return this.#process("PROCESSVALUES", "value", supplier, options);
  }

  #join<R>(kind: JoinKind, other: unknown, [first, second, third]: readonly unknown[]): KStream<K, R> {
    const flow = this.#flow;
    requireSync("A join", first);
    if (other instanceof KStream) {
      if (!(second instanceof JoinWindows)) throw new TopologyError("A join of two streams needs JoinWindows.");
      return new KStream(
        joinStreams({ kind, windows: second, joiner: first as Joiner }, flow, other.#flow, third ?? {}),
      );
    }
    if (kind === "outer") throw new TopologyError("outerJoin needs another stream.");
    if (other instanceof KTable) return new KStream(joinTable(kind, flow, other.flow, first as Joiner, second ?? {}));
    if (!(other instanceof GlobalKTable)) throw new TopologyError("A join needs a KStream, KTable or GlobalKTable.");
    requireSync("A join", second);
    const functions = [first as (key: unknown, value: unknown) => unknown, second as Joiner] as const;
    return new KStream(joinGlobalTable(kind, flow, other.store, functions, checked(third ?? {})));
  }

  #process<KR, VR>(
    prefix: string,
    changes: Changes,
    supplier: ProcessorSupplier<K, V, KR, VR>,
    options: ProcessOptions,
  ): KStream<KR, VR> {
    const { name, stores = [] } = checked(options);
    const { graph, node: parent } = this.#flow;
    const node = graph.name(`KSTREAM-${prefix}`, name);
    graph.topology.addUserProcessor(node, supplier, [parent], changes === "value");
    for (const store of stores) {
      if (typeof store === "string") graph.topology.connectProcessorAndStateStores(node, store);
      else graph.topology.addStateStore(store, node);
    }
    return this.#after(node, changes);
  }

  #async<KR, VR>(prefix: string, changes: Changes, options: AsyncOptions, call: AsyncFunction): KStream<KR, VR> {
    const concurrency = requireInteger("concurrency", checked(options).concurrency ?? 10, 1);
    if (concurrency > CONCURRENCY_MAX) throw new TopologyError(`concurrency must be at most ${CONCURRENCY_MAX}.`);
    const { graph, node: parent } = this.#flow;
    const name = graph.name(`KSTREAM-${prefix}-ASYNC`, options.name);
    const create = asyncOperator(call, concurrency);
    graph.topology.parts.nodes.push({
      kind: "processor",
      name,
      parents: [parent],
      isAsync: true,
      create,
      stores: () => [],
    });
    return this.#after(name, changes);
  }

  #each<KR, VR>(
    prefix: string,
    changes: Changes,
    options: Named,
    process: (context: NodeContext, record: StreamRecord<K, V>) => void,
  ): KStream<KR, VR> {
    return this.#add(
      prefix,
      changes,
      checked(options),
      (context) => (record) => process(context, record as StreamRecord<K, V>),
    );
  }

  #add<KR, VR>(prefix: string, changes: Changes, { name }: Named, create: ProcessorSpec["create"]): KStream<KR, VR> {
    const { graph, node: parent } = this.#flow;
    const node = graph.name(`KSTREAM-${prefix}`, name);
    graph.processor(node, [parent], create);
    return this.#after(node, changes);
  }

  #after<KR, VR>(node: string, changes: Changes): KStream<KR, VR> {
    const flow = this.#flow;
    const hasNewKey = changes === "key" || changes === "both";
    const hasNewValue = changes === "value" || changes === "both";
    return new KStream({
      ...flow,
      node,
      keySerde: hasNewKey ? undefined : flow.keySerde,
      valueSerde: hasNewValue ? undefined : flow.valueSerde,
      needsRepartition: flow.needsRepartition || hasNewKey,
    });
  }
}

function forward(context: NodeContext, { timestamp, headers }: StreamRecord, key: unknown, value: unknown): void {
  context.forward({ key: key ?? null, value: value ?? null, timestamp, headers });
}

function pairOf<K, V>(pair: readonly [K, V]): readonly [K, V] {
  if (Array.isArray(pair) && pair.length === 2) return pair;
  throw new TypeError("The mapper must return [key, value].");
}

/** A string is iterable too, and would become its characters. */
function listOf<T>(items: Iterable<T>): Iterable<T> {
  if (typeof items === "object" && items !== null && Symbol.iterator in items) return items;
  throw new TypeError("The mapper must return an array or another iterable.");
}
