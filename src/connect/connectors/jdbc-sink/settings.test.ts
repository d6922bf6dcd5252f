import { expect, test } from "bun:test";
import { parseSettings } from "../../settings/parse-settings.ts";
import { startPausing } from "../sink-support/testing/pausing.ts";
import { sinkContext } from "../sink-support/testing/sink.ts";
import * as confluent from "./confluent-jdbc.ts";
import * as debezium from "./debezium-jdbc.ts";

async function validated(module, raw) {
  const config = parseSettings(module.default.settings, raw);
  module.optionsOf(config, raw);
  return config;
}

const connectors = { confluent, debezium };
const base = { "connection.url": "jdbc:postgresql://127.0.0.1/db?user=u" };

test.each([
  ["confluent", "connection.currentSchema", "other"],
  ["confluent", "connection.options", "-c search_path=other"],
  ["confluent", "connection.ssl", "true"],
  ["confluent", "date.calendar.system", "LEGACY"],
  ["confluent", "string.output.value.column.name", "text"],
  ["confluent", "trim.sensitive.log", "true"],
  ["confluent", "db.timezone", "Europe/Prague"],
  ["debezium", "hibernate.connection.currentSchema", "other"],
  ["debezium", "hibernate.jdbc.time_zone", "Europe/Prague"],
  ["debezium", "hibernate.default_schema", "other"],
  ["debezium", "cloud.events.schema.name.pattern", ".*Event"],
  ["debezium", "column.naming.style", "snake_case"],
])("%s: %s=%s is rejected", async (kind, name, value) => {
  await expect(validated(connectors[kind], { ...base, [name]: value })).rejects.toMatchObject({ setting: name });
});

test("settings that only tune Java are accepted", async () => {
  const forConfluent = {
    "connection.attempts": "9",
    "connection.backoff.ms": "1",
    "connection.sslmode": "require",
    "connection.pool.size": "5",
    "primary.key.mode": "kafka",
  };
  expect(await validated(confluent, { ...base, ...forConfluent })).toMatchObject({ "connection.sslmode": "require" });
  const dialect = "org.hibernate.dialect.PostgreSQLDialect";
  const forDebezium = {
    "hibernate.c3p0.timeout": "1",
    "hibernate.dialect": dialect,
    "connection.pool.max_size": "9",
    "pk.fields": "id",
  };
  expect(await validated(debezium, { ...base, ...forDebezium })).toMatchObject(base);
});

test.each([
  ["mysql", "MySqlDatabaseDialect", "PostgreSqlDatabaseDialect"],
  ["mariadb", "MySqlDatabaseDialect", "OracleDatabaseDialect"],
  ["postgresql", "PostgreSqlDatabaseDialect", "MySqlDatabaseDialect"],
])("a URL of %s takes dialect.name=%s, and not %s", async (scheme, own, other) => {
  const raw = { "connection.url": `jdbc:${scheme}://127.0.0.1/db?user=u` };
  await validated(confluent, { ...raw, "dialect.name": own });
  await expect(validated(confluent, { ...raw, "dialect.name": other })).rejects.toThrow(`set it to ${own}`);
});

test.each(["connection.ds.pool.size", "connection.rewriteBatchedStatements"])(
  "%s is ignored with a warning",
  async (name) => {
    const raw = { ...base, [name]: "5" };
    const { context, seen } = sinkContext(raw);
    await startPausing(context, (own) => confluent.default.start(parseSettings(confluent.default.settings, raw), own));
    expect(seen.logs).toEqual([`Ignoring settings that have no effect here: ${name}`]);
  },
);
