/**
 * Recovers a segment around its bad ranges (ADR 80). Their bytes stay in the file, where a read fails on them as it
 * does in a running log. The producer state and the transaction indexes are built from the other batches.
 */

import type { Disk } from "../../base/ports.ts";
import type { Steps } from "../../base/slices.ts";
import { NO_LEADER_EPOCH } from "../../protocol/records/batch.ts";
import { readText, replaceFile } from "../files/checkpoint.ts";
import { SALVAGE_MARK_FILE } from "../files/own-files.ts";
import type { ProducerState } from "../producer-state/producer-state.ts";
import { PROBABLE_BYTES_MAX, probableBatch } from "../segment/batch-correction.ts";
import { lastOffsetOf, maxTimestampOf } from "../segment/batch-facts.ts";
import { PageReader } from "../segment/page-reader.ts";
import type { Segment } from "../segment/segment.ts";
import { type BadRange, Survey } from "../segment/survey.ts";

/** The content of `odradek.salvaged`, which exists while the state that is derived from the batches may be wrong. */
export interface SalvageMark {
  /** The producer snapshots above this offset, and the transaction indexes from it on, must be rebuilt. */
  readonly staleFrom: number;
  /** The first offset of a transaction whose outcome is unknown until then; Infinity if there is none. */
  readonly undecidedFrom: number;
  /** From this offset on, recovery has built them around bad ranges. Infinity if only a patch has outdated them. */
  readonly salvagedFrom: number;
}

/** Release 0.8 left the file empty, and derived nothing. */
export function readSalvageMark(disk: Disk, directory: string): SalvageMark {
  const text = readText(disk, `${directory}/${SALVAGE_MARK_FILE}`) ?? "";
  const [, stale = 0, undecided = 0, salvaged = 0] = /^(\d+) (\d+|Infinity) (\d+|Infinity)\n$/.exec(text) ?? [];
  return { staleFrom: Number(stale), undecidedFrom: Number(undecided), salvagedFrom: Number(salvaged) };
}

/** Stores and returns a mark that covers both. */
export async function widenSalvageMark(
  { disk, path }: { readonly disk: Disk; readonly path: string },
  stored: SalvageMark | null,
  added: SalvageMark,
): Promise<SalvageMark> {
  const staleFrom = Math.min(stored?.staleFrom ?? Infinity, added.staleFrom);
  const undecidedFrom = Math.min(stored?.undecidedFrom ?? Infinity, added.undecidedFrom);
  const salvagedFrom = Math.min(stored?.salvagedFrom ?? Infinity, added.salvagedFrom);
  await replaceFile(disk, `${path}/${SALVAGE_MARK_FILE}`, `${staleFrom} ${undecidedFrom} ${salvagedFrom}\n`);
  return { staleFrom, undecidedFrom, salvagedFrom };
}

export interface SegmentSalvage {
  readonly segment: Segment;
  /** As of the segment's base offset. */
  readonly producers: ProducerState;
  /** Invalid bytes below this offset are corruption. From it on they are a torn write. */
  readonly fsyncedOffset: number;
  /** Infinity for the last segment. */
  readonly endOffset: number;
  readonly indexIntervalBytes: number;
  /** The log end offset, if the last bytes of the log are bad. @throws if it is unknown */
  endOfBadTail(range: BadRange): number;
  onBatch(bytes: Uint8Array): void;
}

/** Rebuilds the indexes, notes the bad ranges in the segment, and leaves a torn write out of its `sizeBytes`. */
export function* salvageSegment(salvage: SegmentSalvage): Steps<{ end: number; undecidedFrom: number }> {
  const { segment, producers, fsyncedOffset, endOffset, indexIntervalBytes } = salvage;
  const { file, baseOffset } = segment;
  const reader = new PageReader(file.disk, file.get(), segment.sizeBytes);
  const ranges: BadRange[] = [];
  let [end, endPosition, undecidedFrom] = [baseOffset, 0, Infinity];
  const replay = (bytes: Uint8Array | null): void => {
    const ended = bytes && producers.replay(bytes, 0);
    if (ended?.aborted) segment.aborted.append(ended);
  };
  segment.resetIndexes();
  for (const step of new Survey(reader, { baseOffset, endOffset, fsyncedOffset }).steps()) {
    if (step.found === "batch") {
      const { bytes, position } = step;
      [end, endPosition] = [lastOffsetOf(bytes, 0) + 1, position + bytes.length];
      segment.note(end - 1, maxTimestampOf(bytes, 0), position, indexIntervalBytes);
      segment.countBytes(bytes.length);
      salvage.onBatch(bytes);
      replay(bytes);
    } else if (step.found === "range") {
      const { range } = step;
      [end, endPosition] = [
        range.endOffset < Infinity ? range.endOffset : salvage.endOfBadTail(range),
        range.toPosition,
      ];
      ranges.push({ ...range, endOffset: end });
      segment.countBytes(indexIntervalBytes + 1); // after a restart, only an index entry leads past a corrupt header
      producers.highWatermarkMoved(end); // only the open transactions remain unstable
      if (range.mayHoldMarker) undecidedFrom = Math.min(undecidedFrom, producers.firstUnstableOffset ?? Infinity);
      // If this was a producer's last batch, its next one would otherwise be out of order.
      const damaged = reader.bytesAt(step.position, Math.min(PROBABLE_BYTES_MAX + 1, endPosition - step.position));
      replay(damaged && probableBatch({ ...range, endOffset: end }, damaged, NO_LEADER_EPOCH));
    }
    producers.advanceTo(end);
    yield;
  }
  segment.sizeBytes = endPosition;
  segment.noteBadRanges(ranges);
  return { end, undecidedFrom };
}
