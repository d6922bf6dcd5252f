/**
 * `npm run build:binary [-- TARGET… | all]`: writes build/odradek-TARGET, one executable that holds Bun, the program
 * and the native addons, and beside it their licences. build/addons-TARGET has the addons as files, for the image.
 * The default target is this machine.
 */
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { NOTICES_FILE, thirdPartyNotices } from "./release/notices.ts";

const root = join(import.meta.dir, "..");

/** `bun` and `addon` are the suffixes of the platform's npm packages. Linux means glibc. */
const targets = {
  "linux-x64": { os: "linux", cpu: "x64", bun: "linux-x64", addon: "linux-x64-gnu" },
  "linux-arm64": { os: "linux", cpu: "arm64", bun: "linux-aarch64", addon: "linux-arm64-gnu" },
  "darwin-arm64": { os: "darwin", cpu: "arm64", bun: "darwin-aarch64", addon: "darwin-arm64" },
} as const;
export type Target = keyof typeof targets;

export const hostTarget = `${process.platform}-${process.arch}`;

/** Each native module that the program imports, and the prefix of its platform packages. */
const addons: Readonly<Record<string, string>> = {
  "@node-rs/crc32": "@node-rs/crc32",
  "lz4-napi": "@antoniomuso/lz4-napi",
  snappy: "@napi-rs/snappy",
};

export function isTarget(name: string): name is Target {
  return Object.hasOwn(targets, name);
}

/** @throws if the program does not bundle, or a package of the target is missing */
export async function buildBinary(target: Target, outfile: string, entry = join(root, "bin/binary.ts")): Promise<void> {
  const isHost = target === hostTarget;
  const modules = isHost ? join(root, "node_modules") : installFor(target);
  const executablePath = isHost ? process.execPath : join(modules, `@odradek/bun-${targets[target].bun}/bin/bun`);
  await Bun.build({
    entrypoints: [entry],
    // Each dynamic import becomes a chunk of its own, so that a command loads only what it uses.
    format: "esm",
    splitting: true,
    bytecode: true,
    plugins: [embedAddons(modules, target)],
    // The executable runs in other projects' directories, whose .env and bunfig.toml must not apply.
    compile: { target: `bun-${target}`, executablePath, outfile, autoloadDotenv: false, autoloadBunfig: false },
  });
}

const packagesFolder = (target: Target): string => join(root, "build", "packages", target);

/** Installs the target's packages from the lock file, which also checks their integrity. Returns node_modules. */
function installFor(target: Target): string {
  const folder = packagesFolder(target);
  mkdirSync(folder, { recursive: true });
  for (const file of ["package.json", "package-lock.json"]) copyFileSync(join(root, file), join(folder, file));
  const { os, cpu } = targets[target];
  const platform = [`--os=${os}`, `--cpu=${cpu}`, ...(os === "linux" ? ["--libc=glibc"] : [])];
  const command = [
    "npm",
    "ci",
    `--prefix=${folder}`,
    "--omit=dev",
    "--include=optional",
    "--ignore-scripts",
    ...platform,
  ];
  const { success, stderr } = Bun.spawnSync(command, { cwd: folder });
  if (!success) throw new Error(`npm ci for ${target} failed: ${stderr}`);
  return join(folder, "node_modules");
}

/**
 * Replaces each native module by the target's addon. The modules' own loaders try every platform in a try block, so the
 * bundler would embed this machine's addon, or none, without an error.
 */
