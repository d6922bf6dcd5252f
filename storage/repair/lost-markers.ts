/**
 * Finds the transactions whose markers were in the holes of a segment. Without a new marker, such a transaction would
 * stay open for ever, or share the outcome of its producer's next one.
 *
 * A log that had read the batches before they were damaged knows the outcomes from its transaction index and its next
 * producer snapshot. A salvaged log does not. It aborts what may have ended there, so that no aborted record appears.
 */
import * as batch from "../../protocol/records/batch.ts";
import { openBefore } from "../producer-state/aborted-check.ts";
import { isAbort } from "../producer-state/missing-aborts.ts";
import type { AbortedTransaction } from "../segment/log-read.ts";
import type { Segment } from "../segment/segment.ts";
import { type Hole, isHole, type Patch } from "./patch.ts";
import type { SegmentPass } from "./segment-pass.ts";

export interface LostMarker {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Of the transaction. */
  readonly firstOffset: number;
  readonly outcome: "committed" | "aborted" | "unknown";
  /** Where the new marker goes; null if the holes have too few offsets for it. */
  readonly hole: Hole | null;
}

interface OpenTransaction {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly lastSequence: number;
  /** Those after its last batch. */
  readonly holes: Hole[];
}

/** A transaction that was open at a hole, and the next batch of its producer in the segment. */
interface Interrupted extends OpenTransaction {
  readonly next: {
    readonly offset: number;
    readonly kind: "data" | "commit" | "abort";
    readonly producerEpoch: number;
    readonly sequence: number;
  } | null;
}

export async function findLostMarkers(
  pass: SegmentPass,
  segment: Segment,
  patches: readonly Patch[],
): Promise<LostMarker[]> {
  if (!patches.some(({ range, pieces }) => range.mayHoldMarker && pieces.some(isHole))) return [];
  const interrupted = await findInterrupted(pass, segment, patches);
  const isSalvaged = segment.baseOffset >= (pass.log.damage.mark?.salvagedFrom ?? Infinity);
  const openAtEnd = isSalvaged ? null : openBefore(pass.after(segment));
  const aborted = segment.aborted.all();
  if (openAtEnd === null) interrupted.sort((a, b) => doubtOf(a) - doubtOf(b));
  const markers: LostMarker[] = [];
  const hasRoom = (hole: Hole): boolean => markers.filter((each) => each.hole === hole).length < sizeOf(hole);
  for (const each of interrupted) {
    const outcome = openAtEnd === null ? unknownOutcome(each) : knownOutcome(each, aborted, openAtEnd);
    const { producerId, producerEpoch, firstOffset, holes } = each;
    if (outcome !== null)
      markers.push({ producerId, producerEpoch, firstOffset, outcome, hole: holes.find(hasRoom) ?? null });
  }
  return markers;
}

async function findInterrupted(pass: SegmentPass, segment: Segment, patches: readonly Patch[]): Promise<Interrupted[]> {
  const open = new Map<number, OpenTransaction>();
  for (const { producerId, producerEpoch, lastSequence, currentTxnFirstOffset } of await pass.producersBefore(
    segment,
  )) {
    const offsets = { firstOffset: currentTxnFirstOffset, lastOffset: segment.baseOffset - 1 };
    if (currentTxnFirstOffset >= 0)
      open.set(producerId, { producerId, producerEpoch, lastSequence, ...offsets, holes: [] });
  }
  const found: Interrupted[] = [];
  await pass.patched(segment, patches, (piece, patch) => {
    if (isHole(piece)) {
      if (patch?.range.mayHoldMarker) for (const { holes } of open.values()) holes.push(piece);
      return;
    }
    if (batch.magic(piece, 0) < 2 || !batch.isTransactional(piece, 0)) return;
    const producerId = batch.producerId(piece, 0);
    const producerEpoch = batch.producerEpoch(piece, 0);
    const offset = batch.baseOffset(piece, 0);
    const kind = !batch.isControl(piece, 0) ? "data" : isAbort(piece, 0) ? "abort" : "commit";
    const before = open.get(producerId);
    if (before !== undefined && before.holes.length > 0) {
      found.push({ ...before, next: { offset, kind, producerEpoch, sequence: batch.baseSequence(piece, 0) } });
    }
    const last = { lastOffset: batch.lastOffset(piece, 0), lastSequence: batch.lastSequence(piece, 0) };
    if (kind !== "data") open.delete(producerId);
    else
      open.set(producerId, {
        producerId,
        producerEpoch,
        firstOffset: before?.firstOffset ?? offset,
        ...last,
        holes: [],
      });
  });
  for (const each of open.values()) if (each.holes.length > 0) found.push({ ...each, next: null });
  return found;
}

/** Null if the transaction needs no marker: it went on after the holes, or it and the next one were both committed. */
function knownOutcome(
  { producerId, lastOffset, next }: Interrupted,
  aborted: readonly AbortedTransaction[],
  openAtEnd: ReadonlyMap<number, number>,
): "committed" | "aborted" | null {
  const isStillOpen = (offset: number): boolean => (openAtEnd.get(producerId) ?? Infinity) <= offset;
  const abortAt = (offset: number): AbortedTransaction | undefined =>
    aborted.find((each) => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset);
  if (isStillOpen(lastOffset)) return null;
  const abort = abortAt(lastOffset);
  if (abort !== undefined) return abort.lastOffset < (next?.offset ?? Infinity) ? "aborted" : null;
  if (next === null || next.kind === "abort") return "committed";
  return isStillOpen(next.offset) || abortAt(next.offset) !== undefined ? "committed" : null;
}

/** Null if the producer's sequence numbers show that the holes had only its own records. */
function unknownOutcome({ producerEpoch, lastSequence, holes, next }: Interrupted): "unknown" | null {
  const lost = holes.reduce((sum, hole) => sum + sizeOf(hole), 0);
  const isSameEpoch = next?.kind === "data" && next.producerEpoch === producerEpoch;
  return isSameEpoch && next.sequence === batch.incrementSequence(lastSequence, lost + 1) ? null : "unknown";
}

/** The transactions that have most likely ended get the offsets of a hole first. */
function doubtOf({ next, producerEpoch }: Interrupted): number {
  if (next === null) return 1;
  if (next.kind !== "data") return 3;
  return next.producerEpoch === producerEpoch ? 2 : 0;
}

const sizeOf = ({ firstOffset, endOffset }: Hole): number => endOffset - firstOffset;
