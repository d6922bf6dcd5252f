/** A planted secret stays hidden where a record is quoted or copied, and when its schema changes. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { globSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parsePauseCause } from "../../../protocol/own/pause-mark.ts";
import { committedOffsets } from "../../../src/client/admin/groups.ts";
import { startTestWorker } from "../../../src/connect/testing/test-worker.ts";
import { Kafka, logLevel } from "../../../src/lib/client.ts";
import { checkMasking } from "../../../src/services/doctor/client-checks.ts";
import { lineOf } from "../../../src/services/doctor/finding.ts";
import { readMaskingRules, writeMaskingRules } from "../../../src/services/masking/store.ts";
import { basic, startHttpCluster, withUsers } from "../../harness/http.ts";
import { root, temporary } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";
import { until } from "../../harness/wait.ts";
import { startMockWorker } from "./connect-worker.ts";

const SECRET = "7319052864201111";
const restApi = startMockWorker();
let [cluster, client, internal] = [null, null, ""];
const call = (route, body?, user = "admin") => cluster.http[0](route, body, basic(user));
const change = (route, body) => until(async () => (await call(route, body)).status < 300);
const create = (name) => change("POST /topics", { name, partitions: 1, replicationFactor: 1 });
const hiding = (topics, path) => ({ topics, viewers: ["User:sam"], fields: [{ path, remove: true }] });
const setRule = (name, spec) => writeMaskingRules(client, new Map([[name, JSON.stringify(spec)]]));
const findingsWith = async (text) =>
  (await checkMasking(client, true)).map(lineOf).filter(({ message }) => message.includes(text));

const odradek = (words, options = {}) =>
  run([process.execPath, join(root, "src/main.ts"), ...words, "--bootstrap-server", internal], options);

function apply(kind, spec, ...more) {
  const apiVersion = kind === "MaskingRule" ? "odradek/v1" : "kafka.strimzi.io/v1";
  const input = JSON.stringify({ apiVersion, kind, metadata: { name: "tried" }, spec });
  return odradek(["apply", "-f", "-", "--dry-run", ...more], { input });
}

/** The values that the viewer gets. No page, search or access check has the secret, although the topic does. */
async function viewOf(topic) {
  const [page, search] = [
    `GET /topics/${topic}/records?from=earliest&decode=true`,
    `GET /topics/${topic}/search?text=${SECRET}`,
  ];
  await until(async () => (await call(page)).text.includes(SECRET));
  const check = `GET /acls/check?principal=User:sam&operation=READ&resourceType=TOPIC&resourceName=${topic}`;
  const responses = [await call(page, undefined, "sam"), await call(search, undefined, "sam"), await call(check)];
  for (const { status, text } of responses) expect([status, text]).toEqual([200, expect.not.stringContaining(SECRET)]);
  expect(responses[1].text).toContain('"matches":0');
  return responses[0].body.records.map(({ value }) => value);
}

beforeAll(async () => {
  cluster = await startHttpCluster(1, {
    ...withUsers(["sam", "nora", "rita", "tom"]),
    "odradek.connect.urls": restApi.url,
  });
  client = await cluster.client("admin");
  internal = `127.0.0.1:${cluster.nodes[0].listeners.broker[1].port}`;
  for (const user of ["sam", "nora", "rita"])
    await change("POST /acls/preset", { principal: `User:${user}`, preset: "viewer" });
  await change("POST /acls/preset", { principal: "User:rita", preset: "consumer", prefix: "orders" });
  await create("orders");
  await change("POST /topics/orders/records", { records: [{ value: `{"id":1,"card":{"cvv":"${SECRET}"}}` }] });
  await setRule("orders", hiding("orders", "value.card.cvv"));
  // It gives a view of the copies, and does not know their secret.
  await setRule("everything", hiding(".*", "key"));
}, 120_000);
afterAll(() => Promise.all([cluster.stop(), restApi.stop()]));

const MASKED = '{"id":1,"card":{}}';

