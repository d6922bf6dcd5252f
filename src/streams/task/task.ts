/**
 * One partition of a subtopology: its nodes, stores and input queues. It does no I/O but through its host and its
 * databases, so an application and `TopologyTestDriver` run the same code.
 */

import { messageOf } from "../../../base/message-of.ts";
import type { Clock } from "../../../base/ports.ts";
import type { NewRecord } from "../../../protocol/records/builder.ts";
import { StreamsError } from "../errors.ts";
import type { Database } from "../state/database.ts";
import { byteStoreOf } from "../state/open-store.ts";
import { StateStore, type StoreOptions } from "../state/state-store.ts";
import { type Subtopology, storesOf } from "../topology/plan.ts";
import type { AsyncWork, Origin, PlacedKey, SourceSpec, StoreSpec, StreamRecord } from "../topology/specs.ts";
import { mayWait, stagesOf } from "../topology/stages.ts";
import { changelogTopic } from "../topology/topics.ts";
import type { Failures } from "./failures.ts";
import { InputQueue, type PartitionInput } from "./input-queue.ts";
import { GROWN_MARK, KeyPlacement } from "./key-placement.ts";
import { Node, type NodeOwner } from "./node.ts";
import { Pipeline } from "./pipeline.ts";
import { Punctuations, type Turn } from "./punctuations.ts";
import { type SinkHost, sinkOperator } from "./sink.ts";

export interface TaskHost extends SinkHost {
  readonly applicationId: string;
  readonly asyncTimeoutMs: number;
  /** `max.task.idle.ms` */
  readonly idleMs: number;
  /** Of one task; 0 turns caching off. */
  readonly cacheBytesMax: number;
  readonly failures: Failures;
  readonly globals: ReadonlyMap<string, StateStore>;
  /** Of a topic that the task reads. */
  partitionCount(topic: string): number;
  /** Why a changelog would reject a row of this time. Missing if any failure stops the application. */
  readonly timeProblemOf?: ((topic: string, timestamp: number) => string | null) | undefined;
  readonly checkRow?: StoreOptions["checkRow"];
  readonly clock: Clock;
  nowMs(): number;
  wake(): void;
  requestCommit(): void;
  /** The function that writes to a partition of a changelog. */
  changelog(topic: string, partition: number): (record: NewRecord) => void;
}

/** Records that wait behind asynchronous calls, also those of other inputs. */
const QUEUED_STEPS_MAX = 100_000;

export class Task implements NodeOwner {
  readonly id: string;
  readonly partition: number;
  readonly applicationId: string;
  readonly asyncTimeoutMs: number;
  readonly clock: Clock;
  readonly failures: Failures;
  readonly stores = new Map<string, StateStore>();
  readonly queues: InputQueue[] = [];
  readonly marks = new Map<string, number>();
  readonly placement: KeyPlacement;
  readonly pipeline: Pipeline | null;
  readonly wallClockPunctuations = new Punctuations();
  readonly streamTimePunctuations: readonly Punctuations[];
  readonly timeListeners: (() => void)[] = [];
  origin: Origin | null = null;
  streamTime = -1;
  processedRecords = 0;
  cacheBytes = 0;
  noteBytes = 0;
  readonly beforeFlushEnds: (() => boolean)[] = [];
  readonly afterFlush: (() => void)[] = [];
  readonly #subtopology: Subtopology;
  readonly #host: TaskHost;
  /** The source node of each queue. */
  readonly #sources: Node[] = [];
  readonly #nodes = new Map<string, Node>();
  /** A node that uses each store. */
  readonly #storeUsers = new Map<string, Node>();
  readonly #asyncWork: AsyncWork[] = [];
  readonly #closers: (() => void)[] = [];
  /** Since when a partition that is read to its end has made the others wait. */
  #idleSinceMs: number | null = null;

