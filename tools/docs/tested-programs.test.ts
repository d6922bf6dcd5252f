import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { testedPrograms } from "./tested-programs.ts";

test("each version in the manual's table is one that the tests install", () => {
  const installs = (file, version) => readFileSync(join(import.meta.dir, "../..", file), "utf8").includes(version);
  const stale = testedPrograms.flatMap(({ name, versions }) =>
    Object.entries(versions).flatMap(([version, file]) => (installs(file, version) ? [] : `${name} ${version}`)),
  );
  expect(stale).toEqual([]);
});
