/** The topics that a group member subscribes to: a list, or those whose whole names match a pattern. */
import type { Client } from "../client.ts";
import type { TopicMetadata } from "../topic-metadata.ts";

export type Topics = readonly string[] | { matches(topic: string): boolean };

/** A topic that the broker creates on demand is missing from the first responses. */
const MISSING_WARN_AFTER_MS = 1_000;

export class Subscription {
  readonly metadata: TopicMetadata;
  /** Sorted. */
  names: readonly string[] = [];
  protected readonly client: Client;
  protected readonly topics: Topics;
  readonly #warn: (message: string) => void;
  readonly #startMs: number;
  #refreshedMs = -Infinity;

  constructor(client: Client, metadata: TopicMetadata, topics: Topics, warn: (message: string) => void) {
    this.metadata = metadata;
    this.client = client;
    this.topics = topics;
    this.#warn = warn;
    this.#startMs = client.ports.clock.ticksMs();
  }

  get hasMissingTopics(): boolean {
    return this.names.some((name) => !this.metadata.topics.has(name));
  }

  /**
   * Older than metadata.max.age.ms. The age of `metadata` does not tell: commits and fetches refresh only their own
   * topics, and so find neither a new topic nor the new partitions of another.
   */
  get isStale(): boolean {
    return this.client.ports.clock.ticksMs() - this.#refreshedMs >= this.metadata.maxAgeMs;
  }

  /** Refreshes the metadata of the subscribed topics and of `others`, which the leader of a classic group assigns. */
  async refresh(others: readonly string[] = []): Promise<void> {
    await this.load(others);
    this.#refreshedMs = this.client.ports.clock.ticksMs();
  }

  protected async load(others: readonly string[]): Promise<void> {
    const { client, metadata, topics } = this;
    if ("matches" in topics) {
      await client.retry(() => metadata.refresh(null));
      const excludesInternal = client.properties.boolean("exclude.internal.topics", true);
      const visible = [...metadata.topics.values()].filter(({ isInternal }) => !(isInternal && excludesInternal));
      this.names = visible
        .map(({ name }) => name)
        .filter((name) => topics.matches(name))
        .sort();
      return;
    }
    this.names = topics.toSorted();
    await client.retry(() => metadata.refresh([...new Set([...topics, ...others])]));
    if (client.ports.clock.ticksMs() - this.#startMs < MISSING_WARN_AFTER_MS) return;
    for (const name of topics) if (!metadata.topics.has(name)) this.#warn(`Topic ${name} does not exist.`);
  }
}
