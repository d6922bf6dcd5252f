/** The costly part of validating a batch, which needs no state and can run on any thread. */
import type { RecordScan } from "../../base/batch-scanner.ts";
import { KafkaError } from "../errors.ts";
import { release } from "./codecs.ts";
import { RecordCursor } from "./cursor.ts";

/**
 * Batches that compress better are left to the event loop, which shares its time between clients. So the work that is
 * queued for a thread is bounded by the bytes that are queued.
 */
const RATIO_MAX = 32;

/**
 * `bytes` begin with a whole magic 2 batch, whose CRC is not checked here. Null if the records are malformed, their
 * offsets are not consecutive, or they decompress to too much.
 */
export function scanBatch(bytes: Uint8Array): RecordScan | null {
  const cursor = new RecordCursor();
  try {
    cursor.open(bytes, 0, RATIO_MAX * bytes.length);
    return cursor.scanOrdinary() ?? scanEach(cursor);
  } catch (failure) {
    if (failure instanceof KafkaError) return null;
    throw failure;
  } finally {
    release(cursor.bytes, bytes);
  }
}

function scanEach(cursor: RecordCursor): RecordScan | null {
  const scan = { timestampMin: Infinity, timestampMax: -Infinity, hasNullKey: false, recordsBytes: 0 };
  for (let index = 0; cursor.next(); index++) {
    if (cursor.offsetDelta !== index) return null;
    scan.timestampMin = Math.min(scan.timestampMin, cursor.timestamp);
    scan.timestampMax = Math.max(scan.timestampMax, cursor.timestamp);
    scan.hasNullKey ||= cursor.keyLength < 0;
    scan.recordsBytes += cursor.sizeBytes;
  }
  return scan.recordsBytes === 0 ? null : scan;
}
