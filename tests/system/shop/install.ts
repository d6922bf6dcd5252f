/** Installs this checkout's package beside a copy of examples/shop, as a user would have it. */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isLong } from "../../../base/testing/long.ts";
import manifest from "../../../package.json";
import { NPM_INSTALL } from "../../harness/npm.ts";
import { root } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";

const BUILD_INPUTS = ["tools", "console", "tsconfig.json", "tsconfig.lib.json", "bunfig.toml", "package-lock.json"];

async function succeeds(cwd: string, ...command: string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await run(command, { cwd, timeoutMs: 900_000 });
  if (exitCode !== 0) throw new Error(`${command.join(" ")}: ${stdout}${stderr}`);
}

/**
 * Packs a copy of the checkout, because tests/system/package writes dist/ at the same time. To pack the bundled
 * dependencies and install them again takes over a minute, and tests/system/package does that. So only the long run has
 * `npm install`; otherwise the package is unpacked, and uses the checkout's dependencies.
 */
export async function installPackage(folder: string): Promise<void> {
  const [sources, modules] = [join(folder, "sources"), join(folder, "node_modules")];
  const dependencies = join(root, "node_modules");
  const tarball = join(folder, `odradek-${manifest.version}.tgz`);
  const packed = manifest.files.filter((name) => !name.startsWith("!") && name !== "dist");
  for (const name of [...packed, ...BUILD_INPUTS].filter((each) => existsSync(join(root, each)))) {
    const filter = (path: string) => !path.slice(root.length).includes("/node_modules");
    cpSync(join(root, name), join(sources, name), { recursive: true, filter });
  }
  const bundleDependencies = isLong ? manifest.bundleDependencies : [];
  writeFileSync(join(sources, "package.json"), JSON.stringify({ ...manifest, bundleDependencies }));
  if (isLong) await succeeds(sources, "cp", "-R", "-P", `${dependencies}/`, "node_modules");
  else symlinkSync(dependencies, join(sources, "node_modules"));
  await succeeds(sources, "npm", "pack", "--pack-destination", folder);
  rmSync(sources, { recursive: true });

  cpSync(join(root, "examples/shop/package.json"), join(folder, "package.json"));
  if (isLong) return succeeds(folder, ...NPM_INSTALL, tarball);
  mkdirSync(join(modules, ".bin"), { recursive: true });
  await succeeds(modules, "tar", "-xzf", tarball);
  renameSync(join(modules, "package"), join(modules, "odradek"));
  symlinkSync(dependencies, join(modules, "odradek/node_modules"));
  symlinkSync(join(dependencies, "pg"), join(modules, "pg"));
  symlinkSync("../odradek/bin/odradek.mjs", join(modules, ".bin/odradek"));
}

/** A fresh copy of the example in `folder`, without the data of an earlier run. */
export function copyExample(folder: string): void {
  rmSync(join(folder, "data"), { recursive: true, force: true });
  const example = join(root, "examples/shop");
  const filter = (path: string) => !["data", "node_modules"].some((name) => path === join(example, name));
  cpSync(example, folder, { recursive: true, filter });
}
