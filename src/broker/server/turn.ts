/** Charges requests and responses to the scheduler's budget. Connections beyond it resume in a later turn, in order. */
import type { Clock } from "../../../base/ports.ts";
import { type Scheduler, schedulerOf, type Task, type WorkKind } from "../../../base/scheduler.ts";

const BYTES_PER_STEP = 1 << 10;
/** Between quick requests the clock is read only this often, because a read costs as much as decoding a header. */
const CLOCK_READ_BYTES = 16 << 10;
const CLOCK_READ_REQUESTS = 8;

export class Turn {
  readonly scheduler: Scheduler;
  /** The total request bytes of the last turn that handled a request. */
  lastRequestBytes = 0;
  readonly #clock: Clock;
  #turnNumber = -1;
  /** Since the last clock read. */
  #unseenBytes = 0;
  #unseenRequests = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.scheduler = schedulerOf(clock);
  }

  /**
   * Whether the request may be handled now. If not, `caller` is resumed in a later turn. `isQuick` means that the
   * request's cost is proportional to its size.
   */
  takes(kind: WorkKind, bytes: number, caller: Task, isQuick = false): boolean {
    const { scheduler } = this;
    const readsClock = !isQuick || this.#unseenRequests >= CLOCK_READ_REQUESTS || this.#unseenBytes >= CLOCK_READ_BYTES;
    if (readsClock) {
      this.#unseenBytes = 0;
      this.#unseenRequests = 0;
    }
    if (!scheduler.hasBudget(kind.priority, readsClock)) {
      scheduler.defer(kind, caller);
      return false;
    }
    if (this.#turnNumber !== scheduler.turnNumber) {
      this.#turnNumber = scheduler.turnNumber;
      this.lastRequestBytes = 0;
    }
    // Small requests can cost time, large ones cost memory bandwidth: either ends the turn.
    scheduler.charge(kind.steps + Math.floor(bytes / BYTES_PER_STEP));
    this.lastRequestBytes += bytes;
    this.#unseenBytes += bytes;
    this.#unseenRequests++;
    return true;
  }

  /** Names the API that is being handled, in case it blocks the event loop. Null: none is. */
  working(api: string | null): void {
    this.#clock.loop?.working(api);
  }

  /** Monotonic, and no older than a few requests. */
  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  /** Counts a response that will be written at the end of this turn. */
  countResponse(bytes: number): void {
    this.scheduler.charge(Math.floor(bytes / BYTES_PER_STEP));
  }
}
