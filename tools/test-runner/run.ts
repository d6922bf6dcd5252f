/** Runs a job or a static check as a process and counts its results. */
import { appendFileSync, closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { LONG_ONLY } from "../../base/testing/long.ts";
import { engineOptions } from "./engine.ts";
import type { Job } from "./jobs.ts";

export interface Count {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** Tests that run only in `npm run test:long`. They are among the skipped. */
  readonly longOnly: number;
  /** The other skipped tests, as `FILE: NAME`. Each lacks a requirement, such as root. */
  readonly skippedNames: readonly string[];
}

export interface Result extends Count {
  readonly name: string;
  readonly lane: string;
  /** stdout and stderr. */
  readonly output: string;
  readonly seconds: number;
  /** User and system time, including the child processes that it waited for. */
  readonly cpuSeconds: number;
}

export interface RunOptions {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** A process that takes longer is killed and counts as failed. */
  readonly timeoutMs: number;
  /** Of `--more-seeds`. The default timeout of a test grows with it. */
  readonly seedFactor?: number;
  /** Only the tests whose names match this regular expression run. */
  readonly namePattern?: string;
  /** Turns coverage on, and receives the LCOV report of each job. */
  readonly onCoverage?: (lcov: string) => void;
}

/** `command` is given a path for a JUnit report. A command that does not use it counts as one check. */
async function run(
  name: string,
  lane: string,
  command: (report: string) => string[],
  options: RunOptions,
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "odradek-report-"));
  const [report, log] = [join(folder, "report.xml"), join(folder, "output")];
  // A file and not a pipe, which a leaked child process could hold open.
  const descriptor = openSync(log, "a");
  const started = performance.now();
  try {
    const { cwd, env, timeoutMs } = options;
    const args = command(report);
    const child = Bun.spawn(args, { cwd, env, stdout: descriptor, stderr: descriptor, timeout: timeoutMs });
    const exitCode = await child.exited;
    // After a `process.exit(0)` in a test, the remaining tests have not run and earlier failures are not reported.
    const lacksReport = args.some((arg) => arg.endsWith(report)) && !existsSync(report);
    if (lacksReport) appendFileSync(log, "\nThe process ended without a test report\n");
    const hasSucceeded = exitCode === 0 && !lacksReport;
    const count = existsSync(report)
      ? countOf(readFileSync(report, "utf8"), lane.startsWith("long "))
      : { passed: hasSucceeded ? 1 : 0, failed: 0, skipped: 0, longOnly: 0, skippedNames: [] };
    if (existsSync(join(folder, "lcov.info"))) options.onCoverage?.(readFileSync(join(folder, "lcov.info"), "utf8"));
    const seconds = (performance.now() - started) / 1000;
    const signal = child.signalCode === null ? "" : `\nEnded by ${child.signalCode} after ${seconds.toFixed(0)} s\n`;
    return {
      ...count,
      // A file that fails to load is in no report.
      failed: hasSucceeded ? count.failed : Math.max(1, count.failed),
      name,
      lane,
      output: readFileSync(log, "utf8") + signal,
      seconds,
      cpuSeconds: Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6,
    };
  } finally {
    closeSync(descriptor);
    rmSync(folder, { recursive: true });
  }
}

export function runCheck(name: string, command: readonly string[], options: RunOptions): Promise<Result> {
  // tsc is a Go program, and keeps nearly all that it allocates.
  return run(name, name, () => [...command], { ...options, env: { GOGC: "400", ...options.env } });
}

/** With `--no-orphans`, Bun kills every process that the tests leave behind. */
export function runJob({ name, lane, files }: Job, options: RunOptions): Promise<Result> {
  const test = [
    process.execPath,
    "test",
    "--no-orphans",
    `--timeout=${240_000 * (options.seedFactor ?? 1)}`,
    "--reporter=junit",
  ];
  const paths = files.map((file) => `./${file}`);
  const env = { ...engineOptions(lane), ...options.env };
  const command = (report: string): string[] => [
    ...test,
    `--reporter-outfile=${report}`,
    ...(options.onCoverage ? ["--coverage", "--coverage-reporter=lcov", `--coverage-dir=${dirname(report)}`] : []),
    ...(options.namePattern === undefined ? [] : [`--test-name-pattern=${options.namePattern}`]),
    ...paths,
  ];
  return run(name, lane, command, { ...options, env });
}

const ENTITIES: Readonly<Record<string, string>> = { amp: "&", apos: "'", quot: '"', lt: "<", gt: ">" };

function nameOf(testCase: string): string {
  const [file, name] = ["file", "name"].map((key) => new RegExp(` ${key}="([^"]*)"`).exec(testCase)?.[1]);
  return `${file}: ${name}`.replace(/&(\w+);/g, (whole, entity) => ENTITIES[entity] ?? whole);
}

function countOf(report: string, isLong: boolean): Count {
  const top = /<testsuites [^>]*>/.exec(report)?.[0] ?? "";
  const attribute = (name: string): number => Number(new RegExp(` ${name}="(\\d+)"`).exec(top)?.[1] ?? 0);
  const failed = attribute("failures") + attribute("errors");
  const skipped = attribute("skipped");
  // The hooks of a skipped suite are reported as skipped tests.
  const hooks = report.match(/<testcase name="\(unnamed\)"[^>]*>\s*<skipped/g)?.length ?? 0;
  const skippedTests = report.match(/<testcase name="(?!\(unnamed\))[^>]*>\s*<skipped/g) ?? [];
  const skippedNames = skippedTests.filter((test) => isLong || !test.includes(LONG_ONLY)).map(nameOf);
  const longOnly = skippedTests.length - skippedNames.length;
  return { passed: attribute("tests") - failed - skipped, failed, skipped: skipped - hooks, longOnly, skippedNames };
}
