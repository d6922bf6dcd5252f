/** The routes behind the console's daily pages, on two nodes, so that each also reaches the other broker. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { ListGroups } from "../../../protocol/generated/list-groups.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { basic, startHttpCluster, withUsers } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

let cluster = null;
const as =
  (user, node = 0) =>
  (route, body?) =>
    cluster.http[node](route, body, basic(user));
const [call, other, alice] = [as("admin"), as("admin", 1), as("alice")];
const items = async (route, caller = call) => (await caller(route)).body.items;
const change = async (route, body?) => {
  const response = await call(route, body);
  await cluster.settled();
  return response;
};
const acl = (resourceType, resourceName, more = {}) => ({
  resourceType,
  resourceName,
  patternType: "LITERAL",
  principal: "User:alice",
  host: "*",
  operation: "READ",
  permission: "ALLOW",
  ...more,
});

/** Two partitions, one on each broker, each with `count` records a second apart. */
async function fill(name, count, settings = {}) {
  await change("POST /topics", { name, partitions: 2, settings });
  const start = Date.now() - 1e6;
  const records = Array.from({ length: 2 * count }, (_, index) => ({
    partition: index % 2,
    key: "k",
    value: "x".repeat(100),
    timestamp: start + 1000 * (index >> 1),
  }));
  await until(async () => (await items(`GET /topics/${name}/partitions`)).every(({ endOffset }) => endOffset === 0));
  expect((await call(`POST /topics/${name}/records`, { records })).status).toBe(200);
  return start;
}

beforeAll(async () => {
  cluster = await startHttpCluster(2, {
    ...withUsers(["alice"]),
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
    "listener.name.client.scram-sha-512.sasl.jaas.config":
      "org.apache.kafka.common.security.scram.ScramLoginModule required;",
  });
});
afterAll(async () => {
  await cluster.stop();
  expect(cluster.errors).toEqual([]);
});

test("topics have a size, rates and groups, are sorted by them, and show a user only what it may see", async () => {
  await fill("sorted-a", 1);
  await fill("sorted-c", 5);
  const client = await cluster.client("admin");
  for (const id of ["seen", "hidden"]) await alterOffsets(client, id, [{ topic: "sorted-c", partition: 0, offset: 2 }]);
  await fill("sorted-b", 50);
  for (const { monitor, services } of cluster.nodes) await monitor.sampleRates(services.clock.ticksMs() - 5000);
  const { body } = await other("GET /topics/sorted-b");
  const names = async (query) =>
    (await items(`GET /topics?search=sorted&${query}`)).map(({ name }) => name.at(-1)).join("");
  for (const key of ["sizeBytes", "records"]) expect(await names(`sort=${key}&order=desc`)).toBe("bca");
  expect(await names("sort=sizeBytes&offset=1&limit=1")).toBe("c");
  expect(body.sizeBytes).toBeWithin(100 * 100, 100 * 130);
  expect(body.recordsInPerSecond).toBeWithin(0.1, 100);
  expect(body.bytesInPerSecond / body.recordsInPerSecond).toBeWithin(100, 130);

  await until(async () => {
    for (const { monitor } of cluster.nodes) await monitor.sampleLag(Date.now());
    return (await items("GET /topics/sorted-c/groups")).length === 2;
  });
  expect(await names("sort=groups&order=desc")).toBe("cab");
  // As after a restart.
  Object.defineProperty(cluster.nodes[0].monitor, "hasRates", { get: () => false, set: () => {} });
  expect((await other("GET /topics/sorted-b")).body).toMatchObject({ recordsInPerSecond: null, records: 100 });
  Object.defineProperty(cluster.nodes[0].monitor, "hasRates", { value: true, writable: true });
  for (const { monitor } of cluster.nodes) monitor.lags = null;
  expect((await other("GET /topics/sorted-c")).body.groups).toBeOneOf([null, 2]);
  for (const { monitor } of cluster.nodes) await monitor.sampleLag(Date.now());
  for (const each of [acl("TOPIC", "sorted-c"), acl("GROUP", "seen")]) await change("POST /acls", each);
  expect(await items("GET /topics", alice)).toMatchObject([
    { groups: 1, records: 10, sizeBytes: null, bytesInPerSecond: null },
  ]);
  // Partition 1 has no offset, and is in no total.
  expect(await items("GET /topics/sorted-c/groups", alice)).toMatchObject([{ id: "seen", lag: 3 }]);
});

