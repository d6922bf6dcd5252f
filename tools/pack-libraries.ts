/**
 * `npm run pack:libraries`: builds `@odradek/client` and `@odradek/streams` into dist/packages/, as folders and as
 * tarballs. Each has the files that its entry point reaches, and depends on the packages that those files load.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, normalize, posix } from "node:path";
import manifest from "../package.json";
import { ADDONS, packageOf, prepareForBundlers } from "./bundler-friendly.ts";
import { fixDeclarationImports } from "./declaration-imports.ts";
import { linkClient } from "./link-client.ts";

interface Library {
  readonly name: string;
  readonly description: string;
  /** Without its extension. */
  readonly entry: string;
  readonly manual: string;
  /** Dependencies that only some users need, and install themselves. */
  readonly peers: readonly string[];
  /** Optional dependencies whose name the library computes from the platform. */
  readonly platformPackages?: RegExp;
}

const libraries: readonly Library[] = [
  {
    name: "client",
    description: "A Kafka client for Node and Bun, with the interface of kafkajs.",
    entry: "src/lib/client",
    manual: "docs/client.md",
    peers: ["ajv"],
  },
  {
    name: "streams",
    description: "Kafka Streams for Node and Bun.",
    entry: "src/streams/index",
    manual: "docs/streams.md",
    peers: [],
    platformPackages: /^@harperfast\/rocksdb-js-/,
  },
];

const root = join(import.meta.dir, "..");
const versions: Readonly<Record<string, string>> = manifest.dependencies;

function run(command: string[], cwd: string): string {
  const { success, stdout, stderr } = Bun.spawnSync(command, { cwd });
  if (!success) throw new Error(`${command.join(" ")} failed: ${stdout}${stderr}`);
  return String(stdout);
}

/** The files that a compiled file or a declaration file reaches, and the packages that they name. */
function reach(compiled: string, first: string): { files: Set<string>; packages: Set<string> } {
  const extension = first.endsWith(".js") ? ".js" : ".d.ts";
  const pattern = extension === ".js" ? /\brequire\("([^"]+)"\)/g : /(?:\bfrom |\bimport\()"([^"]+)"/g;
  const [files, packages] = [new Set([first]), new Set<string>()];
  for (const file of files) {
    for (const [, path = ""] of readFileSync(join(compiled, file), "utf8").matchAll(pattern)) {
      const target = normalize(join(dirname(file), path)).replace(/(\.[jt]s)?$/, extension);
      if (path.startsWith(".")) files.add(target);
      else if (!/^(\.|node:|bun(:|$))/.test(path)) packages.add(packageOf(path));
    }
  }
  return { files, packages };
}

function manifestOf({ name, description, peers, platformPackages }: Library, packages: ReadonlySet<string>): object {
  const unknown = [...packages].find((each) => versions[each] === undefined);
  if (unknown !== undefined) throw new Error(`@odradek/${name} loads ${unknown}, which is no dependency`);
  const pick = (isWanted: (name: string) => boolean): Record<string, string | undefined> =>
    Object.fromEntries(
      [...packages]
        .sort()
        .filter(isWanted)
        .map((each) => [each, versions[each]]),
    );
  const ranges = Object.entries(pick((each) => peers.includes(each))).map(([each, version]) => [each, `^${version}`]);
  const peerDependencies = { ...Object.fromEntries(ranges), ...manifest.peerDependencies };
  return {
    name: `@odradek/${name}`,
    version: manifest.version,
    description,
    license: manifest.license,
    // `.ci/release` sets it, for the provenance.
    repository: (manifest as { repository?: object }).repository,
    engines: manifest.engines,
    type: "commonjs",
    main: "./index.js",
    types: "./index.d.ts",
    exports: {
      ".": {
        import: { types: "./index.d.mts", default: "./index.mjs" },
        require: { types: "./index.d.ts", default: "./index.js" },
      },
      "./package.json": "./package.json",
    },
    dependencies: pick((each) => !ADDONS.includes(each) && !peers.includes(each)),
    optionalDependencies: {
      ...pick((each) => ADDONS.includes(each)),
      ...Object.fromEntries(
        Object.entries(manifest.optionalDependencies).filter(([each]) => platformPackages?.test(each)),
      ),
    },
    peerDependencies,
    peerDependenciesMeta: Object.fromEntries(Object.keys(peerDependencies).map((each) => [each, { optional: true }])),
  };
}

/** `import` and `require` share one copy of the code, so that `instanceof` works between them. */
async function entryFiles({ entry }: Library): Promise<Record<string, string>> {
  const names = Object.keys(await import(join(root, `${entry}.ts`))).join(", ");
  return {
    // A plain object, as a default import of a CommonJS package expects it.
    "index.js": `const { ${names} } = require("./lib/${entry}.js");\nmodule.exports = { ${names} };\n`,
    "index.mjs": `import library from "./index.js";\nexport const { ${names} } = library;\nexport default library;\n`,
    "index.d.ts": `export * from "./lib/${entry}.js";\n`,
    "index.d.mts": `import * as library from "./lib/${entry}.js";\nexport * from "./lib/${entry}.js";\nexport default library;\n`,
  };
}

/** A package has no other page of the manual, so a link to one becomes its text and the page's path. */
function readmeOf(page: string, markdown: string): string {
  const unlinked = markdown.replace(
    /\[([^\]]+)\]\(([\w./-]+\.md)(#[^)]*)?\)/g,
    (_, text: string, target: string, anchor = "") =>
      `${text} (\`${posix.join(posix.dirname(page), target)}${anchor}\`)`,
  );
  const note = `This is \`${page}\` of Odradek's manual. The other pages that it names are in Odradek's repository.`;
  return unlinked.replace(/^# .*\n/, (title) => `${title}\n${note}\n`);
}

async function pack(library: Library, compiled: string, output: string): Promise<string> {
  const folder = join(output, library.name);
  const code = reach(compiled, `${library.entry}.js`);
  const types = reach(compiled, `${library.entry}.d.ts`);
  rmSync(folder, { recursive: true, force: true });
  for (const file of [...code.files, ...types.files]) cpSync(join(compiled, file), join(folder, "lib", file));
  prepareForBundlers(join(folder, "lib"), code.files, [...ADDONS, ...library.peers]);
  const packages = new Set([...code.packages, ...types.packages]);
  const files = {
    ...(await entryFiles(library)),
    "package.json": `${JSON.stringify(manifestOf(library, packages), null, 2)}\n`,
    "README.md": readmeOf(library.manual, readFileSync(join(root, library.manual), "utf8")),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  cpSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  return join(output, run(["npm", "pack", "--silent", "--pack-destination", output], folder).trim());
}

/** Resolves with the paths of the tarballs. */
export async function packLibraries(output: string = join(root, "dist", "packages")): Promise<string[]> {
  const tsc = join(root, "node_modules", ".bin", "tsc");
  if (!existsSync(tsc)) throw new Error("The compiler is missing: run npm install in the checkout.");
  const compiled = join(output, "compiled");
  mkdirSync(compiled, { recursive: true });
  try {
    run([tsc, "-p", "tsconfig.lib.json", "--noCheck", "--stripInternal", "--outDir", compiled], root);
    fixDeclarationImports(compiled);
    await linkClient(compiled);
    const tarballs: string[] = [];
    for (const library of libraries) tarballs.push(await pack(library, compiled, output));
    return tarballs;
  } finally {
    rmSync(compiled, { recursive: true });
  }
}

if (import.meta.main) console.log((await packLibraries()).join("\n"));
