/** Adds the nodes and stores of a stream's joins to the topology. */
import { adoptUnmatchedRow, joinSide, joinWindow, type StreamJoin } from "../operators/stream-join.ts";
import { storeView } from "../operators/table.ts";
import { type Joiner, type JoinKind, streamTableJoin } from "../operators/table-join.ts";
import { bytesSerde, type Serde } from "../serdes.ts";
import type { StoreSpec } from "../topology/specs.ts";
import type { SerdeOptions } from "../topology/topology.ts";
import type { JoinWindows } from "../windows.ts";
import { type Named, type StreamFlow, serdesOf, type TableFlow, withSerdes } from "./graph.ts";

/** The options of a join of a stream with a table. */
export type Joined<K, V> = SerdeOptions<K, V> & Named;

/** The options of a join of two streams. */
export interface StreamJoined<K, V, VO> extends Joined<K, V> {
  /** The serde of the other stream's values. */
  readonly otherValueSerde?: Serde<NonNullable<VO>>;
}

function partitioned(input: StreamFlow, name: string | undefined, kind: JoinKind): StreamFlow {
  const flow = input.needsRepartition ? repartitioned(input, name) : input;
  if (kind !== "inner") keepNullKeys(flow);
  return flow;
}

function repartitioned(input: StreamFlow, name: string | undefined): StreamFlow {
  const { graph, node } = input;
  if (name !== undefined) return graph.repartition(input, name);
  if (graph.joinRepartitions.has(node)) graph.repartitionNames(node);
  return graph.joinRepartitions.getOrInsertComputed(node, () => graph.repartition(input, node));
}

function keepNullKeys({ nullKeyFilters }: StreamFlow): void {
  for (const filter of nullKeyFilters) filter.isOn = false;
}

export function joinTable<K, V>(
  kind: JoinKind,
  stream: StreamFlow,
  table: TableFlow,
  joiner: Joiner,
  options: Joined<K, V>,
): StreamFlow {
  const { graph } = stream;
  const keySerde = options.keySerde ?? stream.keySerde ?? table.keySerde;
  const flow = partitioned({ ...withSerdes(stream, options), keySerde }, options.name, kind);
  const name = graph.name(kind === "left" ? "KSTREAM-LEFTJOIN" : "KSTREAM-JOIN", options.name);
  const view = table.table.view();
  const create = streamTableJoin(kind, view, (key) => key, joiner);
  graph.processor(name, [flow.node], create, () => view.stores, "lookup");
  return { ...flow, node: name, valueSerde: undefined, sources: graph.copartition(flow, table) };
}

export function joinGlobalTable(
  kind: JoinKind,
  flow: StreamFlow,
  store: StoreSpec,
  functions: readonly [keyOf: (key: unknown, value: unknown) => unknown, joiner: Joiner],
  options: Named,
): StreamFlow {
  const name = flow.graph.name("KSTREAM-LEFTJOIN", options.name);
  if (kind === "left") keepNullKeys(flow);
  flow.graph.processor(name, [flow.node], streamTableJoin(kind, storeView(store), ...functions));
  return { ...flow, node: name, valueSerde: undefined };
}

export function joinStreams<K, V, VO>(
  { kind, windows, joiner }: { readonly kind: JoinKind; readonly windows: JoinWindows; readonly joiner: Joiner },
  leftInput: StreamFlow,
  rightInput: StreamFlow,
  options: StreamJoined<K, V, VO>,
): StreamFlow {
  const { graph } = leftInput;
  const named = (suffix: string): string | undefined => options.name && `${options.name}${suffix}`;
  const keySerde = options.keySerde ?? leftInput.keySerde ?? rightInput.keySerde;
  const rightSerdes = { keySerde, valueSerde: options.otherValueSerde ?? rightInput.valueSerde };
  const left = partitioned({ ...withSerdes(leftInput, options), keySerde }, named("-left"), kind);
  const right = partitioned({ ...rightInput, ...rightSerdes }, named("-right"), kind);
  const leftWindow = graph.name("KSTREAM-WINDOWED", named("-this-windowed"));
  const rightWindow = graph.name("KSTREAM-WINDOWED", named("-other-windowed"));
  const leftGenerated = graph.name(kind === "outer" ? "KSTREAM-OUTERTHIS" : "KSTREAM-JOINTHIS");
  const leftName = named(kind === "outer" ? "-outer-this-join" : "-this-join") ?? leftGenerated;
  const rightName =
    kind === "inner"
      ? graph.name("KSTREAM-JOINOTHER", named("-other-join"))
      : graph.name("KSTREAM-OUTEROTHER", named("-outer-other-join"));
  const name = graph.name("KSTREAM-MERGE", named("-merge"));
  const windowSizeMs = windows.beforeMs + windows.afterMs;
  const storeOf = (node: string, flow: StreamFlow): StoreSpec => {
    const retentionMs = windowSizeMs + windows.graceMs;
    return { kind: "duplicates", name: `${node}-store`, ...serdesOf(flow), windowSizeMs, retentionMs };
  };
  const stores = { left: storeOf(leftName, left), right: storeOf(rightName, right) };
  const shared =
    named(kind === "outer" ? "-outer-shared-join" : "-left-shared-join") ??
    `KSTREAM-OUTERSHARED-${leftGenerated.slice(-10)}`;
  const unmatched: StoreSpec | null =
    kind === "inner"
      ? null
      : {
          kind: "keyValue",
          name: `${shared}-store`,
          keySerde: bytesSerde,
          valueSerde: bytesSerde,
          adopt: adoptUnmatchedRow(stores),
          differsFromJava: true,
        };
  const join: StreamJoin = { name, kind, windows, joiner, stores, unmatched };
  const andShared = (store: StoreSpec) => (): StoreSpec[] => (unmatched === null ? [store] : [store, unmatched]);
  graph.processor(leftWindow, [left.node], joinWindow(stores.left), () => [stores.left], "join");
  graph.processor(rightWindow, [right.node], joinWindow(stores.right), () => [stores.right], "join");
  graph.processor(leftName, [leftWindow], joinSide(join, "left"), andShared(stores.right));
  graph.processor(rightName, [rightWindow], joinSide(join, "right"), andShared(stores.left));
  graph.processor(name, [leftName, rightName], (context) => (record) => context.forward(record));
  return { ...left, node: name, valueSerde: undefined, sources: graph.copartition(left, right) };
}
