/** `npm run mutate`: makes small changes to a folder's code, and lists those that no test notices. */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "../../base/message-of.ts";
import { Candidates } from "./candidates.ts";
import { Coverage, writeJson } from "./coverage.ts";
import { findMutants, type Mutant, sample } from "./mutants.ts";
import { Sandbox } from "./sandbox.ts";
import { isSurvivor, type Result, Trials } from "./trial.ts";

const USAGE = `Usage: npm run mutate -- FOLDER | FILE | FILE:LINE | FILE:FIRST-LAST ... [options]
  --seed N      chooses the sample (default 1)
  --count N     the size of the sample (default 40)
  --kind NAME   takes only the mutants of this kind, such as boundary
  --tests PATH  uses only the test files whose paths begin with this; may be repeated, or separated by commas
  --budget N    seconds of tests for one mutant (default 30, or 600 with --tests)
  --hang N      a test file has hung after twice its usual time and this many seconds (default 10)
  --survivors   runs only the mutants that the last run of these paths and this seed did not catch or did not get to
  --list        prints the mutants, and runs no test`;

const root = process.cwd();

function wholeNumber(name: string, text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new Error(`--${name} takes a whole number, not "${text}"`);
  return Number(text);
}

function readArguments() {
  const { values, positionals } = parseArgs({
    options: {
      seed: { type: "string", default: "1" },
      count: { type: "string", default: "40" },
      kind: { type: "string" },
      budget: { type: "string" },
      hang: { type: "string", default: "10" },
      tests: { type: "string", multiple: true, default: [] },
      survivors: { type: "boolean", default: false },
      list: { type: "boolean", default: false },
    },
    allowPositionals: true,
  });
  if (positionals.length === 0) throw new Error("Name a folder or a file");
  return {
    ...values,
    targets: positionals.map((target) => relative(root, resolve(target))),
    tests: values.tests.flatMap((paths) => paths.split(",")).map((path) => path.replace(/^\.\//, "")),
    seed: wholeNumber("seed", values.seed),
    count: wholeNumber("count", values.count),
    budgetSeconds: wholeNumber("budget", values.budget ?? (values.tests.length > 0 ? "600" : "30")),
    hangSeconds: wholeNumber("hang", values.hang),
  };
}

function isSource(file: string): boolean {
  return /(?<!\.test|\.d)\.tsx?$/.test(file) && !/\/(testing|testdata|generated)\//.test(file);
}

async function mutantsIn(sandbox: Sandbox, target: string): Promise<Mutant[]> {
  const [, path, first = "1", last] = /^(.*?)(?::(\d+)(?:-(\d+))?)?$/.exec(target) as RegExpExecArray;
  const lastLine = path === target ? Number.POSITIVE_INFINITY : Number(last ?? first);
  const files = sandbox.files.filter((file) => file === path || (file.startsWith(`${path}/`) && isSource(file)));
  if (files.length === 0) throw new Error(`${target} has no source file`);
  const all = await findMutants(new Map(files.map((file) => [file, sandbox.read(file)])));
  const mutants = all.filter(({ line }) => line >= Number(first) && line <= lastLine);
  if (mutants.length === 0) throw new Error(`${target} has nothing to change`);
  return mutants;
}

function describe({ file, line, kind, original, replacement }: Mutant): string {
  const brief = (code: string) => code.replace(/\s+/g, " ").replace(/^(.{110}).{4,}/, "$1...");
  return `${file}:${line} ${kind}: ${brief(original)}${kind === "statement dropped" ? "" : `  ->  ${brief(replacement)}`}`;
}

function printSummary(results: readonly Result[], unusable: ReadonlyMap<string, string>): void {
  for (const [test, problem] of unusable) console.log(`\n${test} was not used. Without a mutant, ${problem}`);
  const survivors = results.filter(isSurvivor);
  survivors.sort((a, b) => a.mutant.file.localeCompare(b.mutant.file) || a.mutant.line - b.mutant.line);
  if (survivors.length > 0) console.log("\nSurvivors:");
  for (const { mutant, outcome } of survivors) console.log(`  ${outcome.padEnd(9)} ${describe(mutant)}`);
  const count = (outcome: Result["outcome"]) => results.filter((result) => result.outcome === outcome).length;
  console.log(
    `\n${results.length} mutants: ${count("caught")} caught, ${count("hung")} hung, ${count("survived")} survived, ` +
      `${count("unreached")} unreached (${Math.round(performance.now() / 1000)} s)`,
  );
}

async function main(): Promise<void> {
  const options = readArguments();
  const cache = join(root, ".cache", "mutate");
  mkdirSync(cache, { recursive: true });
  const sandbox = new Sandbox(root);
  process.on("exit", () => sandbox.remove());
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(130));
  const found = await Promise.all(options.targets.map((target) => mutantsIn(sandbox, target)));
  const all = [...new Map(found.flat().map((mutant) => [mutant.id, mutant])).values()];
  const name = Bun.hash(options.targets.toSorted().join()).toString(36);
  const survivorsFile = join(cache, `${name}-survivors-${options.seed}.json`);
  const chosen = all.filter(({ kind }) => kind === (options.kind ?? kind));
  if (chosen.length === 0) throw new Error(`No mutant is of the kind "${options.kind}"`);
  let mutants = sample(chosen, options.seed, options.count);
  if (options.survivors) {
    if (!existsSync(survivorsFile)) throw new Error("--survivors needs an earlier run with the same paths and seed");
    const ids: string[] = JSON.parse(readFileSync(survivorsFile, "utf8"));
    mutants = ids.flatMap((id) => all.filter((mutant) => mutant.id === id));
    if (mutants.length < ids.length) console.log(`Survivors whose lines have changed: ${ids.length - mutants.length}`);
  }
  console.log(`${mutants.length} of ${chosen.length} possible mutants, seed ${options.seed}`);
  if (options.list) return console.log(mutants.map(describe).join("\n"));
  const coverage = new Coverage(sandbox, all, join(cache, `${name}-coverage.json`));
  const trials = new Trials(sandbox, new Candidates(sandbox, options.tests), coverage, options);
  const open = new Set(mutants.map(({ id }) => id));
  const results: Result[] = [];
  writeJson(survivorsFile, [...open]);
  for (const mutant of mutants) {
    const result = await trials.run(mutant);
    results.push(result);
    if (!isSurvivor(result)) open.delete(mutant.id);
    writeJson(survivorsFile, [...open]);
    console.log(`[${results.length}/${mutants.length}] ${result.outcome} ${describe(mutant)}\n    ${result.detail}`);
  }
  printSummary(results, trials.unusable);
}

try {
  await main();
} catch (error) {
  console.error(`${messageOf(error)}\n\n${USAGE}`);
  process.exit(2);
}
