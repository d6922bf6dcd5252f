import { expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import * as batch from "./batch.ts";
import { buildBatch } from "./builder.ts";
import { haveValidCrcs } from "./crc-chain.ts";

test.each([1, 2, 7])("every flipped bit under the CRCs of %d batches is found", (count) => {
  const random = new Prng(count);
  const batches = Array.from({ length: count }, (_, baseOffset) =>
    buildBatch([{ timestamp: 1, key: null, value: random.bytes(random.below(90)) }], { baseOffset }),
  );
  const valid = new Uint8Array(Buffer.concat(batches));
  expect(haveValidCrcs(valid.slice())).toBe(true);
  const missed = [];
  for (let start = 0; start < valid.length; start += batch.sizeBytes(valid, start)) {
    for (let bit = 8 * batch.HEADER_UP_TO_MAGIC; bit < 8 * batch.sizeBytes(valid, start); bit++) {
      const flipped = valid.slice();
      flipped[start + (bit >> 3)] ^= 1 << (bit & 7);
      if (haveValidCrcs(flipped)) missed.push([start, bit]);
    }
  }
  expect(missed).toEqual([]);
});

test("the same flipped bit in two equal batches does not cancel", () => {
  const corrupt = buildBatch([{ timestamp: 1, key: null, value: new Uint8Array(20) }]);
  corrupt[70] ^= 1;
  expect(haveValidCrcs(Buffer.concat([corrupt, corrupt]))).toBe(false);
});