  constructor(subtopology: Subtopology, partition: number, host: TaskHost, databaseOf: (store: StoreSpec) => Database) {
    this.id = `${subtopology.id}_${partition}`;
    this.partition = partition;
    this.applicationId = host.applicationId;
    this.asyncTimeoutMs = host.asyncTimeoutMs;
    this.clock = host.clock;
    this.failures = host.failures;
    this.#subtopology = subtopology;
    this.#host = host;
    this.placement = new KeyPlacement(subtopology, host);
    const { count, ofNode, ofResults } = stagesOf(subtopology.nodes);
    this.pipeline = subtopology.nodes.some(mayWait) ? new Pipeline(this, count) : null;
    this.streamTimePunctuations = Array.from({ length: count }, () => new Punctuations());
    for (const spec of subtopology.nodes) {
      const { name } = spec;
      const node = new Node(name, this, ofNode.get(name) as number, ofResults.get(name) as number);
      this.#nodes.set(name, node);
      for (const store of storesOf(spec)) this.#storeUsers.set(store.name, node);
    }
    for (const spec of subtopology.stores) {
      const topic = changelogTopic(host.applicationId, spec);
      const write = host.changelog(topic, partition);
      const bytes = byteStoreOf(databaseOf(spec), spec);
      const log = (key: Uint8Array, value: Uint8Array | null, timestamp: number): void =>
        write({ timestamp, key, value });
      this.stores.set(
        spec.name,
        new StateStore({
          spec,
          bytes,
          topic,
          host: this,
          usesCache: host.cacheBytesMax > 0,
          log,
          checkRow: host.checkRow,
        }),
      );
    }
  }

  addInput(source: SourceSpec, input: PartitionInput): InputQueue {
    const checksKeys = this.placement.addInput(source, input.topic);
    const queue = new InputQueue(source, input, this.failures, () => this.wake(), checksKeys);
    this.queues.push(queue);
    this.#sources.push(this.#nodes.get(source.name) as Node);
    return queue;
  }

