/**
 * Seeds that once failed, with the bug that each found. They run without share groups, streams groups and compaction.
 * Each bug also has a unit test beside its code.
 */
import { afterAll, expect, test } from "bun:test";
import { SeedProcess } from "../../tools/simulator/seed-process.ts";
import type { FaultKind } from "./plan.ts";
import { SHARE_GROUPS } from "./share/plan.ts";
import { STREAMS_GROUPS } from "./streams/plan.ts";

const simulator = new SeedProcess("node");
afterAll(() => simulator.stop());

interface Regression {
  readonly seed: number;
  readonly found: string;
  /** Kinds of fault that the failure does not need. */
  readonly without?: readonly FaultKind[];
}

const regressions: readonly Regression[] = [
  { seed: 6, found: "the checker reported an acks=1 batch as lost during a stalled fsync" },
  { seed: 1012, found: "a power loss during an index flush caused an unhandled rejection" },
  { seed: 1022, found: "the model missed requests that arrive after a disk loss" },
  { seed: 2044, found: "verify reported an index as corrupt that the next startup rebuilds" },
  {
    seed: 2406,
    found: "a flipped sign bit in an index entry made a read start too late",
    without: ["processCrash", "powerCutInTurn", "pause", "slowReader", "writeFailure", "indexLoss"],
  },
  {
    seed: 10318,
    found: "records appended during shutdown were not committed, unlike Apache with one replica",
  },
  {
    seed: 10730,
    found: "the simulated network reordered two responses that were due at the same time",
    without: [
      "processCrash",
      "crashInTurn",
      "powerCutInTurn",
      "cleanStop",
      "wallJump",
      "drift",
      "cutHalf",
      "partition",
    ],
  },
  {
    seed: 100129,
    found: "the checker expected deduplication of batches that no producer snapshot holds",
    without: ["cleanStop", "partition", "readFailure", "full"],
  },
  {
    seed: 102654,
    found: "a producer sent a sequence gap to a new cluster, which has no producer state",
    without: ["partition"],
  },
  {
    seed: 1001536,
    found: "a transactional producer retried forever after its topic was lost with the disk",
    without: ["indexLoss"],
  },
];

test("seed 145697: the repair flipped a bit that the journal's replay had restored", async () => {
  expect((await simulator.run(145697)).violation).toBeNull();
}, 60_000);

test.each(regressions)(
  "seed $seed: $found",
  async ({ seed, without = [] }) => {
    const { violation } = await simulator.run(seed, [...without, SHARE_GROUPS, STREAMS_GROUPS, "compaction"]);
    expect(violation).toBeNull();
  },
  60_000,
);
