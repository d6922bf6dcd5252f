/** Bad bits under real nodes: their repair from a replica or the remote tier, and `odradek salvage` where there is none. */

import { afterEach, expect, test } from "bun:test";
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { type ClusterNode, type ClusterOptions, startCluster } from "../../harness/cluster.ts";
import { hasBtrfs, LoopDevice } from "../../harness/loop-device.ts";
import { ERRORS_OF } from "../../harness/node-checks.ts";
import { apacheAvailable, temporary } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";
import { until } from "../../harness/wait.ts";

const TIMEOUT_MS = 900_000;
const hasKcat = Bun.which("kcat") !== null;
const cleanup: (() => unknown)[] = [];
afterEach(async () => {
  for (const each of cleanup.splice(0).reverse()) await each();
}, 120_000);

const command = (name: string, { bootstrap }: ClusterNode, ...args: string[]) =>
  runCommand(name, ["--bootstrap-server", bootstrap, ...args]);

/** The first node leads "orders". */
async function begin(options: ClusterOptions, ...configs: string[]) {
  const cluster = await startCluster({ kind: "odradek", ...options });
  cluster.expectErrors(ERRORS_OF.corruption);
  cleanup.push(() => cluster.dispose());
  const { nodes } = cluster;
  const flags = [
    "--replica-assignment",
    nodes.map(({ id }) => id).join(":"),
    ...configs.flatMap((each) => ["--config", each]),
  ];
  expect(await command("topics", nodes[0], "--create", "--topic", "orders", ...flags)).toMatchObject({ exitCode: 0 });
  const producer = new Kafka({ brokers: [nodes[0].bootstrap], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
  cleanup.push(() => producer.disconnect());
  const send = (...values: (string | Buffer)[]) =>
    producer.send({ topic: "orders", acks: -1, messages: values.map((value) => ({ value })) });
  return { nodes, node: nodes[0], send };
}

function segmentsOf({ directory }: ClusterNode, log = "orders-0"): string[] {
  const names = readdirSync(join(directory, log)).filter((name) => name.endsWith(".log"));
  return names.sort().map((name) => join(directory, log, name));
}

function damage(path: string, at: number | string, mask = 1): void {
  const position = typeof at === "number" ? at : readFileSync(path).indexOf(at);
  expect(position).toBeGreaterThanOrEqual(0);
  const [file, byte] = [openSync(path, "r+"), Buffer.alloc(1)];
  readSync(file, byte, 0, 1, position);
  writeSync(file, Uint8Array.of(byte[0] ^ mask), 0, 1, position);
  closeSync(file);
}

async function offsetsIn({ bootstrap }: ClusterNode, ...args: string[]): Promise<number[]> {
  const { stdout } = await run([
    "kcat",
    "-b",
    bootstrap,
    "-t",
    "orders",
    "-C",
    "-e",
    "-f",
    "%o ",
    "-X",
    "check.crcs=true",
    ...args,
  ]);
  return stdout.split(" ").slice(0, -1).map(Number);
}

const span = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);

/** The batches that these nodes have sent to other brokers. */
async function bytesSentBy(nodes: readonly ClusterNode[]): Promise<number> {
  const pages = nodes.map(async ({ output }) => (await fetch(/http:\/\/\S+\/metrics/.exec(output)[0])).text());
  const samples = [
    ...(await Promise.all(pages))
      .join("")
      .matchAll(/^kafka_server_brokertopicmetrics_replicationbytesout_total(?:\{.*\})? (\S+)$/gm),
  ];
  return samples.reduce((sum, [, value]) => sum + Number(value), 0);
}

test.skipIf(!hasKcat)(
  "a leader under load repairs a bad bit with no ISR change, and with less than a segment of traffic",
  async () => {
    const [megabytes, segmentBytes] = isLong ? [2_100, 1 << 30] : [20, 8 << 20];
    const settings = { "min.insync.replicas": "2", "odradek.metrics.listener": "127.0.0.1:0" };
    const { nodes, node, send } = await begin({ nodes: 3, settings }, `segment.bytes=${segmentBytes}`);
    for (const n of span(0, megabytes)) await send(Buffer.alloc(1_000_000, n));
    const changes = async () => {
      const dump = await runCommand("dump-log", [
        "--cluster-metadata-decoder",
        "--files",
        segmentsOf(node, "__cluster_metadata-0").join(),
      ]);
      expect(dump.stdout).toContain("PARTITION_RECORD");
      return dump.stdout.split("PARTITION_CHANGE_RECORD").length;
    };
    const [changesBefore, sentBefore] = [await changes(), await bytesSentBy(nodes.slice(1))];
    const [path] = segmentsOf(node);
    const position = statSync(path).size >> 1;
    const offset = Math.floor((position + 5_000) / 1_000_072);
    damage(path, position + 5_000);
    const beganMs = performance.now();
    const read = offsetsIn(node, "-o", `${offset}`, "-c", "2");
    const waitsMs: number[] = [];
    while (!node.output.includes(`orders-0: Repaired offsets ${offset} to ${offset}`)) {
      const sentMs = performance.now();
      await send(...span(0, 10).map(() => Buffer.alloc(1_000)));
      waitsMs.push(performance.now() - sentMs);
    }
    const tookMs = performance.now() - beganMs;
    const traffic = (await bytesSentBy(nodes.slice(1))) - sentBefore;
    expect(await read).toEqual([offset, offset + 1]);
    expect(traffic).toBeWithin(1_000_000, 2_000_000);
    expect(await changes()).toBe(changesBefore);
    expect((await run(["cmp", path, segmentsOf(nodes[1])[0]])).exitCode).toBe(0);
    expect((await command("doctor", node)).stdout).toContain("Broker 1 has repaired corrupt segments of orders-0");
    const longest = Math.round(Math.max(...waitsMs));
    console.log(
      `${megabytes} MB: repaired in ${Math.round(tookMs)} ms with ${traffic} bytes; ${waitsMs.length} writes, the longest ${longest} ms`,
    );
  },
  TIMEOUT_MS,
);

test.skipIf(!hasKcat)(
  "a killed single node gets back all but its bad batches, by the commands that doctor prints",
  async () => {
    const settings = {
      "offsets.topic.num.partitions": "1",
      "odradek.journal.bytes": "0",
      "replica.high.watermark.checkpoint.interval.ms": "200",
    };
    const { node, send } = await begin({ nodes: 1, settings });
    for (const n of span(0, 40)) await send(...span(0, 100).map((each) => `record ${100 * n + each};`));
    const group = (...args: string[]) => command("consumer-groups", node, "--group", "billing", ...args);
    for (const offset of ["10", "20", "3333"])
      await group("--reset-offsets", "--topic", "orders", "--to-offset", offset, "--execute");
    await until(() =>
      /__consumer_offsets 0 3/.test(readFileSync(join(node.directory, "replication-offset-checkpoint"), "utf8")),
    );
    await node.kill();
    damage(segmentsOf(node)[0], "record 250;");
    damage(segmentsOf(node, "__consumer_offsets-0")[0], "billing");
    await node.start();
    await send("a write before the salvage");
    expect(await offsetsIn(node, "-o", "300")).toEqual(span(300, 4_001));
    expect(await offsetsIn(node, "-c", "200")).toEqual(span(0, 200));

    const { stdout } = await command("doctor", node, "--timeout-ms", "2000");
    const printed = Array.from(stdout.matchAll(/`odradek salvage (.*?)`/g), ([, flags]) => flags.split(" "));
    expect(printed).toHaveLength(2);
    const plan = await command("salvage", node);
    expect(plan.stdout).toMatch(/Drop offsets 200 to 299, which no other copy has.*Nothing was changed/s);
    expect(plan.stdout).toContain("A key whose tombstone is dropped may return");
    for (const flags of printed) {
      expect(await runCommand("salvage", [...flags, "--execute"])).toMatchObject({
        exitCode: 0,
        stdout: expect.stringContaining("are kept in"),
      });
    }
    for (const _ of ["running", "after another crash"]) {
      expect(await offsetsIn(node)).toEqual([...span(0, 200), ...span(300, 4_001)]);
      expect((await group("--describe")).stdout).toMatch(/orders +0 +3333 /);
      await node.kill();
      await node.start();
    }
    expect((await command("salvage", node, "--topic", "orders")).stdout).toBe("All batches are readable.\n");
    await node.stop();
    expect(await run([process.execPath, "bin/odradek.mjs", "verify", node.directory])).toMatchObject({ exitCode: 0 });
    if (!isLong || !apacheAvailable()) return;
    await node.start("apache");
    expect(await offsetsIn(node)).toHaveLength(3_901);
    expect((await group("--describe")).stdout).toMatch(/orders +0 +3333 /);
  },
  TIMEOUT_MS,
);

test.skipIf(!hasKcat)(
  "an only replica takes a bad batch from the remote tier",
  async () => {
    const store = temporary("tier");
    cleanup.push(store.remove);
    const settings = {
      "remote.log.storage.system.enable": "true",
      "odradek.remote.storage.url": `file://${store.path}`,
      "remote.log.manager.task.interval.ms": "100",
      "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
      "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
    };
    const { node, send } = await begin({ nodes: 1, settings }, "remote.storage.enable=true", "segment.bytes=1048576");
    for (const n of span(0, 5)) await send(Buffer.alloc(300_000, n));
    await until(
      async () =>
        (await command("get-offsets", node, "--topic", "orders", "--time", "-5")).stdout.includes("orders:0:2"),
      200,
    );
    await node.stop();
    damage(segmentsOf(node)[0], 400_000);
    await node.start();
    expect(await offsetsIn(node)).toEqual(span(0, 5));
    expect(node.output).toMatch(/Repaired offsets 1 to 1 .* from the remote tier/);
  },
  TIMEOUT_MS,
);

test.skipIf(!hasKcat)(
  "a single node goes on after a bad bit in its metadata log, and after the loss of a topic's records there",
  async () => {
    const { node, send } = await begin({ nodes: 1 });
    await send("first");
    await command("topics", node, "--create", "--topic", "later", "--config", "retention.ms=4711000");
    const salvage = (...args: string[]) => runCommand("salvage", ["--metadata", node.directory, ...args]);
    expect(await salvage()).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("stop the node first") });
    for (const [n, [mask, plan]] of (
      [
        [1, "Nothing is lost"],
        [0x33, "Register orders again"],
      ] as const
    ).entries()) {
      await node.stop();
      damage(segmentsOf(node, "__cluster_metadata-0")[0], "orders", mask);
      expect((await salvage()).stdout).toContain(plan);
      await expect(node.start()).rejects.toThrow(`odradek salvage --metadata ${node.directory}`);
      expect(await salvage("--execute")).toMatchObject({ exitCode: 0 });
      await node.start();
      await send("next");
      expect(await offsetsIn(node)).toEqual(span(0, n + 2));
      expect((await command("topics", node, "--describe")).stdout).toContain("retention.ms=4711000");
    }
  },
  TIMEOUT_MS,
);

