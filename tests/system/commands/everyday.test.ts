/** The short commands, against the node of `odradek start`, as a new user types them. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { JoinGroup } from "../../../protocol/generated/join-group.ts";
import { SyncGroup } from "../../../protocol/generated/sync-group.ts";
import { runCommand, startCommand } from "../../../src/cli/testing/run.ts";
import { alterOffsets, listGroups } from "../../../src/client/admin/groups.ts";
import { groupLags } from "../../../src/client/admin/lag.ts";
import { encodeAssignment, encodeSubscription } from "../../../src/client/requests/consumer-protocol.ts";
import { NodeProcess, odradekIn } from "../../harness/node-process.ts";
import { temporary } from "../../harness/place.ts";
import { consecutivePorts } from "../../harness/ports.ts";
import { connect } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";
import { argv, linesOf, numbered } from "./support.ts";

const { path: cwd, remove } = temporary("everyday");
const [port, httpPort] = [await consecutivePorts(2), await consecutivePorts(1)];
const launcher = join(import.meta.dir, "../../../bin/odradek.mjs");
const address = `localhost:${port}`;
const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
const [admin, producer] = [kafka.admin(), kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })];
let node: NodeProcess;

beforeAll(async () => {
  const listener = `odradek.http.listener=localhost:${httpPort}`;
  node = new NodeProcess(cwd, ...argv(`--port ${port} --data-dir d --override ${listener} --override log.roll.ms=7d`));
  await node.said(/try it/);
  await Promise.all([admin.connect(), producer.connect()]);
});
afterAll(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await node.stop();
  remove();
});

function start(line, options = {}) {
  const [name, ...args] = argv(`${line} -b ${address}`);
  return startCommand(name, args, { cwd, ...options });
}
const run = (line, stdin = "") => start(line, { stdin }).finished;
async function ok(line, stdin = "") {
  const { exitCode, stdout, stderr } = await run(line, stdin);
  expect([exitCode, stderr]).toEqual([0, expect.not.stringContaining("Error")]);
  return stdout;
}
async function refusal(line, stdin = "") {
  const { exitCode, stderr } = await run(line, stdin);
  expect(exitCode).toBe(1);
  return stderr;
}
const records = async (topic, more = "") =>
  linesOf(await ok(`consume ${topic} -e --json ${more}`)).map((line) => JSON.parse(line));
const configOf = async (topic, name) => new RegExp(` ${name}=(\\S*)`).exec(await ok(`configs --describe ${topic}`))[1];

describe("short forms", () => {
  test("start takes a port and a directory, and names the registry", () => {
    expect(node.output).toMatch(new RegExp(`PLAINTEXT +${address}.*registry +http://localhost:${httpPort}`, "s"));
    expect(existsSync(join(cwd, "d/meta.properties"))).toBe(true);
  });

  test("a topic is an argument and never a pattern, and values take units", async () => {
    await ok("topics --create a.b --config retention.ms=7d");
    await ok("topics --create a-b");
    await ok("configs --alter a-b --add-config retention.bytes=10GB,segment.ms=90min");
    expect(await configOf("a.b", "retention.ms")).toBe("604800000");
    expect(await configOf("a-b", "retention.bytes")).toBe("10000000000");
    expect(await configOf("a-b", "segment.ms")).toBe("5400000");
    expect(await refusal("configs --alter a-b --add-config retention.ms=6M")).toContain("minutes or months");
    await ok("topics --delete a.b");
    expect(await admin.listTopics()).toEqual(["a-b"]);
    expect(await refusal("topics list")).toContain("Did you mean --list?");
    expect(await refusal("topics --delete a-b other")).toContain("Unexpected argument 'other'");
  });

  test("Apache's scripts take none of them", async () => {
    const script = (line) => runCommand("kafka-topics.sh", argv(line));
    expect((await script(`--list -b ${address}`)).stderr).toContain("Unknown option -b");
    const created = await script(`--bootstrap-server ${address} --create --topic s --config retention.ms=7d`);
    expect(created.stdout).toContain("Invalid value 7d");
  });

  test("help describes a command, and an unknown one is an error", async () => {
    expect((await odradekIn(cwd, "help", "topics")).stdout).toMatch(/\[TOPIC\].*-b, --bootstrap-server/s);
    expect((await odradekIn(cwd, "help", "produce")).stdout).not.toContain("Required");
    expect((await odradekIn(cwd, "help", "users", "add")).stdout).toContain("--preset");
    expect((await odradekIn(cwd, "help", "start")).stdout).toContain("--data-dir");
    expect((await odradekIn(cwd, "help", "--all")).stdout).toContain("import-zookeeper");
    expect(await odradekIn(cwd, "help", "topcs")).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining("Did you mean topics?"),
    });
  });

  test("console-consumer creates no topic, and reads one from its start once it exists", async () => {
    const consumer = start("console-consumer --topic ordrs --max-messages 1");
    await until(() => consumer.stderr().includes("ordrs does not exist"));
    expect(await admin.listTopics()).not.toContain("ordrs");
    await ok("produce ordrs", "first\n");
    expect((await consumer.finished).stdout).toBe("first\n");
  });
});

describe("produce and consume", () => {
  test("keys, headers, partitions, tombstones and bytes arrive as they were sent", async () => {
    await ok("topics --create plain --partitions 2");
    expect(await run("produce plain -K : -H a=1 -p 1 -Z", "k:v:w\ngone:\n")).toMatchObject({
      stderr: "Produced 2 records to plain.\n",
    });
    const stored = await ok("produce plain -k é -p 1 --json", Buffer.from([0xff, 0x1b, 0x0a]));
    expect(JSON.parse(stored)).toEqual({ topic: "plain", partition: 1, offset: 2 });
    expect(await records("plain")).toMatchObject([
      { partition: 1, key: "k", value: "v:w", headers: [{ key: "a", value: "1" }] },
      { key: "gone", value: null },
      { key: "é", value: "/xs=", valueEncoding: "base64" },
    ]);
    const piped = start("consume plain -e -o 2 -K \\t");
    await piped.finished;
    expect(piped.stdoutBytes()).toEqual(Buffer.concat([Buffer.from("é\t"), Buffer.from([0xff, 0x1b, 0x0a])]));
    expect((await start("consume plain -e", { isTerminal: true }).finished).stdout).not.toContain("\x1b");
    expect(await refusal("produce plain -p 2", "x\n")).toContain("no partition 2");
  });

  test.each([
    ["marked", "-K :", "\ufeffk:a\r\n\r\n\ufeffk:b", ["k=a", "k=b"]],
    ["lone-cr", "", 'a,"x\ry"\r\nb\r', ['null=a,"x\ry"', "null=b\r"]],
    ["raw", "--raw", "\ufeffa\r\nb\rc\n", ["null=\ufeffa\r", "null=b\rc"]],
  ])("a file's lines are read as its editor shows them, or raw: %s", async (topic, flags, text, expected) => {
    await ok(`produce ${topic} ${flags}`, text);
    expect(linesOf(await ok(`consume ${topic} -e -K =`))).toEqual(expected);
  });

  test("produce names what is wrong with its input, and sends nothing after a line that fails", async () => {
    const utf16 = (text) => Buffer.from(text, "utf16le");
    for (const bytes of ["\ufeffab\r\nc\r\n", "ab\nc\n"].flatMap((text) => [utf16(text), utf16(text).swap16()]))
      expect(await refusal("produce wide", bytes)).toMatch(/Produced 0 records.*UTF-16/s);
    expect(await refusal("produce a/b", "x\n")).toMatch(/'\.', '_' and '-'/);
    for (const length of [(1 << 20) + 1, 2 << 20])
      expect(await refusal("produce large", `a\n${"x".repeat(length)}\nb\n`)).toContain("Stopped at line 2");
    expect(await ok("consume large -e")).toBe("a\na\n");
  });

  test.skipIf(!existsSync("/dev/full"))("streams that cannot be written or read are an error", async () => {
    const inShell = (line) => Bun.$`sh -c ${line} ${launcher} ${address}`.nothrow().quiet();
    const full = await inShell('echo a | "$0" produce receipts --json -b "$1" >/dev/full');
    expect([full.exitCode, `${full.stderr}`]).toEqual([1, expect.stringContaining("ENOSPC")]);
    expect(`${(await inShell('"$0" produce receipts -b "$1" <.')).stderr}`).toContain("input: it is a directory");
  });

  test("consume and replay say that they stop at an open transaction", async () => {
    for (const topic of ["held", "held-copy"]) await ok(`topics --create ${topic}`);
    await ok("produce held", "before\n");
    const transactional = kafka.producer({ transactionalId: "o", createPartitioner: Partitioners.DefaultPartitioner });
    await transactional.connect();
    const transaction = await transactional.transaction();
    await transaction.send({ topic: "held", messages: [{ value: "open" }] });
    await ok("produce held", "after\n");
    const stderrs = () =>
      Promise.all(
        ["consume held -e", "consume held -e --last 5", "replay held --to held-copy"].map(
          async (line) => (await run(line)).stderr,
        ),
      );
    const warned = await stderrs();
    await transaction.abort();
    await transactional.disconnect();
    for (const stderr of warned) expect(stderr).toContain("open transaction at offset 1 of held-0");
    await until(async () => (await ok("consume held -e")) === "before\nafter\n");
    expect(await stderrs()).toEqual(["", "", ""]);
  });

  test("consume creates no topic and no group", async () => {
    expect(await refusal("consume plaim")).toContain("Topic plaim does not exist. Did you mean plain?");
    expect(await admin.listTopics()).not.toContain("plaim");
    expect((await admin.listGroups()).groups.filter(({ groupId }) => !groupId.startsWith("console-"))).toEqual([]);
  });

  test("it reads committed records, and ends at a transaction's marker", async () => {
    await ok("topics --create payments");
    const transactional = kafka.producer({ transactionalId: "t", createPartitioner: Partitioners.DefaultPartitioner });
    await transactional.connect();
    for (const end of ["commit", "abort"]) {
      const transaction = await transactional.transaction();
      await transaction.send({ topic: "payments", messages: [{ value: end }] });
      await transaction[end]();
    }
    await transactional.disconnect();
    await until(async () => (await admin.fetchTopicOffsets("payments"))[0].high === "4");
    for (const from of ["", "--last 5"]) expect(await ok(`consume payments -e ${from}`)).toBe("commit\n");
  });

  test("it starts at a time or at the last records, and goes on without a gap", async () => {
    await ok("topics --create timed --partitions 3");
    const minutesAgo = (n) => `${Date.now() - 60_000 * (30 - n) + 30_000}`;
    const messages = Array.from({ length: 30 }, (_, n) => ({
      value: `${n}`,
      partition: n % 3,
      timestamp: minutesAgo(n),
    }));
    await producer.send({ topic: "timed", messages });
    expect(linesOf(await ok("consume timed -e --since 4m")).sort()).toEqual(["26", "27", "28", "29"]);
    expect(await ok("consume timed -e --last 4")).toBe("26\n27\n28\n29\n");
    expect(await ok("consume timed -e --last 2 -p 0")).toBe("24\n27\n");
    const followers = [start("consume timed --last 1 -n 3"), start("consume timed --last 0 -n 2")];
    await until(() => followers.every((each) => each.stderr().includes("Waiting")));
    await ok("produce timed -p 1", "a\nb\n");
    const outputs = await Promise.all(followers.map(async ({ finished }) => (await finished).stdout));
    expect(outputs).toEqual(["29\na\nb\n", "a\nb\n"]);
  });

  test("an import registers its schema without a flag, as the cluster's first, and an export has it again", async () => {
    const valueSchema = { schemaType: "AVRO", schema: '"string"' };
    expect(await ok("topics --list")).not.toContain("_schemas");
    await ok("topics --create named");
    await ok("replay --file - --to named", JSON.stringify({ value: "\0\0\0\0\x07\x02a", valueSchema }));
    expect(await records("named")).toMatchObject([{ valueDecoded: { text: '"a"', schemaId: 1 }, valueSchema }]);
  });

  test("a topic's schema encodes and decodes without a flag, also for search", async () => {
    const fields = [{ name: "id", type: "long" }];
    await fetch(`http://localhost:${httpPort}/subjects/typed-value/versions`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ schema: JSON.stringify({ type: "record", name: "Order", fields }) }),
    });
    await ok("produce typed", '{"id":9007199254740993}\n');
    expect(await refusal("produce typed", '{"id":"x"}\n')).toContain("on line 1");
    expect(await ok("consume typed -e")).toBe('{"id":9007199254740993}\n');
    expect((await records("typed", "--raw"))[0]).toMatchObject({ valueBytes: 13 });
    expect(JSON.parse(await ok("search typed")).valueDecoded.format).toBe("avro");
    await ok("produce typed --raw", "\0\0\0\0\x63abcd\n");
    expect((await run("consume typed -e")).stderr).toContain("WARN The value at offset 1 of partition 0");
    const down = `--schema-registry-url http://localhost:${await consecutivePorts(1)}`;
    expect(await run(`consume typed -e ${down}`)).toMatchObject({ exitCode: 1, stdout: "" });
    expect(await refusal(`produce typed ${down}`, '{"id":1}\n')).toContain("registry");
  });
});

describe("lag", () => {
  test("lists a partition without an offset outside the total, follows a reset, and can watch", async () => {
    await ok("topics --create jobs --partitions 2");
    await ok("produce jobs -p 0", numbered(10));
    await ok("produce jobs -p 1", numbered(100));
    await ok("consumer-groups --reset-offsets --group billing --topic jobs:0 --to-offset 7 --execute");
    expect(JSON.parse(await ok("lag billing --json"))).toMatchObject([
      {
        lag: 3,
        partitions: [
          { offset: 7, lag: 3 },
          { offset: null, endOffset: 100, lag: null },
        ],
      },
    ]);
    expect(await ok("lag billing")).toMatch(/jobs +1 +none +100 +-\n.*Its lag is 3, not counting 1 partition without/);
    const watch = start("lag --watch --interval 1s");
    await until(() => /billing +Empty +3 +jobs/.test(watch.stdoutBytes().toString()));
    await ok("consumer-groups --reset-offsets billing --topic jobs --by-duration 1h --execute");
    await until(() => /billing +Empty +110 /.test(watch.stdoutBytes().toString()));
    watch.interrupt();
    expect((await watch.finished).exitCode).toBe(130);
    expect(await refusal("lag biling")).toContain("Did you mean billing?");
  });

  test("reads an assignment that lacks its last field, and asks for many groups at once", async () => {
    await ok("topics --create assigned");
    const client = await connect(address);
    try {
      const coordinator = await client.retry(() => client.coordinator("group", "cut"));
      const protocols = [{ name: "range", metadata: encodeSubscription(["assigned"], [], -1, null) }];
      const member = { groupId: "cut", groupInstanceId: "one", protocolType: "consumer" };
      const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 };
      const join = { ...member, ...timeouts, memberId: "", protocols, reason: null };
      const { memberId, generationId } = await client.send(coordinator, JoinGroup, join);
      const assignment = encodeAssignment([{ topic: "assigned", partition: 0 }]).subarray(0, -4);
      const assignments = [{ memberId, assignment }];
      await client.send(coordinator, SyncGroup, {
        ...member,
        memberId,
        generationId,
        protocolName: "range",
        assignments,
      });
      expect(await ok("lag")).toMatch(/billing +Empty +110 +jobs\n.*cut +Stable +- +assigned/s);

      const ids = Array.from({ length: 300 }, (_, n) => `many-${n}`);
      await Promise.all(ids.map((id) => alterOffsets(client, id, [{ topic: "jobs", partition: 0, offset: 4 }])));
      const listed = (await listGroups(client)).filter(({ groupId }) => ids.includes(groupId));
      const send = spyOn(client, "send");
      expect((await groupLags(client, listed)).map(({ lag }) => lag)).toEqual(ids.map(() => 6));
      expect(send.mock.calls.length).toBeWithin(1, 12);
    } finally {
      client.close();
    }
  });
});

describe("replay", () => {
  test("sends dead letters back to their partitions, and later only the new ones", async () => {
    await ok("topics --create work --partitions 3");
    await ok("topics --create work-dlt");
    const origin = "-H __connect.errors.topic=work -H __connect.errors.partition=2";
    await ok(`produce work-dlt -K : ${origin}`, "a:1\nb:2\n");
    expect(await ok("replay work-dlt --to work --dry-run")).toBe("Would send 2 records to work.\n");
    const { records: sent, cursor } = JSON.parse(await ok("replay work-dlt --to work --json"));
    await ok("produce work-dlt -k a", "3\n");
    expect([sent, await ok(`replay work-dlt --to work --after ${cursor}`)]).toEqual([
      2,
      expect.stringContaining("Sent 1 record to work."),
    ]);
    expect(await ok("consume work -e -p 2 -K =")).toBe("a=1\nb=2\na=3\n");
  });

  test("takes filters and files, and sends more than one part", async () => {
    for (const topic of ["many", "copy"]) await ok(`topics --create ${topic}`);
    const text = numbered(101_500);
    await ok("produce many", text);
    expect(await ok("replay many --to copy")).toContain("Sent 101,500 records");
    expect(await ok("consume copy -e")).toBe(text);
    expect(await ok("replay many --to copy --regex ^99999$")).toContain("Sent 1 record ");
    writeFileSync(join(cwd, "export.jsonl"), await ok("consume many -n 2 --json"));
    await ok("replay --file export.jsonl --to copy");
    expect(await ok("consume copy -e -o 101500")).toBe("99999\n0\n1\n");
  });

  test("counts the records for which its filter has no result, and reads a file from standard input", async () => {
    await ok("produce mixed", '{"id":1}\n{"id":5}\n{}\nno JSON\n');
    const { stdout, stderr } = await run("replay mixed --to copy --filter value.id>3 --json");
    expect(JSON.parse(stdout)).toMatchObject({ records: 1, withoutFilterResult: 2 });
    expect(stderr).toContain("The filter has no result for 2 records");
    expect(await ok("replay --file - --to copy", await ok("consume mixed -e --json"))).toContain("Sent 4 records");
  });

  test("after Ctrl-C, its cursor continues without a gap or a repetition", async () => {
    for (const topic of ["long --partitions 3", "resumed"]) await ok(`topics --create ${topic}`);
    await ok(
      "produce long -K :",
      numbered(5_000, (n) => `${n}:${n}`),
    );
    let after = "";
    // The progress line of a terminal shows when to interrupt: before the first request, and between two.
    for (const progress of ["Produced 0", "Produced 2,000"]) {
      const onError = (text) => text.includes(progress) && running.interrupt();
      const running = start(`replay long --to resumed --json ${after}`, { isTerminal: true, onError });
      const { exitCode, stdout } = await running.finished;
      expect([exitCode, stdout]).toEqual([130, expect.stringContaining('"interrupted": true')]);
      after = `--after ${JSON.parse(stdout).cursor}`;
    }
    expect(await ok(`replay long --to resumed ${after}`)).toContain("Sent 1,000 records");
    expect(linesOf(await ok("consume resumed -e")).sort()).toEqual(linesOf(numbered(5_000)).sort());
  });

  test("refuses a missing topic and records that would expire, and says what was stored before a rejection", async () => {
    expect(await refusal("replay timed --to nowhere")).toContain("does not exist");
    await ok("topics --create brief --config retention.ms=10min");
    expect(await refusal("replay timed --to brief --keep-timestamps")).toContain("would delete");
    expect(await records("brief")).toEqual([]);
    await ok("topics --create table --config cleanup.policy=compact");
    expect(await refusal("replay payments --to table")).toMatch(/Record 1 has no key.* 0 of 1 records are stored\./);
  });
});
