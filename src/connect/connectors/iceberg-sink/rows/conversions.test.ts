import { describe, expect, test } from "bun:test";
import { DataError } from "../../../api/errors.ts";
import { LogicalType, type Schema, type Value } from "../../../api/schema.ts";
import { decimalFromText, decimalSchema } from "../../../values/decimal.ts";
import { arrayOf, structOf, typed } from "../../sink-support/testing/sink.ts";
import { VARIABLE_SCALE_DECIMAL } from "../../sink-support/values.ts";
import type { Cell, Type } from "../format/types.ts";
import { cellConverterOf, Findings } from "./converter.ts";

const REJECTED = Symbol("rejected");

function convert(schema: Schema | null, value: Value, type: Type, unitNanos?: number): Cell | typeof REJECTED {
  const findings = new Findings(new Map(unitNanos === undefined ? [] : [[1, unitNanos]]));
  try {
    const cell = cellConverterOf({ id: 1, name: "c", required: false, type }, schema, findings)(value);
    return cell instanceof Uint8Array ? new Uint8Array(cell) : cell;
  } catch (error) {
    if (error instanceof DataError) return REJECTED;
    throw error;
  }
}

const COLUMNS: Record<string, Type> = {
  ...Object.fromEntries(
    [
      "boolean",
      "int",
      "long",
      "float",
      "double",
      "string",
      "binary",
      "uuid",
      "date",
      "time",
      "timestamp",
      "timestamptz",
    ].map((type) => [type, type]),
  ),
  decimal: "decimal(9, 2)",
  fixed: "fixed[16]",
  struct: { type: "struct", fields: [{ id: 2, name: "a", required: false, type: "string" }] },
  list: { type: "list", "element-id": 2, "element-required": false, element: "string" },
  map: { type: "map", "key-id": 2, key: "string", "value-id": 3, "value-required": false, value: "string" },
};

const debezium = (type: string, name: string): Schema => typed(type, `io.debezium.time.${name}`);
const avro = (type: string, logicalType: string): Schema => typed(type, undefined, { logicalType });
const decimal = (text: string): [Schema, Value] => [decimalSchema(3), decimalFromText(text, 3)];
const VARIABLE = structOf({ scale: typed("int32"), value: typed("bytes") }, VARIABLE_SCALE_DECIMAL);
const UUID = "f79c3e09-677c-4bbd-a479-3f349cb785e7";
const BYTES = Uint8Array.fromHex(UUID.replaceAll("-", ""));
/** 2026-06-01 */
const [DAY, MIDNIGHT] = [20_605, 1_780_272_000_000_000n];
const both = (micros: bigint) => ({ timestamp: micros, timestamptz: micros });
const SEVEN = { int: 7, long: 7n, float: 7, double: 7, decimal: 700n };
const AS_DATE = { date: DAY, string: "2026-06-01", ...both(MIDNIGHT) };
const AS_TIME = { time: 3_723_004_000n, string: "01:02:03.004" };
const AS_UUID = { uuid: BYTES, fixed: BYTES, binary: BYTES };
const atMidnight = (zone: string) => ({ date: DAY, string: `2026-06-01T00:00:00${zone}`, ...both(MIDNIGHT) });
const AS_NESTED = {
  string: '{"a":"2026-06-01"}',
  struct: { a: "2026-06-01" },
  map: [{ key: "a", value: "2026-06-01" }],
};

