/** A table: the latest value of each key. */
import { requireSync, syncResult, TopologyError } from "../errors.ts";
import { adoptBufferRow, Suppressed, suppressedTable } from "../operators/suppress.ts";
import { derivedTable } from "../operators/table.ts";
import { type Joiner, type JoinKind, tableJoin } from "../operators/table-join.ts";
import { checked } from "../options.ts";
import { bytesSerde } from "../serdes.ts";
import type { Change, StoreSpec } from "../topology/specs.ts";
import type { SerdeOptions } from "../topology/topology.ts";
import { joinByForeignKey } from "./foreign-key-join.ts";
import {
  keyValueSpec,
  type Materialized,
  type Named,
  serdesOf,
  type TableFlow,
  tableFlow,
  withSerdes,
} from "./graph.ts";
import { KGroupedTable, regroup } from "./grouped-table.ts";
import type { KStream } from "./kstream.ts";

/** A table that every instance holds whole, for joins by any key without repartitioning. */
export class GlobalKTable<K, V> {
  /** @internal */
  readonly store: StoreSpec;
  /** Only carries the key and value types for the compiler. It has no value at run time. */
  declare readonly type?: (key: K) => V;

  /** @internal */
  constructor(store: StoreSpec) {
    this.store = store;
  }
}

/**
 * A table, which has the latest value of each key. `Deleted` is `never` for a table that deletes no key, so that its
 * stream has no null values.
 */
export class KTable<K, V, Deleted extends null = null> {
  /** @internal */
  readonly flow: TableFlow;

  /** @internal */
  constructor(flow: TableFlow) {
    this.flow = flow;
  }

  /** Keeps the rows for which `predicate` returns true. A key whose value does not pass is deleted. */
  filter(predicate: (key: K, value: V) => boolean, options: Materialized<K, V> = {}): KTable<K, V> {
    requireSync("filter", predicate);
    const flow = withSerdes(this.flow, options);
    const derive = (key: unknown, value: unknown): unknown =>
      syncResult("filter", predicate(key as K, value as V)) ? value : null;
    const table = derivedTable(flow.table, storeOf(flow, options), derive, true);
    return new KTable(tableFlow(flow, flow.graph.name("KTABLE-FILTER", options.name), table, flow.closeDelayMs));
  }

  /** Keeps the rows for which `predicate` returns false. */
  filterNot(predicate: (key: K, value: V) => boolean, options: Materialized<K, V> = {}): KTable<K, V> {
    requireSync("filterNot", predicate);
    return this.filter((key, value) => !syncResult("filterNot", predicate(key, value)), options);
  }

  /** Replaces each value. The mapper may run more than once for a value, unless the result has a `store`. */
  mapValues<R>(mapper: (value: V, key: K) => R, options: Materialized<K, R> = {}): KTable<K, R, Deleted> {
    requireSync("mapValues", mapper);
    const flow = withSerdes({ ...this.flow, valueSerde: undefined }, options);
    const table = derivedTable(flow.table, storeOf(flow, options), (key, value) => mapper(value as V, key as K), false);
    return new KTable(tableFlow(flow, flow.graph.name("KTABLE-MAPVALUES", options.name), table, flow.closeDelayMs));
  }

  /** Returns a stream with a record for each change. A deletion has a null value. */
  toStream(options: Named = {}): KStream<K, V | Deleted> {
    const { graph, node } = this.flow;
    const name = graph.name("KTABLE-TOSTREAM", checked(options).name);
    graph.processor(
      name,
      [node],
      (context) =>
        ({ key, value, timestamp, headers }) =>
          context.forward({ key, value: (value as Change).newValue, timestamp, headers }),
    );
    return graph.wrap.stream({ ...this.flow, node: name, needsRepartition: false });
  }

  /** Groups the rows by the new `[key, value]` that `selector` returns. Null leaves a row out. */
  groupBy<KR, VR>(
    selector: (key: K, value: V) => readonly [KR, VR] | null,
    options: SerdeOptions<KR, VR> & Named = {},
  ): KGroupedTable<KR, VR> {
    requireSync("groupBy", selector);
    const { graph, node, table } = this.flow;
    const name = graph.name("KTABLE-SELECT", options.name);
    table.sendOldValues(true);
    graph.processor(name, [node], regroup(selector as Parameters<typeof regroup>[0]));
    const flow = withSerdes({ ...this.flow, node: name, keySerde: undefined, valueSerde: undefined }, options);
    return new KGroupedTable(flow, options.name);
  }

