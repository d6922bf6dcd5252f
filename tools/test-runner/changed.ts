/** `npm test -- --changed`: the tests of the areas that the working tree's changes touch. */
import { dirname, join } from "node:path";
import { git, untrackedFiles } from "./git.ts";
import { jobNameOf } from "./jobs.ts";
import { tierOf } from "./tiers.ts";

/** Most areas depend on these. A change there also runs all of `npm test`. */
const SHARED = /^(base|bin|protocol|src\/(common|lib|node)|tests\/harness)\/|^(src\/)?[^/]+\.(json|toml|ts)$/;

/** Tests of an area that are not in a folder of its name. */
const OTHER_TESTS: Readonly<Record<string, readonly string[]>> = {
  Dockerfile: ["tests/system/deploy/image/"],
  "compat-tests/apache/recorded/": ["compat-tests/apache/"],
  "compat-tests/apache/recorded/debezium": ["tests/system/connect/debezium/", "tests/system/connect/mysql/"],
  "examples/": ["tests/system/test-kit/"],
  "src/broker/": ["src/sim/quick.test.ts", "src/sim/mutants.test.ts"],
  "src/broker/partition/": ["src/sim/repairs/"],
  "src/broker/txn/": ["tests/system/transactions/"],
  "src/cli/": ["tests/system/commands/"],
  "src/test-broker/": ["tests/system/test-kit/"],
  "storage/": ["storage/", "src/sim/quick.test.ts", "src/sim/mutants.test.ts", "tests/integration/faults/"],
};

/** These check every file of the project, and that no tier lists a deleted test. */
const AFTER_ANY_CHANGE = ["tools/tidy", "tools/test-runner/tiers.test.ts"];

/** Since HEAD, staged or not, with new and deleted files, and both names of a renamed one. */
export function changedFiles(root: string): string[] {
  const tracked = git(root, "diff", "HEAD", "--name-only", "--no-renames", "-z").split("\0");
  return [...tracked.filter((file) => file !== ""), ...untrackedFiles(root)];
}

/** The beginnings of the paths of a file's tests. For src/broker/raft/vote.ts, the areas are `broker` and `raft`. */
function testPathsOf(file: string): string[] {
  if (file.endsWith(".md")) return ["tools/docs/"];
  if (/^\.(ci|github)\//.test(file)) return ["tools/release/"];
  const folders = file.split("/").slice(0, -1);
  const others = Object.entries(OTHER_TESTS).flatMap(([folder, paths]) => (file.startsWith(folder) ? paths : []));
  if (/^(tests|compat-tests|src\/sim)\//.test(file)) return [`${folders.slice(0, 3).join("/")}/`, ...others];
  const unitTests = jobNameOf(file);
  const areas = unitTests.split("/").slice(0, -1);
  return [
    ...(unitTests === "src/" ? [] : [unitTests]),
    ...areas.flatMap((area) => [`src/sim/${area}/`, `tests/integration/${area}/`, `tests/system/${area}/`]),
    ...others,
  ];
}

/** A test's imports, and the pages of the manual and other files that it reads. */
function filesNamedIn(test: string, text: string): string[] {
  return Array.from(text.matchAll(/"([\w./-]+)"/g), ([, path = ""]) =>
    path.startsWith(".") ? [join(dirname(test), path)] : [path, `docs/${path}`],
  ).flat();
}

/** A changed test file always runs. Other files of the long tier never do. */
export function testsOfChanges(
  changed: readonly string[],
  tests: readonly string[],
  read: (file: string) => string,
): string[] {
  const sources = changed.filter((file) => !file.endsWith(".test.ts") || file.startsWith("examples/"));
  const paths = [...AFTER_ANY_CHANGE, ...sources.flatMap(testPathsOf)];
  // Hundreds of slow tests import a shared file.
  const ofOneArea = new Set(sources.filter((file) => !SHARED.test(file)));
  const isTouched = (test: string): boolean =>
    paths.some((path) => test.startsWith(path)) ||
    (ofOneArea.size < sources.length && tierOf(test) === "quick") ||
    filesNamedIn(test, read(test)).some((file) => ofOneArea.has(file));
  return tests.filter((test) => changed.includes(test) || (tierOf(test) !== "long" && isTouched(test)));
}