test("a group without members, such as a nightly job, is not stalled", async () => {
  await fill("stuck", 5);
  const client = await cluster.client("admin");
  const commit = (offset) =>
    alterOffsets(
      client,
      "stuck",
      [0, 1].map((partition) => ({ topic: "stuck", partition, offset })),
    );
  await commit(3);
  for (const { monitor } of cluster.nodes)
    for (const aheadMs of [0, 3_600_000]) await monitor.sampleLag(Date.now() + aheadMs);
  for (const caller of [call, other]) {
    expect((await caller("GET /groups/stuck")).body).toMatchObject({ lag: 4, stall: null });
    expect(await items("GET /cluster/stalled-groups", caller)).toEqual([]);
  }
});

test("a topic's groups have the lag of this moment, and a stall only while they are at its offset", async () => {
  await fill("followed", 5);
  const client = await cluster.client("admin");
  const commit = (offset) => alterOffsets(client, "follower", [{ topic: "followed", partition: 0, offset }]);
  await commit(1);
  for (const { monitor } of cluster.nodes) await monitor.sampleLag(Date.now());
  const stall = { topic: "followed", partition: 0, offset: 1, sinceMs: 7, count: 1 };
  const overview = { stalls: new Map([["follower", { group: "follower", ...stall }]]) };
  using stubs = new DisposableStack();
  for (const { services } of cluster.nodes)
    stubs.use(spyOn(services.status, "applications").mockResolvedValue(overview));
  const shown = async () => [
    ...(await items("GET /topics/followed/groups")),
    ...(await items("GET /groups?search=follower")),
    (await call("GET /groups/follower")).body,
  ];
  expect(await shown()).toMatchObject(Array(3).fill({ lag: 4, stall }));
  await commit(3);
  expect(await shown()).toMatchObject(Array(3).fill({ lag: 2, stall: null }));
  await call("DELETE /groups/follower");
  expect(await items("GET /topics/followed/groups")).toEqual([]);
});

test("settings take durations and sizes, and list their choices", async () => {
  await change("POST /topics", { name: "typed", settings: { "retention.ms": "2d" } });
  await change("PATCH /topics/typed/settings", { "retention.bytes": "10 GB" });
  const settings = Object.fromEntries((await items("GET /topics/typed/settings")).map((each) => [each.name, each]));
  expect(settings).toMatchObject({
    "retention.ms": { value: "172800000", unit: "ms" },
    "retention.bytes": { value: "10000000000", unit: "bytes" },
    "cleanup.policy": { choices: ["compact", "delete"], isList: true },
    preallocate: { choices: ["true", "false"], unit: null },
  });
  expect((await call("PATCH /topics/typed/settings", { "retention.ms": "soon" })).body).toEqual({
    error: "INVALID_CONFIG",
    message: expect.stringContaining("a duration"),
  });
});

test("a broker's settings are read and changed through another broker, without its secrets", async () => {
  const retention = async (id) => (await items(`GET /brokers/${id}/settings?search=log.retention.ms`))[0];
  await change("PATCH /brokers/2/settings", { "log.retention.ms": "3d" });
  await change("PATCH /brokers/2/settings?scope=cluster", { "log.retention.ms": "4d" });
  await until(async () => (await retention(1)).source === "cluster");
  expect(await retention(1)).toMatchObject({ value: "345600000", isClusterWide: true });
  expect(await retention(2)).toMatchObject({ value: "259200000", source: "broker" });
  const all = await call("GET /brokers/2/settings?limit=1000");
  expect(all.text).toContain('"odradek.http.listener"');
  expect(all.text).not.toContain("admin-secret");
  expect((await call("PATCH /brokers/2/settings", { "node.id": "7" })).body.message).toContain("dynamically");
  for (const id of ["3", "01", "x"]) expect((await call(`GET /brokers/${id}/settings`)).status).toBe(404);
});

test("a purge deletes up to an offset, a time or the end, on both brokers", async () => {
  const start = await fill("purged", 10);
  const purge = (body) => call("POST /topics/purged/purge", body);
  const starts = async () => (await items("GET /topics/purged/partitions")).map(({ startOffset }) => startOffset);
  expect((await purge({ dryRun: true })).body).toMatchObject({
    applied: false,
    partitions: [{ records: 10 }, { records: 10 }],
  });
  for (const bad of [{ beforeOffset: 1 }, { partition: 0, beforeOffset: 11 }, { partition: null }])
    expect((await purge(bad)).status).toBe(400);
  expect(await starts()).toEqual([0, 0]);
  await purge({ partition: 1, beforeOffset: 5 });
  expect(await starts()).toEqual([0, 5]);
  expect((await purge({ beforeTimestamp: start + 3000 })).body.partitions).toMatchObject([
    { records: 3 },
    { records: 0 },
  ]);
  expect(await starts()).toEqual([3, 5]);
  await purge({});
  expect(await starts()).toEqual([10, 10]);
  await fill("compacted", 1, { "cleanup.policy": "compact" });
  expect((await call("POST /topics/compacted/purge", {})).body.message).toContain("cleanup.policy");
});

