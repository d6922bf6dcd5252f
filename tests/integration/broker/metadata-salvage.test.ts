/** Whichever batch of a single node's metadata log is damaged, the node has its records again after a salvage. */
import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import type { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { DeleteTopics } from "../../../protocol/generated/delete-topics.ts";
import { forEachBatch } from "../../../protocol/records/cursor.ts";
import { executeMetadataSalvage, planMetadataSalvage } from "../../../src/broker/identity/repair/metadata-salvage.ts";
import { createTopic, fetchPartition, produce } from "./support/admin.ts";
import { MemoryNode } from "./support/memory-node.ts";

const LOG = "/data/__cluster_metadata-0";
const SEGMENT = `${LOG}/00000000000000000000.log`;
const settings = {
  "log.dirs": "/data",
  "metadata.max.idle.interval.ms": "0",
  "odradek.journal.bytes": "0",
  "log.index.size.max.bytes": "4096",
};
const random = new Prng(1);

async function stoppedNode(more = {}) {
  const node = await MemoryNode.start({ ...settings, ...more });
  await createTopic(node, "b"); // the loss of its deletion would leave two topics of one name
  await node.call(DeleteTopics, 5, { topics: [], topicNames: ["b"], timeoutMs: 5_000 });
  for (const topic of ["a", "b"]) {
    await createTopic(node, topic);
    await produce(node, topic);
  }
  await node.stop();
  const starts: number[] = [];
  forEachBatch(node.disk.contentOf(SEGMENT), (at) => void starts.push(at));
  return { disk: node.disk, starts };
}

function damaged(original: MemoryDisk, path: string, position: number, mask: number) {
  const disk = original.crashImage("none");
  disk.plant(
    path,
    disk.contentOf(path).map((byte, at) => (at === position ? byte ^ mask : byte)),
  );
  return disk;
}

async function salvage(disk: MemoryDisk) {
  const plan = planMetadataSalvage(disk, ["/data"]);
  await executeMetadataSalvage({ disk, clock: new FakeClock(), random }, plan);
  return plan;
}

async function expectRecords(disk: MemoryDisk) {
  const node = await MemoryNode.start(settings, disk);
  await node.clock.run(1_000, 5);
  for (const topic of ["a", "b"]) {
    expect(await produce(node, topic)).toMatchObject({ error: "NONE", offset: 1 });
    expect((await fetchPartition(node, topic, 0, 10_000, 0)).error).toBe("NONE");
  }
  await node.stop();
}

test("one wrong bit in any field of any batch is restored", async () => {
  const { disk, starts } = await stoppedNode();
  for (const position of starts.flatMap((start) => [2, 7, 11, 15, 16, 18, 26, 63].map((at) => start + at))) {
    const copy = damaged(disk, SEGMENT, position, 1);
    expect([position, (await salvage(copy)).recovery]).toEqual([position, null]);
    expect(copy.contentOf(SEGMENT)).toEqual(disk.contentOf(SEGMENT));
  }
}, 60_000);

test("the topics survive the loss of any one batch", async () => {
  const { disk, starts } = await stoppedNode();
  for (const start of starts) {
    const copy = damaged(disk, SEGMENT, start + 63, 0x33);
    const { lost, recovery } = await salvage(copy);
    expect([lost.length, recovery.recovered.topicsById.size]).toEqual([1, 2]);
    await expectRecords(copy);
  }
}, 120_000);

test.each([1, 0x33])(
  "nothing is lost if the latest snapshot is damaged by the mask %i, and the log is whole",
  async (mask) => {
    const { disk } = await stoppedNode({ "metadata.log.max.record.bytes.between.snapshots": "1" });
    const name = disk
      .list(LOG)
      .map((each) => each.name)
      .sort()
      .findLast((each) => each.endsWith(".checkpoint"));
    const copy = damaged(disk, `${LOG}/${name}`, 400, mask);
    await expect(MemoryNode.start(settings, copy.crashImage("none"))).rejects.toThrow(
      "odradek salvage --metadata /data",
    );
    expect(await salvage(copy)).toMatchObject({ lost: [], files: [{ path: `${LOG}/${name}` }] });
    await expectRecords(copy);
  },
  60_000,
);
