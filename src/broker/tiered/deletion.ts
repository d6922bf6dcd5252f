/** Deletes remote segments. The deletion is recorded first, so that it is resumed after a failure. */
import { authorOf, type TierContext } from "./context.ts";
import { updateRecord } from "./metadata/records.ts";
import {
  directoryOf,
  indexKinds,
  keyOf,
  type PartitionId,
  type RemoteSegment,
  segmentIdIn,
  states,
} from "./segment.ts";

const SEGMENTS_PER_WRITE = 100;

/** The segments must be of one partition. `isWanted` is checked before each group of them. Returns how many were deleted. */
export async function deleteSegments(
  context: TierContext,
  segments: readonly RemoteSegment[],
  isWanted: () => boolean = () => true,
): Promise<number> {
  const record = async (some: readonly RemoteSegment[], state: number): Promise<void> => {
    const records = some
      .filter((each) => each.state < state)
      .map((each) => updateRecord(each, state, authorOf(context)));
    if (records.length > 0) await context.metadata.write((some[0] as RemoteSegment).owner, records);
  };
  // Oldest first: after a failure, the remaining segments have no gap.
  const sorted = segments.toSorted((a, b) => a.endOffset - b.endOffset);
  for (let at = 0; at < sorted.length; at += SEGMENTS_PER_WRITE) {
    if (!isWanted() || !context.mayDelete()) return at;
    const some = sorted.slice(at, at + SEGMENTS_PER_WRITE);
    await record(some, states.deleteStarted);
    for (const segment of some) await deleteObjects(context, segment);
    await record(some, states.deleteFinished);
  }
  return sorted.length;
}

export async function deleteObjects({ store }: TierContext, segment: RemoteSegment): Promise<void> {
  await Promise.all((["log", ...indexKinds] as const).map((kind) => store.delete(keyOf(segment, kind))));
}

/**
 * Deletes the objects that a deposed leader wrote after its upload had been deleted. An object that the metadata does
 * not mention is never deleted.
 */
export async function deleteLeftovers(
  { store }: TierContext,
  id: PartitionId,
  abandoned: ReadonlySet<string>,
): Promise<void> {
  for (const key of await store.list(directoryOf(id))) {
    if (abandoned.has(segmentIdIn(key) ?? "")) await store.delete(key);
  }
}
