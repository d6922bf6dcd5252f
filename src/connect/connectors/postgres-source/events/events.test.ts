import { describe, expect, test } from "bun:test";
import { DataError } from "../../../api/errors.ts";
import { parseSettings } from "../../../settings/parse-settings.ts";
import { decimalToText } from "../../../values/decimal.ts";
import { createEvents } from "./events.ts";
import { EVENT_SETTINGS, validateEventSettings } from "./settings.ts";

// tests/system/connect/debezium compares whole records with Debezium's. These are the cases that it cannot show.
const NAMES = ["int4", "text", "numeric", "money", "date", "time", "timestamp", "interval", "bool", "float8", "pg_lsn"];
const types = new Map(
  [...NAMES, ...NAMES.map((name) => `_${name}`)].map((name, index) => {
    const elementOid = name.startsWith("_") ? index + 1 - NAMES.length : null;
    return [index + 1, { oid: index + 1, name, base: null, elementOid, delimiter: ",", enumLabels: null }];
  }),
);
const WARN = { "event.converting.failure.handling.mode": "warn" };
const LEFT_OUT = { "include.unknown.datatypes": "false" };
const position = {
  offset: { at: 2 },
  offsetBefore: { at: 1 },
  lsn: 20,
  lastCommitLsn: 10,
  txId: 7,
  timeMicros: 1_700_000_000_123_456,
  snapshot: "false",
};

function configOf(settings) {
  const raw = { "topic.prefix": "db", ...settings };
  const config = parseSettings(EVENT_SETTINGS, raw);
  validateEventSettings(config, raw);
  return [config, raw];
}

/** A table of the key `id` and the column `c`. */
function tableOf(type, settings = {}, column = {}) {
  const warnings = [];
  const events = createEvents(...configOf(settings), {
    database: "shop",
    sourcePartition: {},
    warn: (text) => warnings.push(text),
  });
  const common = { typeModifier: -1, isGenerated: false, defaultExpression: null };
  const typeOid = [...types.values()].find(({ name }) => name === type).oid;
  const columns = [
    { ...common, name: "id", typeOid: 1, isIdentity: true, isNullable: false },
    { ...common, name: "c", typeOid, isIdentity: false, isNullable: true, ...column },
  ];
  const table = events.table(
    { oid: 1, schema: "s", name: "t", replicaIdentity: "d", columns, keyColumns: ["id"] },
    types,
  );
  const records = (operation, ...rows) => {
    const out = [];
    table[operation](out, ...rows, position);
    return out;
  };
  return { records, warnings, convert: (text) => records("insert", ["1", text])[0].value.after[column.name ?? "c"] };
}

test("the source block has the position's times and LSNs", () => {
  const [{ value }] = tableOf("text").records("insert", ["1", "a"]);
  expect(value.source).toMatchObject({
    ts_ms: 1_700_000_000_123,
    ts_us: 1_700_000_000_123_456,
    ts_ns: 1_700_000_000_123_456_000n,
    lsn: 20,
    txId: 7,
    sequence: '["10","20"]',
  });
  expect([value.ts_us, value.ts_ns]).toEqual([value.ts_ms * 1000, BigInt(value.ts_ms) * 1_000_000n]);
});

test.each([
  ["delete", [["1", null]], {}, [1, 2]],
  ["delete", [["1", null]], { "tombstones.on.delete": "false" }, [2]],
  [
    "update",
    [
      ["1", null],
      ["2", "a"],
    ],
    {},
    [1, 1, 2],
  ],
  [
    "update",
    [
      ["1", null],
      ["2", "a"],
    ],
    { "tombstones.on.delete": "false" },
    [1, 2],
  ],
  [
    "update",
    [
      ["1", null],
      ["2", "a"],
    ],
    { "skipped.operations": "c" },
    [1, 2],
  ],
])("only the last record of a change has its offset: %s %j %j", (operation, rows, settings, offsets) => {
  expect(
    tableOf("text", settings)
      .records(operation, ...rows)
      .map(({ sourceOffset }) => sourceOffset.at),
  ).toEqual(offsets);
});

test("decimals keep their value at every length", () => {
  const { convert } = tableOf("numeric", {}, { typeModifier: (40 << 16) + 2 + 4 });
  for (let bits = 0n; bits < 80n; bits++) {
    for (const unscaled of [2n ** bits - 1n, 2n ** bits, 2n ** bits + 1n].filter((each) => each > 0n)) {
      for (const sign of ["", "-"]) {
        const text = sign + String(unscaled).padStart(3, "0").replace(/..$/, ".$&");
        expect(decimalToText(convert(text), 2)).toBe(text);
      }
    }
  }
});

