/** Records what users do: each change in the log, and with auditing on, every event in a queue for the audit topic. */

import type { Cancel, Clock, Logger } from "../../../base/ports.ts";
import { someOf } from "../../../base/text.ts";
import { type Actor, type Occurrence, OK, type Outcome, shortened } from "./event.ts";
import type { AuditQueue } from "./queue.ts";

/** Repetitions are summed up over this time. */
const WINDOW_MS = 60_000;
/** Of one kind in one window. Further failures are counted together. */
const DISTINCT_MAX = 1_000;
const NAMED_MAX = 10;

const overflow: Omit<Occurrence, "category" | "interface"> = {
  principal: null,
  host: "",
  action: "Overflow",
  resourceType: "",
  resource: "",
  details: `events beyond ${DISTINCT_MAX} different ones in a minute`,
  result: "NOT_RECORDED",
};

interface Series {
  readonly occurrence: Occurrence;
  repeats: number;
  /** Of the last repetition, which is the time of the event that sums them up. */
  lastMs?: number;
}

export class AuditTrail {
  /** Null with auditing off. */
  readonly queue: AuditQueue | null;
  readonly #clock: Clock;
  readonly #logger: Pick<Logger, "info">;
  /** What succeeded is kept apart, so that a flood of denials or failed logins cannot hide it. */
  readonly #successes = new Map<string, Series>();
  readonly #failures = new Map<string, Series>();
  #windowEndsMs = -Infinity;
  #cancelTimer: Cancel = () => {};

  constructor(clock: Clock, logger: Pick<Logger, "info">, queue: AuditQueue | null) {
    this.#clock = clock;
    this.#logger = logger;
    this.queue = queue;
  }

  /**
   * The outcomes of one administrative request. Failures are summed up when they repeat, because clients retry; with
   * `isRoutine` successes are too.
   */
  changed(actor: Actor, action: string, outcomes: readonly Outcome[], isRoutine = false): void {
    const logged: Outcome[] = [];
    for (const outcome of outcomes) {
      const occurrence = { ...actor, category: "change", action, ...outcome } as const;
      // A request that timed out may still take effect.
      if (outcome.result !== OK && outcome.result !== "REQUEST_TIMED_OUT") this.noted(occurrence);
      else if (!isRoutine) {
        this.queue?.add(shortened(occurrence), 1);
        logged.push(outcome);
      } else if (this.#begins(occurrence)) logged.push(outcome);
    }
    if (logged.length > 0) this.#logger.info(lineOf(actor, action, logged));
  }

  /**
   * A denial, a login, a read or a program's write. The first is recorded at once, and its repetitions as one event
   * each minute.
   */
  noted(occurrence: Occurrence): void {
    if (this.queue !== null) this.#begins(occurrence);
  }

  /** Records the repetitions that are pending, and forgets what has not been repeated. */
  flush(): void {
    this.#cancelTimer();
    this.#windowEndsMs = -Infinity;
    for (const all of [this.#successes, this.#failures]) {
      for (const [key, series] of all) {
        if (series.repeats === 0) all.delete(key);
        else this.queue?.add(series.occurrence, series.repeats, series.occurrence.result !== OK, series.lastMs);
        series.repeats = 0;
      }
    }
  }

  #begins(given: Occurrence): boolean {
    if (this.#clock.ticksMs() >= this.#windowEndsMs) this.#nextWindow();
    let occurrence = shortened(given);
    let key = JSON.stringify(occurrence);
    const all = given.result === OK ? this.#successes : this.#failures;
    const isOverflow = !all.has(key) && all.size >= DISTINCT_MAX;
    // Only offset commits are so many in a healthy cluster. Any other success keeps its own event.
    if (isOverflow && given.result === OK && given.action !== "OffsetCommit") {
      this.queue?.add(occurrence, 1, true);
      return true;
    }
    if (isOverflow) {
      occurrence = { ...overflow, category: given.category, interface: given.interface };
      key = JSON.stringify(occurrence);
    }
    const known = all.get(key);
    if (known !== undefined) {
      known.repeats++;
      known.lastMs = this.#clock.nowMs();
      return false;
    }
    all.set(key, { occurrence, repeats: 0 });
    this.queue?.add(occurrence, 1, occurrence.result !== OK);
    return !isOverflow;
  }

  #nextWindow(): void {
    this.flush();
    this.#windowEndsMs = this.#clock.ticksMs() + WINDOW_MS;
    if (this.queue === null) return;
    this.#cancelTimer = this.#clock.after(WINDOW_MS, () => {
      if (this.#successes.size + this.#failures.size > 0) this.#nextWindow();
    });
  }
}

/** Quoting keeps a client's text on one line. */
function lineOf(actor: Actor, action: string, outcomes: readonly Outcome[]): string {
  const quoted = (text: unknown): string => JSON.stringify(text).replace(/[\u007f-\u009f\u2028\u2029]/g, "?");
  const named = outcomes.slice(0, NAMED_MAX).map((outcome) => {
    const { resourceType, resource, details, result } = shortened(outcome);
    return `${resourceType} ${quoted(resource)}${details ? ` ${quoted(details)}` : ""}${result === OK ? "" : ` (${result})`}`;
  });
  return `${action} by ${quoted(shortened(actor).principal)} from ${actor.host}: ${someOf(named, NAMED_MAX, outcomes.length)}`;
}
