/** Imports, restores and mirrors into a cluster whose registry gives the same ids to other schemas. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { writeOffsets } from "../../../src/services/cluster-state/offsets.ts";
import { sendCommand } from "../../../src/services/mirror/send-command.ts";
import { basic, passwordOf, startHttpCluster, withUsers } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";
import { avro, create, produce, registryAt } from "./support.ts";

const directory = mkdtempSync(join(tmpdir(), "odradek-other-cluster-"));
const [ORDER, SWAPPED] = [avro("Order", "order", "cents"), avro("Swapped", "cents", "order")];
const DECODED = '{"order":17,"cents":9900}';
const order = (id) => Uint8Array.of(0, 0, 0, 0, id, 34, 0xd8, 0x9a, 0x01);
/** 20,024,925 as a 64-bit number, which also decodes with id 1. */
const LONG = Uint8Array.of(0, 0, 0, 0, 1, 0x31, 0x8e, 0x5d);
let [source, target] = [null, null];

async function startSite(clusterId, settings = {}) {
  const cluster = await startHttpCluster(1, settings, [], clusterId);
  const isSecured = "super.users" in settings;
  const client = await cluster.client(...(isSecured ? ["admin"] : []));
  const { host, port } = (await client.metadata([])).brokers[0];
  const propertiesOf = (user) => ({
    "bootstrap.servers": `${host}:${port}`,
    ...(isSecured && {
      "security.protocol": "SASL_PLAINTEXT",
      "sasl.mechanism": "PLAIN",
      "sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${passwordOf(user)}";`,
    }),
  });
  const registry = registryAt(cluster.nodes[0].httpUrl, isSecured ? basic("admin") : {});
  const run = (line, stdin = "", user = "admin", hasRegistry = true) => {
    const file = join(directory, `${clusterId}-${user}.properties`);
    const login = {
      "schema.registry.url": cluster.nodes[0].httpUrl,
      "basic.auth.user.info": `${user}:${passwordOf(user)}`,
    };
    writeFileSync(
      file,
      Object.entries({ ...propertiesOf(user), ...(hasRegistry && login) })
        .map((entry) => `${entry.join("=")}\n`)
        .join(""),
    );
    const [word, ...args] = line.split(" ");
    return runCommand(word, [...args, "--command-config", file], { stdin, cwd: directory });
  };
  return {
    ...cluster,
    client,
    registry,
    run,
    propertiesOf,
    register: async (subject, schema) => (await registry(`POST /subjects/${subject}/versions`, schema)).body.id,
    read: async (topic) => (await run(`consume ${topic} --exit`)).stdout.trimEnd(),
    exported: async (topic) => (await run(`consume ${topic} --exit --json`)).stdout,
    async fill(topic, ...records) {
      await create(client, topic);
      if (records.length > 0) await produce(client, topic, records);
    },
  };
}

/** In the source: `orders`, `dead` and `copy` use id 1, `items` id 2, and `zeros` and `longs` only begin like id 1. */
beforeAll(async () => {
  const secured = withUsers(["clerk"]);
  [source, target] = await Promise.all(["A", "Q"].map((last) => startSite(`AAAAAAAAAAAAAAAAAAAAB${last}`, secured)));
  await source.register("orders-value", ORDER);
  await source.register("items-value", avro("Item", "order", "cents"));
  await source.fill("orders", [null, order(1)], [null, order(1)]);
  await source.fill("dead", [null, order(1), [{ key: "__connect.errors.topic", value: Buffer.from("orders") }]]);
  await source.fill("copy", [null, order(1)]);
  await source.fill("longs", [LONG, LONG]);
  await source.fill("items", [null, order(2)]);
  await source.fill("zeros", [null, Uint8Array.of(0, 0, 0, 0, 1, 0xff, 0xff)]);
  await target.register("people-value", SWAPPED);
  for (const site of [source, target]) {
    const grant = "acls --add --allow-principal User:clerk --operation";
    await site.run(`${grant} All --topic c- --resource-pattern-type prefixed`);
    await site.run(`${grant} Alter --operation Describe --operation DescribeConfigs --operation Create --cluster`);
  }
  expect((await source.run("backup --to all")).exitCode).toBe(0);
});
afterAll(async () => {
  await target.stop();
  await source.stop();
  rmSync(directory, { recursive: true });
});

test("a mirror's topic waits at a conflict, and one command copies the ids that are free", async () => {
  const send = (command) => sendCommand(target.client, { name: "m", ...command });
  const topics = async () => Object.fromEntries((await send({ action: "describe" })).topics.map((t) => [t.topic, t]));
  await send({
    action: "create",
    source: { properties: source.propertiesOf("admin") },
    topics: "orders|dead|copy|items|zeros|longs",
  });
  await until(async () => (await target.read("zeros")) !== "" && (await target.read("items")) !== "");
  await until(async () => (await target.exported("longs")).includes(LONG.toBase64()));
  const waits = { pause: { reason: "schemas", message: expect.stringContaining("--other-registry") } };
  expect(await topics()).toMatchObject({ orders: waits, dead: waits, copy: waits, items: { missingSchemaIds: [2] } });
  expect((await target.run("mirror resume m")).stderr).toContain("orders stays paused");
  const { stdout: described } = await target.run("mirror describe m");
  expect([described.includes("PAUSED orders (schemas)"), described.includes("--truncate")]).toEqual([true, false]);
  expect(await target.read("orders")).toBe("");
  await until(async () => (await target.run("status")).stdout.includes("mirror copy-schemas m"));
  expect((await target.run("mirror copy-schemas m", "", "clerk")).stderr).toContain("needs AlterConfigs");
  expect((await target.run("mirror copy-schemas m")).stderr).toContain("The schemas of orders are not copied");
  expect(await target.read("items")).toBe(DECODED);
  expect((await topics()).items.missingSchemaIds).toBeUndefined();

  expect(await target.register("later-value", avro("Later"))).toBe(3);
  expect(await source.register("items-value", avro("Item", "order", "cents", "more"))).toBe(3);
  await until(async () => (await topics()).items.pause?.reason === "schemas");
  await target.registry("DELETE /subjects/later-value");
  await target.registry("DELETE /subjects/later-value?permanent=true");
  await until(async () => (await topics()).items.pause === null);

  expect((await target.run("mirror alter m --other-registry")).exitCode).toBe(0);
  await until(async () => (await topics()).orders.partitions[0].endOffset === 2);
  await send({ action: "delete", force: true });
  await target.run("topics --delete --topic orders|dead|copy|items|zeros|longs");
});

test("a mirror that may not read the source's schemas copies, and says what it has not checked", async () => {
  await source.fill("c-mirrored", [null, "a"]);
  const properties = source.propertiesOf("clerk");
  const { warnings } = await sendCommand(target.client, {
    action: "create",
    name: "c",
    source: { properties },
    topics: "c-m.*",
  });
  expect(warnings).toContainEqual(expect.stringContaining("That needs Read on the source's _schemas"));
  await until(async () => (await target.read("c-mirrored")) === "a");
  await sendCommand(target.client, { action: "delete", name: "c", force: true });
});

test("a restore refuses the topics with a conflict, and brings the others' schemas", async () => {
  const refused = await target.run("restore --from all --topics orders");
  expect(refused).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(/schema id 1\. .*replay --file/) });
  const partly = await target.run("restore --from all --exclude _schemas --rename items=goods");
  expect(partly.exitCode).toBe(2);
  expect(partly.stderr.match(/\w+(?= is not restored)/g)).toEqual(["copy", "dead", "orders"]);
  expect((await target.run("topics --list")).stdout).not.toMatch(/orders|dead/);
  expect(await target.read("goods")).toBe(DECODED);
  expect((await target.registry("GET /subjects/goods-value/versions/1")).body.id).toBe(2);
  expect(await target.exported("zeros")).toContain('"value":"AAAAAAH//w=="');
  expect(await target.exported("longs")).toContain(`"value":"${LONG.toBase64()}"`);
  const elsewhere = await target.run("restore --from all --topics orders --rename orders=o2 --other-registry");
  expect(elsewhere.exitCode).toBe(0);
  const unchecked = await target.run("restore --from all --topics orders --rename orders=c-orders", "", "clerk");
  expect(unchecked).toMatchObject({ exitCode: 0, stderr: expect.stringContaining("That needs Read on _schemas") });
  expect((await source.run("restore --from all --topics orders --rename orders=again")).exitCode).toBe(0);
  expect(await source.read("again")).toBe(`${DECODED}\n${DECODED}`);
});

test("an import writes the target's ids, also in a header, and a dry run registers nothing", async () => {
  const header = { key: "__value_schema_id", value: order(1).subarray(0, 5) };
  await source.register("both-key", avro("Item", "order", "cents"));
  await source.fill("both", [order(2), order(1).subarray(5), [header]], [order(2), order(1)]);
  const lines = (await source.run("search both")).stdout.trimEnd().split("\n");
  expect(lines.map((line) => line.match(/"(key|value)Schema"/g))).toEqual([['"keySchema"', '"valueSchema"'], null]);
  await target.fill("imported");
  const sorted = lines.toReversed().join("\n");
  expect((await target.run("replay --file - --to imported --dry-run", sorted)).stdout).toContain(
    "new schemas in imported-key, imported-value",
  );
  expect((await target.registry("GET /subjects/imported-value/versions")).status).toBe(404);
  expect(await target.run("replay --file - --to imported", sorted)).toMatchObject({ exitCode: 0, stderr: "" });
  expect((await target.run("consume imported --exit -K =")).stdout).toBe(`${DECODED}=${DECODED}\n`.repeat(2));
});

test("an import refuses an edited text, another schema's id, and an incompatible subject", async () => {
  const file = await source.exported("orders");
  const bare = file.trimEnd().split("\n")[1];
  await target.fill("people");
  await target.fill("strict");
  await source.fill("numbers", [null, Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 7)]);
  const numbers = await source.exported("numbers");
  for (const [topic, text, reason] of [
    ["strict", file.replace("9900}", "1}"), "Line 1 cannot be imported: its valueDecoded is not what its value holds"],
    ["strict", numbers.replace('"text":"7"', '"text":"8"'), "its valueDecoded is not what"],
    ["strict", bare, "with this cluster's schema id 1, its value does not decode to its valueDecoded"],
    ["strict", file.replace('"schemaType":"AVRO"', '"schemaType":1'), "its valueSchema is not as it was exported"],
    ["people", file, "schema id 1 is another schema here, and cannot be registered for people-value"],
  ]) {
    expect((await target.run(`replay --file - --to ${topic}`, text)).stderr).toContain(reason);
    expect(await target.read(topic)).toBe("");
  }
  expect((await source.run("replay --file - --to orders", bare)).stdout).toBe("Sent 1 record to orders.\n");
  const plain = numbers + (await source.exported("zeros"));
  expect((await target.run("replay --file - --to strict", plain)).stdout).toStartWith("Sent 2 records to strict");
  expect((await target.exported("strict")).match(/"value":".*?"/g)).toEqual(plain.match(/"value":".*?"/g));
  await target.fill("c-in");
  expect((await target.run("replay --file - --to c-in", file, "clerk")).exitCode).toBe(0);
  expect(await target.read("c-in")).toBe(`${DECODED}\n${DECODED}`);
  const unchecked = "schema id 1 keep their bytes unchecked, because";
  expect((await target.run("replay --file - --to c-in", bare, "clerk")).stdout).toContain(`${unchecked} you may not`);
  expect((await target.run("replay --file - --to c-in", file, "clerk", false)).stdout).toContain(`${unchecked} no`);
});

test("an import keeps numbers that decode with a schema, and says which ids it has not checked", async () => {
  await source.fill("keyed", [LONG, order(1)]);
  await source.register("keyed-value", ORDER);
  const unchecked = "begin like schema id 1 keep their bytes unchecked";
  for (const [topic, file, expected] of [
    ["i-longs", await source.exported("longs"), { key: LONG.toBase64(), value: LONG.toBase64() }],
    ["i-keyed", await source.exported("keyed"), { key: LONG.toBase64(), valueDecoded: { text: DECODED } }],
    ["i-raw", (await source.run("consume dead --exit --json --raw")).stdout, { valueDecoded: { schemaId: 1 } }],
  ]) {
    await target.fill(topic);
    expect((await target.run(`replay --file - --to ${topic}`, file)).stdout).toContain(unchecked);
    expect(JSON.parse(await target.exported(topic))).toMatchObject(expected);
  }
  for (const topic of ["dead", "copy"]) {
    await target.fill(`i-${topic}`);
    await target.run(`replay --file - --to i-${topic}`, await source.exported(topic));
    expect(await target.read(`i-${topic}`)).toBe(DECODED);
  }
});

test("an unreachable registry fails only a file with schemas", async () => {
  const closed = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const line = `replay --file - --to offline --schema-registry-url http://127.0.0.1:${closed.port}`;
  closed.stop(true);
  await source.fill("offline");
  const file = await source.exported("again");
  expect((await source.run(line, file)).stderr).toContain("add --keep-schema-ids");
  expect((await source.run(`${line} --keep-schema-ids`, file)).stdout).toBe("Sent 2 records to offline.\n");
  expect((await source.run(line, file.split("\n")[1])).stdout).toMatch(/^Sent 1 record .* cannot be reached/);
});

test("an import keeps a subject's latest version, and takes a history with a gap", async () => {
  const version = (...more) => ({
    schema: JSON.stringify({ type: "record", name: "V", fields: [{ name: "id", type: "long" }, ...more] }),
  });
  const ids = [];
  for (const each of [
    version({ name: "x", type: "int" }),
    version(),
    version({ name: "x", type: "string", default: "" }),
  ])
    ids.push(await source.register("gap-value", each));
  await source.fill(
    "gap",
    [null, Uint8Array.of(0, 0, 0, 0, ids[0], 2, 4)],
    [null, Uint8Array.of(0, 0, 0, 0, ids[2], 2, 0)],
  );
  await target.fill("gap");
  expect((await target.run("replay --file - --to gap", await source.exported("gap"))).stderr).toBe("");
  expect(await target.read("gap")).toBe('{"id":1,"x":2}\n{"id":1,"x":""}');

  await source.fill("late", [null, Uint8Array.of(0, 0, 0, 0, await source.register("late-value", version()), 2)]);
  await target.fill("late");
  const latest = await target.register("late-value", version({ name: "note", type: "string", default: "" }));
  const file = await source.exported("late");
  expect((await target.run("replay --file - --to late", file)).stdout).toContain("new schemas in late-imported.");
  expect((await target.run("replay --file - --to late", file)).stdout).toBe("Sent 1 record to late.\n");
  expect((await target.registry("GET /subjects/late-value/versions/latest")).body.id).toBe(latest);
  expect(await target.read("late")).toBe('{"id":1}\n{"id":1}');
});

test("the console's check decodes with the node's registry", async () => {
  const field = { bytes: order(1).toBase64(), header: null, format: "schema", text: DECODED };
  const fields = [field, { ...field, text: "{}" }];
  const check = async (site) =>
    (await site.http[0]("POST /topics/zeros/records/validate", { fields }, basic("admin"))).body;
  expect([await check(source), await check(target)]).toEqual([{ mismatch: 1 }, { mismatch: 0 }]);
  const asClerk = (topic) => source.http[0](`POST /topics/${topic}/records/validate`, { fields }, basic("clerk"));
  // A schema that the caller may not read decodes nothing.
  expect([(await asClerk("zeros")).status, (await asClerk("c-any")).body]).toEqual([403, { mismatch: 0 }]);
});

test("a queue's dead letter is replayed as its job, and a restore says that jobs are delivered again", async () => {
  const letter = (offset) => {
    const values = Object.entries({ topic: "jobs", partition: 0, offset });
    return [
      null,
      null,
      values.map(([name, value]) => ({ key: `__dlq.errors.${name}`, value: Buffer.from(`${value}`) })),
    ];
  };
  await source.fill("jobs", ["a", "first"], ["b", "second", [{ key: "h", value: Buffer.from("v") }]], ["c", "third"]);
  await source.fill("dlq.jobs", letter(1));
  await source.fill("retried");
  await source.run("replay dlq.jobs --to retried");
  const file = await source.exported("dlq.jobs");
  await source.run("replay --file - --to retried", file);
  const job = { key: "b", value: "second", headers: [{ key: "h", value: "v" }] };
  expect(
    (await source.exported("retried"))
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line)),
  ).toMatchObject([job, job]);

  const offsets = [{ topic: "jobs", partition: 0, offset: 1 }];
  await source.client.retry(() => writeOffsets(source.client, { groupId: "workers", isShare: true, offsets }));
  await source.run("backup --to queue --topics jobs");
  expect((await target.run("restore --from queue --topics jobs")).stderr).toContain(
    "delivered again: workers (up to 2)",
  );
  expect((await target.run("replay --file - --to jobs", file)).stderr).toContain("does not have that dead letter");

  writeFileSync(
    join(directory, "end.json"),
    JSON.stringify({ partitions: [{ ...offsets[0], offset: 2 }], version: 1 }),
  );
  await source.run("delete-records --offset-json-file end.json");
  const expired = await source.run("replay dlq.jobs --to retried");
  expect(expired).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("offset 1 of jobs-0, and that record has expired"),
  });
});

// The last test, because `clerk` may read the schema of a subject that is not a topic's.
test("a subject that only begins like a topic's name stops neither its mirror nor its restore", async () => {
  await source.register("logs-archive", ORDER);
  await source.fill("logs", [null, "plain"]);
  await source.run("backup --to logs --topics logs");
  expect((await target.run("restore --from logs --topics logs --rename logs=restored")).exitCode).toBe(0);
  const properties = source.propertiesOf("admin");
  await sendCommand(target.client, { action: "create", name: "l", source: { properties }, topics: "logs" });
  await until(async () => (await target.read("logs")) === "plain");
  await sendCommand(target.client, { action: "delete", name: "l", force: true });
});
