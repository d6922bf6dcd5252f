/** Masked views: what a viewer gets, and that no route reveals more. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fetchAt } from "../../../src/services/search/batches.ts";
import { basic, openTail, startHttpCluster, withUsers } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";

const RULES = `apiVersion: odradek/v1
kind: MaskingRule
metadata:
  name: cards
spec:
  topics: orders
  viewers: [Group:support]
  fields:
    - { path: value.card.number, keepLast: 4 }
    - { path: value.card.cvv, remove: true }
    - { path: value.**.email, replace: "[hidden]" }
    - { path: headers.authorization, remove: true }
---
{ apiVersion: odradek/v1, kind: MaskingRule, metadata: { name: keys },
  spec: { topics: "ord.*", fields: [{ path: key, replace: k }] } }`;
/** They differ in length, and end alike. */
const SECRETS = ["7319052864201111", "9850000000000000000000000371111"];
const AVRO = {
  type: "record",
  name: "O",
  fields: [
    { name: "card", type: ["null", { type: "record", name: "C", fields: [{ name: "number", type: "string" }] }] },
  ],
};
const PROTO = 'syntax = "proto3"; message O { C card = 1; message C { string number = 1; } }';
const [admin, sam] = [basic("admin"), basic("sam")];
const directory = temporary("masking").path;
const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required";
writeFileSync(
  join(directory, "admin"),
  `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${plain} username="admin" password="admin-secret";`,
);
writeFileSync(join(directory, "masks.yaml"), RULES);

async function odradek({ nodes }, ...args) {
  const server = ["--bootstrap-server", `127.0.0.1:${nodes[0].listeners.broker[0].port}`, "--command-config", "admin"];
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "../../../src/main.ts"), ...args, ...server], {
    cwd: directory,
    stderr: "pipe",
  });
  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  expect([await child.exited, stderr]).toEqual([0, expect.any(String)]);
  return stdout;
}

async function shopWith(secret) {
  const cluster = await startHttpCluster(1, withUsers(["sam", "nora"]));
  const call = (route, body) => until(async () => (await cluster.http[0](route, body, admin)).status < 300);
  await call("POST /topics", {
    name: "orders",
    partitions: 1,
    replicationFactor: 1,
    settings: { "retention.ms": "-1" },
  });
  await call("POST //subjects/avro/versions", { schema: JSON.stringify(AVRO) });
  await call("POST //subjects/proto/versions", { schemaType: "PROTOBUF", schema: PROTO });
  const record = (value) => ({ key: secret, value, timestamp: 1e12, headers: { Authorization: secret, trace: "t" } });
  const order = { id: 1, card: { number: secret, cvv: secret }, buyer: { email: secret } };
  const send = (body) => call("POST /topics/orders/records", body);
  await send({
    records: [record(JSON.stringify(order)), record(`{"card":{"number":${secret}}}`), record(`{"card":"${secret}`)],
  });
  for (const subject of ["avro", "proto"])
    await send({ valueSchema: { subject }, records: [record({ card: { number: secret } })] });
  for (const principal of ["Group:support", "User:nora"])
    await call("POST /acls/preset", { principal, preset: "viewer" });
  await odradek(cluster, "acls", "--add", "--allow-principal", "User:sam", "--member-of", "support");
  await odradek(cluster, "apply", "-f", "masks.yaml");
  await cluster.settled();
  return cluster;
}

let [shop, twin] = [null, null];
beforeAll(async () => {
  [shop, twin] = await Promise.all(SECRETS.map((secret) => shopWith(secret)));
}, 120_000);
afterAll(async () => {
  await Promise.all([shop?.stop(), twin?.stop()]);
  rmSync(directory, { recursive: true });
});

const CARD = '{"card":{"number":"****1111"}}';
const MASKED = ['{"id":1,"card":{"number":"****1111"},"buyer":{"email":"[hidden]"}}', CARD, null, CARD, CARD];
const PAGE = "GET /topics/orders/records?from=earliest";
const valuesAt = async (http, user) => {
  const { status, body } = await http(PAGE, undefined, user);
  return status === 200 ? body.records.map(({ value }) => value) : status;
};