test("dates and timestamps agree with JavaScript's calendar", () => {
  const [date, timestamp] = [tableOf("date"), tableOf("timestamp")];
  for (let ms = Date.UTC(-3000, 0, 1); ms < Date.UTC(20_000, 0, 1); ms += 299_999_999_977) {
    const instant = new Date(ms);
    const year = instant.getUTCFullYear();
    const text =
      String(year > 0 ? year : 1 - year).padStart(4, "0") + instant.toISOString().slice(-20, -1).replace("T", " ");
    const era = year > 0 ? "" : " BC";
    expect(date.convert(text.slice(0, -13) + era)).toBe(Math.floor(ms / 86_400_000));
    expect(BigInt(timestamp.convert(`${text}456${era}`))).toBe(BigInt(ms) * 1000n + 456n);
  }
});

test.each([
  ["-1.234,56 €", "2", "-1234.56"],
  ["($1,234.56)", "2", "-1234.56"],
  ["￥1,234", "0", "1234"],
  ["KD 1,234.567", "3", "1234.567"],
])("money in the server's locale: %s", (text, digits, expected) => {
  expect(tableOf("money", { "decimal.handling.mode": "string", "money.fraction.digits": digits }).convert(text)).toBe(
    expected,
  );
});

test("an array of times keeps microseconds", () => {
  expect(tableOf("_time").convert("{00:00:01.000002}")).toEqual([1_000_002]);
});

test("an interval of days is exact, and one of months is approximate only on request", () => {
  const { convert } = tableOf("interval");
  expect([convert("P30D"), convert("P3DT4.000007S")]).toEqual([2_592_000_000_000, 259_204_000_007]);
  expect(tableOf("interval", { "interval.handling.mode": "numeric" }).convert("P1M")).toBe(2_629_800_000_000);
});

test("a column may be named __proto__", () => {
  expect(tableOf("text", {}, { name: "__proto__" }).convert("a")).toBe("a");
});

describe.each([
  ["numeric", "NaN", "decimal.handling.mode"],
  ["_int4", "{{1},{2}}", "more than one dimension"],
  ["interval", "infinity", "infinite interval"],
  ["interval", "P1M", "interval.handling.mode=string"],
])("a value that the schema of %s cannot hold", (type, text, reason) => {
  test("becomes null on request, with one warning", () => {
    const { convert, warnings } = tableOf(type, WARN);
    expect([convert(text), convert(text)]).toEqual([null, null]);
    expect(warnings).toEqual([expect.stringContaining(reason)]);
  });

  test("fails the task by default, or if the column is NOT NULL", () => {
    expect(() => tableOf(type).convert(text)).toThrow(reason);
    expect(() => tableOf(type, WARN, { isNullable: false }).convert(text)).toThrow("Cannot convert a value of s.t.c");
  });

  test.each(["read", "insert", "update"])("is reported with its position and a remedy: %s", (operation) => {
    const rows = operation === "update" ? [null, ["1", text]] : [["1", text]];
    const failing =
      (settings, column = {}) =>
      () =>
        tableOf(type, settings, column).records(operation, ...rows);
    const strict = failing({});
    expect(strict).toThrow(DataError);
    expect(strict).toThrow("mode=warn to write null. The row is of table s.t at LSN 20");
    expect(failing({}, { isNullable: false })).toThrow("column.exclude.list or column.include.list. The row");
    expect(failing({ "message.key.columns": "s.t:c" })).toThrow("another key with message.key.columns. The row");
  });

  test("does not fail the update that replaces it", () => {
    const { records, warnings } = tableOf(type);
    const [{ value }] = records("update", ["1", text], ["1", null]);
    expect([value.before.c, warnings]).toEqual([null, [expect.stringContaining("Old rows lack values of s.t.c")]]);
  });

  test("is ignored in an excluded column", () => {
    const settings = { "event.converting.failure.handling.mode": "fail", "column.exclude.list": "s.t.c" };
    const { records, warnings } = tableOf(type, settings, { isNullable: false });
    const [{ value }] = records("update", ["1", text], ["1", undefined]);
    expect([value.before, value.after, warnings]).toEqual([{ id: 1 }, { id: 1 }, []]);
  });
});

