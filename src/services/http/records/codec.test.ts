/** Compares the lines of searches, pages and tails with what JSON.stringify prints for plain objects. */
import { expect, test } from "bun:test";
import { isUtf8 } from "node:buffer";
import { Prng } from "../../../../base/prng.ts";
import { RecordLines, spansOf } from "../../search/record-line.ts";
import { isSmall, RecordKeeper } from "./codec.ts";

const characters = [...'ab 1"\\/\n\r\t\b\f\0\x1f\x7f\x80é€\u2028\ufeff😀'];
const numbers = [0, 9, 10, 999_999_999, 1e9, 1e9 + 7, 2 ** 31, 1_700_000_000_012, 2 ** 53 - 1, 2 ** 62, -1];

function randomRecord(random) {
  const pick = (items) => items[random.below(items.length)];
  const text = (length) => Array.from({ length }, () => pick(characters)).join("");
  const field = () => {
    const length = random.below(pick([1, 8, 8, 8, 100, 100, 3_000, 12_000]));
    return pick([
      () => null,
      () => Buffer.from(text(length)),
      () => Buffer.from("x".repeat(length)),
      () => Buffer.from(`{"a":\r\n${JSON.stringify(text(length))}, "n":1.0}`),
      () => Uint8Array.from({ length }, () => random.below(256)),
    ])();
  };
  const headers = Array.from({ length: pick([0, 0, 1, 3]) }, () => ({ key: text(pick([0, 2, 120])), value: field() }));
  const place = { partition: random.below(2_000), offset: pick(numbers), timestamp: pick(numbers) };
  return { ...place, key: field(), value: field(), headers };
}

/** As in a batch, among bytes that are no UTF-8. */
function inOneBuffer(record) {
  const [key, value, gap] = [record.key ?? Buffer.of(), record.value ?? Buffer.of(), Buffer.of(0x80)];
  const bytes = Buffer.concat([gap, key, gap, value, gap]);
  return { ...spansOf(record), keyIn: bytes, keyAt: 1, valueIn: bytes, valueAt: key.length + 2 };
}

function isJson(text) {
  try {
    return JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}

function plainLine(record, { topic, format = "text", truncate = Infinity }, annotations) {
  let truncated = false;
  const embedded = [];
  const field = (bytes, wanted) => {
    if (bytes === null) return [null, wanted];
    const isText = wanted !== "base64" && isUtf8(bytes);
    let end = Math.min(bytes.length, truncate);
    while (isText && !isUtf8(bytes.subarray(0, end))) end--;
    truncated ||= end < bytes.length;
    const text = Buffer.from(bytes.subarray(0, end)).toString(isText ? "utf8" : "base64");
    if (wanted !== "json" || !isText || end < bytes.length || !isJson(text)) return [text, isText ? "text" : "base64"];
    embedded.push(text.replace(/[\r\n]/g, " "));
    return [{ embedded: 0 }, "json"];
  };
  const { partition, offset, timestamp } = record;
  const [[key, keyEncoding], [value, valueEncoding]] = [field(record.key, format), field(record.value, format)];
  const headers = record.headers.map((header) => {
    const [text, encoding] = field(header.value, format === "base64" ? format : "text");
    return { key: header.key, value: text, encoding };
  });
  const sizes = { keyBytes: record.key?.length ?? null, valueBytes: record.value?.length ?? null };
  const content = { key, keyEncoding, value, valueEncoding, headers };
  const line = JSON.stringify({ topic, partition, offset, timestamp, ...content, ...sizes, truncated, ...annotations });
  return line.replaceAll('{"embedded":0}', () => embedded.shift());
}

test("a record's line is what JSON.stringify prints, whether it is written at once or in pieces", () => {
  const forms = new Set();
  for (let seed = 1; seed <= 150; seed++) {
    const random = new Prng(seed);
    const pick = (items) => items[random.below(items.length)];
    const query = {
      format: pick([undefined, "text", "base64", "json"]),
      truncate: pick([undefined, undefined, 0, 5, 2_500, 2 ** 40]),
    };
    const annotations = pick([null, {}, { valueDecoded: { format: "avro", text: '"é"' }, transaction: "open" }]);
    const records = Array.from({ length: 8 }, () => randomRecord(random));
    const keeper = new RecordKeeper(query, { tryAdd: () => true });
    const kept = records.map((record) => keeper.keep(inOneBuffer(record), null, annotations));
    for (const record of kept) if (!isSmall(record) || random.below(2) === 0) keeper.detach(record);
    for (const { content } of kept) forms.add(content === null ? "view" : typeof content);
    const pieces = keeper.json(kept, (sink, _, index) => sink.text(`${index}:`));
    const page = Buffer.concat(Array.from(pieces, (piece) => Buffer.from(piece))).toString();
    const expected = records.map((record, index) => `${index}:${plainLine(record, query, annotations)}`);
    expect(page, `seed ${seed}`).toBe(expected.join(""));

    const options = { ...query, topic: "orders", format: query.format === "json" ? "text" : query.format };
    const lines = new RecordLines(options);
    for (const record of records)
      expect(lines.text(spansOf(record), annotations), `seed ${seed}`).toBe(plainLine(record, options, annotations));
  }
  expect([...forms].sort()).toEqual(["object", "string", "view"]);
});
