/** Change capture into a JDBC sink on kafka1, whose table rejects two updates. */
import assert from "node:assert/strict";
import { enter, follow, HUB, kafka1, save } from "../../../tests/docs/production-cluster/site.ts";
import { startPostgres } from "../../../tests/harness/postgres.ts";
import { until } from "../../../tests/harness/wait.ts";

const ROWS = 10;

async function createConnectors({ port, options: { password } }): Promise<void> {
  const source = {
    class: "io.debezium.connector.postgresql.PostgresConnector",
    config: {
      ...{ "database.hostname": "db", "database.port": port, "database.dbname": "shop" },
      ...{ "database.user": "postgres", "database.password": password, "topic.prefix": "shop" },
    },
  };
  const copy = {
    class: "io.debezium.connector.jdbc.JdbcSinkConnector",
    config: {
      topics: "shop.public.t",
      ...{ "connection.url": `jdbc:postgresql://db:${port}/copy?user=postgres`, "connection.password": password },
      ...{ "insert.mode": "upsert", "primary.key.mode": "record_key", "schema.evolution": "basic" },
      "consumer.override.metadata.max.age.ms": 2_000,
    },
  };
  for (const [name, spec] of Object.entries({ source, copy })) {
    const resource = { apiVersion: "kafka.strimzi.io/v1", kind: "KafkaConnector", metadata: { name }, spec };
    save(kafka1, `${name}.yaml`, JSON.stringify(resource));
    await enter(kafka1, `odradek apply -f ${name}.yaml --connect-url http://localhost:8083`);
  }
}

/** Updates rows 1 to 4. Resolves when 1.0.0-rc.1 has written 2 and 4, and has left 1 and 3 waiting. */
export async function startWaitingSink() {
  const files = { "pg_hba.conf": "host all all all scram-sha-256\n" };
  const postgres = await startPostgres({ settings: { listen_addresses: `127.0.0.1,${HUB}` }, files });
  const [shop, copy] = [await postgres.createDatabase("shop"), await postgres.createDatabase("copy")];
  await shop.query(`CREATE TABLE t (id int PRIMARY KEY, n int);
    INSERT INTO t SELECT g, g FROM generate_series(1, ${ROWS}) g`);
  await follow("production-pipeline", "Start a Connect worker");
  await createConnectors(postgres);
  const copiedRows = () => copy.query("SELECT id, n FROM shop_public_t ORDER BY id");
  await until(copiedRows, { holds: (rows) => rows.length === ROWS, retries: () => true });

  await copy.query(`CREATE TABLE written (at serial, id int);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN INSERT INTO written (id) VALUES (NEW.id); RETURN NULL; END';
    CREATE TRIGGER noting AFTER UPDATE ON shop_public_t FOR EACH ROW EXECUTE FUNCTION note();
    ALTER TABLE shop_public_t ADD CONSTRAINT c1 CHECK (n <> -1), ADD CONSTRAINT c3 CHECK (n <> -3)`);
  const sink = {
    update: (...ids) => shop.query(ids.map((id) => `UPDATE t SET n = -n WHERE id = ${id}`).join(";")),
    accept: (id) => copy.query(`ALTER TABLE shop_public_t DROP CONSTRAINT c${id}`),
    /** The ids of the updated rows, in the order of their writes. */
    written: async () => (await copy.query("SELECT id FROM written ORDER BY at")).map(({ id }) => Number(id)),
    async untilWritten(ids: readonly number[]): Promise<void> {
      assert.deepEqual(await until(sink.written, { holds: ({ length }) => length >= ids.length }), ids);
    },
    async expectEqualTables(): Promise<void> {
      assert.deepEqual(await copiedRows(), await shop.query("SELECT id, n FROM t ORDER BY id"));
    },
    [Symbol.asyncDispose]: () => postgres.dispose(),
  };
  await sink.update(1, 2, 3, 4);
  await sink.untilWritten([2, 4]);
  await until(async () => (await copy.query("SELECT FROM pg_tables WHERE tablename LIKE 'odradek_waits_%'")).length);
  return sink;
}