test("a sink whose endpoint quotes its input: the error needs Read, and the dead letter is masked", async () => {
  using endpoint = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => new Response(await request.text(), { status: 400 }),
  });
  const worker = await startTestWorker({
    brokers: [internal],
    properties: { "value.converter.schemas.enable": "false" },
  });
  await using _ = { [Symbol.asyncDispose]: worker.close };
  const config = {
    "connector.class": "io.confluent.connect.http.HttpSinkConnector",
    topics: "orders",
    "http.api.url": endpoint.url.href,
    "request.body.format": "json",
  };
  const failing = await worker.run("failing", config);
  const trace = await failing.until(() => failing.progress().warning);
  // A viewer may read the offsets of a group.
  const markOf = async () => (await committedOffsets(client, "connect-failing"))[0]?.metadata;
  const { cause } = await until(async () => parsePauseCause((await markOf()) ?? ""));
  expect([trace.includes(SECRET), cause.includes(SECRET), cause.includes("status 400")]).toEqual([true, false, true]);
  const tables = [{ table: "t", topic: "orders", state: "incomplete", reason: trace, remedy: trace }];
  for (const [type, settings, readers] of [
    ["sink", config, ["admin", "rita"]],
    ["sink", { "topics.regex": "ord.*" }, ["admin", "rita"]],
    ["sink", { topics: "orders, other" }, ["admin"]],
    ["source", { "topic.prefix": "orders" }, ["admin", "rita"]],
    ["source", { "topic.prefix": "orders", transforms: "route" }, ["admin"]],
  ]) {
    restApi.add("failing", settings, type);
    restApi.setTask("failing", { state: "FAILED", trace, warning: trace, tables });
    for (const user of ["admin", "rita", "sam"]) {
      const { body, text } = await call("GET /connectors", undefined, user);
      expect([body.connectors[0].state, text.includes(SECRET)], user).toEqual(["FAILED", readers.includes(user)]);
    }
  }
  await create("rejected");
  const tolerant = { "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "rejected" };
  await worker.run("tolerant", { ...config, ...tolerant, "errors.deadletterqueue.context.headers.enable": "true" });
  expect(await viewOf("rejected")).toEqual([MASKED]);

  restApi.add("failing", { ...config, ...tolerant });
  const warning = "its viewers see them without masking rule orders";
  expect((await call("GET /connectors")).text).toContain(warning);
  const declared = { class: "example.FileSink", config: { topics: "orders", ...tolerant } };
  restApi.connectors.clear();
  restApi.override = () =>
    Response.json(restApi.requests.at(-1).line.includes("validate") ? { error_count: 0, configs: [] } : {});
  expect((await apply("KafkaConnector", declared, "--connect-url", restApi.url)).stderr).toContain(warning);
});

test("a consumer's retry topic and dead letters keep the mask, and doctor names who can read around it", async () => {
  const consumer = new Kafka({ brokers: [internal], logLevel: logLevel.NOTHING }).consumer({
    groupId: "billing",
    maxWaitTimeInMs: 100,
  });
  await using _ = { [Symbol.asyncDispose]: () => consumer.disconnect() };
  await consumer.connect();
  await consumer.subscribe({ topics: ["orders"], fromBeginning: true });
  await consumer.run({
    retryTopics: { delays: [1], deadLetterTopic: "billing.dead" },
    eachMessage: ({ message }) => Promise.reject(new Error(`Cannot bill ${message.value}`)),
  });
  for (const topic of ["billing.orders.retry-0", "billing.dead"]) expect(await viewOf(topic)).toEqual([MASKED]);
  expect(await findingsWith("copies")).toEqual([]);
  await change("POST /acls/preset", { principal: "Group:billing", preset: "consumer", prefix: "billing." });
  expect(await findingsWith("not the originals: Group:billing.")).toMatchObject(
    ["billing.orders.retry-0", "billing.dead"].map((topic) => ({
      code: "masking-copy",
      message: expect.stringContaining(topic),
    })),
  );
});

test("doctor names the readers of a share group's dead letters, once they hold a record's content", async () => {
  await create("dlq.jobs");
  await change("POST /acls/preset", { principal: "Group:jobs", preset: "consumer", prefix: "dlq." });
  const headers = [{ key: "__dlq.errors.topic", value: "orders" }];
  for (const [value, count] of [
    [null, 0],
    [SECRET, 1],
  ]) {
    await change("POST /topics/dlq.jobs/records", { records: [{ value, headers }] });
    expect(await findingsWith("Group:jobs")).toHaveLength(count);
  }
});

test("restore warns of a topic that loses its rule, and adds the rules before the records", async () => {
  const { path, remove } = temporary("masked-backup");
  using _ = { [Symbol.dispose]: remove };
  await create("cards");
  await change("POST /topics/cards/records", { records: [{ value: `{"cvv":"${SECRET}"}` }] });
  await setRule("cards", hiding("cards", "value.cvv"));
  expect(await odradek(["backup", "--to", path, "--topics", "cards"])).toMatchObject({ exitCode: 0 });
  const restore = (...more) => odradek(["restore", "--from", path, ...more]);
  const partly = async (...more) => (await restore("--topics", "cards", "--dry-run", ...more)).stderr;
  expect(await partly("--rename", "cards=cards-before")).toMatch(/rules do not cover it: cards-before/);
  await change("DELETE /topics/cards", undefined);
  await writeMaskingRules(client, new Map([["cards", null]]));
  expect(await partly()).toContain("rules do not cover it: cards.");

  const [segment] = globSync(join(path, "data/*/*.cards-0.*"));
  writeFileSync(segment, Buffer.alloc(statSync(segment).size));
  expect(await restore()).toMatchObject({ exitCode: 1, stderr: expect.not.stringContaining("masking") });
  await until(async () => (await readMaskingRules(client)).has("cards"));
});

