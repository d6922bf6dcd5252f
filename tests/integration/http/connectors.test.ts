/** The gateway's routes for Kafka Connect. */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { parseStatic } from "../../../src/broker/config/static.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { connectors } from "../../../src/services/http/resources/connectors.ts";
import { httpSettings } from "../../../src/services/http/settings.ts";
import { basic, startHttpCluster, withUsers } from "../../harness/http.ts";
import { reservePort } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";
import { startMockWorker } from "./connect-worker.ts";

const worker = startMockWorker();
let cluster = null;
const call = (route, body, user = "admin") => cluster.http[0](route, body, basic(user));

beforeAll(async () => {
  cluster = await startHttpCluster(1, {
    ...withUsers(["viewer", "nobody"]),
    // The first worker is down.
    "odradek.connect.urls": `http://127.0.0.1:${await reservePort()}, ${worker.url}/`,
    "odradek.connect.user.info": "console:hunter2",
  });
  const acl = { resourceType: "CLUSTER", resourceName: "kafka-cluster", patternType: "LITERAL", host: "*" };
  await call("POST /acls", { ...acl, principal: "User:viewer", operation: "DESCRIBE", permission: "ALLOW" });
  await until(async () => (await call("GET /acls", undefined, "viewer")).status === 200);
});
afterAll(() => Promise.all([cluster.stop(), worker.stop()]));
beforeEach(() => {
  worker.connectors.clear();
  worker.requests.length = 0;
  worker.override = null;
});

test("changes go to a worker that is up, with the configured credentials and not the caller's", async () => {
  const body = { name: "a/b?", config: { "connector.class": "FileSink" }, properties: "topics = orders" };
  expect(await call("POST /connectors", body)).toMatchObject({ status: 201, body: { name: "a/b?" } });
  expect(worker.connectors.get("a/b?").info.config).toEqual({ "connector.class": "FileSink", topics: "orders" });
  for (const action of ["pause", "resume", "restart?onlyFailed=true"]) {
    expect((await call(`POST /connectors/a%2Fb%3F/${action}`)).status).toBe(204);
  }
  const lines = [
    "POST /connectors",
    "PUT /connectors/a%2Fb%3F/pause",
    "PUT /connectors/a%2Fb%3F/resume",
    "POST /connectors/a%2Fb%3F/restart?includeTasks=true&onlyFailed=true",
  ];
  expect(worker.requests).toEqual(lines.map((line) => ({ line, user: `Basic ${btoa("console:hunter2")}` })));
  expect(await call("POST /connectors", body)).toMatchObject({ status: 409, text: expect.stringContaining("exists") });
  expect((await call("POST /connectors/none/pause")).status).toBe(404);
});

test("the list has state, lag and last error, and no config", async () => {
  await call("POST /topics", { name: "orders" });
  await until(async () => (await call("GET /topics/orders")).status === 200);
  await call("POST /topics/orders/records", { records: [{ value: "1" }, { value: "2" }, { value: "3" }] });
  const client = await cluster.client("admin");
  await alterOffsets(client, "connect-sink", [{ topic: "orders", partition: 0, offset: 1 }]);
  worker.add("sink", { "connector.class": "FileSink", password: "hunter3" });
  const commits = { "iceberg-commit-ms orders db.orders": 1000, "iceberg-commit-ms new db.new": 0 };
  worker.setTask("sink", { state: "FAILED", trace: "Disk full", metrics: commits });
  worker.add("source", {}, "source");
  const metrics = { MilliSecondsBehindSource: 2500 };
  worker.setTask("source", {
    state: "RUNNING",
    last_error: "Retrying",
    warning: "Slot is large",
    stalled_since: 7,
    tables: [{ table: "public.t", topic: "p.public.t", state: "snapshotting", reason: "requested", remedy: null }],
    metrics,
  });
  const { body, text } = await call("GET /connectors");
  expect(body.connectors).toMatchObject([
    { name: "sink", className: "FileSink", state: "FAILED", error: "Disk full", lag: 2, group: "connect-sink" },
    {
      name: "source",
      state: "RUNNING",
      error: "Retrying",
      lagSeconds: 2.5,
      tasks: [
        { warning: "Slot is large", stalledSinceMs: 7, dropped: 0, tables: [{ table: "public.t", remedy: null }] },
      ],
    },
  ]);
  expect(body.connectors[0].tables).toMatchObject([
    { topic: "orders", table: "db.orders", lastCommitMs: 1000, lag: 2 },
    { topic: "new", table: "db.new", lastCommitMs: null, lag: null },
  ]);
  expect(text).not.toContain("hunter");
  // The lag needs Describe on the group, and a table Describe on its topic.
  expect((await call("GET /connectors", undefined, "viewer")).body.connectors[0]).toMatchObject({
    lag: null,
    tables: [],
  });
});

test("a sink whose first uncommitted records are deleted is behind by at least the age of the next", async () => {
  await call("POST /topics", { name: "purged" });
  await until(async () => (await call("GET /topics/purged")).status === 200);
  const record = { value: "1", timestamp: Date.now() - 60_000 };
  await call("POST /topics/purged/records", { records: [record, record, record] });
  await alterOffsets(await cluster.client("admin"), "connect-late", [{ topic: "purged", partition: 0, offset: 1 }]);
  worker.add("late", { "connector.class": "FileSink" });
  worker.setTask("late", { state: "RUNNING", metrics: { "iceberg-commit-ms purged db.purged": 1000 } });
  const flags = async () => {
    const [sink] = (await call("GET /connectors")).body.connectors;
    return [sink.isMinimumAge, sink.tables[0].isMinimumAge];
  };
  expect(await flags()).toEqual([undefined, undefined]);
  await call("POST /topics/purged/purge", { partition: 0, beforeOffset: 2 });
  expect(await flags()).toEqual([true, true]);
});

