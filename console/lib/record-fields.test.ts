import { expect, test } from "bun:test";
import { csvLines, fieldOf, fieldText, pathsIn } from "./record-fields.ts";

const recordOf = (value, more = {}) => ({
  partition: 0,
  offset: 1,
  timestamp: 2,
  key: null,
  value,
  valueEncoding: "text",
  ...more,
});

test("fields keep their digits, and are found in decoded values and under names with dots", () => {
  const text = '{"id":9007199254740993,"a.b":{"c":[1.50]}}';
  const record = recordOf("AA==", { valueEncoding: "base64", valueDecoded: { format: "avro", text } });
  expect(pathsIn([record, recordOf("not JSON")])).toEqual(["value.id", "value.a.b.c"]);
  const paths = ["value.id", "value.a.b.c", "value.a.b.c.0", "value.constructor"];
  expect(paths.map((path) => fieldText(fieldOf(record, path)))).toEqual(["9007199254740993", "[1.50]", "1.50", ""]);
});

test.each([
  ["=1+1", `"'=1+1"`],
  ["  @SUM(A1)", `"'  @SUM(A1)"`],
  ["007", `"'007"`],
  ["'007", `"''007"`],
  ["1/2", `"'1/2"`],
  ['a,"b"\nc', `"a,""b""\nc"`],
  ["", '""'],
  [-5, "-5"],
  [null, ""],
  [{ a: 1 }, '"{""a"":1}"'],
])("the field %j is the cell %s", (field, cell) => {
  expect(csvLines([recordOf(JSON.stringify({ field }))], ["value.field"])[1]).toBe(`0,1,2,,,${cell},false\r\n`);
});

test("without fields a line has the whole value, and binary data says that it is base64", () => {
  const lines = csvLines([recordOf("/w==", { valueEncoding: "base64", transaction: "aborted" })], []);
  expect(lines).toEqual([
    '\ufeff"partition","offset","timestamp","transaction","key","value","tombstone"\r\n',
    '0,1,2,"aborted",,"base64:/w==",false\r\n',
  ]);
});

const cellsOf = (records, fields = [], chosen = []) =>
  csvLines(records, fields, chosen)
    .slice(1)
    .map((line) => line.slice("0,1,2,,,".length, -2));
const binary = (value, valueDecoded) => recordOf(value, { valueEncoding: "base64", valueDecoded });

test("a guess never stands in place of the bytes, but what a schema says does", () => {
  const guessed = binary("CIGAAA==", { format: "protobuf", text: '{"1":1}' });
  const records = [
    binary("QAkeuFHrhR8=", { format: "double", text: "3.14" }),
    guessed,
    binary("AAAAAAEI", { format: "protobuf", schemaId: 1, text: '{"id":1}' }),
  ];
  expect(cellsOf(records)).toEqual(['"base64:QAkeuFHrhR8=",false', '"base64:CIGAAA==",false', '"{""id"":1}",false']);
  expect(cellsOf([guessed], ["value.1"])).toEqual([',"base64:CIGAAA==",false']);
  expect(cellsOf([guessed], ["value.1"], ["value"])).toEqual(["1,false"]);
});

test("long numbers are text, and a tombstone, an empty value and text that looks like base64 all differ", () => {
  const numbers = ["9007199254740993", "-9007199254740993", "999999999999999"].map((id) => recordOf(`{"id":${id}}`));
  expect(cellsOf(numbers, ["value.id"])).toEqual([
    `"'9007199254740993",false`,
    `"'-9007199254740993",false`,
    "999999999999999,false",
  ]);
  expect(cellsOf([null, "", "base64:"].map((value) => recordOf(value)))).toEqual([
    ",true",
    '"",false',
    '"base64:YmFzZTY0Og==",false',
  ]);
});

test("binary data that is valid UTF-8 is base64 too", () => {
  expect(csvLines([recordOf("\0\0\0\x07")], [])[1]).toBe('0,1,2,,,"base64:AAAABw==",false\r\n');
});
