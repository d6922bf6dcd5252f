/** Read-ahead, pacing, and when its buffers are freed. */
import { expect, spyOn, test } from "bun:test";
import { sleep } from "../../../../base/sleep.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { MemoryStore } from "../../../../base/testing/memory-store.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { IndexBuilder } from "../index-builder.ts";
import { MonitoredStore } from "../monitored-store.ts";
import { keyOf } from "../segment.ts";
import { NotLoaded } from "./range-cache.ts";
import { RemoteReader } from "./remote-reader.ts";
import { BLOCK_BYTES, SPAN_BYTES } from "./segment-reader.ts";

const BATCHES = 260;
const CACHE_BYTES = 128 << 20;
const one = buildBatch([{ timestamp: 1, key: null, value: new Uint8Array(1e6) }]);
const bytes = Buffer.concat(Array.from({ length: BATCHES }, () => one));
for (let n = 0; n < BATCHES; n++) batch.setBaseOffset(bytes, n * one.length, n);

function open(cacheBytes = CACHE_BYTES) {
  const owner = { topic: "t", topicId: "id", partition: 0 };
  const segment = { owner, id: "s", startOffset: 0, endOffset: BATCHES - 1, sizeBytes: bytes.length, epochs: [] };
  const builder = new IndexBuilder(segment, 4096);
  builder.add(bytes);
  const memory = new MemoryStore();
  memory.objects.set(keyOf(segment, "log"), bytes).set(keyOf(segment, "index"), builder.finish().index);
  const clock = new FakeClock();
  const store = new MonitoredStore(memory, "memory", { clock, logger: { warn: () => {}, info: () => {} } });
  const config = { get: (name) => (name.endsWith("cache.bytes") ? cacheBytes : name.includes("max") ? 1e15 : 10) };
  const reader = new RemoteReader({ clock, store, config, metadata: { isLoaded: () => true } });
  const log = { logStartOffset: 0, localLogStartOffset: BATCHES };
  const remote = { replica: { log }, segments: [segment], indexFor: () => 0 };
  const read = async (offset: number, maxBytes = 1) => {
    for (;;) {
      await clock.run(1);
      try {
        return reader.read(remote, { offset, maxBytes, upToOffset: BATCHES, minOneBatch: true }, false);
      } catch (cause) {
        if (!(cause instanceof NotLoaded)) throw cause;
      }
    }
  };
  return { clock, memory, reader, read, counters: store.counters };
}

test("a slow consumer is read ahead by one block", async () => {
  const { clock, read, counters } = open();
  for (let offset = 0; offset < 20; offset++) {
    (await read(offset)).release();
    await clock.run(2000);
  }
  expect(counters.fetchBytes >> 20).toBe(22);
});

test("a fast consumer gets large ranges, each once, and an unsent response keeps its bytes", async () => {
  const { reader, read, counters } = open();
  const spans: ArrayBufferLike[] = [];
  let unsent: { offset: number; records: Uint8Array } | undefined;
  for (let offset = 0; offset < BATCHES; offset++) {
    const { records, release } = await read(offset);
    const isSpan = records.buffer.byteLength === SPAN_BYTES;
    if (isSpan && records.buffer !== spans.at(-1)) spans.push(records.buffer);
    if (isSpan && unsent === undefined) unsent = { offset, records };
    else release();
  }
  expect(Buffer.from(unsent.records).equals(bytes.subarray(unsent.offset * one.length).subarray(0, one.length))).toBe(
    true,
  );
  expect(spans.slice(0, 2).map(({ byteLength }) => byteLength)).toEqual([SPAN_BYTES, 0]);
  expect(spans.length * SPAN_BYTES).toBeGreaterThan(bytes.length / 2);
  expect(counters.fetchBytes - bytes.length).toBeLessThan(10_000);
  expect(reader.cache.sizeBytes).toBeLessThanOrEqual(CACHE_BYTES);
});

test.each([
  ["a fast store has one download at a time", 2, 1],
  ["a slow store has several", 100, 3],
])("%s", async (_, downloadMs, expected) => {
  const { clock, memory, read } = open();
  let [running, most] = [0, 0];
  memory.before = async (_, key) => {
    if (!key.endsWith(".log")) return;
    most = Math.max(most, ++running);
    await sleep(clock, downloadMs);
    running--;
  };
  for (let offset = 0; offset < 12; offset++) (await read(offset)).release();
  expect(Math.min(most, 3)).toBe(expected);
});

