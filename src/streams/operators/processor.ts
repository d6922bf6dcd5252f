/** The processor API: a node that the user writes, with stores and punctuation. */
import { isDeepStrictEqual } from "node:util";
import { type RecordPosition, requireInteger, requireSync, syncResult, TopologyError } from "../errors.ts";
import { keyValueQueries, type StoreBuilder, type WriteScope, writableStore } from "../state/stores.ts";
import type {
  Cancellable,
  NodeContext,
  ProcessorSpec,
  PunctuationType,
  RecordHeader,
  StoreSpec,
  StreamRecord,
} from "../topology/specs.ts";

/** A record that a processor passes on to its children. */
export interface ForwardedRecord<K, V> {
  /** The record's key. */
  readonly key: K;
  /** The record's value. */
  readonly value: V;
  /** The record's time. Default: that of the record being processed, or the time of the punctuation. */
  readonly timestamp?: number;
  /** The record's headers. Default: those of the record being processed. */
  readonly headers?: readonly RecordHeader[];
}

/** What a processor can do within its task: forward records, use stores and schedule calls. */
export interface ProcessorContext<KOut = unknown, VOut = unknown> {
  /** The application's `application.id`. */
  readonly applicationId: string;
  /** The task's id, which is its subtopology and partition, such as "0_3". */
  readonly taskId: string;
  /** Passes a record to all children, or to the one with this name. Call it only during `process` or a punctuation. */
  forward(record: ForwardedRecord<KOut, VOut>, child?: string): void;
  /** Returns a store that is connected to this processor, or a global one, which is read-only. */
  getStateStore<Store>(store: string | StoreBuilder<Store>): Store;
  /** Calls `punctuate` every `intervalMs` of stream time or wall-clock time. Missed intervals cause one call. */
  schedule(intervalMs: number, type: PunctuationType, punctuate: (timestamp: number) => void): Cancellable;
  /** Asks for a commit soon. */
  commit(): void;
  /** The position of the input record that is being processed; null during a punctuation. */
  recordMetadata(): RecordPosition | null;
  /** The task's stream time: the highest timestamp of its input records so far. */
  currentStreamTimeMs(): number;
  /** The wall-clock time, in ms since the epoch. In a test, it is the driver's. */
  currentSystemTimeMs(): number;
}

/** Your own code for each record of a task. */
export interface Processor<K, V> {
  /** Handles one record. It must be synchronous. */
  process(record: StreamRecord<K, V>): void;
  /** Called when the task is closed. */
  close?(): void;
}

/**
 * Creates a processor. It is called once for each task, when its stores are restored, and takes the place of Java's
 * `init`.
 */
export type ProcessorSupplier<K, V, KOut, VOut> = (context: ProcessorContext<KOut, VOut>) => Processor<K, V>;

export function userProcessor<K, V, KOut, VOut>(
  supplier: ProcessorSupplier<K, V, KOut, VOut>,
  stores: () => readonly StoreSpec[],
  keepsKeys: boolean,
): ProcessorSpec["create"] {
  requireSync("A processor supplier", supplier);
  return (node) => {
    const scope = new Scope(node.name);
    const processor = supplier(contextOf(node, scope, stores(), keepsKeys));
    requireSync(`The process method of ${node.name}`, processor?.process);
    node.task.onClose(() => processor.close?.());
    return (record) =>
      scope.within(record, () => syncResult("process", processor.process(record as StreamRecord<K, V>)));
  };
}

/** The record or punctuation in progress. Outside of one, a write would not belong to any commit of the task. */
class Scope implements WriteScope {
  readonly #name: string;
  readonly #ends: (() => void)[] = [];
  #current: Pick<StreamRecord, "timestamp" | "headers"> | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  get current(): Pick<StreamRecord, "timestamp" | "headers"> {
    if (this.#current !== null) return this.#current;
    throw new Error(`${this.#name} can forward records and change stores only during process or a punctuation.`);
  }

  timestamp(): number {
    return this.current.timestamp;
  }

  onEnd(end: () => void): void {
    this.#ends.push(end);
  }

  /** A punctuation has no key of its own, so it may forward any. @throws TopologyError */
  requireSameKey(key: unknown): void {
    const { current } = this;
    if (!("key" in current) || current.key === key || isDeepStrictEqual(current.key, key)) return;
    throw new TopologyError(
      `${this.#name} has forwarded another key than it got. No repartition follows processValues; use process to change keys.`,
    );
  }

  within(current: Pick<StreamRecord, "timestamp" | "headers">, run: () => void): void {
    this.#current = current;
    try {
      run();
    } finally {
      this.#current = null;
      while (this.#ends.length > 0) this.#ends.pop()?.();
    }
  }
}

function contextOf<KOut, VOut>(
  node: NodeContext,
  scope: Scope,
  connected: readonly StoreSpec[],
  keepsKeys: boolean,
): ProcessorContext<KOut, VOut> {
  const { task } = node;
  return {
    applicationId: task.applicationId,
    taskId: task.id,
    forward(record, child) {
      const { current } = scope;
      const { key, value, timestamp = current.timestamp, headers = current.headers } = record;
      if (!Number.isSafeInteger(timestamp) || timestamp < 0) {
        throw new RangeError(`The timestamp of a record must be an integer of at least 0, but is ${timestamp}.`);
      }
      if (keepsKeys) scope.requireSameKey(key ?? null);
      node.forward({ key: key ?? null, value: value ?? null, timestamp, headers }, child);
    },
    getStateStore<Store>(store: string | StoreBuilder<Store>): Store {
      const name = typeof store === "string" ? store : store.spec.name;
      const isConnected = connected.some((each) => each.name === name);
      if (isConnected) return writableStore(task.store(name), scope) as Store;
      const global = task.globalStore(name);
      if (global !== undefined) return keyValueQueries(() => [global]) as Store;
      throw new TopologyError(`The store ${name} is not connected to the processor ${node.name}.`);
    },
    schedule(intervalMs, type, punctuate) {
      requireSync("schedule", punctuate);
      if (type !== "STREAM_TIME" && type !== "WALL_CLOCK_TIME") {
        throw new TopologyError(`The type of a punctuation must be STREAM_TIME or WALL_CLOCK_TIME, but is ${type}.`);
      }
      return node.schedule(requireInteger("The interval of a punctuation", intervalMs, 1), type, (timestamp) =>
        scope.within({ timestamp, headers: [] }, () => syncResult("schedule", punctuate(timestamp))),
      );
    },
    commit: () => task.requestCommit(),
    recordMetadata() {
      if (task.origin === null) return null;
      const { topic, partition, offset } = task.origin;
      return { topic, partition, offset };
    },
    currentStreamTimeMs: () => task.streamTime,
    currentSystemTimeMs: () => task.nowMs(),
  };
}
