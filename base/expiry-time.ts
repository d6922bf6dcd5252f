/** Where clocks disagree, the time is an interval. What is stored gets its latest end, and expires by its earliest. */
import type { Clock } from "./ports.ts";

/** The time to compare a stored time with, before anything is deleted. It is never after `clock.nowMs()`. */
export function expiryTimeMs(clock: Pick<Clock, "nowMs" | "earliestMs">): number {
  return clock.earliestMs?.() ?? clock.nowMs();
}
