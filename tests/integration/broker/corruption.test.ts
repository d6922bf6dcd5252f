/** What was not written is refused; `odradek.on.corruption` says whether its log directory goes offline with it. */
import { afterEach, expect, test } from "bun:test";
import type { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { code } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/generated/delete-topics.ts";
import { Fetch } from "../../../protocol/generated/fetch.ts";
import { sizeBytes } from "../../../protocol/records/batch.ts";
import { buildBatch, buildControlBatch } from "../../../protocol/records/builder.ts";
import { consumerFetch, consumerPartition } from "../../../protocol/testing/consumer-fetch.ts";
import { alterCluster, createTopic, fetchPartition, metadata, produce } from "./support/admin.ts";
import { MemoryNode } from "./support/memory-node.ts";

let running: MemoryNode | null = null;

async function start(onCorruption: string, disk?: MemoryDisk): Promise<MemoryNode> {
  running = await MemoryNode.start({ "log.dirs": "/a,/b", "odradek.on.corruption": onCorruption }, disk);
  return running;
}

afterEach(async () => {
  await running?.stop();
  running = null;
});

const logOf = (directory: string, topic: string) => `/${directory}/${topic}-0/00000000000000000000.log`;

interface Filled {
  readonly disk: MemoryDisk;
  /** Two topics of one partition in /b, the first of them damaged, and one in /a. */
  readonly damaged: string;
  /** The log of the first as it was. */
  readonly whole: Uint8Array;
  readonly beside: string;
  readonly apart: string;
}

/** In a sealed segment after a clean stop, which the next start does not read, or in the only one after a kill. */
async function withDamage(stopsCleanly: boolean, losesEnd = false): Promise<Filled> {
  const node = await start("partition");
  const topics = ["t0", "t1", "t2", "t3"];
  for (const topic of topics) {
    await createTopic(node, topic, stopsCleanly ? { "internal.segment.bytes": "200" } : {});
    for (let count = 0; count < 3; count++) await produce(node, topic);
  }
  await node.clock.run(120_000, 1000); // until the checkpoints say that all of it is on the device
  if (stopsCleanly) await node.stop();
  else node.disk.kill();
  running = null;
  const isIn = (directory: string) => (topic: string) => node.disk.info(logOf(directory, topic)) !== null;
  const [damaged, beside] = topics.filter(isIn("b")) as [string, string];
  const [apart] = topics.filter(isIn("a")) as [string];
  const path = logOf("b", damaged);
  const whole = node.disk.contentOf(path).slice();
  node.disk.plant(path, losesEnd ? whole.slice(0, sizeBytes(whole, 0)) : whole.slice().fill(7, 100, 110));
  return { disk: node.disk, damaged, whole, beside, apart };
}

const read = async (node: MemoryNode, topic: string) => (await fetchPartition(node, topic, 0, 10_000, 0)).error;
async function leaderOf(node: MemoryNode, topic: string): Promise<number | undefined> {
  return (await metadata(node, topic)).topics[0]?.partitions[0]?.leaderId;
}
const isOffline = (node: MemoryNode) => node.lines.some((line) => line.startsWith("error Log directory /b is offline"));

test("a damaged batch is refused, and the rest of its directory goes on", async () => {
  const { disk, damaged, beside } = await withDamage(true);
  const node = await start("partition", disk);
  expect(await read(node, damaged)).toBe("CORRUPT_MESSAGE");
  expect(node.lines.some((line) => line.startsWith(`error ${logOf("b", damaged)} is corrupt at byte 0`))).toBe(true);
  expect((await produce(node, damaged)).offset).toBe(3);
  expect([await read(node, beside), isOffline(node)]).toEqual(["NONE", false]);
});

test("odradek.on.corruption=directory: its directory goes offline with it, the other serves", async () => {
  const { disk, damaged, beside, apart } = await withDamage(true);
  const node = await start("partition", disk);
  await alterCluster(node, { "odradek.on.corruption": "directory" });
  expect(await read(node, beside)).toBe("NONE");
  await read(node, damaged);
  expect(isOffline(node)).toBe(true);
  await node.clock.run(1000, 5);
  for (const topic of [damaged, beside]) {
    expect(["KAFKA_STORAGE_ERROR", "NOT_LEADER_OR_FOLLOWER"]).toContain((await produce(node, topic)).error);
  }
  expect((await produce(node, apart)).offset).toBe(3);
});

test.each(["partition", "directory"])("odradek.on.corruption=%s: damage found by recovery", async (onCorruption) => {
  const { disk, damaged, beside, apart } = await withDamage(false, true);
  const node = await start(onCorruption, disk);
  const unavailable = ["KAFKA_STORAGE_ERROR", "NOT_LEADER_OR_FOLLOWER"];
  expect(isOffline(node)).toBe(onCorruption === "directory");
  expect(unavailable).toContain(await read(node, damaged));
  if (onCorruption === "directory") expect(unavailable).toContain(await read(node, beside));
  else expect(await read(node, beside)).toBe("NONE");
  expect(await read(node, apart)).toBe("NONE");
});

test("a log that is not opened leads nothing, and does so again once it is whole", async () => {
  const { disk, damaged, whole } = await withDamage(false, true);
  const node = await start("partition", disk);
  await node.clock.run(1000, 5);
  expect(await leaderOf(node, damaged)).toBe(-1);
  await node.stop();
  disk.plant(logOf("b", damaged), whole);
  const again = await start("partition", disk);
  await again.clock.run(1000, 5);
  expect(await leaderOf(again, damaged)).toBe(1);
  expect((await produce(again, damaged)).offset).toBe(3);
});

test("a topic whose log is damaged can be deleted, and its name used again", async () => {
  const { disk, damaged } = await withDamage(false, true);
  const node = await start("partition", disk);
  const reply = await node.call(DeleteTopics, 5, { topics: [], topicNames: [damaged], timeoutMs: 1000 });
  expect(reply.responses[0]?.errorCode).toBe(0);
  await createTopic(node, damaged);
  expect(await produce(node, damaged)).toMatchObject({ error: "NONE", offset: 0 });
  await node.clock.run(120_000, 1000); // the files of the old one are gone, and the checkpoints know of the new one
  node.disk.kill();
  const again = await start("partition", disk);
  expect(await produce(again, damaged)).toMatchObject({ error: "NONE", offset: 1 });
});

test("a damaged log is not made anew elsewhere once its directory has failed, too", async () => {
  const { disk, damaged, beside } = await withDamage(false, true);
  const node = await start("partition", disk);
  await node.clock.run(1000, 5);
  disk.fault = (_, path) => (path.startsWith("/b/") ? "EIO" : null);
  await produce(node, beside);
  expect(isOffline(node)).toBe(true);
  const { image, replicas } = node.broker!.services;
  const topic = image().topicsByName.get(damaged)!;
  const changedTopics = [{ after: topic, partitions: [0] }];
  await replicas.apply({ after: image(), createdTopics: [], deletedTopics: [], changedTopics });
  expect(disk.info(`/a/${damaged}-0`)).toBeNull();
});

test("who waits for the end of a transaction that is damaged hears of it, and the node goes on", async () => {
  const replicaOf = (node: MemoryNode) => node.broker!.services.replicas.get("t", 0)!;
  const first = await start("partition");
  await createTopic(first, "t", { "index.interval.bytes": "0" });
  await produce(first, "t");
  for (const producerId of [1, 2]) {
    const transaction = { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true };
    const records = [{ timestamp: first.clock.nowMs(), key: null, value: new Uint8Array(300) }];
    replicaOf(first).append(buildBatch(records, transaction), 1, "client");
  }
  const path = `${replicaOf(first).log.directory}/00000000000000000000.log`;
  await first.stop();
  const bytes = first.disk.contentOf(path).slice();
  const second = sizeBytes(bytes, 0);
  first.disk.plant(path, bytes.fill(0xff, second + 8, second + 12)); // its length

  const node = await start("partition", first.disk);
  const asked = consumerFetch({ topic: "t" }, [consumerPartition(0, 1)], { minBytes: 1, maxWaitMs: 5000 });
  const reply = node.call(Fetch, 12, { ...asked, isolationLevel: 1 });
  const producer = { producerId: 1, producerEpoch: 0, isTransactional: true };
  replicaOf(node).append(buildControlBatch("COMMIT", new Uint8Array(6), 0, producer), -1, "coordinator");
  expect((await reply).responses[0]?.partitions[0]?.errorCode).toBe(code("CORRUPT_MESSAGE"));
  expect((await produce(node, "t")).error).toBe("NONE");
});
