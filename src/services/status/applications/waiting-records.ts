/** On a leader: since when the first record at a group's offset has waited. Markers and aborted records are no lag. */
import { BoundedMap } from "../../../../base/bounded-map.ts";
import type { Clock } from "../../../../base/ports.ts";
import { dueMsOf } from "../../../client/api/consumer/retry-headers.ts";
import type { LedLog } from "./led-log.ts";

const REMEMBERED_MAX = 50_000;
const FETCH_BYTES = 16 << 10;
/** For one position in one check. The next check goes on from there. */
const FETCHES_MAX = 16;
/** Those of our client, and of Spring Kafka. A consumer leaves a record there until the time in its header. */
const RETRY_TOPIC_NAME = /retry/i;

interface RecordSearch {
  nextOffset: number;
  sinceMs: number | null;
  /** The last check at which no record waited. */
  emptyMs: number;
}

export class WaitingRecords {
  readonly #clock: Pick<Clock, "nowMs">;
  /** So that a group which stands still costs no further reads. */
  readonly #searches = new BoundedMap<string, RecordSearch>(REMEMBERED_MAX);

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** Null if no record waits. In the future for a record of a retry topic that is not due. */
  async since(log: LedLog, offset: number): Promise<number | null> {
    const key = `${log.topicId} ${log.partition} ${offset}`;
    const search = this.#searches.get(key) ?? { nextOffset: offset, sinceMs: null, emptyMs: 0 };
    this.#searches.set(key, search);
    // A record that retention has deleted no longer waits.
    if (search.nextOffset <= log.startOffset) Object.assign(search, { nextOffset: log.startOffset, sinceMs: null });
    for (let n = 0; n < FETCHES_MAX && search.sinceMs === null && search.nextOffset < log.stableOffset; n++) {
      const fetched = await log.fetch(search.nextOffset, FETCH_BYTES);
      const [record] = fetched.read(Infinity); // one batch
      search.nextOffset = fetched.nextOffset;
      if (record === undefined) continue;
      // The producer chooses the timestamp. It may be missing, in the future, or the time of an event long ago.
      const isLast = fetched.nextOffset >= log.stableOffset - 1; // a marker may follow
      const arrivedMs = Math.max(
        record.timestamp < 0 ? Infinity : record.timestamp,
        search.emptyMs,
        isLast ? log.appendedMs() : 0,
      );
      const dueMs = RETRY_TOPIC_NAME.test(log.topic) ? dueMsOf(record) : null;
      search.sinceMs = Math.max(Math.min(this.#clock.nowMs(), arrivedMs), dueMs ?? -Infinity);
    }
    if (search.sinceMs === null && search.nextOffset >= log.stableOffset) search.emptyMs = this.#clock.nowMs();
    return search.sinceMs;
  }
}
