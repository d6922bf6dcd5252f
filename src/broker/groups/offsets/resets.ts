/** The offsets that groups had before their last reset. They are bounded, and kept in memory only. */
import { BoundedMap } from "../../../../base/bounded-map.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";

export interface ReplacedOffset extends TopicPartition {
  readonly topicId: string;
  readonly previous: number;
  readonly offset: number;
}

export interface RecordedReset {
  readonly offsets: readonly ReplacedOffset[];
}

const RESETS_MAX = 1_000;
const COMMITTERS_MAX = 20_000;
const SERIES_LENGTH = 10;
const SERIES_GAP_MS = 120_000;

export class OffsetResets {
  readonly last: BoundedMap<string, RecordedReset> = new BoundedMap(RESETS_MAX);
  readonly #series = new BoundedMap<string, { client: string; count: number; lastMs: number }>(COMMITTERS_MAX);

  /**
   * Counts a commit from outside the group. A consumer that assigns its own partitions sends the same request as a
   * reset. Only its repetition tells them apart.
   */
  mayBeReset(groupId: string, client: string, nowMs: number): boolean {
    const before = this.#series.get(groupId);
    const continues = before?.client === client && nowMs - before.lastMs < SERIES_GAP_MS;
    const count = continues ? before.count + 1 : 1;
    this.#series.set(groupId, { client, count, lastMs: nowMs });
    if (count > SERIES_LENGTH) this.last.delete(groupId);
    return count <= SERIES_LENGTH;
  }
}
