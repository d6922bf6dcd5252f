import { expect, test } from "bun:test";
import { Cursor } from "./cursor.ts";
import { readTableMap, Type } from "./table-map.ts";

// The bits are those that these servers log for the columns YEAR, INT and INT UNSIGNED.
test.each([
  ["8.0.21", 0b01000000],
  ["8.0.22", 0b10100000],
])("the integers after a YEAR keep their signs on MySQL %s", (version, bits) => {
  const map = Buffer.from([3, Type.YEAR, Type.LONG, Type.LONG, 0, 7, 1, 1, bits]);
  const { columns } = readTableMap(new Cursor(map), false, version);
  expect(columns.slice(1).map(({ isUnsigned }) => isUnsigned)).toEqual([false, true]);
});
