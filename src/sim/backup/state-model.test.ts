/** Fixed seeds of the state of two sites. An odd seed copies every kind. TRACE=1 prints a seed's events. */
import { expect, test } from "bun:test";
import { seedCount } from "../../../base/testing/long.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { runStateModel } from "./state-model.ts";

test.each(seedsOf(seedCount(2, 10)))(
  "seed %d of two sites' state holds",
  (seed) => {
    const { violation, counts } = runStateModel(seed, process.env.TRACE ? console.log : null);
    expect(violation).toBeNull();
    expect(counts.changes).toBeGreaterThan(30);
    expect(counts.named).toBeGreaterThan(0);
  },
  300_000,
);
