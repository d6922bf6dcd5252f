/** The start of the DSL: streams and tables from topics. */
import { sourceTable } from "../operators/table.ts";
import { isSerde } from "../options.ts";
import { actualSerde } from "../serde-hooks.ts";
import type { Serde } from "../serdes.ts";
import type { StoreBuilder } from "../state/stores.ts";
import { requireLegalName } from "../topology/plan.ts";
import type { SourceSpec } from "../topology/specs.ts";
import { type SourceOptions, sourceSpec, type Topics, type Topology } from "../topology/topology.ts";
import {
  type Expiring,
  Graph,
  keyValueSpec,
  type Materialized,
  type Named,
  requirePlain,
  type StreamFlow,
  tableFlow,
} from "./graph.ts";
import { KStream } from "./kstream.ts";
import { GlobalKTable, KTable } from "./ktable.ts";

/** How a stream reads its topics. */
export type Consumed<K, V> = SourceOptions<K, V> & Named;
/** How a table reads its topic, and how it is stored. */
export type TableOptions<K, V> = Consumed<K, V> &
  Omit<Materialized<K, V>, "keySerde" | "valueSerde"> &
  Partial<Expiring>;

const sourceOptions = ["keySerde", "valueSerde", "timestampExtractor", "offsetReset"] as const;

/** Until the settings are known, a default serde counts as that of strings. */
const actual = (option: unknown): unknown => (isSerde(option) ? actualSerde(option as Serde<unknown>) : option);

/** Builds a topology from streams and tables. Pass the result of `build()` to `Streams`. */
export class StreamsBuilder {
  readonly #graph = new Graph({ stream: (flow) => new KStream(flow), table: (flow) => new KTable(flow) });
  readonly #streams: { readonly source: SourceSpec; readonly flow: StreamFlow }[] = [];

  /** Reads topics as a stream of records. A record without a key or value has null there, whatever the type says. */
  stream<K = string, V = string>(topics: Topics, options: Consumed<K, V> = {}): KStream<K, V> {
    const spec = sourceSpec(
      this.#graph.name("KSTREAM-SOURCE", options.name),
      topics,
      options,
      this.#graph.topology.defaults,
    );
    // As in Java, streams of the same topics share their source.
    const isSame = ({ source }: { readonly source: SourceSpec }): boolean =>
      `${source.pattern ?? source.topics.toSorted()}` === `${spec.pattern ?? spec.topics.toSorted()}` &&
      sourceOptions.every((option) => actual(source[option]) === actual(spec[option]));
    const earlier = this.#streams.find(isSame)?.flow;
    const flow = earlier ?? this.#source(spec);
    if (earlier === undefined) this.#streams.push({ source: spec, flow });
    return new KStream(flow);
  }

  /** Reads a topic as a table, which has the latest value of each key. A null value deletes the key. */
  table<K = string, V = string>(topic: string, options: TableOptions<K, V> = {}): KTable<K, V> {
    const { storeName, sourceName, name } = this.#tableNames(topic, options);
    const flow = this.#source(sourceSpec(sourceName, topic, options, this.#graph.topology.defaults));
    const store = { ...keyValueSpec(storeName, flow, options as Named), sourceTopic: topic };
    return new KTable(tableFlow(flow, name, sourceTable(store)));
  }

  /**
   * Reads a topic as a table that every instance holds whole. An instance reads all partitions before it processes
   * anything, and then keeps up with them.
   */
  globalTable<K = string, V = string>(
    topic: string,
    options: Pick<TableOptions<K, V>, "keySerde" | "valueSerde" | "store" | "name"> = {},
  ): GlobalKTable<K, V> {
    const { storeName, sourceName, name } = this.#tableNames(topic, options);
    const source = sourceSpec(sourceName, topic, options, this.#graph.topology.defaults);
    const store = {
      ...requirePlain("A global table", keyValueSpec(storeName, { graph: this.#graph, ...source }, options as Named)),
      isCached: false,
    };
    this.#graph.topology.parts.nodes.push({ source, processorName: name, store });
    return new GlobalKTable(store);
  }

  /** Adds a store that processors connect to by its name. */
  addStateStore(store: StoreBuilder<unknown>): this {
    this.#graph.topology.addStateStore(store);
    return this;
  }

  /** Checks the topology and returns it. @throws TopologyError */
  build(): Topology {
    this.#graph.topology.plan();
    return this.#graph.topology;
  }

  #source(spec: SourceSpec): StreamFlow {
    const graph = this.#graph;
    graph.topology.parts.nodes.push(spec);
    const { name, keySerde, valueSerde } = spec;
    return { graph, node: name, keySerde, valueSerde, sources: [name], nullKeyFilters: [], needsRepartition: false };
  }

  #tableNames(
    topic: string,
    options: Named & { readonly store?: string },
  ): Record<"storeName" | "sourceName" | "name", string> {
    const graph = this.#graph;
    return {
      storeName: graph.storeName(requireLegalName("topic name", topic), options.store),
      sourceName: graph.name("KSTREAM-SOURCE", options.name && `${options.name}-source`),
      name: graph.name("KTABLE-SOURCE", options.name),
    };
  }
}
