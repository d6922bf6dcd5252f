/** The tests in examples/, run as a user runs them. Needs the registry or npm's cache. */
import { beforeAll, expect, test } from "bun:test";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NPM_INSTALL } from "../../harness/npm.ts";
import { available, cache, root } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";

const pytest = join(cache, "python/bin/pytest");
/** Each with what its runner prints when all its tests have passed. */
const examples = [
  ["vitest", /Tests +3 passed \(3\)/],
  ["jest", /Tests: +3 passed, 3 total/],
  ["node-test", /pass 1\n. fail 0/],
] as const;

async function succeeds(cwd: string, ...command: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run(command, { cwd, timeoutMs: 600_000 });
  expect(exitCode, stdout + stderr).toBe(0);
  return Bun.stripANSI(stdout + stderr);
}

/**
 * Defines the tests. The examples are copied into a new folder of `parent()`, and share one installation of their
 * runners and of `packages`. Odradek must be among these, or installed in `parent()`.
 */
export function examplesPass(parent: () => string, ...packages: string[]): void {
  const project = (): string => join(parent(), "examples");
  beforeAll(async () => {
    cpSync(join(root, "examples"), project(), { recursive: true });
    const wanted = examples.map(([name]) => JSON.parse(readFileSync(join(project(), name, "package.json"), "utf8")));
    const devDependencies = Object.assign({}, ...wanted.map((each) => each.devDependencies));
    writeFileSync(join(project(), "package.json"), JSON.stringify({ devDependencies }));
    await succeeds(project(), ...NPM_INSTALL, ...packages);
  }, 700_000);

  test.each(examples)("%s", async (name, passed) => {
    expect(await succeeds(join(project(), name), "npm", "test")).toMatch(passed);
  });

  test.skipIf(!available("pytest", existsSync(pytest)))("pytest", async () => {
    expect(await succeeds(join(project(), "pytest"), pytest)).toContain("1 passed");
  });
}
