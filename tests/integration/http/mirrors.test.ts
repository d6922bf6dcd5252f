/** The command, the routes and the metrics of a mirror whose source needs TLS, SASL and ACLs. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { AlterMirrors, DescribeMirrors, MirrorPeer } from "../../../protocol/own/messages/mirrors.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { Authority } from "../../../src/common/security/testing/certificates.ts";
import { generateCertificates } from "../../../src/test-broker/server/certificates.ts";
import { basic, passwordOf, startHttpCluster, withUsers } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";

const admin = basic("admin");
const folder = temporary("mirror");
const loginOf = (user, password = passwordOf(user)) =>
  `sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${password}";\n`;
let source = null;
let target = null;

function file(name, text) {
  writeFileSync(join(folder.path, name), text);
  return join(folder.path, name);
}

const addressOf = ({ nodes }, listener = 0) => `127.0.0.1:${nodes[0].listeners.broker[listener].port}`;
const sourceConfig = (login) =>
  `bootstrap.servers=${addressOf(source)}\nsecurity.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.pem\n${login}`;
const mirror = (...args) =>
  runCommand("mirror", [...args, "--bootstrap-server", addressOf(target, 1)], { cwd: folder.path });
const call = (route, body, user = admin) => target.http[0](route, body, user);

async function allow(cluster, user, operation, resourceType, resourceName) {
  const acl = {
    resourceType,
    resourceName,
    patternType: "LITERAL",
    principal: `User:${user}`,
    host: "*",
    operation,
    permission: "ALLOW",
  };
  expect((await cluster.http[0]("POST /acls", acl, admin)).status).toBe(201);
}

beforeAll(async () => {
  const { ca, certificate, key } = await generateCertificates();
  file("ca.pem", ca);
  const tls = {
    "listener.security.protocol.map": "CLIENT:SASL_SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.certificate.chain": certificate,
    "ssl.keystore.key": key,
    "odradek.http.security.listener": "INTERNAL",
  };
  source = await startHttpCluster(1, { ...withUsers(["reader"]), ...tls }, [], "SourceClusterAAAAAAAAA");
  target = await startHttpCluster(1, {
    ...withUsers(["viewer", "nobody"]),
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
  });
  for (const operation of ["READ", "DESCRIBE_CONFIGS"]) await allow(source, "reader", operation, "TOPIC", "*");
  await allow(source, "reader", "DESCRIBE", "GROUP", "*");
  await allow(target, "viewer", "DESCRIBE", "CLUSTER", "kafka-cluster");
  for (const name of ["orders", "payments"]) {
    await source.http[0]("POST /topics", { name });
    await until(
      async () =>
        (await source.http[0](`POST /topics/${name}/records`, { records: [{ value: "one" }] })).status === 200,
    );
  }
});

afterAll(async () => {
  await target.stop();
  await source.stop();
  folder.remove();
  expect([...source.errors, ...target.errors]).toEqual([]);
});

test("a wrong password or JAAS line is reported without the secret, and nothing is stored", async () => {
  for (const [login, message] of [
    [loginOf("reader", "hunter2"), /Cannot authenticate/],
    [loginOf("reader", "hunter2").replace("password=", ""), /JAAS|jaas/],
  ]) {
    const { exitCode, stderr } = await mirror(
      "create",
      "dr",
      "--topics",
      ".*",
      "--source-config",
      file("wrong", sourceConfig(login)),
    );
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(message)]);
    expect(stderr).not.toContain("hunter2");
  }
  expect((await mirror("list")).stdout).toBe("This cluster has no mirrors.\n");
});

test("the brokers resolve a password's placeholder, store only that, and follow the file", async () => {
  const secrets = file("secrets", `password=${passwordOf("reader")}`);
  const create = (password) =>
    mirror(
      "create",
      "kept",
      "--topics",
      "none",
      "--source-config",
      file("kept", sourceConfig(loginOf("reader", password))),
    );
  expect((await create(`\${env:PASSWORD}`)).stderr).toContain("not in config.providers in the file of node 1");
  expect(await create(`\${file:${secrets}:password}`)).toMatchObject({
    exitCode: 0,
    stderr: expect.not.stringContaining("in clear"),
  });
  const stored = target.nodes[0].services.config.stored(4, "").get("odradek.mirror.source.kept");
  expect([stored.includes(secrets), stored.includes(passwordOf("reader"))]).toEqual([true, false]);
  file("secrets", "password=hunter2");
  await until(async () => (await call("GET /mirrors/kept")).text.includes("Cannot authenticate"));
  expect((await mirror("delete", "kept")).exitCode).toBe(0);
});

test("a pattern that matches nothing is a finding, and a file's name in pasted properties is refused", async () => {
  const text = sourceConfig(loginOf("reader"));
  const pasted = await call("POST /mirrors", { name: "empty", topics: "order", sourceConfig: text });
  expect([pasted.status, pasted.body.message]).toEqual([400, expect.stringContaining("Paste the certificate")]);
  await mirror("create", "empty", "--topics", "order", "--source-config", file("empty", text));
  const status = () => runCommand("status", ["--json", "--bootstrap-server", addressOf(target, 1)]);
  await until(async () => (await status()).stdout.includes('"mirror-empty"'));
  expect((await mirror("delete", "empty")).exitCode).toBe(0);
});

test("from create to delete", async () => {
  const created = await mirror(
    "create",
    "dr",
    "--topics",
    ".*",
    "--source-config",
    file("right", sourceConfig(loginOf("reader"))),
  );
  expect(created).toMatchObject({ exitCode: 0, stdout: expect.stringContaining("Mirror dr is running") });
  expect(created.stderr).toMatch(/^[^\n]*The metadata log stores sasl.jaas.config of the source in clear[^\n]*\n$/);
  await until(async () =>
    (await call("GET /mirrors/dr")).body.topics.every(({ partitions }) => partitions[0].endOffset === 1),
  );
  await until(async () => /orders +copying +1 +0 +\d/.test((await mirror("describe", "dr")).stdout));
  expect((await call("POST /topics/orders/records", { records: [{ value: "no" }] })).text).toContain(
    "read-only: mirror dr",
  );

  expect((await call("GET /topics/orders")).body.readOnly).toContain("mirror dr copies it");
  expect((await call("POST /mirrors/dr/pause", { topics: "orders" })).body.topics[0].state).toBe("paused");
  const { text: metrics } = await call("GET //metrics");
  expect(metrics).toContain('odradek_mirror_paused{mirror="dr",topic="orders"} 1');
  expect(metrics).toContain('odradek_mirror_lag_records{mirror="dr",topic="payments"} 0');
  expect(await call("POST /mirrors/dr/promote", {})).toMatchObject({
    status: 409,
    body: { message: expect.stringMatching(/orders is paused/) },
  });
  expect((await mirror("resume", "dr")).exitCode).toBe(0);
  expect((await call("PATCH /mirrors/dr", { throttle: 1_000_000 })).body.settings).toMatchObject({
    topics: ".*",
    throttle: 1_000_000,
  });
  const shown = [
    await call("GET /mirrors"),
    await call("GET /brokers/1/settings?search=mirror"),
    await call("GET /topics/__odradek_mirrors/records"),
  ];
  expect(shown.map(({ status }) => status)).toEqual([200, 200, 200]);
  expect(shown.map(({ text }) => text).join()).not.toContain(passwordOf("reader"));

  expect((await call("POST /mirrors/dr/failover", { topics: "payments" })).body.topics).toMatchObject([
    { topic: "payments", missingRecords: 0 },
  ]);
  expect(await mirror("promote", "dr")).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining("Made 1 topic writable."),
  });
  expect((await call("POST /topics/orders/records", { records: [{ value: "two" }] })).text).toContain('"offset":1');
  expect(JSON.parse((await mirror("list", "--json")).stdout)).toMatchObject([{ name: "dr", state: "promoted" }]);
  expect((await call("DELETE /mirrors/dr")).status).toBe(200);
  expect((await call("GET /mirrors/dr")).status).toBe(404);
});

test("describing needs Describe on the cluster, and every change Alter", async () => {
  const changes = [
    ["POST /mirrors", { name: "m", topics: "t", sourceConfig: "a=b" }],
    ["PATCH /mirrors/m", {}],
    ["DELETE /mirrors/m"],
    ...["pause", "resume", "promote", "failover"].map((action) => [`POST /mirrors/m/${action}`, {}]),
  ];
  for (const [route, body] of changes)
    expect([route, (await call(route, body, basic("viewer"))).status]).toEqual([route, 403]);
  for (const route of ["GET /mirrors", "GET /mirrors/m"])
    expect((await call(route, undefined, basic("nobody"))).status).toBe(403);
  expect((await call("GET /mirrors", undefined, basic("viewer"))).status).toBe(200);
  expect((await call(...changes[0])).body.message).toMatch(/need bootstrap.servers/);

  const viewer = await target.client("viewer");
  const codeOf = async (client, message, request) => (await client.sendToAny(message, request)).errorCode;
  const remove = { action: "delete", name: "m" };
  expect(await codeOf(viewer, DescribeMirrors, { action: "list" })).toBe(0);
  expect(await codeOf(viewer, DescribeMirrors, remove)).toBe(42);
  expect(await codeOf(viewer, AlterMirrors, remove)).toBe(31);
  expect(await codeOf(viewer, MirrorPeer, { command: remove })).toBe(31);
  expect(await codeOf(await target.client("nobody"), DescribeMirrors, { action: "list" })).toBe(31);
});

test("the registry serves a mirrored _schemas, and takes changes after its promotion", async () => {
  const register = (cluster, subject, type) =>
    cluster.http[0](`POST //subjects/${subject}/versions`, { schema: `"${type}"` }, admin);
  await until(async () => (await register(source, "first", "string")).status === 200);
  const properties = file("schemas", sourceConfig(loginOf("reader")));
  expect((await mirror("create", "schemas", "--topics", "_schemas", "--source-config", properties)).exitCode).toBe(0);
  await until(async () => (await call("GET //schemas/ids/1")).body.schema === '"string"');
  expect((await register(target, "second", "int")).text).toContain("the mirror schemas");
  await call("POST /mirrors/schemas/failover", {});
  expect((await register(target, "second", "int")).body).toMatchObject({ id: 2 });
});

test("a stored client certificate is reported before it expires, until the mirror gets the renewed one", async () => {
  const authority = new Authority();
  const issue = (days) => {
    const { key, certificate } = authority.issue({ subject: [{ name: "commonName", value: "mirror" }], days });
    file("client.pem", key + certificate);
  };
  const keyStore = "ssl.keystore.type=PEM\nssl.keystore.location=client.pem\n";
  const properties = file("expiring", sourceConfig(loginOf("reader")) + keyStore);
  const warns = async () => /client certificate .* is valid until/.test((await mirror("describe", "tls")).stdout);
  issue(0.5);
  await mirror("create", "tls", "--topics", "none", "--source-config", properties, "--delete-delay-ms", "5");
  await until(warns, 200);
  const { findings } = await target.nodes[0].services.status.verdict({ isFresh: true, waitMs: 60_000, connection: "" });
  expect(findings.map(({ code }) => code)).toContain("mirror-certificate");
  expect((await call("GET /mirrors/tls")).body.settings.deleteDelayMs).toBe(5);
  issue(90);
  await mirror("alter", "tls", "--source-config", properties);
  await until(async () => !(await warns()), 200);
  // This principal may describe neither the transactional ids nor the cluster.
  await until(async () => (await mirror("describe", "tls")).stdout.includes("none yet. Recovery points need Describe"));
  await mirror("delete", "tls");
});

test("a recovery point has only what its caller may describe", async () => {
  for (const name of ["seen", "hidden"]) await call("POST /topics", { name });
  await allow(target, "viewer", "DESCRIBE", "TOPIC", "seen");
  const request = { action: "recoveryPoint", topics: ".*", topicNames: ["hidden"], groups: ".*" };
  const viewer = await target.client("viewer");
  const point = await until(async () => (await viewer.sendToAny(DescribeMirrors, request)).result);
  expect(point.topics.map(({ name }) => name)).toEqual(["seen"]);
  expect((await viewer.sendToAny(DescribeMirrors, { ...request, topics: "(" })).errorCode).toBe(42);
  expect((await (await target.client("nobody")).sendToAny(DescribeMirrors, request)).errorCode).toBe(31);
});
