/** A topology as data: its nodes and stores, and what a running node can do. */
import type { Clock } from "../../../base/ports.ts";
import type { RecordHeader } from "../../../protocol/records/builder.ts";
import type { RecordPosition } from "../errors.ts";
import type { Serde } from "../serdes.ts";
import type { Row } from "../state/byte-store.ts";
import type { StateStore } from "../state/state-store.ts";

export type { RecordHeader };

/** A record with its key and value decoded. */
export interface StreamRecord<K = unknown, V = unknown> {
  /** The record's key, which is null if it has none. */
  readonly key: K;
  /** The record's value, which is null for a tombstone. */
  readonly value: V;
  /** The record's event time, in ms since the epoch. */
  readonly timestamp: number;
  /** The record's headers, in order. */
  readonly headers: readonly RecordHeader[];
}

/** The value of a record between the nodes of a table. `oldValue` is null unless a later node asked for it. */
export interface Change<V = unknown> {
  readonly newValue: V | null;
  readonly oldValue: V | null;
  /** A versioned table has a later version of the key. Joins and groupings of tables skip such a change. */
  readonly isOutdated?: boolean;
}

/** The input record that is being processed. Its key and value are kept only for a dead-letter topic. */
export interface Origin extends RecordPosition {
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** Only if its source's keys are checked. */
  readonly placed?: PlacedKey | undefined;
}

/** The key of an input record, for the checks of its partition. */
export interface PlacedKey extends RecordPosition {
  readonly source: SourceSpec;
  readonly decoded: unknown;
  /** As its producer wrote it. */
  readonly key: Uint8Array;
  readonly timestamp: number;
}

/** Returns the event time of an input record, in ms since the epoch. */
export type TimestampExtractor<K = unknown, V = unknown> = (record: StreamRecord<K, V>) => number;

/**
 * Chooses the topic that a record is written to. `context` has the record's time and headers, and the position of its
 * input, which a punctuation lacks.
 */
export type TopicExtractor<K = unknown, V = unknown> = (
  key: K,
  value: V,
  context: Pick<StreamRecord, "timestamp" | "headers"> & Partial<RecordPosition>,
) => string;

export interface SourceSpec {
  readonly kind: "source";
  readonly name: string;
  readonly topics: readonly string[];
  /** In place of `topics`. It matches whole names. */
  readonly pattern?: RegExp | undefined;
  /** A repartition topic, whose name gets the application id as a prefix. */
  readonly isInternal: boolean;
  /** Of a repartition topic; 0 leaves it to the group coordinator. */
  readonly partitions?: number;
  readonly keySerde: Serde<unknown>;
  readonly valueSerde: Serde<unknown>;
  readonly timestampExtractor?: TimestampExtractor | undefined;
  readonly offsetReset?: "earliest" | "latest" | "none" | undefined;
}

export interface ProcessorSpec {
  readonly kind: "processor";
  readonly name: string;
  readonly parents: readonly string[];
  /** It forwards its results through `NodeContext.after`. */
  readonly isAsync?: boolean;
  /**
   * How it depends on a key's records being in one partition: as a "table" that has a row for each key, as a "join" that
   * keeps the records of both sides, or as a "lookup" of a stream's key in a table.
   */
  readonly keyRole?: "table" | "join" | "lookup" | undefined;
  /** A function, because a table gets its store only when a later node needs it. */
  stores(): readonly StoreSpec[];
  /** Called once for each task. Returns the function that gets the records. */
  create(context: NodeContext): (record: StreamRecord) => void;
}

export interface SinkSpec {
  readonly kind: "sink";
  readonly name: string;
  readonly parents: readonly string[];
  readonly topic: string | TopicExtractor;
  readonly isInternal: boolean;
  /** Default: the partition of the key. */
  readonly partitionOf?: (record: StreamRecord) => number;
  readonly keySerde: Serde<unknown>;
  readonly valueSerde: Serde<unknown>;
}

export type NodeSpec = SourceSpec | ProcessorSpec | SinkSpec;

