/** The topology that a `StreamsBuilder` is building. Generated names are numbered as Java numbers them. */
import { requireInteger, TopologyError } from "../errors.ts";
import type { TableOperator } from "../operators/table.ts";
import { checked } from "../options.ts";
import { forKeys, type Serde } from "../serdes.ts";
import type { ProcessorSpec, SinkSpec, StoreSpec } from "../topology/specs.ts";
import { type SerdeOptions, Topology } from "../topology/topology.ts";
import type { KStream } from "./kstream.ts";
import type { KTable } from "./ktable.ts";

/** The option that every operator takes. */
export interface Named {
  /** Names the node, and the internal topics that it needs. A name keeps them stable when the topology changes. */
  readonly name?: string;
}

/** How a table is stored. */
export interface Materialized<K, V> extends SerdeOptions<K, V>, Named {
  /** Names the store and its changelog topic, and makes the store queryable. */
  readonly store?: string;
  /** False forwards every change, not only the last one of each key before a commit. */
  readonly caching?: boolean;
  /** Settings of the changelog topic. */
  readonly topicConfig?: Readonly<Record<string, string>>;
  /** Makes the named store versioned: it keeps the values that were valid within this much stream time. */
  readonly historyRetentionMs?: number;
}

/** Gives the keys of a table a time to live. */
export interface Expiring {
  /** Deletes a key from the named store when stream time is this far beyond its timestamp. */
  readonly ttlMs: number;
}

/** The output of a node. A serde is undefined where an operator may have changed the type. */
export interface Flow {
  readonly graph: Graph;
  readonly node: string;
  readonly keySerde: Serde<unknown> | undefined;
  readonly valueSerde: Serde<unknown> | undefined;
  /** The source nodes that it comes from, within its subtopology. */
  readonly sources: readonly string[];
  /** Of the repartitions before it. They drop records without a key, unless a left or outer join follows. */
  readonly nullKeyFilters: readonly { isOn: boolean }[];
}

export interface StreamFlow extends Flow {
  /** The records may no longer be in the partitions of their keys. */
  readonly needsRepartition: boolean;
}

export interface TableFlow extends Flow {
  readonly table: TableOperator;
  /** How long after its end a window closes; null without windows. */
  readonly closeDelayMs: number | null;
}

/** Streams and tables turn into each other; this keeps their modules from importing each other. */
export interface Wrappers {
  stream<K, V>(flow: StreamFlow): KStream<K, V>;
  table<K, V, Deleted extends null>(flow: TableFlow): KTable<K, V, Deleted>;
}

const NO_STORES = (): readonly StoreSpec[] => [];

export class Graph {
  readonly topology = new Topology();
  readonly wrap: Wrappers;
  /** By node: its repartition for joins without a name, which they share. */
  readonly joinRepartitions = new Map<string, StreamFlow>();
  #index = 0;

  constructor(wrap: Wrappers) {
    this.wrap = wrap;
  }

