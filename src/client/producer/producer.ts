/**
 * A producer with the semantics of Java's: it partitions records, batches them in a bounded buffer, and retries in
 * order and without duplicates.
 *
 *     const producer = await Producer.create(client);
 *     await producer.prepare("events");
 *     if (!producer.send("events", record, callback)) await producer.waitForSpace();
 *     await producer.flush();
 */
import { assert } from "../../../base/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { HEADER_SIZE } from "../../../protocol/records/batch.ts";
import type { NewRecord } from "../../../protocol/records/builder.ts";
import type { Client } from "../client.ts";
import { ClientError } from "../errors.ts";
import { TopicMetadata } from "../topic-metadata.ts";
import { type BufferUsage, PartitionQueue } from "./partition-queue.ts";
import type { Delivery, DeliveryCallback, SentRecord } from "./producer-batch.ts";
import { openSession, type ProducerSession, type Transaction } from "./producer-session.ts";
import { Sender } from "./sender.ts";
import type { ProducerId } from "./sequence.ts";
import { type ProducerSettings, producerSettings } from "./settings.ts";

/** An upper bound of a record's lengths, deltas and attributes. */
const RECORD_OVERHEAD_MAX = 27;
const HEADER_OVERHEAD_MAX = 10;
/** A topic that the broker creates on demand is missing from the first responses. */
const MISSING_RESPONSES_BEFORE_WARNING = 5;

/** Where records without a key go until batch.size bytes have gone there (KIP-794). */
interface StickyPartition {
  readonly queue: PartitionQueue;
  bytes: number;
}

export class Producer {
  readonly settings: ProducerSettings;
  readonly metadata: TopicMetadata;
  readonly #client: Client;
  readonly #warn: (message: string) => void;
  readonly #session: ProducerSession;
  readonly #sender: Sender;
  readonly #queues = new Map<string, PartitionQueue[]>();
  readonly #sticky = new Map<string, StickyPartition>();
  readonly #usage: BufferUsage = { bytes: 0 };
  readonly #waiters = new Set<{ readonly bytesMax: number; resolve(): void }>();

  /**
   * Connects to get a producer id, if it is idempotent. It ends with its client.
   * `warn` receives problems that the producer keeps retrying; the same message may come many times.
   */
  static async create(
    client: Client,
    warn: (message: string) => void = () => {},
    settings = producerSettings(client.properties),
  ): Promise<Producer> {
    const session = await openSession(client, settings);
    if (!settings.isIdempotent || session.producer !== null) return new Producer(client, settings, session, warn);
    warn(
      "The broker has refused a producer id, so a retry can write a message twice. To prevent that, give this user " +
        "Write on a topic (before Kafka 2.8: IdempotentWrite on the cluster), and connect again.",
    );
    return new Producer(client, { ...settings, isIdempotent: false, sendsAlone: true }, session, warn);
  }

