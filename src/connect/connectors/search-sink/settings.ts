/** The settings of the search sink, under the names of Confluent's Elasticsearch sink and Aiven's OpenSearch sink. */
import { ConfigError } from "../../api/errors.ts";
import type { ConfigOf, RawConfig, Settings } from "../../api/settings.ts";
import { rejectUnsupported, withCurrentNames } from "../../settings/foreign-settings.ts";
import { parseSettings } from "../../settings/parse-settings.ts";
import { checkUrl } from "../http-sink/template.ts";

export const SETTINGS = {
  "connection.url": { type: "list", doc: "The URLs of the cluster's nodes. After a failure, the next is used." },
  "connection.username": { type: "string", default: "", doc: "The user for basic authentication." },
  "connection.password": { type: "password", default: "", doc: "The user's password." },
  "elastic.https.ssl.truststore.location": {
    type: "string",
    default: null,
    isPath: true,
    doc: "A PEM file of the CAs to trust, instead of the default ones.",
  },
  "read.timeout.ms": { type: "int", default: 60_000, min: 1, doc: "The time limit of a whole request." },
  "batch.size": { type: "int", default: 2000, min: 1, doc: "The most records in one bulk request." },
  "bulk.size.bytes": {
    type: "int",
    default: 5 << 20,
    min: -1,
    doc: "The most bytes in one. A larger record is sent alone. -1: the default.",
  },
  "max.retries": { type: "int", default: null, min: 0, doc: "Retries without progress. By default there is no limit." },
  "retry.backoff.ms": { type: "long", default: 100, min: 0, doc: "The pause before the first retry. It doubles." },
  "key.ignore": { type: "boolean", default: false, doc: "Whether the id is topic+partition+offset, and not the key." },
  "topic.key.ignore": { type: "list", default: [], doc: "The topics for which key.ignore is true." },
  "key.ignore.id.strategy": {
    type: "string",
    default: "topic.partition.offset",
    oneOf: ["topic.partition.offset", "record.key", "none"],
    doc: "The id with key.ignore. With none, the server chooses it, and a retry makes duplicates.",
  },
  "schema.ignore": { type: "boolean", default: false, doc: "Whether the server infers the mapping of a new index." },
  "topic.schema.ignore": { type: "list", default: [], doc: "The topics for which schema.ignore is true." },
  "compact.map.entries": {
    type: "boolean",
    default: true,
    doc: "Whether a map with string keys is an object, and not a list of keys and values.",
  },
  "topic.index.map": { type: "list", default: [], doc: "TOPIC:INDEX pairs. By default an index has its topic's name." },
  "write.method": {
    type: "string",
    default: "insert",
    oneOf: ["insert", "upsert"],
    doc: "Whether a record replaces its document, or only the fields that it has.",
  },
  "external.version.header": {
    type: "string",
    default: "",
    doc: "The header with the document's version. By default that is the offset.",
  },
  "behavior.on.null.values": {
    type: "string",
    default: "fail",
    oneOf: ["ignore", "delete", "fail"],
    doc: "What a tombstone does.",
  },
  "behavior.on.malformed.documents": {
    type: "string",
    default: "fail",
    oneOf: ["fail", "report", "warn", "ignore"],
    doc: "With warn and ignore, a document that the server rejects is dropped, and does not pause its partition.",
  },
  "behavior.on.version.conflict": {
    type: "string",
    default: "ignore",
    oneOf: ["fail", "report", "warn", "ignore"],
    doc: "With fail and report, a record that is not newer than its document is a bad record. Unless it is set, a conflict with another partition pauses the record's partition.",
  },
  "drop.invalid.message": {
    type: "boolean",
    default: false,
    doc: "Whether a record that cannot become a document does not fail the task.",
  },
  "data.stream.type": { type: "string", default: "none", doc: "Such as logs. The stream is TYPE-DATASET-NAMESPACE." },
  "data.stream.dataset": { type: "string", default: "", doc: "The second part of the stream's name." },
  "data.stream.namespace": { type: "string", default: `\${topic}`, doc: "The third part." },
  "data.stream.enabled": { type: "boolean", default: false, doc: "Writes to the data stream [PREFIX-]TOPIC." },
  "data.stream.prefix": { type: "string", default: "", doc: "That prefix." },
  "data.stream.timestamp.field": {
    type: "list",
    default: [],
    doc: "The first of these fields that a record has is its @timestamp. Without one, the record's timestamp is.",
  },
} as const satisfies Settings;

export const AIVEN_SETTINGS = {
  ...SETTINGS,
  "behavior.on.null.values": { ...SETTINGS["behavior.on.null.values"], default: "ignore" },
} as const satisfies Settings;

export type Config = ConfigOf<typeof SETTINGS>;

const UNSUPPORTED = {
  "elastic.https.ssl.truststore.type": ["PEM"],
  "elastic.https.ssl.truststore.certificates": [],
  "elastic.https.ssl.keystore.": [],
  "elastic.https.ssl.cipher.suites": [],
  "connection.ssl.": [],
  "connection.trust.all.certificates": ["false"],
  "kerberos.": [],
  "aws.": [],
  "proxy.host": [],
  "routing.": ["false"],
  "use.autogenerated.ids": ["false"],
  "external.resource.usage": ["disabled"],
  "existing.resource.type": ["none"],
  "topic.to.external.resource.mapping": [],
  "topic.to.existing.resource.mapping": [],
};

export function currentSettings(
  settings: typeof SETTINGS | typeof AIVEN_SETTINGS,
  written: RawConfig,
): { readonly config: Config; readonly raw: RawConfig } {
  const raw = withCurrentNames(written, { "index.write.method": "write.method" });
  return { config: parseSettings(settings, raw), raw };
}

/** The name of a topic's data stream, with `${topic}`, or null if records go to indexes. */
export function streamFormat(config: Config): string | null {
  const { "data.stream.type": type, "data.stream.dataset": dataset, "data.stream.prefix": prefix } = config;
  if (config["data.stream.enabled"]) return `${prefix && `${prefix}-`}\${topic}`;
  return type.toLowerCase() === "none" || dataset === ""
    ? null
    : `${type}-${dataset}-${config["data.stream.namespace"]}`;
}

/** @throws ConfigError */
export function validateSettings(config: Config, raw: RawConfig): void {
  rejectUnsupported(raw, UNSUPPORTED);
  const urls = config["connection.url"];
  if (urls.length === 0) throw new ConfigError("connection.url", "connection.url must not be empty");
  for (const url of urls) checkUrl("connection.url", url, "connection.username and connection.password");
  if (raw["elastic.security.protocol"]?.trim().toUpperCase() === "SSL" && !urls.every((url) => /^https:/i.test(url))) {
    throw new ConfigError("elastic.security.protocol", "elastic.security.protocol=SSL needs https:// URLs");
  }
  if (!config["topic.index.map"].every((pair) => /^[^:]+:[^:]+$/.test(pair))) {
    throw new ConfigError("topic.index.map", "topic.index.map must have TOPIC:INDEX pairs");
  }
  if (config["write.method"] === "upsert" && config["key.ignore.id.strategy"] === "none") {
    throw new ConfigError("write.method", "An upsert needs an id: remove key.ignore.id.strategy=none");
  }
  if (streamFormat(config) === null) return;
  if (config["write.method"] === "upsert") throw new ConfigError("write.method", "A data stream takes no upserts");
  if (config["behavior.on.null.values"] === "delete")
    throw new ConfigError("behavior.on.null.values", "A data stream takes no deletes");
}
