/**
 * What `odradek NAME` adds to Apache's scripts, against a node in this process. The scripts are compared in
 * compat-tests.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "../../tests/harness/wait.ts";
import { parseStatic } from "../broker/config/static.ts";
import { Kafka } from "../client/api/index.ts";
import { lineLogger } from "../common/runtime/logger.ts";
import { BunNet } from "../common/runtime/net/bun-net.ts";
import { machinePorts } from "../common/runtime/ports.ts";
import { type Broker, startBroker } from "../node/broker.ts";
import { topicPattern } from "./kafka-scripts/common/topic-pattern.ts";
import { parseDateTime, parseDuration } from "./kafka-scripts/consumer-groups/reset-input.ts";
import { runCommand, startCommand } from "./testing/run.ts";

const cwd = mkdtempSync(join(tmpdir(), "odradek-commands-"));
const net = new BunNet();
let broker: Broker;
let port = 0;

/** The default bootstrap server, localhost:9092, is led to this test's node; no other address is reachable. */
const ports = {
  net: {
    connect(address, events) {
      expect([9092, port]).toContain(address.port);
      return net.connect({ host: "localhost", port }, events);
    },
  },
};

function run(line: string, options = {}) {
  const [word, ...args] = line.split(" ");
  return runCommand(word, args, { cwd, ports, ...options });
}

async function json(line: string) {
  const { exitCode, stdout, stderr } = await run(`${line} --json`);
  expect(exitCode, stderr).toBe(0);
  return JSON.parse(stdout);
}

/** The broker applies a change a moment after the controller has answered. */
async function untilPrinted(line: string, holds: (result) => boolean) {
  await until(() => json(line), { holds, intervalMs: 5 });
}

beforeAll(async () => {
  const overrides = Object.entries({
    listeners: "PLAINTEXT://localhost:0,CONTROLLER://localhost:0",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "log.cleaner.backoff.ms": "100",
    "super.users": "User:ANONYMOUS",
    "offsets.topic.num.partitions": "1",
  });
  const config = parseStatic({ file: null, overrides, workingDirectory: cwd });
  const machine = machinePorts((clock) => lineLogger("silent", clock, () => {}));
  broker = await startBroker({ config, ports: machine, clusterId: null, onFatal: (error) => expect(error).toBeNull() });
  port = broker.listeners.broker.find(({ name }) => name === "PLAINTEXT").port;
  await run("topics --create --topic orders --partitions 2 --config retention.ms=9000");
  await untilPrinted("topics --list", (names) => names.includes("orders"));
  await run("consumer-groups --reset-offsets --group g --topic orders:1 --to-latest --execute");
});

afterAll(async () => {
  await broker?.stop();
  rmSync(cwd, { recursive: true, force: true });
});

describe("--json", () => {
  writeFileSync(join(cwd, "topics.json"), '\ufeff{"topics": [{"topic": "orders"}]}\r\n');
  test.each([
    ["topics --list --exclude-internal", ["orders"]],
    [
      "topics --describe --topic orders",
      [{ name: "orders", configs: { "retention.ms": "9000" }, partitions: [{ leader: 1 }, { isr: [1] }] }],
    ],
    ["topics --describe --unavailable-partitions", []],
    ["consumer-groups --list", [{ groupId: "g", type: "Classic", state: "Empty" }]],
    ["consumer-groups --describe --group g", [{ groupId: "g", members: [], offsets: [{ partition: 1, lag: 0 }] }]],
    ["consumer-groups --reset-offsets --group g --all-topics --by-duration PT1H", [{ topic: "orders", offset: 0 }]],
    [
      "configs --describe --topic orders",
      [{ name: "orders", configs: [{ value: "9000", source: "DYNAMIC_TOPIC_CONFIG" }] }],
    ],
    ["configs --describe --entity-type users", { quotas: [], scramCredentials: [] }],
    ["get-offsets --topic orders --partitions 1", [{ topic: "orders", partition: 1, offset: 0 }]],
    ["cluster list-endpoints", [{ id: 1, type: "broker" }]],
    ["metadata-quorum describe --status", { leaderId: 1, currentVoters: [{ id: 1 }] }],
    ["metadata-quorum describe --replication", [{ nodeId: 1, status: "Leader" }]],
    ["features describe", { features: expect.arrayContaining([expect.objectContaining({ name: "group.version" })]) }],
    ["reassign-partitions --list", []],
    [
      "reassign-partitions --generate --broker-list 1 --topics-to-move-json-file topics.json",
      { proposed: { partitions: [{ replicas: [1] }, { partition: 1 }] } },
    ],
    ["log-dirs --describe --topic-list none", { brokers: [{ broker: 1, logDirs: [{ partitions: [] }] }] }],
    ["broker-api-versions", [{ id: 1, apis: expect.arrayContaining([expect.objectContaining({ name: "Fetch" })]) }]],
  ])("%s", async (line, expected) => {
    expect(await json(line)).toMatchObject(expected);
  });
});

