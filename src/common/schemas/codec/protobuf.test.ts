import { expect, test } from "bun:test";
import { parse } from "protobufjs";
import { codecOf } from "./schema-codec.ts";
import { registered, testCodec } from "./testing/codecs.ts";

const ORDER = `syntax = "proto3"; package shop;
  message Order {
    int64 order_id = 1; uint64 big = 2; string note = 3; repeated Line lines = 4; repeated sint32 marks = 5;
    map<string, fixed64> counts = 6; State state = 7; float ratio = 8; bytes raw = 9;
    oneof payment { string card = 10; bool cash = 11; }
    message Line { string sku = 1; double price = 2; }
    enum State { NEW = 0; PAID = 1; }
  }`;
const order = testCodec("PROTOBUF", ORDER);
const FULL = `{"order_id":-9223372036854775808,"big":18446744073709551615,"note":"é","lines":[{"sku":"a","price":1.5}],"marks":[-1,2],"counts":{"k":9007199254740993},"state":"PAID","ratio":0.1,"raw":"AP8=","cash":false}`;

test("the bytes are those of another library, and 64-bit integers stay exact", () => {
  const type = parse(ORDER, { keepCase: true }).root.lookupType("shop.Order");
  const theirs = type.encode(type.fromObject(JSON.parse(FULL.replace(/-?\d{16,}/g, '"$&"')))).finish();
  expect(order.encode(FULL)).toBe(Buffer.from(theirs).toString("hex"));
  expect(order.roundTrip(FULL)).toBe(FULL);
});

test("the standard style is Protobuf's JSON mapping, with defaults; either is encoded", () => {
  const standard = order.decode("0807", "standard");
  expect(standard).toBe(
    '{"orderId":"7","big":"0","note":"","lines":[],"marks":[],"counts":{},"state":"NEW","ratio":0,"raw":""}',
  );
  expect(order.encode(standard)).toBe("0807");
});

test("well-known types, Confluent's decimal and references", () => {
  const imports = ["timestamp", "wrappers", "struct", "any"].map((name) => `import "google/protobuf/${name}.proto";`);
  const codec = testCodec(
    "PROTOBUF",
    `syntax = "proto3"; ${imports.join("")} import "confluent/type/decimal.proto"; import "in.proto";
     message M { google.protobuf.Timestamp at = 1; google.protobuf.Int64Value n = 2; google.protobuf.Struct s = 3;
       confluent.type.Decimal d = 4; google.protobuf.Any any = 5; }`,
    { "in.proto": 'syntax = "proto3"; message In { int64 v = 1; string t = 2; }' },
  );
  const json = `{"at":"2030-01-31T12:00:00Z","n":9007199254740993,"s":{"a":[1,null]},"d":-12345678901234567890.10,"any":{"@type":"type.googleapis.com/In","v":9007199254740993,"t":""}}`;
  expect(codec.roundTrip(json)).toBe(json);
  expect(() => codec.validate("2a0b 0a04782f496e 1203 1201ff")).toThrow("field any.t: the text is not valid UTF-8");
});

test.each([
  ['{"lines":[{},{"nope":1}]}', "field lines[1].nope: is not in the schema"],
  ['{"order_id":1.5}', "field order_id: expected a 64-bit integer, found 1.5"],
  ['{"order_id":9223372036854775808}', "field order_id: expected a 64-bit integer, found 9223372036854775808"],
  ['{"state":"LOST"}', "LOST"],
  ['{"card":"a","cash":true}', "payment"],
  ['{"marks":3}', "field marks: expected an array, found 3"],
])("%s is not encoded", (json, message) => {
  expect(() => order.encode(json)).toThrow(message);
});

test.each([
  ["0a0161", "field order_id: expected a varint, found a length and bytes"],
  ["08", "field order_id: the data ends too early"],
  ["08ffffffffffffffffff7f", "field order_id: the number has more than 64 bits"],
  ["1a01ff", "field note: the text is not valid UTF-8"],
  ["2200 0801 2202 1001", "field lines[1].price: expected 64 bits, found a varint"],
  ["2202 0a05 6161616161", "field lines[0].sku: needs 5 bytes, but only 0 remain"],
  ["2a0180 01", "field marks: the data ends too early"],
  ["3203 0a01ff", "field counts[0].key: the text is not valid UTF-8"],
  ["00", "0 is not a valid field tag"],
  ["0c", "the group 1 ends, but has not started"],
  ["7a05", 'field ["#15"]: needs 5 bytes'],
])("the bytes %s are invalid", (hex, message) => {
  expect(() => order.validate(hex)).toThrow(message);
  expect(() => order.decode(hex)).toThrow(message);
});

test("unknown fields and unpacked repeated ones pass", () => {
  expect(JSON.parse(order.decode("7801 7b08017c 2801 2a0104")).marks).toEqual([-1, 2]);
});

