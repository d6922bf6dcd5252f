/** The text at the end of a test run: the failures, the slowest jobs, each lane, and one line for everything. */
import type { Count, Result } from "./run.ts";

const LINES_PER_FAILURE = 40;
const FAILED_NAMES_MAX = 30;
const SLOWEST_JOBS = 10;
const END_OF_TEST = /^(?:\((pass|fail|skip|todo)\)|[✓✗»✎]) /;
/** What `available()` prints for a missing requirement, such as Java. */
const MISSING_REQUIREMENT = /^NOT RUN: /m;

/** A line that a passing test wants the developer to see. */
const NOTE = /^NOTE: .*$/gm;

const sum = (
  results: readonly Result[],
  key: Exclude<keyof Count, "skippedNames"> | "seconds" | "cpuSeconds",
): number => results.reduce((total, result) => total + result[key], 0);

export function counts(results: readonly Result[], skipped: number = sum(results, "skipped")): string {
  return `${sum(results, "passed")} passed, ${sum(results, "failed")} failed${skipped === 0 ? "" : `, ${skipped} skipped`}`;
}

export const times = (results: readonly Result[]): string =>
  `${sum(results, "seconds").toFixed(1)} s, ${sum(results, "cpuSeconds").toFixed(1)} s CPU`;

/** `bun test` prints the text of a failure above the line with the test's name. A crash has no such line. */
export function failuresOf({ name, output }: Result): string[] {
  const [beforeSummary = ""] = Bun.stripANSI(output).split(/^\d+ tests? failed:$/m);
  const failures: string[][] = [];
  let lines: string[] = [];
  for (const line of beforeSummary.split("\n")) {
    lines.push(line);
    if (/^(\(fail\)|✗) /.test(line)) failures.push(lines);
    if (END_OF_TEST.test(line)) lines = [];
  }
  if (failures.length === 0) failures.push(output.trimEnd().split("\n"));
  return failures.map((failure) => `── FAILED ${name}\n${excerptOf(failure).join("\n")}\n`);
}

/** The last lines. If the error's message begins before them, also its beginning, which names the cause. */
function excerptOf(lines: readonly string[]): string[] {
  const tailStart = Math.max(0, lines.length - LINES_PER_FAILURE);
  const errorStart = lines.findIndex((line) => /^(error|\w*Error|ModelFailure): /.test(line));
  if (errorStart < 0 || errorStart >= tailStart) return lines.slice(tailStart);
  const headEnd = errorStart + LINES_PER_FAILURE;
  if (headEnd >= tailStart) return lines.slice(errorStart);
  return [...lines.slice(errorStart, headEnd), `… ${tailStart - headEnd} more lines`, ...lines.slice(tailStart)];
}

function failedNames({ name, output }: Result): string[] {
  const tests = [...Bun.stripANSI(output).matchAll(/^(?:\(fail\)|✗) (.*)$/gm)].map(([, test]) => `: ${test}`);
  return [...new Set(tests.length === 0 ? [""] : tests)].map((test) => `Failed: ${name}${test}`);
}

function notesOf(results: readonly Result[], shortForms: number): string[] {
  const longOnly = sum(results, "longOnly");
  return [
    ...results.flatMap(({ output }) => output.match(NOTE) ?? []),
    ...(longOnly === 0 ? [] : [`${longOnly} of the skipped tests run only in \`npm run test:long\``]),
    ...(shortForms === 0
      ? []
      : [`${shortForms} test files run again in \`npm run test:long\`, with more seeds, load and live comparisons`]),
  ];
}

function lastLine(results: readonly Result[]): string {
  const comparisons = sum(
    results
      .filter(({ output }) => MISSING_REQUIREMENT.test(output))
      .map((result) => ({ ...result, skipped: result.skipped - result.longOnly })),
    "skipped",
  );
  if (comparisons === 0) return counts(results);
  return (
    `${counts(results, sum(results, "skipped") - comparisons)}; ${comparisons} comparisons with Apache Kafka and ` +
    "stock clients were skipped: install JDK 25 and Maven, then run `npm run compat:setup && npm run test:all`"
  );
}

export function skippedTests(results: readonly Result[]): string[] {
  const names = results.flatMap(({ skippedNames }) => skippedNames).sort();
  return names.length === 0 ? [] : ["Skipped for a missing requirement:", ...names.map((name) => `  ${name}`)];
}

/** `shortForms`: how many of the files have a long form, and ran without it. */
export function summary(
  results: readonly Result[],
  seconds: number,
  shortForms: number = 0,
  skipped: readonly string[] = [],
): string {
  const slowest = results.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_JOBS);
  const lanes = [...Map.groupBy(results, ({ lane }) => lane)].sort(([a], [b]) => a.localeCompare(b));
  return [
    ...results.filter(({ failed }) => failed > 0).flatMap(failuresOf),
    "Slowest:",
    ...slowest.map((result) => `  ${result.name.padEnd(56)} ${times([result])}`),
    "Lanes:",
    ...lanes.map(([lane, ofLane]) => `  ${lane.padEnd(30)} ${counts(ofLane)} (${times(ofLane)})`),
    `${seconds.toFixed(0)} s in all, ${sum(results, "cpuSeconds").toFixed(0)} s CPU`,
    ...skipped,
    ...notesOf(results, shortForms),
    // Many logs keep only their last lines.
    ...results
      .filter(({ failed }) => failed > 0)
      .flatMap(failedNames)
      .slice(0, FAILED_NAMES_MAX),
    "",
    lastLine(results),
  ].join("\n");
}
