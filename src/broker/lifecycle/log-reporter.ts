/**
 * Chooses the log ends that each heartbeat reports: those of this broker's partitions without a leader, from which the
 * controller elects one. A pass over all of them takes several heartbeats if they are many. Passes repeat at the
 * heartbeat interval, so a new controller needs to request nothing.
 */

import { LOG_REPORTS_MAX } from "../../../protocol/own/numbers.ts";
import { comparesLogs } from "../metadata/candidates.ts";
import type { ImageChanges } from "../metadata/changes.ts";
import type { LogReport } from "../metadata/controller/log-reports.ts";
import { emptyImage, type MetadataImage, NO_LEADER, type TopicImage } from "../metadata/image.ts";

/** Null while the replica has yet to be opened, or to stop following in that epoch. */
export type ReadLogEnd = (topicId: string, partition: number, leaderEpoch: number) => LogReport["log"] | null;

export class LogReporter {
  readonly #nodeId: number;
  readonly #read: ReadLogEnd;
  #image: MetadataImage = emptyImage();
  /** By topic id. */
  readonly #leaderless = new Map<string, Set<number>>();
  #pass: Iterator<LogReport> | null = null;

  constructor(nodeId: number, read: ReadLogEnd) {
    this.#nodeId = nodeId;
    this.#read = read;
  }

  /** Whether the next heartbeat should follow at once. */
  get isInPass(): boolean {
    return this.#pass !== null;
  }

  /** Call after the replicas have applied the change. Returns whether it may allow an election. */
  changed({ after, createdTopics, changedTopics, deletedTopics }: ImageChanges): boolean {
    let isAffected = after.brokers !== this.#image.brokers;
    this.#image = after;
    const update = (topic: TopicImage, partitions: Iterable<number>): void => {
      for (const index of partitions) {
        const { leader, replicas = [] } = topic.partitions.get(index) ?? {};
        if (leader === NO_LEADER && replicas.length > 1 && replicas.includes(this.#nodeId)) {
          this.#leaderless.getOrInsertComputed(topic.id, () => new Set()).add(index);
          isAffected = true;
        } else this.#leaderless.get(topic.id)?.delete(index);
      }
      if (this.#leaderless.get(topic.id)?.size === 0) this.#leaderless.delete(topic.id);
    };
    for (const { id } of deletedTopics) this.#leaderless.delete(id);
    for (const topic of createdTopics) update(topic, topic.partitions.keys());
    for (const { after: topic, partitions } of changedTopics) update(topic, partitions);
    return isAffected && this.#leaderless.size > 0;
  }

  /** The reports for one heartbeat. There are none only if no partition is left to report. */
  next(): LogReport[] {
    const isContinued = this.#pass !== null;
    const pass = this.#pass ?? this.all();
    const reports: LogReport[] = [];
    for (let each = pass.next(); each.done !== true; each = pass.next()) {
      if (reports.push(each.value) === LOG_REPORTS_MAX) break;
    }
    this.#pass = reports.length === LOG_REPORTS_MAX ? pass : null;
    return isContinued && reports.length === 0 ? [...this.all().take(1)] : reports;
  }

  *all(): Generator<LogReport, void> {
    for (const [topicId, partitions] of this.#leaderless) {
      for (const partition of partitions) {
        const state = this.#image.topicsById.get(topicId)?.partitions.get(partition);
        if (state === undefined || !comparesLogs(this.#image, state)) continue;
        const log = this.#read(topicId, partition, state.leaderEpoch);
        if (log !== null) yield { topicId, partition, leaderEpoch: state.leaderEpoch, log };
      }
    }
  }
}
