/**
 * The in-flight state of one share partition (KIP-932): which records are available, acquired (by whom and until when)
 * or finished. It does no I/O. Each call is given the time and the settings, `wakeAtMs` says when a lock expires, and
 * a transition is returned as a Change that takes effect once it is persisted.
 *
 *     available --acquire--> acquired --accept--> acknowledged
 *         ^                     |  |
 *         '---release, lock ends'  '--reject, or too many deliveries--> (archiving -->) archived
 *
 * Only a group with a dead-letter queue (KIP-1191) has archiving records. They hold the start offset back.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import { type AbortedRange, abortedBatches, type TransactionalBatch, without } from "./aborted.ts";
import { type Acknowledgement, Acknowledging, beginTransition } from "./acknowledge.ts";
import { type Acquired, type AcquireRequest, Acquisition, type Capacity } from "./acquire.ts";
import {
  type Change,
  canBeAcquired,
  type DeadLetters,
  type Flight,
  Flights,
  flightOf,
  isFinished,
  join,
  lengthOf,
  NO_MEMBER,
  type Range,
  type RecordState,
  type Span,
  type StateBatch,
  spanOf,
  spansIn,
  touched,
} from "./flights.ts";
import type { ShareRules } from "./rules.ts";

export class SharePartition {
  private readonly flights = new Flights();
  private end: number;
  /** False if no offset below `end` is available, which saves the search. */
  private hasAvailable = false;
  /**
   * The log start offset that last moved the start offset. Until that is persisted, a crash restores the earlier one.
   */
  private deletedTo = -Infinity;
  /** Archiving, and not yet taken by `takeDeadLetters`. */
  private deadLetters: DeadLetters[] = [];
  /** How often the record at this offset has failed without using up a delivery, while it was the oldest. */
  private failing = { offset: -1, count: 0 };
  /** When to call `expire`. No lock expires earlier. Infinity if no records are acquired. */
  wakeAtMs = Infinity;

  /**
   * Restores the persisted state. Offsets between its batches were fetched under an earlier leader, and are available.
   * @throws UNKNOWN_SERVER_ERROR if the batches are out of order
   */
  constructor(startOffset: number, batches: readonly StateBatch[], { deliveryCountMax }: ShareRules) {
    this.end = startOffset;
    for (const { firstOffset, lastOffset, state, deliveryCount } of batches) {
      if (firstOffset < this.end || lastOffset < firstOffset) {
        throw new KafkaError("UNKNOWN_SERVER_ERROR", `The stored batch ${firstOffset}-${lastOffset} is out of order`);
      }
      if (firstOffset > this.end) {
        this.flights.add(flightOf([spanOf(this.end, firstOffset - 1, "available", 0)], true));
      }
      const isFree = state === "available" || state === "acquired";
      this.flights.add(flightOf([spanOf(firstOffset, lastOffset, isFree ? "available" : state, deliveryCount)]));
      this.end = lastOffset + 1;
      if (state !== "archiving") continue;
      // The cause is not stored: it is inferred, as in Apache.
      const isRejected = deliveryCount < deliveryCountMax;
      this.deadLetters.push({ first: firstOffset, last: lastOffset, deliveryCount, isRejected });
    }
    this.hasAvailable = true;
    this.trim();
  }

  /** All records below it are acknowledged or archived. */
  get startOffset(): number {
    return this.flights.first?.first ?? this.end;
  }

  /** The failures of the record at the start offset that have not brought it closer to a limit. */
  get uncountedFailures(): number {
    return this.failing.offset === this.startOffset ? this.failing.count : 0;
  }

  /** The first offset that was never fetched. */
  get endOffset(): number {
    return this.end;
  }

  get recordsInFlight(): number {
    return this.end - this.startOffset;
  }

  get batchesInFlight(): number {
    return this.flights.count;
  }

  /** The lowest available offset. */
  get nextFetchOffset(): number {
    if (!this.hasAvailable) return this.end;
    for (const { spans } of this.flights) {
      const span = spans.find(canBeAcquired);
      if (span !== undefined) return span.first;
    }
    this.hasAvailable = false;
    return this.end;
  }

  /** True if records are available for redelivery, or the lock limit allows new ones. */
  canAcquire({ recordLocksMax }: ShareRules): boolean {
    return this.nextFetchOffset !== this.end || this.recordsInFlight < recordLocksMax;
  }

  /** The acknowledged and archived records above the start offset, including those not yet persisted. */
  get finishedCount(): number {
    let count = 0;
    for (const { spans } of this.flights) {
      for (const span of spans) if (span.state === "acknowledged" || span.state === "archived") count += lengthOf(span);
    }
    return count;
  }

  /** Acquires records from the fetched batches for a member. Those in `aborted` are archived instead. */
  acquire(
    request: AcquireRequest,
    fetched: readonly TransactionalBatch[],
    aborted: readonly AbortedRange[],
    rules: ShareRules,
    nowMs: number,
  ): readonly Acquired[] {
    const first = fetched[0];
    if (first === undefined || request.recordsMax <= 0) return [];
    const last = (fetched.at(-1) as TransactionalBatch).last;
    const capacity = this.capacityFor(request, last, rules);
    if (last < this.startOffset || capacity.records <= 0) return [];
    if (request.fetchOffset < first.first) {
      this.archive([{ first: request.fetchOffset, last: first.first - 1 }], "available");
    }
    const acquisition = new Acquisition(this.flights, request, fetched, capacity, rules, nowMs);
    acquisition.run(this.startOffset);
    if (acquisition.leftSome) this.hasAvailable = true;
    this.end = Math.max(this.end, (this.flights.last?.last ?? -1) + 1);
    if (acquisition.acquired.length > 0) this.wakeAtMs = Math.min(this.wakeAtMs, nowMs + rules.lockDurationMs);
    const skipped = abortedBatches(fetched, aborted);
    this.archive(skipped, "acquired");
    this.trim();
    return skipped.length === 0 ? acquisition.acquired : without(acquisition.acquired, skipped);
  }

  /** At the lock limit, only in-flight records can be acquired. */
  private capacityFor(
    { recordsMax, fetchOffset }: AcquireRequest,
    last: number,
    { recordLocksMax }: ShareRules,
  ): Capacity {
    const records = Math.min(recordsMax, recordLocksMax - this.recordsInFlight);
    if (records > 0 || fetchOffset >= this.end) return { last, records };
    return { last: Math.min(last, this.end - 1), records: Math.min(recordsMax, this.end - fetchOffset) };
  }

  /** Null if nothing must be persisted. @throws KafkaError, after rolling back everything but renewed locks */
  acknowledge(memberId: string, batches: readonly Acknowledgement[], rules: ShareRules, nowMs: number): Change | null {
    const change = changeOf(memberId, rules);
    const acknowledging = new Acknowledging(this.flights, change, rules, nowMs);
    try {
      acknowledging.apply(batches, this.startOffset);
    } catch (error) {
      this.settle(change, false, nowMs);
      throw error;
    }
    if (acknowledging.lowestFailed === this.startOffset)
      this.failing = { offset: this.startOffset, count: this.uncountedFailures + 1 };
    if (acknowledging.hasRenewed) this.wakeAtMs = Math.min(this.wakeAtMs, nowMs + rules.lockDurationMs);
    // Acknowledging deleted records persists the start offset, which marks them as finished.
    const isOfDeleted = (batches[0]?.firstOffset ?? Infinity) < this.deletedTo;
    return change.batches.length > 0 || isOfDeleted ? change : null;
  }

  /** Releases all records that the member holds. Null if it holds none. */
  release(memberId: string, rules: ShareRules): Change | null {
    const change = changeOf(memberId, rules);
    for (const { spans } of this.flights) {
      for (const span of spans)
        if (isHeld(span) && span.memberId === memberId)
          beginTransition(unacknowledged(span, change), "available", change);
    }
    return change.batches.length === 0 ? null : change;
  }

  /** Undoes an acquisition whose records were not sent, including its delivery count. */
  giveBack(memberId: string, ranges: readonly Acquired[]): void {
    const given = ranges.map(({ firstOffset: first, lastOffset: last }) => ({ first, last }));
    for (const [flight, within] of touched(this.flights, given)) {
      for (const [span] of spansIn(flight, within)) {
        if (span.memberId !== memberId) continue;
        span.deliveryCount--;
        this.free(span, "available");
      }
      join(flight);
    }
  }

  /** Releases the records whose locks have expired. They are available at once, before the change is persisted. */
  expire(rules: ShareRules, nowMs: number): Change | null {
    const change = changeOf(NO_MEMBER, rules);
    this.wakeAtMs = Infinity;
    for (const flight of this.flights) {
      for (const span of flight.spans) {
        if (!isHeld(span)) continue;
        if (span.lockedUntilMs > nowMs) {
          this.wakeAtMs = Math.min(this.wakeAtMs, span.lockedUntilMs);
          continue;
        }
        beginTransition(unacknowledged(span, change), "available", change);
        this.kept(span);
      }
      join(flight);
    }
    return change.batches.length === 0 ? null : change;
  }

  /** Completes a change. If the write failed, the member holds the records again until its lock expires. */
  settle(change: Change, isWritten: boolean, nowMs: number): void {
    const first = change.batches.reduce((least, { firstOffset }) => Math.min(least, firstOffset), Infinity);
    const last = change.batches.reduce((most, { lastOffset }) => Math.max(most, lastOffset), -1);
    for (const flight of this.flights.within(first, last)) {
      for (const span of flight.spans) {
        if (span.change !== change) continue;
        if (isWritten) this.kept(span);
        else this.takeBack(span, change, nowMs);
      }
      join(flight);
    }
    this.trim();
  }

  /** The records that have become archiving since the last call. */
  takeDeadLetters(): DeadLetters[] {
    return this.deadLetters.splice(0);
  }

  /** Archives them at once. If the change is never written, the next leader writes them to the topic again. */
  finishArchiving(letters: readonly DeadLetters[], rules: ShareRules): Change {
    const change = changeOf(NO_MEMBER, rules);
    for (const { first, last, deliveryCount } of letters) {
      this.archive([{ first, last }], "archiving");
      change.batches.push({ firstOffset: first, lastOffset: last, state: "archived", deliveryCount });
    }
    this.trim();
    return change;
  }

  private kept(span: Span): void {
    span.change = null;
    span.lockedUntilMs = Infinity;
    const { state, first, last, deliveryCount, isRejected } = span;
    if (state === "available") this.hasAvailable = true;
    else if (state === "archiving") this.deadLetters.push({ first, last, deliveryCount, isRejected });
  }

  private takeBack(span: Span, change: Change, nowMs: number): void {
    const { memberId, deliveryCountMax, givenUp } = change;
    span.isRejected = false;
    if (span.lockedUntilMs <= nowMs) {
      this.free(span, unacknowledged(span, change).deliveryCount >= deliveryCountMax ? givenUp : "available");
      return;
    }
    span.change = null;
    span.state = "acquired";
    span.memberId = memberId;
    this.wakeAtMs = Math.min(this.wakeAtMs, span.lockedUntilMs);
  }

  private free(span: Span, state: RecordState): void {
    span.state = state;
    span.memberId = NO_MEMBER;
    this.kept(span);
  }

  /** Drops the records below the new log start offset, whatever their state. */
  logStartMoved(offset: number): void {
    if (offset <= this.startOffset) return;
    this.deletedTo = offset;
    this.flights.dropBelow(offset);
    this.end = Math.max(this.end, offset);
    this.trim();
  }

  /** Records that are gone from the log, belong to an aborted transaction, or are in the dead-letter topic. */
  private archive(ranges: readonly Range[], from: RecordState): void {
    for (const [flight, within] of touched(this.flights, ranges)) {
      const { first, last } = within[0] as Range;
      if (flight.isUnseen) {
        this.archiveUnseen(flight, Math.max(first, flight.first), Math.min(last, flight.last));
        continue;
      }
      const isWhole = first <= flight.first && last >= flight.last;
      for (const span of isWhole ? flight.spans : Array.from(spansIn(flight, within), ([each]) => each)) {
        if (span.state !== from) continue;
        span.state = "archived";
        span.memberId = NO_MEMBER;
        this.kept(span);
      }
      join(flight);
    }
  }

  private archiveUnseen(flight: Flight, first: number, last: number): void {
    this.flights.remove(flight);
    if (flight.first < first) this.flights.add(flightOf([spanOf(flight.first, first - 1, "available", 0)], true));
    this.flights.add(flightOf([spanOf(first, last, "archived", 0)]));
    if (last < flight.last) this.flights.add(flightOf([spanOf(last + 1, flight.last, "available", 0)], true));
  }

  /** Advances the start offset over finished records. */
  private trim(): void {
    for (let flight = this.flights.first; flight !== undefined; flight = this.flights.first) {
      const open = flight.spans.find((span) => !isFinished(span));
      if (open === flight.spans[0]) return;
      this.flights.dropBelow(open?.first ?? flight.last + 1);
    }
  }
}

const isHeld = ({ state }: Span): boolean => state === "acquired";

function unacknowledged(span: Span, { unacknowledgedCountMax }: Change): Span {
  span.deliveryCount = Math.min(span.deliveryCount, unacknowledgedCountMax);
  return span;
}

const changeOf = (memberId: string, rules: ShareRules): Change => ({
  memberId,
  deliveryCountMax: rules.deliveryCountMax,
  givenUp: rules.hasDeadLetterQueue ? "archiving" : "archived",
  unacknowledgedCountMax: rules.keepsUnacknowledged ? rules.deliveryCountMax - 1 : Infinity,
  batches: [],
});
