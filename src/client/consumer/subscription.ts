/** The topics that a group member subscribes to: a list, or those whose whole names match a pattern. */
import type { Client } from "../client.ts";
import type { TopicMetadata } from "../topic-metadata.ts";
import type { PatternMatches } from "./start-positions.ts";

/** Topics by name, to which patterns add more over time. */
export interface GrowingTopics {
  readonly patterns: PatternMatches;
  /** Returns all current names. */
  find(): Promise<readonly string[]>;
}

export type Topics = readonly string[] | { matches(topic: string): boolean; pattern?(): string };

/** A topic that the broker creates on demand is missing from the first responses. */
const MISSING_WARN_AFTER_MS = 1_000;

export class Subscription<Wanted extends Topics | GrowingTopics = Topics | GrowingTopics> {
  readonly metadata: TopicMetadata;
  /** Sorted. */
  names: readonly string[] = [];
  protected readonly client: Client;
  protected readonly topics: Wanted;
  readonly #warn: (message: string) => void;
  readonly #startMs: number;
  #refreshedMs = -Infinity;
  #firstNames: readonly string[] | null = null;

  constructor(client: Client, metadata: TopicMetadata, topics: Wanted, warn: (message: string) => void) {
    this.metadata = metadata;
    this.client = client;
    this.topics = topics;
    this.#warn = warn;
    this.#startMs = client.ports.clock.ticksMs();
  }

  /** The patterns, with the topics that they matched at first. */
  get patterns(): PatternMatches {
    const topics: Topics | GrowingTopics = this.topics;
    if ("matches" in topics) return new Map([[topics.pattern?.() ?? "", this.#firstNames ?? []]]);
    return "patterns" in topics ? topics.patterns : new Map();
  }

  /** The topics that a pattern has matched since the first refresh. */
  get laterNames(): string[] {
    const first = new Set(this.#firstNames);
    return this.names.filter((name) => !first.has(name));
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
    this.#firstNames ??= this.names;
    this.#refreshedMs = this.client.ports.clock.ticksMs();
  }

  protected async load(others: readonly string[]): Promise<void> {
    const { client, metadata } = this;
    const topics: Topics | GrowingTopics = this.topics;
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
    const names = "patterns" in topics ? await topics.find() : topics;
    this.names = names.toSorted();
    await client.retry(() => metadata.refresh([...new Set([...names, ...others])]));
    if (client.ports.clock.ticksMs() - this.#startMs < MISSING_WARN_AFTER_MS) return;
    for (const name of names) if (!metadata.topics.has(name)) this.#warn(`Topic ${name} does not exist.`);
  }
}
