import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { int32Bytes } from "../bytes.ts";
import { MemoryDatabase } from "./database.ts";
import { EmptyRanges } from "./empty-ranges.ts";

test("whichever steps are slow, a scan returns the rows of a plain one", () => {
  for (let seed = 0; seed < 30; seed++) {
    const [random, rows] = [new Prng(seed), new MemoryDatabase()];
    let nowMs = 0;
    const ranges = new EmptyRanges(
      (from, to) => rows.scan(from, to, Infinity),
      () => (random.below(1 + seed) ? nowMs : ++nowMs),
    );
    const pick = () => Uint8Array.from({ length: 1 + random.below(3) }, () => [0, 1, 128, 255][random.below(4)]);
    for (let step = 0; step < 1_000; step++) {
      const [key, ...range] = [pick(), pick(), pick(), 1 + random.below(9)];
      if (random.below(3) > 0) rows.delete(key);
      else {
        ranges.written(key);
        rows.put(key, key);
      }
      expect(ranges.scan(...range)).toEqual(rows.scan(...range));
    }
  }
});

test.each([0, 1])("a row that is replaced again and again behind %d others costs a few steps each time", (others) => {
  const [rows, tombstone] = [new MemoryDatabase(), new Uint8Array(0)];
  let steps = 0;
  function* read(from, to) {
    steps++;
    for (const pair of rows.scan(from, to, Infinity)) {
      steps++;
      if (pair[1] !== tombstone) yield pair;
    }
  }
  const ranges = new EmptyRanges(read, () => steps / 1_000);
  for (let n = 0; n < 3_000; n++) {
    for (const [key] of ranges.scan(int32Bytes(0), int32Bytes(1e6), 4).slice(others)) rows.put(key, tombstone);
    ranges.written(int32Bytes(n));
    rows.put(int32Bytes(n), int32Bytes(n));
  }
  expect(steps / 3_000).toBeLessThan(10);
});
