/** Single cases beside the random ones of model.test.ts. */
import { expect, test } from "bun:test";
import { buildBatch } from "../../protocol/records/builder.ts";
import { readRecords } from "../../protocol/records/cursor.ts";
import { correctOneBit } from "../segment/batch-correction.ts";
import { PageReader } from "../segment/page-reader.ts";
import { Survey } from "../segment/survey.ts";
import { allBytes, batchAt } from "../testing/log-fixture.ts";
import { RottingReplica } from "../testing/rotting-replica.ts";
import { markerAt } from "../testing/special-batches.ts";

const flipped = (bytes: Uint8Array, bit: number) =>
  bytes.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
const keyed = (baseOffset: number, key: string, value: string | null) =>
  buildBatch([{ timestamp: 1, key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }], {
    baseOffset,
    partitionLeaderEpoch: 0,
  });
const offsetsIn = (replica: RottingReplica) =>
  replica.storedBatches().flatMap(({ bytes }) => readRecords(bytes).map(({ offset }) => offset));
const many = (count: number) => Array.from({ length: count }, (_, n) => batchAt(n, { valueBytes: 900 }));

async function replicaWith(batches: Uint8Array[], settings = {}) {
  const replica = await new RottingReplica(settings).start();
  replica.append(...batches);
  await replica.checkpoint();
  return replica;
}

async function planFor(replica: RottingReplica, ...peers: RottingReplica[]) {
  await replica.survey();
  const { repair } = replica;
  const [segment] = replica.log.damage.suspects;
  return replica.finish(
    repair
      .collect(
        segment,
        peers.map(({ source }) => source),
      )
      .then((patches) => repair.plan(segment, patches)),
  );
}

async function replace(replica: RottingReplica, ...peers: RottingReplica[]) {
  const kept = await replica.finish(replica.repair.apply(await planFor(replica, ...peers)));
  await replica.finish(replica.repair.refresh());
  return kept;
}

function badOffsets(content: Buffer, endOffset: number) {
  const reader = new PageReader(
    { readInto: (_, position, into) => content.copy(into, 0, position) },
    1,
    content.length,
  );
  const steps = [...new Survey(reader, { baseOffset: 0, endOffset, epochs: { epochFor: () => 0 } }).steps()];
  return steps.flatMap((step) => (step.found === "range" ? [[step.range.firstOffset, step.range.endOffset]] : []));
}

test("whichever bit flips, the survey blames its batch alone", () => {
  // With this size, a wrong length can lead exactly to a later batch.
  const batches = [0, 1, 2, 3].map((offset) => batchAt(offset, { valueBytes: 57 }));
  expect(batches[0].length).toBe(128);
  const content = Buffer.concat(batches);
  for (let bit = 0; bit < content.length * 8; bit++) {
    expect(badOffsets(Buffer.from(flipped(content, bit)), 4)).toEqual([[bit >> 10, (bit >> 10) + 1]]);
  }
});

test("a batch in the value of a corrupt record is not taken for one of the log", () => {
  const outer = buildBatch(
    [0, 1].map(() => ({ timestamp: 1, key: null, value: batchAt(1) })),
    { partitionLeaderEpoch: 0 },
  );
  expect(badOffsets(Buffer.concat([flipped(outer, 8 * 30), batchAt(2)]), 3)).toEqual([[0, 2]]);
});

test("the CRC corrects any one bit, and rejects two", () => {
  const marker = markerAt(0, "COMMIT", { producerId: 1 });
  for (let bit = 17 * 8 + 1; bit < marker.length * 8; bit++) {
    const bytes = flipped(marker, bit);
    expect(correctOneBit(flipped(bytes, 17 * 8))).toBe(false);
    expect([correctOneBit(bytes), bytes]).toEqual([true, marker]);
  }
});

test.each([0, 8_192, 19_000])(
  "with an unreadable page at byte %i, the log starts, serves the rest and takes writes",
  async (at) => {
    const [replica, peer] = [await replicaWith(many(20)), await replicaWith(many(20))];
    replica.losePage(replica.storedBatches()[0].path, at);
    await replica.restart("clean");
    for (const each of [replica, peer]) each.append(batchAt(20));
    await replica.survey();
    expect(() => replica.log.readCopy(Math.floor(at / 972), 1, 21, true)).toThrow("is corrupt");
    expect(replica.log.readCopy(14, 1, 21, true)).toEqual(many(20)[14]);
    await replace(replica, peer);
    expect(allBytes(replica.log)).toEqual(allBytes(peer.log));
  },
);

test.each([".index", ".timeindex"])("an unreadable %s file is rebuilt at startup", async (suffix) => {
  const replica = await replicaWith(
    many(20).map((_, n) => batchAt(n, { valueBytes: 900, timestamp: n })),
    { segmentBytes: 10_000 },
  );
  replica.losePage(replica.storedBatches()[0].path.replace(".log", suffix), 0);
  await replica.restart("clean");
  expect([replica.log.offsetForTimestamp(5)?.offset, replica.log.damage.exists]).toEqual([5, false]);
});

test.each([
  [16, undefined],
  [17, "EIO"],
])("after I/O errors in %i files, the directory's failure is %p", async (count, code) => {
  const replica = await replicaWith(many(20), { segmentBytes: 1_000 });
  for (const { path } of replica.storedBatches().slice(0, count)) replica.losePage(path, 0);
  await replica.finish(Array.fromAsync(replica.log.scan()));
  expect(replica.directory.offline?.code).toBe(code);
});

