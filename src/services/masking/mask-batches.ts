/**
 * Rewrites fetched batches with masked records. Offsets, timestamps and transactions stay, so that every reader works
 * on them as on the originals, without ever seeing those.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import * as batch from "../../../protocol/records/batch.ts";
import { RecordBatchBuilder } from "../../../protocol/records/builder.ts";
import { forEachBatch } from "../../../protocol/records/cursor.ts";
import { type ConsumerRecord, FetchedRecords } from "../../client/requests/fetched-records.ts";
import { withSchemas } from "../search/decode/schemas.ts";
import { searchLimits } from "../search/limits.ts";
import { type Content, type RecordMask, WITHHELD } from "./mask-record.ts";

/** Of one partition. The rest is left to the next fetch. */
const RECORDS_MAX = 2_000;
/** Of the masked records of one response, which may be far larger than the compressed originals. */
const BYTES_MAX = 4 << 20;

/** For the partitions of one response. */
export interface Masking {
  readonly mask: Pick<RecordMask, "apply">;
  /** Awaited before each record. Null while the time slice lasts. */
  pause(): Promise<void> | null;
  /** Starts at 0. */
  maskedBytes: number;
}

interface MaskedBatch {
  readonly bytes: Uint8Array;
  /** False if it ends before the original does, so that no later batch may follow it. */
  readonly isWhole: boolean;
}

export async function maskBatches(bytes: Uint8Array, fetchOffset: number, masking: Masking): Promise<Uint8Array> {
  const originals: Uint8Array[] = [];
  forEachBatch(bytes, (at, size) => void originals.push(bytes.subarray(at, at + size)));
  const results: Uint8Array[] = [];
  let count = 0;
  for (const original of originals) {
    if (count >= RECORDS_MAX || masking.maskedBytes >= BYTES_MAX) break;
    const result = await maskBatch(original, fetchOffset, masking);
    results.push(result.bytes);
    count += batch.count(result.bytes, 0);
    if (!result.isWhole) break;
  }
  // Readers free the response's buffer, so it must not be a part of Buffer's pool.
  const joined = Buffer.allocUnsafeSlow(results.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const result of results) {
    joined.set(result, at);
    at += result.length;
  }
  return joined;
}

async function maskBatch(original: Uint8Array, fetchOffset: number, masking: Masking): Promise<MaskedBatch> {
  const isCurrent = batch.magic(original, 0) === 2 && original.length >= batch.HEADER_SIZE;
  const isValid = isCurrent && batch.isValid(original, 0);
  // Markers, and the batches that compaction has emptied, have no user's data.
  if (isValid && (batch.isControl(original, 0) || batch.count(original, 0) === 0))
    return { bytes: original, isWhole: true };
  // A message set of format v0 or v1 has the offset of its last record.
  const lastOffset = isCurrent ? batch.lastOffset(original, 0) : batch.baseOffset(original, 0);
  const records = readRecords(original, fetchOffset);
  const baseOffset = isCurrent ? batch.baseOffset(original, 0) : (records?.[0]?.offset ?? lastOffset);
  const kept: (Content & Pick<ConsumerRecord, "offset" | "timestamp">)[] = [];
  for (const record of records ?? []) {
    await masking.pause();
    const content = await withSchemas(() => masking.mask.apply(record));
    kept.push({ ...content, offset: record.offset, timestamp: record.timestamp });
    masking.maskedBytes += sizeOf(content);
    if (masking.maskedBytes >= BYTES_MAX) break;
  }
  const isWhole = kept.length < RECORDS_MAX && kept.length === (records?.length ?? 0);
  // A batch needs a record. Without any from the fetch offset on, its first offset is before that, and is skipped.
  if (kept.length === 0)
    kept.push({ ...WITHHELD, offset: records === null ? lastOffset : baseOffset, timestamp: batch.NO_TIMESTAMP });
  const builder = new RecordBatchBuilder({
    baseOffset,
    ...(isWhole && { lastOffset }),
    ...(isCurrent &&
      batch.isTransactional(original, 0) && {
        isTransactional: true,
        producerId: batch.producerId(original, 0),
        producerEpoch: 0,
        baseSequence: 0,
      }),
  });
  for (const { offset, timestamp, key, value, headers } of kept)
    builder.appendAt(offset - baseOffset, timestamp, key, value, headers);
  return { bytes: builder.build(), isWhole };
}

const sizeOf = ({ key, value, headers }: Content): number =>
  headers.reduce(
    (sum, header) => sum + header.key.length + (header.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  );

/** Null for a batch that is corrupt or beyond the limits. */
function readRecords(records: Uint8Array, fetchOffset: number): ConsumerRecord[] | null {
  const fetched = new FetchedRecords({
    topic: "",
    partition: 0,
    fetchOffset,
    records,
    abortedTransactions: null,
    checkCrcs: true,
  });
  fetched.limits = searchLimits;
  try {
    return fetched.read(RECORDS_MAX);
  } catch (failure) {
    if (failure instanceof KafkaError) return null;
    throw failure;
  }
}