test.each([
  ["topics –-list", "typographic dash"],
  ["topics --list —topic=a", "--topic was given with a typographic dash"],
  ["kafka-topics.sh --create --topic a \u00a0--partitions 3", "--partitions begins with a space"],
  ["kafka-topics.sh --create --topic a \t--partitions 3", "--partitions begins with a space"],
  ["topics --create --topic --if-not-exists", "--topic needs a value"],
  ["topics --alter --topic orders --config retention.ms=1", "--add-config retention.ms=1"],
  ["topics --lst", "Did you mean --list?"],
  ["get-offsets --zookeeper localhost:2181", "use --bootstrap-server"],
  ["topics --list t stray", "Unexpected argument 'stray'"],
  ["topics --list --topic", "--topic needs a value"],
  ["topics --delete --topic a --topic b", "more than once"],
  ["topics --create --topic a --json", "only be used with --list or --describe"],
  ["topics --create --topic a --partitions 2147483648", "32-bit integer"],
  ["topics --create --topic orders", "already exists"],
  ["topics --list --bootstrap-server localhost", "host:port"],
  ["topics --list --command-config gone", "Cannot read gone: no such file"],
  ["kafka-topics.sh --list", "--bootstrap-server is required"],
  ["cluster", "cluster-id, unregister, unregister-controller, list-endpoints, api-versions"],
  ["features upgrade --bootstrap x", "ambiguous"],
  ["consumer-groups --describe --group gone", "not found"],
  ["delete-records --offset-json-file topics.json", 'needs "partitions" as a list'],
  ["acls --remove --topic orders", "add --force"],
])("%s fails with one line", async (line, cause) => {
  const { exitCode, stderr } = await run(line);
  expect(stderr).toMatch(/^Error: .*\n$/);
  expect(stderr).toContain(cause);
  expect(exitCode).toBe(1);
});

test("--delete refuses a topic's name that also matches other topics as a pattern", async () => {
  for (const name of ["shop.orders", "shop-orders"]) await run(`topics --create --topic ${name}`);
  const left = async () => (await run("topics --list --topic shop.*")).stdout;
  const { exitCode, stderr } = await run("topics --delete --topic shop.orders");
  expect([exitCode, await left()]).toEqual([1, "shop-orders\nshop.orders\n"]);
  expect(stderr).toContain("also matches shop-orders. To delete only that topic, use --topic 'shop[.]orders'");
  await run("topics --delete --topic shop[.]orders");
  expect(await left()).toBe("shop-orders\n");
  expect((await run("topics --delete --topic shop.orders")).exitCode).toBe(0);
});

test("older spellings of flags work", async () => {
  const { stdout } = await run(`kafka-get-offsets -broker-list localhost:${port} -topic orders --time -1`);
  expect(stdout).toBe("orders:0:0\norders:1:0\n");
});

test("flags that Kafka has removed, and that had no effect before, are accepted", async () => {
  await run("console-producer --topic old-flags", { stdin: "a\n" });
  const consumed = await run("console-consumer --new-consumer --topic old-flags --from-beginning --max-messages 1");
  expect(consumed.stdout).toBe("a\n");
  const measured = await run("consumer-perf-test --topic old-flags --messages 1 --threads 1 --num-fetch-threads 1");
  expect(measured.exitCode, measured.stderr).toBe(0);
});