test("a viewer gets masked JSON, Avro and Protobuf; a reader the originals; anyone else nothing", async () => {
  const { records } = (await shop.http[0](PAGE, undefined, sam)).body;
  expect(records.map(({ value }) => value)).toEqual(MASKED);
  expect(records.map(({ key, headers }) => [key, ...headers.map((header) => header.key)]).slice(1, 3)).toEqual([
    ["k", "trace", "__odradek_masked"],
    [null, "__odradek_withheld"],
  ]);
  expect((await valuesAt(shop.http[0], admin))[0]).toContain(SECRETS[0]);
  expect(await valuesAt(shop.http[0], basic("nora"))).toBe(403);
  const source = { client: await shop.client("sam"), leaderId: 1, topic: "orders", partition: 0 };
  await source.client.metadata(["orders"]);
  await expect(fetchAt(source, 0, false)).rejects.toMatchObject({ error: "TOPIC_AUTHORIZATION_FAILED" });

  const { key, value, headers } = records[0];
  const resent = { records: [{ key, value, headers: headers.map((each) => ({ key: each.key, value: each.value })) }] };
  expect(await shop.http[0]("POST /topics/orders/records", resent, admin)).toMatchObject({
    status: 400,
    text: expect.stringContaining("masked view"),
  });
});

/** Each guess is right in one of the two clusters. */
const QUERIES = [
  "",
  "decode=true",
  "format=base64&truncate=20",
  "valueAs=latin1&keyAs=protobuf",
  "isolation=read_committed&limit=2",
  "text=1111",
  ...SECRETS.flatMap((secret) => [
    ...["text", "key", "value", "exactKey"].map((name) => `${name}=${secret}`),
    `regex=${secret.slice(0, 3)}`,
    `header=Authorization%3D${secret}`,
    ...[`value.card.number == "${secret}"`, `size(value.card.number) == ${secret.length}`].map(
      (each) => `filter=${encodeURIComponent(each)}`,
    ),
  ]),
  ...["int(value.card.number) > 0", "value[value.card.cvv] == 1", "value[key] == 1"].map(
    (each) => `filter=${encodeURIComponent(each)}`,
  ),
];

/** What differs between any two clusters, and the stored sizes, which the manual says that masking does not hide. */
const INCIDENTAL =
  /^(cursor|origin|id|topicId|guid|port|path|ts|.*(Ms|Seconds|PerSecond)|bytes|(size|log|total|usable)Bytes)$/;
/** Their figures are measurements of the running node. */
const MEASURED = /^GET \/(metrics|api\/v1\/(cluster\/(traffic|quorum)|clients|brokers\/\{broker\}\/space))$/;

