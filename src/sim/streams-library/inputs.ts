/** The input of a history: it writes records to the cluster, and remembers the committed ones for the oracle. */
import type { Dice } from "../../../base/testing/dice.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import type { Input, Inputs } from "./oracle.ts";
import {
  END,
  INPUT_TOPICS,
  type InputTopic,
  KEYS,
  LABEL_TOPICS,
  STREAM_TOPICS,
  TABLE_TOPICS,
  TICK,
  type Value,
} from "./programs.ts";
import type { StreamsCluster } from "./streams-cluster.ts";

/** An amount of null deletes a table's row. */
export type NewRecord = readonly [topic: InputTopic, key: string, amount: number | null, ref: string, slowMs?: number];
type Written = Input & { readonly topic: InputTopic; readonly partition?: number };

const HOUR_MS = 3_600_000;

export function randomRecord(dice: Dice): NewRecord {
  const isRow = dice.chance(0.5);
  const amount = isRow && dice.chance(0.3) ? null : dice.between(1, 9);
  return [dice.pick<InputTopic>(isRow ? TABLE_TOPICS : STREAM_TOPICS), dice.pick(KEYS), amount, dice.pick(KEYS)];
}

export class InputWriter {
  /** The time of the last record. It is hours behind the wall clock, so that it can advance in minutes. */
  eventMs: number;
  readonly #cluster: StreamsCluster;
  readonly #committed: Written[] = [];
  /** How often the topics have been copied into new ones. */
  #copies = 0;

  constructor(cluster: StreamsCluster, behindMs: number) {
    this.#cluster = cluster;
    this.eventMs = cluster.nowMs - behindMs - 12 * HOUR_MS;
  }

  get inputs(): Inputs {
    const entries = INPUT_TOPICS.map((topic) => [topic, this.#committed.filter((each) => each.topic === topic)]);
    return Object.fromEntries(entries);
  }

  get topics(): string[] {
    return INPUT_TOPICS.map((each) => this.topicOf(each));
  }

  get partitionCount(): number {
    return this.#cluster.partitionCount(this.topicOf("events"));
  }

  topicOf(input: InputTopic): string {
    return this.#copies === 0 ? input : `${input}-copy${this.#copies}`;
  }

  async createTopics(partitionCount: number): Promise<void> {
    for (const topic of this.topics) await this.#cluster.createTopic(topic, partitionCount);
  }

  /** The last key has no label. */
  writeLabels(): Promise<void> {
    const keys = [...KEYS.slice(0, -1), ...this.#endKeys()];
    const label = (key: string): Value => ({ id: "label", amount: KEYS.indexOf(key) + 1, ref: key });
    return this.#send(LABEL_TOPICS.flatMap((topic) => keys.map((key) => this.#next(topic, key, label(key)))));
  }

  write(records: readonly NewRecord[], isAborted = false): Promise<void> {
    const written = records.map(([topic, key, amount, ref, slowMs], index) => {
      const id = `r${this.#committed.length + index}`;
      return this.#next(topic, key, amount === null ? null : { id, amount, ref, ...(slowMs && { slowMs }) });
    });
    return this.#send(written, isAborted);
  }

  writeTicks(): Promise<void> {
    const ticks = STREAM_TOPICS.flatMap((topic) =>
      Array.from({ length: this.partitionCount }, (_, partition) => ({
        ...this.#next(topic, TICK, { id: TICK, amount: 0, ref: TICK }),
        partition,
      })),
    );
    return this.#send(ticks);
  }

  /** An hour later, to each partition of each topic. They pass every filter and find a partner in every join. */
  async closeWindows(): Promise<void> {
    this.eventMs += HOUR_MS;
    const ends = (topics: readonly InputTopic[]): Written[] =>
      topics.flatMap((topic) =>
        this.#endKeys().map((key) => this.#next(topic, key, { id: `${END}${this.eventMs}`, amount: 0, ref: key })),
      );
    const label = (key: string): Value => ({ id: "label", amount: 0, ref: key });
    const labels = LABEL_TOPICS.flatMap((topic) => this.#endKeys().map((key) => this.#next(topic, key, label(key))));
    await this.#send([...labels, ...ends(TABLE_TOPICS), ...ends(STREAM_TOPICS)]);
  }

  /** As `odradek replay --keep-timestamps` into new topics with the same number of partitions. */
  async copyTopics(): Promise<void> {
    const { partitionCount } = this;
    this.#copies++;
    await this.createTopics(partitionCount);
    await this.#produce(
      this.#committed.map(({ partition: _partition, ...record }) => record),
      false,
    );
  }

  /** One for each partition. */
  #endKeys(): string[] {
    const count = this.partitionCount;
    const candidates = Array.from({ length: 50 }, (_, index) => `${END}${count}.${index}`);
    const byPartition = Map.groupBy(candidates, (key) => partitionForKey(Buffer.from(key), count));
    return Array.from(byPartition.values(), ([key]) => key as string);
  }

  #next(topic: InputTopic, key: string, value: Value | null): Written {
    this.eventMs += 1_001;
    return { topic, key, value, timeMs: this.eventMs };
  }

  async #send(records: readonly Written[], isAborted = false): Promise<void> {
    await this.#produce(records, isAborted);
    if (!isAborted) this.#committed.push(...records);
  }

  #produce(records: readonly Written[], isAborted: boolean): Promise<void> {
    const inputs = records.map(({ topic, value, ...rest }) => ({
      ...rest,
      topic: this.topicOf(topic),
      value: value && JSON.stringify(value),
    }));
    return this.#cluster.produce(inputs, isAborted);
  }
}
