/** The sentences that the commands and the console make of a verdict. */

import { listed } from "../../../../base/text.ts";
import type { Loss, StatusFinding } from "../../../../protocol/own/messages/verdict.ts";

/** A finding that is newer was probably first seen by the very request that shows it. */
const FIRST_SEEN_AGE_MS = 60_000;

/** The message, with since when it holds. `timeText` formats a time in the reader's zone. */
export function datedMessage(
  { message, sinceMs, firstSeenMs }: Pick<StatusFinding, "message" | "sinceMs" | "firstSeenMs">,
  nowMs: number,
  timeText: (timeMs: number) => string,
): string {
  if (sinceMs !== undefined) {
    const [, subject, verb] = /^(.*) (is|are) down\.$/.exec(message) ?? [];
    const since = `since ${timeText(sinceMs)}.`;
    if (subject === undefined) return `${message} This has been so ${since}`;
    return `${subject} ${verb === "is" ? "has" : "have"} been down ${since}`;
  }
  const isOld = firstSeenMs !== undefined && nowMs - firstSeenMs >= FIRST_SEEN_AGE_MS;
  return isOld ? `${message} The finding dates from ${timeText(firstSeenMs)} or earlier.` : message;
}

/** Completes "Its loss would". */
export function costText({ loses, stops }: Loss): string {
  const parts = [loses.length > 0 && `lose ${listed(loses)}`, stops.length > 0 && `stop ${listed(stops)}`];
  return parts.filter(Boolean).join(", and ") || "cost nothing";
}
