/** Drains the queues of a producer: sends ready batches to their leaders, expires old ones, and refreshes metadata. */
import type { Cancel } from "../../../base/ports.ts";
import type { Client, ClusterNode } from "../client.ts";
import { asKafkaError, isOutage, isRetriable } from "../errors.ts";
import { whileOverdue } from "../overdue.ts";
import { purpose } from "../requests/produce.ts";
import type { TopicMetadata } from "../topic-metadata.ts";
import { isContentError, type PartitionQueue } from "./partition-queue.ts";
import { produce } from "./produce-request.ts";
import { ProducerIdentity } from "./producer-identity.ts";
import type { ProducerSession } from "./producer-session.ts";
import type { ProducerSettings } from "./settings.ts";

export interface SenderOptions {
  readonly client: Client;
  readonly settings: ProducerSettings;
  readonly session: ProducerSession;
  readonly metadata: TopicMetadata;
  /** By topic and partition index. */
  readonly queues: ReadonlyMap<string, readonly PartitionQueue[]>;
  /** A caller waits for a flush or for buffer space. */
  ignoresLinger(): boolean;
  /** Batches may have completed, or the metadata may have changed. */
  onProgress(): void;
  /** Why the requests to a broker keep failing. The same message may come many times. */
  warn(message: string): void;
}

/** A leader change is usually over sooner, and is not worth a warning. */
const WARN_AFTER_MS = 1_000;

export class Sender {
  requestCount = 0;
  readonly #options: SenderOptions;
  /** Requests, by broker. */
  readonly #inFlight = new Map<number, number>();
  readonly #failingSinceMs = new Map<number, number>();
  /** Null without idempotence, and with transactions. */
  readonly #identity: ProducerIdentity | null;
  #isRenewing = false;
  #isScheduled = false;
  #isRefreshing = false;
  #cancelTimer: Cancel = () => {};

  constructor(options: SenderOptions) {
    const { client, metadata, session } = options;
    const { producer, transaction, clusterId = null } = session;
    this.#options = options;
    this.#identity = producer && !transaction ? new ProducerIdentity(client, metadata, producer, clusterId) : null;
  }

