/** A graph of sources, processors and sinks. `StreamsBuilder` builds one; the `add…` methods are the processor API. */
import { DefaultSerdes } from "../default-serdes.ts";
import { requireSync, TopologyError } from "../errors.ts";
import { type ProcessorSupplier, userProcessor } from "../operators/processor.ts";
import { checked } from "../options.ts";
import { forKeys, type Serde, type SerdePair } from "../serdes.ts";
import { type StoreBuilder, unnamedSerde } from "../state/stores.ts";
import { describePlan } from "./describe.ts";
import { isGlobal, type Plan, planOf, type TopologyParts } from "./plan.ts";
import type { SourceSpec, StoreSpec, TimestampExtractor, TopicExtractor } from "./specs.ts";

/**
 * The serdes with which an operator writes. Without a serde, the input's is used if the operators before have kept the
 * type, or else `default.key.serde` or `default.value.serde`.
 */
export interface SerdeOptions<K, V> {
  /** Converts the keys to bytes and back. */
  readonly keySerde?: Serde<NonNullable<K>>;
  /** Converts the values to bytes and back. */
  readonly valueSerde?: Serde<NonNullable<V>>;
}

/** How a source reads its topics. */
export interface SourceOptions<K, V> {
  /** Decodes the keys. Default: `default.key.serde`. */
  readonly keySerde?: Serde<K>;
  /** Decodes the values. Default: `default.value.serde`. */
  readonly valueSerde?: Serde<V>;
  /** The event time of a record. Default: its Kafka timestamp. */
  readonly timestampExtractor?: TimestampExtractor<K, V>;
  /** Overrides `auto.offset.reset`. */
  readonly offsetReset?: "earliest" | "latest" | "none";
}

/** One topic, several, or a pattern. A pattern must match the whole name of a topic. */
export type Topics = string | readonly string[] | RegExp;

/** The key and value that a node forwards, added to the type of its topology. */
type Typed<Name extends string, K, V> = string extends Name
  ? unknown
  : { readonly nodeTypes: Readonly<Record<Name, { key: K; value: V }>> };

/** What the node `Name` forwards, or `Declared` if the topology's type does not say. */
type Forwarded<Types, Name, Part extends "key" | "value", Declared> = Name extends keyof Types
  ? Types[Name] extends Record<Part, infer Type>
    ? unknown extends Type
      ? Declared
      : Type
    : Declared
  : Declared;

export function sourceSpec<K, V>(
  name: string,
  topics: Topics,
  options: SourceOptions<K, V>,
  defaults: SerdePair,
): SourceSpec {
  const { keySerde, valueSerde, timestampExtractor, offsetReset } = checked(options);
  return {
    kind: "source",
    name,
    topics: topics instanceof RegExp ? [] : [topics].flat(),
    pattern:
      topics instanceof RegExp ? new RegExp(`^(?:${topics.source})$`, topics.flags.replace(/[gy]/g, "")) : undefined,
    isInternal: false,
    keySerde: forKeys<unknown>(keySerde ?? defaults.keySerde),
    valueSerde: valueSerde ?? defaults.valueSerde,
    timestampExtractor: timestampExtractor as TimestampExtractor | undefined,
    offsetReset,
  };
}

/**
 * The graph of sources, processors and sinks that an application runs. `StreamsBuilder` builds one, or you can add its
 * nodes yourself.
 */
export class Topology {
  /** @internal */
  readonly parts: TopologyParts = { nodes: [], copartitioned: [] };
  /** @internal For the nodes and stores that name no serde. */
  readonly defaults = new DefaultSerdes();
  /** Only carries the types that the nodes forward, for the compiler. It has no value at run time. */
  declare readonly nodeTypes: unknown;
  /** Each as it was given, and with the default serdes. */
  readonly #stores = new Map<string, { readonly given: StoreSpec; readonly spec: StoreSpec }>();
  /** The names of the stores of each processor that the user wrote. */
  readonly #connections = new Map<string, Set<string>>();

