/** What a reset of offsets does, in records that exist. */
import type { OffsetReset } from "../../src/services/http/api-types.ts";
import { count, plural, sum } from "./format.ts";

type Planned = OffsetReset["offsets"][number];

const previousInLog = ({ previous, offset, startOffset, lag }: Planned): number =>
  Math.min(Math.max(previous ?? offset, startOffset), offset + lag);

export function effectOf({ offsets }: OffsetReset, isShare = false): string {
  // Its start offset does not say which of the later records it has finished. A reset forgets them all.
  if (isShare) return `${plural(sum(offsets.map(({ lag }) => lag)), "record")} to deliver, also if finished before`;
  const moves = offsets.map((each) => each.offset - previousInLog(each));
  const repeated = sum(moves.map((move) => Math.max(0, -move)));
  const unstarted = offsets.filter(({ previous }) => previous === null).length;
  const outside = offsets.filter((each) => each.previous !== null && each.previous !== previousInLog(each)).length;
  return [
    `${plural(repeated, "record")} read again, ${count(sum(moves) + repeated)} skipped`,
    unstarted === 0 ? "" : `, not counting ${plural(unstarted, "partition")} without an offset`,
    outside === 0 ? "" : `. The old offset is outside the log in ${plural(outside, "partition")}`,
  ].join("");
}