test("the passwords that a Java worker shows stay out of its traces", async () => {
  const url = "jdbc:postgresql://db/shop?password=hunter4";
  worker.add("java", { "connection.password": "hunter3", url, unset: null }, "source");
  worker.setTask("java", {
    state: "FAILED",
    trace: `No driver for ${url} with hunter3 or hunter4 at http://u:hunter5@h`,
  });
  const { body, text } = await call("GET /connectors");
  expect(body.connectors[0].error).toBe("No driver for [hidden] with [hidden] or [hidden] at http://u:[hidden]@h");
  expect(text).not.toContain("hunter");
});

test("reading needs Describe on the cluster, and a change Alter", async () => {
  for (const route of ["GET /connectors", "GET /connector-plugins"]) {
    expect((await call(route, undefined, "nobody")).status).toBe(403);
  }
  for (const path of ["", "/a/pause", "/a/resume", "/a/restart"]) {
    expect((await call(`POST /connectors${path}`, { name: "a" }, "viewer")).status).toBe(403);
  }
  expect(worker.requests).toEqual([]);
  const { body } = await call("GET /connector-plugins", undefined, "viewer");
  expect(body.plugins).toEqual([{ className: "example.FileSink", type: "sink" }]);
});

test("a listener that is open to the network without authentication changes nothing", async () => {
  const settings = { authenticates: false, address: { host: "0.0.0.0" } };
  const checks = [];
  const app = { route: ({ method, config }) => method === "POST" && checks.push(config.authorize) };
  await connectors(app, { services: cluster.nodes[0].services, settings });
  expect(checks).toHaveLength(4);
  const request = { session: { require() {} }, params: {}, query: {}, routeOptions: {} };
  for (const check of checks) expect(() => check(request)).toThrow("open to the network");
});

test.each([
  [() => new Response("", { status: 401 }), "check odradek.connect.user.info"],
  [() => new Response("<html>"), "not that of a Connect worker"],
  [() => Response.redirect(`${worker.url}/elsewhere`, 307), "not that of a Connect worker"],
  [() => Response.json({ message: "Rebalancing" }, { status: 503 }), "Rebalancing"],
])("a worker's failure is a 502 that says why: %#", async (override, message) => {
  worker.override = override;
  expect(await call("POST /connectors/a/pause")).toMatchObject({ status: 502, text: expect.stringContaining(message) });
  expect(worker.requests).toHaveLength(1);
});

test("a name that Jetty rejects in a URL is given as the reason", async () => {
  worker.override = () => new Response(null, { status: 400 });
  expect((await call("POST /connectors/a%2Fb/pause")).text).toContain("cannot address a connector with /");
});

test.each(["localhost:8083", "http://user:hunter2@localhost:8083"])("%s fails the startup", (url) => {
  const config = parseStatic({ file: null, overrides: [["odradek.connect.urls", url]], workingDirectory: "/" });
  expect(() => httpSettings(config, true)).toThrow(/^odradek.connect.urls must be URLs[^@]*$/);
});

test("a config is shown without its secrets, replaced, and deleted", async () => {
  const config = {
    "connector.class": "example.FileSink",
    file: "ftp://u:hunter2@host/a",
    pin: "hunter2",
    "db.password": `\${env:P}`,
  };
  worker.add("c", config);
  const shown = (await call("GET /connectors/c/config")).body;
  expect(shown.config).toEqual({ ...config, file: "ftp://u:[hidden]@host/a", pin: "[hidden]" });
  expect(await call("PUT /connectors/c/config", shown)).toMatchObject({
    status: 400,
    text: expect.stringContaining("file, pin"),
  });
  for (const route of ["GET /connectors/c/config", "DELETE /connectors/c"])
    expect((await call(route, undefined, "viewer")).status).toBe(403);
  expect(worker.connectors.get("c").info.config).toEqual(config);

  worker.add("c", { ...config, file: "a", pin: "[hidden]" }); // as Odradek's workers show it
  expect((await call("PUT /connectors/c/config", { config: { pin: "[hidden]" }, properties: "file=b" })).status).toBe(
    204,
  );
  expect(worker.connectors.get("c").info.config).toEqual({ pin: "[hidden]", file: "b" });
  expect((await call("DELETE /connectors/c")).status).toBe(204);
  expect([(await call("PUT /connectors/c/config", { config })).status, worker.connectors.size]).toEqual([404, 0]);
});

test("a property replaces a value that is sent back unchanged, and two new values are rejected", async () => {
  const config = { "connector.class": "example.FileSink", topic: "old" };
  worker.add("c", config);
  const twice = { config: { ...config, topic: "other" }, properties: "topic=new" };
  const rejection = { status: 400, body: { message: expect.stringContaining("two different values for topic") } };
  expect(await call("PUT /connectors/c/config", twice)).toMatchObject(rejection);
  expect(await call("POST /connectors", { name: "d", ...twice })).toMatchObject(rejection);
  expect((await call("PUT /connectors/c/config", { config, properties: "topic=new" })).status).toBe(204);
  expect([...worker.connectors.values()].map(({ info }) => info.config.topic)).toEqual(["new"]);
});
