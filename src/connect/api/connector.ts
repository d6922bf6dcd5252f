/** The interface of connectors. The worker calls one method of a task at a time, unless a method says otherwise. */
import type { GapOutcome, RecordGap } from "./gaps.ts";
import type { PauseControl, PausingTask } from "./pauses.ts";
import type { RecordPosition, SinkRecord, SourceMap, SourceRecord, TopicPartition } from "./records.ts";
import type { ConfigOf, Configurable, RawConfig, Settings } from "./settings.ts";
import type { DeliveryFault, TableState } from "./table-state.ts";

/** What the worker offers to every task. */
export interface TaskContext {
  /** The name under which the user created the connector. */
  readonly connectorName: string;
  /** The task's number within its connector, from 0. */
  readonly taskId: number;
  /** The task's settings as text, undeclared ones included. */
  readonly rawConfig: RawConfig;
  /** Aborted when the task must stop. */
  readonly signal: AbortSignal;
  /** Writes a line to the worker's log. */
  log(level: "debug" | "info" | "warn" | "error", message: string): void;
  /** Publishes a gauge in the task's status. */
  setMetric(name: string, value: number): void;
  /**
   * Publishes a warning, which stands until the next call. A task that retries by itself, and so makes no progress,
   * sets `isStalled`. One that throws a `RetriableError` need not: the worker reports that.
   */
  setWarning(message: string | null, options?: { readonly isStalled?: boolean }): void;
  /** Publishes the tables that are not complete. They stand until the next call. @internal */
  setTables?(tables: readonly TableState[]): void;
  /** Counts records that the task has left out for good, other than by a sink's `reject`. */
  reportDropped(reason: string, count?: number): void;
}

/** What the worker offers to a source task. */
export interface SourceTaskContext extends TaskContext {
  /** The stored offset of a source partition, or null if there is none. */
  offset(sourcePartition: SourceMap): Promise<SourceMap | null>;
  /** For a task with `followsDeliveries`: the faults after this id, in order, also from earlier runs. @internal */
  deliveryFaults?(afterId: number): readonly DeliveryFault[];
}

/** How far a source has read one of its source partitions. */
export interface SourceOffset {
  /** What is being read, such as a file or a database. */
  readonly partition: SourceMap;
  /** Where reading resumes. */
  readonly offset: SourceMap;
}

/** Reads from another system, and returns records for the worker to produce. */
export interface SourceTask {
  /** It has one source partition, in whose offset the worker keeps the `deliveryFaults`. @internal */
  readonly followsDeliveries?: boolean;
  /** Returns the next records. Without any, it waits for at most about a second and returns none. */
  poll(): Promise<readonly SourceRecord[]>;
  /**
   * Called when the records up to these offsets, and the offsets themselves, are stored. It may be called during a
   * `poll`.
   */
  commit?(offsets: readonly SourceOffset[]): void | Promise<void>;
  /** The position after all records polled so far, if the source advanced without a record. It is stored with them. */
  position?(): SourceOffset | null;
  /** Releases the task's connections and files. The worker calls it when the task ends. */
  stop?(): void | Promise<void>;
}

/** What the worker offers to a sink task. */
export interface SinkTaskContext extends TaskContext {
  /** The id of an assigned topic, which changes when the topic is created again. Null if the broker has no ids. */
  topicId(topic: string): string | null;
  /**
   * For a topic that `odradek restore` has created: the former topic's id, and each partition's end offset after the
   * restore. Null for any other. @throws RetriableError @internal
   */
  restoredFrom?(topic: string): Promise<{ readonly topicId: string; readonly ends: readonly number[] } | null>;
  /**
   * The log start offset and the high watermark of every partition of a topic, also of those that other tasks have.
   * Null for a partition whose leader does not respond. @throws RetriableError
   */
  offsetRanges(topic: string): Promise<readonly ({ readonly start: number; readonly end: number } | null)[]>;
  /**
   * The offsets that the connector's tasks have committed for the first `count` partitions of a topic. Null for a
   * partition without one. @throws RetriableError @internal
   */
  committedOffsets?(topic: string, count: number): Promise<readonly (number | null)[]>;
  /** The partition's records at these offsets, converted and transformed. @throws RetriableError @internal */
  recordsAt?(partition: TopicPartition, offsets: readonly number[]): Promise<readonly SinkRecord[]>;
  /**
   * Aborted some time after `signal`. A write that is under way can then end, and the next task need not repeat it.
   * @internal
   */
  readonly writeSignal?: AbortSignal;
  /** For a task that has `pausing`. @internal */
  readonly pauses?: PauseControl;
  /** Names a table that is a copy of a captured one, so that the status says whether it was compared. @internal */
  noteCopy?(table: string): void;
  /** Skips a record and writes it to the dead-letter topic, if there is one. Throws unless `errors.tolerance=all`. */
  reject(record: SinkRecord, error: Error): Promise<void>;
  /** Makes the worker call `flush` soon. */
  requestCommit(): void;
  /** Makes the worker close and open the task's partitions soon, and so deliver the uncommitted records again. */
  rewind(): void;
}

