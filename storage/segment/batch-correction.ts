/** Restores a single batch from its own damaged bytes, where its CRC confirms the result. */

import * as batch from "../../protocol/records/batch.ts";
import type { BadRange } from "./survey.ts";

const CRC_32C_REVERSED = 0x82f63b78;
const CRC_FROM = 21;
/** The search for the wrong bit takes some milliseconds for each megabyte. */
export const PROBABLE_BYTES_MAX: number = 2 << 20;

/** A copy with the fields that no CRC covers rewritten; null if the bytes are too few for a batch. */
export function withHeader(damaged: Uint8Array, baseOffset: number, leaderEpoch: number): Uint8Array | null {
  if (damaged.length < batch.HEADER_SIZE) return null;
  const bytes = new Uint8Array(damaged);
  batch.setBaseOffset(bytes, 0, baseOffset);
  batch.putInt32(bytes, 8, bytes.length - batch.LOG_OVERHEAD);
  batch.setPartitionLeaderEpoch(bytes, 0, leaderEpoch);
  bytes[batch.HEADER_UP_TO_MAGIC - 1] = 2;
  return bytes;
}

/**
 * Flips back the one bit that makes the CRC right, and returns whether the batch is valid then. CRC-32C never takes two
 * wrong bits for one. Random damage of n bits' length is taken for one with a probability of n / 2^32.
 */
export function correctOneBit(bytes: Uint8Array): boolean {
  const difference = (batch.crc(bytes, 0) ^ batch.computeCrc(bytes, 0)) >>> 0;
  if ((difference & (difference - 1)) === 0) {
    batch.writeCrc(bytes, 0); // at most one bit of the stored CRC is wrong
    return true;
  }
  // A CRC is linear: `effect` is what a flip of this bit changes in it, whatever the other bits are.
  let effect = 1;
  for (let bit = bytes.length * 8 - 1; bit >= CRC_FROM * 8; bit--) {
    effect = ((effect >>> 1) ^ (effect & 1 ? CRC_32C_REVERSED : 0)) >>> 0;
    if (effect !== difference) continue;
    bytes[bit >> 3] = (bytes[bit >> 3] as number) ^ (1 << (bit & 7));
    return batch.isValid(bytes, 0);
  }
  return false;
}

/**
 * The one batch that the range probably had, if one wrong bit explains the damage. For a large batch that is too
 * uncertain to serve its records. Its header is all but certain, because it is small, and has the offsets of the range.
 */
export function probableBatch(
  { firstOffset, endOffset }: BadRange,
  damaged: Uint8Array,
  leaderEpoch: number,
): Uint8Array | null {
  const bytes = damaged.length > PROBABLE_BYTES_MAX ? null : withHeader(damaged, firstOffset, leaderEpoch);
  return bytes !== null && correctOneBit(bytes) && batch.lastOffset(bytes, 0) + 1 === endOffset ? bytes : null;
}