  /** Looks at the queues at the end of this turn of the event loop. */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.client.ports.clock.turnEnd(() => {
      this.#isScheduled = false;
      this.#drain();
    });
  }

  #drain(): void {
    const { client, metadata, queues, settings } = this.#options;
    const { clock } = client.ports;
    const nowMs = clock.ticksMs();
    const ignoresLinger = this.#options.ignoresLinger();
    const isReady = (queue: PartitionQueue): boolean => queue.readyAtMs(ignoresLinger) <= nowMs;
    const isSendable = (queue: PartitionQueue): boolean =>
      isReady(queue) && !this.#dropsNext(queue) && !this.#awaitsRewrite(queue);
    const all = withBatches(queues);
    // The batches of a closed client fail now, also those that wait for a leader.
    for (const queue of all) queue.expire(client.isClosed ? Infinity : nowMs);
    this.#identity?.follow(this.#forgetProducer);
    let sendable = all.filter(isSendable);
    if (this.#identity?.producer === null && sendable.length > 0) {
      for (const queue of sendable) queue.stalled(nowMs);
      void this.#renewProducerId(this.#identity);
      sendable = [];
    }
    const byLeader = Map.groupBy(sendable, (queue) => metadata.leaderOf(queue.topic, queue.partition).leaderId);
    const leaderless = byLeader.get(-1);
    if (leaderless !== undefined) this.#waitForLeaders(leaderless, nowMs);
    if (byLeader.delete(-1) || (byLeader.size > 0 && metadata.isStale)) void this.#refreshMetadata();
    for (const [leaderId, led] of byLeader) {
      const unblocked = led.filter((queue) => queue.maySendTo(leaderId));
      for (let ready = unblocked; ready.length > 0; ready = ready.filter(isSendable)) {
        if ((this.#inFlight.get(leaderId) ?? 0) >= settings.inFlightMax) break;
        void this.#send(leaderId, oldestWithin(ready, settings.requestBytesMax));
      }
    }
    let wakeAtMs = Infinity;
    for (const queue of all) {
      wakeAtMs = Math.min(wakeAtMs, queue.expire(nowMs), isReady(queue) ? Infinity : queue.readyAtMs(ignoresLinger));
    }
    this.#cancelTimer();
    if (wakeAtMs < Infinity) this.#cancelTimer = clock.after(wakeAtMs - nowMs, () => this.#drain());
    this.#options.onProgress();
  }

  readonly #forgetProducer = (topic: string): void => {
    for (const queue of this.#options.queues.get(topic) ?? []) queue.forgetProducer();
  };

  /** One request at a time. In an outage the batches wait for the next one, or expire. */
  async #renewProducerId(identity: ProducerIdentity): Promise<void> {
    const { client, queues, settings, warn } = this.#options;
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    try {
      await identity.renew();
    } catch (failure) {
      const error = asKafkaError(client, failure);
      if (isOutage(failure)) warn(`Cannot get a new producer id, retrying: ${error.message}`);
      else for (const queue of withBatches(queues)) queue.dropWaiting(error);
      await client.sleep(settings.retryBackoffMs);
    }
    this.#isRenewing = false;
    this.wake();
  }

  #dropsNext(queue: PartitionQueue): boolean {
    const batch = queue.peek();
    const objection = batch.options.objection?.(queue.topic) ?? null;
    if (objection === null) return false;
    queue.drop(batch, objection);
    this.wake();
    return true;
  }

  #awaitsRewrite(queue: PartitionQueue): boolean {
    const batch = queue.peek();
    if (!batch.needsRewrite) return false;
    void batch
      .rewrite()
      ?.catch((failure: Error) => queue.drop(batch, failure))
      .then(() => this.wake());
    return true;
  }

  #waitForLeaders(queues: readonly PartitionQueue[], nowMs: number): void {
    this.#warnIfLeaderless(queues[0], nowMs);
    if (queues.some((queue) => this.#exists(queue))) this.#options.client.onProduceOutage?.();
    for (const queue of queues) queue.stalled(nowMs, !this.#exists(queue));
  }

  #exists({ topic, partition }: PartitionQueue): boolean {
    return this.#options.metadata.topics.get(topic)?.partitions[partition] !== undefined;
  }

  #warnIfLeaderless(queue: PartitionQueue | undefined, nowMs: number): void {
    if (queue === undefined || nowMs - queue.peek().createdMs < WARN_AFTER_MS) return;
    const { topic, partition } = queue;
    const reason = this.#exists(queue) ? "has no leader" : "does not exist";
    this.#options.warn(`Cannot produce to ${topic}-${partition}, retrying: the partition ${reason}.`);
  }

  async #send(leaderId: number, queues: readonly PartitionQueue[]): Promise<void> {
    const { client, settings } = this.#options;
    const session = this.#identity ?? this.#options.session;
    const count = (change: number): unknown =>
      this.#inFlight.set(leaderId, (this.#inFlight.get(leaderId) ?? 0) + change);
    this.requestCount++;
    for (const queue of queues) queue.sentTo = leaderId;
    count(1);
    const leader = client.brokers.get(leaderId);
    const cancel = whileOverdue(client.ports.clock, 0, () => this.#abandonIfReplaced(leader));
    const errors = await produce(client, settings, session, leaderId, queues);
    cancel();
    count(-1);
    this.wake();
    if (!errors.every(isContentError)) void this.#refreshMetadata();
    const retried = errors.find(isRetriable);
    const nowMs = client.ports.clock.ticksMs();
    if (retried !== undefined) client.onProduceOutage?.();
    if (retried === undefined) this.#failingSinceMs.delete(leaderId);
    else if (nowMs - this.#failingSinceMs.getOrInsertComputed(leaderId, () => nowMs) >= WARN_AFTER_MS) {
      client.transport.avoid?.(leader);
      this.#options.warn(`Cannot produce to broker ${leaderId}, retrying: ${retried.message}`);
    }
  }

  /**
   * Gives up a broker that has left the cluster, or the ISRs of the partitions in flight. Where it is still in sync it
   * may yet append the batches, and without idempotence their retries would be duplicates.
   */
  async #abandonIfReplaced(leader: ClusterNode | undefined): Promise<void> {
    const { client, metadata, queues, settings } = this.#options;
    client.transport.avoid?.(leader);
    await this.#refreshMetadata();
    if (leader === undefined) return;
    client.abandonIfMoved(leader, purpose);
    const sent = withBatches(queues).filter((queue) => queue.isInFlightTo(leader.nodeId));
    const moved = sent.filter(
      ({ topic, partition }) =>
        metadata.topics.get(topic)?.partitions[partition]?.isrNodes.includes(leader.nodeId) === false,
    );
    const isReplaced = moved.length > 0 && (settings.isIdempotent || moved.length === sent.length);
    const isFenced = !client.brokers.has(leader.nodeId);
    if (!isFenced && !isReplaced) return;
    client.transport.abandon?.(
      leader,
      purpose,
      `no response, and the broker has left the ${isFenced ? "cluster" : "ISR"}`,
    );
  }

  /** One request at a time, retry.backoff.ms apart. If it fails, the batches that need it retry or expire. */
  async #refreshMetadata(): Promise<void> {
    const { client, metadata, queues, settings } = this.#options;
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    await metadata.refresh([...queues.keys()]).catch(() => {});
    this.wake();
    void client.sleep(settings.retryBackoffMs).then(() => {
      this.#isRefreshing = false;
      this.wake();
    });
  }
}

function withBatches(queues: SenderOptions["queues"]): PartitionQueue[] {
  const found: PartitionQueue[] = [];
  for (const ofTopic of queues.values()) for (const queue of ofTopic) if (!queue.isEmpty) found.push(queue);
  return found;
}

/** The queues whose next batches fit into one request, oldest first; at least one. */
function oldestWithin(queues: readonly PartitionQueue[], requestBytesMax: number): readonly PartitionQueue[] {
  if (queues.length === 1) return queues;
  let bytes = 0;
  const sorted = queues.toSorted((a, b) => a.peek().createdMs - b.peek().createdMs);
  const { acks, replicationTimeoutMs } = (sorted[0] as PartitionQueue).peek().options;
  return sorted
    .filter((queue) => queue.peek().options.acks === acks)
    .filter((queue) => queue.peek().options.replicationTimeoutMs === replicationTimeoutMs)
    .filter((queue, index) => {
      bytes += queue.peek().sizeBytes;
      return index === 0 || bytes <= requestBytesMax;
    });
}