test.skipIf(!hasBtrfs || !hasKcat)(
  "a single node on btrfs goes on serving after the scan has met an I/O error",
  async () => {
    const settings = { "odradek.scan.bytes.per.second": `${1 << 30}`, "odradek.journal.bytes": "0" };
    const { node, send } = await begin({ nodes: 1, settings }, "segment.bytes=1048576");
    for (const n of span(0, 5)) await send(`record ${n};`.padStart(100_000).padEnd(300_000));
    await node.stop();
    const device = new LoopDevice("btrfs");
    cleanup.push(() => node.stop().finally(() => device.remove()));
    device.mountAt(node.directory);
    device.editImage((image) => damage(image, "record 1;"));
    await node.start();
    await until(() => node.output.includes("run odradek salvage"));
    expect(node.output).toContain("a read has failed with EIO");
    await send("next");
    expect([await offsetsIn(node, "-c", "1"), await offsetsIn(node, "-o", "2")]).toEqual([[0], span(2, 6)]);
    expect((await command("salvage", node, "--execute")).stdout).toContain("Dropped offset 1,");
    expect(await offsetsIn(node)).toEqual([0, ...span(2, 6)]);
  },
  TIMEOUT_MS,
);

longOnly(test.skipIf(!apacheAvailable() || !hasKcat))(
  "a leader takes a bad batch from a follower of Apache Kafka",
  async () => {
    const { node, send } = await begin({ nodes: 2, kinds: ["odradek", "apache"] }, "segment.bytes=1048576");
    for (const n of span(0, 5)) await send(Buffer.alloc(300_000, n));
    damage(segmentsOf(node)[0], 400_000);
    await until(
      async () => (await offsetsIn(node)).length === 5 && /Repaired offsets 1 to 1 .* from broker 2/.test(node.output),
      300,
    );
  },
  TIMEOUT_MS,
);
