/**
 * A member of a share group (KIP-932). It renews the locks of the records that it holds until they are acknowledged.
 * Records that it does not acknowledge are released when it closes.
 */

import { getOrInsert, groupBy } from "../../../base/portable.ts";
import type { Cancel } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { Client } from "../client.ts";
import { CoordinatorConnection } from "../coordinator-connection.ts";
import { ClientError } from "../errors.ts";
import { whileOverdue } from "../overdue.ts";
import type { ConsumerRecord } from "../requests/fetched-records.ts";
import { TopicMetadata } from "../topic-metadata.ts";
import { partitionName } from "../topic-partitions.ts";
import type { ConsumerEvents } from "./consumer.ts";
import { HeartbeatMembership } from "./heartbeat-membership.ts";
import type { Membership } from "./membership.ts";
import { Outages } from "./outages.ts";
import { Poller } from "./poller.ts";
import { type FetchSettings, fetchSettings, groupSettings } from "./settings.ts";
import { acknowledgeTypes, type SharePartition, ShareSession } from "./share-session.ts";
import { Subscription } from "./subscription.ts";

export type Acknowledgement = "accept" | "release" | "reject";

/** A share group has these as group configs, or not at all; Java's share consumer rejects them too. */
const unsupportedProperties = [
  "auto.offset.reset",
  "enable.auto.commit",
  "group.instance.id",
  "isolation.level",
  "group.protocol",
  "partition.assignment.strategy",
  "session.timeout.ms",
  "heartbeat.interval.ms",
  "group.remote.assignor",
];

/** A lock is renewed three times in its duration, so that one late renewal does not lose it. */
const RENEWALS_PER_LOCK = 3;

export class ShareConsumer {
  /** The most records that the next fetch from a broker acquires. `max.poll.records` limits it too. */
  fetchRecordsMax: () => number = () => Infinity;
  readonly #client: Client;
  readonly #events: ConsumerEvents;
  readonly #settings: FetchSettings;
  readonly #groupId: string;
  readonly #metadata: TopicMetadata;
  readonly #poller: Poller;
  readonly #outages: Outages;
  readonly #membership: Membership;
  readonly #assigned = new Map<string, SharePartition>();
  readonly #sessions = new Map<number, ShareSession>();
  /** By broker; -1 stands for the partitions without a leader. */
  readonly #inFlight = new Map<number, Promise<unknown>>();
  readonly #buffered: { readonly session: ShareSession; readonly records: ConsumerRecord[] }[] = [];
  /** By broker: cancels the timer of the next renewal. */
  readonly #renewals = new Map<number, Cancel>();
  /** The records that were polled and are not acknowledged yet. */
  readonly #polled = new Map<ConsumerRecord, ShareSession>();
  #isClosed = false;
  #acknowledgeFailure: string | null = null;

  /** Joins the group that `group.id` names. */
  constructor(client: Client, topics: readonly string[], events: ConsumerEvents) {
    const { properties } = client;
    const unsupported = unsupportedProperties.find((name) => properties.texts.has(name));
    if (unsupported !== undefined) throw new ClientError(`${unsupported} cannot be set when using a share group.`);
    const group = groupSettings(properties);
    this.#client = client;
    this.#events = events;
    this.#settings = fetchSettings(properties);
    this.#groupId = group.groupId;
    this.#metadata = new TopicMetadata(client, properties.boolean("allow.auto.create.topics", true));
    this.#poller = new Poller(client.ports.clock);
    this.#outages = new Outages(client, events.warn);
    const coordinator = new CoordinatorConnection(client, "group", group.groupId);
    const subscription = new Subscription(client, this.#metadata, topics, events.warn);
    this.#membership = new HeartbeatMembership("share", client, coordinator, group, subscription, {
      assigned: async (added) => {
        for (const partition of added) this.#assigned.set(partitionName(partition), partition as SharePartition);
        events.assignmentChanged?.(this.#assigned.size);
        this.#poller.notify();
      },
      revoked: async (removed) => {
        for (const partition of removed) this.#assigned.delete(partitionName(partition));
      },
    });
    this.#poller.watch(this.#membership.run());
  }

