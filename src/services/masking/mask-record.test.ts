import { expect, test } from "bun:test";
import { RecordBatchBuilder } from "../../../protocol/records/builder.ts";
import { maskingRuleOf } from "../../broker/config/policies/masking-rule.ts";
import { FetchedRecords } from "../../client/requests/fetched-records.ts";
import { RecordDecoder } from "../../common/schemas/codec/record-decoder.ts";
import { maskBatches } from "./mask-batches.ts";
import { RecordMask, WITHHELD } from "./mask-record.ts";

const maskOf = (...fields) =>
  new RecordMask([maskingRuleOf("r", { topics: "t", fields }).spec], { decode: () => null });
const last = (path, keepLast = 2) => ({ path, keepLast });
const remove = (path) => ({ path, remove: true });
const text = (bytes) => bytes && Buffer.from(bytes).toString();

test.each([
  [[last("value.a")], '{"a":"12345","b":9007199254740993,"c":1.50}', '{"a":"****45","b":9007199254740993,"c":1.50}'],
  [
    [last("value.a")],
    '{"a":[41111111111111111111,"12",null,{"x":1},"a😀😀"]}',
    '{"a":["****11","****","****","****","****😀😀"]}',
  ],
  [[last("value.a", 4), last("value.a", 1)], '{"a":"12345"}', '{"a":"****5"}'],
  [[last("value.a"), { path: "value.a", replace: "" }], '{"a":"12345"}', '{"a":""}'],
  [[remove("value.card_no")], '{"cardNo":1,"CARD-NO":2,"card\\u005fno":3,"card_no":4,"b":5}', '{"b":5}'],
  [[remove("value.a.b")], '[{"a":[[{"b":1,"c":2}]],"a.b":3,"a.b.c":4}]', '[{"a":[[{"c":2}]]}]'],
  [[remove("value.a.b")], '{"a":"{\\"b\\":1}"}', '{"a":"****"}'],
  [[remove("value.*.b")], '{"a":{"b":1},"x.y":{"b":1},"b":2}', '{"a":{},"x.y":{},"b":2}'],
  [[remove("value.**.b")], '{"b":1,"__proto__":{"c":[{"b":2}]},"d":3}', '{"__proto__":{"c":[{}]},"d":3}'],
  [[remove("value.**.b")], '{"a[0].b":1,"[shop.b]":2,"b[1]":3,"b.c":4,"c":5}', '{"c":5}'],
  [[remove("value.**.a.**.b"), last("value.a")], '{"x":{"a":{"y":{"b":1}},"b":2}}', '{"x":{"a":{"y":{}},"b":2}}'],
  [[last("value")], "not JSON", "****ON"],
  [[remove("value")], "\0binary", null],
  [[remove("key")], "not JSON", "not JSON"],
  ...['{"a":"secret"', '"secret"', '["secret"]', "4111", "", "\0\0\0\0\x07secret"].map((value) => [
    [remove("value.a")],
    value,
    WITHHELD,
  ]),
])("%j on %j", (fields, value, expected) => {
  const masked = maskOf(...fields).apply({ key: null, value: Buffer.from(value), headers: [] });
  expect(masked === WITHHELD ? masked : text(masked.value)).toBe(expected);
});

test("a path passes through an Avro union that has gained a branch, but not through a record", async () => {
  const recordOf = (name, ...fields) => ({ type: "record", name, namespace: "shop", fields });
  const number = { name: "number", type: "string" };
  const fields = [
    { name: "card", type: ["null", recordOf("Card", number), recordOf("Voucher")] },
    { name: "house", type: recordOf("House", number) },
  ];
  const schema = { id: 1, schemaType: "AVRO", schema: JSON.stringify(recordOf("Order", ...fields)), dependencies: [] };
  const decoder = new RecordDecoder({ find: async () => schema });
  const record = { key: null, value: Buffer.from("\0\0\0\0\x01\x02\x0a12345\x0417"), headers: [] };
  await decoder.prepare(record);
  for (const path of ["value.card.number", "value.card.shop.Card.number"]) {
    expect(text(new RecordMask([{ fields: [last(path), remove("value.number")] }], decoder).apply(record).value)).toBe(
      '{"card":{"shop.Card":{"number":"****45"}},"house":{"number":"17"}}',
    );
  }
});