  /**
   * The successor of a transactional producer that has failed, in the next epoch. Its open transaction is aborted.
   * @throws KafkaError if another producer has taken the transactional id
   */
  async renew(failure: unknown): Promise<Producer> {
    const previous = { producer: this.#session.producer as ProducerId, failure };
    const session = await openSession(this.#client, this.settings, previous);
    return new Producer(this.#client, this.settings, session, this.#warn);
  }

  private constructor(
    client: Client,
    settings: ProducerSettings,
    session: ProducerSession,
    warn: (message: string) => void,
  ) {
    this.settings = settings;
    this.#client = client;
    this.#warn = warn;
    this.#session = session;
    this.metadata = new TopicMetadata(client, settings.createsTopics);
    this.#sender = new Sender({
      client,
      settings,
      session,
      metadata: this.metadata,
      queues: this.#queues,
      ignoresLinger: () => this.#waiters.size > 0,
      onProgress: () => this.#progressed(),
      warn,
    });
  }

  get requestCount(): number {
    return this.#sender.requestCount;
  }

  /** Waits up to max.block.ms until the partitions of the topic are known. The broker may create it. */
  async prepare(topic: string): Promise<void> {
    let missing = 0;
    const attempt = async (): Promise<void> => {
      await this.metadata.refresh([topic]);
      if (this.metadata.topics.has(topic)) return;
      if (++missing === MISSING_RESPONSES_BEFORE_WARNING) this.#warn(`Topic ${topic} does not exist; waiting for it.`);
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `Topic ${topic} does not exist; create it first.`);
    };
    await this.#client.retry(attempt, { timeoutMs: this.settings.blockMsMax });
    if (!this.#queues.has(topic)) this.#queues.set(topic, []);
    this.#addQueues();
  }

  /** Of a prepared topic, by the last metadata. */
  partitionCount(topic: string): number {
    // A topic that was created again may have fewer partitions than there are queues.
    const known = this.#queues.get(topic)?.length ?? 0;
    return Math.min(known, this.metadata.topics.get(topic)?.partitions.length ?? known);
  }

  /**
   * Copies the record into a batch. Returns false if the buffer is now full: then await `waitForSpace`.
   * `partition`, which must be below `partitionCount`, overrides the partitioner; `delivery` overrides
   * `settings.batch`.
   */
  send(
    topic: string,
    record: SentRecord,
    callback: DeliveryCallback,
    partition?: number,
    delivery?: Delivery,
  ): boolean {
    const { bufferBytes, ignoresKeys } = this.settings;
    const queues = this.#queues.get(topic);
    assert(queues !== undefined, "a topic is prepared before records are sent to it");
    const bytes = "contentAt" in record ? record.endAt - record.contentAt : contentBytes(record);
    const sizeError = this.sizeError(bytes);
    if (sizeError !== null) {
      callback(sizeError, -1, -1);
      return true;
    }
    const { key } = record;
    const index = partition ?? (key === null || ignoresKeys ? null : partitionForKey(key, this.partitionCount(topic)));
    const queue = index === null ? this.#stickyQueue(topic, queues, bytes) : queues[index];
    assert(queue !== undefined, "the partition exists");
    if (!queue.tryAppend(record, callback, delivery)) {
      queue.appendToNewBatch(record, callback, this.#client.ports.clock.ticksMs(), delivery);
      this.#sender.wake();
    }
    return this.#usage.bytes < bufferBytes;
  }

  /** The failure that `send` reports for a record with so many `contentBytes`; null if it fits. */
  sizeError(bytes: number): KafkaError | null {
    const { requestBytesMax } = this.settings;
    if (HEADER_SIZE + RECORD_OVERHEAD_MAX + bytes <= requestBytesMax) return null;
    const message = `A record of ${bytes} bytes does not fit into max.request.size (${requestBytesMax}).`;
    return new KafkaError("MESSAGE_TOO_LARGE", message);
  }

  /** Resolves when a quarter of the buffer is free. Batches leave it at the latest after delivery.timeout.ms. */
  waitForSpace(): Promise<void> {
    return this.#waitUntilAtMost(this.settings.bufferBytes * 0.75);
  }

  /** Resolves when every record has been acknowledged or has failed. */
  flush(): Promise<void> {
    return this.#waitUntilAtMost(0);
  }

  /** Flushes, then commits or aborts the records sent since the last transaction. Abort if any of them failed. */
  async endTransaction(shouldCommit: () => boolean): Promise<void> {
    const { transaction } = this;
    await this.flush();
    await transaction.end(shouldCommit());
  }

  /** @throws ClientError */
  get transaction(): Transaction {
    const { transaction } = this.#session;
    if (transaction === null) throw new ClientError("A transaction needs a transactional.id.");
    return transaction;
  }

  #waitUntilAtMost(bytesMax: number): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters.add({ bytesMax, resolve });
      this.#sender.wake();
    });
  }

  #progressed(): void {
    this.#addQueues();
    for (const waiter of this.#waiters) {
      if (this.#usage.bytes > waiter.bytesMax) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
  }

  /** For new topics, and for partitions that were added to a topic. */
  #addQueues(): void {
    for (const [topic, queues] of this.#queues) {
      const count = this.metadata.topics.get(topic)?.partitions.length ?? 0;
      while (queues.length < count) queues.push(new PartitionQueue(topic, queues.length, this.settings, this.#usage));
    }
  }

  #stickyQueue(topic: string, queues: readonly PartitionQueue[], bytes: number): PartitionQueue {
    let sticky = this.#sticky.get(topic);
    if (sticky === undefined || sticky.bytes >= this.settings.batchSizeBytes) {
      const online = queues.filter(({ partition }) => this.metadata.leaderOf(topic, partition).leaderId >= 0);
      const choices = online.length > 0 ? online : queues;
      sticky = { queue: choices[this.#client.ports.random.below(choices.length)] as PartitionQueue, bytes: 0 };
      this.#sticky.set(topic, sticky);
    }
    sticky.bytes += bytes + 1;
    return sticky.queue;
  }
}

export function contentBytes({ key, value, headers }: NewRecord): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  if (headers === undefined) return bytes;
  for (const header of headers)
    bytes += HEADER_OVERHEAD_MAX + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return bytes;
}
