/** Fixed seeds of the public client. Three in a row have an eager, a cooperative and a KIP-848 group. */
import { expect, test } from "bun:test";
import { isLong, LONG_ONLY, seedCount } from "../../../base/testing/long.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { runClientSeed } from "./simulation.ts";

test.each(seedsOf(seedCount(3, 20)))(
  "seed %d holds",
  (seed) => {
    const { violation, counts } = runClientSeed(seed);
    expect(violation).toBeNull();
    expect(counts.acknowledged).toBeGreaterThan(100);
    expect(counts.handled).toBeGreaterThanOrEqual(counts.acknowledged);
  },
  120_000,
);

test.skipIf(!isLong)(
  `a seed replays exactly ${LONG_ONLY}`,
  () => expect(runClientSeed(2)).toEqual(runClientSeed(2)),
  120_000,
);
