/** Every offset and timestamp of a small log in two tiers, against a plain search of its records. */
import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { MemoryStore } from "../../../../base/testing/memory-store.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { IndexBuilder } from "../index-builder.ts";
import { MonitoredStore } from "../monitored-store.ts";
import { keyOf } from "../segment.ts";
import { NotLoaded } from "./range-cache.ts";
import { RemoteReader } from "./remote-reader.ts";

/** One batch for each offset. Offsets 0 to 3 and 4 to 7 are remote segments, and the local log starts at 8. */
const timestamps = [10, 30, 20, 40, 40, 50, 45, 60];
const LOCAL_START = timestamps.length;
const batches = timestamps.map((timestamp, baseOffset) =>
  buildBatch([{ timestamp, key: null, value: null }], { baseOffset }),
);
const BATCH_BYTES = batches[0].length;
/** By the offset of the marker, `lastOffset`. Producer 2 is still open at the marker of producer 1. */
const aborted = [
  { producerId: 1, firstOffset: 0, lastOffset: 2, lastStableOffset: 1 },
  { producerId: 2, firstOffset: 1, lastOffset: 4, lastStableOffset: 5 },
  { producerId: 3, firstOffset: 5, lastOffset: 6, lastStableOffset: 7 },
  { producerId: 4, firstOffset: 7, lastOffset: 8, lastStableOffset: 9 },
];
const offsets = [...timestamps.keys()];

function upload(memory, startOffset) {
  const endOffset = startOffset + 3;
  const bytes = Buffer.concat(batches.slice(startOffset, endOffset + 1));
  const maxTimestamp = Math.max(...timestamps.slice(startOffset, endOffset + 1));
  const facts = { startOffset, endOffset, maxTimestamp, sizeBytes: bytes.length, hasAborted: true, epochs: [] };
  const segment = { owner: { topic: "t", topicId: "id", partition: 0 }, id: `s${startOffset}`, ...facts };
  const builder = new IndexBuilder(segment, 0);
  builder.add(bytes);
  const { index, timeindex } = builder.finish();
  const txnindex = new Writer();
  for (const each of aborted.filter(({ lastOffset }) => lastOffset >= startOffset && lastOffset <= endOffset)) {
    txnindex.int16(0);
    for (const value of Object.values(each)) txnindex.int64(value);
  }
  const objects = { log: bytes, index, timeindex, txnindex: txnindex.finishBytes() };
  for (const [kind, content] of Object.entries(objects)) memory.objects.set(keyOf(segment, kind), content);
  return segment;
}

function open(logStartOffset = 0) {
  const memory = new MemoryStore();
  const segments = [upload(memory, 0), upload(memory, 4)];
  const clock = new FakeClock();
  const store = new MonitoredStore(memory, "memory", { clock, logger: { warn() {}, info() {} } });
  const config = { get: () => 1e9 };
  const reader = new RemoteReader({ clock, store, config, metadata: { isLoaded: () => true } });
  const local = {
    abortedTransactions: (_, upTo) => aborted.slice(-1).filter(({ firstOffset }) => firstOffset < upTo),
    offsetForTimestamp: () => ({ offset: "local" }),
    readCopy: (baseOffset) => buildBatch([{ timestamp: 70, key: null, value: null }], { baseOffset }),
  };
  const replica = { log: { logStartOffset, localLogStartOffset: LOCAL_START, ...local }, check() {} };
  const remote = { replica, segments, indexFor: (offset) => Math.floor(offset / 4) };
  return {
    async read(offset, upToOffset, maxBytes = 1 << 20) {
      for (let tries = 0; tries < 20; tries++) {
        await clock.run(1);
        try {
          const found = reader.read(remote, { offset, maxBytes, upToOffset, minOneBatch: false }, true);
          const count = found.records.length / BATCH_BYTES;
          return {
            offsets: Array.from({ length: count }, (_, n) => batch.baseOffset(found.records, n * BATCH_BYTES)),
            producers: found.aborted.map(({ producerId }) => producerId),
          };
        } catch (cause) {
          if (!(cause instanceof NotLoaded)) throw cause;
        }
      }
      throw new Error(`offset ${offset} was never loaded`);
    },
    async search(timestamp) {
      const found = reader.offsetForTimestamp(remote, timestamp, 50);
      await clock.run(50, 1);
      return (await found).offset;
    },
  };
}

test("a read has the offsets of its range in one segment, and the aborted transactions that overlap them", async () => {
  const { read } = open();
  for (const from of offsets) {
    for (let upTo = from; upTo <= LOCAL_START; upTo++) {
      const end = Math.min(upTo, from < 4 ? 4 : 8);
      const overlapping = aborted.filter(({ firstOffset, lastOffset }) => firstOffset < end && lastOffset >= from);
      expect(await read(from, upTo), `${from} up to ${upTo}`).toEqual({
        offsets: offsets.slice(from, end),
        producers: from === end ? [] : overlapping.map(({ producerId }) => producerId),
      });
    }
  }
});

test("the first local offset is read from the local log", async () => {
  expect(await open().read(LOCAL_START, LOCAL_START + 1)).toEqual({ offsets: [LOCAL_START], producers: [4] });
});

test("a read fills its byte limit exactly, and begins no earlier than the log", async () => {
  const { read } = open(1);
  expect((await read(1, LOCAL_START, 2 * BATCH_BYTES)).offsets).toEqual([1, 2]);
  expect((await read(1, LOCAL_START, 2 * BATCH_BYTES - 1)).offsets).toEqual([1]);
  await expect(read(0, LOCAL_START)).rejects.toMatchObject({ error: "OFFSET_OUT_OF_RANGE" });
});

test.each([...offsets, LOCAL_START])(
  "a search finds the first record at or after its time, from %d on",
  async (start) => {
    const { search } = open(start);
    for (const timestamp of new Set(timestamps.flatMap((time) => [time, time + 1]))) {
      const expected = offsets.find((offset) => offset >= start && timestamps[offset] >= timestamp) ?? "local";
      expect(await search(timestamp), `timestamp ${timestamp}`).toBe(expected);
    }
  },
);