/** Gets the records of its assigned partitions, and writes them to another system. */
export interface SinkTask {
  /** It gets the tombstone that ends the snapshot of a dropped table, whose key is invented. @internal */
  readonly followsSnapshots?: boolean;
  /** Each record adds a row to a table, so it gets no rows that a source has repeated unasked. @internal */
  readonly appends?: boolean;
  /** A record that its target rejects pauses the record's partition. @internal */
  readonly pausing?: PausingTask;
  /**
   * For a task that keeps copies of captured tables. It is called before the task gets the records after a gap, with
   * those of the gap's topic if there are any. @throws RetriableError @internal
   */
  noteGap?(gap: RecordGap, records: readonly SinkRecord[]): Promise<GapOutcome>;
  /**
   * For each partition with a record that the task has taken but cannot write yet: the first such record. The lag
   * counts from there. It may be called during another call. @internal
   */
  heldPositions?(): readonly RecordPosition[];
  /** Called when partitions are assigned. A task that stores its own offsets returns where to read from. */
  open?(partitions: readonly TopicPartition[]): Promise<readonly RecordPosition[] | undefined>;
  /** Takes the next records. It is also called without records, about once a second, so that a task can act on time. */
  put(records: readonly SinkRecord[]): void | Promise<void>;
  /**
   * Called before the worker commits `positions`, the next offset of each partition. The task makes the records before
   * them durable, or returns the earlier positions that it is safe to commit.
   */
  flush?(positions: readonly RecordPosition[]): Promise<readonly RecordPosition[] | undefined>;
  /** Called when partitions are revoked. Their uncommitted records are delivered again. */
  close?(partitions: readonly TopicPartition[]): void | Promise<void>;
  /** Releases the task's connections and files. The worker calls it when the task ends. */
  stop?(): void | Promise<void>;
}

/** What source and sink connectors have in common. */
interface ConnectorBase<S extends Settings> extends Configurable<S> {
  /** The value of `connector.class`. */
  readonly className: string;
  /** The connector's own version. */
  readonly version?: string;
  /** The settings that each task gets beside the connector's. By default a source has one task, a sink `maxTasks`. */
  taskConfigs?(config: ConfigOf<S>, maxTasks: number): readonly RawConfig[] | Promise<readonly RawConfig[]>;
}

/** A plugin that copies data from another system into topics. Create one with `defineSource`. */
export interface SourceConnector<S extends Settings = Settings> extends ConnectorBase<S> {
  /** Marks the connector as a source. */
  readonly type: "source";
  /** Whether reading from a stored offset returns exactly the records after it. */
  supportsExactlyOnce?(config: ConfigOf<S>): boolean;
  /** Checks an offset that a user sets through the REST API. Throws if the connector could not start from it. */
  validateOffset?(partition: SourceMap, offset: SourceMap): void;
  /** Starts one task with its parsed settings. */
  start(config: ConfigOf<S>, context: SourceTaskContext): SourceTask | Promise<SourceTask>;
}

/** A plugin that copies records from topics to another system. Create one with `defineSink`. */
export interface SinkConnector<S extends Settings = Settings> extends ConnectorBase<S> {
  /** Marks the connector as a sink. */
  readonly type: "sink";
  /** Its tasks get no records of aborted or open transactions, whatever the worker's `consumer.isolation.level` is. */
  readonly readsCommitted?: boolean;
  /** Starts one task with its parsed settings. */
  start(config: ConfigOf<S>, context: SinkTaskContext): SinkTask | Promise<SinkTask>;
}

/** A source or a sink connector. */
export type Connector = SourceConnector | SinkConnector;

/** Declares a source connector. The type of `config` in its methods is inferred from its `settings`. */
export function defineSource<const S extends Settings>(
  connector: Omit<SourceConnector<S>, "type">,
): SourceConnector<S> {
  return { ...connector, type: "source" };
}

/** Declares a sink connector. The type of `config` in its methods is inferred from its `settings`. */
export function defineSink<const S extends Settings>(connector: Omit<SinkConnector<S>, "type">): SinkConnector<S> {
  return { ...connector, type: "sink" };
}