/** Each source, and its value in the columns that take it. Every other column must reject it. */
const TABLE: [source: string, schema: Schema | null, value: Value, cells: Record<string, Cell>][] = [
  ["boolean", typed("boolean"), true, { boolean: true, int: 1, long: 1n, string: "true" }],
  [
    "MySQL's BOOLEAN as a number",
    typed("int8"),
    1,
    { boolean: true, int: 1, long: 1n, float: 1, double: 1, decimal: 100n, string: "1", date: 1, time: 1_000n },
  ],
  ...["02134", "007", "+7", "-07", "00.5", ".5", "7."].map((text): (typeof TABLE)[number] => [
    `the text ${text}`,
    typed("string"),
    text,
    { string: text },
  ]),
  ...["int8", "int16", "int32"].map((type): (typeof TABLE)[number] => [
    type,
    typed(type),
    7,
    { ...SEVEN, string: "7", date: 7, time: 7_000n },
  ]),
  ["int64", typed("int64"), 7, { ...SEVEN, string: "7", date: 7, time: 7_000n, ...both(7_000n) }],
  ["a duration", debezium("int64", "MicroDuration"), 7, { ...SEVEN, string: "7" }],
  [
    "float32",
    typed("float32"),
    Math.fround(1.1),
    { float: Math.fround(1.1), double: Math.fround(1.1), decimal: 110n, string: "1.1" },
  ],
  ["float64", typed("float64"), 1.1, { float: Math.fround(1.1), double: 1.1, decimal: 110n, string: "1.1" }],
  ["a whole float64", typed("float64"), 7, { ...SEVEN, string: "7.0" }],
  ["decimal", ...decimal("1.1"), { float: Math.fround(1.1), double: 1.1, decimal: 110n, string: "1.100" }],
  ["a whole decimal", ...decimal("7"), { ...SEVEN, string: "7.000" }],
  ["a decimal of any scale", VARIABLE, { scale: 1, value: Uint8Array.of(70) }, { ...SEVEN, string: "7.0" }],
  ["string", typed("string"), "text", { string: "text" }],
  ["digits", typed("string"), "7", { ...SEVEN, string: "7" }],
  ["the word false", typed("string"), "false", { boolean: false, string: "false" }],
  ["a date as text", typed("string"), "2026-06-01", AS_DATE],
  ["a time as text", typed("string"), "01:02:03.004", AS_TIME],
  ["a uuid as text", typed("string"), UUID, { string: UUID, uuid: BYTES }],
  ["bytes", typed("bytes"), Uint8Array.of(1), { binary: Uint8Array.of(1), string: "AQ==" }],
  ["16 bytes", typed("bytes"), BYTES, { ...AS_UUID, string: BYTES.toBase64() }],
  ["Debezium's uuid", typed("string", "io.debezium.data.Uuid"), UUID, { ...AS_UUID, string: UUID }],
  ["Avro's uuid", avro("bytes", "uuid"), BYTES, { ...AS_UUID, string: UUID }],
  ["Connect's Date", typed("int32", LogicalType.DATE), DAY, AS_DATE],
  ["Date", debezium("int32", "Date"), DAY, AS_DATE],
  ["IsoDate", debezium("string", "IsoDate"), "2026-06-01Z", AS_DATE],
  ["Avro's date", avro("int32", "date"), DAY, AS_DATE],
  ["Connect's Time", typed("int32", LogicalType.TIME), 3_723_004, AS_TIME],
  ["Time", debezium("int32", "Time"), 3_723_004, AS_TIME],
  ["MicroTime", debezium("int64", "MicroTime"), 3_723_004_000, AS_TIME],
  ["NanoTime", debezium("int64", "NanoTime"), 3_723_004_000_000, AS_TIME],
  ["IsoTime", debezium("string", "IsoTime"), "01:02:03.004", AS_TIME],
  ["time-millis", avro("int32", "time-millis"), 3_723_004, AS_TIME],
  ["time-micros", avro("int64", "time-micros"), 3_723_004_000, AS_TIME],
  ["Connect's Timestamp", typed("int64", LogicalType.TIMESTAMP), MIDNIGHT / 1_000n, atMidnight("Z")],
  ["Timestamp", debezium("int64", "Timestamp"), MIDNIGHT / 1_000n, atMidnight("")],
  ["MicroTimestamp", debezium("int64", "MicroTimestamp"), MIDNIGHT, atMidnight("")],
  ["NanoTimestamp", debezium("int64", "NanoTimestamp"), MIDNIGHT * 1_000n, atMidnight("")],
  ["IsoTimestamp", debezium("string", "IsoTimestamp"), "2026-06-01T00:00:00Z", atMidnight("Z")],
  [
    "ZonedTimestamp",
    debezium("string", "ZonedTimestamp"),
    "2026-06-01T02:00:00+02:00",
    { ...atMidnight(""), string: "2026-06-01T02:00:00+02:00" },
  ],
  ...Object.entries({ millis: MIDNIGHT / 1_000n, micros: MIDNIGHT, nanos: MIDNIGHT * 1_000n }).flatMap(
    ([unit, count]): typeof TABLE => [
      [`timestamp-${unit}`, avro("int64", `timestamp-${unit}`), count, atMidnight("Z")],
      [`local-timestamp-${unit}`, avro("int64", `local-timestamp-${unit}`), count, atMidnight("")],
    ],
  ),
  [
    "a timestamp before 1970",
    debezium("int64", "NanoTimestamp"),
    -1,
    { ...both(-1n), string: "1969-12-31T23:59:59.999999999" },
  ],
  ["struct", structOf({ a: debezium("int32", "Date") }), { a: DAY }, { ...AS_NESTED, string: '{"a":20605}' }],
  ["array", arrayOf(debezium("int32", "Date")), [DAY], { list: ["2026-06-01"], string: "[20605]" }],
  [
    "map",
    typed("map", undefined, { keySchema: typed("string"), valueSchema: typed("string") }),
    new Map([["a", "2026-06-01"]]),
    AS_NESTED,
  ],
  ["JSON's boolean", null, false, { boolean: false, string: "false" }],
  ["JSON's integer", null, 7, { ...SEVEN, string: "7", date: 7, time: 7_000n, ...both(7_000n) }],
  ["JSON's fraction", null, 1.5, { float: 1.5, double: 1.5, decimal: 150n, string: "1.5" }],
  ["JSON's string", null, "2026-06-01", AS_DATE],
  ["JSON's object", null, { a: "2026-06-01" }, AS_NESTED],
  ["JSON's array", null, ["x"], { list: ["x"], string: '["x"]' }],
];

