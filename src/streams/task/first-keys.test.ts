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
  sample.classify("in", 6);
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

test("a key's places have the times of its records there", () => {
  const sample = new FirstKeys();
  for (const [partition, timestamp] of [
    [0, 5],
    [0, 9],
    [1, 12],
  ])
    sample.add({ topic: "in", partition, key: keys[0], timestamp }, timestamp > 5);
  expect(sample.placesOf(keys[0])).toMatchObject([{ firstMs: 5, lastMs: 9, isRead: true }, { partition: 1 }]);
  expect(sample.placesOf(keys[1])).toEqual([]);
});

test.each([
  ["a tick after the other keys", [5_000, 5_001], false],
  ["a tick before the other keys", [1, 2], false],
  ["a key that was in the first partition before the second had a record", [1, 5_000], true],
])("%s, in both of two partitions", (_, times, hasGrown) => {
  const sample = new FirstKeys();
  const add = (key, partition, timestamp) => sample.add({ topic: "in", partition, key, timestamp }, true);
  const [moved, ...others] = keys.filter((key) => partitionForKey(key, 2) === 1);
  for (const key of others) add(key, 1, 2_000);
  for (const [partition, timestamp] of times.entries()) add(moved, partition, timestamp);
  sample.classify("in", 2);
  expect(sample.hasGrown).toBe(hasGrown);
});