async function responsesOf(cluster, routes) {
  const { clusterId, httpUrl } = cluster.nodes[0];
  const values = { topic: "orders", name: "orders", subject: "avro", cluster: clusterId, partition: "0" };
  const responses = new Map();
  for (const route of routes) {
    const [method, pattern] = route.split(" ");
    const path = pattern.replace(/\{(\w+)\}|\*/g, (_, name) => values[name] ?? "1");
    const isRead = method === "GET" && /orders\/(records|search)$/.test(path);
    const queries = isRead
      ? QUERIES.map((query) =>
          path.endsWith("records") ? `from=earliest&${query}` : query.replace("decode=true", "direction=backward"),
        )
      : [
          "",
          path.endsWith("acls/check")
            ? "principal=User:sam&operation=READ&resourceType=TOPIC&resourceName=orders"
            : "topic=orders",
        ];
    for (const query of queries) {
      const { status, text } = await cluster.http[0](
        `${method} /${path}?${query}`,
        /^P/.test(method) ? {} : undefined,
        sam,
      );
      for (const secret of SECRETS) {
        const forms = [secret, ...[0, 1, 2].map((skip) => btoa(secret.slice(skip, skip + 12)))];
        expect(
          forms.filter((form) => text.includes(form)),
          `${route} ${query}`,
        ).toEqual([]);
      }
      const lines = text
        .replaceAll(httpUrl, "")
        .replace(/127\.0\.0\.1:\d+/g, "")
        .split("\n")
        .filter((line) => !line.startsWith('{"progress"'));
      const steady = (line) =>
        /^[[{]/.test(line) ? JSON.parse(line, (name, value) => (INCIDENTAL.test(name) ? null : value)) : line;
      responses.set(`${route} ${query}`, [status, ...(MEASURED.test(route) ? [] : lines.map(steady))]);
    }
  }
  return responses;
}

test("no route reveals the secret, or responds differently for another one", async () => {
  const { paths } = (await shop.http[0]("GET //openapi.json", undefined, sam)).body;
  const documented = readFileSync(new URL("../../../docs/generated/http-routes.md", import.meta.url), "utf8");
  const routes = new Set([
    ...Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    ),
    ...Array.from(documented.matchAll(/^\| `(\w+ \S+)` \|/gm), ([, route]) => route),
  ]);
  expect([...routes]).toEqual(
    expect.arrayContaining(["GET /schemas/usage", "GET /topics/{topic}", "GET /api/v1/topics/{topic}/search"]),
  );
  const [ours, theirs] = await Promise.all([shop, twin].map((cluster) => responsesOf(cluster, routes)));
  expect(ours.get("GET /api/v1/topics/{topic}/search text=1111").at(-2).summary.matches).toBe(4);
  const differing = [...ours.keys()].filter((key) => !Bun.deepEquals(ours.get(key), theirs.get(key)));
  expect(differing.map((key) => [key, ours.get(key)])).toEqual(differing.map((key) => [key, theirs.get(key)]));
});

test("REST Proxy's consumer reads nothing for a viewer, even with a group", async () => {
  await odradek(shop, "acls", "--add", "--allow-principal", "User:sam", "--operation", "Read", "--group", "g");
  const headers = { ...sam, "content-type": "application/vnd.kafka.v2+json" };
  const call = (route, body) => shop.http[0](route, body, headers);
  await until(
    async () => (await call("POST //consumers/g", { name: "c", "auto.offset.reset": "earliest" })).status === 200,
  );
  const at = "//consumers/g/instances/c";
  expect((await call(`POST ${at}/assignments`, { partitions: [{ topic: "orders", partition: 0 }] })).status).toBe(403);
  expect((await call(`POST ${at}/subscription`, { topics: ["orders"] })).status).toBe(403);
});

test("a backup keeps the rules, each of three brokers masks, and the audit log says so", async () => {
  await odradek(twin, "backup", "--to", "backup");
  const restored = await startHttpCluster(
    3,
    { ...withUsers(["sam"]), "odradek.audit.enable": "true" },
    [],
    "5L6g3nShT-eMCtK--X86sw",
  );
  try {
    await odradek(restored, "restore", "--from", "backup");
    await restored.settled();
    for (const http of restored.http) {
      expect(await valuesAt(http, sam)).toEqual(MASKED);
      const { text } = await http("GET /topics/orders/search?text=1111", undefined, sam);
      expect([text.match(/\*\*\*\*1111/g).length, text.includes(SECRETS[1])]).toEqual([4, false]);
    }
    const audited = spyOn(restored.nodes[0].services.audit, "noted");
    for (const user of [sam, admin]) await valuesAt(restored.http[0], user);
    const reads = audited.mock.calls.flatMap(([{ category, principal, details }]) =>
      category === "read" ? `${principal} ${details}` : [],
    );
    expect(reads).toEqual(["User:sam masked", "User:admin undefined"]);
    expect(await odradek(restored, "export")).toContain("path: value.**.email");
  } finally {
    await restored.stop();
  }
});

test("only Alter on the cluster changes a rule; a tail is masked, and ends with its rule", async () => {
  await odradek(shop, "acls", "--add", "--allow-principal", "User:nora", "--operation", "AlterConfigs", "--cluster");
  const { writeMaskingRules } = await import("../../../src/services/masking/store.ts");
  const deletion = new Map([["keys", null]]);
  await expect(writeMaskingRules(await shop.client("nora"), deletion)).rejects.toThrow("needs Alter on the cluster");
  await expect(writeMaskingRules(await shop.client("admin"), new Map([["bad", '{"topics":"t"}']]))).rejects.toThrow(
    "fields must be a list",
  );
  const tail = await openTail(shop.nodes[0], "/topics/orders/records?offset=4", sam);
  expect((await tail.next()).data.value).toBe(CARD);
  writeFileSync(join(directory, "keys.yaml"), RULES.split("---")[1]);
  expect(await odradek(shop, "apply", "-f", "keys.yaml", "--prune", "--scope", "mask:cards")).toContain("cards");
  expect(await tail.next()).toMatchObject({ event: "failure", data: { error: "TOPIC_AUTHORIZATION_FAILED" } });
  expect(await valuesAt(shop.http[0], sam)).toBe(403);
});
