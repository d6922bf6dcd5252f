/** Builds the two sides as an installed package runs them: bundled, with their own dependencies. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { programAt } from "../../../bench/subject.ts";
import { root } from "../../../tests/harness/place.ts";
import { cachedFolder, dependenciesOf } from "../../../tests/harness/release-dependencies.ts";

/** Resolves with the checkout, which stays in `.cache/`. */
export async function buildCommit(name: string): Promise<string> {
  const found = await Bun.$`git -C ${root} rev-parse --verify --end-of-options ${`${name}^{commit}`}`.quiet().nothrow();
  if (found.exitCode !== 0) throw new Error(`${name} is not a commit of this clone`);
  const commit = found.text().trim();
  return cachedFolder("release-builds", commit + (await dependenciesOf(commit)), (path) => programAt(commit, path));
}

/** Builds a copy, so that this checkout's `dist/` stays as it is. */
export async function buildWorkingTree(directory: string): Promise<string> {
  await Bun.$`cp -r base bin console protocol src storage tools package.json tsconfig.json ${directory}`.cwd(root);
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  await Bun.$`${process.execPath} tools/bundle.ts`.cwd(directory).quiet();
  return directory;
}
