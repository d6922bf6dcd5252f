/** Sends the next batch of some partitions in one Produce request, and reports each result to its queue. */

import { KafkaError } from "../../../protocol/errors.ts";
import type { Client } from "../client.ts";
import { asKafkaError } from "../errors.ts";
import { ChannelError } from "../network/channel-error.ts";
import type { ConnectionCheck } from "../network/connection-check.ts";
import { type Appended, sendBatches } from "../requests/produce.ts";
import type { PartitionQueue } from "./partition-queue.ts";
import { newProducerId, type ProducerSession } from "./producer-session.ts";
import type { ProducerSettings } from "./settings.ts";

/** The batches must agree in `acks` and `replicationTimeoutMs`. Resolves with the errors that occurred. */
export async function produce(
  client: Client,
  settings: ProducerSettings,
  session: ProducerSession & { readonly check?: ConnectionCheck },
  leaderId: number,
  queues: readonly PartitionQueue[],
): Promise<KafkaError[]> {
  const sent = queues.map((queue) => {
    const batch = queue.take(session.producer);
    return { queue, batch, topic: queue.topic, partition: queue.partition, records: batch.close() };
  });
  const { acks = settings.acks, replicationTimeoutMs } = sent[0]?.batch.options ?? {};
  const options = { acks, transactionalId: settings.transactionalId, replicationTimeoutMs, check: session.check };
  let wasSent = true;
  let results: (Appended | KafkaError)[];
  try {
    if (session.transaction !== null) await session.transaction.add(queues);
    results = await sendBatches(client, leaderId, sent, options);
  } catch (failure) {
    wasSent = !(failure instanceof ChannelError) || failure.sent;
    const error = asKafkaError(client, failure);
    results = sent.map(() => error);
  }
  const errors: KafkaError[] = [];
  sent.forEach(({ queue, batch }, at) => {
    const result = results[at] as Appended | KafkaError;
    if (result instanceof KafkaError) {
      errors.push(result);
      queue.failed(batch, result, wasSent, client.ports.clock.ticksMs());
    } else queue.acknowledged(batch, result.baseOffset, result);
  });
  for (const queue of errors.length === 0 ? [] : queues.filter(({ needsSpareId }) => needsSpareId)) {
    // If this fails, the queue's next error asks again.
    newProducerId(client).then(
      (producer) => queue.setSpareId(producer),
      () => {},
    );
  }
  return errors;
}
