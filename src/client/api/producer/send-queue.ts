/**
 * Feeds the messages of sends to a producer of the client layer. A send waits there for its topic's metadata and for
 * buffer space, and later sends to that topic wait behind it, so that messages keep the order of the calls.
 */
import { partitionForKey } from "../../../../protocol/partitioner.ts";
import type { Producer } from "../../producer/producer.ts";
import type { Delivery, DeliveryCallback } from "../../producer/producer-batch.ts";
import type { TopicInfo } from "../../topic-metadata.ts";
import { partitionMetadataOf } from "../bytes.ts";
import type { Connection } from "../connection.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { parsePartition } from "../options.ts";
import type { IHeaders, PartitionMetadata } from "../types/config.ts";
import type { ICustomPartitioner, Message, RecordMetadata, TopicMessages } from "../types/producer.ts";
import { isOwnPartitioner, Partitioners } from "./partitioners.ts";
import { PendingSend, partitionOf, recordOf } from "./pending-send.ts";

export interface Send {
  readonly topicMessages: readonly TopicMessages[];
  readonly delivery: Delivery;
  /** Added to each message. */
  readonly headers: IHeaders | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The messages of one send to one topic. */
interface Part {
  readonly send: Send;
  readonly topic: string;
  readonly pending: PendingSend;
  readonly callback: DeliveryCallback;
  readonly messages: readonly Message[];
  next: number;
  /** A partition beyond the known ones may have been added since, so the part refreshes the metadata once. */
  refresh: "unneeded" | "needed" | "done";
}

interface TopicState {
  info: TopicInfo | undefined;
  partitionMetadata: PartitionMetadata[];
  /** Null while no send waits. */
  waiting: Part[] | null;
}

export class SendQueue {
  readonly producer: Producer;
  readonly hasOwnPartitioner: boolean;
  readonly #connection: Connection;
  readonly #partitioner: ReturnType<ICustomPartitioner>;
  readonly #hashesKeys: boolean;
  readonly #topics = new Map<string, TopicState>();
  #isFull = false;

  constructor(producer: Producer, connection: Connection, createPartitioner: ICustomPartitioner) {
    this.producer = producer;
    this.hasOwnPartitioner = isOwnPartitioner(createPartitioner);
    this.#connection = connection;
    this.#partitioner = createPartitioner();
    this.#hashesKeys = createPartitioner === Partitioners.DefaultPartitioner;
  }

  /** Rejects with a failure of the client layer. */
  send(send: Send): Promise<RecordMetadata[]> {
    const pending = new PendingSend(send.delivery.acks !== 0);
    pending.expect(1 + send.topicMessages.length);
    for (const { topic, messages } of send.topicMessages) {
      const callback = pending.callbackFor(topic);
      const part: Part = { send, topic, pending, callback, messages, next: 0, refresh: "unneeded" };
      let state = this.#topics.get(topic);
      if (state === undefined) {
        state = { info: undefined, partitionMetadata: [], waiting: null };
        this.#topics.set(topic, state);
      }
      if (state.waiting === null && this.#isKnown(topic, state) && this.#append(part, state)) continue;
      // The caller may reuse its array.
      const rest = { ...part, messages: messages.slice(part.next), next: 0 };
      if (state.waiting !== null) state.waiting.push(rest);
      else {
        state.waiting = [rest];
        void this.#drain(topic, state);
      }
    }
    pending.done();
    return pending.result;
  }

  #isKnown(topic: string, state: TopicState): boolean {
    const info = this.producer.metadata.topics.get(topic);
    if (info === undefined || this.producer.partitionCount(topic) < info.partitions.length) return false;
    if (state.info !== info) state.partitionMetadata = info.partitions.map(partitionMetadataOf);
    state.info = info;
    return true;
  }

  async #drain(topic: string, state: TopicState): Promise<void> {
    for (let parts = state.waiting as Part[]; parts.length > 0; parts = state.waiting) {
      state.waiting = [];
      let next = 0;
      try {
        await this.#prepare(topic, state, parts);
        for (; next < parts.length; next++) {
          while (!this.#append(parts[next] as Part, state)) {
            await this.producer.waitForSpace();
            this.#isFull = false;
            await this.#prepare(topic, state, parts);
          }
        }
      } catch (failure) {
        for (const { pending } of parts.slice(next)) {
          pending.fail(failure);
          pending.done();
        }
      }
    }
    state.waiting = null;
    if (state.info === undefined) this.#topics.delete(topic);
  }

  async #prepare(topic: string, state: TopicState, parts: readonly Part[]): Promise<void> {
    while (!this.#isKnown(topic, state)) await this.producer.prepare(topic);
    if (!parts.some(({ refresh }) => refresh === "needed")) return;
    await this.producer.prepare(topic);
    for (const part of parts) part.refresh = "done";
    this.#isKnown(topic, state);
  }

  /** False if the rest of the part has to wait. */
  #append(part: Part, { partitionMetadata }: TopicState): boolean {
    const { topic, messages, pending, callback, send } = part;
    const nowMs = this.#connection.ports.clock.nowMs();
    const count = partitionMetadata.length;
    try {
      send.signal?.throwIfAborted();
      for (; part.next < messages.length; part.next++) {
        const message = messages[part.next] as Message;
        if (this.#isFull) return false;
        // The default partitioner needs the key's bytes, so for it the message is encoded first.
        // A custom partitioner gets the application's own message, as in kafkajs, which is encoded afterwards.
        const hashed = this.#hashesKeys ? recordOf(message, nowMs, send.headers) : null;
        const partition =
          hashed !== null && hashed.key !== null
            ? (partitionOf(message) ?? partitionForKey(hashed.key, count))
            : parsePartition(this.#partitioner({ topic, partitionMetadata, message }));
        if (partition >= count) {
          if (part.refresh === "done") throw noPartition(topic, partition, count);
          part.refresh = "needed";
          return false;
        }
        const record = hashed ?? recordOf(message, nowMs, send.headers);
        pending.expect(1);
        this.#isFull = !this.producer.send(topic, record, callback, partition, send.delivery);
      }
    } catch (failure) {
      pending.fail(failure);
    }
    pending.done();
    return true;
  }
}

function noPartition(topic: string, partition: number, count: number): Error {
  return new KafkaJSNonRetriableError(`Topic ${topic} has ${count} partitions, and no partition ${partition}.`);
}