  /** Adds a node that reads topics. */
  addSource<K = string, V = string, const Name extends string = string>(
    name: Name,
    topics: Topics,
    options: SourceOptions<K, V> = {},
  ): this & Typed<Name, K, V> {
    this.parts.nodes.push(sourceSpec(name, topics, options, this.defaults));
    return this as this & Typed<Name, K, V>;
  }

  /**
   * Adds a node that processes the records of its parents. In a chain of calls, the processor's records have the types
   * that its parents forward.
   */
  addProcessor<K, V, KOut, VOut, const Name extends string = string, const Parent extends string = string>(
    name: Name,
    supplier: ProcessorSupplier<
      Forwarded<this["nodeTypes"], Parent, "key", K>,
      Forwarded<this["nodeTypes"], Parent, "value", V>,
      KOut,
      VOut
    >,
    ...parents: Parent[]
  ): this & Typed<Name, KOut, VOut> {
    this.addUserProcessor(name, supplier, parents, false);
    return this as this & Typed<Name, KOut, VOut>;
  }

  /** @internal With `keepsKeys`, the processor must forward the key that it got. */
  addUserProcessor<K, V, KOut, VOut>(
    name: string,
    supplier: ProcessorSupplier<K, V, KOut, VOut>,
    parents: readonly string[],
    keepsKeys: boolean,
  ): void {
    const names = new Set<string>();
    this.#connections.set(name, names);
    const stores = (): StoreSpec[] => [...names].map((store) => this.#storeNamed(store, name));
    this.parts.nodes.push({
      kind: "processor",
      name,
      parents,
      stores,
      create: userProcessor(supplier, stores, keepsKeys),
    });
  }

  /** Adds a node that writes the records of its parents to a topic. */
  addSink<K = string, V = string>(
    name: string,
    topic: string | TopicExtractor<K, V>,
    parents: string | readonly string[],
    options: SerdeOptions<K, V> = {},
  ): this {
    const { keySerde, valueSerde } = checked(options);
    const serdes = {
      keySerde: forKeys<unknown>(keySerde ?? this.defaults.keySerde),
      valueSerde: valueSerde ?? this.defaults.valueSerde,
    };
    if (typeof topic === "function") requireSync("addSink", topic);
    const target = topic as string | TopicExtractor;
    this.parts.nodes.push({
      kind: "sink",
      name,
      parents: [parents].flat(),
      topic: target,
      isInternal: false,
      ...serdes,
    });
    return this;
  }

  /** Adds a store, and connects it to the named processors. */
  addStateStore({ spec }: StoreBuilder<unknown>, ...processors: string[]): this {
    if ((this.#stores.get(spec.name)?.given ?? spec) !== spec)
      throw new TopologyError(`Two stores are named ${spec.name}.`);
    const serdeOf = (part: keyof SerdePair): Serde<unknown> =>
      (spec[part] === unnamedSerde ? this.defaults : spec)[part];
    const serdes = { keySerde: serdeOf("keySerde"), valueSerde: serdeOf("valueSerde") };
    if (!this.#stores.has(spec.name)) this.#stores.set(spec.name, { given: spec, spec: { ...spec, ...serdes } });
    for (const processor of processors) this.connectProcessorAndStateStores(processor, spec.name);
    return this;
  }

  /** Lets a processor use stores that `addStateStore` has added. */
  connectProcessorAndStateStores(processor: string, ...stores: string[]): this {
    const names = this.#connections.get(processor);
    if (names === undefined) throw new TopologyError(`The processor ${processor} has not been added.`);
    for (const store of stores) names.add(store);
    return this;
  }

  /** The subtopologies with their nodes, topics and stores, as Java prints them. */
  describe(): string {
    return describePlan(this.plan());
  }

  /** @internal */
  plan(): Plan {
    return planOf(this.parts);
  }

  #storeNamed(name: string, processor: string): StoreSpec {
    const store = this.#stores.get(name);
    if (store !== undefined) return store.spec;
    const hint = this.parts.nodes.some((node) => isGlobal(node) && node.store.name === name)
      ? "is global, and needs no connection"
      : "has not been added; call addStateStore";
    throw new TopologyError(`The store ${name} of the processor ${processor} ${hint}.`);
  }
}
