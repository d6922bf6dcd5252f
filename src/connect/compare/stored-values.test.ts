import { expect, test } from "bun:test";
import { plain } from "../connectors/change-capture/types/field-type.ts";
import { cellOfStored } from "./iceberg-cells.ts";
import { StoredRow } from "./stored-values.ts";

/** A row with one column, of which a faulty conversion has made `value`. */
function converted(text: string | null, value: unknown, isMasked = false) {
  const schema = plain("int32");
  const column = { name: "n", typeName: "int4", type: { schema, parse: () => value } };
  const row = new StoredRow(new Map([["n", { column, at: 0, isMasked }]]), [text], { n: value });
  const field = { name: "n", schema, value };
  return { isNull: row.isNull(field), text: row.behind(field)?.text, loss: row.losses.get("n") };
}

test("a stored value counts, whatever the conversion has made of it", () => {
  expect(converted(null, 0)).toEqual({ isNull: true, loss: "A record has a value in place of NULL" });
  expect(converted("7", null)).toEqual({ isNull: false, text: "7", loss: "A record has null in place of a value" });
  expect(converted("7", 8)).toEqual({ isNull: false, text: "7" });
});

test("a masked column is meant to differ from the stored one", () => {
  expect([converted(null, "***", true), converted("7", "***", true)]).toEqual([{ isNull: false }, { isNull: false }]);
});

test.each([
  ["long", "int8", "9007199254740993", 9007199254740993n],
  ["decimal(9, 3)", "numeric", "-0.0500", -50n],
  ["decimal(9, 1)", "numeric", "0.05", null],
  ["double", "float4", "0.1", Math.fround(0.1)],
  ["date", "date", "1969-12-31", -1],
  ["date", "date", "0044-03-15 BC", null],
  ["timestamptz", "timestamptz", "1969-12-31 23:59:59.9+00", -100_000n],
  ["time", "time", "00:00:01.000001", 1_000_001n],
  ["time", "time", "-01:00:00", null],
  ["binary", "bytea", "\\x00ff", Buffer.of(0, 255)],
  ["string", "int4", "7", null],
])("an Iceberg column of the type %s, for the %s %s", (column, type, text, cell) => {
  expect(cellOfStored(column, { type, text })).toEqual(cell);
});
