/** odradek schemas. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { avro, create, framed, produce, registryAt } from "./support.ts";

const cwd = temporary("schemas").path;
let cluster: Awaited<ReturnType<typeof startHttpCluster>>;
let url: string;
beforeAll(async () => {
  cluster = await startHttpCluster(1);
  url = cluster.nodes[0].httpUrl;
  const files = {
    "one.avsc": avro("Order", "a").schema,
    "two.avsc": avro("Order", "a", "b").schema,
    "breaking.json": avro("Order", { name: "c", type: "int" }).schema,
    "invalid.avsc": '"Order"',
    "place.proto": 'syntax = "proto3"; message Place { int32 zip = 1; }',
    "trip.proto": 'syntax = "proto3"; // a trip\nimport "place.proto"; message Trip { Place to = 1; }',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(cwd, { recursive: true });
  expect(cluster.errors).toEqual([]);
});

const schemas = (line: string, options = {}) =>
  runCommand("schemas", [...line.split(" "), "--url", url], { cwd, ...options });

async function output(line: string, options = {}) {
  const { exitCode, stdout, stderr } = await schemas(line, options);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
  return line.includes("--json") ? JSON.parse(stdout) : stdout;
}

test("register, list, show and diff", async () => {
  expect(await output("check orders-value one.avsc")).toBe(
    "orders-value has no versions, so one.avsc can be its first.\n",
  );
  expect(await output("register orders-value one.avsc")).toBe("one.avsc is version 1 of orders-value, with id 1.\n");
  const stdin = avro("Order", "a", "b").schema;
  expect(await output("register orders-value - --json", { stdin })).toMatchObject({ version: 2, id: 2 });
  expect(await output("list")).toBe("orders-value\n");
  expect(await output("list --prefix x --json")).toEqual([]);
  expect(JSON.parse(await output("show orders-value"))).toEqual(JSON.parse(stdin));
  expect(await output("show --id 1")).toBe(await output("show orders-value 1"));
  expect(await output("diff orders-value")).toBe(`--- orders-value version 1
+++ orders-value version 2
@@ -3,5 +3,6 @@
   "name": "Order",
   "fields": [
     {"name": "a", "type": "int", "default": 0},
+    {"name": "b", "type": "int", "default": 0}
   ]
 }
`);
  expect(await output("diff orders-value --file two.avsc")).toBe("");
  expect((await output("diff orders-value 2 1 --json")).hunks[0].filter(({ change }) => change)).toMatchObject([
    { change: "removed", before: 6 },
  ]);
});

test("an incompatible file exits with 2 and names the field; an invalid one exits with 1", async () => {
  expect(await output("check orders-value one.avsc --against 1")).toBe(
    "one.avsc is compatible with orders-value (BACKWARD).\n",
  );
  const reason = expect.stringContaining("at Order.c, the field was added without a default");
  expect(await schemas("check orders-value breaking.json")).toMatchObject({ exitCode: 2, stdout: reason });
  expect(await schemas("register orders-value breaking.json")).toMatchObject({ exitCode: 2, stderr: reason });
  const { exitCode, stdout } = await schemas("check orders-value breaking.json --json");
  expect([exitCode, JSON.parse(stdout)]).toMatchObject([
    2,
    { compatible: false, level: "BACKWARD", messages: [reason] },
  ]);
  for (const subject of ["orders-value", "new"]) {
    expect(await schemas(`check ${subject} invalid.avsc`)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining("'Order' is not defined"),
    });
  }
});

test("versions and usage show the topics whose records use each version", async () => {
  const client = await cluster.client();
  await create(client, "orders");
  await produce(client, "orders", [[null, framed(2)]]);
  expect(await output("versions orders-value --usage")).toMatch(
    /^VERSION {2}ID {2}FORMAT {2}REGISTERED +RECORDS\n1 +1 +AVRO +20\S+ +-\n2 +2 +AVRO +20\S+ +orders:1\n$/,
  );
  expect(await output("usage orders")).toBe("FIELD  ID  RECORDS  VERSIONS\nvalue  2   1        orders-value:2\n");
  await registryAt(url)("DELETE /subjects/orders-value/versions/1");
  expect(await output("versions orders-value --json")).toMatchObject([{ version: 2 }]);
  expect(await output("versions orders-value --deleted")).toContain("1 (deleted)");
});

test("references, and a subject with a slash and a control character", async () => {
  const subject = "geo/place\u009b";
  await registryAt(url)(`POST /subjects/${encodeURIComponent(subject)}/versions`, avro("P"));
  expect(await output("list --prefix geo/")).not.toContain("\u009b");
  await output("register :.geo:a/b place.proto");
  const reference = "--reference place.proto=:.geo:a/b:1";
  await output(`register trips trip.proto ${reference}`);
  expect(await output(`diff trips --file trip.proto ${reference}`)).toBe("");
  expect(await output(`diff trips --file trip.proto ${reference} --normalize`)).toContain("+  .Place to = 1;");
});

test.each([
  ["show nothing", "Subject 'nothing' not found"],
  ["show", "Give a subject"],
  ["show orders-value first", "A version is a number"],
  ["check orders-value", "Expected SUBJECT FILE"],
  ["check orders-value missing.avsc", "no such file"],
  ["check new breaking.json", "give --type"],
  ["check trips trip.proto --reference place.proto", "NAME=SUBJECT:VERSION"],
  ["diff trips", "only one version"],
  ["diff trips --file trip.proto", "needs a reference"],
])("%s fails with one sentence", async (line, message) => {
  const { exitCode, stdout, stderr } = await schemas(line);
  expect([exitCode, stdout, stderr]).toEqual([1, "", expect.stringMatching(/^Error: [^\n]+\n$/)]);
  expect(stderr).toContain(message);
});

test("a profile names the registry, and one that does not is an error", async () => {
  const directory = join(cwd, "odradek", "profiles");
  mkdirSync(directory, { recursive: true });
  const list = (properties) => {
    writeFileSync(join(directory, "p.properties"), `bootstrap.servers=localhost:1\n${properties}`);
    return runCommand("schemas", ["list"], { cwd, env: { XDG_CONFIG_HOME: cwd, ODRADEK_PROFILE: "p" } });
  };
  expect((await list(`schema.registry.url=${url}`)).stdout).toContain("trips\n");
  expect(await list("")).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("but not its registry") });
});

test("compatibility reads and sets a level, and refuses a misspelled subject or level", async () => {
  await output("register level-value one.avsc");
  expect(await output("compatibility level-value")).toBe("BACKWARD\n");
  expect(await output("compatibility level-value none")).toBe(
    "The level of level-value is now NONE. It was BACKWARD.\n",
  );
  expect(await output("compatibility level-value --json")).toEqual({ subject: "level-value", level: "NONE" });
  expect(await output("compatibility --global")).toBe("BACKWARD\n");
  expect(await output("compatibility later-value FULL --new --json")).toMatchObject({ level: "FULL" });
  for (const [line, problem] of [
    ["compatibility levle-value NONE", "has no subject levle-value"],
    ["compatibility level-value NO", "A level is one of"],
    ["compatibility", "either a SUBJECT or --global"],
    ["compatibility --global level-value NONE", "either a SUBJECT or --global"],
  ]) {
    expect(await schemas(line)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(problem) });
  }
});
