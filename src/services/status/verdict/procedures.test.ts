import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CODES_BY_PROCEDURE, procedureOf } from "./procedures.ts";

const read = (path) => readFileSync(join(import.meta.dir, path), "utf8");
const page = (name) => read(`../../../../docs/${name}`);

test("each procedure is a section of the manual", () => {
  const anchorOf = (heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-");
  const missing = Object.keys(CODES_BY_PROCEDURE).filter((section) => {
    const [name, anchor] = section.split("#");
    return !page(name)
      .match(/(?<=^#+ ).*/gm)
      .map(anchorOf)
      .includes(anchor);
  });
  expect(missing).toEqual([]);
});

test("each code of the rules and of the manual has a procedure", () => {
  const rules = readdirSync(import.meta.dir)
    .filter((name) => !name.includes(".test."))
    .map(read)
    .join("");
  const tables =
    page("status.md").split("## Findings")[1].split("\n#")[0] +
    page("monitoring.md").split("## Health")[1].split("\n#")[0];
  const codes = [
    ...rules.match(/(?<=(code: |(problem|risk|unchecked)\(\s*)")[a-z-]+/g),
    ...tables
      .match(/^\| `[^|]*/gm)
      .join()
      .match(/[a-z-]+/g),
  ];
  expect(codes.length).toBeGreaterThan(80);
  expect(codes.filter((code) => procedureOf(code) === undefined)).toEqual([]);
});
