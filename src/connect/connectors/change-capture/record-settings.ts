/** Debezium's settings that shape the records of every database. */
import { ConfigError } from "../../api/errors.ts";
import type { ConfigOf, RawConfig, Settings } from "../../api/settings.ts";
import { type RenamedSettings, rejectUnsupported } from "../../settings/foreign-settings.ts";
import { columnRules } from "./column-rules.ts";
import { keyPatterns, nameFilter } from "./patterns.ts";

const NAME_ADJUSTMENTS = ["none", "avro", "avro_unicode"];

export const RECORD_SETTINGS = {
  "topic.prefix": {
    type: "string",
    default: "",
    doc: "Required, unless database.server.name is set: the start of every topic name, and the name of the source in offsets.",
  },
  "topic.delimiter": { type: "string", default: ".", doc: "Separates the parts of a topic name." },
  "topic.heartbeat.prefix": {
    type: "string",
    default: "__debezium-heartbeat",
    doc: "The start of the heartbeat topic's name.",
  },
  "topic.heartbeat.name": { type: "string", default: "", doc: "The whole name of the heartbeat topic." },
  "topic.transaction": { type: "string", default: "transaction", doc: "The end of the transaction topic's name." },
  "tombstones.on.delete": { type: "boolean", default: true, doc: "Writes a tombstone after each delete." },
  "skipped.operations": {
    type: "list",
    default: ["t"],
    oneOf: ["c", "u", "d", "t", "none"],
    doc: "The operations that give no records: inserts (c), updates (u), deletes (d), truncates (t).",
  },
  "skip.messages.without.change": {
    type: "boolean",
    default: false,
    doc: "Skips updates that change no captured column. PostgreSQL needs REPLICA IDENTITY FULL.",
  },
  "provide.transaction.metadata": {
    type: "boolean",
    default: false,
    doc: "Writes BEGIN and END records to the transaction topic, and numbers the changes.",
  },
  "extended.headers.enabled": { type: "boolean", default: true, doc: "Adds the __debezium.context headers." },
  "message.key.columns": {
    type: "string",
    default: "",
    doc: "Replaces the keys of tables: schema.table:column,column;schema.table:column.",
  },
  "column.include.list": { type: "string", default: "", doc: "Patterns of schema.table.column to capture." },
  "column.exclude.list": {
    type: "string",
    default: "",
    doc: "Patterns of schema.table.column to leave out of values. Keys keep them.",
  },
  "column.propagate.source.type": {
    type: "string",
    default: "",
    doc: "Patterns of schema.table.column whose schemas name the column's type.",
  },
  "datatype.propagate.source.type": {
    type: "string",
    default: "",
    doc: "Patterns of schema.table.type whose schemas name the column's type.",
  },
  "decimal.handling.mode": {
    type: "string",
    default: "precise",
    oneOf: ["precise", "double", "string"],
    doc: "How numeric and money values are written.",
  },
  "time.precision.mode": {
    type: "string",
    default: "adaptive",
    oneOf: ["adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds"],
    doc: "How date, time and timestamp values are written.",
  },
  "binary.handling.mode": {
    type: "string",
    default: "bytes",
    oneOf: ["bytes", "base64", "base64-url-safe", "hex"],
    doc: "How binary values are written.",
  },
  "include.unknown.datatypes": {
    type: "boolean",
    default: null,
    doc: "For a type that Debezium does not know: true writes the database's text as bytes, and false leaves the column out. By default the text is a string.",
  },
  "event.converting.failure.handling.mode": {
    type: "string",
    default: "fail",
    oneOf: ["fail", "warn", "skip"],
    doc: "Whether a value that its schema cannot hold fails the task, or becomes null with or without a warning.",
  },
  "schema.name.adjustment.mode": {
    type: "string",
    default: "none",
    oneOf: NAME_ADJUSTMENTS,
    doc: "Replaces the characters of schema names that Avro does not allow.",
  },
  "field.name.adjustment.mode": {
    type: "string",
    default: "none",
    oneOf: NAME_ADJUSTMENTS,
    doc: "Replaces the characters of field names that Avro does not allow.",
  },
} as const satisfies Settings;

export type RecordConfig = ConfigOf<typeof RECORD_SETTINGS>;

/** The names of Debezium 1. */
export const RENAMED_EVENT_SETTINGS: RenamedSettings = {
  "database.server.name": "topic.prefix",
  "table.whitelist": "table.include.list",
  "table.blacklist": "table.exclude.list",
  "column.whitelist": "column.include.list",
  "column.blacklist": "column.exclude.list",
  "heartbeat.topics.prefix": "topic.heartbeat.prefix",
  "sanitize.field.names": ["field.name.adjustment.mode", { true: "avro" }],
};

/** All settings whose names hold values. */
export const UNDECLARED_SETTING = /^(column\.(mask|truncate)|odradek\.reread\.request)\./;

/** Settings that change Debezium's records in ways that we lack. */
const UNSUPPORTED = {
  converters: [],
  "post.processors": [],
  "include.schema.comments": ["false"],
  "notification.sink.topic.name": [],
  "snapshot.query.mode": ["select_all"],
  "snapshot.select.statement.overrides": [],
  "source.struct.version": ["v2"],
  "transaction.metadata.factory": ["io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory"],
};

const TOPIC_SETTINGS = [
  "topic.prefix",
  "topic.delimiter",
  "topic.heartbeat.prefix",
  "topic.heartbeat.name",
  "topic.transaction",
] as const;

/** @throws ConfigError */
export function validateRecordSettings(config: RecordConfig, raw: RawConfig): void {
  rejectUnsupported(raw, UNSUPPORTED);
  if (config["topic.prefix"] === "") {
    throw new ConfigError("topic.prefix", 'Missing required configuration "topic.prefix" which has no default value.');
  }
  for (const name of TOPIC_SETTINGS) {
    if (/^[\w.-]+$/.test(config[name]) || (name === "topic.heartbeat.name" && config[name] === "")) continue;
    throw new ConfigError(name, `${name} must consist of ASCII letters, digits, '.', '_' and '-'`);
  }
  nameFilter(config, "column");
  keyPatterns(config["message.key.columns"]);
  columnRules(config, raw);
}
