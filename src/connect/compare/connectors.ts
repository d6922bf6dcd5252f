/** Opens the two sides of a comparison from the configs of a source connector and of a sink connector. */
import { ConfigError } from "../api/errors.ts";
import type { ConnectRecord, SinkRecord, SourceRecord } from "../api/records.ts";
import type { RawConfig } from "../api/settings.ts";
import type { ConnectorOffset } from "../herder/herder.ts";
import { Plugins } from "../plugins/plugins.ts";
import { parseSettings } from "../settings/parse-settings.ts";
import { commonSettings, sinkSettings } from "../worker/config/common-settings.ts";
import { ConfigCheck } from "../worker/config/config-check.ts";
import { type NamedTransform, readTransforms } from "../worker/config/processing-config.ts";
import { topicPattern } from "../worker/config/topic-pattern.ts";
import type { Copy, Source } from "./sides.ts";

/** What happens to a record between the two connectors. Converters are left out: they should change no value. */
export interface Pipeline {
  /** Null if a transform drops the record, or the sink does not read its topic. */
  apply(record: SourceRecord): SinkRecord | null;
  /** Whether the record gets to a topic that the sink does not read. */
  isUnread(record: SourceRecord): boolean;
  readonly hasTransforms: boolean;
}

const plugins = new Plugins();

/**
 * With `givesWay`, a scan of a database ends when another session waits for its lock. `offsets` are the connector's,
 * and say which renamed columns keep their masks. @throws ConfigError
 */
export async function openSource(
  raw: RawConfig,
  warn: (message: string) => void,
  givesWay = false,
  offsets: readonly ConnectorOffset[] = [],
): Promise<Source> {
  const prefix = raw["topic.prefix"] ?? raw["database.server.name"];
  const offset = offsets.find(({ partition }) => partition.server === prefix)?.offset ?? {};
  const { className } = await plugins.connectorOf(raw);
  const database = /^io\.debezium\.connector\.(postgresql|mysql|mariadb)\./.exec(className)?.[1];
  if (database === "postgresql")
    return (await import("./postgres-source.ts")).openPostgresSource(raw, warn, givesWay, offset);
  if (database !== undefined)
    return (await import("./mysql-source.ts")).openMysqlSource(database, raw, warn, givesWay, offset);
  throw new ConfigError("connector.class", `The source must be for PostgreSQL, MySQL or MariaDB, but is ${className}.`);
}

/** With `givesWay`, a scan of a database ends when another session waits for its lock. @throws ConfigError */
export async function openCopy(raw: RawConfig, givesWay = false): Promise<Copy> {
  const { className } = await plugins.connectorOf(raw);
  if (className.endsWith("IcebergSinkConnector")) return (await import("./iceberg-copy.ts")).icebergCopy(raw);
  if (!className.endsWith(".JdbcSinkConnector")) {
    throw new ConfigError("connector.class", `The sink must be a JDBC or an Iceberg sink, but is ${className}.`);
  }
  const { databaseCopy } = await import("./database-copy.ts");
  if (className.startsWith("io.debezium.")) {
    const { default: connector, optionsOf } = await import("../connectors/jdbc-sink/debezium-jdbc.ts");
    return databaseCopy(optionsOf(parseSettings(connector.settings, raw) as never, raw), givesWay);
  }
  const { default: connector, optionsOf } = await import("../connectors/jdbc-sink/confluent-jdbc.ts");
  return databaseCopy(optionsOf(parseSettings(connector.settings, raw) as never, raw), givesWay);
}

/** @throws ConfigError */
export async function pipelineOf(source: RawConfig, sink: RawConfig): Promise<Pipeline> {
  const [ofSource, ofSink] = [await transformsOf(source), await transformsOf(sink)];
  const { topics, "topics.regex": regex } = parseSettings(sinkSettings, sink);
  const pattern = regex === "" ? null : topicPattern("topics.regex", regex);
  const subscribed = new Map<string, boolean>();
  const reads = (topic: string): boolean => topics.includes(topic) || (pattern?.test(topic) ?? false);
  const through = (transforms: readonly NamedTransform[], given: ConnectRecord): ConnectRecord | null => {
    let record: ConnectRecord | null = given;
    for (const { apply } of transforms) record = record && apply(record);
    return record;
  };
  const apply = (given: SourceRecord): SinkRecord | null => {
    const written = through(ofSource, given);
    if (written === null || !subscribed.getOrInsertComputed(written.topic, reads)) return null;
    const read = { ...written, origin: { topic: written.topic, partition: 0, offset: 0 } };
    const record = through(ofSink, read);
    return record && { ...record, origin: read.origin };
  };
  const isUnread = (given: SourceRecord): boolean => {
    const written = through(ofSource, given);
    return written !== null && !reads(written.topic);
  };
  return { apply, isUnread, hasTransforms: ofSource.length + ofSink.length > 0 };
}

async function transformsOf(raw: RawConfig): Promise<NamedTransform[]> {
  const check = new ConfigCheck(raw, null, true);
  const { transforms, predicates } = commonSettings;
  const aliases = check.parse({ transforms, predicates }, null);
  const found = aliases === null ? [] : await readTransforms(check, plugins, aliases);
  const [error] = check.errors;
  if (error !== undefined) throw error;
  return found;
}
