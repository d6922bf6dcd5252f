/** Odradek's released commits, which every later commit must be able to replace. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { isLong } from "../../base/testing/long.ts";
import { root } from "./place.ts";
import { dependenciesOf } from "./release-dependencies.ts";

export const RELEASE_0_4 = "33c39866";
export const RELEASE_0_5 = "204c3083";
export const RELEASE_0_6 = "31bd0420";
export const RELEASE_0_7 = "6da06084";
export const RELEASE_0_8 = "150e305e";
export const RELEASE_0_9 = "a9877052";
export const RELEASE_1_0_RC_1 = "ec51e563";
export const RELEASE_1_0_RC_2 = "fff25f0f";
export const RELEASE_1_0_RC_3 = "0b35afb1f";

type Release = [version: string, commit: string];

/** The releases that have backups, group ACLs, and the MySQL source. A new release joins the upgrade tests here. */
export const RELEASES_SINCE_0_4: readonly Release[] = [
  ["0.4", RELEASE_0_4],
  ["0.5", RELEASE_0_5],
  ["0.6", RELEASE_0_6],
  ["0.7", RELEASE_0_7],
  ["0.8", RELEASE_0_8],
  ["0.9", RELEASE_0_9],
  ["1.0.0-rc.1", RELEASE_1_0_RC_1],
  ["1.0.0-rc.2", RELEASE_1_0_RC_2],
  ["1.0.0-rc.3", RELEASE_1_0_RC_3],
];

/** The oldest is first. */
export const RELEASED_COMMITS: readonly string[] = [
  "56436a6",
  "54fdb99d",
  "ba9ae0d3",
  ...RELEASES_SINCE_0_4.map(([, commit]) => commit),
];

/** That release and all later ones. */
export const releasesSince = (first: string): Release[] =>
  RELEASES_SINCE_0_4.slice(RELEASES_SINCE_0_4.findIndex(([, commit]) => commit === first));

/** For `eachCase`: every run has the previous release, and the long run also the older ones from `first` on. */
export function casesSince(first: string): { always: Release[]; long: Release[] } {
  const releases = releasesSince(first);
  return { always: releases.slice(-1), long: releases.slice(0, -1) };
}

/** False in a shallow clone or a source archive. The caller then skips its test. */
export function hasCommit(commit: string): boolean {
  const { exitCode } = Bun.spawnSync(["git", "-C", root, "cat-file", "-e", `${commit}^{commit}`]);
  if (exitCode !== 0) console.log(`NOTE: commit ${commit} is not in this clone, so the upgrade from it is not tested.`);
  return exitCode === 0;
}

/**
 * Writes the commit's files into `directory` and returns its main program. Only with `mayInstall` does it get the
 * packages of its own lock file where they differ from this checkout's, because CI has no time for those installs.
 */
export async function checkOut(commit: string, directory: string, mayInstall = isLong): Promise<string> {
  await Bun.$`git -C ${root} archive --end-of-options ${commit} | tar -x -C ${directory}`;
  symlinkSync(mayInstall ? await dependenciesOf(commit) : join(root, "node_modules"), join(directory, "node_modules"));
  return join(directory, "src/main.ts");
}
