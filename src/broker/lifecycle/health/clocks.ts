/** Compares the wall clocks of nodes, for the cluster's health and `odradek doctor`. */

import { DIFFERENCE_MS_MAX } from "../../metadata/controller/node-clocks.ts";
import type { Explanation } from "./faults.ts";

/**
 * How far a node's clock is ahead of the reader's. The node read its clock at some time between the request and the
 * response, so a slow response widens the range, and never looks like a wrong clock.
 */
export interface ClockReading {
  readonly node: number;
  readonly leastMs: number;
  readonly mostMs: number;
}

/** `sentMs` and `receivedMs` are by the reader's clock. */
export function clockReading(node: number, nodeMs: number, sentMs: number, receivedMs: number): ClockReading {
  return { node, leastMs: nodeMs - receivedMs, mostMs: nodeMs - sentMs };
}

/** Compares each node with the one in the middle, so that one wrong clock of three is the only one named. */
export function explainClocksAmong(readings: readonly ClockReading[]): Explanation[] {
  const sorted = oncePerNode(readings).sort((a, b) => a.mostMs - b.mostMs);
  const middle = sorted[Math.floor(sorted.length / 2)];
  return middle === undefined ? [] : explain(sorted, middle, `that of node ${middle.node}`);
}

/** Compares each node with the reader, whose clock stands for that of the clients. */
export function explainClocksFromHere(readings: readonly ClockReading[]): Explanation[] {
  return explain(oncePerNode(readings), { leastMs: 0, mostMs: 0 }, "this machine's");
}

const oncePerNode = (readings: readonly ClockReading[]): ClockReading[] => [
  ...new Map(readings.map((each) => [each.node, each])).values(),
];

function explain(readings: readonly ClockReading[], base: Omit<ClockReading, "node">, baseName: string): Explanation[] {
  return readings.flatMap(({ node, leastMs, mostMs }) => {
    const [aheadMs, behindMs] = [leastMs - base.mostMs, base.leastMs - mostMs];
    if (Math.max(aheadMs, behindMs) <= DIFFERENCE_MS_MAX) return [];
    const difference = aheadMs > 0 ? `${minutesText(aheadMs)} ahead of` : `${minutesText(behindMs)} behind`;
    return {
      code: "clock",
      message: `The clock of node ${node} is ${difference} ${baseName}`,
      fix: "Synchronize the clocks with NTP. A broker rejects records that are more than message.timestamp.after.max.ms (one hour) ahead of its clock.",
    };
  });
}

export function minutesText(ms: number): string {
  const minutes = Math.round(ms / 60_000);
  if (minutes >= 4_320) return `${Math.round(minutes / 1_440)} days`;
  return minutes < 90 ? `${minutes} min` : `${(minutes / 60).toFixed(1)} h`;
}
