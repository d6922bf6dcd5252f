/** Disks that are full or read-only under a real process. Needs the right to mount a file system, so Linux and root. */

import { afterEach, expect, test } from "bun:test";
import { mkdirSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { longOnly } from "../../../base/testing/long.ts";
import { createTopics, withAdmin } from "../../harness/admin.ts";
import { type Broker, startOdradek } from "../../harness/brokers.ts";
import { type FileSystem, hasXfs, MKFS } from "../../harness/loop-device.ts";
import { ERRORS_OF } from "../../harness/node-checks.ts";
import { root, temporary } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";
import { until } from "../../harness/wait.ts";

const cleanup: (() => unknown)[] = [];
afterEach(async () => {
  for (const each of cleanup.splice(0).reverse()) await each();
});

function mounted(options: string): string | null {
  const { path, remove } = temporary("disk");
  const { exitCode } = Bun.spawnSync(["mount", "-t", "tmpfs", "-o", options, "tmpfs", path], { stderr: "ignore" });
  cleanup.push(remove);
  if (exitCode !== 0) return null;
  cleanup.push(() => Bun.spawnSync(["umount", "-l", path]));
  return path;
}

const mayMount = process.platform === "linux" && process.getuid?.() === 0 && mounted("size=64k") !== null;
for (const each of cleanup.splice(0).reverse()) each();
if (!mayMount) console.log("NOT RUN: this user may not mount a file system");

const start = (directory: string) =>
  run(
    [
      process.execPath,
      join(root, "src/main.ts"),
      "start",
      "--override",
      `log.dirs=${directory}`,
      "--override",
      "listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0",
    ],
    { timeoutMs: 20_000 },
  );

test.skipIf(!mayMount).each([
  ["read-only", "size=64k,ro", (path: string) => `Cannot write ${path}/data: the file system is read-only.\n`],
  ["full", "size=16k", (path: string) => new RegExp(`^Cannot write ${path}/data/\\S+: the disk is full\\.\n$`)],
])("a start on a %s disk is one sentence and exit code 1", async (_, options, sentence) => {
  const path = mounted(options) as string;
  const { exitCode, stderr } = await start(join(path, "data"));
  expect(stderr).toMatch(sentence(path));
  expect(exitCode).toBe(1);
});

/** Produces until the disk is full; the number of records acknowledged. */
async function fill(broker: Broker): Promise<number> {
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 0 } });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: "fills", numPartitions: 1 }] });
  await admin.disconnect();
  const producer = kafka.producer();
  await producer.connect();
  let acknowledged = 0;
  try {
    for (; acknowledged < 1000; acknowledged++) {
      await producer.send({ topic: "fills", acks: -1, messages: [{ value: Buffer.alloc(400_000, acknowledged) }] });
    }
  } catch {
    await producer.disconnect().catch(() => {});
  }
  return acknowledged;
}

test.skipIf(!mayMount)(
  "a disk that fills up refuses producers and nobody else, until there is room; what was acknowledged is there",
  async () => {
    const path = mounted("size=24m") as string;
    mkdirSync(join(path, "data"));
    const broker = await startOdradek({
      settings: { "log.dirs": join(path, "data"), "log.index.size.max.bytes": "4096" },
    });
    broker.expectErrors(ERRORS_OF.fullDisk);
    cleanup.push(() => broker.dispose());
    const acknowledged = await fill(broker);
    expect(acknowledged).toBeGreaterThan(20);
    expect(acknowledged).toBeLessThan(100);
    const admin = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING }).admin();
    await admin.connect();
    const end = async () => Number((await admin.fetchTopicOffsets("fills"))[0]?.high);
    expect(await end()).toBeGreaterThanOrEqual(acknowledged);
    expect(Bun.spawnSync(["mount", "-o", "remount,size=64m", path]).exitCode).toBe(0);
    const before = await end();
    await until(async () => {
      await fill(broker);
      return (await end()) !== before;
    }, 100);
    expect(await end()).toBeGreaterThan(before);
    await admin.disconnect();
  },
  60_000,
);

/** Without loop devices, a tmpfs takes the place of ext4. */
function smallDisk(fileSystem: FileSystem, size = fileSystem === "xfs" ? "300M" : "200M"): string {
  const { path, remove } = temporary("disk");
  const [image, mount] = [join(path, "image"), join(path, "mount")];
  const script = `truncate -s ${size} "$0" && ${MKFS[fileSystem].join(" ")} "$0" && mkdir "$1" && mount -o loop "$0" "$1"`;
  cleanup.push(remove);
  if (Bun.spawnSync(["sh", "-c", script, image, mount]).exitCode !== 0) {
    if (fileSystem === "xfs") throw new Error("XFS cannot be mounted");
    console.log("NOTE: ext4 cannot be mounted here, so the full disk is a tmpfs");
    return mounted("size=200m") as string;
  }
  cleanup.push(() => Bun.spawnSync(["umount", "-l", mount]));
  return mount;
}