test("a drop keeps the damaged bytes", async () => {
  const replica = await replicaWith(many(3));
  replica.flip(replica.storedBatches()[1], 800);
  const [path] = await replace(replica);
  expect(replica.disk.contentOf(path)).toEqual(flipped(many(3)[1], 800));
  expect(offsetsIn(replica)).toEqual([0, 2]);
});

test("a producer whose last batch has a bad bit keeps its sequence number, also after the drop", async () => {
  const replica = await replicaWith(
    [0, 1].map((n) => batchAt(n, { producerId: 7, producerEpoch: 0, baseSequence: n })),
  );
  replica.flip(replica.storedBatches()[1], 8 * 56);
  await replica.restart("kill");
  expect(replica.log.producers.entry(7)?.lastSequence).toBe(1);
  await replace(replica);
  expect([replica.log.producers.entry(7)?.lastSequence, offsetsIn(replica)]).toEqual([1, [0]]);
});

test("valid batches are not dropped because the checkpoint has another leader epoch for them", async () => {
  const replica = await replicaWith([0, 1, 2].map((n) => batchAt(n, { epoch: 3 })));
  replica.disk.plant("/data/orders-0/leader-epoch-checkpoint", Buffer.from("0\n1\n2 0\n"));
  await replica.restart("kill");
  await replace(replica);
  expect(offsetsIn(replica)).toEqual([0, 1, 2]);
});

test("a salvaged log has no stable records from a transaction on whose marker may be corrupt, also after a restart", async () => {
  const data = (offset: number) =>
    batchAt(offset, { producerId: 1, producerEpoch: 0, baseSequence: offset >> 1, isTransactional: true });
  const batches = [
    batchAt(0),
    data(1),
    markerAt(2, "ABORT", { producerId: 1 }),
    data(3),
    markerAt(4, "COMMIT", { producerId: 1 }),
  ];
  const replica = await replicaWith(batches);
  replica.flip(replica.storedBatches()[2], 8 * 69);
  for (const how of ["kill", "clean"] as const) {
    await replica.restart(how);
    expect(replica.log.lastStableOffset).toBe(1);
  }
  await replace(replica);
  expect(replica.log.lastStableOffset).toBe(5);
  expect(replica.log.abortedTransactions(0, 5)).toMatchObject([{ firstOffset: 1, lastOffset: 2 }]);
});

async function compactedPair() {
  const batches = [
    keyed(0, "a", "1"),
    keyed(1, "gone", "1"),
    keyed(2, "b", "1"),
    keyed(3, "gone", null),
    keyed(4, "c", "1"),
    keyed(5, "d", "1"),
  ];
  const settings = { cleanupCompact: true, cleanupDelete: false, minCleanableRatio: 0, deleteRetentionMs: 1_000 };
  const [compacted, whole] = [await replicaWith(batches, settings), await replicaWith(batches, settings)];
  await compacted.compact();
  const expire = async () => {
    compacted.clock.jumpWall(5_000);
    compacted.append(keyed(6, "e", "1"));
    await compacted.compact();
  };
  return { compacted, whole, expire };
}

test("an old value that a patch brings back is removed before its tombstone", async () => {
  const { compacted, whole, expire } = await compactedPair();
  for (const byte of [18, 65]) compacted.flip(compacted.storedBatches()[0], 8 * byte);
  await replace(compacted, whole);
  await expire();
  expect(offsetsIn(compacted)).toEqual([0, 2, 4, 5, 6]);
});

test.each([
  ["compacted", 0, [18, 65], true],
  ["compacted", 0, [65], false], // its CRC identifies it
  ["compacted", 3, [18, 65], false],
  ["whole", 3, [65], true],
  ["whole", 0, [18, 65], false],
] as const)(
  "after a tombstone has expired, a patch for the %s log's batch %i, bad at %j, may revive its key: %p",
  async (victim, index, bytes, mayRevive) => {
    const pair = await compactedPair();
    await pair.expire();
    for (const byte of bytes) pair[victim].flip(pair[victim].storedBatches()[index], 8 * byte);
    const { patches } = await planFor(pair[victim], victim === "whole" ? pair.compacted : pair.whole);
    expect(patches).toMatchObject([{ mayRevive }]);
  },
);

test("the batch of a replica that has diverged is not taken", async () => {
  const replica = await replicaWith([batchAt(0), batchAt(1, { epoch: 2 }), batchAt(2, { epoch: 2 })]);
  replica.flip(replica.storedBatches()[1], 8 * 70);
  const { patches } = await planFor(replica, await replicaWith([batchAt(0), batchAt(1), batchAt(2)]));
  expect(patches[0].pieces).toMatchObject([{ firstOffset: 1, endOffset: 2 }]);
});

test("a truncation stops a repair, which then changes nothing", async () => {
  const [replica, peer] = [await replicaWith(many(9)), await replicaWith(many(9))];
  replica.flip(replica.storedBatches()[1], 8 * 9);
  const applied = replica.repair.apply(await planFor(replica, peer)).catch((error) => error.name);
  for (const each of [replica, peer]) await each.finish(each.log.truncateTo(5));
  expect(await applied).toBe("CompactionStopped");
  await replace(replica, peer);
  expect(allBytes(replica.log)).toEqual(allBytes(peer.log));
});
