/**
 * Runs a topology without a broker. As in Java, every topic has one partition, and each record is processed and
 * committed before the next one, so caches hold nothing back.
 */

import { messageOf } from "../../base/message-of.ts";
import type { NewRecord } from "../../protocol/records/builder.ts";
import type { ConsumerRecord } from "../client/requests/fetched-records.ts";
import { BunClock } from "../common/runtime/bun-clock.ts";
import { StreamsError } from "./errors.ts";
import { declareInternalTopics } from "./json-values.ts";
import { checked } from "./options.ts";
import { withoutSchemaHeaders } from "./schema-headers.ts";
import { hooksOf } from "./serde-hooks.ts";
import { forKeys, loadRecord, openPair, type Serde, type SerdePair, serialize, stringSerde } from "./serdes.ts";
import { type StreamsConfig, settingsOf } from "./settings.ts";
import { MemoryDatabase } from "./state/database.ts";
import { globalStore, UndecodableRecord } from "./state/global-store.ts";
import type { StateStore } from "./state/state-store.ts";
import {
  keyValueQueries,
  type QueryKind,
  queryableSpec,
  type ReadOnlyKeyValueStore,
  type ReadOnlyVersionedStore,
  type ReadOnlyWindowStore,
  versionedQueries,
  windowQueries,
} from "./state/stores.ts";
import { Failures } from "./task/failures.ts";
import type { PartitionInput } from "./task/input-queue.ts";
import { Task, type TaskHost } from "./task/task.ts";
import {
  inputTopic,
  outputTopic,
  type TestInputTopic,
  type TestOutputTopic,
  type TestTopicOptions,
} from "./test-topics.ts";
import { openSerdes } from "./topology/open-serdes.ts";
import { isGlobal, type Plan, subtopology } from "./topology/plan.ts";
import type { NodeSpec, SourceSpec } from "./topology/specs.ts";
import { internalTopicsOf, matches, sinkTopics, sourceTopics } from "./topology/topics.ts";
import type { Topology } from "./topology/topology.ts";

class MemoryInput implements PartitionInput {
  readonly topic: string;
  readonly partition = 0;
  readonly isBehind = false;
  position = 0;
  readonly #records: ConsumerRecord[] = [];

  constructor(topic: string) {
    this.topic = topic;
  }

  add({ timestamp, key, value, headers = [] }: NewRecord): void {
    const place = { topic: this.topic, partition: 0, offset: this.position + this.#records.length };
    this.#records.push({ ...place, timestamp, timestampType: "CreateTime", key, value, headers });
  }

  peek(): ConsumerRecord | null {
    return this.#records[0] ?? null;
  }

  advance(): void {
    this.#records.shift();
    this.position++;
  }
}

/** Runs a topology in a test, without a broker or files. `wallClockMs` is the time at which its clock starts. */
export class TopologyTestDriver {
  readonly #plan: Plan;
  readonly #task: Task;
  readonly #failures: Failures;
  readonly #globals = new Map<string, StateStore>();
  readonly #globalOffsets = new Map<string, number>();
  readonly #inputs = new Map<string, MemoryInput>();
  readonly #patterns: readonly SourceSpec[];
  readonly #outputs = new Map<string, NewRecord[]>();
  /** Input that waits for asynchronous functions, in the order in which it was given. */
  readonly #waiting: { readonly isRecord: boolean; apply(): void }[] = [];
  /** The next record may start before the calls of the last have ended, because it cannot overtake their results. */
  readonly #overlaps: boolean;
  /** The wall clock of the topology, and that of the test, which is ahead while input waits. */
  #testMs: number;
  #nowMs: number;
  /** The work of serdes for global tables and for the test's topics. Input waits for it. */
  readonly #loading = new Set<Promise<unknown>>();
  #loadFailure: StreamsError | null = null;
  #opened: Promise<void> | null = null;
  readonly #peers = new Set<object>();
  #wake: () => void = () => {};