test("a tombstone stays one, every header of a name is masked, and a producer cannot forge the mark", () => {
  const headers = ["Token", "token", "gone", "kept", "__odradek_masked"].map((key) => ({
    key,
    value: Buffer.from("12345"),
  }));
  const masked = maskOf(last("headers.token"), remove("headers.gone"), remove("value.a")).apply({
    key: null,
    value: null,
    headers,
  });
  expect([masked.value, ...masked.headers.map(({ key, value }) => `${key}=${text(value)}`)]).toEqual([
    null,
    "Token=****45",
    "token=****45",
    "kept=12345",
    "__odradek_masked=headers.token, headers.gone, value.a",
  ]);
});

test.each(["card", "value.items[0].card", "value.card*", "value..a", "value.**", "headers", "$.card"])(
  "%s is no path",
  (path) => {
    expect(() => maskOf(remove(path))).toThrow("must be a path");
  },
);

test("batches keep their offsets, with the gaps of compaction, and a corrupt one is withheld", async () => {
  const batchAt = (baseOffset) => {
    const builder = new RecordBatchBuilder({ baseOffset, lastOffset: baseOffset + 9, codec: "gzip" });
    for (const delta of [1, 4]) builder.appendAt(delta, 100 + delta, null, Buffer.from('{"a":"secret"}'));
    return builder.build();
  };
  const corrupt = batchAt(20);
  corrupt[corrupt.length - 1] ^= 1;
  const readFrom = async (fetchOffset) => {
    const bytes = Buffer.concat([batchAt(0), batchAt(10), corrupt, batchAt(30).subarray(0, 70)]);
    const records = await maskBatches(bytes, fetchOffset, {
      mask: maskOf(remove("value.a")),
      pause: () => null,
      maskedBytes: 0,
    });
    const fetched = new FetchedRecords({
      topic: "t",
      partition: 0,
      fetchOffset,
      records,
      abortedTransactions: null,
      checkCrcs: true,
    });
    const read = [];
    while (!fetched.isExhausted)
      read.push(...fetched.read(9).map(({ offset, timestamp, value }) => `${offset} ${timestamp} ${text(value)}`));
    return read;
  };
  expect(await readFrom(2)).toEqual(["4 104 {}", "11 101 {}", "14 104 {}", "29 -1 null"]);
  expect(await readFrom(7)).toEqual(["11 101 {}", "14 104 {}", "29 -1 null"]);
});

test("a read_committed reader still skips an aborted transaction, and sees the next one", async () => {
  const producer = { producerId: 7, producerEpoch: 0, isTransactional: true };
  const dataAt = (baseOffset) => {
    const builder = new RecordBatchBuilder({ ...producer, baseOffset, baseSequence: 0 });
    builder.append(1, null, Buffer.from('{"a":"secret"}'));
    return builder.build();
  };
  const marker = new RecordBatchBuilder({ ...producer, baseOffset: 1, isControl: true });
  marker.appendControl(1, "ABORT", new Uint8Array(6));
  const bytes = Buffer.concat([dataAt(0), marker.build(), dataAt(2)]);
  const records = await maskBatches(bytes, 0, { mask: maskOf(remove("value.a")), pause: () => null, maskedBytes: 0 });
  const abortedTransactions = [{ producerId: 7, firstOffset: 0 }];
  const fetched = new FetchedRecords({
    topic: "t",
    partition: 0,
    fetchOffset: 0,
    records,
    abortedTransactions,
    checkCrcs: true,
  });
  expect(fetched.read(9).map(({ offset, value }) => [offset, text(value)])).toEqual([[2, "{}"]]);
});

test.each([
  [4_500, 1, 3],
  [10, 1 << 20, 3],
])("%d records of %d bytes in a batch take %d fetches, and none is lost", async (count, size, fetches) => {
  const batches = [0, count].map((baseOffset) => {
    const builder = new RecordBatchBuilder({ baseOffset, codec: "gzip" });
    for (let n = 0; n < (baseOffset === 0 ? count : 1); n++) builder.append(1, null, Buffer.alloc(size));
    return builder.build();
  });
  const offsets = [];
  for (let n = 0, fetchOffset = 0; n < fetches; n++) {
    expect(offsets.length).toBeLessThan(count);
    const records = await maskBatches(Buffer.concat(batches), fetchOffset, {
      mask: maskOf(remove("key")),
      pause: () => null,
      maskedBytes: 0,
    });
    const fetched = new FetchedRecords({
      topic: "t",
      partition: 0,
      fetchOffset,
      records,
      abortedTransactions: null,
      checkCrcs: true,
    });
    while (!fetched.isExhausted) offsets.push(...fetched.read(Infinity).map(({ offset }) => offset));
    fetchOffset = fetched.nextOffset;
  }
  expect(offsets).toEqual([...Array(count + 1).keys()]);
});