  /** A node takes a number even if the user has named it. */
  name(prefix: string, named?: string): string {
    const generated = `${prefix}-${`${this.#index++}`.padStart(10, "0")}`;
    return named ?? generated;
  }

  storeName(prefix: string, named?: string): string {
    return named ?? this.name(`${prefix}-STATE-STORE`);
  }

  processor(
    name: string,
    parents: readonly string[],
    create: ProcessorSpec["create"],
    stores = NO_STORES,
    keyRole?: ProcessorSpec["keyRole"],
  ): void {
    this.topology.parts.nodes.push({ kind: "processor", name, parents, create, stores, keyRole });
  }

  sink(name: string, flow: Flow, topic: SinkSpec["topic"], isInternal: boolean, more: Partial<SinkSpec> = {}): void {
    const parents = [flow.node];
    this.topology.parts.nodes.push({ kind: "sink", name, parents, topic, isInternal, ...serdesOf(flow), ...more });
  }

  /** The sources of two flows that are joined by key. */
  copartition(left: Flow, right: Flow): string[] {
    if (left.graph !== right.graph) throw new TopologyError("Only streams and tables of one builder can be joined.");
    const sources = [...new Set([...left.sources, ...right.sources])];
    this.topology.parts.copartitioned.push(sources);
    return sources;
  }

  /** Through the topic `prefix`-repartition. */
  repartition(flow: Flow, prefix: string, partitions = 0): StreamFlow {
    const topic = prefix.endsWith("-repartition") ? prefix : `${prefix}-repartition`;
    const [sink, filter, source] = this.repartitionNames(topic);
    const nullKeyFilter = { isOn: true };
    this.processor(filter, [flow.node], (context) => (record) => {
      if (record.key !== null || !nullKeyFilter.isOn) context.forward(record);
      else context.drop("its key is null");
    });
    const nullKeyFilters = [...flow.nullKeyFilters, nullKeyFilter];
    return this.through({ ...flow, node: filter, nullKeyFilters }, { topic, sink, source, partitions });
  }

  repartitionNames(topic: string): [sink: string, filter: string, source: string] {
    const isGenerated = /^KSTREAM.*-\d{10}/.test(topic);
    const name = (part: string): string =>
      this.name(`KSTREAM-${part.toUpperCase()}`, isGenerated ? undefined : `${topic}-${part}`);
    return [name("sink"), name("filter"), name("source")];
  }

  through(
    flow: Flow,
    via: { topic: string; sink: string; source: string; partitions: number },
    ofSink: Partial<SinkSpec> = {},
  ): StreamFlow {
    const { topic, sink, source, partitions } = via;
    this.sink(sink, flow, topic, true, ofSink);
    const spec = { name: source, topics: [topic], isInternal: true, partitions, ...serdesOf(flow) };
    this.topology.parts.nodes.push({ kind: "source", ...spec });
    return { ...flow, node: source, sources: [source], needsRepartition: false };
  }
}

export function serdesOf(
  flow: Pick<Flow, "graph" | "keySerde" | "valueSerde">,
): Pick<StoreSpec, "keySerde" | "valueSerde"> {
  const { defaults } = flow.graph.topology;
  return { keySerde: forKeys(flow.keySerde ?? defaults.keySerde), valueSerde: flow.valueSerde ?? defaults.valueSerde };
}

/** The flow with the serdes that the options name. */
export function withSerdes<F extends Flow, K, V>(flow: F, options: SerdeOptions<K, V>): F {
  const { keySerde, valueSerde } = checked(options);
  return {
    ...flow,
    keySerde: keySerde === undefined ? flow.keySerde : forKeys(keySerde),
    valueSerde: valueSerde ?? flow.valueSerde,
  };
}

export function keyValueSpec<K, V>(
  name: string,
  flow: Pick<Flow, "graph" | "keySerde" | "valueSerde">,
  options: Materialized<K, V> & Partial<Expiring>,
): StoreSpec {
  const { store, caching = true, topicConfig, historyRetentionMs, ttlMs } = checked(options);
  const spec = { name, ...serdesOf(flow), isQueryable: store !== undefined, topicConfig };
  if (historyRetentionMs === undefined && ttlMs === undefined) return { kind: "keyValue", ...spec, isCached: caching };
  if (store === undefined) throw new TopologyError("historyRetentionMs and ttlMs need the name of a store.");
  if (ttlMs === undefined) {
    return {
      kind: "versioned",
      ...spec,
      retentionMs: requireInteger("historyRetentionMs", historyRetentionMs as number, 0),
    };
  }
  if (historyRetentionMs !== undefined)
    throw new TopologyError("A store cannot have both historyRetentionMs and ttlMs.");
  return { kind: "expiring", ...spec, retentionMs: requireInteger("ttlMs", ttlMs, 1) };
}

/** @throws TopologyError for a versioned or expiring store */
export function requirePlain(what: string, spec: StoreSpec): StoreSpec {
  if (spec.kind === "keyValue") return spec;
  throw new TopologyError(`${what} cannot have historyRetentionMs or ttlMs.`);
}

/** Adds the node of a table. */
export function tableFlow(
  flow: Flow,
  name: string,
  table: TableOperator,
  closeDelayMs: number | null = null,
  parents: readonly string[] = [flow.node],
): TableFlow {
  flow.graph.processor(name, parents, table.create, table.stores, "table");
  return { ...flow, node: name, table, closeDelayMs };
}
