/** Streams that are grouped by key, and optionally by window, for an aggregate. */
import { requireSync } from "../errors.ts";
import type { Fold } from "../operators/aggregate.ts";
import { longSerde, type Serde } from "../serdes.ts";
import { SessionWindows, type SlidingWindows, type TimeWindows, type Windowed } from "../windows.ts";
import { CogroupedKStream } from "./cogrouped.ts";
import { type Expiring, keyValueSpec, type Materialized, type StreamFlow, type TableFlow, tableFlow } from "./graph.ts";
import type { KTable } from "./ktable.ts";
import { bySession, byTime, type Merger, merging, unwindowed, type Windowing } from "./windowing.ts";

/** Returns a key's new aggregate, given a value and the aggregate so far. */
export type Aggregator<K, V, A> = (key: K, value: V, aggregate: A) => A;
/** Combines the result so far with the next value. */
export type Reducer<V> = (aggregate: V, value: V) => V;

/** How a table of windows is stored. */
export interface WindowedMaterialized<K, V> extends Materialized<K, V> {
  /**
   * How long a window can be queried. Default and minimum: its size (twice if sliding) or gap, plus the grace period.
   */
  readonly retentionMs?: number;
}

export interface Aggregation {
  readonly prefix: "AGGREGATE" | "REDUCE";
  readonly valueSerde: Serde<unknown> | undefined;
  readonly add: Fold;
}

export const counting: Aggregation = {
  prefix: "AGGREGATE",
  valueSerde: longSerde,
  add: (_key, _value, count) => ((count as number | null) ?? 0) + 1,
};

export function reducing<V>(reducer: Reducer<V>, valueSerde: Serde<unknown> | undefined): Aggregation {
  requireSync("reduce", reducer);
  const add: Fold = (_key, value, aggregate) => (aggregate === null ? value : reducer(aggregate as V, value as V));
  return { prefix: "REDUCE", valueSerde, add };
}

export function aggregating<K, V, A>(initializer: () => A, aggregator: Aggregator<K, V, A>): Aggregation {
  requireSync("aggregate", initializer, aggregator);
  const add: Fold = (key, value, aggregate) =>
    aggregator(key as K, value as V, (aggregate as A | null) ?? initializer());
  return { prefix: "AGGREGATE", valueSerde: undefined, add };
}

/** @internal A grouped stream. With a name, its aggregates share one repartition topic. */
export class Grouping {
  readonly flow: StreamFlow;
  readonly #name: string | undefined;
  #repartitioned: StreamFlow | null = null;

  constructor(flow: StreamFlow, name: string | undefined) {
    this.flow = flow;
    this.#name = name;
  }

  aggregate<K, V>(
    { prefix, valueSerde, add }: Aggregation,
    options: WindowedMaterialized<K, V>,
    windowing: Windowing,
  ): TableFlow {
    const { graph } = this.flow;
    const storeName = graph.storeName(`KSTREAM-${prefix}`, options.store);
    const name = graph.name(`KSTREAM-${prefix}`, options.name);
    const serdes = { keySerde: options.keySerde ?? this.flow.keySerde, valueSerde: options.valueSerde ?? valueSerde };
    const input = this.input(storeName, serdes.keySerde);
    const store = windowing.store(keyValueSpec(storeName, { graph, ...serdes }, options), options.retentionMs);
    const flow = { ...input, ...serdes, keySerde: windowing.keySerde(serdes.keySerde, store) };
    return tableFlow(flow, name, windowing.operator(store, add), windowing.closeDelayMs);
  }

  /** It would need a repartition topic with the name of the store. */
  get needsStoreName(): boolean {
    return this.flow.needsRepartition && this.#name === undefined;
  }

  input(storeName: string, keySerde: Serde<unknown> | undefined): StreamFlow {
    const { flow } = this;
    if (!flow.needsRepartition) return flow;
    if (this.#name !== undefined && this.#repartitioned !== null) flow.graph.repartitionNames(this.#name);
    else {
      const input = { ...flow, keySerde: flow.keySerde ?? keySerde };
      this.#repartitioned = flow.graph.repartition(input, this.#name ?? storeName);
    }
    return this.#repartitioned;
  }
}

/** A stream that is grouped by key, ready for an aggregate. Records with a null key or value are dropped. */
export class KGroupedStream<K, V> {
  /** @internal */
  readonly grouping: Grouping;
  /** Only carries the key and value types for the compiler. It has no value at run time. */
  declare readonly type?: (key: K) => V;

  /** @internal */
  constructor(grouping: Grouping) {
    this.grouping = grouping;
  }

  /** Counts the records of each key, and deletes a key after `ttlMs`. */
  count(options: Materialized<K, number> & Expiring): KTable<K, number>;
  /** Counts the records of each key. */
  count(options?: Materialized<K, number>): KTable<K, number, never>;
  count(options: Materialized<K, number> = {}): KTable<K, number, never> {
    return this.#table(counting, options);
  }

  /** Combines the values of each key into one of the same type, and deletes a key after `ttlMs`. */
  reduce(reducer: Reducer<V>, options: Materialized<K, V> & Expiring): KTable<K, V>;
  /** Combines the values of each key into one of the same type. The first value is the first result. */
  reduce(reducer: Reducer<V>, options?: Materialized<K, V>): KTable<K, V, never>;
  reduce(reducer: Reducer<V>, options: Materialized<K, V> = {}): KTable<K, V, never> {
    return this.#table(reducing(reducer, this.grouping.flow.valueSerde), options);
  }

