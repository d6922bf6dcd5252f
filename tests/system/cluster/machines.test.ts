/** Several nodes on each machine of a cluster of `odradek init`, under load. The tests build on each other. */
import { afterAll, expect, test } from "bun:test";
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { Kafka, logLevel } from "kafkajs";
import { readClientFile } from "../../../src/streams/client-file.ts";
import { folder, temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { OperatedMachine } from "./operator/machine.ts";

const PARTITIONS = 12;
const { path, remove } = temporary("machines");
const machines = [1, 2, 3, 4].map((number) => new OperatedMachine(folder(path, `${number}`), `127.0.0.${number + 1}`));
const [first, second, third, spare] = machines;
const acknowledged = [];
let isLoading = true;
let loading = Promise.resolve();

const invite = async (more = "") => JSON.parse(await first.output(`invite --json${more}`)).token;
const status = async () => JSON.parse((await first.run("status --json")).stdout || "{}");
const statesIn = ({ nodes = [] }) => nodes.map(({ id, state }) => `${id} ${state}`).join(", ");
const untilStatus = (holds) => until(status, { holds, intervalMs: 500, timeoutMs: 120_000 });
const untilRedundant = (...ids) =>
  untilStatus((each) => each.survivesAnyNode && statesIn(each) === ids.map((id) => `${id} up`).join(", "));

function registryOf({ propertiesFile }) {
  return `https://${/^odradek.http.listener=(.*)/m.exec(readFileSync(propertiesFile, "utf8"))[1]}`;
}

async function replicasOf(topic) {
  const described = await first.output(`topics --describe --topic ${topic}`);
  return Array.from(described.matchAll(/Replicas: (\S+)/g), ([, ids]) => ids.split(",").map(Number));
}

async function send() {
  const kafka = new Kafka({ ...readClientFile(`${path}/shop.properties`).kafka, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ metadataMaxAge: 2_000, retry: { retries: 1 } });
  await producer.connect();
  for (let number = 0; isLoading; number++) {
    const messages = [{ value: `${number}`, partition: number % PARTITIONS }];
    const [sent] = await producer.send({ topic: "orders", messages }).catch(() => []);
    if (sent) acknowledged.push(`${sent.partition}@${sent.baseOffset}=${number}`);
    await Bun.sleep(20);
  }
  await producer.disconnect();
}

function progress() {
  const count = acknowledged.length + 2 * PARTITIONS;
  return until(() => acknowledged.length > count, { timeoutMs: 120_000 });
}

afterAll(async () => {
  isLoading = false;
  await Promise.all(machines.map((machine) => machine.dispose()));
  remove();
});

test("three nodes on one machine survive nothing, and have one vote", async () => {
  await first.output(`init --nodes 3 ${await first.newAddress(3)}`);
  expect(existsSync(`${first.configDir}/certificates/server.pem`)).toBe(true);
  await first.start();
  const verdict = await untilStatus((each) => statesIn(each) === "1 up, 1001 up, 2001 up");
  expect(verdict.survivesAnyNode).toBe(false);
  expect(await first.output("status")).toContain("All brokers run on one machine");
  expect((await first.run("cluster grow")).stderr).toContain("Three replicas need three machines");
  expect((await first.output("trust list")).match(/voter/g)).toHaveLength(1);
  await first.output(`topics --create --topic orders --partitions ${PARTITIONS}`);
  expect(new Set((await replicasOf("orders")).flat())).toEqual(new Set([1, 1001, 2001]));
  await first.output(`users add shop --preset producer --output ${path}/shop.properties`);
  loading = send();
  await progress();
});

test("a machine gives up a node, and keeps its only copies", async () => {
  await first.changeNodes(2);
  expect(new Set((await replicasOf("orders")).flat())).toEqual(new Set([1, 1001]));
  expect((await first.output("nodes")).match(/^Node \d+/gm)).toEqual(["Node 1", "Node 1001"]);
  await progress();
});

test("three machines have three votes, and a new topic stays in lanes", async () => {
  await second.output(`join ${await invite()} --nodes 2 ${await second.newAddress(2)}`);
  await second.start();
  await third.output(`join ${await invite()} ${await third.newAddress(2)}`);
  await third.start();
  await until(async () => (await first.output("trust list")).match(/voter/g).length === 3, 500);
  await first.output("cluster grow");
  await third.changeNodes(2);
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
  expect(await first.output("status")).toContain("The cluster survives the loss of any machine.");
  for (const ids of await replicasOf("orders")) expect(ids.map((id) => id % 1_000).sort()).toEqual([1, 2, 3]);
  await first.output(`topics --create --topic later --partitions ${PARTITIONS}`);
  const lanes = new Set((await replicasOf("later")).map((ids) => ids.sort((a, b) => a - b).join()));
  expect(lanes).toEqual(new Set(["1,2,3", "1001,1002,1003"]));
  await progress();
});

test("a new user gets each machine's registry, whatever its port", async () => {
  await first.output(`users add viewer --preset viewer --output ${path}/viewer.properties`);
  const urls = readFileSync(`${path}/viewer.properties`, "utf8").match(/https:\/\/[\d.]+:\d+/g);
  expect(new Set(urls)).toEqual(new Set([first, second, third].map(registryOf)));
});

test("one of three machines cannot be drained", async () => {
  expect((await first.run("brokers drain 3")).stderr).toContain("two would share a machine");
});

test("the number of nodes takes an interrupted removal back", async () => {
  await first.output("brokers drain 1003 --wait");
  appendFileSync(third.propertiesFile, "odradek.nodes=1\n");
  await third.changeNodes(2);
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
  expect((await replicasOf("later")).flat()).toContain(1003);
});

test("a node returns with its share if the machine was restarted after an interrupted removal", async () => {
  await first.output("brokers drain 1003 --wait");
  const settings = readFileSync(third.propertiesFile, "utf8");
  writeFileSync(third.propertiesFile, settings.replace(/^odradek\.nodes=.*/gm, "odradek.nodes=1"));
  await third.stop();
  await third.start();
  await third.changeNodes(2);
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
  expect((await replicasOf("later")).flat()).toContain(1003);
});

test("a node that dies is restarted alone", async () => {
  const before = second.nodePids();
  process.kill(before[1], "SIGKILL");
  await until(() => second.nodePids().length === 2 && second.nodePids()[1] !== before[1]);
  expect(second.nodePids()[0]).toBe(before[0]);
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
});

test("a further node that has lost its directory gets a new one, as status says", async () => {
  await second.stop();
  rmSync(`${second.home}/data-2`, { recursive: true });
  await second.start(/data-2 is empty.*odradek nodes COUNT/);
  await untilStatus((each) => statesIn(each) === "1 up, 2 up, 3 up, 1001 up, 1002 down, 1003 up");
  expect((await first.run("status")).stdout.replace(/\s+/g, " ")).toContain("odradek nodes COUNT");
  await second.changeNodes(2);
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
});

test("a lost machine is replaced with all its nodes, and no other may stop meanwhile", async () => {
  await second.stop("SIGKILL");
  await untilStatus((each) => statesIn(each) === "1 up, 2 down, 3 up, 1001 up, 1002 down, 1003 up");
  await progress();
  expect((await third.run("brokers safe-to-stop")).exitCode).toBe(1);
  const line = `join ${await invite(" --replace 2")} ${await spare.newAddress(2)}`;
  expect((await spare.run(line)).stderr).toContain("Give --nodes 2");
  await spare.output(`${line} --nodes 2`);
  await spare.start();
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
  await progress();
});

test("a machine that lacks a further node's directory joins only once the only copies there are given up", async () => {
  await first.output("topics --create --topic given-up --replica-assignment 1003");
  await first.output("produce given-up", "lost\n");
  await third.stop();
  rmSync(`${third.home}/data-2`, { recursive: true });
  const flags = `--nodes 2 ${await third.newAddress(2)}`;
  const line = `join ${await invite(" --replace 3")} ${flags}`;
  expect(await third.run(line)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("data-2 is empty") });
  rmSync(third.configDir, { recursive: true });
  expect((await third.run(line)).stderr).toContain("Node 1003 has the only complete copy of partitions of given-up.");
  await third.output(`join ${await invite(" --replace 3 --accept-data-loss")} ${flags}`);
  await third.start();
  await first.output("produce given-up", "new\n");
  expect(await first.output("consume given-up --exit")).toBe("new\n");
  await first.output("topics --delete --topic given-up");
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
  await progress();
});

test("a further node keeps its only copy when the first node's directory is lost", async () => {
  await first.output("topics --create --topic single --replica-assignment 1003");
  await first.output("produce single", "kept\n");
  await third.stop();
  for (const lost of [third.configDir, `${third.home}/data`]) rmSync(lost, { recursive: true });
  await third.output(`join ${await invite(" --replace 3 --accept-data-loss")} --nodes 2 ${await third.newAddress(2)}`);
  await third.start();
  expect(await first.output("consume single --exit")).toBe("kept\n");
  await first.output("topics --delete --topic single");
  await untilRedundant(1, 2, 3, 1001, 1002, 1003);
});

test("back at one node a machine, every acknowledged record is there", async () => {
  for (const machine of [first, spare, third]) await machine.changeNodes(1);
  await untilRedundant(1, 2, 3);
  await progress();
  isLoading = false;
  await loading;
  const lines = (await first.output("consume orders --exit --json")).trimEnd().split("\n");
  const stored = new Set(lines.map((line) => JSON.parse(line)).map((r) => `${r.partition}@${r.offset}=${r.value}`));
  expect(acknowledged.filter((record) => !stored.has(record))).toEqual([]);
});
