/**
 * A member of a share group (KIP-932). It renews the locks of the records that it holds until they are acknowledged,
 * and gives back those that its application does not poll soon. Records that it does not acknowledge are released when
 * it closes.
 */

import { assert } from "../../../base/assert.ts";
import type { Cancel } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { acknowledgeTypes } from "../../../protocol/share-acknowledge-types.ts";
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
import { CLOSE_TIMEOUT_MS, type FetchSettings, fetchSettings, groupSettings } from "./settings.ts";
import { ShareBuffer } from "./share-buffer.ts";
import { type OwnAcknowledgement, type SharePartition, ShareSession } from "./share-session.ts";
import { ShareStarts } from "./share-starts.ts";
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
/** While records are held: how often overdue ones are given back, and acknowledgements are sent without a fetch. */
const UPKEEP_INTERVAL_MS = 1_000;
/** How long the fetches from other brokers wait for that of a broker whose records were given back. */
const HEAD_START_MS = 100;

function copyOf(record: ConsumerRecord): ConsumerRecord {
  const copy = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);
  const headers = record.headers.map(({ key, value }) => ({ key, value: copy(value) }));
  return { ...record, key: copy(record.key), value: copy(record.value), headers };
}

export class ShareConsumer {
  /** The most records that the next fetch from a broker acquires. `max.poll.records` limits it too. */
  fetchRecordsMax: () => number = () => Infinity;
  /** Called if a broker has no `giveBack`, as Apache Kafka. That is found out at the latest with its first redelivery. */
  onCountsEveryDelivery: (() => void) | null = null;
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
  readonly #subscription: Subscription;
  readonly #starts = new ShareStarts();
  readonly #buffer = new ShareBuffer();
  /** By broker: cancels the timer of the next upkeep. */
  readonly #upkeeps = new Map<number, Cancel>();
  /** The brokers whose records were given back, in that order. */
  readonly #passedOver = new Set<number>();
  #cancelHeadStart: Cancel | null = null;
  /** The records that were polled and are not acknowledged yet. */
  readonly #polled = new Map<ConsumerRecord, ShareSession>();
  /** The records that wait for their session's next request, which gives them back. */
  readonly #returning = {
    giveBack: new Map<ShareSession, ConsumerRecord[]>(),
    fail: new Map<ShareSession, ConsumerRecord[]>(),
  };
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
    this.#subscription = subscription;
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

  /** After the first assignment. Resolves once the group will get every record that is sent from then on. */
  whenStarted(): Promise<void> {
    return this.#starts.wait(this.#client, this.#groupId, this.#subscription, (unfetched) => {
      const leaders = new Set(unfetched.map((partition) => this.#leaderOf(partition)));
      this.#startFetches((nodeId) => leaders.has(nodeId));
    });
  }

  /** None after the timeout or an interrupt. It acquires records only while none are buffered. */
  poll(timeoutMs: number, countMax = Infinity): Promise<ConsumerRecord[]> {
    return this.#poller.poll(timeoutMs, () => {
      const taken = this.#buffer.take(countMax, this.#client.ports.clock.ticksMs());
      if (taken === null) this.#fetchFairly();
      else for (const record of taken.records) this.#polled.set(record, taken.session);
      return taken?.records ?? [];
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

  /**
   * For a polled record that is acknowledged or given back much later. The result replaces it, and keeps no response in
   * memory. It has the content only if `giveBack` may have to poll it again.
   */
  detach(record: ConsumerRecord): ConsumerRecord {
    const session = this.#polled.get(record);
    assert(session !== undefined, "the record was polled, and is not acknowledged");
    const detached = session.mayKeep(record) ? copyOf(record) : { ...record, key: null, value: null, headers: [] };
    this.#polled.delete(record);
    this.#polled.set(detached, session);
    session.locks.transfer(record, detached);
    return detached;
  }

  /** Offers a polled record to the group again without using up its deliveries, or else polls it again itself. */
  giveBack(record: ConsumerRecord, type: OwnAcknowledgement = "giveBack"): void {
    const session = this.#polled.get(record);
    assert(session !== undefined, "the record was polled, and is not acknowledged");
    this.#polled.delete(record);
    const returning = this.#returning[type];
    if (returning.getOrInsertComputed(session, () => []).push(record) > 1) return;
    this.#inTurn(session.nodeId, async () => {
      const records = returning.get(session) as ConsumerRecord[];
      returning.delete(session);
      const kept = await session.giveBack(records, undefined, type).finally(this.#findLeadersIfLate(session.nodeId, 0));
      this.#buffer.add(session, kept, this.#client.ports.clock.ticksMs());
    });
  }

  /** Undoes the poll of a record. */
  putBack(record: ConsumerRecord): void {
    const session = this.#polled.get(record);
    assert(session !== undefined, "the record was polled, and is not acknowledged");
    this.#polled.delete(record);
    this.#buffer.add(session, [record], this.#client.ports.clock.ticksMs());
  }

  interrupt(): void {
    this.#poller.interrupt();
  }

  /**
   * With `givesBack`, the records that are not acknowledged do not count as delivered.
   * @throws ClientError if the last acknowledgements fail
   */
  async close({ givesBack = false } = {}): Promise<void> {
    this.#isClosed = true;
    for (const cancel of this.#upkeeps.values()) cancel();
    this.#cancelHeadStart?.();
    await Promise.allSettled(this.#inFlight.values());
    this.#acknowledgeFailure = null;
    for (const record of this.#polled.keys()) this.putBack(record);
    const closed = [...this.#sessions.values()].map(async (session) => {
      if (givesBack) await session.giveBack(this.#buffer.takeOverdue(session, Infinity), CLOSE_TIMEOUT_MS);
      await session.close();
    });
    await Promise.all(closed);
    // If the request is lost, the member's session expires.
    await this.#membership.leave().catch(() => {});
    if (this.#acknowledgeFailure !== null) throw new ClientError(this.#acknowledgeFailure);
  }

  /**
   * With long jobs, the first response fills the free handlers, and the other brokers' records are given back. Each of
   * those brokers then gets a head start in turn. Otherwise only the nearest broker's records would ever be handled.
   */
  #fetchFairly(): void {
    if (this.#cancelHeadStart !== null) return;
    const [first] = this.#passedOver;
    this.#startFetches((nodeId) => first === undefined || nodeId === first);
    if (first === undefined) return;
    this.#passedOver.delete(first);
    this.#cancelHeadStart = this.#client.ports.clock.after(HEAD_START_MS, () => {
      this.#cancelHeadStart = null;
      this.#poller.notify();
    });
  }

  #leaderOf({ topic, partition }: SharePartition): number {
    return this.#metadata.leaderOf(topic, partition).leaderId;
  }

  #startFetches(isWanted: (nodeId: number) => boolean): void {
    if (this.#isClosed) return;
    const unassigned = this.#starts.pending.filter((each) => !this.#assigned.has(partitionName(each)));
    const byLeader = Map.groupBy([...this.#assigned.values(), ...unassigned], (each) => this.#leaderOf(each));
    for (const [nodeId, session] of this.#sessions)
      if (!session.isEmpty) byLeader.getOrInsertComputed(nodeId, () => []);
    for (const [nodeId, partitions] of byLeader) {
      if (isWanted(nodeId) && !this.#inFlight.has(nodeId)) this.#inTurn(nodeId, () => this.#fetch(nodeId, partitions));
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

  /** `renewedMs` is when the oldest of the session's locks began. */
  #scheduleUpkeep(nodeId: number, session: ShareSession, renewedMs: number): void {
    if (this.#isClosed || this.#upkeeps.has(nodeId) || !session.isBusy) return;
    const { clock } = this.#client.ports;
    const renewalInMs = Math.max(0, renewedMs + session.lockDurationMs / RENEWALS_PER_LOCK - clock.ticksMs());
    const renews = renewalInMs <= UPKEEP_INTERVAL_MS;
    const upkeep = async (): Promise<void> => {
      await this.#upkeep(nodeId, session, renews).finally(this.#findLeadersIfLate(nodeId, 0));
      this.#upkeeps.delete(nodeId);
      this.#scheduleUpkeep(nodeId, session, renews ? clock.ticksMs() : renewedMs);
    };
    const cancel = clock.after(Math.min(renewalInMs, UPKEEP_INTERVAL_MS), () => this.#inTurn(nodeId, upkeep));
    this.#upkeeps.set(nodeId, cancel);
  }

  async #upkeep(nodeId: number, session: ShareSession, renews: boolean): Promise<void> {
    const { clock } = this.#client.ports;
    const overdue = this.#buffer.takeOverdue(session, clock.ticksMs());
    const kept = await session.giveBack(overdue);
    if (kept.length < overdue.length && this.#sessions.size > 1) this.#passedOver.add(nodeId);
    this.#buffer.add(session, kept, clock.ticksMs());
    await session.flush();
    const failure = renews ? await session.renew() : null;
    if (failure === null) return;
    const { message } = this.#client.explain(failure) as Error;
    this.#events.warn(`The locks of records were not renewed, so they may be delivered again: ${message}`);
  }

  async #fetch(nodeId: number, partitions: readonly SharePartition[]): Promise<void> {
    let failures: ReadonlyMap<string, unknown>;
    const cancel = this.#findLeadersIfLate(nodeId, this.#settings.maxWaitMs);
    try {
      if (nodeId < 0) throw new KafkaError("LEADER_NOT_AVAILABLE", "The partition does not exist or has no leader.");
      const session = this.#sessions.getOrInsertComputed(nodeId, () => this.#newSession(nodeId));
      const result = await session.fetch(partitions, this.fetchRecordsMax());
      const nowMs = this.#client.ports.clock.ticksMs();
      this.#scheduleUpkeep(nodeId, session, nowMs);
      this.#buffer.add(session, result.records, nowMs);
      failures = result.failures;
      const repeated = this.onCountsEveryDelivery && result.records.find(({ deliveryCount }) => deliveryCount !== 1);
      if (repeated) await session.probeGiveBack(repeated);
    } catch (failure) {
      failures = new Map(partitions.map((partition) => [partitionName(partition), failure]));
    }
    cancel();
    for (const key of partitions.map(partitionName)) {
      this.#starts.fetched(key, !failures.has(key));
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
  #findLeadersIfLate(nodeId: number, waitMs: number): Cancel {
    const broker = this.#client.brokers.get(nodeId);
    return whileOverdue(this.#client.ports.clock, waitMs, async () => {
      await this.#refresh([...this.#assigned.values()]);
      this.#client.abandonIfMoved(broker, "fetch");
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
      onCountsEveryDelivery: () => this.onCountsEveryDelivery?.(),
    });
  }

  #acknowledgeFailed(reason: string): void {
    this.#acknowledgeFailure = `Records were not acknowledged, and may be delivered again: ${reason}`;
    this.#events.warn(this.#acknowledgeFailure);
  }
}
