/** Looks up the end offsets of partitions at their leaders, for share groups and the expiry of offsets. */

import { NameMap } from "../../../base/name-map.ts";
import type { Ports } from "../../../base/ports.ts";
import { type ErrorName, errorName } from "../../../protocol/errors.ts";
import { ListOffsets, type ListOffsetsRequest } from "../../../protocol/generated/list-offsets.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import { ChannelError, type ChannelFailure } from "../../client/network/channel-error.ts";
import type { LiveConfig } from "../config/live.ts";
import type { EndOffset, ShareGroupPorts } from "../groups/share/share-groups.ts";
import { type MetadataImage, NO_LEADER } from "../metadata/image.ts";
import type { MetadataPublisher } from "../metadata/publisher.ts";
import type { SharePersister } from "../share/persister.ts";
import { BrokerChannels } from "./broker-channels.ts";
import { interBrokerLogin } from "./peer-sasl.ts";

export interface ShareGroupParts {
  /** For connections to other brokers. */
  readonly ports: Ports;
  readonly config: LiveConfig;
  readonly publisher: Pick<MetadataPublisher, "image" | "subscribe">;
  readonly persister: SharePersister;
}

export function shareGroupPorts({ ports, config, publisher, persister }: ShareGroupParts): ShareGroupPorts {
  const ends = new EndOffsets(ports, config, () => publisher.image);
  publisher.subscribe(({ after }) => ends.imageChanged(after));
  return { persister, endOffsets: ends.lookUp, close: () => ends.close() };
}

const LATEST = -1;
const EARLIEST = -2;
/** The replica id of a request that is not from a follower. */
const CONSUMER = -1;
const READ_UNCOMMITTED = 0;
/** A request is retried if the connection is refused or closed. */
const ATTEMPTS = 5;

class EndOffsets {
  private readonly image: () => MetadataImage;
  private readonly channels: BrokerChannels;

  constructor(ports: Ports, config: LiveConfig, image: () => MetadataImage) {
    const { nodeId, interBrokerListenerName: listener } = config.static;
    const profile = { clientId: `broker-${nodeId}-end-offsets`, login: interBrokerLogin(config, ports) };
    this.image = image;
    this.channels = new BrokerChannels({ ports, listener, purpose: "end offsets", profile, image });
  }

  readonly lookUp: ShareGroupPorts["endOffsets"] = async (partitions, which = "end") => {
    const byLeader = Map.groupBy(partitions, (partition) => this.leaderOf(partition));
    const ends = new Map<TopicPartition, EndOffset>();
    const lookups = [...byLeader].map(async ([leader, group]) => {
      const results = leader === null ? null : await this.listOffsetsAt(leader, requestFor(group, which));
      for (const each of group) {
        const missing = results === null ? "LEADER_NOT_AVAILABLE" : "UNKNOWN_TOPIC_OR_PARTITION";
        ends.set(each, results?.(each) ?? { error: missing, offset: LATEST });
      }
    });
    await Promise.all(lookups);
    return partitions.map((partition) => ends.get(partition) as EndOffset);
  };

  imageChanged(image: MetadataImage): void {
    this.channels.imageChanged(image);
  }

  close(): void {
    this.channels.close();
  }

  private leaderOf({ topic, partition }: TopicPartition): number | null {
    const leader = this.image().topicsByName.get(topic)?.partitions.get(partition)?.leader ?? NO_LEADER;
    return this.channels.isAlive(leader) ? leader : null;
  }

  private async listOffsetsAt(
    leader: number,
    request: ListOffsetsRequest,
  ): Promise<(partition: TopicPartition) => EndOffset | undefined> {
    for (let attempt = 1; ; attempt++) {
      try {
        const channel = this.channels.to(leader);
        if (channel === null) return () => ({ error: "LEADER_NOT_AVAILABLE", offset: LATEST });
        const { topics } = await channel.send(ListOffsets, request);
        const found = new NameMap(
          topics.map(({ name, partitions: results }) => [
            name,
            new Map(results.map((each) => [each.partitionIndex, each])),
          ]),
        );
        return ({ topic, partition }) => {
          const result = found.get(topic)?.get(partition);
          return result && { error: errorName(result.errorCode), offset: result.offset };
        };
      } catch (cause) {
        if (!(cause instanceof ChannelError)) throw cause;
        const isRetriable = cause.failure === "disconnected" || cause.failure === "refused";
        if (isRetriable && attempt < ATTEMPTS) continue;
        return () => ({ error: errorAfter(cause.failure), offset: LATEST });
      }
    }
  }
}

function errorAfter(failure: ChannelFailure): ErrorName {
  if (failure === "timeout") return "REQUEST_TIMED_OUT";
  return failure === "unsupportedVersion" ? "UNKNOWN_SERVER_ERROR" : "NETWORK_EXCEPTION";
}

function requestFor(partitions: readonly TopicPartition[], which: "start" | "end"): ListOffsetsRequest {
  const topics = new NameMap<TopicPartition[]>();
  for (const each of partitions) topics.getOrInsertComputed(each.topic, () => []).push(each);
  return {
    replicaId: CONSUMER,
    isolationLevel: READ_UNCOMMITTED,
    topics: Array.from(topics, ([name, group]) => ({
      name,
      partitions: group.map(({ partition }) => {
        return { partitionIndex: partition, currentLeaderEpoch: -1, timestamp: which === "end" ? LATEST : EARLIEST };
      }),
    })),
    timeoutMs: 0,
  };
}
