/** Several grouped streams that are aggregated into one store (KIP-150). */
import { requireSync, TopologyError } from "../errors.ts";
import type { Fold } from "../operators/aggregate.ts";
import { storeView, type TableOperator } from "../operators/table.ts";
import { SessionWindows, type SlidingWindows, type TimeWindows, type Windowed } from "../windows.ts";
import { keyValueSpec, type Materialized, type StreamFlow, tableFlow } from "./graph.ts";
import type { Aggregator, Grouping, KGroupedStream, WindowedMaterialized } from "./grouped.ts";
import type { KTable } from "./ktable.ts";
import { bySession, byTime, merging, unwindowed, type Windowing } from "./windowing.ts";

/** Cogrouped streams that are aggregated for each key and time window. */
export interface TimeWindowedCogroupedKStream<K, A> {
  /** Combines the records of each key and window, starting from the value of `initializer`. */
  aggregate(initializer: () => A, options?: WindowedMaterialized<K, A>): KTable<Windowed<K>, A, never>;
}

/** Cogrouped streams that are aggregated for each key and session. */
export interface SessionWindowedCogroupedKStream<K, A> {
  /** Combines the records of each session. `merger` combines two sessions that a record has connected. */
  aggregate(
    initializer: () => A,
    merger: (key: K, aggregate: A, other: A) => A,
    options?: WindowedMaterialized<K, A>,
  ): KTable<Windowed<K>, A>;
}

/** Several grouped streams that are aggregated into one table, each with its own aggregator. */
export class CogroupedKStream<K, A> {
  readonly #aggregators = new Map<Grouping, Fold>();

  /** Adds another stream, with the aggregator for its records. */
  cogroup<V>(grouped: KGroupedStream<K, V>, aggregator: Aggregator<K, V, A>): this {
    if (grouped?.grouping === undefined) throw new TopologyError("cogroup needs a stream after groupBy or groupByKey.");
    requireSync("cogroup", aggregator);
    this.#aggregators.set(grouped.grouping, aggregator as Fold);
    return this;
  }

  /** Combines the records of all streams for each key, starting from the value of `initializer`. */
  aggregate(initializer: () => A, options: Materialized<K, A> = {}): KTable<K, A, never> {
    return this.#table(unwindowed, initializer, options);
  }

  /** Aggregates each time window separately. */
  windowedBy(windows: TimeWindows | SlidingWindows): TimeWindowedCogroupedKStream<K, A>;
  /** Aggregates each session separately. */
  windowedBy(windows: SessionWindows): SessionWindowedCogroupedKStream<K, A>;
  windowedBy(
    windows: TimeWindows | SlidingWindows | SessionWindows,
  ): TimeWindowedCogroupedKStream<K, A> | SessionWindowedCogroupedKStream<K, A> {
    if (windows instanceof SessionWindows) {
      return {
        aggregate: (initializer, merger, options = {}) =>
          this.#table(bySession(windows, merging(initializer, merger)), initializer, options),
      } satisfies SessionWindowedCogroupedKStream<K, A>;
    }
    const windowing = byTime(windows);
    return {
      aggregate: (initializer, options = {}) => this.#table(windowing, initializer, options),
    } satisfies TimeWindowedCogroupedKStream<K, A>;
  }

  #table<Key>(windowing: Windowing, initializer: () => A, options: WindowedMaterialized<K, A>): KTable<Key, A, never> {
    requireSync("aggregate", initializer);
    const groupings = [...this.#aggregators.keys()];
    const { graph } = (groupings[0] as Grouping).flow;
    const storeName = graph.storeName("COGROUPKSTREAM-AGGREGATE", options.store);
    const keySerde = options.keySerde ?? groupings.find(({ flow }) => flow.keySerde !== undefined)?.flow.keySerde;
    const serdes = { keySerde, valueSerde: options.valueSerde };
    const store = windowing.store(keyValueSpec(storeName, { graph, ...serdes }, options), options.retentionMs);
    const unnamed = groupings.filter(({ needsStoreName }) => needsStoreName);
    const inputs = groupings.map((each) =>
      each.input(unnamed.indexOf(each) > 0 ? `${storeName}-${unnamed.indexOf(each)}` : storeName, keySerde),
    );
    const first = inputs[0] as StreamFlow;
    const sources = [...new Set(inputs.flatMap((input) => graph.copartition(first, input)))];
    const named = (suffix: string): string | undefined => options.name && `${options.name}-cogroup-${suffix}`;
    const parts = [...this.#aggregators.values()].map((aggregator, index) => {
      const table = windowing.operator(store, (key, value, aggregate) =>
        aggregator(key, value, aggregate ?? initializer()),
      );
      return tableFlow(
        inputs[index] as StreamFlow,
        graph.name("COGROUPKSTREAM-AGGREGATE", named(`agg-${index}`)),
        table,
      );
    });
    const merged: TableOperator = {
      isVersioned: store.kind === "versioned",
      stores: () => [],
      create: (context) => (record) => context.forward(record),
      sendOldValues: (isForced) => parts.every(({ table }) => table.sendOldValues(isForced)),
      view: () => storeView(store),
    };
    const flow = { ...first, ...serdes, keySerde: windowing.keySerde(keySerde, store), sources };
    const name = graph.name("COGROUPKSTREAM-MERGE", named("merge"));
    return graph.wrap.table(
      tableFlow(
        flow,
        name,
        merged,
        windowing.closeDelayMs,
        parts.map(({ node }) => node),
      ),
    );
  }
}
