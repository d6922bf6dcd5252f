/** The balancer's commands against four nodes in this process. The tests build on each other's cluster. */
import { afterAll, expect, test } from "bun:test";
import { isReassigning } from "../../../src/broker/metadata/controller/reassignment-replicas.ts";
import { configOf } from "../../../src/broker/metadata/image.ts";
import { runCommand, startCommand } from "../../../src/cli/testing/run.ts";
import { alterReassignments } from "../../../src/client/admin/replicas.ts";
import { clientAccess } from "../../../src/services/balancer/cluster/client-access.ts";
import { configChange, writeConfigs } from "../../../src/services/balancer/cluster/configs.ts";
import { REQUEST, statusIn } from "../../../src/services/balancer/exchange.ts";
import { metricsOf } from "../../../src/services/metrics/metrics.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

const cluster = await startHttpCluster(4, { "odradek.http.listener": "", "replica.fetch.max.bytes": "2000" });
const server = ["--bootstrap-server", `127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`];
afterAll(() => cluster.stop());

const defaults = "configs --alter --entity-type brokers --entity-default";
const image = () => cluster.nodes[0].services.image();
const partitions = (topic) => [...image().topicsByName.get(topic).partitions.values()];
const countOn = (topic, id) => partitions(topic).filter(({ replicas }) => replicas.includes(id)).length;
const throttles = () =>
  [...image().configs.values()].flatMap(({ values }) => [...values].filter(([name]) => name.includes("throttled")));
const metric = (name) =>
  cluster.nodes
    .flatMap(({ services }) => metricsOf(services).filter((family) => family.name === `odradek_balancer_${name}`))
    .reduce((sum, { samples }) => sum + samples[0].value, 0);

function run(line, options) {
  const [word, ...args] = line.split(" ");
  return runCommand(word, [...args, ...server], options);
}

async function ok(line, options) {
  const { exitCode, stdout, stderr } = await run(line, options);
  expect(exitCode, stderr).toBe(0);
  return line.includes("--json") ? JSON.parse(stdout) : stdout;
}

