/**
 * Passes a transaction's events on only when its outcome is known, so that no rolled-back row is delivered. The server
 * logs a transaction at once when it ends, so this delays nothing. A small transaction waits in memory. The end of a
 * large one is looked up on a second connection, which reads the transaction but decodes no rows.
 */
import { assert } from "../../../../../base/assert.ts";
import { RetriableError } from "../../../api/errors.ts";
import { type BinlogEvent, EventType, type Place, placeText, tornAt } from "./events.ts";
import { TransactionOutcome } from "./outcome.ts";

const HELD_BYTES_MAX = 8 << 20;
export const EVENT_OVERHEAD_BYTES = 200;

/** Reads the binlog from a place to its end. */
type Scan = (from: Place) => AsyncIterable<readonly BinlogEvent[]>;

export class CommittedEvents {
  readonly #scan: Scan;
  readonly #heldBytesMax: number;
  /** The transaction that the stream is in, as far as the stream has shown it. */
  #open: TransactionOutcome | null = null;
  /** The same transaction up to its end, if that was looked up. */
  #scanned: TransactionOutcome | null = null;
  #held: BinlogEvent[] = [];
  #heldBytes = 0;

  constructor(scan: Scan, heldBytesMax = HELD_BYTES_MAX) {
    this.#scan = scan;
    this.#heldBytesMax = heldBytesMax;
  }

  /** Takes the stream's next events. In the result, one `TORN` event stands for a whole transaction without an end. */
  async pass(events: readonly BinlogEvent[]): Promise<BinlogEvent[]> {
    const passed: BinlogEvent[] = [];
    for (const event of events) this.#add(event, passed);
    if (this.#open !== null && this.#heldBytes > this.#heldBytesMax)
      this.#scanned ??= await this.#lookUp(this.#open.start);
    if (this.#scanned !== null) this.#release(this.#scanned, passed);
    return passed;
  }

  #add(event: BinlogEvent, passed: BinlogEvent[]): void {
    if (this.#open?.add(event) === "torn") {
      passed.push(tornAt(this.#open.start));
      this.#close(this.#open, passed);
      if (event.type === EventType.TORN) return;
    }
    this.#open ??= TransactionOutcome.startedBy(event);
    if (this.#open === null) passed.push(event);
    else {
      this.#held.push(event);
      this.#heldBytes += event.body.length + EVENT_OVERHEAD_BYTES;
      if (this.#open.state === "ended") this.#close(this.#open, passed);
    }
  }

  #close(open: TransactionOutcome, passed: BinlogEvent[]): void {
    const outcome = this.#scanned ?? open;
    assert(outcome.state === open.state, "Both connections find the same end of a transaction");
    this.#release(outcome, passed);
    this.#open = this.#scanned = null;
  }

  #release(outcome: TransactionOutcome, passed: BinlogEvent[]): void {
    if (outcome.state === "ended") for (const event of this.#held) passed.push(outcome.filter(event));
    this.#held = [];
    this.#heldBytes = 0;
  }

  async #lookUp(start: Place): Promise<TransactionOutcome> {
    let outcome: TransactionOutcome | null = null;
    for await (const events of this.#scan(start)) {
      for (const event of events) {
        if (outcome === null) outcome = TransactionOutcome.startedBy(event);
        else if (outcome.add(event) !== "open") return outcome;
      }
    }
    throw new RetriableError(`The binlog ends inside the transaction at ${placeText(start)}`);
  }
}
