/** Compares the segments that the metadata lists with the objects in the store. */
import type { ObjectStore } from "../../../base/object-store.ts";
import type { MissingSegments } from "../partition/remote-tier.ts";
import type { RemoteLog } from "./remote-log.ts";
import { directoryOf, keyOf } from "./segment.ts";

/** Every upload has these objects, and a read needs them. */
const NEEDED = ["log", "index"] as const;

/** Null if the store has every segment of the log. It costs one listing. @throws StoreError */
export async function missingSegments(store: ObjectStore, remote: RemoteLog): Promise<MissingSegments | null> {
  const before = new Set(remote.segments);
  if (before.size === 0) return null;
  const keys = new Set(await store.list(directoryOf(remote.id)));
  // A segment that was uploaded or deleted during the listing may or may not be in it.
  const missing = remote.segments.filter(
    (segment) => before.has(segment) && NEEDED.some((kind) => !keys.has(keyOf(segment, kind))),
  );
  const [first, last] = [missing[0], missing.at(-1)];
  if (first === undefined || last === undefined) return null;
  const { topic, partition } = remote.id;
  return { topic, partition, segments: missing.length, firstOffset: first.startOffset, lastOffset: last.endOffset };
}