test("a partial failure has exit code 1, and 0 in the script", async () => {
  const args = `--delete --group gone --bootstrap-server localhost:${port}`;
  expect((await run(`consumer-groups ${args}`)).exitCode).toBe(1);
  expect((await run(`kafka-consumer-groups.sh ${args}`)).exitCode).toBe(0);
});

test("a refused connection is retried for a limited time, with progress on a terminal", async () => {
  let attempts = 0;
  const connect = (_, events) => {
    const link = { destroy() {} };
    attempts++;
    setImmediate(() => events(link).refused());
    return link;
  };
  writeFileSync(join(cwd, "brief"), "default.api.timeout.ms=1000\nretry.backoff.ms=1\nreconnect.backoff.ms=1");
  const { exitCode, stderr } = await run("topics --list --command-config brief", {
    ports: { net: { connect } },
    isTerminal: true,
  });
  expect(stderr).toMatch(/Connecting.*Error: Connection to localhost:9092 was refused; check/s);
  expect(attempts).toBeGreaterThan(1);
  expect(exitCode).toBe(1);
});

test("ACLs are removed only where the user answers y", async () => {
  await run("acls --add --allow-principal User:ann --topic kept --topic removed");
  await untilPrinted("acls --list", (acls) => acls.length === 2);
  await run("acls --remove --topic kept --topic removed", { isTerminal: true, stdin: "n\ny\n" });
  await untilPrinted("acls --list", (acls) => acls.length < 2);
  expect(await json("acls --list")).toMatchObject([{ resourceName: "kept", operation: "ALL" }]);
});

test("add-controller reads the voter from the controller's properties", async () => {
  mkdirSync(join(cwd, "next"));
  writeFileSync(join(cwd, "next", "meta.properties"), "directory.id=AAAAAAAAAAAAAAAAAAAAAg");
  const lines = ["node.id=2", "process.roles=controller", "log.dirs=next", "controller.listener.names=C"];
  writeFileSync(
    join(cwd, "next.properties"),
    [...lines, "listeners=C://:1", "advertised.listeners=C://[::1]:2"].join("\n"),
  );
  expect((await run("metadata-quorum --command-config next.properties add-controller --dry-run")).stdout).toBe(
    "DRY RUN of adding controller 2 with directory id AAAAAAAAAAAAAAAAAAAAAg and endpoints: C://[::1]:2\n",
  );
});

test("a topic pattern is read as Java reads it, or rejected", () => {
  const names = ["a.b", "a-b", "axb", "A.B", "a.bc"];
  const matches = (pattern: string) => names.filter((name) => topicPattern(pattern).test(name));
  expect(matches("a\\.b, a\\-b")).toEqual(["a.b", "a-b"]);
  expect(matches("(?i)\\Qa.b\\E")).toEqual(["a.b", "A.B"]);
  expect(matches("'[\\w-.]{3}c'")).toEqual(["a.bc"]);
  for (const pattern of ["a++", "[a-z&&[^x]]+", "a)|(.*"]) expect(() => topicPattern(pattern)).toThrow("invalid regex");
});

test("times and durations of --reset-offsets", () => {
  expect(parseDateTime("2024-02-29T12:00:00.250-05:30")).toBe(Date.UTC(2024, 1, 29, 17, 30, 0, 250));
  for (const text of ["2023-02-29T12:00:00.000", "2024-01-01", ""])
    expect(() => parseDateTime(text)).toThrow("--to-datetime");
  expect(parseDuration("P1DT2H3M4.5S")).toBe(93_784_500);
  for (const text of ["P", "PT", "P1M", "1h"]) expect(() => parseDuration(text)).toThrow("--by-duration");
});