  /** Creates the operators, once the stores are restored. */
  start(): void {
    for (const { time } of this.queues) this.streamTime = Math.max(this.streamTime, time);
    this.placement.start(this, this.stores.values());
    for (const spec of this.#subtopology.nodes) {
      if (spec.kind === "source") continue;
      const node = this.#nodes.get(spec.name) as Node;
      for (const parent of new Set(spec.parents)) this.#nodes.get(parent)?.children.push(node);
      try {
        node.process = spec.kind === "sink" ? sinkOperator(spec, node, this.#host) : spec.create(node);
      } catch (cause) {
        throw new StreamsError(`Cannot start the processor ${spec.name}: ${messageOf(cause)}`, { cause });
      }
      this.#checkKeysAt(node);
    }
  }

  /** Takes the record with the lowest timestamp. False if there is none, or it must wait. @throws StreamsError */
  processNext(): boolean {
    const { pipeline } = this;
    if (pipeline !== null && this.#isFull(pipeline)) return false;
    const index = this.#nextQueue();
    const queue = this.queues[index];
    const head = queue?.head() ?? null;
    if (queue === undefined || head === null) return false;
    if (this.#host.timeProblemOf !== undefined && this.#rejectsTime(queue)) return true;
    queue.advance();
    this.processedRecords++;
    const { record } = head;
    if (this.streamTime < 0 && this.marks.has(GROWN_MARK)) this.marks.set(GROWN_MARK, head.origin.timestamp);
    if (record.timestamp > this.streamTime) this.streamTime = record.timestamp;
    this.origin = head.origin;
    for (const listener of this.timeListeners) listener();
    (this.#sources[index] as Node).forward(record);
    if (pipeline === null) (this.streamTimePunctuations[0] as Punctuations).fire(this.streamTime);
    else this.#punctuate(pipeline, 0, null);
    this.#limitCaches();
    return true;
  }

  /** Forwards asynchronous results, and fires the wall clock's punctuations. Returns whether there were any. */
  poll(): boolean {
    const hasEmitted = this.pipeline?.drain() ?? false;
    const hasFired = this.wallClockPunctuations.fire(this.nowMs());
    this.#limitCaches();
    return hasEmitted || hasFired;
  }

  /** Before a commit: sends everything that caches and finished calls hold. False while calls are in progress. */
  flush(): boolean {
    for (;;) {
      this.pipeline?.drain();
      if (this.pipeline !== null && this.pipeline.size > 0) return false;
      if (!this.#isDirty() && this.#endFlush()) return true;
      this.#eachStore((store) => store.flush());
    }
  }

  /** No cache and no asynchronous call holds a result of the input that has been processed. */
  get isFlushed(): boolean {
    return (this.pipeline?.size ?? 0) === 0 && !this.#isDirty();
  }

  /** Stops the operators. The stores stay open. */
  close(): void {
    for (const close of this.#closers.splice(0)) close();
  }

  nowMs(): number {
    return this.#host.nowMs();
  }

  store(name: string): StateStore {
    const store = this.stores.get(name) ?? this.globalStore(name);
    if (store === undefined) throw new StreamsError(`Task ${this.id} has no store ${name}.`);
    return store;
  }

  globalStore(name: string): StateStore | undefined {
    return this.#host.globals.get(name);
  }

  keyMissed(node: string, record: StreamRecord): void {
    const placed = this.#placedKeyOf(record);
    if (placed !== null) this.placement.missed(node, placed);
  }

  addAsyncWork(work: AsyncWork): void {
    this.#asyncWork.push(work);
  }

  wake(): void {
    this.#host.wake();
  }

  requestCommit(): void {
    this.#host.requestCommit();
  }

  onClose(close: () => void): void {
    this.#closers.push(close);
  }

  #checkKeysAt(node: Node): void {
    const check = this.placement.checkOf(node.name);
    if (check === null) return;
    const { process: receive } = node;
    node.process = (record) => {
      const placed = this.#placedKeyOf(record);
      if (placed !== null) check(placed);
      receive(record);
    };
  }

  /** Null if the record no longer has its input's key. */
  #placedKeyOf({ key }: StreamRecord): PlacedKey | null {
    const placed = this.origin?.placed;
    return placed !== undefined && placed.decoded === key ? placed : null;
  }

  /** Before the record reaches a cache, where it would fail with others, or the stream time, which closes windows. */
  #rejectsTime(queue: InputQueue): boolean {
    const { record, origin } = queue.head() as NonNullable<ReturnType<InputQueue["head"]>>;
    for (const { topic } of this.stores.values()) {
      const problem = this.#host.timeProblemOf?.(topic, record.timestamp);
      if (!problem) continue;
      this.failures.failed("process", queue.source.name, origin, new Error(`Cannot write to ${topic}: ${problem}`));
      queue.skip();
      return true;
    }
    return false;
  }

  /** As KIP-695: an empty queue makes the others wait while its broker has more, and then for `max.task.idle.ms`. */
  #nextQueue(): number {
    const { queues } = this;
    if (queues.length === 1) return 0;
    const { idleMs } = this.#host;
    let next = -1;
    let lowest = Infinity;
    let hasEmpty = false;
    for (let at = 0; at < queues.length; at++) {
      const queue = queues[at] as InputQueue;
      const timestamp = queue.head()?.record.timestamp;
      if (timestamp === undefined) {
        if (queue.isLoading || (idleMs >= 0 && queue.input.isBehind)) return -1;
        hasEmpty = true;
      } else if (timestamp < lowest) {
        lowest = timestamp;
        next = at;
      }
    }
    if (!hasEmpty) this.#idleSinceMs = null;
    if (!hasEmpty || next < 0 || idleMs <= 0) return next;
    this.#idleSinceMs ??= this.nowMs();
    return this.nowMs() - this.#idleSinceMs < idleMs ? -1 : next;
  }

  #isFull(pipeline: Pipeline): boolean {
    return pipeline.isBlocked || pipeline.size >= QUEUED_STEPS_MAX || this.#asyncWork.some(({ isFull }) => isFull);
  }

  /** Before each punctuation of a stage, the later stages fire those whose turn comes earlier. */
  #punctuate(pipeline: Pipeline, stage: number, limit: Turn | null): void {
    const punctuations = this.streamTimePunctuations[stage];
    if (punctuations === undefined) return;
    pipeline.submit(stage, () => {
      punctuations.fire(this.streamTime, limit, (turn) => this.#punctuate(pipeline, stage + 1, turn));
      this.#punctuate(pipeline, stage + 1, limit);
    });
  }

  /** False if a node had more to forward. */
  #endFlush(): boolean {
    if (this.noteBytes === 0) return true;
    if (this.beforeFlushEnds.some((forward) => forward())) return false;
    for (const listener of this.afterFlush) listener();
    this.noteBytes = 0;
    return true;
  }

  #isDirty(): boolean {
    for (const store of this.stores.values()) if (store.isDirty) return true;
    return false;
  }

  #eachStore(use: (store: StateStore) => void): void {
    for (const [name, store] of this.stores) (this.#storeUsers.get(name) as Node).inOrder(() => use(store));
  }

  #limitCaches(): void {
    if (this.cacheBytes + this.noteBytes <= this.#host.cacheBytesMax) return;
    this.#eachStore((store) => {
      store.flush();
      store.clearCache();
    });
    this.cacheBytes = 0;
    if (this.noteBytes > 0) this.flush();
  }
}
