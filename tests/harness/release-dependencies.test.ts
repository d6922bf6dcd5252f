import { expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { folder, root, temporary } from "./place.ts";
import { bunOf, satisfies } from "./release-dependencies.ts";

test.each([
  ["the same version", { "node_modules/a": { version: "1" } }, true],
  ["another version", { "node_modules/a": { version: "2" } }, false],
  ["a package that is gone", { "node_modules/c": { version: "1" } }, false],
  ["another version of a development tool", { "node_modules/a": { version: "2", dev: true } }, true],
])("whether a release can use our packages: %s", (_, packages, expected) => {
  const ours = { "": { version: "9" }, "node_modules/a": { version: "1" }, "node_modules/b": { version: "1" } };
  expect(satisfies({ packages: ours }, { packages: { "": { version: "8" }, ...packages } })).toBe(expected);
});

test("a release with its own packages runs on its own Bun, or not at all", () => {
  const { path, remove } = temporary("own-bun");
  using _ = { [Symbol.dispose]: remove };
  symlinkSync(folder(path, "release-dependencies/1/node_modules"), join(path, "node_modules"));
  expect(() => bunOf(join(path, "src/main.ts"))).toThrow("has no package bun-");
  const name = `bun-${process.platform}-${process.arch.replace("arm64", "aarch64")}`;
  const bun = join(folder(path, "node_modules/@oven", name, "bin"), "bun");
  writeFileSync(bun, "");
  expect(bunOf(join(path, "src/main.ts"))).toBe(bun);
  expect(bunOf(join(root, "src/main.ts"))).toBe(process.execPath);
});
