import { expect, test } from "bun:test";
import { join } from "node:path";
import { eachCase } from "../../../base/testing/long.ts";
import { deletionMutants, TRIPPED_EXIT_CODE } from "./mutants.ts";

function exitCodeOf({ name, test: paths }, variables = {}) {
  const [path, pattern] = paths.split(" -t ");
  const args = ["test", "--preload", "./tools/simulator/plant-deletion-mutant.ts", "--timeout=240000", `./${path}`];
  // The short form of each test is enough.
  const env = { ...process.env, ODRADEK_TEST_LONG: "false", DELETION_MUTANT: name, ...variables };
  const command = [process.execPath, "--no-orphans", ...args, ...(pattern === undefined ? [] : ["-t", pattern])];
  return Bun.spawn(command, { cwd: join(import.meta.dir, "../../.."), env, stdout: "ignore", stderr: "ignore" }).exited;
}

const rows = deletionMutants.map((mutant) => [mutant.name, mutant]);

eachCase(test, { always: rows.slice(0, 2), long: rows.slice(2) })(
  "an assertion fails if %s, and only then",
  async (_, mutant) => {
    expect(await exitCodeOf(mutant)).toBe(TRIPPED_EXIT_CODE);
    expect(await exitCodeOf(mutant, { WITHOUT_MUTANT: "true" })).toBe(0);
  },
  600_000,
);