  /** None after the timeout or an interrupt. It acquires records only while none are buffered. */
  poll(timeoutMs: number, countMax = Infinity): Promise<ConsumerRecord[]> {
    return this.#poller.poll(timeoutMs, () => {
      const records = this.#takeBuffered(countMax);
      if (records.length === 0) this.#startFetches();
      return records;
    });
  }

  /** For a polled record. If its lock has ended, the broker would reject this and the acknowledgements beside it. */
  acknowledge(record: ConsumerRecord, type: Acknowledgement): void {
    const session = this.#polled.get(record);
    if (session === undefined) return;
    this.#polled.delete(record);
    if (session.locks.holds(record, this.#client.ports.clock.ticksMs())) {
      session.acknowledge(record, record.offset, record.offset, acknowledgeTypes[type]);
    } else {
      this.#acknowledgeFailed(`The lock on offset ${record.offset} of ${partitionName(record)} has ended.`);
    }
    session.locks.forget(record);
  }

  interrupt(): void {
    this.#poller.interrupt();
  }

  /** @throws ClientError if the last acknowledgements fail */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const cancel of this.#renewals.values()) cancel();
    await Promise.allSettled(this.#inFlight.values());
    this.#acknowledgeFailure = null;
    await Promise.all([...this.#sessions.values()].map((session) => session.close()));
    // If the request is lost, the member's session expires.
    await this.#membership.leave().catch(() => {});
    if (this.#acknowledgeFailure !== null) throw new ClientError(this.#acknowledgeFailure);
  }

  /** Skips the records whose locks have ended while they waited: the broker delivers those again. */
  #takeBuffered(countMax: number): ConsumerRecord[] {
    const nowMs = this.#client.ports.clock.ticksMs();
    const taken: ConsumerRecord[] = [];
    for (let first = this.#buffered[0]; first !== undefined && taken.length === 0; first = this.#buffered[0]) {
      const { session, records } = first;
      if (records.length <= countMax) this.#buffered.shift();
      for (const record of records.splice(0, countMax)) {
        if (session.locks.holds(record, nowMs)) {
          this.#polled.set(record, session);
          taken.push(record);
        } else session.locks.forget(record);
      }
    }
    return taken;
  }

  #startFetches(): void {
    const leaderOf = ({ topic, partition }: SharePartition): number =>
      this.#metadata.leaderOf(topic, partition).leaderId;
    const byLeader = groupBy(this.#assigned.values(), leaderOf);
    for (const [nodeId, session] of this.#sessions) if (!session.isEmpty) getOrInsert(byLeader, nodeId, () => []);
    for (const [nodeId, partitions] of byLeader) {
      if (!this.#inFlight.has(nodeId)) this.#inTurn(nodeId, () => this.#fetch(nodeId, partitions));
    }
  }

  /** Runs a session's request after the one in flight. */
  #inTurn(nodeId: number, request: () => Promise<void>): void {
    const running: Promise<void> = (this.#inFlight.get(nodeId)?.then(request) ?? request()).finally(() => {
      if (this.#inFlight.get(nodeId) === running) this.#inFlight.delete(nodeId);
    });
    this.#inFlight.set(nodeId, running);
    this.#poller.watch(running);
  }

  #scheduleRenewal(nodeId: number, session: ShareSession): void {
    if (this.#isClosed || this.#renewals.has(nodeId) || !session.isBusy) return;
    const renew = async (): Promise<void> => {
      const failure = await session.renew().finally(this.#findLeadersIfLate(0));
      if (failure !== null) {
        const { message } = this.#client.explain(failure) as Error;
        this.#events.warn(`The locks of records were not renewed, so they may be delivered again: ${message}`);
      }
      this.#renewals.delete(nodeId);
      this.#scheduleRenewal(nodeId, session);
    };
    const delayMs = session.lockDurationMs / RENEWALS_PER_LOCK;
    this.#renewals.set(
      nodeId,
      this.#client.ports.clock.after(delayMs, () => this.#inTurn(nodeId, renew)),
    );
  }

  async #fetch(nodeId: number, partitions: readonly SharePartition[]): Promise<void> {
    let failures: ReadonlyMap<string, unknown>;
    const cancel = this.#findLeadersIfLate(this.#settings.maxWaitMs);
    try {
      if (nodeId < 0) throw new KafkaError("LEADER_NOT_AVAILABLE", "The partition does not exist or has no leader.");
      const session = getOrInsert(this.#sessions, nodeId, () => this.#newSession(nodeId));
      const result = await session.fetch(partitions, this.fetchRecordsMax());
      this.#scheduleRenewal(nodeId, session);
      if (result.records.length > 0) this.#buffered.push({ session, records: result.records });
      failures = result.failures;
    } catch (failure) {
      failures = new Map(partitions.map((partition) => [partitionName(partition), failure]));
    }
    cancel();
    for (const key of partitions.map(partitionName)) {
      if (failures.has(key)) this.#outages.failed(key, failures.get(key));
      else this.#outages.ended(key);
    }
    if (failures.size === 0) return;
    this.#poller.notify();
    await this.#client.sleep(this.#settings.retryBackoffMs);
    // If this fails too, the next fetch fails again, and counts towards the outage.
    await this.#refresh(partitions).catch(() => {});
  }

  /** A broker that does not respond may have lost its partitions, and their new leaders get the next fetches. */
  #findLeadersIfLate(waitMs: number): Cancel {
    return whileOverdue(this.#client.ports.clock, waitMs, async () => {
      await this.#refresh([...this.#assigned.values()]);
      this.#poller.notify();
    });
  }

  #refresh(partitions: readonly SharePartition[]): Promise<void> {
    return this.#metadata.refresh([...new Set(partitions.map(({ topic }) => topic))]);
  }

  #newSession(nodeId: number): ShareSession {
    return new ShareSession({
      client: this.#client,
      settings: this.#settings,
      nodeId,
      groupId: this.#groupId,
      memberId: this.#membership.memberId,
      onAcknowledgeFailure: (failure) => this.#acknowledgeFailed((this.#client.explain(failure) as Error).message),
    });
  }

  #acknowledgeFailed(reason: string): void {
    this.#acknowledgeFailure = `Records were not acknowledged, and may be delivered again: ${reason}`;
    this.#events.warn(this.#acknowledgeFailure);
  }
}
