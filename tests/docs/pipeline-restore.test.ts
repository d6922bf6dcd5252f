/** A pipeline with Avro and two copies goes through migrations, and through the manual's steps after a restore. */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { hasPostgres, startPostgres } from "../harness/postgres.ts";
import { Shell, steps } from "../harness/shell.ts";
import { LONG_TIMEOUT_MS, until } from "../harness/wait.ts";

setDefaultTimeout(LONG_TIMEOUT_MS);

const WORKER = `bootstrap.servers=localhost:9092
listeners=http://localhost:8083
group.id=workers
odradek.connect.allowed.paths=LAKES
offset.flush.interval.ms=1000
consumer.metadata.max.age.ms=1000
${["config", "offset", "status"].map((kind) => `${kind}.storage.topic=connect-${kind}\n${kind}.storage.replication.factor=1`).join("\n")}
offset.storage.partitions=1
${["key", "value"].map((role) => `${role}.converter=io.confluent.connect.avro.AvroConverter\n${role}.converter.schema.registry.url=http://localhost:8092`).join("\n")}
`;

const nodeFile = (directory) => `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
odradek.http.listener=localhost:8092
log.dirs=${directory}
num.partitions=2
group.initial.rebalance.delay.ms=0
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`;

const connector = (name, plugin, config) =>
  JSON.stringify({
    apiVersion: "kafka.strimzi.io/v1",
    kind: "KafkaConnector",
    metadata: { name },
    spec: { class: plugin, config: { "errors.retry.delay.max.ms": 1000, ...config } },
  });

describe.skipIf(!hasPostgres())("a pipeline", () => {
  let [shell, postgres, shop, node, worker] = [];
  const run = (line) =>
    shell.run(`export ODRADEK_BOOTSTRAP_SERVER=localhost:9092 ODRADEK_CONNECT_URL=http://localhost:8083\n${line}`);
  const startNode = async (name) => {
    await run(`odradek storage format --config ${name}.properties --cluster-id="$(odradek storage random-uuid)"`);
    node = await shell.start(`odradek start ${name}.properties`);
  };
  const startWorker = async () => {
    worker = await shell.start("odradek connect-distributed worker.properties", /Kafka Connect started/);
  };
  const prints = (line, pattern) =>
    until(() => run(line), {
      holds: (text) => pattern.test(text),
      intervalMs: 2_000,
      timeoutMs: 90_000,
      details: () => worker.output.slice(-6_000),
    });
  const [restore, resume, compare] = steps("docs/backup.md", "Resume a pipeline");
  const list = resume.trim().split("\n").at(-1);
  const isSettled =
    /copy +sink +RUNNING +1 +0 +0 +0\nlake +sink +RUNNING +1 +0 +0 +0\nshop +source +RUNNING +1 +- +0 +0/;

  async function expectEqual(orders, others = {}) {
    const tables = { orders, ...others };
    const printed = await run(compare.replaceAll("\n", " --wait-ms 60000\n")).catch((failure) => {
      throw new Error(`${failure.message}\n${worker.output.slice(-6_000)}`);
    });
    expect(printed.match(/^EQUAL .*/gm)).toEqual(
      ["", "kafka."].flatMap((prefix) =>
        Object.entries(tables).map(([table, count]) => `EQUAL    ${prefix}shop_public_${table}: ${count} rows`),
      ),
    );
  }

  beforeAll(async () => {
    shell = new Shell();
    await shell.movePorts(9092, 9093, 8092, 8083);
    shell.replace(/\/var\/backups\/odradek/g, `${shell.path}/backups`);
    shell.replace(/LAKES/g, shell.path);
    postgres = await startPostgres();
    shop = await postgres.createDatabase("shop");
    await postgres.createDatabase("warehouse");
    await shop.query(`CREATE TABLE orders (id int PRIMARY KEY, customer text NOT NULL, total int);
      INSERT INTO orders SELECT n, 'c' || n, n FROM generate_series(1, 100) n`);
    const { port, options } = postgres;
    const topics = { "topics.regex": "shop[.]public[.].*" };
    const documents = [
      connector("shop", "io.debezium.connector.postgresql.PostgresConnector", {
        ...{ "database.hostname": "127.0.0.1", "database.port": port, "database.dbname": "shop" },
        ...{ "database.user": "postgres", "database.password": options.password, "topic.prefix": "shop" },
      }),
      connector("copy", "io.debezium.connector.jdbc.JdbcSinkConnector", {
        ...topics,
        "connection.url": `jdbc:postgresql://127.0.0.1:${port}/warehouse`,
        ...{ "connection.username": "postgres", "connection.password": options.password },
        ...{ "insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": true },
        "schema.evolution": "basic",
      }),
      connector("lake", "org.apache.iceberg.connect.IcebergSinkConnector", {
        ...topics,
        ...{ "iceberg.catalog.warehouse": "LAKES/lake", "odradek.iceberg.namespace": "kafka" },
        ...{ "iceberg.tables.auto-create-enabled": true, "iceberg.tables.evolve-schema-enabled": true },
        ...{ "iceberg.tables.upsert-mode-enabled": true, "iceberg.control.commit.interval-ms": 500 },
      }),
    ];
    shell.append("shop.yaml", documents.join("\n---\n"));
    shell.append("worker.properties", WORKER);
    for (const name of ["old", "new"]) shell.append(`${name}.properties`, nodeFile(`${shell.path}/${name}`));
    await startNode("old");
    await startWorker();
    await run("odradek connectors create shop.yaml");
  }, LONG_TIMEOUT_MS);

  afterAll(async () => {
    await shell?.close();
    await postgres?.dispose();
  }, LONG_TIMEOUT_MS);

  test("is compared by its connectors' names, and by its file", async () => {
    await expectEqual(100);
    expect(await run("odradek compare -f shop.yaml --source shop --sink copy")).toContain("EQUAL");
    await expect(run("odradek compare --source shop.yaml")).rejects.toThrow("has the sinks copy, lake");
    await expect(run("odradek compare --source shop --sink none")).rejects.toThrow("none not found");
  });

  test("follows required and renamed columns by itself, also those of the key", async () => {
    for (const migration of [
      "ADD note text; UPDATE orders SET note = 'n'; ALTER TABLE orders ALTER note SET NOT NULL",
      "RENAME customer TO buyer",
      "RENAME id TO number",
    ]) {
      await shop.query(`ALTER TABLE orders ${migration}`);
      await shop.query("UPDATE orders SET total = total + 1 WHERE total < 10");
      await expectEqual(100);
    }
    expect(await run("odradek schemas compatibility shop.public.orders-value --url http://localhost:8092")).toBe(
      "BACKWARD\n",
    );
  });

  test("waits at another type until the command of its status is run", async () => {
    await shop.query("ALTER TABLE orders ALTER total TYPE text; UPDATE orders SET total = 'x' WHERE number = 1");
    const command = /odradek schemas compatibility \S+ NONE/;
    const shown = await prints("odradek connectors show shop", command);
    expect(shown).toContain("Task 0 is WAITING since");
    await run(command.exec(shown)[0]);
    await expectEqual(100);
  });

  test("has not drifted from its file after a reread, but has with another URL", async () => {
    await run("odradek reread shop.public.orders");
    const apply = "odradek apply --connect-url http://localhost:8083 --dry-run -f";
    expect(await run(`${apply} shop.yaml`)).toBe("No changes.\n");
    await expect(run(`sed s/warehouse\\",/postgres\\",/ shop.yaml | ${apply} -`)).rejects.toThrow("~ connection.url");
  });

  test("resumes after a restore of a backup that its copies are ahead of", async () => {
    await prints(list, isSettled);
    await run("odradek backup --to /var/backups/odradek");
    await shop.query(`DELETE FROM orders WHERE number <= 10; UPDATE orders SET total = 'later';
      INSERT INTO orders VALUES (101, 'c', '1', 'n');
      CREATE TABLE refunds (id int PRIMARY KEY); INSERT INTO refunds VALUES (1), (2)`);
    await expectEqual(91, { refunds: 2 });
    await worker.stop();
    await node.stop();
    await shop.query("DELETE FROM orders WHERE number = 11; INSERT INTO orders VALUES (1, 'again', '1', 'n')");
    await startNode("new");
    await run(restore);
    await startWorker();
    await run(resume);
    await prints("odradek connectors show lake", /FAILED.*kafka.shop_public_refunds.*drop this one/s);
    await run(`rm -r "${shell.path}/lake/kafka/shop_public_refunds"; odradek connectors restart lake`);
    await prints(list, isSettled);
    await expectEqual(91, { refunds: 2 });
    await shop.query("INSERT INTO orders VALUES (102, 'c', '1', 'n')");
    await expectEqual(92, { refunds: 2 });
  });
});
