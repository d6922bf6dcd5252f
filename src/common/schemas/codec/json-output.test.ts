import { expect, test } from "bun:test";
import { seedsOf } from "../../../../base/testing/model.ts";
import { codecOutput } from "./byte-output.ts";
import { plainJsonWriter } from "./json-output.ts";
import { jsonText, parseJson } from "./json-value.ts";
import { MEMBER_NAMES, RandomScalars } from "./testing/random-scalars.ts";

function randomJson(random, levels) {
  const names = MEMBER_NAMES.filter((name) => name !== "constructor");
  const scalars = [
    () => random.pick([null, true, false, "\ud800", "\x7f"]),
    random.text,
    () => Number(random.integer(53, true)),
    () => Number(random.integer(40, true)) / random.pick([10, 100, 100, 1_000, 1e12]),
  ];
  const inner = () => randomJson(random, levels - 1);
  const nested = [
    () => random.times(4, inner),
    () => Object.fromEntries(random.some(names).map((name) => [name, inner()])),
  ];
  return random.pick(levels === 0 ? scalars : [...scalars, ...nested, ...nested])();
}

test.each(seedsOf(3))("it writes the bytes of JSON.stringify, seed %d", (seed) => {
  const random = new RandomScalars(seed);
  const shared = plainJsonWriter();
  for (let round = 0; round < 500; round++) {
    const [value, own] = [randomJson(random, 3), plainJsonWriter()];
    // A writer knows a shape from its second object on.
    for (const write of [shared, own, own, own]) {
      codecOutput.begin();
      expect(write(value, 10)).toBe(true);
      expect(codecOutput.take().toString()).toBe(JSON.stringify(value));
    }
  }
});

test.each([[-0], [2 ** 53], [Number.NaN], [1n], [[undefined]], [{ at: new Date(0) }], [[[[]]]]])(
  "%p is not plain",
  (value) => {
    const write = plainJsonWriter();
    expect([write({ a: 1 }, 3), write({ a: value }, 3), write(value, 2)]).toEqual([true, false, false]);
  },
);

test("a long number keeps its digits at any place in the text", () => {
  for (let indent = 0; indent < 40; indent++) {
    const text = `["${"1a".repeat(20).slice(0, indent)}",9007199254740993]`;
    expect(jsonText(parseJson(text))).toBe(text);
  }
});
