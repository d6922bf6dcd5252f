/** Large replays, and the paths from bytes to bytes in `consume` and `produce`, against a plain model. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Deliveries } from "../../../src/cli/odradek-commands/records/deliveries.ts";
import { startCommand } from "../../../src/cli/testing/run.ts";
import { Session } from "../../../src/services/http/kafka/session.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { root, temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { argv, linesOf } from "./support.ts";

/** More than one part of a replay. */
const COUNT = 104_000;
let cluster = null;
let address = "";
beforeAll(async () => {
  cluster = await startHttpCluster(1);
  address = `127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`;
});
afterAll(() => cluster.stop());

function start(line, options = {}) {
  const [name, ...args] = argv(`${line} -b ${address}`);
  return startCommand(name, args, options);
}
async function ok(line) {
  const { exitCode, stdout, stderr } = await start(line).finished;
  expect([exitCode, stderr]).toEqual([0, expect.not.stringContaining("Error")]);
  return stdout;
}
const stored = async (topic) => linesOf(await ok(`consume ${topic} -e --json`)).map((line) => JSON.parse(line));

const bytes = (text) => (text === null ? null : Buffer.from(text));
async function write(topic, partition, all, codec = "none") {
  const encoded = all.map(({ timestamp, key, value, headers = [] }) => ({
    timestamp,
    key: bytes(key),
    value: bytes(value),
    headers: headers.map((header) => ({ key: header.key, value: bytes(header.value) })),
  }));
  const batch = { topic, partition, records: buildBatch(encoded, { codec }) };
  await until(async () => typeof (await Session.own(cluster.nodes[0].services, null).write([batch]))[0] === "number");
}

/** Returns the records in the order of their timestamps, which all differ. `change` may alter one. */
async function fill(topic, partitions, random, change = (record) => record) {
  await ok(`topics --create ${topic} --partitions ${partitions}`);
  const firstMs = Date.now() - COUNT;
  const all = Array.from({ length: COUNT }, (_, n) => {
    const headers = n % 7 === 0 ? [{ key: "trace", value: n % 2 ? null : `é${n}` }] : [];
    const value = n % 1_001 === 5 ? null : `${n}`.padEnd(random.below(40), "x");
    const record = { partition: random.below(partitions), timestamp: firstMs + n, key: `k${n % 500}`, value, headers };
    return change(record, n);
  });
  for (const [partition, own] of Map.groupBy(all, (record) => record.partition)) {
    while (own.length > 0) {
      const codec = ["none", "lz4", "zstd"][random.below(3)];
      await write(topic, partition, own.splice(0, [1, 100, 6_000][random.below(3)]), codec);
    }
  }
  return all;
}

const lineOf = ({ timestamp, key, value, headers }) =>
  JSON.stringify([timestamp, key, value, headers.map((header) => [header.key, header.value])]);
/** A hash for each partition, because a difference of so many lines takes minutes to print. */
const digests = (records, partitionOf = ({ partition }) => partition) =>
  [0, 1, 2].map((id) => {
    const own = records.filter((record) => partitionOf(record) === id);
    return [own.length, Bun.hash(own.map(lineOf).join())];
  });
const hashed = ({ key }) => partitionForKey(Buffer.from(key), 3);

test("a large replay merges the partitions by time, and hashes the keys or keeps the partitions", async () => {
  const all = await fill("source", 3, new Prng(1));
  for (const topic of ["hashed", "kept"]) await ok(`topics --create ${topic} --partitions 3`);
  expect(await ok("replay source --to hashed --keep-timestamps")).toContain("Sent 104,000 records");
  expect(digests(await stored("hashed"))).toEqual(digests(all, hashed));

  // It is interrupted within its first requests, and continued.
  const onError = (text) => /Produced [1-9]/.test(text) && running.interrupt();
  const line = "replay source --to kept --keep-timestamps --keep-partitions --json";
  const running = start(line, { isTerminal: true, onError });
  const { records, cursor } = JSON.parse((await running.finished).stdout);
  expect(records).toBeWithin(1, COUNT);
  await ok(`${line} --after ${cursor}`);
  expect(digests(await stored("kept"))).toEqual(digests(all));

  const printed = all.filter(({ partition }) => partition === 1).map(({ key, value }) => `${key}=${value}\n`);
  expect((await ok("consume source -e -p 1 -K =")) === printed.join("")).toBe(true);
  for (const count of [1, 2, 150])
    expect(await ok(`consume source -p 1 -K = -n ${count}`)).toBe(printed.slice(0, count).join(""));
});

