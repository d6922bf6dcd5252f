/** Real devices hang or fill up under Java's and librdkafka's idempotent producers, which lose and double nothing. */
import { afterEach, expect, test } from "bun:test";
import { readFileSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { isLong, LONG_ONLY, longOnly } from "../../../base/testing/long.ts";
import { type Cluster, type ClusterNode, startCluster } from "../../harness/cluster.ts";
import { judge } from "../../harness/load/history.ts";
import { clientOf } from "../../harness/load/kafkajs-load.ts";
import { LoadTool } from "../../harness/load/load.ts";
import { canHangDevices, type FileSystem, hasXfs, LoopDevice } from "../../harness/loop-device.ts";
import { ERRORS_OF } from "../../harness/node-checks.ts";
import { apacheAvailable, root } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";
import { until } from "../../harness/wait.ts";

const TOPIC = "orders";
const PARTITIONS = [0, 1, 2];
const canRun = isLong && canHangDevices && apacheAvailable() && Bun.which("kcat") !== null;

const cleanup: (() => unknown)[] = [];
afterEach(async () => {
  for (const each of cleanup.splice(0).reverse()) await each();
}, 120_000);

/** Three nodes, each on a device of its own. */
async function begin(fileSystem: FileSystem): Promise<{ cluster: Cluster; devices: Map<number, LoopDevice> }> {
  const cluster = await startCluster({ kind: "odradek", nodes: 3, late: [1, 2, 3] });
  cluster.expectErrors(ERRORS_OF.fullDisk);
  const devices = new Map(cluster.nodes.map(({ id }) => [id, new LoopDevice(fileSystem)]));
  cleanup.push(async () => {
    for (const device of devices.values()) await device.thaw();
    for (const node of cluster.nodes) await node.kill();
    for (const device of devices.values()) device.remove();
    await cluster.dispose();
  });
  for (const { id, directory } of cluster.nodes) devices.get(id)?.mountAt(directory);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const admin = clientOf(cluster).admin();
  await admin.connect();
  const configEntries = [{ name: "min.insync.replicas", value: "2" }];
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 3, replicationFactor: 3, configEntries }] });
  await admin.disconnect();
  return { cluster, devices };
}

/** Sends kcat:N to random partitions. `stop` returns how many, once all are acknowledged. */
function librdkafka(bootstrap: string): { stop(): Promise<number> } {
  const settings = ["enable.idempotence=true", "message.timeout.ms=600000", "sticky.partitioning.linger.ms=0"];
  const command = ["kcat", "-P", "-b", bootstrap, "-t", TOPIC, ...settings.flatMap((each) => ["-X", each])];
  const child = Bun.spawn(command, { stdin: "pipe", stderr: "ignore" });
  let sent = 0;
  const timer = setInterval(() => {
    for (let n = 0; n < 5; n++) child.stdin.write(`kcat:${sent++}\n`);
    void child.stdin.flush();
  }, 50);
  cleanup.push(() => {
    clearInterval(timer);
    child.kill("SIGKILL");
  });
  return {
    async stop() {
      clearInterval(timer);
      await child.stdin.end();
      expect(await child.exited).toBe(0);
      return sent;
    },
  };
}

async function isrsAt({ bootstrap }: ClusterNode): Promise<number[][]> {
  const { stdout } = await run(["kcat", "-L", "-J", "-b", bootstrap, "-t", TOPIC]);
  const partitions: { isrs: { id: number }[] }[] = JSON.parse(stdout).topics[0].partitions;
  return partitions.map(({ isrs }) => isrs.map(({ id }) => id));
}

const odradek = (node: ClusterNode, command: string, ...args: string[]) =>
  run([process.execPath, join(root, "src/main.ts"), command, "--bootstrap-server", node.bootstrap, ...args]);

async function controllerOf(node: ClusterNode): Promise<number> {
  return Number(/LeaderId:\s+(\d+)/.exec((await odradek(node, "metadata-quorum", "describe", "--status")).stdout)?.[1]);
}

