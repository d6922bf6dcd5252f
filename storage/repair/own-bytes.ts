/** Before an operator drops a bad range, takes from its own bytes what their CRCs still confirm. */
import * as batch from "../../protocol/records/batch.ts";
import { emptyBatch } from "../compaction/compact-batch.ts";
import type { LeaderEpochs } from "../log/leader-epochs.ts";
import { probableBatch, withHeader } from "../segment/batch-correction.ts";
import { isHole, type Patch, splitBatches } from "./patch.ts";

/** A batch is not lost if only the fields outside its CRC are wrong, or if it is a marker with one wrong bit. */
export function withOwnBytes(patch: Patch, epochs: LeaderEpochs): Patch {
  const { range, damaged } = patch;
  const restored = (pieces: Uint8Array[]): Patch => ({
    ...patch,
    pieces,
    takenFrom: ["its own bytes"],
    silent: [],
    isExact: true,
    mayRevive: false,
  });
  const batches = withEpochs(patch, epochs);
  if (batches !== null) return restored(batches);
  const epoch = epochs.epochFor(range.endOffset - 1) ?? batch.NO_LEADER_EPOCH;
  const bytes = probableBatch(range, damaged, epoch);
  if (bytes === null) return patch;
  const isUnchanged = batch.isValid(withHeader(damaged, range.firstOffset, epoch) ?? damaged, 0);
  if (isUnchanged || batch.isControl(bytes, 0)) return restored([bytes]);
  const emptied = batch.isTransactional(bytes, 0) || patch.pieces.length > 1 ? {} : { emptied: emptyBatch(bytes, 0) };
  const pieces = patch.pieces.map((piece) => (isHole(piece) ? { ...piece, ...emptied } : piece));
  return { ...patch, pieces, range: { ...range, mayHoldMarker: false } };
}

/** A wrong bit in the leader epoch checkpoint makes a bad range of many valid batches. Null if this is not one. */
function withEpochs({ range, damaged }: Patch, epochs: LeaderEpochs): Uint8Array[] | null {
  const batches = splitBatches(new Uint8Array(damaged)) ?? [];
  let next = range.firstOffset;
  for (const each of batches) {
    const epoch = epochs.epochFor(batch.baseOffset(each, 0));
    if (batch.magic(each, 0) < 2 || batch.baseOffset(each, 0) < next) return null;
    if (epoch === null || epoch === batch.partitionLeaderEpoch(each, 0)) return null;
    batch.setPartitionLeaderEpoch(each, 0, epoch);
    next = batch.lastOffset(each, 0) + 1;
  }
  return next <= range.endOffset && batches.reduce((sum, { length }) => sum + length, 0) === damaged.length
    ? batches
    : null;
}
