import { expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, temporary } from "../../tests/harness/place.ts";
import { changedFiles, testsOfChanges } from "./changed.ts";
import { git } from "./git.ts";

const texts = {
  "compat-tests/apache/mixed": 'import "../../../src/services/mirror/a.ts";',
  "src/broker/raft": "",
  "src/cli": 'import "../services/mirror/a.ts";',
  "src/services/mirror": "",
  "src/sim/mirror": "",
  "tests/docs": 'blocksOf("docs/backup.md")',
  "tests/integration/broker": "",
  "tests/system/mirror": 'import "../../../base/a.ts";',
};
const folderOf = (file) => file.replace("/a.test.ts", "");

test.each([
  [[], []],
  [["src/services/mirror/a.ts"], ["src/cli", "src/services/mirror", "src/sim/mirror", "tests/system/mirror"]],
  [["src/broker/raft/driver/a.ts"], ["src/broker/raft", "tests/integration/broker"]],
  [
    ["tests/system/mirror/support/a.ts", "docs/backup.md"],
    ["tests/docs", "tests/system/mirror"],
  ],
  [["base/a.ts"], ["src/broker/raft", "src/cli", "src/services/mirror"]],
  [["package.json"], ["src/broker/raft", "src/cli", "src/services/mirror"]],
  [["compat-tests/apache/mixed/a.test.ts", "src/cli/deleted.test.ts"], ["compat-tests/apache/mixed"]],
])("changes of %j run the tests in %j", (changed, expected) => {
  const tests = Object.keys(texts).map((folder) => `${folder}/a.test.ts`);
  expect(testsOfChanges(changed, tests, (file) => texts[folderOf(file)]).map(folderOf)).toEqual(expected);
});

test.each([
  ["Dockerfile", "src/cli/container/health.test.ts"],
  ["Dockerfile", "tests/system/deploy/image/image.test.ts"],
  ["config/server.properties", "tests/docs/manual.test.ts"],
  ["examples/jest/consumer.test.js", "tests/system/test-kit/examples.test.ts"],
  ["examples/vitest/duplicates.test.ts", "tests/system/test-kit/examples.test.ts"],
  ["compat-tests/apache/recorded/raw.jsonl", "compat-tests/apache/oracle/raw.test.ts"],
  ["src/cli/a.ts", "tools/tidy.test.ts"],
  ["src/cli/deleted.test.ts", "tools/test-runner/tiers.test.ts"],
])("in this checkout, a change of %s runs %s", (changed, expected) => {
  expect(testsOfChanges([changed], [expected], (file) => readFileSync(join(root, file), "utf8"))).toEqual([expected]);
});

test.skipIf(Bun.which("git") === null)("edited, new, deleted and renamed files count as changed", () => {
  const { path, remove } = temporary("changed");
  using _ = { [Symbol.dispose]: remove };
  for (const name of ["same", "edited", "deleted", "before"]) writeFileSync(join(path, name), name);
  git(path, "init");
  git(path, "add", ".");
  git(path, "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--no-gpg-sign", "-m", "First");
  for (const name of ["edited", "new file"]) writeFileSync(join(path, name), "other");
  rmSync(join(path, "deleted"));
  git(path, "mv", "before", "after");
  expect(changedFiles(path).sort()).toEqual(["after", "before", "deleted", "edited", "new file"]);
});