async function surviveSickDisks(fileSystem: FileSystem): Promise<void> {
  const { cluster, devices } = await begin(fileSystem);
  const target = { bootstrap: cluster.bootstrap, topic: TOPIC, partitions: PARTITIONS.length };
  const tool = new LoadTool();
  const java = tool.produce(target, "java", 100);
  cleanup.push(() => java.kill());
  const kcat = librdkafka(cluster.bootstrap);
  const writesGoOn = async (): Promise<void> => {
    const nowMs = Date.now();
    const lastMsOf = (index: number) => java.acknowledged.findLast(({ partition }) => partition === index)?.atMs ?? 0;
    await until(() => PARTITIONS.every((partition) => lastMsOf(partition) > nowMs), 200);
  };
  const suffer = async (id: number, fault: "stalled" | "full", start: () => unknown, end: () => unknown) => {
    const [sick, other] = [cluster.node(id), cluster.node((id % 3) + 1)];
    await until(async () => (await isrsAt(other)).every((isr) => isr.length === 3), 500);
    await odradek(other, "leader-election", "--election-type", "preferred", "--all-topic-partitions");
    await writesGoOn();
    const beganMs = Date.now();
    await start();
    await until(async () => (await isrsAt(other)).every((isr) => !isr.includes(id)), 500);
    await writesGoOn();
    const silences = PARTITIONS.map((partition) => java.longestSilenceMs(beganMs, partition));
    console.log(`node ${id} is ${fault}: the partitions had no write for ${silences.join(", ")} ms`);
    const { stdout } = await odradek(other, "doctor", "--timeout-ms", "20000");
    // ext4 may also block a write into the page cache, and with it the process. The node is then fenced.
    const isBlocked = readFileSync(`/proc/${sick.pid}/stat`, "utf8").includes(") D ");
    if (isBlocked) console.log(`the kernel blocks it in ${readFileSync(`/proc/${sick.pid}/wchan`, "utf8")}`);
    else {
      expect(sick.output).toMatch(new RegExp(`directory ${sick.directory} (of node ${id} )?is ${fault}`));
      expect(stdout).toContain(sick.directory);
    }
    if (!isBlocked) expect(stdout).not.toContain("Clients can produce");
    if (fault === "stalled") expect(await controllerOf(other)).not.toBe(id);
    await end();
  };
  const hang = (id: number): Promise<void> => {
    const device = devices.get(id) as LoopDevice;
    return suffer(
      id,
      "stalled",
      () => device.freeze(),
      () => device.thaw(),
    );
  };

  const controller = await controllerOf(cluster.node(1));
  const [follower, third] = [(controller % 3) + 1, ((controller + 1) % 3) + 1];
  await hang(follower);
  await hang(controller);
  const filler = join(cluster.node(third).directory, "filler");
  const fill = (): Promise<unknown> => {
    const { bavail, bsize } = statfsSync(cluster.node(third).directory);
    // XFS allocates all or nothing, and needs some blocks for the allocation itself.
    const sizeBytes = bavail * bsize - (fileSystem === "xfs" ? 512 << 10 : 0);
    return run(["fallocate", "--length", String(sizeBytes), filler]);
  };
  await suffer(third, "full", fill, () => rmSync(filler));
  await until(async () => (await isrsAt(cluster.node(1))).every((isr) => isr.length === 3), 500);

  await java.stop();
  const sent = await kcat.stop();
  const read = await tool.read(target);
  expect(java.failed).toEqual([]);
  expect(judge(java.acknowledged, read)).toMatchObject({ lost: [], doubled: [], reordered: [] });
  expect(read.filter(({ value }) => value.startsWith("kcat:"))).toHaveLength(sent);
}

test.skipIf(!canRun)(
  `writes go on while a device hangs, the controller's hangs, and one is full ${LONG_ONLY}`,
  () => surviveSickDisks("ext4"),
  840_000,
);
longOnly(test.skipIf(!canRun || !hasXfs))("the same on XFS", () => surviveSickDisks("xfs"), 840_000);
