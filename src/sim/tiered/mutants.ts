/** Mutants that only a run with `--tiering` finds. */
import type { Mutant } from "../mutants.ts";

export const tieredMutants: readonly Mutant[] = [
  {
    name: "a local segment is deleted before its upload",
    file: "storage/log/retention.ts",
    find: "next.baseOffset <= copiedEndOffset",
    replace: "segment.baseOffset <= copiedEndOffset",
    // Otherwise the assertion would stop the node before a reader misses the records.
    also: {
      file: "storage/log/local-log.ts",
      find: "next.baseOffset <= keptFrom",
      replace: "true",
    },
  },
];
