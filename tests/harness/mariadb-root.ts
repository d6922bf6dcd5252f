/** MariaDB of any Debian release, without a container: its packages are extracted, and run with their own libraries. */
import { existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { cache } from "./place.ts";

/** Debian 13 has MariaDB 11.8. */
const SUITE = "trixie";
const FETCHED_ROOT = join(cache, `mariadb-${SUITE}`);
/** `MARIADB_ROOT` names another such folder, or `/` for the server that this machine has installed. */
const ROOT = process.env.MARIADB_ROOT ?? FETCHED_ROOT;
const SERVER = "usr/sbin/mariadbd";

export const hasMariaDb = (): boolean => existsSync(join(ROOT, SERVER));

/** Needs mmdebstrap, and Debian's keyring. */
export async function fetchMariaDb(run: (command: string[]) => Promise<boolean>): Promise<boolean> {
  if (existsSync(join(FETCHED_ROOT, SERVER))) return true;
  const partial = `${FETCHED_ROOT}.partial`;
  rmSync(partial, { recursive: true, force: true });
  const options = ["--quiet", "--variant=extract", "--include=mariadb-server-core"];
  const isDone = await run(["mmdebstrap", ...options, SUITE, partial]);
  if (isDone) renameSync(partial, FETCHED_ROOT);
  return isDone;
}

/** The releases differ in their names of files and folders. */
function find(...patterns: string[]): string {
  const [path] = patterns.flatMap((each) => [...new Bun.Glob(each).scanSync({ cwd: ROOT, onlyFiles: false })]);
  if (path === undefined) throw new Error(`${ROOT} has no ${patterns.join(" or ")}`);
  return join(ROOT, path);
}

const script = (name: string): string => find(`usr/share/mariadb/*_${name}.sql`, `usr/share/mysql/*_${name}.sql`);

/** The server's program, with the options that must come first. */
export function mariaDbCommand(): string[] {
  const loader = find("lib/*-linux-gnu/ld-linux*", "usr/lib/*-linux-gnu/ld-linux*");
  const libraries = [dirname(loader), dirname(find("usr/lib/*-linux-gnu/libstdc++.so.6"))].join(":");
  const folders = [`--basedir=${join(ROOT, "usr")}`, `--lc-messages-dir=${dirname(script("system_tables"))}`];
  return [loader, "--library-path", libraries, join(ROOT, SERVER), "--no-defaults", ...folders];
}

/** The input with which `--bootstrap` creates the system tables. */
export function mariaDbBootstrap(): string {
  const scripts = ["system_tables", "performance_tables", "system_tables_data"].map(script);
  return ["CREATE DATABASE mysql;", "USE mysql;", ...scripts.map((path) => readFileSync(path, "utf8"))].join("\n");
}
