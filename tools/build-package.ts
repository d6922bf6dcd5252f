/**
 * The `prepare` script, which npm runs before it packs the package or installs it from a git URL. It writes dist/: the
 * program's bundles, and in dist/lib the entry points that tsconfig.lib.json lists, as CommonJS with declarations.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundle } from "./bundle.ts";
import { ADDONS, prepareForBundlers } from "./bundler-friendly.ts";
import { fixDeclarationImports } from "./declaration-imports.ts";
import { linkClient } from "./link-client.ts";
import { staleBundledPackages } from "./locked-packages.ts";
import { pruneBundledPackages } from "./prune-bundled.ts";

const root = join(import.meta.dir, "..");
const tsc = join(root, "node_modules", ".bin", "tsc");

async function buildLibraries(): Promise<void> {
  const lib = join(root, "dist", "lib");
  rmSync(lib, { recursive: true, force: true });
  // `npm run typecheck` and tests/system/package/ check the types; an error there must not break `npm install`.
  const { success, stdout, stderr } = Bun.spawnSync([tsc, "-p", "tsconfig.lib.json", "--noCheck"], { cwd: root });
  if (!success) throw new Error(`tsc failed: ${stdout}${stderr}`);
  fixDeclarationImports(lib);
  await linkClient(lib);
  prepareForBundlers(lib, new Bun.Glob("**/*.js").scanSync(lib), ADDONS);
  writeFileSync(join(lib, "package.json"), '{ "type": "commonjs" }\n');
  // The sources import bin/locate.cjs by a relative path, and it finds the package by its own location.
  mkdirSync(join(lib, "bin"));
  writeFileSync(join(lib, "bin", "locate.cjs"), 'module.exports = require("../../../bin/locate.cjs");\n');
}

// npm also runs `prepare` after `npm ci --omit=dev`. Such a checkout runs from its sources and has no compiler.
const isPacking = ["pack", "publish"].includes(process.env.npm_command ?? "");
const stale = isPacking ? staleBundledPackages(root) : [];
if (stale.length > 0) {
  console.error(`The package would bundle untested dependencies. Run npm ci first.\n${stale.join("\n")}`);
  process.exit(1);
}
if (isPacking || existsSync(tsc)) {
  pruneBundledPackages(root);
  bundle();
  await buildLibraries();
}
