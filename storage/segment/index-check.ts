/** The quick sanity check of a segment's indexes at startup. It reads no batch of a sealed segment. */

import { DiskError } from "../../base/ports.ts";
import { ignoreUnreadable } from "../files/unreadable.ts";
import type { Segment } from "./segment.ts";

/** Why the indexes must be rebuilt, or null if they are plausible. `nextBase` is null for the last segment. */
export function indexFault(segment: Segment, nextBase: number | null): string | null {
  try {
    return implausibleEntry(segment, nextBase);
  } catch (error) {
    ignoreUnreadable(error);
    return (error as DiskError).message;
  }
}

function implausibleEntry(segment: Segment, nextBase: number | null): string | null {
  const { offsets, times, aborted, baseOffset, sizeBytes } = segment;
  const position = offsets.entries.count === 0 ? 0 : offsets.last.position;
  if (position > 0 && position >= sizeBytes) return "the offset index points past the end of the segment";
  const faults = [offsets.fault(), times.fault(), aborted.fault(baseOffset)];
  return faults.find((fault) => fault !== null) ?? lastEntryFault(segment, nextBase);
}

/**
 * An entry beyond the last batch would block every later entry. A power loss leaves one if it keeps the truncation of a
 * segment, but not that of its index.
 */
function lastEntryFault(segment: Segment, nextBase: number | null): string | null {
  const { offsets, times, aborted } = segment;
  let end: number;
  try {
    end = nextBase ?? segment.readNextOffset();
  } catch (error) {
    if (error instanceof DiskError) throw error;
    return "the offset index does not lead to the last batch";
  }
  const lastOffsets = {
    "offset index": offsets.entries.count === 0 ? null : offsets.last.offset,
    "time index": times.entries.count === 0 ? null : times.last.offset,
    "transaction index": aborted.lastMarkerOffset,
  };
  for (const [index, offset] of Object.entries(lastOffsets))
    if (offset !== null && offset >= end) return `the ${index} has offset ${offset}, but the segment ends at ${end}`;
  return null;
}
