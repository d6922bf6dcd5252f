/** Where clocks disagree, the time is an interval. What is stored gets its latest end, and expires by its earliest. */
import type { Clock } from "./ports.ts";

/**
 * The time to compare a stored time with, before anything is deleted. It is never after `clock.nowMs()`. It is 0 while
 * a node waits for a second clock, so that nothing expires.
 */
export function expiryTimeMs(clock: Pick<Clock, "nowMs" | "earliestMs">): number {
  return clock.earliestMs?.() ?? clock.nowMs();
}

/** For a check or a forecast, which cannot wait for a second clock. Never delete or skip records by this time. */
export function earliestKnownMs(clock: Pick<Clock, "nowMs" | "earliestMs">): number {
  return expiryTimeMs(clock) || clock.nowMs();
}
