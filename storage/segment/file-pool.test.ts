import { expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import { MemoryDisk } from "../../base/testing/memory-disk.ts";
import { FilePool, PooledFile } from "./file-pool.ts";

const OPEN_MAX = 16;

function bed(count) {
  const disk = new MemoryDisk();
  const pool = new FilePool(disk, OPEN_MAX);
  return { disk, files: Array.from({ length: count }, (_, n) => new PooledFile(pool, `/${n}`)) };
}

test.each([1, 2, 3])(
  "a full pool closes one file for each that it opens: the least recently used (seed %d)",
  (seed) => {
    const { disk, files } = bed(2 * OPEN_MAX);
    const random = new Prng(seed);
    let recent = [];
    for (let step = 0; step < 500; step++) {
      const n = random.below(files.length);
      files[n].get();
      recent = [...recent.filter((other) => other !== n), n].slice(-OPEN_MAX);
      expect(files.flatMap(({ id }, at) => (id === null ? [] : [at]))).toEqual(recent.toSorted((a, b) => a - b));
      expect(disk.openFiles).toBe(recent.length);
    }
  },
);

test("a file that was pinned or closed after it became a candidate is passed over", () => {
  const { disk, files } = bed(OPEN_MAX + 3);
  for (const file of files.slice(0, OPEN_MAX + 1)) file.get();
  files[1].pin();
  files[2].close();
  for (const file of files.slice(OPEN_MAX + 1)) file.get();
  expect(files.slice(0, 5).map(({ id }) => id !== null)).toEqual([false, true, false, false, true]);
  expect(disk.openFiles).toBe(OPEN_MAX);
});

test("pinned files may exceed the limit, which holds again after them", () => {
  const { disk, files } = bed(OPEN_MAX + 5);
  const last = files.pop();
  for (const file of files) {
    file.get();
    file.pin();
  }
  expect(disk.openFiles).toBe(OPEN_MAX + 4);
  for (const file of files) file.unpin();
  last.get();
  expect(disk.openFiles).toBe(OPEN_MAX);
});
