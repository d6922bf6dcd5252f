/** A program as a topology of the public operators. Equal parts are built once, so tables get common sources. */
import {
  type GlobalKTable,
  JoinWindows,
  type KStream,
  type KTable,
  Serdes,
  SessionWindows,
  SlidingWindows,
  StreamsBuilder,
  Suppressed,
  TimeWindows,
  type Topology,
  type Windowed,
} from "../../streams/index.ts";
import { windowKey } from "./oracle.ts";
import {
  doubled,
  ENDLESS_GRACE_MS,
  GRACE_MS,
  type InputTopic,
  isOrdered,
  joined,
  type Output,
  passes,
  type Stream,
  type Table,
  TICK,
  total,
  type Value,
  WINDOW_MS,
  type Windows,
} from "./programs.ts";

/** What the program's functions need of their process. */
export interface Host {
  /**
   * A table without a store only passes its records on. Like any consumer, it has no order for a key's records from
   * before and after partitions were added, so its last value has no one right result.
   */
  readonly storesTables: boolean;
  topicOf(input: InputTopic): string;
  /** As a synchronous function that takes so long. */
  block(durationMs: number): void;
  sleep(durationMs: number): Promise<void>;
}

export const outputTopic = (index: number): string => `out-${index}`;

const valueSerde = Serdes.Json<Value>();
const serdes = { keySerde: Serdes.String(), valueSerde };
const zero = (): Value => total("", 0);
const add = (key: string, value: Value, sum: Value): Value => total(key, sum.amount + value.amount);
const subtract = (key: string, value: Value, sum: Value): Value => total(key, sum.amount - value.amount);

/** A group that has lost all its rows keeps an aggregate, which a recomputation cannot know. */
type Counted = Value & { readonly count: number };

export function buildTopology(outputs: readonly Output[], host: Host): Topology {
  const program = new ProgramBuilder(host);
  for (const [index, output] of outputs.entries()) program.streamOf(output).to(outputTopic(index), serdes);
  return program.builder.build();
}

