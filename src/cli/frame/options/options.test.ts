import { expect, test } from "bun:test";
import type { Syntax } from "./syntax.ts";
import { optionValues } from "./values.ts";
import { readWords } from "./words.ts";

const options = {
  "cluster-id": { short: "t", value: "id" },
  feature: { short: "f", value: "name=level", repeatable: true },
  standalone: { short: "s" },
  throughput: { value: "n", type: "int", aliases: ["rate"] },
};

function parse(line: string, more: Partial<Syntax> = {}) {
  const syntax = { options, parser: "argparse4j", ...more } as Syntax;
  const words = readWords(line.split(" "), syntax);
  return { ...optionValues(words, syntax, "tool"), operands: words.operands.map(({ word }) => word) };
}

test.each([
  "-t ID -s",
  "-t=ID -s",
  "-tID -s",
  "-st ID",
  "-stID",
  "-st=ID",
  "--cluster-id=ID --standalone=true",
  "--clu ID --st",
  "--clu=ID -stand",
  "-cluster-id ID -standalone",
  "-- --cluster-id ID -s",
  "-t ID -s -t ID",
])("%s", (line) => {
  expect(parse(line)).toMatchObject({ "cluster-id": "ID", standalone: true, operands: [] });
});

test("a value keeps its own equals signs and dashes", () => {
  expect(parse("-fa=1 -f=b=2 -f c=3 -t=-x= --rate -1")).toMatchObject({
    feature: ["a=1", "b=2", "c=3"],
    "cluster-id": "-x=",
    throughput: -1,
  });
  expect(parse("-t -x", { parser: "joptsimple" })).toMatchObject({ "cluster-id": "-x" });
});

test.each(["-Ab1", "-sAb1", "--x", "-1", "-1.5"])("the value %s needs no equals sign, since it is no flag", (value) => {
  expect(parse(`-t ${value} -s`)).toMatchObject({ "cluster-id": value, standalone: true });
});

test("kafka-storage takes no value with a dash, except a number", () => {
  expect(() => parse("-t -sf", { rejectsDashedValues: true })).toThrow("write --cluster-id=-sf");
  expect(parse("--rate -1", { rejectsDashedValues: true }).throughput).toBe(-1);
});

test("an operand that begins with a dash follows --", () => {
  expect(parse("-s -- -data", { operands: "directory" }).operands).toEqual(["-data"]);
  expect(() => parse("-s -- -data")).toThrow("Unknown option -data");
});

test.each([
  ["-t", "--cluster-id needs a value."],
  ["-t -s", "--cluster-id needs a value, but -s follows"],
  ["-t --stand", "--cluster-id needs a value, but --stand follows"],
  ["-t --rate=5", "--cluster-id needs a value, but --rate=... follows"],
  ["-t a -t b", "more than once"],
  ["--standalone=false", "--standalone takes no value."],
  ["-sx", "Unknown option -sx: see tool --help."],
  ["--Featur=secret", "Unknown option --Featur: see tool --help. Did you mean --feature?"],
  ["--constructor", "Unknown option --constructor"],
])("%s is rejected", (line, message) => {
  expect(() => parse(line)).toThrow(message);
});
