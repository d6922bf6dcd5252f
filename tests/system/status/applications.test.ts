/** The findings about applications, silences and notifications, on brokers that have no right but ClusterAction. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { failureHeaders } from "../../../src/client/api/consumer/retry-headers.ts";
import { Kafka, logLevel } from "../../../src/client/api/index.ts";
import { Producer } from "../../../src/client/producer/producer.ts";
import { writeMaskingRules } from "../../../src/services/masking/store.ts";
import { basic, passwordOf, startHttpCluster, withUsers } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { newTopic, recordOf, write } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";
import { startReceiver } from "../../harness/webhook-receiver.ts";
import { FAULT_SETTINGS, hangTransaction, joinGroup, writeStatus } from "./faults.ts";
import { operatorOf } from "./support.ts";

const has = expect.stringContaining;
const place = temporary("status-applications");
const login = (user) =>
  `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${passwordOf(user)}"`;
let [cluster, client, admin, saver] = [];

function operatorAs(user) {
  const file = join(place.path, user);
  writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login(user)};\n`);
  return operatorOf(
    `--bootstrap-server 127.0.0.1:${cluster.nodes[0].listeners.broker[0].port} --command-config ${file}`,
  );
}
const get = async (path, node = 0, user = "admin") =>
  (await cluster.http[node](`GET ${path}`, undefined, basic(user))).body;
async function ok(line, operator = admin) {
  const result = await operator.run(line);
  expect(result).toMatchObject({ exitCode: 0 });
  await cluster.settled();
  return result;
}
const untilGone = (gone) =>
  admin.untilVerdict(
    ({ findings, applications }) => applications === "checked" && findings.every(({ code }) => code !== gone),
  );

beforeAll(async () => {
  cluster = await startHttpCluster(3, {
    ...withUsers(["saver"]),
    ...FAULT_SETTINGS,
    "odradek.status.group.stall.ms": "1000",
    "super.users": "User:admin",
    "listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.controller.plain.sasl.jaas.config": `${login("admin")} user_admin="${passwordOf("admin")}";`,
  });
  [client, admin, saver] = [await cluster.client("admin"), operatorAs("admin"), operatorAs("saver")];
  await ok("acls --add --allow-principal User:ANONYMOUS --operation ClusterAction --cluster");
  await ok("acls --add --allow-principal User:saver --operation Describe --operation DescribeConfigs --cluster");
});
afterAll(async () => {
  await cluster.stop();
  place.remove();
});

test("a backup's user with few rights makes its backup expected", async () => {
  const location = join(place.path, "backups");
  expect((await ok(`backup --to ${location} --interval 1d`, saver)).stderr).toBe("");
  const { status, clock } = cluster.nodes[2].services;
  const overdueAfter = async (hours) => {
    // The nodes share this clock, so only the verdict's reading of it may change.
    using _ = { [Symbol.dispose]: () => Object.assign(cluster.nodes[2].services, { clock }) };
    const later = { nowMs: () => clock.nowMs() + hours * 3_600_000 };
    cluster.nodes[2].services.clock = new Proxy(clock, { get: (_, name) => later[name] ?? clock[name]?.bind?.(clock) });
    const { findings } = await status.verdict({ isFresh: false, waitMs: 20_000, connection: "" });
    return findings.filter(({ code }) => code === "backup-overdue");
  };
  await admin.verdict();
  expect(await overdueAfter(25)).toEqual([]);
  expect(await overdueAfter(31)).toMatchObject([{ subject: location, message: has("no further run") }]);
  expect(await saver.run(`backup --unschedule ${location}`)).toMatchObject({ exitCode: 1 });
  await ok(`backup --unschedule file://${location}/`);
  expect(await overdueAfter(31)).toEqual([]);
});

test("a hanging transaction is a problem with a command, and a slow one is none", async () => {
  await newTopic(client, "payments", 3);
  const settings = { "transactional.id": "slow", "transaction.timeout.ms": "900000" };
  const producer = await Producer.create(await cluster.client("admin", settings));
  await producer.prepare("payments");
  for (const partition of [0, 1, 2])
    producer.send(
      "payments",
      recordOf("old", null, Date.now() - 60_000),
      (error) => expect(error).toBeNull(),
      partition,
    );
  await producer.flush();
  await untilGone("hanging-transaction");
  await hangTransaction(client, "payments");
  const finding = await admin.untilFinding("hanging-transaction");
  expect(finding).toMatchObject({ severity: "problem", subject: "payments-0", fix: has("cannot be undone") });
  expect(JSON.stringify(await saver.verdict())).not.toContain("payments");
  await until(
    async () => (await cluster.http[0]("GET /cluster", undefined, basic("admin"))).body.health.status === "healthy",
  );
  await admin.follow(finding);
  await producer.endTransaction(() => true);
});

test("a group is stalled by records, not by markers, and can be silenced", async () => {
  const commit = await joinGroup(client, "billing", "payments");
  await commit(0, 3);
  expect(await admin.untilFinding("group-stalled")).toMatchObject({ subject: "billing" });
  // The gateway describes the groups of other coordinators with its broker's rights.
  await ok("acls --add --allow-principal User:ANONYMOUS --operation Describe --group billing --topic payments");
  await cluster.settled();
  const stalled = { stall: { topic: "payments", offset: 0 } };
  for (const node of [0, 1, 2]) {
    await until(async () => (await get("/cluster/stalled-groups", node)).items.some(({ id }) => id === "billing"));
    expect(await get("/groups/billing", node)).toMatchObject(stalled);
    expect((await get("/groups?search=billing", node)).items).toMatchObject([stalled]);
    await until(async () => (await get("/topics/payments/groups", node)).items.length > 0, 200);
    expect((await get("/topics/payments/groups", node)).items).toMatchObject([stalled]);
  }
  expect((await get("/cluster/stalled-groups", 0, "saver")).items).toEqual([]);
  expect(await saver.run("status --silence group-stalled --for 1h")).toMatchObject({ exitCode: 1 });
  expect(await admin.run("status --silence stalled --for 1h")).toMatchObject({
    exitCode: 1,
    stderr: has("no finding with the code"),
  });
  await ok("status --silence group-stalled:billing --for 1h");
  expect((await admin.untilFinding("group-stalled")).silencedUntilMs).toBeGreaterThan(Date.now());
  await until(async () => (await admin.run("doctor")).stdout.includes('NOTE     Silenced: Group "billing"'));
  await ok("status --unsilence group-stalled:billing");
  expect((await admin.untilFinding("group-stalled")).silencedUntilMs).toBeUndefined();
  await commit(1, 3);
  await Bun.sleep(1_100);
  await untilGone("group-stalled");
  await until(async () => (await get("/cluster/stalled-groups")).items.length === 0);
});

test("a record in a retry topic stalls its group only when it is due", async () => {
  const commits = [];
  for (const [group, dueInMs] of [
    ["patient", 3_600_000],
    ["stuck", 0],
  ]) {
    const topic = `${group}.orders.retry-0`;
    await newTopic(client, topic, 1, {}, 3);
    const failure = { origin: { topic: "orders", partition: 0, offset: 0, timestamp: 0 }, error: new Error("no") };
    const headers = failureHeaders([], { ...failure, groupId: group, failureCount: 1, dueMs: Date.now() + dueInMs });
    await write(client, topic, [{ ...recordOf("a"), headers }]);
    commits.push(await joinGroup(client, group, topic));
    await commits.at(-1)(0);
  }
  const { findings } = await admin.untilVerdict((verdict) =>
    verdict.findings.some(({ subject }) => subject === "stuck"),
  );
  expect(findings.filter(({ code }) => code === "group-stalled")).toMatchObject([{ subject: "stuck" }]);
  for (const commit of commits) await commit(1);
  await untilGone("group-stalled");
});

test("a queue's job that keeps failing is named by status, lag and the group's route", async () => {
  await newTopic(client, "uploads", 1, {}, 3);
  await ok("acls --add --allow-principal User:ANONYMOUS --operation Describe --group jobs --topic uploads");
  const brokers = [`127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`];
  const sasl = { mechanism: "plain", username: "admin", password: passwordOf("admin") };
  const kafka = new Kafka({ brokers, sasl, logLevel: logLevel.NOTHING });
  await using worker = kafka.shareConsumer({ groupId: "jobs", retry: { maxRetryTime: 100 } });
  await worker.subscribe({ topics: ["uploads"] });
  await worker.run({ eachMessage: ({ release }) => release() });
  await write(client, "uploads", ["bad"]);
  expect(await admin.untilFinding("queue-held-up")).toMatchObject({ subject: "jobs" });
  expect((await ok("lag jobs")).stderr).toMatch(/"jobs", the job at offset 0 of uploads-0 .*delivery.count.limit=5/);
  // The node keeps its overview for five seconds, so it may still have that of an earlier test.
  await until(async () => (await get("/groups/jobs")).stall !== null, 200);
  expect(await get("/groups/jobs")).toMatchObject({ type: "share", stall: { topic: "uploads", offset: 0 } });
  await ok("configs --alter --group jobs --add-config share.delivery.count.limit=5");
  await untilGone("queue-held-up");
});

test("a partition that the cleaner has given up", async () => {
  await newTopic(client, "prices", 1, { "cleanup.policy": "compact" }, 3);
  const [{ cleaner }] = cluster.nodes[1].services.replicas.directories;
  cleaner.refuse("prices-0");
  expect(await admin.untilFinding("compaction-stopped")).toMatchObject({ nodes: [2], message: has("prices-0") });
  cleaner.admit("prices-0");
  await untilGone("compaction-stopped");
});

test("a masking rule that misses its field is found without naming the field", async () => {
  await ok("topics --create --topic people --replica-assignment 1");
  await write(client, "people", ['{"emails":"a@example.org"}']);
  const rule = { topics: "people", viewers: ["User:sam"], fields: [{ path: "value.email", remove: true }] };
  await writeMaskingRules(client, new Map([["people", JSON.stringify(rule)]]));
  expect(JSON.stringify(await admin.untilFinding("masking-leak"))).not.toContain("emails");
  await writeMaskingRules(client, new Map([["people", null]]));
});

test("three nodes send one message for a failed connector, also after the receiver was down", async () => {
  using receiver = startReceiver();
  expect(await admin.run("notifications test")).toMatchObject({ exitCode: 1, stderr: has("are off") });
  const rejected = await admin.run("notifications set --webhook ftp://127.0.0.1/hush");
  expect([rejected.stderr, rejected.stderr]).toEqual([has("https://"), expect.not.stringContaining("hush")]);
  const eventsApi = await admin.run(`notifications set --webhook ${new URL("/v2/enqueue", receiver.url)}`);
  expect(eventsApi).toMatchObject({ exitCode: 1, stderr: has("PagerDuty") });
  await ok(`notifications set --webhook ${receiver.url} --ping ${receiver.url} --delay 1s`);
  await ok("notifications test");
  expect(receiver.messages.filter(({ event }) => event === "test").map(({ nodeId }) => nodeId)).toEqual([1, 2, 3]);
  receiver.blockedNodes = [2, 3];
  const { exitCode, stderr } = await admin.run("notifications test");
  expect([exitCode, stderr.match(/Broker \d cannot deliver to the webhook/g).map((line) => line[7])]).toEqual([
    1,
    ["2", "3"],
  ]);
  receiver.blockedNodes = [];
  receiver.status = 500;
  await newTopic(client, "connect-status", 1, { "cleanup.policy": "compact" });
  await writeStatus(client, "connector-sink", { state: "RUNNING" });
  await writeStatus(client, "task-sink-0", { state: "FAILED", trace: "hush" });
  const failing = await admin.untilVerdict(({ findings }) => findings.some(({ subject }) => subject === "webhook"));
  const settings = await ok("configs --describe --entity-type brokers --entity-default");
  expect(JSON.stringify([failing, settings])).not.toContain("hush");
  receiver.status = 204;
  const news = () =>
    receiver
      .news()
      .join(" ")
      .match(/\S+:sink/g) ?? [];
  await until(() => news().length > 0);
  // No broker has the address of a worker.
  await until(async () => (await get("/connectors", 1)).connectors[0]?.state === "FAILED");
  expect(await get("/connectors", 1)).toMatchObject({ isConfigured: false, connectors: [{ name: "sink" }] });
  await writeStatus(client, "connector-sink", { state: "PAUSED" });
  await until(() => news().length > 1);
  expect(news()).toEqual(["+connector-failed:sink", "-connector-failed:sink"]);
  await untilGone("notifications-failing");
  await ok("notifications off");
});
