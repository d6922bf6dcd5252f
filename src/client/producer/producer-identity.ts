/**
 * The id of an idempotent producer, and the cluster and topics that it is valid for.
 *
 * A new cluster at the same address may give that id to another producer. Each would then have batches dropped as
 * duplicates of the other's. A container image can have a fixed cluster id, so a new topic id counts as a sign too.
 * A transactional producer needs none of this: the coordinator rejects an id that it has not given out.
 */
import { ZERO_UUID } from "../../../base/uuid.ts";
import { Metadata, type MetadataRequest, type MetadataResponse } from "../../../protocol/generated/metadata.ts";
import type { Client } from "../client.ts";
import type { ConnectionCheck } from "../network/connection-check.ts";
import type { TopicMetadata } from "../topic-metadata.ts";
import { newProducerId } from "./producer-session.ts";
import type { ProducerId } from "./sequence.ts";

const TOPIC_IDS_VERSION_MIN = 10;

export class ProducerIdentity {
  /** Null from a change of the cluster or of a topic until `renew` has succeeded. */
  producer: ProducerId | null;
  readonly transaction = null;
  /** After a lost connection the producer has no other reason to read the metadata before it sends a batch. */
  check: ConnectionCheck;
  readonly #client: Client;
  readonly #metadata: TopicMetadata;
  #clusterId: string | null;
  /** By name, also of the topics that are missing now. */
  #topicIds: ReadonlyMap<string, string> = new Map();
  #revision = -1;
  #changeCount = 0;

  constructor(client: Client, metadata: TopicMetadata, producer: ProducerId, clusterId: string | null) {
    this.#client = client;
    this.#metadata = metadata;
    this.#clusterId = clusterId;
    this.producer = producer;
    this.check = checkOf(clusterId, this.#topicIds);
  }

  /** Calls `onReplaced` for each topic that the last metadata has with another id, or in another cluster. */
  follow(onReplaced: (topic: string) => void): void {
    const { revision, topics } = this.#metadata;
    const clusterId = this.#client.clusterId ?? this.#clusterId;
    if (revision === this.#revision && clusterId === this.#clusterId) return;
    const isNewCluster = differ(this.#clusterId, clusterId);
    const replaced = [...this.#topicIds].filter(([name, id]) => isNewCluster || differ(id, topics.get(name)?.topicId));
    this.#revision = revision;
    this.#clusterId = clusterId;
    this.#topicIds = new Map([...this.#topicIds, ...topics.values().map((each) => [each.name, each.topicId] as const)]);
    this.check = checkOf(clusterId, this.#topicIds);
    if (!isNewCluster && replaced.length === 0) return;
    this.producer = null;
    this.#changeCount++;
    for (const [name] of replaced) onReplaced(name);
  }

  /** One attempt. */
  async renew(): Promise<void> {
    const changeCount = this.#changeCount;
    const producer = await newProducerId(this.#client);
    if (changeCount === this.#changeCount) this.producer = producer;
  }
}

const isKnown = (id: string | null | undefined): boolean => Boolean(id) && id !== ZERO_UUID;

const differ = (one: string | null | undefined, other: string | null | undefined): boolean =>
  isKnown(one) && isKnown(other) && one !== other;

function checkOf(clusterId: string | null, topicIds: ReadonlyMap<string, string>): ConnectionCheck {
  return {
    message: Metadata,
    request: (version: number): MetadataRequest => ({
      topics: version < TOPIC_IDS_VERSION_MIN ? [] : [...topicIds.keys()].map((name) => ({ name, topicId: ZERO_UUID })),
      allowAutoTopicCreation: version < 4,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }),
    objection(response: MetadataResponse): string | null {
      if (differ(clusterId, response.clusterId)) return "the broker belongs to another cluster";
      const topic = response.topics.find(({ name, topicId }) => differ(topicIds.get(name ?? ""), topicId));
      return topic === undefined ? null : `topic ${topic.name} has another id on this broker`;
    },
  };
}