export interface StoreSpec {
  readonly name: string;
  /**
   * A "duplicates" store is a window store that keeps every value, for stream-stream joins. "versioned" and "expiring"
   * stores are key-value stores, whose `retentionMs` is their history retention or time to live.
   */
  readonly kind: "keyValue" | "versioned" | "expiring" | "window" | "duplicates" | "session";
  /** Without the window. */
  readonly keySerde: Serde<unknown>;
  readonly valueSerde: Serde<unknown>;
  /** Of a store of bytes: the serdes of what its operator puts into the rows. */
  readonly content?: Pick<StoreSpec, "keySerde" | "valueSerde">;
  /** The topic that the store is the table of. */
  readonly sourceTopic?: string;
  /** Of a store of bytes: the rows that replace one that another program has written, or null if it stays. */
  readonly adopt?: ((row: Row, context: AdoptionContext) => readonly AdoptedRow[] | null) | undefined;
  /** Java's rows have another format. */
  readonly differsFromJava?: boolean;
  readonly windowSizeMs?: number;
  readonly retentionMs?: number;
  readonly isCached?: boolean;
  /** The user gave it its name. */
  readonly isQueryable?: boolean;
  /** Settings of the changelog topic. */
  readonly topicConfig?: Readonly<Record<string, string>> | undefined;
}

export interface AdoptedRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly timestamp: number;
}

export interface AdoptionContext {
  readonly task: TaskServices;
  readonly store: StateStore;
  /** The bytes with which the serde writes this key now. They are the same object if they have not changed. */
  stableKey(serde: Serde<unknown>, topic: string, bytes: Uint8Array): Uint8Array;
}

/** A table that every instance reads whole. It has no changelog: its topic is one. */
export interface GlobalSpec {
  readonly source: SourceSpec;
  readonly processorName: string;
  readonly store: StoreSpec;
}

/** The clock of a schedule: the timestamps of the task's records, or the time of day. */
export type PunctuationType = "STREAM_TIME" | "WALL_CLOCK_TIME";

/** A schedule that `ProcessorContext.schedule` has started. */
export interface Cancellable {
  /** Ends the schedule, so that its function is not called again. */
  cancel(): void;
}

/** Work of a node that ends after its `process` has returned. */
export interface AsyncWork {
  /** The task must not take more input. */
  readonly isFull: boolean;
}

export interface Pending {
  readonly isDone: boolean;
}

/** What a task offers to its nodes. */
export interface TaskServices {
  readonly id: string;
  readonly partition: number;
  readonly applicationId: string;
  /** The highest timestamp of the task's input so far, or -1. */
  readonly streamTime: number;
  /** Null during a punctuation. */
  origin: Origin | null;
  /** Numbers that are committed with the offsets, such as the time that a window operator has reached. */
  readonly marks: Map<string, number>;
  /** Called once no cache holds a change. One that forwards anything returns true, and the flush goes on. */
  readonly beforeFlushEnds: (() => boolean)[];
  /** Called when every node has received all changes of the tables before it. */
  readonly afterFlush: (() => void)[];
  /** The memory that nodes hold until then. It counts as part of the cache. */
  noteBytes: number;
  /** How long an asynchronous function may take. */
  readonly asyncTimeoutMs: number;
  /** For time limits. A test driver replaces only `nowMs`. */
  readonly clock: Clock;
  nowMs(): number;
  /** Of the task, or a global one. */
  store(name: string): StateStore;
  globalStore(name: string): StateStore | undefined;
  /** A "lookup" node has found no row for the record. @throws StreamsError if the row is in another partition */
  keyMissed(node: string, record: StreamRecord): void;
  addAsyncWork(work: AsyncWork): void;
  /** An asynchronous function has ended. */
  wake(): void;
  requestCommit(): void;
  onClose(close: () => void): void;
}

export interface NodeContext {
  readonly name: string;
  readonly task: TaskServices;
  /** To all children, or to the one with this name. */
  forward(record: StreamRecord, child?: string): void;
  /** Runs `resume` when the work is done, but in the place that it has now in the order of the task's records. */
  after(pending: Pending, resume: () => void): void;
  /** Calls the listener before each input record of the task, with the stream time that includes it. */
  onStreamTime(listener: (streamTime: number) => void): void;
  /** Counts and logs a record that the semantics of the operator discard. */
  drop(reason: string): void;
  /** Handles a failure as if the node had thrown it for the current input record. */
  fail(cause: unknown): void;
  schedule(intervalMs: number, type: PunctuationType, punctuate: (timestamp: number) => void): Cancellable;
}
