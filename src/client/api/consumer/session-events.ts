/** The instrumentation events and log lines of a group member. */
import type { TopicPartition } from "../../admin/topics.ts";
import type { FetchSummary } from "../../consumer/fetch-loop.ts";
import type { Membership } from "../../consumer/membership.ts";
import { nested } from "../../topic-partitions.ts";
import type { Connection } from "../connection.ts";
import { consumerEvents } from "./events.ts";

export class SessionEvents {
  readonly #connection: Connection;
  readonly #groupId: string;
  readonly #membership: Membership;
  #joiningSinceMs: number;
  /** Of the last GROUP_JOIN; null while the member joins. */
  #joined: object | null = null;
  /** After an outage or a crash, `resuming` lasts until GROUP_JOIN. */
  #state: "connected" | "outage" | "resuming" = "connected";

  constructor(connection: Connection, groupId: string, membership: Membership) {
    this.#connection = connection;
    this.#groupId = groupId;
    this.#membership = membership;
    this.#joiningSinceMs = connection.ports.clock.ticksMs();
  }

  /**
   * In an outage, kafkajs emits STOP, DISCONNECT and CRASH, and later CONNECT and GROUP_JOIN. Health checkers rely on
   * that. This consumer does not crash, so STOP comes last: checkers take it for "alive, but not ready".
   */
  outageBegan(): void {
    if (this.#state === "outage") return;
    this.#state = "outage";
    this.#connection.events.emit(consumerEvents.DISCONNECT);
    this.#connection.events.emit(consumerEvents.STOP);
  }

  /** The consumer keeps its partitions. Health checkers expect a GROUP_JOIN after a crash, so a heartbeat emits one. */
  crashedInPlace(error: Error): void {
    if (this.#state === "connected") this.#state = "resuming";
    this.#connection.events.emit(consumerEvents.CRASH, () => ({ error, groupId: this.#groupId, restart: true }));
  }

  /** An accepted heartbeat ends an outage, unless a partition may still be unreadable. */
  heartbeat(mayBeUnreadable: () => boolean): void {
    if (this.#state === "resuming" && this.#joined !== null) {
      // One heartbeat after CONNECT, since the first response may have begun a rebalance, which has its own GROUP_JOIN.
      this.#state = "connected";
      this.#connection.events.emit(consumerEvents.GROUP_JOIN, () => ({ ...this.#joined, isResumed: true }));
    } else if (this.#state === "outage" && !mayBeUnreadable()) this.#outageEnded();
    this.#connection.events.emit(consumerEvents.HEARTBEAT, () => ({
      ...this.#member(),
      groupGenerationId: this.#membership.epoch,
    }));
  }

  rebalancing(): void {
    this.#joined = null;
    this.#joiningSinceMs = this.#connection.ports.clock.ticksMs();
    this.#connection.events.emit(consumerEvents.REBALANCING, () => this.#member());
  }

  fetchStarted(nodeId: number): (response: FetchSummary) => void {
    const { events, ports } = this.#connection;
    const startMs = ports.clock.ticksMs();
    events.emit(consumerEvents.FETCH_START, () => ({ nodeId }));
    return ({ filledCount: numberOfBatches }) =>
      events.emit(consumerEvents.FETCH, () => ({
        nodeId,
        numberOfBatches,
        duration: Math.round(ports.clock.ticksMs() - startMs),
      }));
  }

  joined(owned: readonly TopicPartition[]): void {
    const { logger, events, ports } = this.#connection;
    const { memberId, generation } = this.#membership;
    const payload = {
      ...this.#member(),
      leaderId: generation?.leaderId ?? "",
      isLeader: generation?.leaderId === memberId,
      memberAssignment: Object.fromEntries(nested(owned).map(({ topic, partitions }) => [topic, partitions])),
      groupProtocol: generation?.protocolName ?? "consumer",
      duration: Math.round(ports.clock.ticksMs() - this.#joiningSinceMs),
    };
    logger.info("Consumer has joined the group", payload);
    this.#joined = payload;
    if (this.#state === "outage") this.#outageEnded();
    this.#state = "connected";
    events.emit(consumerEvents.GROUP_JOIN, () => payload);
  }

  /** The round-robin assigner of kafkajs gives every member its leader's topics. */
  unsubscribed(assigned: readonly TopicPartition[], topicsSubscribed: readonly string[]): void {
    const assignedTopics = [...new Set(assigned.map(({ topic }) => topic))];
    const payload = {
      ...this.#member(),
      generationId: this.#membership.epoch,
      assignedTopics,
      topicsSubscribed,
      topicsNotSubscribed: assignedTopics.filter((topic) => !topicsSubscribed.includes(topic)),
    };
    this.#connection.logger.warn(
      "The group assigned topics that this consumer does not subscribe to; it does not read them.",
      payload,
    );
    this.#connection.events.emit(consumerEvents.RECEIVED_UNSUBSCRIBED_TOPICS, () => payload);
  }

  #outageEnded(): void {
    this.#state = "resuming";
    this.#connection.logger.info("The cluster is available again", { groupId: this.#groupId });
    this.#connection.events.emit(consumerEvents.CONNECT);
  }

  #member(): { groupId: string; memberId: string } {
    return { groupId: this.#groupId, memberId: this.#membership.memberId };
  }
}