describe.each(TABLE)("%s", (_, schema, value, cells) => {
  test.each(Object.keys(COLUMNS))("in a column of type %s", (column) => {
    expect(convert(schema, value, COLUMNS[column])).toEqual(Object.hasOwn(cells, column) ? cells[column] : REJECTED);
  });
});

const [INT_MAX, LONG_MAX] = [2 ** 31 - 1, 2n ** 63n - 1n];

test.each<[Value, string, Cell | typeof REJECTED]>([
  [INT_MAX, "int", INT_MAX],
  [INT_MAX + 1, "int", REJECTED],
  [LONG_MAX, "long", LONG_MAX],
  [LONG_MAX + 1n, "long", REJECTED],
  ["9223372036854775808", "long", REJECTED],
  ["7 ", "int", REJECTED],
  ["-0", "long", REJECTED],
  ["-0.0", "double", -0],
  ["12.50", "double", 12.5],
  ["1.0E-7", "double", 1e-7],
  ["12345678901234567891", "double", REJECTED],
  ["0.1234567890123456789", "double", REJECTED],
  ["16777217", "float", REJECTED],
  [50.123456789, "float", REJECTED],
  [NaN, "float", NaN],
  ["", "double", REJECTED],
  ["0x10", "double", REJECTED],
  ["1e999", "double", REJECTED],
  ["-Infinity", "double", -Infinity],
  ["nan", "double", REJECTED],
  [-0, "double", -0],
  [-0, "long", REJECTED],
  [-0, "int", REJECTED],
  [2 ** 24 + 1, "float", REJECTED],
  [2 ** 30, "float", 2 ** 30],
  [2n ** 53n + 1n, "double", REJECTED],
  [2n ** 70n, "double", 2 ** 70],
  [12345678901234567000n, "double", 12345678901234567000],
  [1e300, "float", REJECTED],
  [1e-300, "float", REJECTED],
  [9_999_999.99, "decimal(9, 2)", 999_999_999n],
  [10_000_000, "decimal(9, 2)", REJECTED],
  [-10_000_000, "decimal(9, 2)", REJECTED],
  [0.001, "decimal(9, 2)", REJECTED],
  ["a\ud800", "string", "a\ufffd"],
  ["2026-02-30", "date", REJECTED],
  ["2026-06-01T00:00:01Z", "date", REJECTED],
  ["-infinity", "date", -INT_MAX],
  ["infinity", "timestamp", LONG_MAX],
  [20_260_601, "date", REJECTED],
  [-719_163, "date", REJECTED],
  ["24:00:00", "time", REJECTED],
  [86_400_000, "time", REJECTED],
  [0, "time", 0n],
  [-1, "time", REJECTED],
  ["01:00+02:00", "time", REJECTED],
  ["2026-06-01 00:00:00.1234567 UTC", "timestamptz", MIDNIGHT + 123_456n],
  ["2026-05-31t22:30-0130", "timestamptz", MIDNIGHT],
  ["2026-06-01x00:00", "timestamptz", REJECTED],
  ["+999999999-01-01", "timestamptz", REJECTED],
  [1_780_272_000_000, "timestamptz", MIDNIGHT],
  [1_780_272_000, "timestamptz", REJECTED],
  [1_780_272_000_000_000, "timestamptz", REJECTED],
  [-1_780_272_000_000_000, "timestamptz", REJECTED],
])("%p in a column of type %s", (value, type, cell) => {
  expect(convert(null, value, type)).toEqual(cell);
});