test("balance prints a plan, runs it, and then finds nothing to do", async () => {
  await ok(`topics --create --topic orders --replica-assignment ${Array(8).fill("1:2").join(",")}`);
  await cluster.settled();
  const stdin = Array.from({ length: 800 }, (_, key) => `${key}\t${"x".repeat(900)}\n`).join("");
  await ok(`console-producer --topic orders --batch-size 1000 --reader-property parse.key=true`, { stdin });
  const printed = await ok("balance --sample-seconds 0");
  expect(printed).toMatch(/^orders-\d +1,2 +[\d,]+ +\d+\.\d kB +spreads the topic's replicas$/m);
  expect(printed).toMatch(/^4 +- +live +0 -> 4 +0 -> 2 /m);
  expect(countOn("orders", 4)).toBe(0);
  expect(await ok("balance --execute --wait --sample-seconds 0")).toContain("Finished balancing the cluster");
  expect([1, 2, 3, 4].map((id) => countOn("orders", id))).toEqual([4, 4, 4, 4]);
  expect(
    partitions("orders")
      .map(({ leader }) => leader)
      .sort(),
  ).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
  expect(throttles()).toEqual([]);
  expect(await ok("balance --sample-seconds 0")).toEndWith("The cluster is balanced.\n");
});

test("a topic with fewer replicas than its minimum ISR takes writes while it is copied", async () => {
  await ok("topics --create --topic single --replica-assignment 1 --config min.insync.replicas=2");
  await cluster.settled();
  const write = (stdin) =>
    ok("console-producer --topic single --batch-size 1000 --request-required-acks -1", { stdin });
  await write(`${"x".repeat(900)}\n`.repeat(200));
  await ok("topics --alter --topic single --replication-factor 3 --throttle 1");
  await until(() => partitions("single").some(isReassigning));
  await write("meanwhile\n");
  expect(partitions("single")[0].isr).toEqual([1]);
  await ok("balance --cancel");
  await until(() => throttles().length === 0);
  await cluster.settled();
  expect(await ok("topics --describe --topic single")).toContain("min.insync.replicas=2");
  await ok("topics --delete --topic single");
  await cluster.settled();
});

test("a throttle that a killed command has left is reported, and removed although nothing has to move", async () => {
  await ok(`${defaults} --add-config leader.replication.throttled.rate=+5`);
  await cluster.settled();
  expect(await ok("balance --status")).toContain("A throttle of the balancer is still set");
  await ok("balance --execute --wait --sample-seconds 0");
  expect(throttles()).toEqual([]);
});

test.each(["SIGINT", "SIGHUP"])("%s cancels a throttled drain, and leaves an operator's throttles", async (signal) => {
  const own = ["follower.replication.throttled.replicas", "99:1"];
  await ok(`configs --alter --topic orders --add-config ${own.join("=")}`);
  const before = partitions("orders").map(({ replicas }) => replicas.toSorted());
  const command = startCommand("brokers", ["drain", "4", "--wait", "--throttle", "1", ...server], { isTerminal: true });
  await until(() => /\[[#-]{20}\] 0\/4 moves, .* of \d+\.\d kB/.test(command.stderr()));
  const { job, moves, isThrottled } = await ok("balance --status --json");
  expect([job.state, job.goal, isThrottled]).toEqual(["running", { kind: "drain", brokers: [4] }, true]);
  expect(moves.map(({ removing, isManual }) => [removing, isManual])).toEqual(Array(4).fill([[4], false]));
  expect([metric("running"), metric("moves_remaining")]).toEqual([1, 4]);
  expect(await run("balance --execute --sample-seconds 0")).toMatchObject({
    exitCode: 1,
    stderr: "Error: The controller is draining broker 4. Wait for that, or run odradek balance --cancel.\n",
  });
  command.interrupt(signal);
  expect(await command.finished).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("Interrupted") });
  expect(partitions("orders").map(({ replicas }) => replicas.toSorted())).toEqual(before);
  expect(throttles()).toEqual([own]);
  await ok(`configs --alter --topic orders --delete-config ${own[0]}`);
});

test("a drain empties and cordons a broker, and undrain gives it its share again", async () => {
  const others = () => partitions("orders").filter(({ replicas }) => !replicas.includes(4));
  const untouched = others();
  await ok("brokers drain 4");
  await ok("balance --status --wait");
  expect(countOn("orders", 4)).toBe(0);
  expect(others()).toEqual(expect.arrayContaining(untouched));
  expect(configOf(image(), 4, "4").get("cordoned.log.dirs")).toBe("*");
  expect(await ok("brokers drain 4 --json")).toMatchObject({ jobId: null, isDone: true });
  await ok("brokers undrain 4 --wait");
  expect([countOn("orders", 4), throttles(), metric("running")]).toEqual([4, [], 0]);
});

test("the settings pace a job, which is stored in the cluster's configs", async () => {
  const settings = { "odradek.balancer.max.moves.per.broker": 1, "odradek.balancer.throttle.bytes.per.second": 2 };
  await ok(`${defaults} --add-config ${Object.entries(settings).map((each) => each.join("="))}`);
  await cluster.settled();
  const { jobId } = await ok("topics --alter --topic orders --replication-factor 3 --json");
  await until(() => partitions("orders").some(isReassigning));
  const adding = partitions("orders").flatMap(({ addingReplicas }) => addingReplicas);
  expect(new Set(adding).size).toBe(adding.length);
  expect(throttles()).toContainEqual(["leader.replication.throttled.rate", "+2"]);
  for (const name of ["odradek.balancer.request", "odradek.balancer.status"]) {
    expect(configOf(image(), 4, "").get(name)).toContain(jobId);
  }
  await ok("balance --cancel");
  expect([throttles(), partitions("orders").some(isReassigning)]).toEqual([[], false]);
  await ok(`${defaults} --delete-config ${Object.keys(settings)}`);
  await cluster.settled();
});

test("the replication factor changes in both directions, and what cannot be done is refused", async () => {
  const factors = () => [...new Set(partitions("orders").map(({ isr }) => isr.length))];
  await ok("topics --alter --topic orders --replication-factor 4 --wait");
  expect(factors()).toEqual([4]);
  for (const [line, message] of [
    ["brokers drain 2", "Topic orders needs 4 replicas, but only 3 of the brokers can hold one. First add a broker."],
    ["topics --alter --topic orders --replication-factor 5", "Topic orders needs 5 replicas, but only 4"],
    ["topics --alter --topic orders --replication-factor 0", "must be between 1 and 32767"],
    ["kafka-topics --alter --topic orders --replication-factor 2", "can only be used with --create"],
    ["brokers drain 9", "The cluster has no broker 9."],
    ["brokers drain two", "'two' is not a node id."],
    ["brokers remove 2", "Node 2 votes in a static quorum"],
    ["balance --execute --throttle=-1", "--throttle is out of range."],
  ]) {
    expect(await run(line)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(message) });
  }
  expect(configOf(image(), 4, "2").size).toBe(0);
  await ok("topics --alter --topic orders --replication-factor 2 --wait");
  expect([factors(), [1, 2, 3, 4].map((id) => countOn("orders", id))]).toEqual([[2], [4, 4, 4, 4]]);
});

test("continuous mode waits for a manual reassignment, and then balances", async () => {
  const target = [1, 2, 3, 4].filter((id) => !partitions("orders")[0].replicas.includes(id));
  await ok(`${defaults} --add-config follower.replication.throttled.rate=1`);
  await ok("configs --alter --topic orders --add-config follower.replication.throttled.replicas=*");
  await ok("topics --create --topic skewed --replica-assignment 1,1,1,1");
  await cluster.settled();
  const client = await cluster.client();
  expect(await alterReassignments(client, [{ topic: "orders", partition: 0, replicas: target }])).toEqual([]);
  const settings = "odradek.balancer.mode=continuous,odradek.balancer.settle.ms=0,odradek.balancer.interval.ms=200";
  await ok(`${defaults} --add-config ${settings}`);
  await Bun.sleep(1_000); // several checks
  expect([isReassigning(partitions("orders")[0]), countOn("skewed", 1)]).toEqual([true, 4]);
  await ok(`${defaults} --delete-config follower.replication.throttled.rate`);
  await until(() => [1, 2, 3, 4].every((id) => countOn("skewed", id) === 1));
  const { job } = await ok("balance --status --wait --json");
  expect(job.trigger).toBe("the periodic check found an imbalance");
  expect(cluster.errors).toEqual([]);
});

test("the replicas of a lost broker are rebuilt, unless too many brokers are down", async () => {
  await ok(`${defaults} --add-config odradek.balancer.broker.gone.ms=0,odradek.balancer.max.down.brokers=0`);
  await cluster.settled();
  // Not the controller, whose successor would wait a session timeout before it fences the broker.
  const id = cluster.nodes[0].services.controllerId() === 4 ? 3 : 4;
  await cluster.nodes[id - 1].stop();
  await until(() => image().brokers.get(id).fenced);
  await Bun.sleep(1_000); // several checks
  expect(countOn("orders", id)).toBe(4);
  await ok(`${defaults} --delete-config odradek.balancer.max.down.brokers`);
  await until(() => countOn("orders", id) === 0);
  expect(partitions("orders").map(({ isr }) => isr.length)).toEqual(Array(8).fill(2));
  expect(countOn("skewed", id)).toBe(1); // its only replica
});

test("removing a broker drops it from the known brokers before it is unregistered", async () => {
  const { id } = [...image().brokers.values()].find(({ fenced }) => fenced);
  const known = () => statusIn(configOf(image(), 4, "")).known;
  expect(known()).toContain(id);
  const request = JSON.stringify({ id: "removal", action: "uncordon", brokers: [id] });
  await writeConfigs(clientAccess(await cluster.client()), [configChange("broker", "", [[REQUEST, request]])]);
  await until(() => statusIn(configOf(image(), 4, "")).requestId === "removal");
  expect(known()).toEqual([1, 2, 3, 4].filter((other) => other !== id));
});