class ProgramBuilder {
  readonly builder = new StreamsBuilder();
  readonly #host: Host;
  readonly #built = new Map<string, unknown>();
  #storeCount = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  streamOf(output: Output): KStream<string, Value | null> {
    if (output.kind === "stream") return this.#stream(output.of);
    if (output.kind === "table") return this.#table(output.of).toStream();
    const windows = this.#windows(output.of);
    return (output.of.isFinal ? windows.suppress(Suppressed.untilWindowCloses()) : windows)
      .toStream()
      .selectKey(({ key, window }) => windowKey(key, window.start, window.end));
  }

  #once<Built>(part: unknown, build: () => Built): Built {
    return this.#built.getOrInsertComputed(JSON.stringify(part), build) as Built;
  }

  #stream(stream: Stream): KStream<string, Value> {
    return this.#once(stream, () => this.#newStream(stream));
  }

  #table(table: Table): KTable<string, Value> {
    return this.#once(table, () => this.#newTable(table));
  }

  #newStream(stream: Stream): KStream<string, Value> {
    const { builder } = this;
    const host = this.#host;
    if (stream.op === "stream") {
      return builder
        .stream(host.topicOf(stream.topic), serdes)
        .filter((key) => key !== TICK)
        .peek((_key, { slowMs = 0 }) => host.block(slowMs));
    }
    const of = this.#stream(stream.of);
    switch (stream.op) {
      case "filter":
        return of.filter((_key, value) => passes(value));
      case "double":
        return of.mapValues(doubled);
      case "async":
        return of.mapValuesAsync((value) => host.sleep(value.slowMs ?? value.amount).then(() => doubled(value)));
      case "rekey":
        return of.selectKey((_key, { ref }) => ref);
      case "repartition":
        return of.repartition(serdes);
      case "merge":
        return of.merge(this.#stream(stream.other));
      case "joinStreams": {
        const graceMs = isOrdered(stream.of) && isOrdered(stream.other) ? GRACE_MS : ENDLESS_GRACE_MS;
        const windows = JoinWindows.ofTimeDifferenceAndGrace(WINDOW_MS, graceMs);
        const [other, options] = [this.#stream(stream.other), { ...serdes, otherValueSerde: valueSerde }];
        if (stream.kind === "outer") return of.outerJoin(other, joined, windows, options);
        return stream.kind === "left"
          ? of.leftJoin(other, joined, windows, options)
          : of.join(other, joined, windows, options);
      }
      case "joinGlobal": {
        const labels = this.#once<GlobalKTable<string, Value>>("global", () =>
          builder.globalTable(host.topicOf("global-labels"), serdes),
        );
        const refOf = (_key: string, { ref }: Value): string => ref;
        return stream.kind === "left" ? of.leftJoin(labels, refOf, joined) : of.join(labels, refOf, joined);
      }
      default: {
        const versions = stream.op === "joinVersioned" ? { store: "labels", historyRetentionMs: ENDLESS_GRACE_MS } : {};
        const labels = this.#once("labels", () => builder.table(host.topicOf("labels"), { ...serdes, ...versions }));
        return stream.kind === "left" ? of.leftJoin(labels, joined, serdes) : of.join(labels, joined, serdes);
      }
    }
  }

  #newTable(table: Table): KTable<string, Value> {
    const grouped = (stream: Stream) => this.#stream(stream).groupByKey(serdes);
    const ofSource = () => (this.#host.storesTables ? { ...serdes, store: `table-${this.#storeCount++}` } : serdes);
    switch (table.op) {
      case "table":
        return this.builder.table(this.#host.topicOf(table.topic), ofSource());
      case "toTable":
        return this.#stream(table.of).toTable(ofSource());
      case "sum":
        return grouped(table.of).aggregate(zero, add, serdes);
      case "cogroup":
        return grouped(table.of)
          .cogroup(add)
          .cogroup(grouped(table.other), (key, value, sum) => add(key, doubled(value), sum))
          .aggregate(zero, serdes);
      case "where":
        return this.#table(table.of).filter((_key, value) => passes(value), serdes);
      case "twice":
        return this.#table(table.of).mapValues(doubled, serdes);
      case "stored":
        return this.#table(table.of).mapValues(doubled, { ...serdes, store: `stored-${this.#storeCount++}` });
      case "suppress":
        return this.#table(table.of).suppress(Suppressed.untilTimeLimit(GRACE_MS));
      case "regroup":
        return this.#regroup(this.#table(table.of));
      case "joinForeign": {
        const [of, other, refOf] = [this.#table(table.of), this.#table(table.other), ({ ref }: Value): string => ref];
        return table.kind === "left"
          ? of.leftJoin(other, refOf, joined, serdes)
          : of.join(other, refOf, joined, serdes);
      }
      default: {
        const [of, other] = [this.#table(table.of), this.#table(table.other)];
        if (table.kind === "outer") return of.outerJoin(other, joined, serdes);
        return table.kind === "left" ? of.leftJoin(other, joined, serdes) : of.join(other, joined, serdes);
      }
    }
  }

  #regroup(table: KTable<string, Value>): KTable<string, Value> {
    return table
      .groupBy((_key, value) => [value.ref, value], serdes)
      .aggregate<Counted>(
        () => ({ ...zero(), count: 0 }),
        (key, value, sum) => ({ ...add(key, value, sum), count: sum.count + 1 }),
        (key, value, sum) => ({ ...subtract(key, value, sum), count: sum.count - 1 }),
        { valueSerde: Serdes.Json() },
      )
      .filter((_key, { amount, count }) => count !== 0 || amount !== 0)
      .mapValues(({ amount }, key) => total(key, amount), serdes);
  }

  #windows({ kind, of }: Windows): KTable<Windowed<string>, Value> {
    const grouped = this.#stream(of).groupByKey(serdes);
    const graceMs = isOrdered(of) ? GRACE_MS : ENDLESS_GRACE_MS;
    const options = { valueSerde };
    if (kind === "session") {
      return grouped
        .windowedBy(SessionWindows.ofInactivityGapAndGrace(WINDOW_MS, graceMs))
        .aggregate(zero, add, add, options);
    }
    const windows =
      kind === "sliding"
        ? SlidingWindows.ofTimeDifferenceAndGrace(WINDOW_MS, graceMs)
        : TimeWindows.ofSizeAndGrace(WINDOW_MS, graceMs).advanceBy(kind === "hopping" ? WINDOW_MS / 2 : WINDOW_MS);
    return grouped.windowedBy(windows).aggregate(zero, add, options);
  }
}
