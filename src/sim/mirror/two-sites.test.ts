/** Fixed seeds of two distant sites. TRACE=1 prints a seed's events. */
import { expect, test } from "bun:test";
import { seedCount } from "../../../base/testing/long.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { runTwoSites } from "./two-sites.ts";

test.each(seedsOf(seedCount(1, 6)))(
  "seed %d of two sites holds",
  (seed) => {
    const { violation, counts } = runTwoSites(seed, process.env.TRACE ? console.log : null);
    expect(violation).toBeNull();
    expect(counts.checked).toBeGreaterThan(100);
    expect(counts.rejected).toBeGreaterThan(0);
  },
  300_000,
);
