/** Damage that no CRC shows, and the healthy logs that resemble it. */
import { expect, test } from "bun:test";
import { readRecords } from "../../protocol/records/cursor.ts";
import { emptyBatch } from "../compaction/compact-batch.ts";
import { allBytes, batchAt } from "../testing/log-fixture.ts";
import { RottingReplica } from "../testing/rotting-replica.ts";
import { verifyPartition } from "../verify/partition.ts";
import { VerifyReport } from "../verify/report.ts";

const fives = (...offsets: number[]) => offsets.map((offset) => batchAt(offset, { count: 5 }));
const LOWEST_OFFSET_BIT = 56;

async function replicaWith(...segments: Uint8Array[][]) {
  const replica = await new RottingReplica({ indexIntervalBytes: 0 }).start();
  for (const batches of segments) {
    replica.log.roll();
    replica.append(...batches);
  }
  await replica.checkpoint();
  return replica;
}

async function badOffsets(replica: RottingReplica) {
  await replica.survey();
  const ranges = replica.log.damage.suspects.flatMap(({ badRanges }) => badRanges);
  return ranges.map(({ firstOffset, endOffset }) => [firstOffset, endOffset]);
}

async function repair(replica: RottingReplica, ...sources) {
  await replica.survey();
  const { repair } = replica;
  const [segment] = replica.log.damage.suspects;
  const patches = await replica.finish(repair.collect(segment, sources));
  await replica.finish(repair.apply(await replica.finish(repair.plan(segment, patches))));
  await replica.finish(repair.refresh());
}

test("a read can step over empty batches, unless no record follows them", async () => {
  const [first, second, third, fourth] = fives(0, 5, 10, 15);
  const { log } = await replicaWith([first, emptyBatch(second, 0)], [emptyBatch(third, 0), fourth]);
  expect(readRecords(log.read(5, 1, 20, true, true).copy())[0]?.offset).toBe(15);
  expect(log.read(5, 1, 15, true, true).startOffset).toBe(5);
  expect(log.read(5, 1, 20, true).startOffset).toBe(5);
});

test.each([0, 1, 2, 3])("recovery finds each wrong bit in the base offset of batch %d", async (n) => {
  for (let bit = 32; bit < 64; bit++) {
    const replica = await replicaWith(fives(0, 5, 10, 15));
    const before = allBytes(replica.log);
    replica.flip(replica.storedBatches()[n], bit);
    await replica.restart("kill");
    expect([bit, replica.log.damage.exists, replica.log.logEndOffset]).toEqual([bit, true, 20]);
    await repair(replica);
    expect(allBytes(replica.log)).toEqual(before);
  }
});

test("recovery accepts a gap before the last batch, on either side of the checkpoint", async () => {
  for (const offset of [6, 7, 10, 13, 65_541]) {
    for (const count of [1, 5]) {
      for (const isCheckpointed of [false, true]) {
        const replica = await replicaWith(fives(0));
        replica.append(batchAt(offset, { count }));
        await (isCheckpointed ? replica.checkpoint() : replica.finish(replica.log.sync()));
        await replica.restart("kill");
        expect([await badOffsets(replica), replica.log.logEndOffset]).toEqual([[], offset + count]);
      }
    }
  }
});

test.each([0, 1, 2])("a closed segment that was cut to %d batches has a bad range until its repair", async (left) => {
  const segments = [fives(0), fives(5, 10, 15), fives(20)];
  const [replica, peer] = [await replicaWith(...segments), await replicaWith(...segments)];
  const { path, position } = replica.storedBatches()[1 + left];
  replica.disk.plant(path, replica.disk.contentOf(path).slice(0, position));
  for (const how of ["clean", "none", "clean"]) {
    await replica.restart(how);
    expect(await badOffsets(replica)).toEqual([[5 + 5 * left, 20]]);
  }
  expect(replica.log.damage.suspects[0].badRanges[0].mayHoldMarker).toBe(true);
  await repair(replica, peer.source);
  expect(allBytes(replica.log)).toEqual(allBytes(peer.log));
});

test("a wrong position in the index does not make a loss of a gap between segments", async () => {
  const replica = await replicaWith(fives(0, 5), fives(10), fives(15));
  const [{ path }] = replica.storedBatches();
  const middle = replica.log.local.segments.at(1);
  await replica.finish(replica.directory.close(1));
  middle.unlink();
  replica.change(path.replace(".log", ".index"), (content) => content.fill(1, 5, 6));
  await replica.start();
  expect(await badOffsets(replica)).toEqual([]);
});

test("a valid batch between a corrupt one and one with a lower base offset is kept", async () => {
  const replica = await replicaWith(fives(0, 5, 10, 15, 20));
  const stored = replica.storedBatches();
  replica.flip(stored[1], 70 * 8);
  replica.flip(stored[3], LOWEST_OFFSET_BIT + 2);
  expect((await badOffsets(replica)).join(" ")).toBe("5,10 15,20");
});

test.each([1, 2])("verify accepts a snapshot with the dropped last batch of producer %d", async (producerId) => {
  const replica = await replicaWith([
    batchAt(0, { producerId: 1, producerEpoch: 0, baseSequence: 0 }),
    batchAt(1, { producerId, producerEpoch: 0, baseSequence: 2 - producerId, count: 3 }),
  ]);
  const { path, position } = replica.storedBatches()[1];
  replica.change(path, (content) => content.fill(0, position));
  await repair(replica);
  await replica.finish(replica.directory.close(1));
  const report = new VerifyReport();
  const unknown = { recoveryPoint: null, highWatermark: null, logStart: null, topicId: null, checkRecord: null };
  const place = { disk: replica.disk, directory: replica.log.directory, name: replica.log.name };
  await verifyPartition({ ...unknown, ...place, report, clean: true, compacted: false, breathe: async () => {} });
  expect(report.findings.filter(({ severity }) => severity === "damage")).toEqual([]);
});

test("a few bytes at the end of a cut segment may stand for a transaction marker", async () => {
  const replica = await replicaWith(fives(0, 5, 10), fives(15));
  const { path, position } = replica.storedBatches()[1];
  replica.disk.plant(path, replica.disk.contentOf(path).slice(0, position + 20));
  await replica.restart("clean");
  expect(replica.log.damage.suspects[0].badRanges).toMatchObject([{ firstOffset: 5, mayHoldMarker: true }]);
});
