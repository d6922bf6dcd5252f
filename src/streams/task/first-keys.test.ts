import { expect, test } from "bun:test";
import { crc32 } from "node:zlib";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { FirstKeys } from "./first-keys.ts";

const keys = Array.from({ length: 40 }, (_, index) => Buffer.from(`key-${index}`));
const java = (count) => (key) => [partitionForKey(key, count)];

function sampleOf(partitionsOf) {
  const sample = new FirstKeys();
  for (const key of keys)
    for (const partition of partitionsOf(key)) sample.add({ topic: "in", partition, key, timestamp: 1 }, true);
  sample.classify(() => 6);
  return sample;
}

test.each([
  ["Java's partitioner", java(6), false],
  ["librdkafka's", (key) => [crc32(key) % 6], false],
  ["a former count", java(4), true],
  ["two former counts and the present one", (key) => [1, 3, 6].flatMap((count) => java(count)(key)), true],
  ["a former count, and a key in all partitions", (key) => (key === keys[0] ? [0, 1, 2, 3, 4, 5] : java(2)(key)), true],
])("keys that are placed by %s", (_, partitionsOf, hasGrown) => {
  expect(sampleOf(partitionsOf).hasGrown).toBe(hasGrown);
});

test("a key's places in other partitions have the times of its records there", () => {
  const sample = new FirstKeys();
  for (const [partition, timestamp] of [
    [0, 5],
    [0, 9],
    [1, 12],
  ])
    sample.add({ topic: "in", partition, key: keys[0], timestamp }, timestamp > 5);
  expect(sample.elsewhere(keys[0], 1)).toMatchObject([{ partition: 0, firstMs: 5, lastMs: 9, isRead: true }]);
  expect(sample.elsewhere(keys[1], 1)).toEqual([]);
});
