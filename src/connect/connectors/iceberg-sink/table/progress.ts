/** How far each connector has written a table, and which task may go on. It is a part of the table's state. */
import type { Properties } from "../format/metadata.ts";

export interface PartitionProgress {
  /** The first offset that is not in the table. Null before the first commit. */
  readonly offset: number | null;
  /** A random id, which a task takes when it is assigned partitions. */
  readonly owner: string;
  /** Of the topic that the offset is in. Absent if the broker has no topic ids. */
  readonly topicId?: string;
  /** Where the table began to take the partition's records. Version 0.4 did not record it. */
  readonly first?: number;
  /** The table had the records up to this offset, and a rollback has taken those from `offset` on. */
  readonly lostUntil?: number;
  /**
   * The table has records that a restore has not brought back, and was then built from the snapshot with this id, or 0.
   * It stays until the partition's next commit, so that the next task finds a gap that was not stored yet.
   */
  readonly aheadAtReading?: number;
}

/** By the name of the topic's partition, such as `orders-0`. */
export type Progress = Readonly<Record<string, PartitionProgress>>;

export const progressNameOf = (connector: string): string => `odradek.offsets.${connector}`;
export const topicsNameOf = (connector: string): string => `odradek.topics.${connector}`;

export function progressIn(state: Properties, connector: string): Progress {
  return JSON.parse(state[progressNameOf(connector)] ?? "{}");
}

/** The topics whose records have written rows: see `TableOptions.recordsTopics`. Version 0.4 did not record them. */
export function writingTopicsIn(state: Properties, connector: string): string[] {
  return JSON.parse(state[topicsNameOf(connector)] ?? "[]");
}

export const topicOfPartition = (name: string): string => name.slice(0, name.lastIndexOf("-"));

/**
 * The progress of a table that was rolled back from `latest` to `restored`. The claims stay, and each partition that has
 * lost records says so until they are written again. Null if it is not known where such a partition began.
 */
export function rolledBack(latest: Progress, restored: Progress, beginsAtZero: boolean): Progress | null {
  const progress: Record<string, PartitionProgress> = { ...restored };
  for (const [name, { lostUntil = 0, ...entry }] of Object.entries(latest)) {
    const had = Math.max(entry.offset ?? 0, lostUntil, restored[name]?.lostUntil ?? 0);
    const offset = restored[name]?.offset ?? entry.first ?? (had > 0 && beginsAtZero ? 0 : null);
    if (offset === null && had > 0) return null;
    progress[name] = { ...entry, offset, ...(had > (offset ?? 0) && { lostUntil: had }) };
  }
  return progress;
}