test("warns of a column that is left out, and a key that deletes lack", () => {
  expect(tableOf("pg_lsn", LEFT_OUT).warnings).toEqual(["Column s.t.c is left out: its type pg_lsn is not supported"]);
  expect(tableOf("int4", { "message.key.columns": "s.t:c" }).warnings).toEqual([
    expect.stringContaining("REPLICA IDENTITY FULL"),
  ]);
});

test("a column that is left out of the value stays in the key", () => {
  const [{ key, value }] = tableOf("text", { "column.exclude.list": "\\QS.T.ID\\E" }).records("read", ["1", "a"]);
  expect([key, value.after]).toEqual([{ id: 1 }, { c: "a" }]);
});

test.each([...NAMES, ...NAMES.map((name) => `_${name}`)])("a column of %s is masked, as a string", (type) => {
  const [{ value, valueSchema }] = tableOf(type, { "column.mask.with.2.chars": "s.t.c" }).records(
    "update",
    ["1", "7"],
    ["1", "8"],
  );
  expect([value.before.c, value.after.c, valueSchema.fields[1].schema.fields[1].schema.type]).toEqual([
    "**",
    "**",
    "string",
  ]);
  const hash = new Bun.CryptoHasher("md5").update("salt8").digest("hex");
  expect(tableOf(type, { "column.mask.hash.v2.MD5.with.salt.salt": "s.t.c" }).convert("8")).toBe(hash);
});

test.each([
  ["text", "column.mask.hash.MD5.with.salt.x", "__debezium_unavailable_value"],
  ["_int4", "column.mask.hash.MD5.with.salt.x", "__debezium_unavailable_value"],
  ["text", "column.truncate.to.3.chars", "__debezium_unavailable_value"],
  ["text", "column.mask.with.2.chars", "**"],
])("an unchanged large value of %s with %s does not overwrite a copy's", (type, setting, expected) => {
  const [{ value }] = tableOf(type, { [setting]: "s.t.c" }).records("update", null, ["1", undefined]);
  expect(value.after.c).toBe(expected);
});

test("a mask of a key column is refused, without its salt, unless the records have another key", () => {
  const mask = { "column.mask.hash.MD5.with.salt.pepper": "s.t.id" };
  expect(() => tableOf("text", mask)).toThrow("salt.[hidden] matches s.t.id, which is in the records' key");
  const [{ key, value }] = tableOf("text", { ...mask, "message.key.columns": "s.t:c" }).records("read", ["1", "a"]);
  expect([key, value.after.id]).toEqual([{ c: "a" }, expect.stringMatching(/^\w{32}$/)]);
});

test("a mask comes before a truncation", () => {
  expect(
    tableOf("text", { "column.truncate.to.3.chars": ".*", "column.mask.with.2.chars": "s.t.c" }).convert("secret"),
  ).toBe("**");
});

test("rejects a table whose key or field names would be ambiguous", () => {
  expect(() => tableOf("pg_lsn", { ...LEFT_OUT, "message.key.columns": "s.t:c" })).toThrow(
    "key column s.t.c is not supported",
  );
  expect(() => tableOf("text", { "field.name.adjustment.mode": "avro" }, { name: "id" })).toThrow(
    "two columns the name s.t.id",
  );
});

test.each([
  [{ converters: "isbn" }, "converters is not supported"],
  [{ "include.schema.comments": "true" }, "or set it to false"],
  [{ "time.precision.mode": "structured" }, "must be one of"],
  [{ "topic.prefix": "a b" }, "topic.prefix must consist of"],
  [{ "column.include.list": "a", "column.exclude.list": "b" }, "Set either"],
  [{ "column.exclude.list": "a)|(b" }, "Invalid regular expression"],
  [{ "column.exclude.list": "\\As.t.c" }, "Invalid regular expression"],
  [{ "column.mask.with.eight.chars": "a" }, "Invalid setting column.mask.with.eight.chars"],
  [{ "column.mask.hash.MD2.with.salt.pepper": "a" }, "MD2.with.salt.[hidden]:"],
  [{ "message.key.columns": "s.t" }, "Expected schema.table:column"],
  [{ "unavailable.value.placeholder": "hex:0" }, "pairs of hexadecimal digits"],
])("rejects %j", (settings, message) => {
  expect(() => configOf(settings)).toThrow(message);
});