test("a response that spans two ranges is freed when it has been sent", async () => {
  const { clock, read } = open();
  await read(0);
  await clock.run(10);
  const { records, release } = await read(1, 2.5e6);
  expect(Buffer.from(records).equals(bytes.subarray(one.length, 3 * one.length))).toBe(true);
  release();
  expect(records.length).toBe(0);
});

test("beside busy producers, reads pause, and download blocks and less far ahead", async () => {
  const { clock, reader, read, counters } = open();
  const validated = reader.pacer.validated.bind(reader.pacer);
  spyOn(reader.pacer, "validated").mockImplementation((beganMs, nowMs) => validated(beganMs - 0.25, nowMs));
  const sizes = new Set<number>();
  for (let offset = 0; offset < 100; offset++) {
    for (let n = 0; n < 40; n++) reader.pacer.appended();
    sizes.add((await read(offset)).records.buffer.byteLength);
  }
  expect(Math.max(...sizes)).toBe(BLOCK_BYTES);
  expect(counters.fetchBytes - 100 * one.length).toBeLessThan(24e6);
  const beganMs = clock.ticksMs();
  await read(100);
  expect(clock.ticksMs() - beganMs).toBe(8);
});

test("the batches before a corrupt one keep their bytes", async () => {
  const { read } = open();
  const at = 104 * one.length + 500;
  bytes[at] ^= 1;
  for (let offset = 0; offset < 103; offset++) (await read(offset)).release();
  const { records } = await read(103, 3e6);
  bytes[at] ^= 1;
  for (let offset = 140; offset < 200; offset++) (await read(offset)).release();
  expect([records.buffer.byteLength, batch.baseOffset(records, 0), records.length]).toEqual([
    SPAN_BYTES,
    103,
    one.length,
  ]);
});

test.each([
  [16, 16_000],
  [16, 300_000],
  [16, 1_000_000],
  [4, 100_000],
  [64, 16_000],
])(
  "%d partitions with batches of %d bytes share a cache of 16 MiB, and download about what they serve",
  async (count, size) => {
    const { clock, memory, reader, counters } = open(16 << 20);
    const each = buildBatch([{ timestamp: 1, key: null, value: new Uint8Array(size).fill(7) }]);
    const end = Math.ceil(96e6 / count / size);
    const content = Buffer.concat(Array(end).fill(each));
    for (let n = 0; n < end; n++) batch.setBaseOffset(content, n * each.length, n);
    const readers = Array.from({ length: count }, (_, partition) => {
      const owner = { topic: "t", topicId: "id", partition };
      const segment = {
        owner,
        id: `s${partition}`,
        startOffset: 0,
        endOffset: end - 1,
        sizeBytes: content.length,
        epochs: [{ epoch: batch.partitionLeaderEpoch(each, 0), startOffset: 0 }],
        checks: { isRegular: true, crcs: [] },
      };
      const builder = new IndexBuilder(segment, 4096);
      builder.add(content);
      memory.objects.set(keyOf(segment, "log"), content).set(keyOf(segment, "index"), builder.finish().index);
      const log = { logStartOffset: 0, localLogStartOffset: end };
      return { offset: 0, remote: { replica: { log }, segments: [segment], indexFor: () => 0 } };
    });
    while (readers.some(({ offset }) => offset < end) && counters.fetchBytes < 500e6) {
      await clock.run(5);
      for (const state of readers.filter(({ offset }) => offset < end)) {
        try {
          const request = { offset: state.offset, maxBytes: 1 << 20, upToOffset: end, minOneBatch: true };
          const { records, release } = reader.read(state.remote, request, false);
          expect(
            content
              .subarray(state.offset * each.length)
              .subarray(0, records.length)
              .equals(records),
          ).toBe(true);
          state.offset += records.length / each.length;
          release();
        } catch (cause) {
          if (!(cause instanceof NotLoaded)) throw cause;
        }
      }
    }
    expect(counters.fetchBytes / (count * content.length)).toBeLessThan(1.15);
  },
);
