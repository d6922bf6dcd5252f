/** Topic metadata for groups that use server-side assignment. */
import { NameMap } from "../../../base/name-map.ts";
import type { MetadataImage, TopicImage } from "../metadata/image.ts";
import { type ConsumerGroup, hasUnresolvedPattern, subscribedTopics } from "./consumer/group.ts";
import { groupHash, topicHash } from "./topic-hash.ts";

type Topics = Pick<MetadataImage, "topicsByName" | "topicsById" | "brokers" | "provenance">;

/** Identifies the topic metadata at the start of a group epoch. */
export type GroupEpoch = Pick<ConsumerGroup, "epochKey" | "metadataHash">;

export class GroupTopics {
  private readonly current: () => Topics;
  private newest: Topics | null = null;
  /**
   * By `epochKey`: the topics against which the metadata hash was last verified. A change to either forces a recheck.
   */
  private readonly checked = new WeakMap<object, Topics["topicsByName"]>();

  /** The time and topics of the last regex resolution that found no change. */
  private readonly compared = new WeakMap<object, { topics: Topics["topicsByName"]; atMs: number }>();

  /**
   * Computed once per topic change. As in Kafka, a broker's new rack takes effect with the topic's next change, such as
   * that broker rejoining the ISR.
   */
  private readonly hashes = new WeakMap<TopicImage, bigint>();

  constructor(current: () => Topics) {
    this.current = current;
  }

  /** Notes the newest topics. Requests see them a little later, when every part of the node has applied them. */
  learn(image: Topics): void {
    if (image.provenance.offset > (this.newest?.provenance.offset ?? -1)) this.newest = image;
  }

  /**
   * For the id in a committed offset. Its topic existed when some coordinator accepted the commit, and this broker was
   * elected by later metadata than that coordinator had. So an unknown id is that of a deleted topic.
   */
  isDeleted(topicId: string): boolean {
    return this.newest !== null && !this.newest.topicsById.has(topicId);
  }

  byName(name: string): TopicImage | undefined {
    return this.current().topicsByName.get(name);
  }

  names(): string[] {
    return [...this.current().topicsByName.keys()];
  }

  /** The metadata offset, which increases with every metadata change. */
  get version(): number {
    return this.current().provenance.offset;
  }

  /** When the group's patterns were last resolved, or -Infinity if they have changed since. */
  matchedMs({ patterns }: ConsumerGroup): number {
    return this.compared.get(patterns)?.atMs ?? -Infinity;
  }

  matched({ patterns }: ConsumerGroup, atMs: number): void {
    this.compared.set(patterns, { topics: this.current().topicsByName, atMs });
  }

  /** Whether topics may have been created since the group's patterns were last resolved. */
  areNewFor({ patterns }: ConsumerGroup): boolean {
    const { topicsByName } = this.current();
    const compared = this.compared.get(patterns);
    if (compared !== undefined) return compared.topics !== topicsByName;
    for (const { version } of patterns.values()) if (version < this.version) return true;
    return false;
  }

  /** An object whose identity changes whenever any topic changes. */
  get all(): object {
    return this.current().topicsByName;
  }

  nameOf(topicId: string): string | undefined {
    return this.current().topicsById.get(topicId)?.name;
  }

  /** Returns the named topics, skipping those that do not exist. */
  existing(names: Iterable<string>): TopicImage[] {
    return [...names].map((name) => this.byName(name)).filter((topic) => topic !== undefined);
  }

  /** Whether the group's subscribed topics have changed since its epoch began. */
  haveChangedFor(group: ConsumerGroup): boolean {
    const { topicsByName } = this.current();
    if (this.checked.get(group.epochKey) === topicsByName) return false;
    if (hasUnresolvedPattern(group)) return false; // resolving the pattern will bump the epoch
    if (this.hashFor(group) !== group.metadataHash) return true;
    this.checked.set(group.epochKey, topicsByName);
    return false;
  }

  /** Like `haveChangedFor`, for a group that subscribes to `names`. */
  haveChanged({ epochKey, metadataHash }: GroupEpoch, names: Iterable<string>): boolean {
    const { topicsByName } = this.current();
    if (this.checked.get(epochKey) === topicsByName) return false;
    if (this.hashOfAll(names) !== metadataHash) return true;
    this.checked.set(epochKey, topicsByName);
    return false;
  }

  /** Hashes the group's subscribed topics. Returns 0 if there are none. */
  hashFor(group: ConsumerGroup): bigint {
    return this.hashOfAll(subscribedTopics(group));
  }

  /** Hashes the named topics, skipping those that do not exist. */
  hashOfAll(names: Iterable<string>): bigint {
    const topics = this.existing(names);
    return groupHash(new NameMap(topics.map((topic) => [topic.name, this.hashOf(topic)])));
  }

  private hashOf(topic: TopicImage): bigint {
    let hash = this.hashes.get(topic);
    if (hash === undefined) {
      hash = topicHash(topic, this.current().brokers);
      this.hashes.set(topic, hash);
    }
    return hash;
  }
}