test("proto2 has required fields, closed enums and groups", () => {
  const codec = testCodec(
    "PROTOBUF",
    "message M { required int32 a = 1; optional E e = 2; optional group G = 3 { required int32 b = 4; } enum E { X = -1; } }",
  );
  codec.validate("0801 10ffffffffffffffffff01 1b20011c");
  expect(() => codec.validate("")).toThrow("field a: is required, but missing");
  expect(() => codec.validate("0801 1001")).toThrow("field e: 1 is not a value of its enum");
  expect(() => codec.validate("0801 1b1c")).toThrow("field g.b: is required, but missing");
  expect(() => codec.validate("0801 1b2001")).toThrow("field g: the data ends too early");
});

test("a few bytes cannot cost unbounded time or memory", () => {
  expect(() => order.validate("7b".repeat(5_000))).toThrow("nested deeper than 100 levels");
  const fields = Array.from({ length: 2_000 }, (_, index) => `int32 f${index} = ${index + 2};`).join("");
  const wide = testCodec("PROTOBUF", `syntax = "proto3"; message M { repeated M m = 1; ${fields} }`);
  wide.validate("0a00".repeat(5_000));
  expect(() => wide.decode("0a00".repeat(5_000))).toThrow("steps allowed for its size");
});

test("whatever passes validation can be decoded", () => {
  const valid = Buffer.from(order.encode(FULL), "hex");
  let passed = 0;
  for (let at = 0; at < valid.length; at++) {
    for (const mask of [0x01, 0x02, 0x08, 0x40, 0x80]) {
      const hex = Buffer.from(valid.with(at, valid[at] ^ mask)).toString("hex");
      try {
        order.validate(hex);
      } catch {
        continue;
      }
      order.decode(hex);
      passed++;
    }
  }
  expect(passed).toBeGreaterThan(100);
});

test("an extension keeps all 64 bits, and a decimal its scale", () => {
  const extended = 'syntax = "proto2"; message A { extensions 10 to 20; } extend A { repeated int64 e = 10; }';
  const json = '{"[e]":[9007199254740993]}';
  expect(testCodec("PROTOBUF", extended).roundTrip(json)).toBe(json);
  const priced = `syntax = "proto3"; import "confluent/type/decimal.proto";
    message A { confluent.type.Decimal d = 1; int32 i = 2; double f = 3; }`;
  expect(testCodec("PROTOBUF", priced).roundTrip('{"d":12.50,"i":1.0,"f":2.50}')).toBe('{"d":12.50,"i":1,"f":2.5}');
});

const WELL_KNOWN = ["any", "duration", "field_mask", "struct", "timestamp"];
const ENVELOPE = `syntax = "proto2"; ${WELL_KNOWN.map((name) => `import "google/protobuf/${name}.proto";`).join("")}
  message M {
    optional google.protobuf.Any any = 1; optional google.protobuf.Timestamp at = 2;
    optional google.protobuf.Value v = 3;
    optional google.protobuf.FieldMask mask = 4; optional google.protobuf.Duration took = 5; repeated E e = 6;
    optional M inner = 7; optional string text = 8; enum E { X = 0; }
  }`;

test.each([
  ["an Any of another file", "0a09 0a03782f59 1202 0801", { any: { "@type": "x/Y", "@bytes": Buffer.of(8, 1) } }],
  ["an Any with invalid content", "0a08 0a03782f4d 1201 ff", { any: { "@type": "x/M", "@bytes": Buffer.of(255) } }],
  ["an Any without a URL", "0a03 1201 07", { any: { "@type": "", "@bytes": Buffer.of(7) } }],
  ["the year 10000", "1207 088083d1ffaf07", { at: { seconds: 253402300800n, nanos: 0 } }],
  ["a Value without a kind", "1a00", { v: Buffer.alloc(0) }],
  ["a Value that is NaN", "1a09 11000000000000f87f", { v: Number.NaN }],
  ["a path with a digit", "2205 0a03615f31", { mask: { paths: ["a_1"] } }],
  ["an empty path", "2202 0a00", { mask: { paths: [""] } }],
  ["a Duration with two signs", "2a0d 0801 10ffffffffffffffffff01", { took: { seconds: 1n, nanos: -1 } }],
  ["a later value of a closed enum", "3000 3005", { e: ["X", 5] }],
  ["unknown fields", "3a02 7801 7a0161", { inner: { e: [] } }],
  ["unknown fields in an Any", "0a09 0a03782f4d 1202 7801", { any: { "@type": "x/M", e: [] } }],
])("%s is read, and written again unchanged", (_name, hex, expected) => {
  const codec = codecOf(registered("PROTOBUF", ENVELOPE)).at([0]);
  const bytes = Buffer.from(hex.replaceAll(" ", ""), "hex");
  const value = codec.decode(bytes, 0, bytes.length, "typed", true);
  expect(value).toStrictEqual({ e: [], ...expected });
  expect(codec.encode(value, "plain", undefined, true)).toEqual(bytes);
  for (const style of ["plain", "standard"]) codec.encode(codec.decode(bytes, 0, bytes.length, style), style);
});

test("an Any that stays bytes hides no fault of the message around it", () => {
  const codec = testCodec("PROTOBUF", ENVELOPE);
  expect(() => codec.decode("0a08 0a03782f4d 1201 ff 4201ff")).toThrow("field text: the text is not valid UTF-8");
  expect(() => codec.decode("0a0b 0a03782f4d 1204 3a003a00 4201ff")).toThrow("field text:");
});