function embedAddons(modules: string, target: Target): Bun.BunPlugin {
  const { paths, lmdbAddon, rocksAddon } = addonFiles(modules, target);
  return {
    name: "native addons",
    setup(build) {
      // lmdb calls this loader to find its addon.
      build.onResolve({ filter: /^node-gyp-build-optional-packages$/ }, ({ importer, path }) =>
        basename(dirname(importer)) === "lmdb" ? { path, namespace: "lmdb" } : undefined,
      );
      build.onLoad({ filter: /.*/, namespace: "lmdb" }, () => ({
        contents: `module.exports = () => ${loaderOf(lmdbAddon)};`,
        loader: "js",
      }));
      build.onLoad({ filter: /\/rocksdb-addon\.ts$/ }, ({ path }) => {
        const [before, after] = readFileSync(path, "utf8").split("require(addonPackage)");
        if (after === undefined) throw new Error(`${path} no longer has the call that loads its addon`);
        return { contents: `${before}${loaderOf(rocksAddon)}${after}`, loader: "ts" };
      });
      const filter = new RegExp(`^(${[...paths.keys()].join("|")})$`);
      build.onResolve({ filter }, ({ path }) => ({ path, namespace: "addon" }));
      build.onLoad({ filter, namespace: "addon" }, ({ path }) => ({
        contents: `module.exports = ${loaderOf(paths.get(path) as string)};`,
        loader: "js",
      }));
    },
  };
}

/** `paths` are by the name of the module. */
function addonFiles(
  modules: string,
  target: Target,
): { paths: Map<string, string>; lmdbAddon: string; rocksAddon: string } {
  const paths = new Map(
    Object.entries(addons).map(([name, prefix]) => [
      name,
      addonPath(join(modules, `${prefix}-${targets[target].addon}`)),
    ]),
  );
  const lmdbAddon = join(
    modules,
    `@lmdb/lmdb-${target}`,
    `node.napi${target.startsWith("linux") ? ".glibc" : ""}.node`,
  );
  if (!existsSync(lmdbAddon)) throw new Error(`The native addon ${lmdbAddon} is not installed`);
  const rocksAddon = addonPath(
    join(modules, `@harperfast/rocksdb-js-${target}${target.startsWith("linux") ? "-glibc" : ""}`),
  );
  return { paths, lmdbAddon, rocksAddon };
}

/** With a hash of the content, so that an executable never loads the addon of another release. */
function installedName(addon: string): string {
  return `${basename(addon, ".node")}-${Bun.hash(readFileSync(addon)).toString(16)}.node`;
}

/**
 * An expression that loads the addon from ../lib/odradek/addons beside the executable, as the image has it.
 * Otherwise Bun unpacks the embedded copy into the temporary directory, which must then allow execution.
 */
function loaderOf(addon: string): string {
  return `(() => {
    const name = ${JSON.stringify(installedName(addon))};
    const file = require("node:path").join(process.execPath, "../../lib/odradek/addons", name);
    if (!require("node:fs").existsSync(file)) return require(${JSON.stringify(addon)});
    const loaded = { exports: {} };
    process.dlopen(loaded, file);
    return loaded.exports;
  })()`;
}

/** Call after `buildBinary`, which installs the packages of another target. */
export function copyAddons(target: Target, directory: string): void {
  const modules = join(target === hostTarget ? root : packagesFolder(target), "node_modules");
  const { paths, lmdbAddon, rocksAddon } = addonFiles(modules, target);
  mkdirSync(directory, { recursive: true });
  for (const addon of [...paths.values(), lmdbAddon, rocksAddon])
    copyFileSync(addon, join(directory, installedName(addon)));
}

function addonPath(folder: string): string {
  const manifest = join(folder, "package.json");
  if (!existsSync(manifest)) throw new Error(`The native addon ${folder} is not installed`);
  return join(folder, JSON.parse(readFileSync(manifest, "utf8")).main);
}

/** The targets of a command line, where `all` stands for every one. Exits if a name is unknown. */
export function targetsNamed(args: readonly string[]): Target[] {
  const names = args.flatMap((name) => (name === "all" ? Object.keys(targets) : name));
  const unknown = names.find((name) => !isTarget(name));
  if (unknown !== undefined) {
    console.error(`Unknown target ${unknown}: expected ${Object.keys(targets).join(", ")} or all.`);
    process.exit(2);
  }
  return names.filter(isTarget);
}

if (import.meta.main) {
  for (const target of targetsNamed(process.argv.length > 2 ? process.argv.slice(2) : [hostTarget])) {
    const outfile = join("build", `odradek-${target}`);
    await buildBinary(target, join(root, outfile));
    copyAddons(target, join(root, "build", `addons-${target}`));
    console.log(outfile);
  }
  writeFileSync(join(root, "build", NOTICES_FILE), thirdPartyNotices(root));
}
