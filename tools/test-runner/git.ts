/** What the test runner reads from git. */
import { existsSync } from "node:fs";
import { join } from "node:path";

export const isGitCheckout = (root: string): boolean => existsSync(join(root, ".git")) && Bun.which("git") !== null;

export function git(root: string, ...args: string[]): string {
  const { exitCode, stdout, stderr } = Bun.spawnSync(["git", ...args], { cwd: root });
  if (exitCode !== 0) throw new Error(`git ${args[0]} failed: ${stderr}`);
  return stdout.toString();
}

export function untrackedFiles(root: string): string[] {
  // A name that ends in a slash is another repository.
  return git(root, "ls-files", "-z", "--others", "--exclude-standard")
    .split("\0")
    .filter((file) => file !== "" && !file.endsWith("/"));
}
