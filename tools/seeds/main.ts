/** `npm run seeds`: new seeds of all simulators and models, for a given time (docs/internals/testing.md). */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { appendJsonLine, readJsonLines } from "../test-runner/json-lines.ts";
import { commitUnderTest } from "../test-runner/long-record.ts";
import { type FinishedBatch, firstSeedOf, nextBatch, totalsOf } from "./batches.ts";
import { findTargets, replayCommand, runBatch } from "./targets.ts";

const USAGE = `Usage: npm run seeds -- [OPTIONS] [WORD...]

Runs new seeds of the simulators and models whose names contain one of the words, or of all.
The next run on the same commit continues with the following seeds.

  --minutes N   start no batch after this time; the default is 15
  --servers     also run the models that need databases, query engines or the shop
  --status      only print what has run on this commit
  --help        print this help`;

const root = join(import.meta.dir, "../..");
const recordPath = join(root, ".cache/seeds.jsonl");

function reject(message: string): never {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function readArguments() {
  const flag = { type: "boolean", default: false } as const;
  const options = { minutes: { type: "string", default: "15" }, servers: flag, status: flag, help: flag } as const;
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return reject((error as Error).message);
  }
}

const outputPathOf = ({ commit, target, first }: FinishedBatch): string =>
  `.cache/seeds/${commit}/${target.replace(/\W+/g, "-")}-${first}.log`;

const failureText = (batch: FinishedBatch): string =>
  `FAILED: ${replayCommand(batch)}\n  Its output is in ${outputPathOf(batch)}`;

const { values, positionals: words } = readArguments();
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}
const minutes = Number(values.minutes);
if (!(minutes > 0)) reject(`--minutes takes a number above 0, not "${values.minutes}"`);
const commit = commitUnderTest(root) ?? reject("Seeds are recorded by commit, so this command needs a git checkout");
const targets = findTargets(root, values.servers).filter(
  (target) => words.length === 0 || words.some((word) => target.includes(word)),
);
const unmatched = words.filter((word) => !targets.some((target) => target.includes(word)));
if (unmatched.length > 0) reject(`No simulator or model matches: ${unmatched.join(" ")}`);

const finished = readJsonLines<FinishedBatch>(recordPath).filter(
  (batch) => batch.commit === commit && targets.includes(batch.target),
);
const deadlineMs = performance.now() + minutes * 60_000;
const runnable = new Set(values.status ? [] : targets);
while (runnable.size > 0 && performance.now() < deadlineMs) {
  const next = nextBatch([...runnable], finished, firstSeedOf(commit), (deadlineMs - performance.now()) / 1000);
  const { passed, failed, seconds, output } = await runBatch(root, next);
  const outcome = failed > 0 ? "failed" : passed > 0 ? "passed" : "skipped";
  const batch: FinishedBatch = { ...next, commit, seconds, outcome };
  if (outcome === "failed") await Bun.write(join(root, outputPathOf(batch)), output);
  if (outcome === "skipped") runnable.delete(batch.target);
  appendJsonLine(recordPath, batch);
  finished.push(batch);
  console.log(outcome === "failed" ? failureText(batch) : `${batch.target} from ${batch.first}: ${totalsOf([batch])}`);
}

console.log(`\nOn ${commit}: ${totalsOf(finished)}`);
for (const name of targets) console.log(`  ${name}: ${totalsOf(finished.filter(({ target }) => target === name))}`);
const failures = finished.filter(({ outcome }) => outcome === "failed");
for (const batch of failures) console.log(failureText(batch));
process.exitCode = failures.length === 0 && finished.some(({ outcome }) => outcome === "passed") ? 0 : 1;
