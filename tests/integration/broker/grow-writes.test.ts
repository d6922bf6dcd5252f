/** `cluster grow` for a topic whose minimum ISR the job cannot lower while it copies. */
import { afterAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { isReassigning } from "../../../src/broker/metadata/controller/reassignment-replicas.ts";
import { runCommand, startCommand } from "../../../src/cli/testing/run.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";

const cluster = await startHttpCluster(3, { "odradek.http.listener": "", "replica.fetch.max.bytes": "2000" });
const server = ["--bootstrap-server", `127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`];
const { path, remove } = temporary("grow-writes");
afterAll(() => cluster.stop().then(remove));

const POLICY = `apiVersion: odradek/v1
kind: TopicPolicy
metadata: { name: production }
spec: { topics: covered, config: { min.insync.replicas: { min: 2 } } }`;
const THROTTLED = ["leader", "follower"].map((side) => `--config ${side}.replication.throttled.replicas=*`).join(" ");

async function ok(line, options) {
  const [word, ...args] = line.split(" ");
  const { exitCode, stdout, stderr } = await runCommand(word, [...args, ...server], options);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

/** Runs `look` while the topic is copied, and then interrupts the command. Returns the command's warnings. */
async function whileGrowing(topic, look) {
  await cluster.settled();
  const stdin = `${"x".repeat(900)}\n`.repeat(200);
  await ok(`console-producer --topic ${topic} --batch-size 1000`, { stdin });
  const command = startCommand("cluster", ["grow", "--topic", topic, "--throttle", "1", ...server]);
  await until(() => isReassigning(cluster.nodes[0].services.image().topicsByName.get(topic).partitions.get(0)));
  try {
    await look();
  } finally {
    command.interrupt("SIGINT");
    await command.finished;
    await ok("balance --status --wait");
  }
  return command.stderr();
}

test.each([
  ["covered", "--config min.insync.replicas=1"],
  ["throttled", THROTTLED],
])("the %s topic takes writes, and gets its minimum after the copy", async (topic, settings) => {
  await ok(`topics --create --topic ${topic} --replica-assignment 1 ${settings}`);
  writeFileSync(`${path}/policy.yaml`, POLICY);
  await ok(`apply -f ${path}/policy.yaml`);
  const write = `console-producer --topic ${topic} --request-required-acks -1 --message-send-max-retries 1`;
  await whileGrowing(topic, () => ok(write, { stdin: "meanwhile\n" }));
  await ok(`cluster grow --topic ${topic}`);
  await cluster.settled();
  expect(await ok(`topics --describe --topic ${topic}`)).toMatch(/ReplicationFactor: 3.*min\.insync\.replicas=2/);
});

test("if its minimum is already 2, the command warns", async () => {
  await ok(`topics --create --topic high --replica-assignment 1 --config min.insync.replicas=2 ${THROTTLED}`);
  expect(await whileGrowing("high", () => {})).toContain("reject acks=all while they are copied: high");
});
