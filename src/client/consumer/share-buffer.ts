/** The records that a share consumer has acquired, and that its application has not taken yet. No I/O. */
import type { ConsumerRecord } from "../requests/fetched-records.ts";
import type { ShareSession } from "./share-session.ts";

/** Records are overdue if the application has taken none for this long, as when all its handlers have long jobs. */
const STALL_MS = 1_000;
/** They are also overdue at this age, as when the jobs have become slower since the fetch. */
const AGE_MS_MAX = 5_000;

interface Acquisition {
  readonly session: ShareSession;
  readonly records: ConsumerRecord[];
  readonly acquiredMs: number;
}

export class ShareBuffer {
  #acquisitions: Acquisition[] = [];
  #lastTakenMs = -Infinity;

  add(session: ShareSession, records: ConsumerRecord[], nowMs: number): void {
    if (records.length > 0) this.#acquisitions.push({ session, records, acquiredMs: nowMs });
  }

  /**
   * The oldest records, or null. Skips those whose locks have ended while they waited: the broker delivers them again.
   */
  take(countMax: number, nowMs: number): Pick<Acquisition, "session" | "records"> | null {
    for (let first = this.#acquisitions[0]; first !== undefined; first = this.#acquisitions[0]) {
      const { session } = first;
      const records: ConsumerRecord[] = [];
      if (first.records.length <= countMax) this.#acquisitions.shift();
      for (const record of first.records.splice(0, countMax)) {
        if (session.locks.holds(record, nowMs)) records.push(record);
        else session.locks.forget(record);
      }
      if (records.length === 0) continue;
      this.#lastTakenMs = nowMs;
      return { session, records };
    }
    return null;
  }

  /** Removes the session's records that another member should get. At the time Infinity, that is all of them. */
  takeOverdue(session: ShareSession, nowMs: number): ConsumerRecord[] {
    const isOverdue = (each: Acquisition): boolean =>
      each.session === session &&
      (nowMs - Math.max(each.acquiredMs, this.#lastTakenMs) >= STALL_MS || nowMs - each.acquiredMs >= AGE_MS_MAX);
    const overdue = this.#acquisitions.filter(isOverdue);
    this.#acquisitions = this.#acquisitions.filter((each) => !isOverdue(each));
    return overdue.flatMap(({ records }) => records);
  }
}
