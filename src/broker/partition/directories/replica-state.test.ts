import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { replicaState } from "./replica-state.ts";

const page = readFileSync(`${import.meta.dir}/../../../../docs/internals/storage.md`, "utf8");
const rows = [...page.matchAll(/^\| (yes|no) \| (.+?) \| (.+?) \| (.+?) \| `(\w+)`/gm)].map((row) => row.slice(1));

test("exactly one row of the manual's table applies to each combination of facts, and has its state", () => {
  for (const hasLog of [true, false]) {
    for (const evidence of ["none", "mark", "directory"] as const) {
      for (const standing of ["replaced", "candidate", "outsider"] as const) {
        for (const isGivenUp of [true, false]) {
          const facts = [hasLog ? "yes" : "no", evidence, standing, isGivenUp ? "yes" : "no"];
          const matching = rows.filter((row) => facts.every((fact, n) => row[n] === "any" || row[n].includes(fact)));
          const state = replicaState({ hasLog, evidence, standing, isGivenUp });
          expect([facts, matching.map((row) => row[4])]).toEqual([facts, [state]]);
        }
      }
    }
  }
});
