/**
 * The program of an installed package: the sources in one file with its bytecode, which loads in half the time of the
 * separate files. Built when the package is packed and when a benchmark starts. A checkout always runs its sources
 * (bin/locate.cjs), so a stale bundle never runs.
 */
import { dirname, join, relative, resolve } from "node:path";
import { CLIENT_COMMANDS } from "../bin/locate.cjs";
import manifest from "../package.json";
import { findTool } from "../src/cli/command-list.ts";
import { FEATURES_ENTRY, split } from "./bundle-features.ts";

const root = join(import.meta.dir, "..");

/** Small libraries that every broker loads. As separate modules they would be parsed at each startup. */
const inlined = ["jose", "crc-32"];

/** The commands, and the parts of their frame that a node does not use. */
const TOOLS = /^src\/cli\/(kafka-scripts\/|odradek-commands\/|run-command\.ts|frame\/(?!node-settings\.ts))/;

/** Bun reads a whole bundle at startup, even the code that is imported lazily, so `start` gets one without the tools. */
const withoutTools: Bun.BunPlugin = {
  name: "without tools",
  setup(builder) {
    builder.onResolve({ filter: /^\..*\.ts$/ }, ({ kind, importer, path }) => {
      const isTool = TOOLS.test(relative(root, resolve(dirname(importer), path)));
      return kind === "dynamic-import" && isTool ? { path, external: true } : undefined;
    });
  },
};

/** Leaves out what `src/main.ts` and the list of commands load for any other command than CLIENT_COMMANDS. */
function onlyClientCommands(): Bun.BunPlugin {
  const paths = CLIENT_COMMANDS.map((name) => /import\("(.*?)"\)/.exec(String(findTool(name)?.load))?.[1]);
  const kept = new Map([
    [program, ["./cli/run-command.ts", "./cli/frame/process-io.ts"]],
    [join(root, "src/cli/command-list.ts"), paths],
  ]);
  return {
    name: "only client commands",
    setup(builder) {
      builder.onResolve({ filter: /^\..*\.ts$/ }, ({ kind, importer, path }) =>
        kind === "dynamic-import" && kept.get(importer)?.includes(path) === false
          ? { path, external: true }
          : undefined,
      );
    },
  };
}

/** With the version in its name, a running broker cannot load the features of a package that replaced its own. */
const featuresFile = `features-${manifest.version}.js`;

const program = join(root, "src/main.ts");

const common = {
  target: "bun",
  format: "cjs",
  external: [...Object.keys(manifest.dependencies).filter((name) => !inlined.includes(name)), `./${featuresFile}`],
} satisfies Partial<Bun.BuildConfig>;

/**
 * dist/main.js has every command, and dist/client.js the everyday ones. dist/start.js is for `odradek start`, and loads
 * its features when they are used.
 */
export async function build(name: "main" | "start", outdir: string = join(root, "dist")): Promise<void> {
  if (name === "main") {
    await write(program, outdir, "client.js", [onlyClientCommands()]);
    return write(program, outdir, "main.js", []);
  }
  const { metafile } = await Bun.build({ ...common, entrypoints: [program], plugins: [withoutTools], metafile: true });
  const { broker, features } = split(root, program, metafile!.inputs, featuresFile);
  await write(program, outdir, "start.js", [withoutTools, broker]);
  await write(FEATURES_ENTRY, outdir, featuresFile, [withoutTools, features]);
}

async function write(entry: string, outdir: string, file: string, plugins: Bun.BunPlugin[]): Promise<void> {
  const naming = { entry: file };
  const { outputs } = await Bun.build({ ...common, entrypoints: [entry], outdir, naming, bytecode: true, plugins });
  // Bun reports success for a bundle that it cannot parse as CommonJS, and only leaves out the bytecode.
  if (!outputs.some(({ kind }) => kind === "bytecode")) {
    throw new Error(`dist/${file} is not valid CommonJS: does the program use import.meta?`);
  }
}

/** Writes the bundles and returns the broker's. A child process builds them, because Bun.build is asynchronous. */
export function bundle(): string {
  const { success, stderr } = Bun.spawnSync([process.execPath, import.meta.path], { cwd: root });
  if (!success) throw new Error(`Failed to bundle the program: ${stderr}`);
  return join(root, "dist", "start.js");
}

/** `npm pack` and `npm publish` run `prepare` (tools/build-package.ts) after `prepack`, and it writes the bundles too. */
function isPrepareNext(): boolean {
  const { npm_lifecycle_event: script, npm_command: command = "" } = process.env;
  return script === "prepack" && ["pack", "publish"].includes(command);
}

if (import.meta.main && !isPrepareNext()) {
  await build("main");
  await build("start");
}
