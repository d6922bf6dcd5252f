/**
 * Finds the pinned Bun and the program, for the launcher and for `odradek/testing`. CommonJS, so that both module
 * systems can load it.
 *
 * Odradek depends on Bun's platform packages, `@oven/bun-*`, and not on the package `bun`, which has an install script.
 * That script moves the binary out of `@oven/bun-*`, in a project that depends on `bun` or once had Odradek 0.4. So the
 * packages are installed under aliases, `@odradek/bun-*`, which nothing else shares.
 */
const { existsSync } = require("node:fs");
const { dirname, join } = require("node:path");

const root = dirname(__dirname);

function isCheckout() {
  return existsSync(join(root, "package-lock.json"));
}

function unsupportedReason() {
  if (process.platform === "win32") {
    return "Odradek does not run on Windows directly: run it in WSL (https://learn.microsoft.com/windows/wsl/install).";
  }
  if (process.versions.pnp !== undefined) {
    return "Odradek does not run under Yarn Plug'n'Play: set `nodeLinker: node-modules` in .yarnrc.yml and run `yarn install`.";
  }
  return null;
}

function locateBun() {
  const reason = unsupportedReason();
  const bun = reason === null ? lookForBun() : null;
  if (bun !== null) return bun;
  throw new Error(
    reason ??
      `Bun for ${process.platform} on ${process.arch} is not installed: reinstall Odradek with its optional dependencies.`,
  );
}

/** Those of dist/client.js, which starts sooner because it has nothing else. launch.sh names their scripts too. */
const CLIENT_COMMANDS = [
  ...["topics", "consumer-groups", "configs", "acls", "get-offsets", "console-consumer", "console-producer"],
  ...["produce", "consume", "replay", "lag"],
];

function bundleOf(command, env) {
  if (command === "start") return "start.js";
  // In the image, any script can be asked to serve.
  return CLIENT_COMMANDS.includes(command) && !env.ODRADEK_IMAGE_SCRIPT ? "client.js" : "main.js";
}

/** An installed package runs a bundle (tools/bundle.ts); a checkout always runs its current sources. */
function locateProgram(command, env) {
  const bundle = join(root, "dist", bundleOf(command, env));
  return !isCheckout() && existsSync(bundle) ? bundle : join(root, "src", "main.ts");
}

function startsDaemon(args) {
  const isZkServer = /^(zk-server|zkServer(\.sh)?)$/.test(args[0]);
  return args.some((arg) => /^--?daemon$/.test(arg) || (isZkServer && /^(re)?start$/.test(arg)));
}

function programCommand(args, env = process.env) {
  // --no-orphans: the program exits when its parent does, even if the parent is killed. It would end a daemon too.
  const lifetime = startsDaemon(args) ? [] : ["--no-orphans"];
  return {
    command: locateBun(),
    args: [...lifetime, "--no-install", "--no-env-file", locateProgram(args[0], env), ...args],
    // Bun reads bunfig.toml and tsconfig.json from its working directory, which must not be another project's.
    cwd: root,
    // Bun caches DNS results for 30 s. A peer in a container restarts at a new address, and a connection refused at
    // the old one would be taken for its failure.
    env: { BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS: "1", ...env, ODRADEK_WORKING_DIRECTORY: process.cwd() },
  };
}

function lookForBun() {
  const folders = packageNames().map(packageFolder);
  const folder = folders.find((each) => each !== null);
  return folder === undefined ? null : join(folder, "bin", "bun");
}

function packageFolder(name) {
  try {
    return dirname(require.resolve(`${name}/package.json`));
  } catch {
    return null; // not installed: it is for another platform
  }
}

function packageNames() {
  const { platform } = process;
  const arch = process.arch === "arm64" ? "aarch64" : process.arch;
  if (platform === "android") return [`@odradek/bun-linux-${arch}-android`];
  const name = `@odradek/bun-${platform}-${arch}`;
  if (platform !== "linux") return [name];
  // Older versions of npm install both C libraries' packages.
  const loader = process.arch === "arm64" ? "/lib/ld-linux-aarch64.so.1" : "/lib64/ld-linux-x86-64.so.2";
  return existsSync(loader) ? [name, `${name}-musl`] : [`${name}-musl`, name];
}

module.exports = { CLIENT_COMMANDS, root, isCheckout, unsupportedReason, lookForBun, locateBun, programCommand };
