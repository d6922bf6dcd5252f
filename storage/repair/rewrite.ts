/** Writes a segment again, with its patches in place of its bad ranges and with new indexes. */
import { assert } from "../../base/assert.ts";
import * as batch from "../../protocol/records/batch.ts";
import { buildControlBatch } from "../../protocol/records/builder.ts";
import { SegmentWriter } from "../compaction/compact.ts";
import { trackTransaction } from "../producer-state/missing-aborts.ts";
import { lastOffsetOf, maxTimestampOf } from "../segment/batch-facts.ts";
import type { Segment } from "../segment/segment.ts";
import type { LostMarker } from "./lost-markers.ts";
import { isHole, type Patch } from "./patch.ts";
import type { SegmentPass } from "./segment-pass.ts";

const WRITE_BYTES = 256 << 10;
/** Version 0, and coordinator epoch 0, which fences no coordinator. */
const MARKER_VALUE = new Uint8Array(6);

export interface SegmentPlan {
  readonly segment: Segment;
  /** One for each bad range. Without any, only the indexes were damaged, or an I/O error has passed. */
  readonly patches: readonly Patch[];
  readonly markers: readonly LostMarker[];
}

/** The output is sealed and fsynced when this resolves. */
export async function rewriteSegment(
  pass: SegmentPass,
  { segment, patches, markers }: SegmentPlan,
  output: Segment,
): Promise<void> {
  const inTransaction = (await pass.producersBefore(segment)).filter((each) => each.currentTxnFirstOffset >= 0);
  const open = new Map(inTransaction.map((each) => [each.producerId, each.currentTxnFirstOffset]));
  const writer = new SegmentWriter(output, WRITE_BYTES);
  const endOffset = pass.after(segment).baseOffset;
  const epochAt = (offset: number): number => pass.log.epochs.epochFor(offset) ?? batch.NO_LEADER_EPOCH;
  let next = segment.baseOffset;
  let timestamp = 0;
  const add = (bytes: Uint8Array): void => {
    assert(batch.baseOffset(bytes, 0) >= next, "the batches of a repaired segment ascend");
    next = lastOffsetOf(bytes, 0) + 1;
    assert(next <= endOffset, "a repaired segment ends before the next one");
    timestamp = Math.max(timestamp, maxTimestampOf(bytes, 0));
    writer.add(bytes);
    const aborted = trackTransaction(open, bytes, 0);
    if (aborted !== null) output.aborted.append(aborted);
  };
  await pass.patched(segment, patches, (piece) => {
    if (!isHole(piece)) return add(piece);
    const own = markers.filter(({ hole }) => hole === piece);
    for (const [n, { producerId, producerEpoch, outcome }] of own.entries()) {
      const baseOffset = piece.endOffset - own.length + n;
      const header = {
        baseOffset,
        partitionLeaderEpoch: epochAt(baseOffset),
        producerId,
        producerEpoch,
        isTransactional: true,
      };
      add(buildControlBatch(outcome === "committed" ? "COMMIT" : "ABORT", MARKER_VALUE, timestamp, header));
    }
    if (own.length === 0) add(piece.emptied ?? emptyBatch(piece.endOffset - 1, epochAt(piece.endOffset - 1)));
  });
  // Recovery takes a gap between segments for a lost tail, and no consumer passes a gap at the end of the log.
  if (next < (patches.at(-1)?.range.endOffset ?? 0)) add(emptyBatch(endOffset - 1, epochAt(endOffset - 1)));
  writer.flush();
  output.seal();
  await output.syncAll();
  pass.ensureCurrent(segment);
  output.setModified(segment.modifiedMs());
}

/** Compaction leaves such batches too, and a fetch skips them for the clients that cannot. */
export function emptyBatch(baseOffset: number, partitionLeaderEpoch: number, lastOffsetDelta = 0): Uint8Array {
  const bytes = new Uint8Array(batch.HEADER_SIZE);
  batch.writeHeader(bytes, 0, {
    baseOffset,
    lastOffsetDelta,
    sizeBytes: batch.HEADER_SIZE,
    partitionLeaderEpoch,
    compressionId: 0,
    timestampType: "CreateTime",
    isTransactional: false,
    isControl: false,
    baseTimestamp: batch.NO_TIMESTAMP,
    maxTimestamp: batch.NO_TIMESTAMP,
    producerId: batch.NO_PRODUCER_ID,
    producerEpoch: batch.NO_PRODUCER_EPOCH,
    baseSequence: batch.NO_SEQUENCE,
    count: 0,
  });
  return bytes;
}