  /** Holds changes back, and forwards only the last one of each key when `suppressed` says so. */
  suppress(suppressed: Suppressed, options: Named = {}): KTable<K, V, Deleted> {
    if (!(suppressed instanceof Suppressed)) throw new TopologyError("suppress needs a Suppressed.");
    const { flow } = this;
    if (flow.table.isVersioned) throw new TopologyError("suppress needs a table that is not versioned.");
    const delayMs = suppressed.timeLimitMs ?? flow.closeDelayMs;
    if (delayMs === null) throw new TopologyError("Suppressed.untilWindowCloses needs a windowed aggregate before it.");
    const name = flow.graph.name("KTABLE-SUPPRESS", checked(options).name);
    const storeName = flow.graph.storeName("KTABLE-SUPPRESS", options.name && `${options.name}-store`);
    const serdes = { keySerde: bytesSerde, valueSerde: bytesSerde, content: serdesOf(flow) };
    const table = suppressedTable(flow.table, {
      suppressed,
      delayMs,
      spec: { kind: "keyValue", name: storeName, ...serdes, adopt: adoptBufferRow, differsFromJava: true },
    });
    return new KTable(tableFlow(flow, name, table, flow.closeDelayMs));
  }

  /** Joins the rows that have the same key in both tables. A change on either side updates the result. */
  join<VO, R>(
    other: KTable<K, VO>,
    joiner: (left: V, right: VO, key: K) => R,
    options?: Materialized<K, R>,
  ): KTable<K, R>;
  /**
   * Joins each row with the row of `other` that its foreign key names. The foreign key is null for a value that has
   * none. The tables need not be partitioned alike.
   */
  join<KO, VO, R>(
    other: KTable<KO, VO>,
    foreignKeyOf: (value: V, key: K) => KO | null,
    joiner: (left: V, right: VO, key: K) => R,
    options?: Materialized<K, R>,
  ): KTable<K, R>;
  join(other: unknown, ...rest: unknown[]): unknown {
    return this.#joinBy("inner", other, rest);
  }

  /** Joins each row with the row of `other` that has the same key, or with null if there is none. */
  leftJoin<VO, R>(
    other: KTable<K, VO>,
    joiner: (left: V, right: VO | null, key: K) => R,
    options?: Materialized<K, R>,
  ): KTable<K, R>;
  /** Joins each row with the row of `other` that its foreign key names, or with null if there is none. */
  leftJoin<KO, VO, R>(
    other: KTable<KO, VO>,
    foreignKeyOf: (value: V, key: K) => KO | null,
    joiner: (left: V, right: VO | null, key: K) => R,
    options?: Materialized<K, R>,
  ): KTable<K, R>;
  leftJoin(other: unknown, ...rest: unknown[]): unknown {
    return this.#joinBy("left", other, rest);
  }

  /** Has a row for each key of either table. The side that lacks the key is null. */
  outerJoin<VO, R>(
    other: KTable<K, VO>,
    joiner: (left: V | null, right: VO | null, key: K) => R,
    options: Materialized<K, R> = {},
  ): KTable<K, R> {
    return this.#join("outer", other, joiner as Joiner, options);
  }

  #joinBy(kind: JoinKind, other: unknown, [first, second, third]: readonly unknown[]): KTable<K, unknown> {
    if (typeof second !== "function" || !(other instanceof KTable)) {
      return this.#join(kind, other as KTable<K, unknown>, first as Joiner, second ?? {});
    }
    requireSync("A join", first, second);
    const foreignKeyOf = first as (value: unknown, key: unknown) => unknown;
    const functions = { isLeft: kind === "left", foreignKeyOf, joiner: second as Joiner };
    return new KTable(joinByForeignKey(this.flow, other.flow, functions, third ?? {}));
  }

  #join<VO, R>(kind: JoinKind, other: KTable<K, VO>, joiner: Joiner, options: Materialized<K, R>): KTable<K, R> {
    if (!(other instanceof KTable)) throw new TopologyError("A table can be joined only with another KTable.");
    requireSync("A join", joiner);
    const { graph } = this.flow;
    const name = graph.name("KTABLE-MERGE", options.name);
    const leftName = graph.name("KTABLE-JOINTHIS", options.name && `${options.name}-join-this`);
    const rightName = graph.name("KTABLE-JOINOTHER", options.name && `${options.name}-join-other`);
    const sources = graph.copartition(this.flow, other.flow);
    const flow = withSerdes({ ...this.flow, sources, valueSerde: undefined }, options);
    const { left, right, merged } = tableJoin(kind, this.flow.table, other.flow.table, joiner, storeOf(flow, options));
    graph.processor(leftName, [this.flow.node], left.create, left.stores, "join");
    graph.processor(rightName, [other.flow.node], right.create, right.stores, "join");
    const delays = [this.flow.closeDelayMs, other.flow.closeDelayMs];
    const closeDelayMs = delays.includes(null) ? null : Math.max(...(delays as number[]));
    return new KTable(tableFlow(flow, name, merged, closeDelayMs, [leftName, rightName]));
  }
}

function storeOf<K, V>(flow: TableFlow, options: Materialized<K, V>): StoreSpec | null {
  const spec = keyValueSpec(options.store ?? "", flow, options);
  return options.store === undefined ? null : spec;
}
