/** Applies mutants, and searches for the seeds that find them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Change, changesOf, type Mutant } from "../../src/sim/mutants.ts";
import { runOne } from "./kinds.ts";
import { type Options, root, spawnSimulator, UsageError } from "./options.ts";
import { seedsHaving } from "./seeds.ts";

/** How many seeds are tried for one mutant. */
const MUTANT_SEEDS = 2_000;
/** For a mutant that has a test of its own. */
const TESTED_MUTANT_SEEDS = 10;
/** By kind of simulation and mutant: the seed that found it last. */
const SEEDS_FILE = join(import.meta.dir, "mutant-seeds.json");

interface Find {
  readonly seed: number;
  readonly violation: string;
}

/** Changes the text of one file as it is loaded; nothing of the simulator may have been loaded before. */
export function plant(mutant: Mutant): void {
  const byFile = Map.groupBy(changesOf(mutant), ({ file }) => file);
  for (const [file, changes] of byFile) plantChanges(mutant.name, file, changes);
}

function plantChanges(name: string, file: string, changes: readonly Change[]): void {
  const path = join(root, file);
  Bun.plugin({
    name,
    setup(build) {
      const filter = new RegExp(`${file.replaceAll(/[.]/g, "\\.")}$`);
      build.onLoad({ filter }, (loaded) => {
        let text = readFileSync(loaded.path, "utf8");
        for (const { find, replace } of loaded.path === path ? changes : []) {
          if (text.split(find).length !== 2)
            throw new Error(`${name}: ${file} must contain the text to replace exactly once`);
          text = text.replace(find, () => replace);
        }
        return { contents: text, loader: "ts" };
      });
    },
  });
}

/** Tries the given seeds, then those whose world has the faults that the mutant needs, until one finds it. */
export async function runMutant(name: string, options: Options): Promise<number> {
  const { kind, single, having, from, seeds, without } = options;
  const mutant = kind.mutants.find((each) => each.name === name);
  if (mutant === undefined) throw new UsageError(`There is no mutant "${name}"`);
  plant(mutant);
  const searched = seedsHaving(kind, [...(mutant.needs ?? []), ...having], from, seeds ?? MUTANT_SEEDS);
  for (const some of [single, searched]) {
    for await (const seed of some) {
      const { violation } = await runOne(seed, kind, without);
      if (violation === null) continue;
      console.log(JSON.stringify({ seed, violation: violation.split("\n")[0] }));
      return 0;
    }
  }
  return 1;
}

/** The seeds of this run that pass without a mutant. Many mutants are found by the same few seeds. */
const passingSeeds = new Set<number>();

/** In a child process, because a module is loaded only once. The seed that found it last is tried first. */
async function search(name: string, last: number | undefined, { kind, from, seeds }: Options): Promise<Find | null> {
  const limits = ["--seed", String(last ?? ""), "--from", String(from), "--seeds", String(seeds ?? MUTANT_SEEDS)];
  const child = spawnSimulator([...kind.flags, "--mutant", name, ...limits]);
  const said = (await new Response(child.stdout).text()).trim().split("\n").at(-1) ?? "";
  if ((await child.exited) !== 0) return null;
  const found = JSON.parse(said) as Find;
  const violation = passingSeeds.has(found.seed) ? null : (await runOne(found.seed, kind)).violation;
  if (violation !== null) {
    console.log(`seed ${found.seed} also fails without the mutant: ${violation}`);
    return null;
  }
  passingSeeds.add(found.seed);
  return found;
}

export async function runMutants(options: Options): Promise<number> {
  const { kind, jobs, write } = options;
  const known = JSON.parse(readFileSync(SEEDS_FILE, "utf8")) as Record<string, Record<string, number>>;
  const finds = new Map<string, Find | null>(kind.mutants.map(({ name }) => [name, null]));
  const waiting = kind.mutants.values();
  // After each find, because a search takes long and may be interrupted. A mutant that was not found keeps its seed.
  const save = (): void => {
    const seeds = [...finds].map(([name, found]) => [name, found?.seed ?? known[kind.name]?.[name]]);
    writeFileSync(SEEDS_FILE, `${JSON.stringify({ ...known, [kind.name]: Object.fromEntries(seeds) }, null, 2)}\n`);
  };
  const oneAfterTheOther = async () => {
    for (const { name, test } of waiting) {
      const startedMs = performance.now();
      const seeds = options.seeds ?? (test === undefined ? MUTANT_SEEDS : TESTED_MUTANT_SEEDS);
      const found = await search(name, known[kind.name]?.[name], { ...options, seeds });
      finds.set(name, found);
      if (write && found !== null) save();
      const seconds = `${((performance.now() - startedMs) / 1000).toFixed(0)} s`.padStart(6);
      const how = found && `seed ${String(found.seed).padStart(4)}  ${found.violation.slice(0, 90)}`;
      console.log(`${name.padEnd(52)} ${seconds}  ${how ?? (test === undefined ? "NOT FOUND" : `left to ${test}`)}`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, oneAfterTheOther));
  const count = [...finds.values()].filter((found) => found !== null).length;
  const left = kind.mutants.filter(({ name, test }) => test !== undefined && finds.get(name) === null).length;
  console.log(`\n${count} of ${finds.size} mutants found${left === 0 ? "" : `, and ${left} left to their tests`}`);
  return count + left === finds.size ? 0 : 1;
}
