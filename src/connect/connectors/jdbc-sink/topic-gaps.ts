/**
 * The partitions of which the sink has missed records, until a copy's state notes that. Only a record or a stored
 * state says which copy a topic feeds. Until then the partition's offset is not committed, so that the next task finds
 * the same gap.
 */
import { partitionName } from "../../../client/topic-partitions.ts";
import type { TopicPartition } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { rereadRemedy } from "../sink-support/table-states.ts";

export interface TopicGap extends TopicPartition {
  readonly reason: string;
  /** When it was noticed. */
  readonly atMs: number;
  /** The topic's high watermarks at the first attempt to store the gap, if that found no state for the topic. */
  ends?: readonly number[];
}

export class TopicGaps {
  readonly #gaps = new Map<string, TopicGap>();

  get all(): TopicGap[] {
    return [...this.#gaps.values()];
  }

  /** For the task's status, where the topic stands for its copy. */
  get states(): TableState[] {
    return Array.from(new Map(this.all.map(({ topic, reason }) => [topic, reason])), ([topic, reason]) => ({
      table: topic,
      topic,
      state: "incomplete",
      reason,
      remedy: rereadRemedy(topic),
    }));
  }

  add({ topic, partition }: TopicPartition, cause: string): void {
    const name = partitionName({ topic, partition });
    this.#gaps.set(name, { topic, partition, reason: `in ${name}, ${cause}`, atMs: Date.now() });
  }

  has(partition: TopicPartition): boolean {
    return this.#gaps.has(partitionName(partition));
  }

  delete(partition: TopicPartition): void {
    this.#gaps.delete(partitionName(partition));
  }
}
