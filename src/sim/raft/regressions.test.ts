/** Quorum seeds that once failed, with the bug that each found. Bugs in src/broker/raft also have a unit test there. */
import { expect, test } from "bun:test";
import type { RaftFault } from "./plan.ts";
import { runRaftSeed } from "./raft-simulation.ts";

// A crash in the middle of a turn throws HostGone into promises that are no longer awaited.
process.on("unhandledRejection", (failure) => {
  if (!(failure instanceof Error) || failure.name !== "HostGone") throw failure;
});

interface Regression {
  readonly seed: number;
  readonly found: string;
  /** Kinds of fault that the failure does not need. */
  readonly without?: readonly RaftFault[];
}

const regressions: readonly Regression[] = [
  {
    seed: 936,
    found: "a voter that had not yet read its own addition kept rejecting votes in favour of a dead leader",
  },
  {
    seed: 139,
    found: "an observer tried the two former addresses of a leader that had moved in turn, and asked no other node",
  },
];

test.each(regressions)(
  "seed $seed: $found",
  ({ seed, without = [] }) => {
    expect(runRaftSeed({ seed, without: new Set(without) }).violation).toBeNull();
  },
  60_000,
);
