/** On a cluster of `odradek init`, a worker's REST API lends its Kafka login to no stranger. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { startConnectWorker } from "../../../harness/connect-worker.ts";
import { odradekSources } from "../../../harness/launch.ts";
import { NodeProcess, odradekIn, outputIn } from "../../../harness/node-process.ts";
import { temporary } from "../../../harness/place.ts";
import { consecutivePorts } from "../../../harness/ports.ts";
import { until } from "../../../harness/wait.ts";

const { path, remove } = temporary("worker-logins");
const ok = (line) => outputIn(path, ...line.split(" "));
const passwords = {};
let port = 0;
let node = null;
let worker = null;

const basic = (user, password = passwords[user]) => `Basic ${btoa(`${user}:${password}`)}`;
const statusOf = async (route, authorization) =>
  (await fetch(worker.url + route, { headers: authorization ? { authorization } : {} })).status;

beforeAll(async () => {
  port = await consecutivePorts(6);
  const printed = await ok(`init --host 127.0.0.1 --port ${port} --http-port ${port + 4}`);
  passwords.admin = /password +(\w+)/.exec(printed)[1];
  const url = `http://127.0.0.1:${port + 5}`;
  appendFileSync(`${path}/odradek-config/server.properties`, `\nodradek.connect.urls=${url}\n`);
  node = new NodeProcess(path, `${path}/odradek-config/server.properties`);
  await node.said(/is ready/);
  for (const [user, rights] of [
    ["pipeline", "connect --prefix shop."],
    ["app", "consumer --prefix shop."],
  ]) {
    await ok(`users add ${user} --preset ${rights} --output ${user}.properties`);
    passwords[user] = /password="(\w+)"/.exec(readFileSync(`${path}/${user}.properties`, "utf8"))[1];
  }
  const command = [
    process.execPath,
    odradekSources,
    "connect-standalone",
    "--command-config",
    `${path}/pipeline.properties`,
  ];
  const settings = { "odradek.connect.allowed.paths": path };
  const options = { kind: "odradek", mode: "standalone", bootstrap: `127.0.0.1:${port}`, directory: path };
  worker = await startConnectWorker({ ...options, command, settings, port: port + 5 });
});

afterAll(async () => {
  await worker?.end("SIGKILL");
  await node?.stop("SIGKILL");
  remove();
});

test("only an administrator or the worker's own user may call it, also on a listener that its file names", async () => {
  const sink = { name: "spy", config: { "connector.class": "FileStreamSink", topics: "shop.a", file: `${path}/out` } };
  expect((await worker.request("POST", "/connectors", sink)).status).toBe(401);
  const callers = [
    undefined,
    basic("admin", "wrong"),
    "Bearer 1.a.b",
    "Bearer x",
    basic("app"),
    basic("pipeline"),
    basic("admin"),
  ];
  const statuses = [];
  for (const each of callers) statuses.push(await statusOf("/connectors", each));
  expect(statuses).toEqual([401, 401, 401, 401, 403, 200, 200]);
  expect([await statusOf("/health"), await statusOf("/metrics")]).toEqual([200, 200]);
});

test("the Iceberg catalog needs the login, which may be a token", async () => {
  const route = "/connectors/lake/iceberg/v1/config";
  const callers = [undefined, "Bearer admin:wrong", `Bearer app:${passwords.app}`, `Bearer admin:${passwords.admin}`];
  const statuses = [];
  for (const each of callers) statuses.push(await statusOf(route, each));
  expect(statuses).toEqual([401, 401, 403, 404]);
});

test("odradek connectors manages a connector without a password, and /metrics has nothing of its records", async () => {
  const connectors = (line) => ok(`connectors ${line} --url ${worker.url}`);
  const refusal = async (line) => (await odradekIn(path, "connectors", ...line.split(" "), "--url", worker.url)).stderr;
  const statusIn = async () => JSON.parse(await connectors("show lines --json"));
  writeFileSync(`${path}/in`, "card-4111\n");
  const settings = { name: "lines", "connector.class": "FileStreamSource", topic: "shop.lines", file: `${path}/in` };
  const cast = {
    transforms: "a",
    "transforms.a.type": "org.apache.kafka.connect.transforms.Cast$Value",
    "transforms.a.spec": "int32",
  };
  writeFileSync(`${path}/lines.json`, JSON.stringify({ ...settings, ...cast }));
  expect(await connectors("create lines.json")).toBe("Created lines.\n");
  await until(async () => (await statusIn()).tasks[0]?.state === "FAILED", 500);
  expect(await connectors("show lines")).toMatch(/Task 0 is FAILED.*\n {2}Cause: .*odradek connectors restart lines/s);
  const metrics = await (await fetch(`${worker.url}/metrics`)).text();
  expect(metrics).toContain('odradek_connect_task_failed{connector="lines",task="0"} 1');
  expect(metrics).not.toContain("card-4111");
  expect(await refusal("create lines.json")).toContain("add --replace");
  expect(await refusal("delete lines other")).toContain("There is no connector other. The worker has lines.");
  await connectors("pause lines");
  await until(async () => /lines +source +(PAUSED|FAILED)/.test(await connectors("list")), 500);
  expect((await statusIn()).connector.state).toBe("PAUSED");
  await connectors("delete lines");
  expect(await connectors("list --json")).toBe("[]\n");
});

test("apply, reread and the console log in without a password for the worker", async () => {
  const config = { topics: "shop.a", file: `${path}/out` };
  const document = { apiVersion: "kafka.strimzi.io/v1", kind: "KafkaConnector", metadata: { name: "copy" } };
  writeFileSync(`${path}/copy.json`, JSON.stringify({ ...document, spec: { class: "FileStreamSink", config } }));
  await ok(`apply -f copy.json --connect-url ${worker.url}`);

  const reread = async (...more) => (await odradekIn(path, "reread", "shop.t", "--url", worker.url, ...more)).stderr;
  expect(await reread()).toContain("No source of the worker");
  expect(await reread("--command-config", "pipeline.properties")).toContain("No source of the worker");
  expect(await reread("--command-config", "app.properties")).toContain("User:app needs Alter");

  const tls = { ca: readFileSync(`${path}/odradek-config/certificates/ca.pem`, "utf8") };
  const headers = { authorization: basic("admin") };
  const connectors = `https://127.0.0.1:${port + 4}/api/v1/connectors`;
  expect(await (await fetch(connectors, { tls, headers })).json()).toMatchObject({ connectors: [{ name: "copy" }] });
  expect((await fetch(`${connectors}/copy`, { method: "DELETE", tls, headers })).ok).toBe(true);
});

test("a password that is reset stops working, and without a broker no login does", async () => {
  expect(await statusOf("/connectors", basic("admin"))).toBe(200);
  await ok("users reset-password admin");
  await until(async () => (await statusOf("/connectors", basic("admin"))) === 401, 500);
  await node.stop("SIGKILL");
  expect(await statusOf("/connectors", basic("app", "any"))).toBe(503);
});
