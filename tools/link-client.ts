/**
 * Replaces the compiled entry of the public client with one file that has all its code. Node takes about a millisecond
 * to find and load each file, and the client has 250. The serdes stay outside, because Streams shares their classes.
 */
import { join } from "node:path";
import type { BunPlugin } from "bun";

const ENTRY = "src/client/api/index";
const root = join(import.meta.dir, "..");

/** The public client has its own options for TLS and SASL, and never reads Java's properties and key stores. */
const withoutJavaLogins: BunPlugin = {
  name: "without Java's logins",
  setup: (build) =>
    void build.onLoad({ filter: /src[\\/]client[\\/]security\.ts$/ }, () => ({
      contents: "module.exports = {};",
      loader: "js",
    })),
};

/** `compiled` is the compiler's output, before `prepareForBundlers`. Resolves with the path of the file. */
export async function linkClient(compiled: string): Promise<string> {
  const source = join(root, `${ENTRY}.ts`);
  const { outputs } = await Bun.build({
    entrypoints: [source],
    target: "node",
    format: "cjs",
    packages: "external",
    plugins: [withoutJavaLogins],
  });
  // As the compiler does. Jest has no `import()`.
  const code = (await (outputs[0] as Blob).text()).replace(
    /(?<![\w.#])import\(("[^"]+"|\w+)\)/g,
    "Promise.resolve().then(() => require($1))",
  );
  // Node finds the names that an ES module may import by reading this line.
  const names = `0 && (module.exports = { ${Object.keys(await import(source)).join(", ")} });`;
  const path = join(compiled, `${ENTRY}.js`);
  await Bun.write(path, `"use strict";\n${code}${names}\n`);
  return path;
}
