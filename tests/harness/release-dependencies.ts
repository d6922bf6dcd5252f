/** The packages and the Bun that another commit's lock file names. */
import { existsSync, readFileSync, realpathSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { cache, folder, root, temporary } from "./place.ts";
import { run } from "./process.ts";

interface LockFile {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly dev?: boolean }>>;
}

/** Whether `installed` has every run-time package of `wanted`, at the same path and in the same version. */
export function satisfies(installed: LockFile, wanted: LockFile): boolean {
  return Object.entries(wanted.packages).every(
    ([path, { version, dev }]) => path === "" || dev === true || installed.packages[path]?.version === version,
  );
}

/** A `node_modules` for the commit: this checkout's if it has the same versions, or else one in `.cache/`. */
export async function dependenciesOf(commit: string): Promise<string> {
  const lock = await Bun.$`git -C ${root} show --end-of-options ${commit}:package-lock.json`.text();
  const ours = readFileSync(join(root, "package-lock.json"), "utf8");
  if (satisfies(JSON.parse(ours), JSON.parse(lock))) return join(root, "node_modules");
  const installed = await cachedFolder("release-dependencies", lock, async (path) => {
    await Bun.$`git -C ${root} archive --end-of-options ${commit} package.json package-lock.json | tar -x -C ${path}`;
    const install = ["npm", "ci", "--omit=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
    const { exitCode, stderr } = await run(install, { cwd: path, timeoutMs: 600_000 });
    if (exitCode !== 0) throw new Error(`Failed to install the dependencies of ${commit}:\n${stderr}`);
  });
  return join(installed, "node_modules");
}

/** A folder in `.cache/KIND/` that is filled once for each key. Other processes never see it half filled. */
export async function cachedFolder(
  kind: string,
  key: string,
  fill: (path: string) => Promise<unknown>,
): Promise<string> {
  const target = join(cache, kind, Bun.hash(key).toString(16));
  if (existsSync(target)) return target;
  const { path, remove } = temporary("unfinished", folder(cache, kind));
  try {
    await fill(path);
    renameSync(path, target);
  } catch (error) {
    if (!existsSync(target)) throw error; // otherwise another process was faster
  } finally {
    remove();
  }
  return target;
}

/** The Bun for a program in `src/` or `dist/` of a checkout. It is this one unless the checkout has its own packages. */
export function bunOf(program: string): string {
  const modules = join(dirname(dirname(program)), "node_modules");
  if (!existsSync(modules) || !realpathSync(modules).includes("/release-dependencies/")) return process.execPath;
  const name = `bun-${process.platform}-${process.arch === "arm64" ? "aarch64" : process.arch}`;
  const bun = ["@odradek", "@oven"].map((scope) => join(modules, scope, name, "bin/bun")).find(existsSync);
  if (bun === undefined) throw new Error(`${modules} has no package ${name}`);
  return bun;
}
