/** The partition leaders of the topics that a producer or consumer uses. */

import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataResponsePartition } from "../../protocol/generated/metadata.ts";
import type { Client } from "./client.ts";
import { isRetriable, topicFailureOf } from "./errors.ts";
import { noteTopicId } from "./typed-encodings.ts";

export interface PartitionLeader {
  /** -1 while the partition is offline. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

export interface TopicInfo {
  readonly name: string;
  readonly topicId: string;
  readonly isInternal: boolean;
  /** By partition index. */
  readonly partitions: readonly MetadataResponsePartition[];
}

const noLeader: PartitionLeader = { leaderId: -1, leaderEpoch: -1 };

export class TopicMetadata {
  readonly topics = new Map<string, TopicInfo>();
  /** Topics that the broker must not create, although it may create others. */
  readonly neverCreated = new Set<string>();
  readonly maxAgeMs: number;
  /** Changes whenever `topics` may have. */
  revision = 0;
  readonly #client: Client;
  readonly #allowAutoCreation: boolean;
  #refreshedMs = -Infinity;

  constructor(client: Client, allowAutoCreation: boolean) {
    this.#client = client;
    this.#allowAutoCreation = allowAutoCreation;
    this.maxAgeMs = client.properties.int("metadata.max.age.ms", 300_000);
  }

  /** Older than metadata.max.age.ms. */
  get isStale(): boolean {
    return this.#client.ports.clock.ticksMs() - this.#refreshedMs >= this.maxAgeMs;
  }

  leaderOf(topic: string, partition: number): PartitionLeader {
    return this.topics.get(topic)?.partitions[partition] ?? noLeader;
  }

  /**
   * One attempt; null asks for all topics. A topic that does not exist is removed from `topics`.
   * @throws KafkaError for an invalid name or a denied topic
   */
  async refresh(names: readonly string[] | null, mayCreate = true): Promise<void> {
    const creates = names !== null && mayCreate && this.#allowAutoCreation;
    if (creates && names.some((name) => this.neverCreated.has(name))) {
      await this.refresh(names, false);
      const missing = names.filter((name) => !this.topics.has(name) && !this.neverCreated.has(name));
      return missing.length === 0 ? undefined : this.refresh(missing);
    }
    const response = await this.#client.metadata(names, creates);
    this.#refreshedMs = this.#client.ports.clock.ticksMs();
    this.revision++;
    if (names === null) this.topics.clear();
    let rejection: KafkaError | undefined;
    for (const topic of response.topics) {
      const name = topic.name ?? "";
      const failure = topicFailureOf(topic, name, "Describe");
      if (failure !== null && !isRetriable(failure)) {
        // The other topics still get their leaders.
        rejection ??= new KafkaError(failure.error, `Cannot use topic ${name}: ${failure.message}`);
        continue;
      }
      const partitions = topic.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
      noteTopicId(name, this.#client.properties.string("bootstrap.servers") ?? "", topic.topicId);
      if (partitions.length === 0) this.topics.delete(name);
      else this.topics.set(name, { name, topicId: topic.topicId, isInternal: topic.isInternal, partitions });
    }
    if (rejection !== undefined) throw rejection;
  }
}
