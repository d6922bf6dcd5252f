/** Checks that every mutant applies to the current source, and that the simulator detects one of them. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { backupMutants } from "./backup/mutants.ts";
import { balancerMutants } from "./balancer/mutants.ts";
import { clusterMutants } from "./cluster/mutants.ts";
import { deletionMutants } from "./deletions/mutants.ts";
import { mirrorMutants } from "./mirror/mutants.ts";
import { changesOf, mutants } from "./mutants.ts";
import { raftMutants } from "./raft/mutants.ts";
import { tieredMutants } from "./tiered/mutants.ts";
import { ensembleMutants } from "./zookeeper/mutants.ts";

const root = join(import.meta.dir, "../..");

const all = [
  mutants,
  clusterMutants,
  raftMutants,
  ensembleMutants,
  tieredMutants,
  mirrorMutants,
  balancerMutants,
  backupMutants,
  deletionMutants,
].flat();

test.each(all.map((mutant) => [mutant.name, mutant] as const))("%s: the mutant applies", (_, mutant) => {
  for (const { file, find, replace } of changesOf(mutant)) {
    expect(readFileSync(join(root, file), "utf8").split(find)).toHaveLength(2);
    expect(replace).not.toBe(find);
  }
});

test.each(clusterMutants.filter((mutant) => mutant.test !== undefined))(
  "$name: its test finds the mutant",
  ({ name, test: file }) => {
    const args = ["test", "--preload", "./tools/simulator/plant-cluster-mutant.ts", "--bail", `./${file}`];
    const env = { ...process.env, CLUSTER_MUTANT: name };
    const { stderr } = Bun.spawnSync([process.execPath, ...args], { cwd: root, env });
    expect(stderr.toString()).toMatch(/error: expect\(received\).*\(fail\) /s);
  },
  120_000,
);

test("detects an fsync that does nothing", () => {
  const args = ["tools/sim.ts", "--mutant", "the active segment is not fsynced", "--seeds", "40"];
  const { stdout, exitCode } = Bun.spawnSync([process.execPath, ...args], { cwd: root });
  expect(exitCode).toBe(0);
  expect(stdout.toString()).toContain('"violation"');
}, 60_000);
