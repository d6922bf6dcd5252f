import { expect, test } from "bun:test";
import { DiskError } from "../../base/ports.ts";
import { append, fixture, opened } from "../testing/log-fixture.ts";

const BATCHES = 10;

/** A log of 300 KB batches that this process has written, and whose pages have been evicted since. */
async function evictedLog() {
  const made = fixture({ segmentBytes: 1 << 30 });
  const log = await opened(made);
  let size = 0;
  for (let n = 0; n < BATCHES; n++) size = append(log, { valueBytes: 300_000 }).length;
  const resident = new Set();
  const loads = [];
  const batchesOf = (position, length) => Array.from({ length: length / size }, (_, n) => position / size + n);
  made.disk.cached = (_, position, length) => batchesOf(position, length).every((n) => resident.has(n));
  made.disk.load = (file, position, length) => {
    const { promise, resolve, reject } = Promise.withResolvers();
    const batches = batchesOf(position, length);
    loads.push({ batches, file, finish: () => resolve(batches.map((n) => resident.add(n))), reject });
    return promise;
  };
  const read = (offset) => log.read(offset, size, BATCHES, true);
  return { disk: made.disk, size, loads, read };
}

test("a cold read loads the next two, and a read that arrives meanwhile waits for that load", async () => {
  const { loads, read } = await evictedLog();
  const first = read(0).prepare(false);
  loads[0].finish();
  await first;
  const second = read(1).prepare(false);
  expect(loads.map(({ batches }) => batches)).toEqual([[0], [1, 2], [3]]);
  expect(Bun.peek.status(second)).toBe("pending");
  loads[1].finish();
  await second;
  expect(read(2).prepare(false)).toBeNull();
});

test("read-ahead data is checked again before it is served", async () => {
  const { disk, size, loads, read } = await evictedLog();
  const first = read(0).prepare(false);
  disk.write(loads[0].file, 2 * size + 1000, [Uint8Array.of(0)]);
  for (const load of loads) load.finish();
  await first;
  const third = read(2);
  expect(third.prepare(false)).toBeNull();
  expect(() => third.check()).toThrow("CRC mismatch");
});

test("a failed read-ahead does not fail the read that started it, and is repeated on demand", async () => {
  const { loads, read } = await evictedLog();
  const first = read(0).prepare(false);
  loads[1].reject(new DiskError("read", "segment", "EIO"));
  loads[0].finish();
  await first;
  expect(read(1).prepare(false)).not.toBeNull();
  expect(loads[2].batches).toEqual([1]);
});
