/** What the herder and the REST API see of the worker, which runs tasks. */
import type { SourceMap } from "../api/records.ts";
import type { RawConfig, Setting } from "../api/settings.ts";
import type { TableComparison, TableState } from "../api/table-state.ts";

export type Log = (level: "debug" | "info" | "warn" | "error", message: string) => void;

export interface ConnectorSpec {
  readonly name: string;
  /** As the user wrote it: the variables of config providers are not resolved. */
  readonly config: RawConfig;
  /** It comes from a file of the operator. Any other connector may use only the paths that the worker allows. */
  readonly isTrusted: boolean;
}

export interface TaskId {
  readonly connector: string;
  readonly task: number;
}

export interface TaskStatus {
  /** UNASSIGNED: the task was stopped. */
  readonly state: "RUNNING" | "PAUSED" | "FAILED" | "UNASSIGNED";
  /** Why the task failed, without secrets. */
  readonly trace: string | null;
}

export interface TaskProgress {
  readonly metrics: Readonly<Record<string, number>>;
  readonly warning: string | null;
  /** Since when it has been retrying or waiting without progress. The warning says why. */
  readonly stalledSinceMs?: number;
  /** The first of the tables that are not complete. Absent if there are none. */
  readonly tables?: readonly TableState[];
  /** Of a sink's copies. Absent if it has none. */
  readonly comparisons?: readonly TableComparison[];
  /** The last error that was retried or tolerated. */
  readonly lastError: string | null;
  /** The records that a sink has not read yet. Null for a source, and while it is unknown. */
  readonly lag: number | null;
}

export interface TaskHealth {
  readonly id: TaskId;
  readonly isFailed: boolean;
  readonly progress: TaskProgress;
}

export interface TaskListener {
  statusChanged(id: TaskId, status: TaskStatus): void;
  /** Called when the warning or the last error changes, and every few seconds while the numbers change. */
  progressChanged?(id: TaskId, progress: TaskProgress): void;
  /** Called for each batch of a topic that the task writes or reads, so it must be cheap. */
  topicUsed?(id: TaskId, topic: string): void;
}

export interface TaskStart {
  readonly connector: ConnectorSpec;
  readonly task: number;
  /** One of `taskConfigs`. */
  readonly config: RawConfig;
  readonly isPaused: boolean;
  /** For an exactly-once source: called before and after its producer is initialized. A rejection fails the task. */
  readonly beforeProducer?: () => Promise<void>;
  readonly afterProducer?: () => Promise<void>;
}

/** As in the REST API. A sink has `{ kafka_topic, kafka_partition }` and `{ kafka_offset }`. Null removes an offset. */
export interface ConnectorOffset {
  readonly partition: SourceMap;
  readonly offset: SourceMap | null;
}

export interface ValidatedSetting {
  readonly name: string;
  readonly setting: Setting;
  /** "Common", "Transforms: NAME" and the like. Null for a setting of the connector itself. */
  readonly group: string | null;
  /** The text as the user wrote it, or the default. A password is `[hidden]`. */
  readonly value: string | null;
  /** Without secrets. */
  readonly errors: readonly string[];
}

export interface Validation {
  readonly className: string;
  readonly settings: readonly ValidatedSetting[];
  /** The errors of all settings. The config is valid if there are none. */
  readonly errors: readonly string[];
  readonly warnings?: readonly string[];
}

/** A method throws a `ConfigError` for what the caller got wrong. No message of an error has a secret. */
export interface TaskRunner {
  /** @throws ConfigError only if `connector.class` is missing or unknown */
  validate(connector: ConnectorSpec): Promise<Validation>;
  /** The names in `config` whose values must not be shown. It never rejects. */
  secretNames(config: RawConfig): Promise<ReadonlySet<string>>;
  /** Each has the connector's settings with their variables unresolved, and `task.class`. */
  taskConfigs(connector: ConnectorSpec): Promise<RawConfig[]>;
  /** Returns at once: the listener receives RUNNING, PAUSED or FAILED. A failed task stays until it is stopped. */
  startTask(start: TaskStart): void;
  /** Commits and stops, within `task.shutdown.graceful.timeout.ms`. It never rejects, and ignores an unknown task. */
  stopTask(id: TaskId): Promise<void>;
  setPaused(connector: string, isPaused: boolean): void;
  taskIds(): TaskId[];
  progress(id: TaskId): TaskProgress | null;
  offsets(connector: ConnectorSpec): Promise<ConnectorOffset[]>;
  /** The caller has checked that the connector is stopped. */
  alterOffsets(connector: ConnectorSpec, offsets: readonly ConnectorOffset[]): Promise<void>;
  resetOffsets(connector: ConnectorSpec): Promise<void>;
  /** Fences the transactional producers of the tasks 0 to `taskCount - 1` of an exactly-once source. */
  fenceTasks(connector: ConnectorSpec, taskCount: number): Promise<void>;
  /** Stops all tasks, and closes the offset store. */
  stop(): Promise<void>;
}
