/** The lines that dump-log prints for a log segment or a metadata snapshot. */
import { basename } from "node:path";
import * as batch from "../../../../protocol/records/batch.ts";
import { codecOf } from "../../../../protocol/records/codecs.ts";
import type { ReadRecord } from "../../../../protocol/records/cursor.ts";
import { isValidLegacy, legacyFields } from "../../../../protocol/records/legacy.ts";
import { ToolError } from "../../frame/tool.ts";
import { controlText, type Decoder } from "./decoders.ts";
import { baseOffsetOf, isLegacy, recordsOf, type SegmentFile } from "./segment-file.ts";
import { labelled, optionalLong } from "./text.ts";

export interface LogDumpOptions {
  readonly printsRecords: boolean;
  readonly skipsRecordMetadata: boolean;
  /** Null: keys and values are not printed. */
  readonly decoder: Decoder | null;
  readonly bytesMax: number | undefined;
  /** Receives what goes to standard error, under a heading. */
  report(heading: string, line: string): void;
}

export function* logLines(file: SegmentFile, options: LogDumpOptions): Generator<string> {
  const name = basename(file.path);
  yield titleOf(name);
  let position = 0;
  let lastOffset: number | null = null;
  for (const bytes of file.batches(0, options.bytesMax)) {
    const header = isLegacy(bytes) ? legacyHeader(bytes) : currentHeader(bytes);
    const { offsets, timestampType, timestamp, codec, crc, isValid } = header;
    yield `${offsets} position: ${position} ${timestampType}: ${timestamp} size: ${bytes.length} magic: ${batch.magic(bytes, 0)} compresscodec: ${codec} crc: ${crc} isvalid: ${isValid}`;
    position += bytes.length;
    for (const record of options.printsRecords ? recordsOf(bytes) : []) {
      if (lastOffset !== null && record.offset !== lastOffset + 1) {
        options.report(`Non-consecutive offsets in ${file.path}`, `  ${lastOffset} is followed by ${record.offset}`);
      }
      lastOffset = record.offset;
      yield recordLine(bytes, header, record, options);
    }
  }
  if (position < file.sizeBytes && options.bytesMax === undefined) {
    yield `Found ${file.sizeBytes - position} invalid bytes at the end of ${name}`;
  }
}

function titleOf(name: string): string {
  if (name.endsWith(".log")) return `Log starting offset: ${baseOffsetOf(name)}`;
  if (name === "bootstrap.checkpoint") return "KRaft bootstrap snapshot";
  const [, offset, epoch] = /^(\d+)-(\d+)\.checkpoint$/.exec(name) ?? [];
  if (offset === undefined)
    throw new ToolError(`${name} is not named as a metadata snapshot, OFFSET-EPOCH.checkpoint.`);
  return `Snapshot end offset: ${Number(offset)}, epoch: ${Number(epoch)}`;
}

interface Header {
  readonly offsets: string;
  readonly timestampType: string;
  readonly timestamp: number;
  readonly codec: string;
  readonly crc: number;
  readonly isValid: boolean;
}

function currentHeader(bytes: Uint8Array): Header {
  const fields = {
    baseOffset: batch.baseOffset(bytes, 0),
    lastOffset: batch.lastOffset(bytes, 0),
    count: batch.count(bytes, 0),
    baseSequence: batch.baseSequence(bytes, 0),
    lastSequence: batch.lastSequence(bytes, 0),
    producerId: batch.producerId(bytes, 0),
    producerEpoch: batch.producerEpoch(bytes, 0),
    partitionLeaderEpoch: batch.partitionLeaderEpoch(bytes, 0),
    isTransactional: batch.isTransactional(bytes, 0),
    isControl: batch.isControl(bytes, 0),
    deleteHorizonMs: optionalLong(batch.hasDeleteHorizon(bytes, 0) ? batch.baseTimestamp(bytes, 0) : null),
  };
  return {
    offsets: labelled(fields),
    timestampType: batch.timestampType(bytes, 0),
    timestamp: batch.maxTimestamp(bytes, 0),
    codec: codecOf(batch.compressionId(bytes, 0)) ?? "unknown",
    crc: batch.crc(bytes, 0),
    isValid: batch.isValid(bytes, 0),
  };
}

function legacyHeader(bytes: Uint8Array): Header {
  const { timestampType, timestamp, codec, crc } = legacyFields(bytes, 0);
  const offsets = `offset: ${batch.baseOffset(bytes, 0)}`;
  return {
    offsets,
    timestampType: timestampType ?? "NoTimestampType",
    timestamp,
    codec,
    crc,
    isValid: isValidLegacy(bytes, 0),
  };
}

function recordLine(bytes: Uint8Array, header: Header, record: ReadRecord, options: LogDumpOptions): string {
  const isControl = !isLegacy(bytes) && batch.isControl(bytes, 0);
  const parts: string[] = [];
  if (!options.skipsRecordMetadata) {
    const { offset, timestamp, key, value, headers } = record;
    parts.push(
      `offset: ${offset} ${header.timestampType}: ${timestamp} keySize: ${key?.length ?? -1} valueSize: ${value?.length ?? -1}`,
    );
    if (!isLegacy(bytes)) {
      const base = batch.baseSequence(bytes, 0);
      const sequence = base < 0 ? base : batch.incrementSequence(base, offset - batch.baseOffset(bytes, 0));
      parts.push(`sequence: ${sequence} headerKeys: [${headers.map((each) => each.key).join(",")}]`);
    } else if (header.codec === "none") parts.push(`isValid: ${header.isValid} crc: ${header.crc}`);
    if (isControl) parts.push(controlText(record));
  }
  const { key, payload } = isControl ? {} : (options.decoder?.(record) ?? {});
  if (key !== undefined) parts.push(`key: ${key}`);
  if (payload !== undefined) parts.push(`payload: ${payload}`);
  return parts.length === 0 ? "" : `| ${parts.join(" ")}`;
}