  /**
   * Combines the values of each key, starting from the value of `initializer`. An aggregator that returns null deletes
   * the key.
   */
  aggregate<A>(
    initializer: () => A,
    aggregator: Aggregator<K, V, A>,
    options?: Materialized<K, A> & { readonly ttlMs?: never },
  ): KTable<K, A, never>;
  /** Combines the values of each key, starting from the value of `initializer`, and deletes a key after `ttlMs`. */
  aggregate<A>(
    initializer: () => A,
    aggregator: Aggregator<K, V, A>,
    options: Materialized<K, A> & Expiring,
  ): KTable<K, A>;
  aggregate<A>(
    initializer: () => A,
    aggregator: Aggregator<K, V, A>,
    options: Materialized<K, A> = {},
  ): KTable<K, A, never> {
    return this.#table(aggregating(initializer, aggregator), options);
  }

  /** Begins one aggregate of several streams, each with its own aggregator. */
  cogroup<A>(aggregator: Aggregator<K, V, A>): CogroupedKStream<K, A> {
    return new CogroupedKStream<K, A>().cogroup(this, aggregator);
  }

  /** Aggregates each time window separately. */
  windowedBy(windows: TimeWindows | SlidingWindows): TimeWindowedKStream<K, V>;
  /** Aggregates each session separately. */
  windowedBy(windows: SessionWindows): SessionWindowedKStream<K, V>;
  windowedBy(
    windows: TimeWindows | SlidingWindows | SessionWindows,
  ): TimeWindowedKStream<K, V> | SessionWindowedKStream<K, V> {
    if (windows instanceof SessionWindows) return new SessionWindowedKStream(this.grouping, windows);
    return new TimeWindowedKStream(this.grouping, byTime(windows));
  }

  #table<A>(aggregation: Aggregation, options: Materialized<K, A>): KTable<K, A, never> {
    const flow = this.grouping.aggregate(aggregation, options, unwindowed);
    return flow.graph.wrap.table(flow);
  }
}

/** A stream that is grouped by key and time window. */
export class TimeWindowedKStream<K, V> {
  readonly #grouping: Grouping;
  readonly #windowing: Windowing;

  /** @internal */
  constructor(grouping: Grouping, windowing: Windowing) {
    this.#grouping = grouping;
    this.#windowing = windowing;
  }

  /** Counts the records of each key and window. */
  count(options: WindowedMaterialized<K, number> = {}): KTable<Windowed<K>, number, never> {
    return this.#table(counting, options);
  }

  /** Combines the values of each key and window into one of the same type. */
  reduce(reducer: Reducer<V>, options: WindowedMaterialized<K, V> = {}): KTable<Windowed<K>, V, never> {
    return this.#table(reducing(reducer, this.#grouping.flow.valueSerde), options);
  }

  /** Combines the values of each key and window, starting from the value of `initializer`. */
  aggregate<A>(
    initializer: () => A,
    aggregator: Aggregator<K, V, A>,
    options: WindowedMaterialized<K, A> = {},
  ): KTable<Windowed<K>, A, never> {
    return this.#table(aggregating(initializer, aggregator), options);
  }

  #table<A>(aggregation: Aggregation, options: WindowedMaterialized<K, A>): KTable<Windowed<K>, A, never> {
    const flow = this.#grouping.aggregate(aggregation, options, this.#windowing);
    return flow.graph.wrap.table(flow);
  }
}

/** A stream that is grouped by key and session. When sessions merge, the table deletes the old ones. */
export class SessionWindowedKStream<K, V> {
  readonly #grouping: Grouping;
  readonly #windows: SessionWindows;

  /** @internal */
  constructor(grouping: Grouping, windows: SessionWindows) {
    this.#grouping = grouping;
    this.#windows = windows;
  }

  /** Counts the records of each session. */
  count(options: WindowedMaterialized<K, number> = {}): KTable<Windowed<K>, number> {
    return this.#table(counting, (_key, sum, count) => ((sum as number | null) ?? 0) + (count as number), options);
  }

  /** Combines the values of each session into one of the same type. */
  reduce(reducer: Reducer<V>, options: WindowedMaterialized<K, V> = {}): KTable<Windowed<K>, V> {
    const aggregation = reducing(reducer, this.#grouping.flow.valueSerde);
    return this.#table(aggregation, (key, aggregate, other) => aggregation.add(key, other, aggregate), options);
  }

  /**
   * Combines the values of each session, starting from the value of `initializer`. `merger` combines two sessions that
   * a record has connected.
   */
  aggregate<A>(
    initializer: () => A,
    aggregator: Aggregator<K, V, A>,
    merger: (key: K, aggregate: A, other: A) => A,
    options: WindowedMaterialized<K, A> = {},
  ): KTable<Windowed<K>, A> {
    return this.#table(aggregating(initializer, aggregator), merging(initializer, merger), options);
  }

  #table<A>(aggregation: Aggregation, merge: Merger, options: WindowedMaterialized<K, A>): KTable<Windowed<K>, A> {
    const flow = this.#grouping.aggregate(aggregation, options, bySession(this.#windows, merge));
    return flow.graph.wrap.table(flow);
  }
}
