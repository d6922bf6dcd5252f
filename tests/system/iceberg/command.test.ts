/** `odradek iceberg` on a directory and on MinIO, and its tables in DuckDB and pyiceberg. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { prefixOf } from "../../../src/common/schemas/codec/framing.ts";
import { RegistryClient } from "../../../src/common/schemas/codec/registry-client.ts";
import { codecOf } from "../../../src/common/schemas/codec/schema-codec.ts";
import { startBroker } from "../../../src/test-broker/kit/index.ts";
import { hasMinio, startMinio } from "../../harness/minio.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { Changes, inPyiceberg, TYPED_RECORDS, TYPED_ROWS } from "./samples.ts";
import { duckdbSecretOf, hasReaders, PythonReaders, spawnIceberg, variablesOf } from "./support.ts";

describe.skipIf(!hasReaders())("odradek iceberg", () => {
  const directory = temporary("iceberg");
  let broker: Awaited<ReturnType<typeof startBroker>>;
  let readers: PythonReaders;
  beforeAll(async () => {
    readers = new PythonReaders();
    broker = await startBroker();
  }, 120_000);
  afterAll(async () => {
    await readers?.[Symbol.asyncDispose]();
    await broker?.stop();
    directory.remove();
  });

  async function start(topics: string[], flags: string[], variables = {}) {
    // Retention would delete a record with an old timestamp before a slow sink has read it.
    for (const name of topics) await broker.createTopic({ name, partitions: 1, settings: { "retention.ms": "-1" } });
    const warehouse = flags.includes("--warehouse") ? [] : ["--warehouse", join(directory.path, topics[0])];
    const common = [
      "--bootstrap-server",
      broker.brokers.join(),
      "--commit-interval-ms",
      "0",
      "--topics",
      topics.join(),
    ];
    return spawnIceberg([...common, ...warehouse, ...flags], variables);
  }

  test("every type and format has its value in both readers", async () => {
    const registry = new RegistryClient({ url: broker.schemaRegistryUrl });
    const fields = [
      { name: "id", type: "int" },
      { name: "at", type: { type: "long", logicalType: "timestamp-micros" } },
      { name: "price", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
      { name: "uuid", type: { type: "string", logicalType: "uuid" } },
    ];
    const properties = {
      id: { type: "integer" },
      at: { type: "string", format: "date-time" },
      price: { type: "number", title: "org.apache.kafka.connect.data.Decimal", "connect.parameters": { scale: "2" } },
      uuid: { type: "string", format: "uuid" },
    };
    const proto = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
      message M { int32 id = 1; google.protobuf.Timestamp at = 2; uint64 big = 3; }`;
    const [at, uuid] = ["2024-03-01T00:30:00.000001Z", "f79c3e09-677c-4bbd-a479-3f349cb785e7"];
    const row = { id: 1, at: at.replace("Z", "+00:00"), price: "12.34", uuid };
    const formats = [
      [
        "avro",
        "AVRO",
        JSON.stringify({ type: "record", name: "R", fields }),
        { id: 1, at: 1709253000000001, price: 12.34, uuid },
        row,
      ],
      ["json", "JSON", JSON.stringify({ type: "object", properties }), { id: 1, at, price: 12.34, uuid }, row],
      [
        "proto",
        "PROTOBUF",
        proto,
        { id: 1, at, big: 2n ** 64n - 1n },
        { id: 1, at: row.at, big: "18446744073709551615" },
      ],
    ] as const;

    const topics = ["types", "raw", ...formats.map(([topic]) => topic)];
    await using command = await start(topics, ["--schema-registry-url", broker.schemaRegistryUrl]);
    await broker.seed("types", TYPED_RECORDS);
    await broker.seed("raw", [{ key: "k", value: Uint8Array.of(255, 0), headers: { h: "1" }, timestamp: 1_000 }]);
    const rawRow = {
      key: "6b",
      value: "ff00",
      headers: [{ key: "h", value: "31" }],
      topic: "raw",
      partition: 0,
      offset: 0,
    };
    const expected = new Map([
      ["types", TYPED_ROWS],
      ["raw", [{ ...rawRow, timestamp: "1970-01-01T00:00:01+00:00" }]],
    ]);
    for (const [topic, schemaType, schema, value, shown] of formats) {
      const register = () => registry.register(topic, { schemaType, schema });
      // The first change creates the topic of the schemas, and can time out on a busy machine.
      await until(() => register().then(Boolean, () => false));
      const id = await register();
      const codec = codecOf({ id, schemaType, schema, dependencies: [] }).at([0]);
      await broker.seed(topic, [
        { value: Buffer.concat([prefixOf(id, codec.messageIndexes), codec.encode(value, "plain")]) },
      ]);
      expected.set(topic, [shown]);
    }
    for (const [table, rows] of expected) {
      await command.committed(table, rows.length);
      const printed = new RegExp(`SELECT .*/${table}'\\);`).exec(command.output())[0];
      expect(await readers.duckdb(printed)).toEqual(rows);
      expect(await readers.pyiceberg(command.catalog, `kafka.${table}`)).toEqual(inPyiceberg(rows));
    }
    expect(await readers.attached(command.catalog, "kafka.types")).toEqual(TYPED_ROWS);
    expect(await readers.pyiceberg(command.catalog)).toEqual(topics.sort().map((topic) => `kafka.${topic}`));
    await expect(readers.pyiceberg(command.catalog, "kafka.absent")).rejects.toThrow("NoSuchTableError");

    // A wrong bound in a manifest would hide the row.
    for (const name of ["big", "text", "price", "day", "local", "zoned"]) {
      const filter = `${name} = '${TYPED_ROWS[0][name]}'`;
      expect(await readers.pyiceberg(command.catalog, "kafka.types", filter)).toEqual([TYPED_ROWS[0]]);
      const location = join(directory.path, "types/kafka/types");
      expect(await readers.duckdb(`SELECT id FROM iceberg_scan('${location}') WHERE ${filter}`)).toEqual([{ id: 1 }]);
    }
    expect(await command.stop()).toBe(0);
  });

  async function change(command, topic: string): Promise<Changes> {
    const changes = new Changes();
    for (let round = 0; round < 11; round++) {
      await broker.seed(topic, changes.next());
      await command.committed(topic, changes.count);
    }
    return changes;
  }

  test("a partitioned table has the last row of each key, after merges and an added column", async () => {
    await using command = await start(["people"], ["--upsert", "--partition-by", "city, bucket(id, 2)"]);
    const { rows } = await change(command, "people");
    await command.until(async () => {
      const { tasks } = await (await fetch(`${command.url}/connectors/lake/status`)).json();
      return tasks[0].metrics?.["iceberg-commit-ms people kafka.people"] > 0;
    });
    const scan = `iceberg_scan('${directory.path}/people/kafka/people')`;
    expect(await readers.duckdb(`SELECT * FROM ${scan}`)).toEqual(rows);
    expect(await readers.pyiceberg(command.catalog, "kafka.people")).toEqual(rows);
    const filter = `id = ${rows[3].id} AND city = '${rows[3].city}'`;
    expect(await readers.duckdb(`SELECT * FROM ${scan} WHERE ${filter}`)).toEqual([rows[3]]);
    expect(await readers.pyiceberg(command.catalog, "kafka.people", filter)).toEqual([rows[3]]);
  });

  test("plain JSON is partitioned by day, and a key that has moved to another partition has its last row", async () => {
    const flags = ["--upsert", "--partition-by", "day(at)", "--column-types", "tax decimal(9, 2)"];
    const record = (id: number, price: string | null, partition: number, timestamp: number) => ({
      key: `{"id":${id}}`,
      value: price && `{"id":${id},"at":"2026-06-01T12:00:00Z","price":${price},"tax":1}`,
      partition,
      timestamp,
    });
    await broker.createTopic({ name: "moved", partitions: 2, settings: { "retention.ms": "-1" } });
    await broker.seed("moved", [
      record(1, "10.0", 0, 2),
      record(2, null, 0, 2),
      record(1, "1", 1, 1),
      record(2, "1", 1, 1),
      record(3, "10.5", 1, 1),
    ]);
    const common = ["--bootstrap-server", broker.brokers.join(), "--commit-interval-ms", "0", "--topics", "moved"];
    await using command = await spawnIceberg([...common, "--warehouse", join(directory.path, "moved"), ...flags]);
    await command.committed("moved", 2);
    await command.committed("moved", 3);
    const rows = await readers.duckdb(
      `FROM iceberg_scan('${directory.path}/moved/kafka/moved') WHERE "at" > '2026-06-01'`,
    );
    const others = { at: "2026-06-01T12:00:00+00:00", tax: "1.00" };
    expect(rows).toEqual([
      { id: 1, price: 10, ...others },
      { id: 3, price: 10.5, ...others },
    ]);
  });

  test.skipIf(!hasMinio())("a table on S3 has the last row of each key", async () => {
    await using stack = new AsyncDisposableStack();
    const minio = stack.adopt(await startMinio(), (each) => each.dispose());
    const s3Readers = stack.use(new PythonReaders(variablesOf(minio)));
    const warehouse = `s3://${minio.bucket}/lake`;
    const command = stack.use(await start(["remote"], ["--upsert", "--warehouse", warehouse], variablesOf(minio)));
    const { rows } = await change(command, "remote");
    const secret = duckdbSecretOf(minio);
    expect(await s3Readers.duckdb(`${secret}; SELECT * FROM iceberg_scan('${warehouse}/kafka/remote')`)).toEqual(rows);
    const endpoint = { "s3.endpoint": minio.endpoint };
    expect(await s3Readers.pyiceberg(command.catalog, "kafka.remote", undefined, endpoint)).toEqual(rows);
    expect(await s3Readers.pyiceberg(command.catalog)).toEqual(["kafka.remote"]);
  });

  test("a record that does not fit pauses its partition, or goes to the dead-letter topic; a password guards the catalog", async () => {
    await using failing = await start(["mixed"], []);
    await broker.seed("mixed", ['{"id":1}', '{"id":"two"}', '{"id":3}']);
    await failing.until(() => failing.output().includes("is paused"));
    expect(failing.output()).toMatch(/is paused at offset 1 of mixed-0.*does not fit the column's type long/);
    // Two commands with one warehouse share the partitions, so this one could keep the only partition.
    expect(await failing.stop()).toBe(0);

    const file = (name: string, text: string) => {
      writeFileSync(join(directory.path, name), text);
      return join(directory.path, name);
    };
    const prefix = "org.apache.kafka.connect.rest.basic.auth.extension";
    const jaas = file(
      "jaas",
      `KafkaConnect { ${prefix}.PropertyFileLoginModule required file="${file("users", "ann=secret")}"; };`,
    );
    const worker = file("worker", `rest.extension.classes=${prefix}.BasicAuthSecurityRestExtension`);
    const flags = ["--topics", "mixed", "--warehouse", join(directory.path, "mixed"), "--commit-interval-ms", "0"];
    await using tolerant = await spawnIceberg(
      [...flags, "--bootstrap-server", broker.brokers.join(), "--dead-letter-topic", "bad", "--worker-config", worker],
      { KAFKA_OPTS: `-Djava.security.auth.login.config=${jaas}` },
    );
    const authorization = `Basic ${btoa("ann:secret")}`;
    const password = { auth: { type: "basic", basic: { username: "ann", password: "secret" } } };
    const hasAll = async () => {
      const url = `${tolerant.catalog}/v1/namespaces/kafka/tables/mixed`;
      const response = await fetch(url, { headers: { authorization } }).catch(() => null);
      return (await response?.text())?.includes('"total-records":"2"') === true;
    };
    await tolerant.until(hasAll);
    expect(await readers.pyiceberg(tolerant.catalog, "kafka.mixed", undefined, password)).toEqual([
      { id: 1 },
      { id: 3 },
    ]);
    const secret = `CREATE SECRET (TYPE http, EXTRA_HTTP_HEADERS MAP {'Authorization': '${authorization}'})`;
    expect(await readers.attached(tolerant.catalog, "kafka.mixed", secret)).toEqual([{ id: 1 }, { id: 3 }]);
    expect((await fetch(`${tolerant.catalog}/v1/namespaces/kafka/tables/mixed`)).status).toBe(401);
    expect((await broker.read("bad")).map(({ value }) => value)).toEqual(['{"id":"two"}']);
  });
});
