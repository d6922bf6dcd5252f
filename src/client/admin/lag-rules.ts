/**
 * What a lag is, for `odradek lag`, the HTTP API and the console. As in kafka-consumer-groups, a partition in which the
 * group has no offset has no lag and is in no total: its consumer may have started at the end, and read all since.
 */

export interface GroupPosition {
  readonly offset: number;
  /** A share group acknowledges records out of order, so its coordinator knows the lag. */
  readonly lag?: number | null;
}

/** Null while the partition's end is unknown, and for an offset beyond it, as after a truncation. */
export function lagAt({ offset, lag }: GroupPosition, endOffset: number | null): number | null {
  if (endOffset === null) return null;
  return lag ?? (offset > endOffset ? null : endOffset - offset);
}

/** Of the partitions that have an offset. Null if there is none, or if the lag of one is unknown. */
export function lagSum(partitions: readonly { readonly lag: number | null }[]): number | null {
  if (partitions.length === 0) return null;
  return partitions.reduce<number | null>((sum, { lag }) => (sum === null || lag === null ? null : sum + lag), 0);
}

export interface LagInLog {
  readonly lag: number | null;
  readonly startOffset?: number | null;
  readonly endOffset?: number | null;
}

/** By the lag, because a share group's start offset stays before records that it has finished. */
export const countsDeletedRecords = ({ lag, startOffset, endOffset }: LagInLog): boolean =>
  (lag ?? 0) > (endOffset ?? Infinity) - (startOffset ?? 0);