test("a declared unit applies to numbers, but not in place of a schema's", () => {
  expect(convert(null, 1_780_272_000, "timestamptz", 1e9)).toBe(MIDNIGHT);
  expect(convert(null, 1_780_272_000.25, "timestamptz", 1e9)).toBe(MIDNIGHT + 250_000n);
  expect(convert(null, MIDNIGHT * 1_000n, "timestamp", 1)).toBe(MIDNIGHT);
  expect(convert(null, 2 ** 52, "timestamp", 1e9)).toBe(REJECTED);
  expect(convert(debezium("int64", "MicroTimestamp"), MIDNIGHT, "timestamp", 1e9)).toBe(MIDNIGHT);
});

test("PostgreSQL's infinities stay infinite, and times beyond a day go only into text", () => {
  const [date, timestamp] = [debezium("int32", "Date"), debezium("int64", "MicroTimestamp")];
  const columns = ["date", "timestamp", "string"];
  expect(columns.map((type) => convert(date, -2_147_472_691, type))).toEqual([-INT_MAX, -LONG_MAX, "-infinity"]);
  expect(columns.map((type) => convert(timestamp, 9_223_372_036_825_200_000n, type))).toEqual([
    INT_MAX,
    LONG_MAX,
    "infinity",
  ]);
  expect(columns.map((type) => convert(date, -800_000, type))).toEqual([
    -800_000,
    -69_120_000_000_000_000n,
    "-0221-09-04",
  ]);
  expect(convert(date, 2_000_000_000, "timestamp")).toBe(REJECTED);
  const long = ["time", "string"].map((type) => convert(debezium("int64", "MicroTime"), -3_020_399_000_000, type));
  expect(long).toEqual([REJECTED, "-838:59:59"]);
});

test("a decimal that a double would round is rejected, and so is a map whose keys become equal", () => {
  expect(convert(...decimal("12345678901234567.891"), "double")).toBe(REJECTED);
  const map = { ...(COLUMNS.map as object), key: "int" } as Type;
  expect(convert(null, { 1: "a", "01": "b" }, map)).toBe(REJECTED);
  expect(convert(null, { 1: "a", 2: "b" }, map)).toHaveLength(2);
  const uuids = { [UUID]: "a", [UUID.toUpperCase()]: "b" };
  expect(convert(null, uuids, { ...(map as object), key: "uuid" } as Type)).toBe(REJECTED);
});
