/** Where the logs of partitions without a leader end, as their brokers have reported. Soft state of the controller. */
import type { LogEnd } from "../best-log.ts";

export interface LogReport {
  readonly topicId: string;
  readonly partition: number;
  /** The partition has no leader in this epoch, so the log does not change before the next. */
  readonly leaderEpoch: number;
  readonly log: LogEnd | "offline";
}

/** A partition that waits for this long is logged, and then again at the longer interval. */
const WARN_AFTER_MS = 5_000;
const WARN_EVERY_MS = 60_000;

interface Received extends LogReport {
  /** When the broker first reported the partition in this epoch. */
  readonly sinceMs: number;
}

const keyOf = (topicId: string, partition: number): string => `${topicId}:${partition}`;

export class LogReports {
  readonly #byBroker = new Map<number, Map<string, Received>>();
  #warnedMs = Number.NEGATIVE_INFINITY;

  /** Returns whether the partition has waited long enough for a warning. */
  received(brokerId: number, report: LogReport, nowMs: number): boolean {
    const { topicId, partition, leaderEpoch } = report;
    const sinceMs = this.of(brokerId, topicId, partition, leaderEpoch)?.sinceMs ?? nowMs;
    const reports = this.#byBroker.getOrInsertComputed(brokerId, () => new Map());
    reports.set(keyOf(topicId, partition), { ...report, sinceMs });
    return nowMs - sinceMs >= WARN_AFTER_MS && nowMs - this.#warnedMs >= WARN_EVERY_MS;
  }

  of(brokerId: number, topicId: string, partition: number, leaderEpoch: number): Received | undefined {
    const report = this.#byBroker.get(brokerId)?.get(keyOf(topicId, partition));
    return report?.leaderEpoch === leaderEpoch ? report : undefined;
  }

  warned(nowMs: number): void {
    this.#warnedMs = nowMs;
  }

  /** The broker has restarted, or has no partition without a leader. */
  remove(brokerId: number): void {
    this.#byBroker.delete(brokerId);
  }
}
