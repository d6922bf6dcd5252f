/** When disk space deserves a warning, and its words, for the log, `odradek status` and the console. */

import { bytesText, counted } from "../../../base/text.ts";
import type { SpaceOutlook, UnreadRecords } from "../../../protocol/own/messages/space-report.ts";

const HOUR_MS = 3_600_000;
const WARNING_AHEAD_MS = 72 * HOUR_MS;
const NEARLY_FULL_SHARE = 0.9;

export function needsWarning({ fullInMs, blocked, logBytes, limitBytes, limitedBy }: SpaceOutlook): boolean {
  const isNearlyFull = limitedBy === "disk" && logBytes >= limitBytes * NEARLY_FULL_SHARE;
  return isNearlyFull || blocked !== null || (fullInMs ?? Infinity) <= WARNING_AHEAD_MS;
}

export type MayDescribe = (type: "TOPIC" | "GROUP", name: string) => boolean;

/** Without the names that the caller's ACLs hide. */
export function visibleOutlook(outlook: SpaceOutlook, may: MayDescribe): SpaceOutlook {
  const { largestTopics, blocked } = outlook;
  return {
    ...outlook,
    largestTopics: largestTopics.filter(({ topic }) => may("TOPIC", topic)),
    blocked: blocked && { ...blocked, holders: blocked.holders.filter(({ group }) => may("GROUP", group)) },
  };
}

export function outlookText(nodeId: number, outlook: SpaceOutlook): string {
  const { paths, logBytes, limitBytes, limitedBy, largestTopics } = outlook;
  const limit =
    limitedBy === "budget"
      ? `their budget of ${bytesText(limitBytes)}`
      : `the ${bytesText(limitBytes)} that their disk has for them`;
  const topics = largestTopics.map(({ topic, bytes }) => `${topic} (${bytesText(bytes)})`);
  return [
    `The logs of node ${nodeId} in ${paths.join(" and ")} take ${bytesText(logBytes)} of ${limit}.`,
    trendText(outlook),
    blockedText(outlook),
    topics.length === 0 ? "" : `Largest topics: ${topics.join(", ")}.`,
  ]
    .filter(Boolean)
    .join(" ");
}

export function trendText({ logBytes, limitBytes, fullInMs, levelBytes }: SpaceOutlook): string {
  if (logBytes >= limitBytes) return "Producers are rejected.";
  if (fullInMs !== null) return `At this rate, producers will be rejected in ${timeText(fullInMs)}.`;
  return levelBytes === null ? "" : `At this rate, they level off at about ${bytesText(levelBytes)}.`;
}

export function blockedText({ blocked }: SpaceOutlook): string {
  if (blocked === null) return "";
  if (blocked.failure !== null)
    return `The budget deletes nothing, because the topics' readers are not known: ${blocked.failure}`;
  const { holders, fetchers = [], unknownBytes = 0 } = blocked;
  const held = [
    ...holders.map(({ group, bytes, state }) =>
      state === "uncommitted"
        ? `Group ${group} has members, but has not committed ${bytesText(bytes)} of them.`
        : `Group ${group} has not read ${bytesText(bytes)} of them.`,
    ),
    ...fetchers.map(({ client, bytes }) => `Client ${client} has not fetched ${bytesText(bytes)} of them.`),
  ];
  if (unknownBytes > 0)
    held.push(
      `The budget keeps ${bytesText(unknownBytes)} until their readers are known, which takes a minute after a restart, a leader change or a shrunk ISR.`,
    );
  return (
    held.join(" ") ||
    "The budget finds no more records that it may delete: those of a topic with odradek.disk.budget.min.age.ms and a group, from that age on."
  );
}

/** A consumer may have fetched the records without committing them, which the broker cannot see. */
export function deletedText({ group, topic, deleted }: UnreadRecords): string {
  return `Group ${group} may have lost ${counted(deleted, "record")} of topic ${topic}, deleted before the group had committed that far.`;
}

/** Retention waits for a whole segment to pass its limit, unless the disk is about to fill. */
export function expiringText({ group, topic, expiring }: UnreadRecords): string {
  return `Group ${group} has not committed ${counted(expiring, "record")} of topic ${topic} near or beyond the limit of its retention.`;
}

function timeText(ms: number): string {
  if (ms < 1.5 * HOUR_MS) return counted(Math.max(1, Math.round(ms / 60_000)), "minute");
  return ms < 48 * HOUR_MS
    ? counted(Math.round(ms / HOUR_MS), "hour")
    : counted(Math.round(ms / (24 * HOUR_MS)), "day");
}
