/**
 * Counts and logs rejected logins. Each reason has its own rate limit, so that a client that keeps sending a wrong
 * password does not hide why another one is rejected.
 */
import type { Clock } from "../../../base/ports.ts";

const INTERVAL_MS = 10_000;
/** In one interval. A reason may name a user, so there can be many. */
const LINES_MAX = 20;
/** A reason may quote client input. */
const REASON_LENGTH_MAX = 700;

export class FailedLogins {
  /** By listener. */
  readonly counts = new Map<string, number>();
  readonly #clock: Pick<Clock, "ticksMs">;
  readonly #print: (line: string) => void;
  /** The reasons that were logged in this interval. */
  readonly #logged = new Set<string>();
  #intervalEndMs = -Infinity;
  #suppressed = 0;

  constructor(clock: Pick<Clock, "ticksMs">, print: (line: string) => void) {
    this.#clock = clock;
    this.#print = print;
  }

  count(listener: string): void {
    this.counts.set(listener, (this.counts.get(listener) ?? 0) + 1);
  }

  /** `prefix` names the client. `reason` must hold no password or token. */
  log(prefix: string, reason: string): void {
    const nowMs = this.#clock.ticksMs();
    if (nowMs >= this.#intervalEndMs) {
      this.#logged.clear();
      this.#intervalEndMs = nowMs + INTERVAL_MS;
    }
    const text = reason.slice(0, REASON_LENGTH_MAX).replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, "?");
    if (this.#logged.has(text) || this.#logged.size >= LINES_MAX) {
      this.#suppressed++;
      return;
    }
    this.#logged.add(text);
    const more = this.#suppressed === 0 ? "" : ` (${this.#suppressed} earlier failed logins were not logged)`;
    this.#suppressed = 0;
    this.#print(`${prefix}: ${text}${more}.`);
  }
}
