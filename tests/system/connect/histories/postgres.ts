/** Histories on PostgreSQL. Each has a schema and a slot of its own. */
import { disconnect } from "../../../../src/connect/connectors/postgres/connection.ts";
import connector from "../../../../src/connect/connectors/postgres-source/connector.ts";
import { type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { until } from "../../../harness/wait.ts";
import type { ColumnKind, Dialect, Sandbox } from "./dialect.ts";

const WORDS = ["'a'", "'it''s, (x)'", "'🐎'"];
const KINDS: readonly ColumnKind[] = [
  { sql: "int", family: "number", literals: ["-7", "0", "2147483647"] },
  { sql: "smallint", family: "number", literals: ["1", "32767"] },
  { sql: "bigint", family: "number", literals: ["-9007199254740991", "2"] },
  { sql: "numeric(12,2)", family: "number", literals: ["-1.5", "10"] },
  { sql: "boolean", family: "boolean", literals: ["true", "false"], shown: "$::int" },
  { sql: "double precision", family: "double", literals: ["0.5", "-3"] },
  { sql: "varchar(20)", family: "text", literals: WORDS },
  { sql: "text", family: "text", literals: WORDS },
  { sql: "bytea", family: "bytes", literals: ["'\\x00ff'", "''"], shown: "encode($, 'hex')" },
  { sql: "uuid", family: "uuid", literals: ["'123e4567-e89b-12d3-a456-426655440000'", "gen_random_uuid()"] },
  { sql: "date", family: "time", literals: ["'2024-02-29'", "CURRENT_DATE"], shown: "$ - date '1970-01-01'" },
  {
    sql: "timestamp(3)",
    family: "time",
    literals: ["'2024-02-29 01:02:03.456'", "now()"],
    shown: "(extract(epoch FROM $) * 1000)::bigint",
  },
  { sql: "jsonb", family: "jsonb", literals: [`'{"k": [1, null]}'`] },
];

async function openSandbox(server: Postgres, schema: string): Promise<Sandbox> {
  const client = await server.connect();
  const sql = async (text: string) => (await client.query({ text, rowMode: "array" })).rows;
  await sql(`CREATE SCHEMA IF NOT EXISTS ${schema}`);
  await sql(`SET search_path = ${schema}`);
  const disconnectCapture = async (): Promise<void> =>
    void (await sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'capture'"));
  const losePosition = async (): Promise<void> => {
    await until(async () => {
      await disconnectCapture();
      const drop = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT temporary";
      return sql(drop).catch(() => false);
    });
  };
  return {
    connector,
    losePosition,
    settings: {
      ...server.sourceSettings,
      "database.user": "capture",
      "schema.include.list": schema,
      "slot.name": schema,
    },
    schema,
    sql,
    async prepare(statement) {
      for (const each of ["BEGIN", statement, `PREPARE TRANSACTION '${schema}'`]) await sql(each);
      return (commits) => server.query(`${commits ? "COMMIT" : "ROLLBACK"} PREPARED '${schema}'`);
    },
    async whileReadOnly(work) {
      const set = async (value: string): Promise<void> => {
        await sql(`ALTER SYSTEM SET default_transaction_read_only = ${value}`);
        await sql("SELECT pg_reload_conf()");
      };
      await sql("SET default_transaction_read_only = off");
      await set("on");
      await work().finally(() => set("off"));
      await until(async () => (await server.query("SHOW transaction_read_only"))[0]?.transaction_read_only === "off");
    },
    disconnectCapture,
    statementsOf: (kind, table) => [kind === "rotate log" ? "CHECKPOINT" : `VACUUM ANALYZE ${table}`],
    logged: () => [[], []],
    async close() {
      await sql("ROLLBACK");
      await losePosition();
      await sql(`DROP SCHEMA ${schema} CASCADE`);
      await disconnect(client);
    },
  };
}

export async function postgresDialect(server: Postgres): Promise<Dialect> {
  // These roles exist since PostgreSQL 14.
  const hasRoles = (await server.query("SELECT FROM pg_roles WHERE rolname = 'pg_read_all_data'")).length > 0;
  const rights = hasRoles ? "IN ROLE pg_read_all_data, pg_write_all_data" : "SUPERUSER";
  await server.query(`CREATE ROLE capture LOGIN REPLICATION PASSWORD '${server.options.password}'
    ${rights}; CREATE PUBLICATION dbz_publication FOR ALL TABLES`);
  let count = 0;
  return { name: "postgres", kinds: KINDS, open: () => openSandbox(server, `h${count++}`) };
}

/** Each history has a server of its own, which can fail over, and a publication that names its tables. */
export const failingPostgres: Dialect = {
  name: "postgres",
  kinds: KINDS,
  async open(setup) {
    let server = await startPostgres();
    let box = await (await postgresDialect(server)).open(setup);
    await box.sql("DROP PUBLICATION dbz_publication; CREATE PUBLICATION dbz_publication");
    const { settings } = box;
    return {
      ...box,
      sql: (statement) => box.sql(statement),
      disconnectCapture: () => box.disconnectCapture(),
      losePosition: () => box.losePosition(),
      publish: (tables) => box.sql(`ALTER PUBLICATION dbz_publication SET TABLE ${tables}`),
      async failOver(meanwhile) {
        const [primary, standby] = [server, await startPostgres({ primary: server })];
        server = standby;
        await standby.query("SELECT pg_promote()");
        await meanwhile().finally(() => primary.dispose());
        box = await openSandbox(standby, box.schema);
        Object.assign(settings, box.settings);
      },
      close: () => server.dispose(),
    };
  },
};
