/** `send` and `sendBatch`, for a producer and for a transaction: the checks, tracing, and the errors. */
import type { Delivery } from "../../producer/producer-batch.ts";
import { type Encoding, encodings, OutdatedEncodingError, type TopicEra } from "../../typed-encodings.ts";
import { compressionOf, isReplaced } from "../codecs.ts";
import { abortable, type Connection } from "../connection.ts";
import { CompressionTypes } from "../constants.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { checkOptions, expect, is, type Rules } from "../options.ts";
import { sendTracer } from "../tracing.ts";
import type { IHeaders } from "../types/config.ts";
import type {
  ProducerBatch,
  ProducerRecord,
  RecordMetadata,
  Sender,
  SendOptions,
  TopicMessages,
} from "../types/producer.ts";
import { checkMessage } from "./pending-send.ts";
import type { Send } from "./send-queue.ts";

export const compressionRule = is.oneOf(...Object.values(CompressionTypes));
const sendRules: Rules<SendOptions> = {
  acks: is.oneOf(-1, 0, 1),
  timeout: is.amount(0),
  compression: compressionRule,
  signal: is.signal,
};
const recordRules: Rules<ProducerRecord> = { ...sendRules, topic: is.name, messages: is.array };
const batchRules: Rules<ProducerBatch> = { ...sendRules, topicMessages: is.array };
/** An application that computes its timeouts would fill the map. */
const DELIVERIES_MAX = 100;

export interface SenderOptions {
  readonly connection: Connection;
  /** Otherwise a send with fewer acks is written without idempotence. */
  readonly needsAllAcks: boolean;
  readonly isTransactional: boolean;
  readonly compression: CompressionTypes;
  readonly hasOwnPartitioner: boolean;
  /** Must keep the order of its calls. */
  deliver(send: Send): Promise<RecordMetadata[]>;
}

export function createSender({
  connection,
  needsAllAcks,
  isTransactional,
  compression: usual,
  hasOwnPartitioner,
  deliver,
}: SenderOptions): Sender {
  const deliveries = new Map<number, Delivery>();

  function deliveryOf(options: SendOptions): Delivery {
    const { acks = -1, compression = usual, timeout = null } = options;
    if (needsAllAcks && acks !== -1) throw new KafkaJSNonRetriableError("An idempotent producer needs acks: -1.");
    if (deliveries.size >= DELIVERIES_MAX) deliveries.clear();
    // One decimal digit for each of the small options: a string would have to be built and hashed for each send.
    const key = (timeout ?? -1) * 1_000 + (acks + 1) * 100 + compression * 10 + Number(isReplaced(compression));
    return deliveries.getOrInsertComputed(key, () => ({
      ...compressionOf(compression),
      ...(timeout !== null && { replicationTimeoutMs: timeout }),
      acks,
      isTransactional,
    }));
  }

  /** By era, and by the delivery that it extends. Sends of one typed topic must share one, to share batches. */
  const typedDeliveries = new WeakMap<TopicEra, WeakMap<Delivery, Delivery>>();

  /** Its batches fail if their topic is replaced before they are sent. */
  function withEra(delivery: Delivery, era: TopicEra): Delivery {
    const objection = (topic: string): Error | null =>
      era.isOver && topic === era.topic ? new OutdatedEncodingError(topic) : (delivery.objection?.(topic) ?? null);
    return typedDeliveries
      .getOrInsertComputed(era, () => new WeakMap())
      .getOrInsertComputed(delivery, () => ({ ...delivery, objection }));
  }

  /** A transaction cannot go on after a failed send, so only a plain one is repeated. */
  async function sendTyped(record: ProducerRecord, encoding: Encoding): Promise<RecordMetadata[]> {
    const topicMessages = [{ topic: record.topic, messages: [...record.messages] }];
    try {
      return await send(topicMessages, record, [encoding]);
    } catch (failure) {
      if (!(failure instanceof OutdatedEncodingError) || isTransactional) throw failure;
      return send(topicMessages, record, [await encoding.repeat()]);
    }
  }

  function send(
    topicMessages: readonly TopicMessages[],
    options: SendOptions,
    typed?: readonly Encoding[],
  ): Promise<RecordMetadata[]> {
    for (const { topic, messages } of topicMessages) {
      expect("topic", topic, is.name);
      expect("messages", messages, is.array);
      for (const message of messages) checkMessage(topic, message, hasOwnPartitioner);
    }
    const { signal } = options;
    signal?.throwIfAborted();
    const delivery = typed?.reduce((each, { era }) => withEra(each, era), deliveryOf(options)) ?? deliveryOf(options);
    const start = (headers?: IHeaders): Promise<RecordMetadata[]> =>
      abortable(deliver({ topicMessages, delivery, headers, signal }), signal);
    if (!sendTracer.isOn) return start();
    const context = { topicMessages, headers: {} };
    return sendTracer.trace(context, async () => start(context.headers));
  }

  return {
    async send(given) {
      const record = checkOptions("send", given, recordRules, connection.warn);
      const encoding = encodings.get(record.messages);
      if (encoding !== undefined) return await sendTyped(record, encoding);
      return await send([{ topic: record.topic, messages: record.messages }], record);
    },
    async sendBatch(given) {
      const batch = checkOptions("sendBatch", given, batchRules, connection.warn);
      const entries = batch.topicMessages ?? [];
      const topicMessages = merged(entries);
      const byEra = new Map(
        entries.flatMap(({ messages }) => encodings.get(messages) ?? []).map((each) => [each.era, each]),
      );
      return await send(topicMessages, batch, [...byEra.values()]);
    },
  };
}

/** One entry for each topic, as the result has one for each partition. */
function merged(entries: readonly TopicMessages[]): TopicMessages[] {
  const topics = new Map<string, TopicMessages>();
  for (const { topic, messages } of entries) {
    expect("messages", messages, is.array);
    const own = topics.getOrInsertComputed(topic, () => ({ topic, messages: [] }));
    for (const message of messages) own.messages.push(message);
  }
  return [...topics.values()];
}
