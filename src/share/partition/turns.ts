/**
 * The fetches that wait for records of one share partition. What one of them gets the others do not get, so they are
 * woken in turn: first who has waited longest, and the next once that one has taken what it wanted. Otherwise each
 * append would wake all members of a group, and all but one for nothing.
 */
import { FetchWaiters, type ParkedPart } from "../../partition/waiters.ts";

export class Turns extends FetchWaiters {
  /** What there was when somebody was woken last: counted once for all that wait. */
  availableBytes = 0;
  private readonly log: FetchWaiters;
  private readonly count: () => number;
  /** Stands for all of them where the log tells what it gets. */
  private readonly inLog: ParkedPart;

  constructor(log: FetchWaiters, count: () => number) {
    super();
    this.log = log;
    this.count = count;
    const fetch = { progress: () => this.progressed(), complete: () => this.wakeAll() };
    this.inLog = { fetch, set: log, countedBytes: 0, maxBytes: 0, available: count, onProgress: null };
  }

  override add(part: ParkedPart): void {
    if (this.isEmpty) this.log.add(this.inLog);
    super.add(part);
  }

  override remove(part: ParkedPart): void {
    super.remove(part);
    if (this.isEmpty) this.log.remove(this.inLog);
  }

  /** Whoever is woken calls this again, whatever it took, or whether it waits again. */
  override progressed(): void {
    if (this.isEmpty) return;
    this.availableBytes = this.count();
    if (this.availableBytes === 0) return;
    for (const part of this.parts) {
      part.fetch.progress(part);
      if (!this.parts.has(part)) return;
    }
  }
}
