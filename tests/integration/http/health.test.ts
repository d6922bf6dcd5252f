/** `odradek doctor` and /api/v1/cluster agree on whether clients can use a cluster, and name the setting. */
import { afterEach, expect, spyOn, test } from "bun:test";
import { KafkaError } from "../../../protocol/errors.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { alterReassignments } from "../../../src/client/admin/replicas.ts";
import { Client } from "../../../src/client/client.ts";
import { BunDisk } from "../../../src/common/runtime/disk/bun-disk.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { ERRORS_OF } from "../../harness/node-checks.ts";
import { until } from "../../harness/wait.ts";

let cluster = null;
afterEach(() => cluster.stop());

async function doctor() {
  const server = `127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`;
  const { exitCode, stdout } = await runCommand("doctor", ["--bootstrap-server", server, "--json"]);
  // These clusters are too small to survive a failure. tests/system/status/ is about such risks.
  return { exitCode, findings: JSON.parse(stdout).filter(({ status, isRisk }) => status !== "ok" && !isRisk) };
}
const restartUnchecked = { status: "skipped", code: "other-release" };
const health = async () => (await cluster.http[0]("GET /cluster")).body.health;

test.each([
  ["offsets.topic.replication.factor", "3", "groups-unavailable"],
  ["transaction.state.log.replication.factor", "3", "transactions-unavailable"],
  ["transaction.state.log.segment.bytes", "1000", "transactions-unavailable"],
  ["default.replication.factor", "2", "new-topics-unavailable"],
])("one broker with %s=%s is not healthy", async (name, value, code) => {
  cluster = await startHttpCluster(1, { [name]: value });
  const message = expect.stringContaining(`${name}=${value}`);
  expect(await doctor()).toMatchObject({ exitCode: 1, findings: [{ status: "problem", code, message }] });
  expect(await health()).toMatchObject({ status: "degraded", summary: message });
  expect((await cluster.http[0]("GET /cluster")).body.topics).toBe(0);
});

test("share groups that cannot work are named, but do not make the cluster unhealthy", async () => {
  cluster = await startHttpCluster(1, { "share.coordinator.state.topic.replication.factor": "3" });
  const message = expect.stringContaining("share.coordinator.state.topic.replication.factor=3");
  expect(await doctor()).toMatchObject({ exitCode: 0, findings: [{ status: "note", message }] });
  expect(await health()).toMatchObject({ status: "healthy", summary: message });
});

test("a reassignment is in progress, and a problem only if it stops writes", async () => {
  cluster = await startHttpCluster(2);
  const client = await cluster.client();
  await cluster.http[0]("POST /topics", { name: "moving", partitions: 1, replicationFactor: 1 });
  await cluster.settled();
  const [leader] = cluster.nodes[0].services.image().topicsByName.get("moving").partitions.get(0).replicas;
  // At one byte a second, the new replica never catches up.
  const records = [{ value: "x".repeat(800_000) }];
  for (let n = 0; n < 3; n++) await cluster.http[0]("POST /topics/moving/records", { records });
  await alterConfigs(client, "topic", "moving", [["leader.replication.throttled.replicas", "*"]]);
  await alterConfigs(client, "broker", String(leader), [["leader.replication.throttled.rate", "1"]]);
  await cluster.settled();
  await alterReassignments(client, [{ topic: "moving", partition: 0, replicas: [3 - leader] }], true);
  await cluster.settled();
  const note = { status: "note", code: "reassignment", message: expect.stringContaining("in progress: moving-0") };
  expect(await doctor()).toMatchObject({ exitCode: 0, findings: [note] });
  expect((await health()).status).toBe("healthy");

  await alterConfigs(client, "topic", "moving", [["min.insync.replicas", "2"]]);
  await cluster.settled();
  expect(await doctor()).toMatchObject({
    exitCode: 1,
    findings: [{ code: "under-replicated" }, { code: "under-min-isr" }, note],
  });
  expect((await health()).status).toBe("unavailable");
});

test("a full disk is a problem, also on another broker", async () => {
  cluster = await startHttpCluster(2);
  cluster.expectErrors(ERRORS_OF.fullDisk);
  const [{ path: full }] = cluster.nodes[1].services.replicas.directories;
  using _ = spyOn(BunDisk.prototype, "space").mockImplementation((path) => ({
    totalBytes: 1e12,
    usableBytes: path.startsWith(full) ? 1e7 : 1e11,
  }));
  const message = expect.stringMatching(/broker 2: .* odradek.disk.reserve.bytes/);
  expect(await doctor()).toMatchObject({ exitCode: 1, findings: [{ code: "disk-full", message }] });
  await until(async () => (await health()).status !== "healthy");
  expect((await health()).summary).toEqual(message);
});

test("without a broker's verdict, a check that fails is a problem, unless the user may not make it", async () => {
  cluster = await startHttpCluster(1);
  const { send } = Client.prototype;
  let error = "UNKNOWN_SERVER_ERROR";
  using _ = spyOn(Client.prototype, "send").mockImplementation(function (node, message, ...rest) {
    if (["DescribeStatus", "DescribeLogDirs"].includes(message.name)) return Promise.reject(new KafkaError(error));
    return send.call(this, node, message, ...rest);
  });
  expect(await doctor()).toMatchObject({
    exitCode: 1,
    findings: [{ status: "problem", code: "check-failed" }, restartUnchecked],
  });
  error = "CLUSTER_AUTHORIZATION_FAILED";
  expect(await doctor()).toMatchObject({
    exitCode: 0,
    findings: [{ status: "skipped", code: "clients" }, restartUnchecked],
  });
});

test("a broker that is too old to list reassignments is not said to have no controller", async () => {
  cluster = await startHttpCluster(1);
  const { send, sendToAny } = Client.prototype;
  using _withoutVerdict = spyOn(Client.prototype, "send").mockImplementation(function (node, message, ...rest) {
    if (message.name === "DescribeStatus") return Promise.reject(new KafkaError("UNSUPPORTED_VERSION"));
    return send.call(this, node, message, ...rest);
  });
  using _ = spyOn(Client.prototype, "sendToAny").mockImplementation(function (message, ...rest) {
    if (message.name === "ListPartitionReassignments") return Promise.reject(new KafkaError("UNSUPPORTED_VERSION"));
    return sendToAny.call(this, message, ...rest);
  });
  expect(await doctor()).toMatchObject({ exitCode: 0, findings: [restartUnchecked] });
});

test("a stall of odradek.event.loop.stall.ms is a note", async () => {
  cluster = await startHttpCluster(1, { "odradek.event.loop.stall.ms": "50" });
  await until(async () => {
    Bun.sleepSync(150);
    return (await doctor()).findings.length > 0;
  });
  expect(await doctor()).toMatchObject({ exitCode: 0, findings: [{ status: "note", code: "event-loop-blocked" }] });
});

test("a quorum without a leader is a problem", async () => {
  cluster = await startHttpCluster(2, { "controller.quorum.fetch.timeout.ms": "2000" });
  await cluster.nodes[1].stop();
  await until(async () => (await health()).summary.includes("The metadata quorum has no leader"));
  const { findings } = await doctor();
  expect(findings.map(({ code }) => code)).toContain("no-controller");
});