/** To the last block. ext4 frees some blocks only after it has written the others. */
function fillFromOutside(path: string, fileSystem: FileSystem): void {
  const script = 'for size in 1M 1K 1K; do dd if=/dev/zero bs=$size >> "$0/filler"; sync -f "$0"; done';
  Bun.spawnSync(["sh", "-c", script, path]);
  expect(statfsSync(path).bavail).toBeLessThan(fileSystem === "xfs" ? 64 : 4); // XFS keeps some for its trees
}

async function surviveFullDisk(fileSystem: FileSystem): Promise<void> {
  const path = smallDisk(fileSystem);
  mkdirSync(join(path, "data"));
  let broker = await startOdradek({ settings: { "log.dirs": join(path, "data") } });
  broker.expectErrors(ERRORS_OF.fullDisk);
  cleanup.push(() => broker.dispose());
  const kafka = (retries: number) =>
    new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING, retry: { retries } });
  const PARTITIONS = 100;
  const send = async (rounds: number, retries: number) => {
    const producer = kafka(retries).producer();
    await producer.connect();
    const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({
      partition,
      value: Buffer.alloc(3_000),
    }));
    try {
      for (let n = 0; n < rounds; n++) await producer.send({ topic: "orders", acks: -1, timeout: 3_000, messages });
    } finally {
      await producer.disconnect();
    }
  };
  const readable = async () => {
    const args = ["search", "--bootstrap-server", broker.bootstrap, "--topic", "orders", "--max-messages", "1000"];
    const { stdout, stderr } = await run([process.execPath, join(root, "src/main.ts"), ...args]);
    expect(stdout, stderr).not.toBe("");
    return stdout.trimEnd().split("\n").length;
  };
  await withAdmin(kafka(10), (admin) => createTopics(admin, [{ topic: "orders", numPartitions: PARTITIONS }]));
  await send(6, 10);
  fillFromOutside(path, fileSystem);
  await Bun.sleep(8_000); // the journal's lap ends, and its segments are fsynced with their indexes
  for (const end of [() => broker.kill(), () => broker.stop(), null]) {
    expect(await readable()).toBe(6 * PARTITIONS);
    await expect(send(1, 0)).rejects.toMatchObject({ cause: { type: "KAFKA_STORAGE_ERROR" } });
    expect(broker.output()).not.toContain("offline");
    if (end === null) break;
    await end();
    fillFromOutside(path, fileSystem);
    broker = await broker.restart();
  }
  rmSync(join(path, "filler"));
  await send(1, 20);
  expect(await readable()).toBeGreaterThanOrEqual(7 * PARTITIONS);
  expect(await broker.stop()).toBe(0);
}

test.skipIf(!mayMount)(
  "when another program fills the disk, the node serves reads, starts again, and takes records once there is room",
  () => surviveFullDisk("ext4"),
  180_000,
);
longOnly(test.skipIf(!mayMount || !hasXfs))("the same on XFS", () => surviveFullDisk("xfs"), 180_000);

longOnly(test.skipIf(!hasXfs))(
  "XFS takes records up to the reserve, whatever it has preallocated, and keeps them in a crash",
  async () => {
    const path = smallDisk("xfs", "567M");
    const { bavail, blocks, bsize } = statfsSync(path);
    let broker = await startOdradek({ settings: { "log.dirs": join(path, "data") } });
    broker.expectErrors(ERRORS_OF.fullDisk);
    cleanup.push(() => broker.dispose());
    const kafka = (retries: number) =>
      new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING, retry: { retries } });
    await withAdmin(kafka(10), (admin) => createTopics(admin, [{ topic: "orders", numPartitions: 15 }]));
    const producer = kafka(0).producer();
    await producer.connect();
    const value = Buffer.alloc(500_000);
    let acknowledged = 0;
    const fillUp = async () => {
      for (; ; acknowledged++)
        await producer.send({ topic: "orders", messages: [{ partition: acknowledged % 15, value }] });
    };
    await expect(fillUp()).rejects.toMatchObject({ cause: { type: "KAFKA_STORAGE_ERROR" } });
    await producer.disconnect();
    const outsideReserve = (bavail - blocks / 20) * bsize;
    expect((acknowledged * value.length) / outsideReserve).toBeWithin(0.9, 1);
    expect(broker.output()).not.toContain("offline");

    expect(Bun.spawnSync(["xfs_io", "-x", "-c", "shutdown", path]).exitCode).toBe(0);
    await broker.kill();
    // A copy, because a mount namespace of another process may still hold the file system that was shut down.
    const remount = 'umount "$0" && cp "$0/../image" "$0/../copy" && mount -o loop,nouuid "$0/../copy" "$0"';
    expect(Bun.spawnSync(["sh", "-c", remount, path]).exitCode).toBe(0);
    broker = await broker.restart();
    const ends = await withAdmin(kafka(10), (admin) => admin.fetchTopicOffsets("orders"));
    expect(ends.reduce((sum, { high }) => sum + Number(high), 0)).toBe(acknowledged);
  },
  600_000,
);