test("iceberg warns that its copies are not masked", async () => {
  const { path, remove } = temporary("masked-lake");
  using _ = { [Symbol.dispose]: remove };
  const flags = ["--topics-regex", "ord.*", "--dead-letter-topic", "unfit", "--warehouse", path];
  // The invalid address ends the command.
  expect((await odradek(["iceberg", ...flags, "--listen", "nowhere"])).stderr).toContain(
    "the tables or the topic unfit sees these masked topics in full: orders.",
  );
});

test("an id of two contexts gets the schema of the topic's subject, or is withheld", async () => {
  const register = (path, field) =>
    change(`POST /${path}/versions`, {
      schemaType: "PROTOBUF",
      schema: `syntax = "proto3"; message M { string ${field} = 1; }`,
    });
  await register("/subjects/clicks-value", "referrer");
  await register("/contexts/.crm/subjects/customers-value", "email");
  await setRule("customers", hiding("customers|unregistered", "value.email"));
  for (const topic of ["customers", "unregistered"]) {
    await create(topic);
    await change(`POST /topics/${topic}/records`, {
      format: "base64",
      records: [{ value: btoa(`\0\0\0\0\x01\0\x0a\x10${SECRET}`) }],
    });
  }
  expect([await viewOf("customers"), await viewOf("unregistered")]).toEqual([["{}"], [null]]);
  for (const route of ["records?from=earliest&decode=true", "search"]) {
    expect((await call(`GET /topics/customers/${route}`)).text).toContain("email");
    expect((await call(`GET /topics/unregistered/${route}`)).text).not.toContain("referrer");
  }
  expect(await findingsWith("rule customers")).toEqual([]);
  await register("/subjects/customers-value", "referrer");
  expect(await viewOf("customers")).toEqual([null]);
});

test("doctor reports a field that a new schema renames, and a list of what to show hides it", async () => {
  const register = (...fields) =>
    change("POST //subjects/people-value/versions", {
      schema: JSON.stringify({ type: "record", name: "P", fields: [{ name: "id", type: "int" }, ...fields] }),
    });
  const send = (value) => change("POST /topics/people/records", { valueSchema: {}, records: [{ value }] });
  await create("people");
  await register({ name: "email", type: "string" });
  await setRule("people", hiding("people", "value.email"));
  expect(await findingsWith("rule people")).toEqual([]);
  await send({ id: 1, email: SECRET });
  await register(
    { name: "contact", aliases: ["email"], type: "string" },
    { name: "more", type: { type: "map", values: "string" }, default: {} },
  );
  expect(await findingsWith("viewers see the new value.contact")).toMatchObject([{ status: "problem" }]);
  await send({ id: 2, contact: SECRET, more: { [SECRET]: SECRET } });
  await setRule("people", { topics: "people", show: ["value.id"] });
  expect([await viewOf("people"), await findingsWith("rule people")]).toEqual([['{"id":1}', '{"id":2}'], []]);
});

test("apply refuses a sure mistake, and warns of what matches nothing", async () => {
  expect(await apply("MaskingRule", hiding("orders, payments", "value.card.cvv, value.phone"))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/several paths.*\n.*orders\|payments/),
  });
  expect((await apply("MaskingRule", hiding("orders|paymnets", "value.card.id"))).stderr).toMatch(
    /paymnets matches no topic.*\n.*whose viewers see value.id/,
  );
});

test("a user who may not read a topic gets no sample of it, and is told that rules were not checked", async () => {
  const viewBy = async (asker) =>
    (
      await call(
        "GET /acls/check?principal=User:sam&operation=READ&resourceType=TOPIC&resourceName=orders",
        undefined,
        asker,
      )
    ).body.maskedView;
  for (const asker of ["rita", "sam"]) expect((await viewBy(asker)).sample.value).toBe(MASKED);
  expect(await viewBy("nora")).toEqual({ sample: null, note: expect.stringContaining("you may not read") });
  expect(await checkMasking(await cluster.client("nora"), true)).toContainEqual({
    code: "masking",
    message: expect.stringContaining("the records of orders"),
  });
});

test("a topic's ACLs and rules are listed only with the rights that show them elsewhere", async () => {
  const { acls, maskingRules } = (await call("GET /topics/orders/access", undefined, "nora")).body;
  expect(new Set(acls.map(({ resourceName }) => resourceName))).toEqual(new Set(["*", "orders"]));
  expect(maskingRules.map(({ name }) => name)).toEqual(["everything", "orders"]);
  await change("POST /acls/preset", { principal: "User:tom", preset: "viewer", prefix: "orders" });
  const { body } = await call("GET /topics/orders/access", undefined, "tom");
  expect(body).toEqual({ isMasked: true, acls: null, maskingRules: null });
});
