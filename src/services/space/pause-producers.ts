/**
 * A follower that rejected records at its budget would leave the ISR. So it asks its leaders to reject the producers
 * that it would reject itself, and takes the records that the leaders have already.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { newPauseProducers } from "../../../protocol/generated/own/pause-producers.ts";
import type { Message } from "../../../protocol/message.ts";
import type { Reply } from "../../../protocol/own/messages/json-reply.ts";
import type { Peers } from "../../broker/internode/peers.ts";
import { LISTS_READERS, PAUSES_PRODUCERS_LEVEL } from "../../broker/metadata/candidates.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { SpaceHost } from "./host.ts";

/** A pause ends by itself, unless the follower repeats its request. */
const PAUSE_MS = 2_000;

export type PauseRequest = readonly (readonly [topicId: string, partition: number])[];

export const PauseProducers: Message<PauseRequest, Reply> = newPauseProducers();

export function pauseProducers({ replicas, clock }: SpaceHost, partitions: PauseRequest): Reply {
  if (!Array.isArray(partitions) || !partitions.every(Array.isArray))
    throw new KafkaError("INVALID_REQUEST", "PauseProducers needs a list of topic ids with partitions.");
  for (const [topicId, partition] of partitions) {
    const replica = replicas.getById(topicId, partition);
    if (replica !== undefined) replica.pausedUntilMs = clock.ticksMs() + PAUSE_MS;
  }
  return { errorCode: 0 };
}

/** Without a response, as from Apache Kafka or an earlier release, the follower stops replicating at its own limit. */
export function pauseLeaders(services: SpaceHost, peers: Peers, full: readonly Replica[]): void {
  const followers = full.filter(({ isFollower, role }) => isFollower && role.isr.includes(services.nodeId));
  for (const [leader, replicas] of Map.groupBy(followers, ({ role }) => role.leader)) {
    const level = services.image().brokers.get(leader)?.features.get(LISTS_READERS)?.max ?? 0;
    if (level < PAUSES_PRODUCERS_LEVEL) continue;
    const request = replicas.map(({ topicId, partition }) => [topicId, partition] as const);
    peers.send(leader, PauseProducers, request, 0, { timeoutMs: PAUSE_MS }).then(
      ({ errorCode }) => errorCode === 0 && pauseProducers(services, request),
      () => {},
    );
  }
}
