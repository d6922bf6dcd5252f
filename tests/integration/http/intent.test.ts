/** A change does what its caller has meant, or is rejected. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { AlterClientQuotas } from "../../../protocol/generated/alter-client-quotas.ts";
import { basic, startHttpCluster, withUsers } from "../../harness/http.ts";

let cluster = null;
const call = async (route, body?) => {
  const response = await cluster.http[0](route, body, basic("admin"));
  await cluster.settled();
  return response;
};
const rejected = (status, text) => ({ status, body: { message: expect.stringContaining(text) } });
const acl = { resourceType: "TOPIC", patternType: "PREFIXED", host: "*", operation: "READ", permission: "ALLOW" };

beforeAll(async () => {
  cluster = await startHttpCluster(1, { ...withUsers([]), "auto.create.topics.enable": "true" });
});
afterAll(() => cluster.stop());

test("ACLs and presets are stored so that they can match", async () => {
  const given = { ...acl, principal: "user:shop ", resourceName: "shop." };
  expect((await call("POST /acls", given)).body.principal).toBe("User:shop");
  expect(await call("POST /acls", { ...given, resourceName: "shop.*" })).toMatchObject(rejected(400, "prefix"));
  const preset = { principal: "user:shop", preset: "consumer" };
  for (const prefix of ["shop.*", " "])
    expect(await call("POST /acls/preset", { ...preset, prefix })).toMatchObject(rejected(400, "prefix"));
  await call("POST /acls/preset", { ...preset, prefix: "shop. " });
  const { items } = (await call("GET /acls")).body;
  expect(new Set(items.map((each) => `${each.principal} ${each.resourceName}`))).toEqual(
    new Set(["shop.", "_schemas:shop.", "_schemas:shop/", "dlq.shop."].map((name) => `User:shop ${name}`)),
  );
});

test("a quota is stored for the user's name, and one that another tool has stored keeps its own", async () => {
  const set = (user, rate) => call("PATCH /quotas", { entity: { user }, values: { producer_byte_rate: rate } });
  const stored = async () =>
    (await call("GET /quotas")).body.items.map(({ entity, values }) => [entity.user, values.producer_byte_rate]);
  const ops = [{ key: "producer_byte_rate", value: 1, remove: false }];
  const entries = [{ entity: [{ entityType: "user", entityName: "User:old" }], ops }];
  await (await cluster.client("admin")).sendToAny(AlterClientQuotas, { entries, validateOnly: false });
  await set("User:shop", 2);
  await set("User:old", 3);
  expect(await stored()).toEqual([
    ["User:old", 3],
    ["shop", 2],
  ]);
  await set("User:old", null);
  expect(await stored()).toEqual([["shop", 2]]);
});

test("a user is created only once, and only knowingly under a name that has rights", async () => {
  const put = (path, mechanism = "SCRAM-SHA-512") => call(`PUT /users/${path}`, { mechanism, password: "secret" });
  expect((await put("bob?create=true")).status).toBe(204);
  expect(await put("bob?create=true&force=true", "SCRAM-SHA-256")).toMatchObject(rejected(409, "exists already"));
  expect(await put("bob%20")).toMatchObject(rejected(400, "whitespace"));
  expect(await put("-?id=")).toMatchObject(rejected(400, "one user name"));
  expect(await put("admin?create=true")).toMatchObject(rejected(409, "force=true"));
  await call("POST /acls", { ...acl, principal: "User:carol", resourceName: "c" });
  expect(await put("carol?create=true")).toMatchObject(rejected(409, "has 1 ACL already"));
  expect((await put("carol?create=true&force=true")).status).toBe(204);
  const { items } = (await call("GET /users")).body;
  expect(items.map(({ name, credentials }) => `${name} ${credentials.length}`)).toEqual(["bob 1", "carol 1"]);
});

test("with topicId, records go to no other topic of that name, and create none", async () => {
  const { id } = (await call("POST /topics", { name: "brief" })).body;
  const produce = () => call(`POST /topics/brief/records?topicId=${id}`, { records: [{ value: "v" }] });
  expect((await produce()).status).toBe(200);
  await call("DELETE /topics/brief");
  expect(await produce()).toMatchObject(rejected(404, "has been deleted."));
  expect((await call("POST /topics", { name: "brief" })).status).toBe(201);
  expect(await produce()).toMatchObject(rejected(404, "another topic"));
  expect((await call("GET /topics/brief")).body.records).toBe(0);
});

test("a setting says what it would inherit, and the cluster's state is no setting", async () => {
  const inherited = async (path, name) =>
    (await call(`GET ${path}/settings?search=${name}`)).body.items.find((each) => each.name === name).inherited;
  await call("POST /topics", { name: "kept", settings: { "retention.ms": "-1" } });
  expect(await inherited("/topics/kept", "retention.ms")).toBe("604800000");
  await call("PATCH /brokers/1/settings?scope=cluster", { "log.retention.ms": "2d" });
  expect(await inherited("/brokers/1", "log.retention.ms")).toBe(null);
  await call("PATCH /brokers/1/settings", { "log.retention.ms": "3d" });
  expect(await inherited("/brokers/1", "log.retention.ms")).toBe("172800000");
  expect(await inherited("/topics/kept", "retention.ms")).toBe("259200000");

  const names = (await call("GET /brokers/1/settings?limit=1000")).body.items.map(({ name }) => name);
  expect(names).toContain("odradek.balancer.mode");
  expect(names.filter((name) => /^odradek\.(trust\.|balancer\.(request|status))/.test(name))).toEqual([]);
});
