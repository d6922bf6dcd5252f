/** Fuzz targets for what clients send: requests and record batches. */
import { Prng } from "../../base/prng.ts";
import { randomUuid } from "../../base/uuid.ts";
import { DecodeError } from "../../protocol/bytes/decode-error.ts";
import { Reader } from "../../protocol/bytes/reader.ts";
import { Writer } from "../../protocol/bytes/writer.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { allMessages } from "../../protocol/generated/all-messages.ts";
import { readRequestHeader, writeRequestHeader } from "../../protocol/generated/headers.ts";
import type { Message } from "../../protocol/message.ts";
import * as batch from "../../protocol/records/batch.ts";
import { type Codec, codecs } from "../../protocol/records/codecs.ts";
import { readLegacyRecords } from "../../protocol/records/legacy.ts";
import { buildBatch, readBatches } from "../../protocol/records/record-batches.ts";
import javaBatches from "../../protocol/records/testdata/batches.json";
import { RecordValidator, validateProduceRecords } from "../../protocol/records/validate.ts";
import type { Sample, Target } from "./run.ts";

/** A reader that invents each value that a decoder asks for, which yields a valid request of any API and version. */
function inventingReader(random: Prng): Reader {
  const invent = (method: string): unknown => {
    if (/string/i.test(method)) return ["", "orders", "żółć"][random.below(3)];
    if (/bytes/i.test(method)) return random.bytes(random.below(8));
    if (/length/i.test(method)) return 1 + random.below(2);
    if (method === "uuid") return randomUuid(random);
    if (method === "bool") return random.below(2) === 1;
    return method === "unsignedVarint" ? 0 : random.below(100); // a varint is a count of tagged fields
  };
  return new Proxy({} as Reader, { get: (_, method: string) => () => invent(method) });
}

/** `message` writes the sample, and `decoder` parses it. */
export function requestSample(message: Message<unknown, unknown>, version: number, decoder = message): Sample {
  const headerVersion = version >= message.flexibleFrom ? 2 : 1;
  const inventor = inventingReader(new Prng(message.key * 100 + version));
  const writer = new Writer();
  writeRequestHeader(writer, readRequestHeader(inventor, headerVersion), headerVersion);
  message.writeRequest(writer, message.readRequest(inventor, version), version);
  return {
    bytes: writer.finishBytes(),
    parse(bytes) {
      const reader = new Reader(bytes);
      readRequestHeader(reader, headerVersion);
      decoder.readRequest(reader, version);
    },
  };
}

const requests: Target = {
  name: "requests",
  errors: [DecodeError],
  samples: (allMessages as readonly Message<unknown, unknown>[]).flatMap((message) => {
    const [min, max] = message.versions;
    return Array.from({ length: max - min + 1 }, (_, index) => requestSample(message, min + index));
  }),
};

/** Without a matching length and CRC, hardly any mutation would reach the records. */
function resealed(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= batch.HEADER_UP_TO_MAGIC) batch.putInt32(bytes, 8, bytes.length - batch.LOG_OVERHEAD);
  if (bytes.length >= batch.HEADER_SIZE && batch.magic(bytes, 0) === 2) batch.writeCrc(bytes, 0);
  return bytes;
}

const validator = new RecordValidator();
const PRODUCE_VERSION = 9;

export function produce(bytes: Uint8Array, codec: Codec | null): void {
  validateProduceRecords(bytes, PRODUCE_VERSION);
  const limits = { maxMessageBytes: 1 << 20, timestampBeforeMaxMs: Infinity, timestampAfterMaxMs: Infinity };
  const valid = validator.validate(
    bytes,
    { ...limits, compacted: false, timestampType: "CreateTime", codec },
    { topicPartition: "orders-0", baseOffset: 7, leaderEpoch: 1, nowMs: 0, origin: "client" },
  );
  try {
    Array.from(readBatches(valid.bytes));
  } catch (cause) {
    throw new Error(`the broker accepted a batch that it cannot read: ${cause}`, { cause });
  }
}

const records = [
  { key: "key", value: "value ".repeat(20), timestamp: 1_000, headers: [{ key: "trace", value: "1" }] },
  { key: null, value: null, timestamp: 900 },
  { key: "", value: "x", timestamp: 1_100 },
];
const legacyBatches = javaBatches
  .map(({ bytes }) => Uint8Array.fromBase64(bytes))
  .filter((each) => batch.magic(each, 0) < 2);

const batches: Target = {
  name: "batches",
  errors: [KafkaError],
  samples: [
    ...codecs.flatMap((codec): Sample[] => {
      const bytes = buildBatch(records, { codec, producerId: 5, producerEpoch: 0, baseSequence: 0 });
      return [
        { bytes, parse: (input) => produce(input, null) },
        { bytes, parse: (input) => produce(resealed(input), null) },
        { bytes, parse: (input) => produce(resealed(input), "lz4") },
        { bytes, parse: (input) => Array.from(readBatches(resealed(input))) },
      ];
    }),
    ...legacyBatches.map(
      (all): Sample => ({
        bytes: all.subarray(0, batch.sizeBytes(all, 0)),
        parse: (input) => input.length >= batch.HEADER_UP_TO_MAGIC && readLegacyRecords(resealed(input), 0),
      }),
    ),
  ],
};

export const wireTargets: readonly Target[] = [requests, batches];
