/** Reads transaction markers, and undoes a transaction by turning its COMMIT markers into ABORT markers. */
import * as batch from "../../../../protocol/records/batch.ts";
import { controlTypes } from "../../../../protocol/records/builder.ts";
import { RecordCursor } from "../../../../protocol/records/cursor.ts";

/** For a control batch. Null if compaction has emptied it. */
export function markerAt(bytes: Uint8Array, at: number): { typeAt: number; coordinatorEpoch: number } | null {
  const cursor = new RecordCursor();
  cursor.open(bytes, at);
  if (!cursor.next() || cursor.keyLength < 4) return null;
  // The key and the value both begin with a version of two bytes.
  const coordinatorEpoch = cursor.valueLength >= 6 ? batch.int32(bytes, cursor.valueAt + 2) : -1;
  return { typeAt: cursor.keyAt + 2, coordinatorEpoch };
}

/** The position of the marker's type; null if the batch is no COMMIT marker. */
function commitTypeAt(bytes: Uint8Array, at: number): number | null {
  const marker = batch.magic(bytes, at) >= 2 && batch.isControl(bytes, at) ? markerAt(bytes, at) : null;
  return marker !== null && batch.int16(bytes, marker.typeAt) === controlTypes.COMMIT ? marker.typeAt : null;
}

export const isCommitMarker = (bytes: Uint8Array, at: number): boolean => commitTypeAt(bytes, at) !== null;

/** Leaves any other batch as it is. */
export function abortIfCommit(bytes: Uint8Array, at: number): void {
  const typeAt = commitTypeAt(bytes, at);
  if (typeAt === null) return;
  batch.putInt16(bytes, typeAt, controlTypes.ABORT);
  batch.writeCrc(bytes, at);
}