test("a SCRAM user can log in from its creation to its deletion", async () => {
  const logsIn = async (password) =>
    (await cluster.http[1]("GET /session", undefined, basic("a@b", password))).status === 200;
  for (const mechanism of ["SCRAM-SHA-256", "SCRAM-SHA-512"])
    await change("PUT /users/a%40b", { mechanism, password: "one" });
  expect(await items("GET /users")).toMatchObject([{ name: "a@b", credentials: [{ iterations: 4096 }, {}] }]);
  expect(await logsIn("one")).toBe(true);
  await change("PUT /users/a%40b", { mechanism: "SCRAM-SHA-512", password: "two" });
  expect([await logsIn("one"), await logsIn("two")]).toEqual([false, true]);
  await change("DELETE /users/a%40b");
  expect([await logsIn("two"), await items("GET /users")]).toEqual([false, []]);
  expect((await call("DELETE /users/a%40b")).status).toBe(404);
});

test("quotas are set, listed and removed", async () => {
  const entity = { user: "bob", clientId: null };
  await change("PATCH /quotas", { entity, values: { producer_byte_rate: 1000, request_percentage: 2.5 } });
  const values = { producer_byte_rate: null };
  expect(await call("PATCH /quotas", { entity, values, expected: values })).toMatchObject({
    status: 409,
    body: { message: expect.stringContaining("producer_byte_rate is 1000 now") },
  });
  await change("PATCH /quotas", { entity, values, expected: { producer_byte_rate: 1000 } });
  expect(await items("GET /quotas", other)).toEqual([{ entity, values: { request_percentage: 2.5 } }]);
  for (const values of [{ speed: 1 }, { producer_byte_rate: -1 }, {}])
    expect((await call("PATCH /quotas", { entity, values })).status).toBe(400);
});

test("a client is listed once for both brokers, with its software and rates, until it disconnects", async () => {
  const client = await cluster.client("alice");
  for (const nodeId of [1, 2]) await client.send(nodeId, ListGroups, { statesFilter: [], typesFilter: [] });
  for (const { monitor, services } of cluster.nodes) await monitor.sampleRates(services.clock.ticksMs() - 5000);
  const [listed, ...others] = await items("GET /clients?search=alice");
  expect(others).toEqual([]);
  expect(listed).toMatchObject({
    principal: "User:alice",
    host: "127.0.0.1",
    software: expect.stringMatching(/^odradek \S+$/),
  });
  expect(listed.brokers.toSorted()).toEqual([1, 2]);
  expect(Math.min(listed.requestsPerSecond, listed.bytesInPerSecond, listed.bytesOutPerSecond)).toBeGreaterThan(0);
  expect(await items("GET /clients?search=alice&broker=2")).toMatchObject([{ brokers: [2] }]);
  client.close();
  await until(async () => (await items("GET /clients?search=alice")).length === 0);
});

test("an access check names the ACL that decides", async () => {
  const allow = acl("TOPIC", "pay", { patternType: "PREFIXED" });
  const deny = acl("TOPIC", "payroll", { principal: "User:*", permission: "DENY", host: "10.0.0.1" });
  for (const each of [allow, deny]) await change("POST /acls", each);
  const check = async (more) => {
    const question = {
      principal: "User:alice",
      operation: "READ",
      resourceType: "TOPIC",
      resourceName: "payroll",
      ...more,
    };
    return (await call(`GET /acls/check?${new URLSearchParams(question)}`)).body;
  };
  expect(await check({})).toEqual({ allowed: true, reason: "acl", acl: allow });
  expect(await check({ operation: "DESCRIBE" })).toEqual({ allowed: true, reason: "acl", acl: allow });
  expect(await check({ host: "10.0.0.1" })).toEqual({ allowed: false, reason: "acl", acl: deny });
  expect(await check({ operation: "WRITE" })).toEqual({ allowed: false, reason: "no-matching-acl", acl: null });
  expect(await check({ resourceName: "other" })).toEqual({ allowed: false, reason: "no-acl", acl: null });
  expect(await check({ principal: "User:admin" })).toEqual({ allowed: true, reason: "super-user", acl: null });
  for (const bad of [{ principal: "alice" }, { host: "laptop" }])
    expect((await check(bad)).error).toBe("INVALID_REQUEST");
});
