import { expect, test } from "bun:test";
import { limits } from "../../../common/http/limits.ts";
import { OpenBatches } from "./open-batches.ts";

const fetchOf = (bytes) => ({ buffers: [new Uint8Array(bytes)] });
const isFreed = ({ buffers }) => buffers[0].length === 0;

test("the oldest batches are freed beyond the limit of their sum, and after five seconds", () => {
  const batches = new OpenBatches();
  const all = Array.from({ length: 5 }, () => fetchOf(limits.openBatchBytes / 4));
  for (const [index, each] of all.entries()) expect(batches.add(`${index}`, each, 0)).toBe(true);
  expect(all.map(isFreed)).toEqual([true, false, false, false, false]);
  expect([batches.take("0", 0), batches.take("1", 0) === all[1], batches.take("1", 0)]).toEqual([null, true, null]);
  expect(batches.take("4", 5_000)).toBeNull();
  expect(all.map(isFreed)).toEqual([true, false, true, true, true]);
});

test("a small batch, a very large one and a second one for a key stay with the caller", () => {
  const batches = new OpenBatches();
  const sizes = [1_000, limits.openBatchBytes, 1 << 20, 1 << 20];
  expect(sizes.map((bytes) => batches.add("key", fetchOf(bytes), 0))).toEqual([false, false, true, false]);
});
