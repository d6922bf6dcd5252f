/** Finds the test files and groups them into jobs. A job is one `bun test` process. */
import { readdirSync } from "node:fs";
import { join } from "node:path";

export interface Job {
  /** Its file or folder, relative to the root. */
  readonly name: string;
  readonly lane: string;
  readonly files: readonly string[];
}

/** The examples need the installed package: tests/system/package/ runs them. */
const NOT_SEARCHED = /^(\..*|node_modules|dist|data|examples)$/;

export function findTestFiles(root: string, folder: string = ""): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return NOT_SEARCHED.test(entry.name) ? [] : findTestFiles(root, `${folder}${entry.name}/`);
    return entry.name.endsWith(".test.ts") ? [`${folder}${entry.name}`] : [];
  });
}

/** The name under which the summary counts a file: `unit`, `simulator`, or its folders, as in `system cluster`. */
function laneOf(file: string): string {
  if (file.startsWith("src/sim/")) return "simulator";
  const [top, ...folders] = file.split("/").slice(0, -1);
  return top === "tests" || top === "compat-tests" ? folders.slice(0, 2).join(" ") || top : "unit";
}

/**
 * Tests that run the product inside their own process share one for each folder, so that its code is loaded and
 * compiled once. So do the package's tests, which all write dist/. Files that start other programs have their own.
 */
export function jobNameOf(file: string): string {
  if (/^(compat-tests\/|tests\/(?!integration\/|system\/package\/))/.test(file)) return file;
  // All simulations in one process would come close to a job's time limit.
  const simulation = /^src\/sim\/(backup|client|cluster|mirror|ordinary|repairs)\//.exec(file);
  if (simulation !== null) return simulation[0];
  const folders = file.split("/").slice(0, -1);
  const depth = /^(tests|src\/(broker|common|services))\//.test(file) ? 3 : /^(src|storage)\//.test(file) ? 2 : 1;
  return `${folders.slice(0, depth).join("/")}/`;
}

/** In the long tier no other file runs beside these. They saturate two cores, or rebuild dist/. */
const RUN_ALONE = [
  "compat-tests/apache/suite/lanes/",
  // The gate's nodes have a higher priority and starve other jobs. Beside another gate, they put off what it measures.
  "compat-tests/upgrades/regress/",
  "compat-tests/upgrades/systemd/",
  "tests/docs/newest-tools.test.ts",
  "tests/docs/production-cluster/",
  "tests/system/cluster/large.test.ts",
  "tests/system/connect/postgres/kills.test.ts",
  // A search keeps yielding the CPU, so one through ten million records starves beside other jobs.
  "tests/system/console/console.test.ts",
  "tests/system/package/",
  "tests/system/shop/",
];

export const needsIdleMachine = (file: string): boolean => RUN_ALONE.some((path) => file.startsWith(path));

/** True if a word begins a word of the lane's name or, if it contains a slash, the path. No words choose everything. */
export function isChosen(words: readonly string[], lane: string, path: string = ""): boolean {
  const matches = (word: string): boolean =>
    word.includes("/") ? path.startsWith(word.replace(/^\.\//, "")) : ` ${lane}`.includes(` ${word}`);
  return words.length === 0 || words.some(matches);
}

export function chooseFiles(files: readonly string[], words: readonly string[]): string[] {
  return files.filter((file) => isChosen(words, laneOf(file), file)).sort();
}

/**
 * The jobs, longest first. A job that is missing from `seconds` may be long, so it starts early. In the long tier each
 * file is a job, because its result is recorded.
 */
export function planJobs(
  files: readonly string[],
  seconds: Readonly<Record<string, number>>,
  isLong: boolean = false,
): Job[] {
  const expected = ({ name }: Job): number => seconds[name] ?? 20;
  return [...Map.groupBy(files, (file) => (isLong ? file : jobNameOf(file)))]
    .map(([name, files]) => ({ name, lane: `${isLong ? "long " : ""}${laneOf(files[0] as string)}`, files }))
    .sort((a, b) => expected(b) - expected(a));
}
