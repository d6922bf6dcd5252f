/** The JSON schemas of the responses in connect-types.ts. */
import type * as Connect from "../connect-types.ts";
import { flag, integer, list, nothing, nullable, number, object, type SchemaOf, text } from "./schema-of.ts";

const comparison = object<Connect.CopyComparison>({
  table: text,
  result: text,
  comparedMs: nullable(number),
  equalMs: nullable(number),
});

const task = object<Connect.ConnectorTask>({
  id: integer,
  state: text,
  worker: text,
  error: nullable(text),
  warning: nullable(text),
  stalledSinceMs: nullable(number),
  dropped: number,
  comparisons: list(comparison),
  tables: list(
    object<Connect.TaskTable>({ table: text, topic: text, state: text, reason: text, remedy: nullable(text) }),
  ),
});

const lag = { lag: nullable(integer), lagSeconds: nullable(number), isMinimumAge: flag };

const table = object<Connect.ConnectorTable>({ topic: text, table: text, lastCommitMs: nullable(number), ...lag }, [
  "isMinimumAge",
]);

const connector = object<Connect.ConnectorSummary>(
  {
    name: text,
    className: text,
    type: text,
    state: text,
    ownState: text,
    error: nullable(text),
    tasks: list(task),
    group: nullable(text),
    ...lag,
    tables: list(table),
  },
  ["isMinimumAge"],
);

export const connectResponses: {
  readonly [Key in keyof Connect.ConnectRoutes]: SchemaOf<Connect.ConnectRoutes[Key]["response"]>;
} = {
  "GET /api/v1/connectors": object({ isConfigured: flag, connectors: list(connector) }),
  "GET /api/v1/connectors/:connector/config": object<Connect.ConnectorConfig>({
    config: { json: { type: "object", additionalProperties: text.json } },
  }),
  "PUT /api/v1/connectors/:connector/config": nothing,
  "DELETE /api/v1/connectors/:connector": nothing,
  "GET /api/v1/connector-plugins/:plugin/settings": object({
    settings: list(
      object<Connect.PluginSetting>({
        name: text,
        type: text,
        required: flag,
        defaultValue: nullable(text),
        documentation: text,
        group: nullable(text),
      }),
    ),
  }),
  "POST /api/v1/connectors": object({ name: text }),
  "POST /api/v1/connectors/:connector/pause": nothing,
  "POST /api/v1/connectors/:connector/resume": nothing,
  "POST /api/v1/connectors/:connector/restart": nothing,
  "GET /api/v1/connector-plugins": object({
    plugins: list(object<Connect.ConnectorPlugin>({ className: text, type: text })),
  }),
};