test("streams-application-reset deletes nothing while the application runs, or for a wrong --internal-topics", async () => {
  for (const topic of ["app-input", "app-store-changelog"]) await run(`topics --create --topic ${topic}`);
  const member = startCommand("console-consumer", ["--topic", "app-input", "--group", "app"], { ports });
  const state = async () => (await run("consumer-groups --describe --group app --state")).stdout;
  await until(async () => (await state()).includes("Stable"));
  const reset = (flags) => run(`streams-application-reset --application-id app ${flags}`);
  expect(await reset("--input-topics app-input")).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("still active"),
  });
  expect((await reset("--force --internal-topics app-input")).stderr).toContain("not an internal topic");
  expect((await reset("--force --dry-run")).exitCode).toBe(0);
  expect(await state()).toContain("Stable");
  expect((await run("topics --list")).stdout).toContain("app-store-changelog");
  expect((await reset("--force")).stdout).toMatch(/Force deleting[\s\S]*\[app-store-changelog\]\nDone/);
  member.interrupt();
  await member.finished;
}, 120_000);

test("what the broker's startup imports of the commands imports nothing else", () => {
  for (const name of ["command-list.ts", "kafka-scripts/script-aliases.ts"]) {
    const imports = new Bun.Transpiler({ loader: "ts" }).scan(
      readFileSync(join(import.meta.dir, name), "utf8"),
    ).imports;
    expect(imports.filter(({ kind }) => kind !== "dynamic-import")).toEqual([]);
  }
});

test.each([
  ["client-metrics --delete --name absent", "There is no subscription absent"],
  ["client-metrics --alter --name absent", "--alter needs --interval, --match or --metrics"],
  ["transactions forceTerminateTransaction --transactionalId absent", "TRANSACTIONAL_ID_NOT_FOUND"],
])("%s, which Apache's script reports as done, fails", async (line, message) => {
  expect(await run(line)).toMatchObject({ exitCode: 1, stdout: "", stderr: expect.stringContaining(message) });
});

test("delete-key writes a tombstone wherever the key is, and its advice removes the values from the disk", async () => {
  await run("topics --create --topic people --partitions 4 --config cleanup.policy=compact");
  await using producer = new Kafka({ brokers: [`localhost:${port}`], logLevel: 0 }).producer();
  await producer.connect();
  const keys = [
    ["anna", 3],
    ["anna", 3],
    ["anna", 0],
    ["annabel", 2],
    [Buffer.of(0xe9, 0x80), 1],
    ["\u00e9\u0080", 2],
  ];
  await producer.send({ topic: "people", messages: keys.map(([key, partition]) => ({ key, partition, value: "v" })) });
  const remove = (rest) => run(`delete-key --topic people ${rest}`);
  const found = async (filter) =>
    (await run(`search --topic people --filter ${filter}`)).stdout
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line))
      .map(({ key, partition }) => `${key} ${partition}`)
      .sort();
  expect((await remove("--key anna --dry-run")).stdout).toContain("people-3, which has 2 values");
  expect((await remove("--key anna")).stdout).toContain("without a deadline");
  await remove("--key-base64 6YA=");
  expect(await found("value==null")).toEqual(["6YA= 1", "anna 0", "anna 3"]);

  await run("configs --alter --topic people --add-config max.compaction.lag.ms=1");
  await until(async () => (await remove("--key annabel --dry-run")).stdout.includes("from the disk soon after"), 5);
  await remove("--key anna");
  await until(async () => !(await found("value!=null")).some((each) => each.startsWith("anna ")), 50);

  await run("topics --create --topic uncompacted");
  await producer.send({ topic: "uncompacted", messages: [{ key: "anna", value: "v" }] });
  for (const [rest, message] of [
    ["people --key anna", "No partition"],
    ["people --key-base64 !", "not valid base64"],
    ["people", "either --key"],
    ["uncompacted --key anna", "is not compacted"],
    ["absent --key anna", "does not exist"],
  ]) {
    const { exitCode, stderr } = await run(`delete-key --topic ${rest}`);
    expect([exitCode > 0, stderr]).toEqual([true, expect.stringContaining(message)]);
  }
}, 60_000);
