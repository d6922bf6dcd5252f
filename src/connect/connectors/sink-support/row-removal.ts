/** The precondition of each step that removes rows from a copy, apart from copy-machine.ts, which chooses the step. */
import { assert } from "../../../../base/assert.ts";
import type { CopyState, CopyStep } from "./copy-machine.ts";

const MODE_OF_EFFECT = { replace: "rebuild", prune: "merge", empty: "undecided" } as const;

/**
 * Call it with the state from before the step. A snapshot removes the rows that it lacks, so it must be whole.
 *
 * Example: a copy has the keys 1, 2 and 3, and a snapshot has 1 and 3. Key 2 is removed. Had the sink skipped a record
 * of that snapshot, or not reached its end, key 2 could be missing only for that reason.
 */
export function assertMayRemoveRows({ snapshot, end, rejected, isShared }: CopyState, { effect }: CopyStep): void {
  if (effect === undefined || effect === "discard") return;
  assert(snapshot?.mode === MODE_OF_EFFECT[effect], "a snapshot ends in the way in which its rows were written");
  assert(!isShared, "a snapshot removes no rows from a table that several topics feed");
  const isWhole = end !== null && snapshot.hasRows && !snapshot.isSpoiled && rejected === undefined;
  assert(isWhole, "only a whole snapshot removes rows");
}
