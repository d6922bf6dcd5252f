import { expect, test } from "bun:test";
import { crc32, deflateSync, zstdCompressSync } from "node:zlib";
import {
  comparePlaces,
  EventReader,
  EventType,
  readQuery,
  readTransactionStart,
  unpack,
  xaCommandOf,
} from "./events.ts";
import { withDifferences } from "./json-diff.ts";
import { openRows, ROW_EVENTS } from "./row-events.ts";

const bytes = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const uint32 = (value) => Buffer.from(Uint32Array.of(value).buffer);
const packet = (type, body, end = 0, extra = 0) =>
  bytes(uint32(7), [type], uint32(3), uint32(19 + body.length + extra), uint32(end), [0, 0], body);
const checked = (event) => bytes(event, uint32(crc32(event)));

test("events get their file from the last rotation, and their checksums are checked", () => {
  const reader = new EventReader();
  reader.read(packet(EventType.ROTATE, bytes(uint32(4), uint32(0), "b.2")));
  reader.read(packet(EventType.FORMAT, bytes([1], uint32(0))));
  const xid = checked(packet(EventType.XID, bytes("body"), 127, 4));
  expect(reader.read(xid)).toEqual({
    type: 16,
    file: "b.2",
    pos: 100,
    end: 127,
    seconds: 7,
    serverId: 3,
    body: bytes("body"),
  });
  xid[20] ^= 1;
  expect(() => reader.read(xid)).toThrow("b.2:100 has a wrong checksum");
  expect(comparePlaces({ file: "a.b.999999", pos: 9 }, { file: "a.b.1000000", pos: 4 })).toBeLessThan(0);
});

test("an event without a position starts where the one before ends, and the next position must confirm that", () => {
  const reader = new EventReader();
  const read = (type, end) => reader.read(packet(type, bytes("x"), end)).pos;
  reader.read(packet(EventType.ROTATE, bytes(uint32(500), uint32(0), "b.2")));
  read(EventType.START_ENCRYPTION, 296);
  expect([read(EventType.TABLE_MAP, 0), read(23, 0), read(EventType.XID, 560), read(23, 0)]).toEqual([
    500, 520, 540, 560,
  ]);
  expect(() => read(EventType.XID, 700)).toThrow("at b.2:680, but the one before ends at 580");
});

async function unpacked(compression, data) {
  const payload = { file: "b.1", pos: 9, body: bytes([3, 1, 5, 2, 1, compression, 0], data) };
  return (await Array.fromAsync(unpack(payload))).flat().map(({ type, pos, body }) => [type, pos, body.length]);
}

test("a compressed transaction is cut into its events, wherever its chunks end", async () => {
  const lengths = [0, 65_536 - 45, 200_000, 1];
  const data = bytes(...lengths.map((length, type) => packet(type, Buffer.alloc(length))));
  expect(await unpacked(0, zstdCompressSync(data))).toEqual(lengths.map((length, type) => [type, 9, length]));
  await expect(unpacked(0, zstdCompressSync(data.subarray(0, -1)))).rejects.toThrow("ends inside an event");
  await expect(unpacked(0, zstdCompressSync(Buffer.alloc(19)))).rejects.toThrow("an event of 0 bytes");
  await expect(unpacked(1, data)).rejects.toThrow("unknown compression 1");
});

test("a query has its session's sql_mode and collations, also if it is compressed", () => {
  const status = bytes(
    [0],
    uint32(0),
    [1],
    uint32(4),
    uint32(0),
    [6, 3],
    "std",
    [3],
    uint32(0),
    [4, 8, 0, 9, 0, 45, 0],
    [99],
  );
  const head = bytes(uint32(12), uint32(0), [2, 0, 0, status.length, 0], status, "db\0");
  const sql = bytes("XA END X'61',X'',1");
  const expected = { thread: 12, database: "db", sqlMode: 4, clientCollation: 8, serverCollation: 45, sql };
  expect(readQuery({ type: EventType.QUERY, body: bytes(head, sql) })).toEqual(expected);
  expect(
    readQuery({ type: EventType.COMPRESSED_QUERY, body: bytes(head, [0x81, sql.length], deflateSync(sql)) }),
  ).toEqual(expected);
  expect([xaCommandOf(expected), xaCommandOf({ sql: bytes("DO 'XA END x'") })]).toEqual([
    { verb: "END", xid: "X'61',X'',1" },
    null,
  ]);
});

test.each([
  [[0, 0], "plain", false],
  [[1, 4], null, false],
  [[1, 2], null, true],
  [[3, 2, 2, 2, 2, 2, 2, 2, 2, 0], null, false],
  [[64, 2], "xa", false],
  [[128, 2], null, false],
])("MariaDB's GTID with the flags %j begins %j", (flags, begins, hasNoEffect) => {
  const event = { type: EventType.MARIADB_GTID, serverId: 3, body: bytes(uint32(9), uint32(0), uint32(1), flags) };
  expect(readTransactionStart(event)).toEqual({ gtid: "1-3-9", commitMicros: null, begins, hasNoEffect });
});

test("rows are read only if both of their images have every column", () => {
  const rows = (count, ...masks) =>
    openRows({ body: bytes(Buffer.alloc(8), [3, 0, 9, count], masks, [42]) }, ROW_EVENTS.get(31), 9)?.uint(1) ?? null;
  expect([rows(9, 255, 1, 255, 255), rows(9, 255, 1, 255, 0), rows(9, 254, 1, 255, 1), rows(8, 255, 255)]).toEqual([
    42,
    null,
    null,
    null,
  ]);
});

const [REPLACE, INSERT, REMOVE] = [0, 1, 2];
/** The value is always `true`. */
const difference = (operation, path) =>
  bytes([operation, Buffer.byteLength(path)], path, operation === REMOVE ? [] : [2, 4, 1]);

test.each([
  [REPLACE, '$."b c"[1].x', '{"a":"\\"},","b c":[1,{"x":2}]}', '{"a":"\\"},","b c":[1,{"x":true}]}'],
  [REPLACE, "$[last - 1]", "[[1,2],3]", "[true,3]"],
  [REPLACE, "$.a[0]", '{"a":{"b":1}}', '{"a":true}'],
  [REPLACE, "$.a[last]", '{"a":1}', '{"a":true}'],
  [INSERT, "$.é", '{"z":1,"zz":2,"aaa":3}', '{"z":1,"zz":2,"é":true,"aaa":3}'],
  [INSERT, "$.a", "{}", '{"a":true}'],
  [INSERT, "$.b", '{"a":1}', '{"a":1,"b":true}'],
  [INSERT, "$[9]", "[1]", "[1,true]"],
  [INSERT, "$[0]", "[1]", "[true,1]"],
  [REMOVE, "$.a.b", '{"a":{"b":[1],"c":2}}', '{"a":{"c":2}}'],
  [REMOVE, "$[0]", "[1]", "[]"],
])("the JSON operation %d at %s turns %s into %s", (operation, path, before, after) => {
  expect(withDifferences(before, difference(operation, path))).toBe(after);
});

test.each([
  [REPLACE, "$.b", "does not fit"],
  [REMOVE, "$.a.b", "does not fit"],
  [REPLACE, "$[*]", "unknown path"],
  [3, "$.a", "unknown operation"],
])("the JSON operation %d at %s is rejected", (operation, path, message) => {
  expect(() => withDifferences('{"a":1}', difference(operation, path))).toThrow(message);
});
