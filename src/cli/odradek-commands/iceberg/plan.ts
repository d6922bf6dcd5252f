/** The flags of `odradek iceberg`, and the worker and connector that they stand for. */

import { hash } from "node:crypto";
import { hostname } from "node:os";
import {
  copiedSettings,
  PREFIX_SETTING,
  REGISTRY_SETTING,
  SECURITY_SETTING,
} from "../../../common/config/client-file.ts";
import { logLevels } from "../../../common/runtime/logger.ts";
import type { RawConfig } from "../../../connect/api/settings.ts";
import { localPathOf } from "../../../connect/connectors/iceberg-sink/catalog/files.ts";
import { tableOfTopic } from "../../../connect/connectors/iceberg-sink/routing.ts";
import { CLASS_NAME } from "../../../connect/connectors/iceberg-sink/settings.ts";
import { connectionOptions, type OptionValues, ToolError } from "../../frame/tool.ts";

const CONVERTERS = {
  auto: "odradek.iceberg.DetectingConverter",
  string: "org.apache.kafka.connect.storage.StringConverter",
  bytes: "org.apache.kafka.connect.converters.ByteArrayConverter",
} as const;
const formats = ["auto", "string", "bytes"] as const;

export const options = {
  ...connectionOptions,
  topics: { value: "name,...", help: "Each topic becomes the table of its name." },
  "topics-regex": {
    value: "regex",
    aliases: ["include"],
    help: "Instead of --topics: the topics whose whole names match, also those that are created later.",
  },
  warehouse: {
    value: "location",
    help: "A directory or s3://bucket/prefix; with --catalog-uri, that catalog's name for it.",
  },
  "catalog-uri": { value: "url", help: "Keep the tables in this REST catalog. Default: serve one." },
  namespace: { value: "name", default: "kafka", help: "The namespace of the tables." },
  upsert: { help: "Keep the last row of each key, and apply tombstones and Debezium's events." },
  "commit-interval-ms": { value: "ms", type: "int", default: 10_000, help: "How long a record waits for its commit." },
  "partition-by": { value: "terms", help: 'The partitioning of a new table, such as "day(at), bucket(id, 8)".' },
  "column-types": {
    value: "types",
    help: 'The types of new columns, where plain JSON does not show them: "at timestamptz, price decimal(9, 2)".',
  },
  format: {
    value: "format",
    choices: formats,
    default: "auto",
    help: "Of values. auto finds JSON and registered schemas.",
  },
  "key-format": { value: "format", choices: formats, help: "Of keys. Default: that of values." },
  "schema-registry-url": {
    value: "url",
    help: "For Avro, Protobuf and JSON Schema. Default: schema.registry.url of the client properties.",
  },
  "dead-letter-topic": { value: "name", help: "Send a record that does not fit there. Default: pause its partition." },
  listen: {
    value: "url",
    default: "http://localhost:8083",
    help: "The address of the catalog and Connect's REST API.",
  },
  name: { value: "name", default: "lake", help: "The connector's name, under which the tables keep their offsets." },
  group: { value: "id", help: "Processes with the same group share the partitions. Default: one for each warehouse." },
  "connector-config": { value: "file", help: "More settings of the connector, such as a catalog's credentials." },
  "worker-config": { value: "file", help: "More settings of the worker, such as the listener's authentication." },
  "log-level": { value: "level", choices: logLevels, default: "info", help: "What to log." },
} as const;

export type Options = OptionValues<typeof options>;

export interface Inputs {
  readonly client: RawConfig;
  readonly connector: RawConfig;
  readonly worker: RawConfig;
  /** Makes a path absolute. */
  readonly path: (path: string) => string;
}

export interface Plan {
  readonly worker: RawConfig;
  readonly connector: RawConfig;
  /** By topic. Empty with a pattern of topics. */
  readonly tables: ReadonlyMap<string, string>;
}

function tablesOf({ topics, "topics-regex": pattern, namespace }: Options): Map<string, string> {
  if ((topics === undefined) === (pattern === undefined))
    throw new ToolError("Give either --topics or --topics-regex.");
  const tables = new Map<string, string>();
  for (const topic of new Set(topics?.split(",").map((name) => name.trim()))) {
    if (!/^[\w.-]{1,249}$/.test(topic)) {
      throw new ToolError(
        "--topics takes the names of topics, separated by commas. For a pattern, use --topics-regex.",
      );
    }
    const table = tableOfTopic(namespace, topic);
    const other = [...tables].find(([, each]) => each === table)?.[0];
    if (other !== undefined) throw new ToolError(`The topics ${other} and ${topic} would share the table ${table}.`);
    tables.set(topic, table);
  }
  return tables;
}

function warehouseOf({ warehouse = "", "catalog-uri": uri }: Options, { path }: Inputs): string {
  if (uri !== undefined) return warehouse;
  if (warehouse === "") throw new ToolError("--warehouse takes a directory or s3://bucket/prefix.");
  return /^[a-z][a-z\d+.-]*:\//i.test(warehouse) ? warehouse.replace(/\/+$/, "") : path(warehouse);
}

