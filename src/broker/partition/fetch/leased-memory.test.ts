import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { RequestMemory } from "../../server/request-memory.ts";
import { LeasedMemory } from "./leased-memory.ts";

test.each([1, 2, 3])("seed %i: what a response has leased stays unchanged until its release", (seed) => {
  const random = new Prng(seed);
  const pool = new RequestMemory(() => Infinity, { reclaim() {}, poison: (bytes) => bytes.fill(0) });
  const responses = Array.from({ length: 4 }, () => ({ memory: new LeasedMemory(pool), pieces: [] }));
  const buffers = new Set();
  for (let step = 0; step < 2_000; step++) {
    const response = responses[random.below(responses.length)];
    if (random.below(10) > 0) {
      const expected = new Uint8Array(1 + random.below(2 ** random.below(18))).fill(1 + (step % 255));
      const leased = response.memory.allocate(expected.length);
      leased.set(expected);
      response.pieces.push([leased, expected]);
      buffers.add(leased.buffer);
      continue;
    }
    for (const [leased, expected] of response.pieces.splice(0)) expect(Buffer.compare(leased, expected)).toBe(0);
    response.memory.release();
    response.memory = new LeasedMemory(pool);
  }
  expect(buffers.size).toBeLessThan(100);
});
