import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import manifest from "../../package.json";
import { brokenReferences } from "./links.ts";

test("a missing page, anchor, path or npm script is reported", () => {
  const valid = "# Top\n[a](../README.md#limits) [b](#top) [c](https://example.org/x) `src/main.ts` npm run docs";
  expect(brokenReferences("docs/page.md", valid)).toEqual([]);
  const broken = "[a](README.md) [b](../README.md#none) [c](#none) `src/none.ts` npm run none";
  expect(brokenReferences("docs/page.md", broken)).toHaveLength(5);
});

test("every relative link, path and npm script in the documentation exists", () => {
  const cwd = join(import.meta.dir, "../..");
  const pages = ["*.md", "bench/*.md", "docs/**/*.md"].flatMap((glob) => [...new Bun.Glob(glob).scanSync({ cwd })]);
  expect(pages).toContain("docs/adr/README.md");
  expect(pages.flatMap((page) => brokenReferences(page))).toEqual([]);
});

test("the package contains every file that its pages link to", () => {
  const cwd = join(import.meta.dir, "../..");
  const pages = ["*.md", "docs/**/*.md"].flatMap((glob) => [...new Bun.Glob(glob).scanSync({ cwd })]);
  const targets = pages.flatMap((page) =>
    [...readFileSync(join(cwd, page), "utf8").matchAll(/\]\(([^)\s:#]+)[)#]/g)].map(([, to]) =>
      join(dirname(page), to),
    ),
  );
  expect(targets).toContain("docs/console.png");
  expect(targets.filter((target) => !manifest.files.includes(target.split("/")[0]))).toEqual([]);
});
