import { expect, test } from "bun:test";
import { asText, hexDump, indentJson } from "./content.ts";

const indented = (json: string) =>
  indentJson(json)
    .map(({ text }) => text)
    .join("");

test("JSON is indented as JSON.stringify indents it", () => {
  const value = { a: [1, -2.5e-9, null, {}, []], 'b"{': { c: 'x\\",: ]' }, d: true };
  expect(indented(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2));
});

test("64-bit numbers, the order of names and repeated names are kept", () => {
  expect(indented('{"2":9007199254740993,"1":1.0,"1":2}')).toBe(
    '{\n  "2": 9007199254740993,\n  "1": 1.0,\n  "1": 2\n}',
  );
});

test("deep nesting does not make the output quadratic", () => {
  expect(indented("[".repeat(10_000) + "]".repeat(10_000)).length).toBeLessThan(1_000_000);
});

test("binary data is not text", () => {
  expect([Uint8Array.of(0xff), Uint8Array.of(0, 0, 0, 1), Buffer.from("é\n")].map((each) => asText(each))).toEqual([
    null,
    null,
    "é\n",
  ]);
  expect(hexDump(Uint8Array.of(0x41, 0xff))).toBe(`00000000  ${"41 ff".padEnd(47)}  A.`);
});