test("in a large replay, a dead letter and a key that the target has go to their partitions", async () => {
  const origin = Object.entries({ "__connect.errors.topic": "returned", "__connect.errors.partition": "2" });
  const headers = origin.map(([key, value]) => ({ key, value }));
  const letterAt = 60_000;
  const all = await fill("letters", 2, new Prng(2), (record, n) =>
    n === letterAt ? { ...record, key: "letter", headers } : record,
  );
  expect([hashed({ key: "letter" }), hashed({ key: "k1" })]).toEqual([0, 2]);
  for (const topic of ["returned", "used"]) await ok(`topics --create ${topic} --partitions 3`);
  await ok("replay letters --to returned --keep-timestamps");
  expect(digests(await stored("returned"))).toEqual(digests(all, (each) => (each.key === "letter" ? 2 : hashed(each))));

  await write("used", 1, [{ timestamp: Date.now(), key: "k1", value: "first" }]);
  await ok("replay letters --to used");
  const places = (await stored("used")).filter(({ key }) => key === "k1").map(({ partition }) => partition);
  expect(places).toEqual(new Array(1 + COUNT / 500).fill(1));
});

test("a large replay stops before a record that the target cannot take, and counts what is stored", async () => {
  const changes = { 30000: { value: "x".repeat(5_000) }, 50000: { key: null }, 70000: { timestamp: 1 } };
  await fill("flawed", 1, new Prng(3), (record, n) => ({ ...record, ...changes[n] }));
  for (const [topic, config, flags, message] of [
    ["narrow", "max.message.bytes=4000", "", /Record 30,001 was rejected/],
    ["table", "cleanup.policy=compact", "", /Record 50,001 has no key/],
    ["brief", "retention.ms=1d", "--keep-timestamps", /would delete 1 record/],
  ]) {
    await ok(`topics --create ${topic} --config ${config}`);
    const { exitCode, stderr } = await start(`replay flawed --to ${topic} ${flags}`.trim()).finished;
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(message)]);
    const said = /([\d,]+)( of [\d,]+)? records (are stored|to)/.exec(stderr)[1];
    expect((await cluster.http[0](`GET /topics/${topic}`)).body.records).toBe(Number(said.replace(",", "")));
  }
});

/** Runs a replay of `from`, which waits for `change` once some of its records are stored. */
async function replayDuring(from, to, change, flags = "") {
  await ok(`topics --create ${to}`);
  const { results } = Deliveries.prototype;
  const spy = spyOn(Deliveries.prototype, "results").mockImplementationOnce(async function () {
    const all = await results.call(this);
    await change();
    return all;
  });
  return start(`replay ${from} --to ${to} ${flags}`.trim()).finished.finally(() => spy.mockRestore());
}

async function createAgain(topic) {
  await cluster.http[0](`DELETE /topics/${topic}`);
  await cluster.settled();
  await ok(`topics --create ${topic}`);
}

test("a large replay says so if its target or its source changes meanwhile", async () => {
  await fill("changing", 1, new Prng(4));
  const countOf = async (topic) => (await cluster.http[0](`GET /topics/${topic}`)).body.records;
  const renewed = await replayDuring("changing", "renewed", () => createAgain("renewed"));
  expect([renewed.exitCode, renewed.stderr]).toEqual([1, expect.stringContaining("renewed was deleted and created")]);

  const purge = () => cluster.http[0]("POST /topics/changing/purge", { partition: 0, beforeOffset: 90_000 });
  const purged = await replayDuring("changing", "purged", purge, "--json");
  const { records, deletedRecords } = JSON.parse(purged.stdout);
  expect([records, records + deletedRecords]).toEqual([await countOf("purged"), COUNT]);
  expect(purged.stderr).toContain(`deleted up to ${deletedRecords} records`);
});

test("a large replay whose source is created again says how many records are stored", async () => {
  await fill("vanishing", 1, new Prng(5));
  const { exitCode, stderr } = await replayDuring("vanishing", "partial", () => createAgain("vanishing"));
  const { records } = (await cluster.http[0]("GET /topics/partial")).body;
  const message = `created again during the search. ${records.toLocaleString("en")} records are stored.`;
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(message)]);
});

test("consume decodes the records with a schema among stored ones, in their order", async () => {
  const { body } = await cluster.http[0]("POST //subjects/mixed-value/versions", { schema: '"string"' });
  const framed = `\0\0\0\0${String.fromCharCode(body.id)}\x02a`;
  const values = ["one", "two", framed, "three", null, "four"];
  await ok("topics --create mixed");
  await write(
    "mixed",
    0,
    values.map((value, n) => ({ timestamp: Date.now(), key: n === 1 ? framed : "k", value })),
  );
  const registry = `--schema-registry-url ${cluster.nodes[0].httpUrl}`;
  expect(await ok(`consume mixed -e ${registry}`)).toBe('one\ntwo\n"a"\nthree\nnull\nfour\n');
  expect(await ok(`consume mixed -n 3 -K = ${registry}`)).toBe('k=one\n"a"=two\nk="a"\n');
});

test("produce sends the lines of a redirected file that span its reads", async () => {
  const { path, remove } = temporary("redirected");
  using _ = { [Symbol.dispose]: remove };
  const text = Array.from({ length: 40 }, (_, n) => `${String(n).padEnd(n * 1_000, String(n % 10))}\n`).join("");
  writeFileSync(join(path, "lines"), text);
  await Bun.$`node ${root}/bin/odradek.mjs produce redirected -b ${address} < ${join(path, "lines")}`.quiet();
  expect((await ok("consume redirected -e")) === text).toBe(true);
});
