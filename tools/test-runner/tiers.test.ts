import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findTestFiles } from "./jobs.ts";
import { PATHS_BY_TIER } from "./tier-paths.ts";
import { hasLongForm, tierOf } from "./tiers.ts";

const root = join(import.meta.dir, "../..");
const read = (file) => readFileSync(join(root, file), "utf8");

test.each([
  ["src/sim/sim.test.ts", true],
  ["src/sim/repairs/repairs.test.ts", true], // a model with more seeds
  ["compat-tests/apache/oracle/raw.test.ts", true], // a recording
  ["compat-tests/apache/suite/lanes/1.test.ts", true], // through its helper
  ["compat-tests/clients/kcat/kcat.test.ts", false],
  ["tools/tidy.test.ts", false],
])("%s has a long form: %p", (file, expected) => {
  expect(hasLongForm(file, read)).toBe(expected);
});

test("a test of the long tier is declared in the other tiers too, so that they count it as skipped", () => {
  expect(findTestFiles(root).filter((file) => /^\s*if \(isLong\)\s*\{?\s*(test|describe)\b/m.test(read(file)))).toEqual(
    [],
  );
});

const files = findTestFiles(root).sort();

function listed(...options: string[]): string[] {
  const { stdout } = Bun.spawnSync([process.execPath, "tools/test.ts", "--list", ...options], { cwd: root });
  return stdout.toString().trim().split("\n");
}

test("every test file is in one of CI's two runs, or else in the long tier", () => {
  expect(read(".ci/run")).toMatch(/^npm test --silent -- --save .*\nnpm test --silent -- --ci --after /m);
  const inCi = [...listed(), ...listed("--ci", "--after", "results")];
  const onlyLong = listed("--long").filter((file) => !inCi.includes(file));
  expect([...inCi, ...onlyLong].sort()).toEqual(files);
  expect(onlyLong).toEqual(files.filter((file) => tierOf(file) === "long"));
});

test("every path of a tier is listed once, and has a test file", () => {
  const paths = Object.values(PATHS_BY_TIER).flat();
  expect(paths).toEqual([...new Set(paths)]);
  expect(paths.filter((path) => !files.some((file) => file.startsWith(path)))).toEqual([]);
});

test("CI has all integration and upgrade tests, and replays every recording", () => {
  const isNeeded = (file) =>
    /^(tests\/integration|compat-tests\/upgrades)\//.test(file) ||
    /new (Recording|RecordedResponses)\b/.test(read(file));
  expect(files.filter((file) => tierOf(file) === "long" && isNeeded(file))).toEqual([]);
});
