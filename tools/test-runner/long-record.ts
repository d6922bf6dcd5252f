/** Which files of the long tier have passed on which commit, so that a run can be stopped and continued. */
import { join } from "node:path";
import { git, isGitCheckout, untrackedFiles } from "./git.ts";
import { appendJsonLine, readJsonLines } from "./json-lines.ts";
import type { Result } from "./run.ts";

export interface RecordedRun extends Pick<Result, "name" | "passed" | "failed" | "skipped" | "seconds" | "cpuSeconds"> {
  readonly commit: string;
}

/** HEAD, followed by a hash of the uncommitted changes if there are any. Null outside a git checkout. */
export function commitUnderTest(root: string): string | null {
  if (!isGitCheckout(root)) return null;
  const head = git(root, "rev-parse", "HEAD").slice(0, 8);
  const versions = untrackedFiles(root).map((file) => `${file} ${Bun.file(join(root, file)).lastModified}`);
  const changes = git(root, "diff", "HEAD", "--binary") + versions.join("\n");
  return changes === "" ? head : `${head}+${Bun.hash(changes).toString(16).slice(0, 8)}`;
}

/** In the long tier a test is skipped only for a missing requirement, so its file has not passed. */
const isPass = ({ passed, failed, skipped }: RecordedRun): boolean => passed > 0 && failed === 0 && skipped === 0;

/** The file has one JSON line for each run of a test file. It is only appended to, so shards can share it. */
export class LongRecord {
  readonly #path: string;
  readonly #commit: string | null;
  readonly #runs: RecordedRun[];

  /** Without a commit, nothing is recorded. */
  constructor(path: string, commit: string | null) {
    this.#path = path;
    this.#commit = commit;
    this.#runs = readJsonLines(path);
  }

  add({ name, passed, failed, skipped, seconds, cpuSeconds }: Result): void {
    if (this.#commit === null) return;
    const run = { name, commit: this.#commit, passed, failed, skipped, seconds, cpuSeconds };
    this.#runs.push(run);
    appendJsonLine(this.#path, run);
  }

  hasPassed(file: string): boolean {
    const run = this.#lastOnThisCommit(file);
    return run !== undefined && isPass(run);
  }

  /** On any commit. */
  lastPass(file: string): RecordedRun | undefined {
    return this.#runs.findLast((run) => run.name === file && isPass(run));
  }

  /** A line for each file that has not passed on this commit, and one that counts them. */
  status(files: readonly string[]): string {
    const lines = files
      .filter((file) => !this.hasPassed(file))
      .map((file) => {
        const [run, pass] = [this.#lastOnThisCommit(file), this.lastPass(file)];
        const outcome = run === undefined ? "not run" : `${run.failed} failed, ${run.skipped} skipped`;
        return `${file}: ${outcome}${pass === undefined ? "" : `; last passed on ${pass.commit}`}`;
      });
    const commit = this.#commit ?? "this tree, which has no record outside git or with other seeds";
    return [...lines, `${files.length - lines.length} of ${files.length} long files have passed on ${commit}`].join(
      "\n",
    );
  }

  #lastOnThisCommit(file: string): RecordedRun | undefined {
    return this.#runs.findLast(({ name, commit }) => name === file && commit === this.#commit);
  }
}
