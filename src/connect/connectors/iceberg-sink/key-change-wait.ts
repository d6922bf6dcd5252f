/**
 * The wait of a key change's insertion for the deletion of the old key, which is in another partition.
 *
 * At first the task keeps the insertion, and the records behind it, in memory. When the wait is overdue, the task
 * searches the unread records of the other partitions for the deletion. If it is there, the insertion is valid, however
 * long that partition takes, so its own partition pauses. If not, the insertion is rejected: two insertions without a
 * deletion, each in another partition, would wait for each other for ever.
 */
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import type { RecordPosition, SinkRecord } from "../../api/records.ts";
import type { EndOffsets } from "./table/key-log-files.ts";

/** A wait is overdue when so many records are behind it, or after two commit intervals and a minute. */
export const HELD_RECORDS_MAX = 50_000;
export const HELD_MS_MIN = 60_000;
/** One attempt searches at most so many offsets, because the task's other partitions wait meanwhile. */
export const SEARCHED_OFFSETS_MAX = 100_000;
const OFFSETS_PER_READ = 1_000;

export class KeyChangeWait {
  /** Of the insertion. */
  readonly origin: RecordPosition;
  /** Where the topic's partitions ended when the wait began. */
  readonly ends: EndOffsets;
  /** Its deletion has then had the whole time to reach the topic. */
  readonly hasWaitedBehindAnother: boolean;
  readonly #sinceMs = performance.now();
  #isTimeUp = false;
  #isOverdue = false;
  /** By partition: a range of offsets that does not have the deletion. `to` is exclusive. */
  readonly #searched = new Map<number, { readonly from: number; to: number }>();
  /** By partition: where it ended when the search began. A search could never catch up with a busy partition. */
  readonly #searchEnds = new Map<number, number>();
  /** The insertions below this offset were in the partition during a wait whose time has run out in vain. */
  #waitedBelow: number;

  /** `previous` is the partition's last wait. */
  constructor(origin: RecordPosition, ends: EndOffsets, previous?: KeyChangeWait | null) {
    this.origin = origin;
    this.ends = ends;
    this.#waitedBelow = previous ? previous.#waitedBelow : 0;
    this.hasWaitedBehindAnother = origin.offset < this.#waitedBelow;
  }

  /** Once it is true it stays so, although a paused partition holds no records. */
  checkOverdue(heldCount: number, commitIntervalMs: number): boolean {
    this.#isTimeUp = performance.now() - this.#sinceMs > HELD_MS_MIN + 2 * commitIntervalMs;
    this.#isOverdue ||= heldCount > HELD_RECORDS_MAX || this.#isTimeUp;
    return this.#isOverdue;
  }

  /**
   * False only if all unread records of the other partitions have been searched, and none is the deletion. The next
   * call continues the search. `offsetOf` gives the first offset of a partition that the table has not got.
   * @throws RetriableError
   */
  async mayDeletionCome(
    context: Pick<SinkTaskContext, "offsetRanges" | "recordsAt">,
    offsetOf: (partition: string) => number,
    isDeletion: (record: SinkRecord) => boolean,
  ): Promise<boolean> {
    const { topic } = this.origin;
    let budget = SEARCHED_OFFSETS_MAX;
    const ranges = await context.offsetRanges(topic);
    for (const [partition, range] of ranges.entries())
      if (range !== null) this.#searchEnds.getOrInsert(partition, range.end);
    for (const [partition, range] of ranges.entries()) {
      if (partition === this.origin.partition) continue;
      if (range === null || context.recordsAt === undefined) return true;
      const from = Math.max(range.start, offsetOf(partitionName({ topic, partition })));
      const earlier = this.#searched.get(partition);
      const searched = earlier && earlier.from <= from && from <= earlier.to ? earlier : { from, to: from };
      this.#searched.set(partition, searched);
      const end = this.#searchEnds.get(partition) as number;
      while (searched.to < end) {
        if (budget <= 0) return true;
        const length = Math.min(OFFSETS_PER_READ, end - searched.to);
        const offsets = Array.from({ length }, (_, at) => searched.to + at);
        const deletion = (await context.recordsAt({ topic, partition }, offsets)).find(isDeletion);
        searched.to = deletion?.origin.offset ?? searched.to + length;
        if (deletion !== undefined) return true;
        budget -= length;
      }
    }
    if (this.#isTimeUp) this.#waitedBelow = this.ends[topic]?.[this.origin.partition] ?? 0;
    return false;
  }
}