  constructor(topology: Topology, config: Partial<StreamsConfig> = {}, wallClockMs: number = Date.now()) {
    const settings = settingsOf({ "application.id": "test", ...config });
    const send = (topic: string, record: NewRecord): void => this.#write(topic, record);
    const clock = new BunClock();
    this.#nowMs = wallClockMs;
    this.#testMs = wallClockMs;
    this.#plan = topology.plan();
    declareInternalTopics(internalTopicsOf(this.#plan, settings.applicationId));
    topology.defaults.bind(settings.defaultSerdes);
    this.#failures = new Failures(settings.failures, clock, { info: () => {}, warn: () => {} }, send);
    this.#failures.waitsOutOutages = false;
    for (const each of this.#plan.globals) this.#globals.set(each.store.name, globalStore(each, new MemoryDatabase()));
    const host: TaskHost = {
      applicationId: settings.applicationId,
      asyncTimeoutMs: settings.pollIntervalMsMax,
      idleMs: -1,
      cacheBytesMax: settings.cacheBytes,
      failures: this.#failures,
      globals: this.#globals,
      plan: this.#plan,
      partitionCount: () => 1,
      clock,
      nowMs: () => this.#nowMs,
      wake: () => this.#wake(),
      requestCommit: () => {},
      send,
      changelog: (topic) => (record) => send(topic, record),
    };
    const whole = subtopology(
      "0",
      topology.parts.nodes.filter((node): node is NodeSpec => !isGlobal(node)),
    );
    this.#task = new Task(whole, 0, host, () => new MemoryDatabase());
    this.#patterns = whole.sources.filter(({ pattern }) => pattern !== undefined);
    for (const source of whole.sources) {
      for (const topic of sourceTopics(settings.applicationId, source)) {
        this.#task.addInput(
          source,
          this.#inputs.getOrInsertComputed(topic, () => new MemoryInput(topic)),
        );
      }
    }
    const feedsItself = whole.sinks.some(
      (sink) =>
        typeof sink.topic !== "string" || sinkTopics(settings.applicationId, sink).some((topic) => this.#isRead(topic)),
    );
    this.#overlaps = !feedsItself && ![...this.#task.stores.values()].some(({ isCached }) => isCached);
    this.#task.start();
  }

  /** Prepares the serdes. Only those that load something need it, such as those of the schema registry. */
  open(): Promise<void> {
    this.#opened ??= openSerdes(this.#plan, this.#task.applicationId, [...this.#inputs.keys()], this.#peers).catch(
      (cause) => {
        this.#opened = null;
        throw cause;
      },
    );
    return this.#opened;
  }

  /** Returns an object that sends records to a topic that the topology reads. */
  createInputTopic<K = string, V = string>(topic: string, options: TestTopicOptions<K, V> = {}): TestInputTopic<K, V> {
    if (!this.#isRead(topic)) throw new StreamsError(`The topology does not read ${topic}.`);
    const serdes = this.#serdesOf(options);
    return inputTopic((key, value, timestamp = this.#testMs, headers = []) => {
      const encode = (): NewRecord => ({
        timestamp,
        headers,
        key: serialize(serdes.keySerde, key, topic),
        value: serialize(serdes.valueSerde, value, topic),
      });
      const record = this.#encodeOrOpen(topic, serdes, encode);
      this.#waiting.push({ isRecord: this.#inputs.has(topic), apply: () => this.#deliver(topic, record ?? encode()) });
      this.#run();
    });
  }

  /** Returns an object that reads what the topology has written to a topic, also to an internal one. */
  createOutputTopic<K = string, V = string>(
    topic: string,
    options: TestTopicOptions<K, V> = {},
  ): TestOutputTopic<K, V> {
    return outputTopic(topic, () => this.#outputs.get(topic) ?? [], this.#serdesOf(options) as TestTopicOptions<K, V>);
  }

  /** The names of the topics that the topology has written to so far. */
  producedTopicNames(): string[] {
    return [...this.#outputs.keys()];
  }

  /** Moves the driver's clock forward, and fires the wall-clock punctuations that become due. */
  advanceWallClockTime(advanceMs: number): void {
    this.#testMs += advanceMs;
    const apply = (): void => {
      this.#nowMs += advanceMs;
      this.#task.poll();
    };
    this.#waiting.push({ isRecord: false, apply });
    this.#run();
  }

  /** Resolves when the asynchronous functions have finished, and their results are processed. @throws RecordError */
  async settle(): Promise<void> {
    while (!this.#run()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Returns a named store with one value for each key. */
  keyValueStore<K = string, V = string>(name: string): ReadOnlyKeyValueStore<K, V> {
    return keyValueQueries(this.#partitionsOf(name, "keyValue"));
  }

  /** Returns a named store of time windows or of sessions. */
  windowStore<K = string, V = string>(name: string): ReadOnlyWindowStore<K, V> {
    return windowQueries(this.#partitionsOf(name, "windowed"));
  }

  /** Returns a named versioned store. */
  versionedStore<K = string, V = string>(name: string): ReadOnlyVersionedStore<K, V> {
    return versionedQueries(this.#partitionsOf(name, "versioned"));
  }

  /** Records that operators have discarded, such as late ones. */
  get droppedRecords(): number {
    return this.#failures.droppedRecords;
  }

  /** Closes the topology's processors. */
  close(): void {
    this.#task.close();
  }

  #partitionsOf(name: string, kind: QueryKind): () => StateStore[] {
    const specs = [...this.#task.stores.values(), ...this.#globals.values()].map(({ spec }) => spec);
    const partitions = [this.#task.store(queryableSpec(specs, name, kind).name)];
    return () => partitions;
  }

  /** Returns false while asynchronous work is in progress. */
  #run(): boolean {
    const task = this.#task;
    for (;;) {
      const isIdle = task.flush() && this.#loading.size === 0;
      if (this.#loadFailure !== null) throw this.#loadFailure;
      if (!isIdle && (!this.#overlaps || this.#loading.size > 0)) return false;
      if (task.processNext()) continue;
      if (task.queues.some(({ input }) => input.peek() !== null)) return false;
      const [next] = this.#waiting;
      if (next === undefined || !(isIdle || next.isRecord)) return isIdle;
      this.#waiting.shift();
      next.apply();
    }
  }

  /** That of a topic that matches a pattern is added at its first use. */
  #inputOf(topic: string): MemoryInput | undefined {
    const source = this.#patterns.find((each) => matches(this.#task.applicationId, each, topic));
    if (source !== undefined && !this.#inputs.has(topic)) {
      this.#task.addInput(
        source,
        this.#inputs.getOrInsertComputed(topic, () => new MemoryInput(topic)),
      );
    }
    return this.#inputs.get(topic);
  }

  #isRead(topic: string): boolean {
    return this.#inputOf(topic) !== undefined || [...this.#globals.values()].some((store) => store.topic === topic);
  }

  #deliver(topic: string, record: NewRecord): void {
    this.#inputOf(topic)?.add(record);
    for (const store of this.#globals.values()) {
      const { key, value, timestamp } = withoutSchemaHeaders(store.spec, record);
      if (store.topic !== topic || key === null) continue;
      const offset = this.#globalOffsets.get(topic) ?? 0;
      this.#globalOffsets.set(topic, offset + 1);
      const follow = (): void => {
        try {
          store.follow({ key, value, timestamp, partition: 0 });
        } catch (cause) {
          if (!(cause instanceof UndecodableRecord)) throw cause;
          this.#failures.failedInGlobalTable(store.spec.name, { topic, partition: 0, offset }, cause.cause);
        }
      };
      const loading = loadRecord(store.spec, topic, key, value);
      if (loading === undefined && this.#loading.size === 0) follow();
      else this.#waitFor(topic, Promise.all([loading, ...this.#loading]).then(follow));
    }
  }

  #serdesOf<K, V>(options: TestTopicOptions<K, V>): SerdePair {
    const { keySerde, valueSerde } = checked(options);
    const serdes = {
      keySerde: forKeys<unknown>(keySerde ?? stringSerde),
      valueSerde: (valueSerde ?? stringSerde) as Serde<unknown>,
    };
    for (const serde of Object.values(serdes)) hooksOf(serde).join?.(this.#peers);
    return serdes;
  }

  /** Null if the serdes have to be opened for the topic first, as when they register their schema. */
  #encodeOrOpen(topic: string, serdes: SerdePair, encode: () => NewRecord): NewRecord | null {
    try {
      return encode();
    } catch (cause) {
      if (!(cause instanceof StreamsError) || (serdes.keySerde.open ?? serdes.valueSerde.open) === undefined)
        throw cause;
      const open = async (): Promise<void> => {
        await openPair(serdes, { topic, isWritten: true, isInternal: false });
        await this.open();
      };
      this.#waitFor(topic, Promise.all(this.#loading).then(open));
      return null;
    }
  }

  #waitFor(topic: string, work: Promise<unknown>): void {
    const loading = work.catch((cause) => {
      const message = `The serde of ${topic} could not load: ${messageOf(cause)}`;
      this.#loadFailure ??= cause instanceof StreamsError ? cause : new StreamsError(message, { cause });
    });
    this.#loading.add(loading);
    void loading.then(() => this.#loading.delete(loading) && this.#wake());
  }

  /** Copies the bytes, as a producer does. */
  #write(topic: string, { timestamp, key, value, headers = [] }: NewRecord): void {
    const record = { timestamp, key: key && new Uint8Array(key), value: value && new Uint8Array(value), headers };
    this.#outputs.getOrInsertComputed(topic, () => []).push(record);
    this.#deliver(topic, record);
  }
}
