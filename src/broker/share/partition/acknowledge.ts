/**
 * Applies one member's acknowledgements, as Apache's SharePartition.acknowledge: accept, release, reject or renew
 * (KIP-1222). Errors, in the order checked: INVALID_REQUEST for an unknown type and for offsets past the last in-flight
 * batch, INVALID_RECORD_STATE for records that this member does not hold.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import { acknowledgeTypes } from "../../../../protocol/share-acknowledge-types.ts";
import {
  type Change,
  type Flight,
  type Flights,
  NO_MEMBER,
  type RecordState,
  type Span,
  spansIn,
  touched,
} from "./flights.ts";
import type { ShareRules } from "./rules.ts";

const {
  gap: GAP,
  accept: ACCEPT,
  release: RELEASE,
  reject: REJECT,
  renew: RENEW,
  giveBack: GIVE_BACK,
  fail: FAIL,
} = acknowledgeTypes;

export interface Acknowledgement {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** One type for the whole range, or one for each offset. */
  readonly acknowledgeTypes: readonly number[];
}

const invalidState = (message: string): KafkaError => new KafkaError("INVALID_RECORD_STATE", message);

const notAcquired = "The offset cannot be acknowledged. The offset is not acquired.";

/** Consecutive offsets with the same acknowledge type. */
interface Run {
  readonly first: number;
  last: number;
  readonly type: number;
  /** The request gave one type for the whole range. */
  readonly isUniform: boolean;
}

export class Acknowledging {
  hasRenewed = false;
  /** Of the records that have failed without using up a delivery. */
  lowestFailed = Infinity;
  private readonly flights: Flights;
  private readonly change: Change;
  private readonly rules: ShareRules;
  private readonly lockedUntilMs: number;

  constructor(flights: Flights, change: Change, rules: ShareRules, nowMs: number) {
    this.flights = flights;
    this.change = change;
    this.rules = rules;
    this.lockedUntilMs = nowMs + rules.lockDurationMs;
  }

  /**
   * Applies one request's batches for the partition, in ascending order. Offsets below `start` are already finished.
   * @throws KafkaError for the first invalid batch, after applying those before it
   */
  apply(batches: readonly Acknowledgement[], start: number): void {
    const runs: Run[] = [];
    let failure: KafkaError | null = null;
    for (const batch of batches) {
      failure = this.validate(batch, start, runs.at(-1)?.last ?? Number.NEGATIVE_INFINITY);
      if (failure !== null) break;
      if (batch.lastOffset >= start) addRuns(batch, start, runs);
    }
    for (const [flight, flightRuns] of touched(this.flights, runs)) this.applyToFlight(flight, flightRuns);
    if (failure !== null) throw failure;
  }

  private validate(
    { firstOffset, lastOffset, acknowledgeTypes }: Acknowledgement,
    start: number,
    previousLast: number,
  ) {
    if (acknowledgeTypes.some((type) => type < GAP || (type > RENEW && type !== GIVE_BACK && type !== FAIL))) {
      return new KafkaError("INVALID_REQUEST", `Invalid acknowledge type: [${acknowledgeTypes.join(", ")}]`);
    }
    if (lastOffset < start) return null;
    const { last } = this.flights;
    if (last === undefined) {
      return invalidState("Batch record not found. The request batch offsets are not found in the cache.");
    }
    if (lastOffset > last.last) {
      const which = firstOffset > last.last ? "first" : "last";
      return new KafkaError(
        "INVALID_REQUEST",
        `Batch record not found. The ${which} offset in request is past acquired records.`,
      );
    }
    return firstOffset <= previousLast ? invalidState(notAcquired) : null;
  }

  private applyToFlight(flight: Flight, runs: readonly Run[]): void {
    const [run] = runs as readonly [Run];
    if (!flight.isSplit) {
      const span = flight.spans[0] as Span;
      this.checkHolder(span);
      if (run.isUniform && run.first <= flight.first && run.last >= flight.last) {
        this.applyType(span, run.type);
        return;
      }
    }
    for (const [span, { type }] of spansIn(flight, runs)) {
      if (span.state !== "acquired") throw invalidState(notAcquired);
      if (span.memberId !== this.change.memberId) throw invalidState("Member is not the owner of offset");
      this.applyType(span, type);
    }
  }

  private checkHolder({ memberId }: Span): void {
    if (memberId === this.change.memberId) return;
    throw invalidState(
      memberId === NO_MEMBER
        ? "The batch cannot be acknowledged. The batch is not in the acquired state."
        : "Member is not the owner of batch record",
    );
  }

  private applyType(span: Span, type: number): void {
    const isUncounted = type === GIVE_BACK || (type === FAIL && this.rules.keepsUnacknowledged);
    if (isUncounted && type === FAIL) this.lowestFailed = Math.min(this.lowestFailed, span.first);
    if (isUncounted) span.deliveryCount = Math.max(0, span.deliveryCount - 1);
    if (type !== RENEW) {
      beginTransition(span, type === REJECT ? this.change.givenUp : stateAfter(type), this.change);
      return;
    }
    if (!this.rules.mayRenew) throw invalidState("Renewing acquisition locks is not enabled for the group.");
    span.lockedUntilMs = this.lockedUntilMs;
    this.hasRenewed = true;
  }
}

const stateAfter = (type: number): RecordState =>
  type === ACCEPT ? "acknowledged" : type === RELEASE || type === GIVE_BACK || type === FAIL ? "available" : "archived";

/** Starts the span's transition out of the acquired state. It becomes final when the change is written. */
export function beginTransition(span: Span, state: RecordState, change: Change): void {
  span.state = state === "available" && span.deliveryCount >= change.deliveryCountMax ? change.givenUp : state;
  if (span.state !== state) {
    change.exhausted ??= [];
    change.exhausted.push({ first: span.first, last: span.last });
  }
  span.isRejected = state === "archiving";
  span.memberId = NO_MEMBER;
  span.change = change;
  change.batches.push({
    firstOffset: span.first,
    lastOffset: span.last,
    state: span.state,
    deliveryCount: span.deliveryCount,
  });
}

/** Skips offsets below `start`. */
function addRuns({ firstOffset, lastOffset, acknowledgeTypes }: Acknowledgement, start: number, runs: Run[]): void {
  const from = Math.max(firstOffset, start);
  if (acknowledgeTypes.length === 1) {
    runs.push({ first: from, last: lastOffset, type: acknowledgeTypes[0] as number, isUniform: true });
    return;
  }
  let run = null as Run | null;
  for (let i = from - firstOffset; i < acknowledgeTypes.length; i++) {
    const offset = firstOffset + i;
    const type = acknowledgeTypes[i] as number;
    if (run?.type === type) run.last = offset;
    else {
      run = { first: offset, last: offset, type, isUniform: false };
      runs.push(run);
    }
  }
}