/** Processes that write to different places must not share a group: each would get only a part of the records. */
function groupOf({ name, namespace, "catalog-uri": uri }: Options, warehouse: string, connector: RawConfig): string {
  const server = uri ?? (localPathOf(warehouse) === null ? connector["iceberg.catalog.s3.endpoint"] : hostname());
  return `connect-${name}-${hash("sha256", JSON.stringify([server, warehouse, namespace])).slice(0, 8)}`;
}

/** @throws ToolError */
export function planOf(given: Options, inputs: Inputs): Plan {
  const [tables, warehouse] = [tablesOf(given), warehouseOf(given, inputs)];
  const { "schema-registry-url": url, "catalog-uri": uri, "partition-by": terms } = given;
  const registry = { ...inputs.client, ...(url !== undefined && { "schema.registry.url": url }) };
  const { "dead-letter-topic": deadLetters, "topics-regex": pattern } = given;
  const connector = {
    "connector.class": CLASS_NAME,
    ...(pattern === undefined ? { topics: [...tables.keys()].join(",") } : { "topics.regex": pattern }),
    "key.converter": CONVERTERS[given["key-format"] ?? given.format],
    "value.converter": CONVERTERS[given.format],
    "header.converter": CONVERTERS.bytes,
    ...copiedSettings(registry, REGISTRY_SETTING, ["key.converter.", "value.converter."]),
    "consumer.override.group.id":
      given.group ?? (inputs.client[PREFIX_SETTING] ?? "") + groupOf(given, warehouse, inputs.connector),
    ...(deadLetters !== undefined && {
      "errors.tolerance": "all",
      "errors.deadletterqueue.topic.name": deadLetters,
      "errors.deadletterqueue.topic.replication.factor": "-1",
      "errors.deadletterqueue.context.headers.enable": "true",
    }),
    "iceberg.catalog.warehouse": warehouse,
    ...(uri !== undefined && { "iceberg.catalog.uri": uri }),
    "odradek.iceberg.namespace": given.namespace,
    "iceberg.tables.auto-create-enabled": "true",
    "iceberg.tables.evolve-schema-enabled": "true",
    "iceberg.tables.upsert-mode-enabled": `${given.upsert}`,
    ...(terms !== undefined && { "iceberg.tables.default-partition-by": terms }),
    ...(given["column-types"] !== undefined && { "odradek.iceberg.column-types": given["column-types"] }),
    "iceberg.control.commit.interval-ms": `${given["commit-interval-ms"]}`,
    ...inputs.connector,
    name: given.name,
  };
  const worker = {
    ...copiedSettings(inputs.client, /^(bootstrap\.servers$|config\.providers)/, [""]),
    ...copiedSettings(inputs.client, SECURITY_SETTING, ["", "consumer.", "producer."]),
    "key.converter": CONVERTERS.bytes,
    "value.converter": CONVERTERS.bytes,
    listeners: given.listen,
    "odradek.connect.login.required": "true",
    // The partitions of a killed process wait this long.
    "consumer.session.timeout.ms": "10000",
    "task.shutdown.graceful.timeout.ms": "30000",
    ...inputs.worker,
  };
  return { worker, connector, tables };
}

/** The lines with which DuckDB and pyiceberg read a table. `url` is the worker's. */
export function readingLines({ connector, worker }: Plan, table: string, url: string): string[] {
  const { name = "", "iceberg.catalog.uri": external, "iceberg.catalog.warehouse": warehouse = "" } = connector;
  const uri = external || `${url}/connectors/${encodeURIComponent(name)}/iceberg`;
  const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`;
  const levels = table.split(".");
  const identifiers = [levels.slice(0, -1).join("."), levels.at(-1)].map((level) => `"${level}"`).join(".");
  const sql = external
    ? [
        `ATTACH ${literal(warehouse)} AS lake (TYPE iceberg, ENDPOINT ${literal(uri)}, AUTHORIZATION_TYPE 'none');`,
        `SELECT * FROM lake.${identifiers};`,
      ]
    : [`SELECT * FROM iceberg_scan(${literal([warehouse, ...levels].join("/"))});`];
  const more = external && warehouse ? `, warehouse=${JSON.stringify(warehouse)}` : "";
  // The catalog of a worker with Kafka credentials takes a login, which the files do not.
  const readsFiles = !external && /^(SASL|SSL)/i.test(worker["security.protocol"] ?? "");
  const [module, imported, loaded] = readsFiles
    ? ["table", "StaticTable", `StaticTable.from_metadata(${JSON.stringify([warehouse, ...levels].join("/"))})`]
    : [
        "catalog",
        "load_catalog",
        `load_catalog(uri=${JSON.stringify(uri)}${more}).load_table(${JSON.stringify(table)})`,
      ];
  return [
    "DuckDB:",
    ...sql.map((line) => `  ${line}`),
    "pyiceberg:",
    `  from pyiceberg.${module} import ${imported}`,
    `  print(${loaded}.scan().to_arrow())`,
  ];
}
