import { expect, test } from "bun:test";
import { int32, int64 } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { IndexBuilder } from "./index-builder.ts";

const batchAt = (baseOffset, timestamp, partitionLeaderEpoch = 1) =>
  buildBatch([{ timestamp, key: null, value: null }], { baseOffset, partitionLeaderEpoch });
const BATCH_BYTES = batchAt(0, 0).length;

function built(batches, intervalBytes, epochs = [{ epoch: 1, startOffset: 10 }]) {
  const builder = new IndexBuilder({ startOffset: 10, endOffset: 9 + batches.length, epochs }, intervalBytes);
  builder.add(Buffer.concat(batches));
  const { index, timeindex, isRegular } = builder.finish();
  const entries = (bytes, size, read) => Array.from({ length: bytes.length / size }, (_, n) => read(n * size));
  return {
    offsets: entries(index, 8, (at) => `${int32(index, at)} at ${int32(index, at + 4) / BATCH_BYTES}`),
    times: entries(timeindex, 12, (at) => `${int64(timeindex, at)} at ${int32(timeindex, at + 8)}`),
    isRegular,
  };
}

test("an entry follows more than the interval, and a timestamp is indexed once, at its first offset", () => {
  const batches = [50, 70, 70, 60, 70, 80].map((timestamp, n) => batchAt(10 + n, timestamp));
  expect(built(batches, BATCH_BYTES)).toEqual({
    offsets: ["2 at 2", "4 at 4"],
    times: ["70 at 1", "80 at 5"],
    isRegular: true,
  });
});

test("the first record of an epoch must have that epoch", () => {
  const epochs = [
    { epoch: 1, startOffset: 10 },
    { epoch: 2, startOffset: 11 },
  ];
  const isRegular = (epoch) => built([batchAt(10, 0), batchAt(11, 0, epoch)], 0, epochs).isRegular;
  expect([isRegular(2), isRegular(1)]).toEqual([true, false]);
});
