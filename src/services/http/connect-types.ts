/** The routes of Kafka Connect, which the gateway serves by calling the workers of `odradek.connect.urls`. */

/** A table of change capture whose topic or copy is not known to be complete. */
export interface TaskTable {
  readonly table: string;
  readonly topic: string;
  /** `snapshotting` or `incomplete`. */
  readonly state: string;
  readonly reason: string;
  readonly remedy: string | null;
}

/** The last comparison of a sink's table with its source. */
export interface CopyComparison {
  readonly table: string;
  /** `never`, `equal`, `partial` or `differs`. */
  readonly result: string;
  readonly comparedMs: number | null;
  readonly equalMs: number | null;
}

export interface ConnectorTask {
  readonly id: number;
  readonly state: string;
  readonly worker: string;
  /** The trace of a failed task, or else the last error that it retried or tolerated. */
  readonly error: string | null;
  readonly warning: string | null;
  /** Since when a running task has been retrying or waiting without progress. */
  readonly stalledSinceMs: number | null;
  /** The records that it has skipped or dropped since it started. */
  readonly dropped: number;
  readonly tables: readonly TaskTable[];
  readonly comparisons: readonly CopyComparison[];
}

/** A table that an Iceberg sink writes a topic to. The lag is that in this topic. */
export interface ConnectorTable {
  readonly topic: string;
  readonly table: string;
  /** Of the last snapshot that changed its rows. */
  readonly lastCommitMs: number | null;
  readonly lag: number | null;
  readonly lagSeconds: number | null;
  /** As for a group. */
  readonly isMinimumAge?: boolean;
}

export interface ConnectorSummary {
  readonly name: string;
  readonly className: string;
  readonly type: string;
  /** FAILED if the connector or one of its tasks has failed. NO_WORKER if its worker has left the group. */
  readonly state: string;
  /** Of the connector alone, which can be PAUSED while a task is FAILED. */
  readonly ownState: string;
  /** Of the connector, or else of its first failed task, or else of its first task with an error. */
  readonly error: string | null;
  readonly tasks: readonly ConnectorTask[];
  /** The consumer group of a sink. */
  readonly group: string | null;
  /** The records that a sink has not committed. */
  readonly lag: number | null;
  /** The age of the oldest of those, or what a source reports as MilliSecondsBehindSource. */
  readonly lagSeconds: number | null;
  /** As for a group. */
  readonly isMinimumAge?: boolean;
  readonly tables: readonly ConnectorTable[];
}

export interface ConnectorList {
  /** Whether `odradek.connect.urls` is set. Without it, a connector has only its name and its last reported state. */
  readonly isConfigured: boolean;
  readonly connectors: readonly ConnectorSummary[];
}

export interface ConnectorPlugin {
  readonly className: string;
  readonly type: string;
}

export interface PluginSetting {
  readonly name: string;
  /** As in Kafka's ConfigDef, such as STRING, BOOLEAN or PASSWORD. */
  readonly type: string;
  readonly required: boolean;
  readonly defaultValue: string | null;
  readonly documentation: string;
  readonly group: string | null;
}

export interface ConnectorConfig {
  /** A secret is `[hidden]`. */
  readonly config: Readonly<Record<string, string>>;
}

export interface ConnectRoutes {
  "GET /api/v1/connectors/:connector/config": { response: ConnectorConfig };
  "PUT /api/v1/connectors/:connector/config": {
    body: ConnectorConfig & { readonly properties?: string; readonly previous?: ConnectorConfig["config"] };
    response: null;
  };
  "DELETE /api/v1/connectors/:connector": { response: null };
  "GET /api/v1/connector-plugins/:plugin/settings": { response: { readonly settings: readonly PluginSetting[] } };
  "GET /api/v1/connectors": { response: ConnectorList };
  "POST /api/v1/connectors": {
    body: { readonly name: string; readonly config?: Readonly<Record<string, string>>; readonly properties?: string };
    response: { readonly name: string };
  };
  "POST /api/v1/connectors/:connector/pause": { response: null };
  "POST /api/v1/connectors/:connector/resume": { response: null };
  "POST /api/v1/connectors/:connector/restart": { query: { readonly onlyFailed?: boolean }; response: null };
  "GET /api/v1/connector-plugins": { response: { readonly plugins: readonly ConnectorPlugin[] } };
}

declare module "./api-types.ts" {
  interface Routes extends ConnectRoutes {}
}
