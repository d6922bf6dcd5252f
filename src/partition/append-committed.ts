/** An append of the node's own to a partition that it leads, validated and awaited as a Produce with acks=all. */
import type { Clock } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { errorNameOf } from "./refusal.ts";
import type { ReplicaManager } from "./replica-manager.ts";
import { PendingOffsets } from "./waiters.ts";

const ACKS_ALL = -1;

/** @throws KafkaError */
export async function appendCommitted(
  clock: Clock,
  replicas: ReplicaManager,
  { topic, topicId, partition }: { readonly topic: string; readonly topicId: string; readonly partition: number },
  records: Uint8Array,
  timeoutMs: number,
): Promise<void> {
  const replica = replicas.online(topic, partition);
  if (replica.topicId !== topicId) throw new KafkaError("UNKNOWN_TOPIC_ID");
  let endOffset: number;
  try {
    const { firstOffset, lastOffset } = replica.append(records, ACKS_ALL, "client");
    endOffset = lastOffset + 1;
    replicas.trafficOf(topic).appended(endOffset - firstOffset, records.length);
  } catch (cause) {
    replicas.trafficOf(topic).refused(errorNameOf(cause), records.length);
    throw cause instanceof KafkaError ? cause : new KafkaError(errorNameOf(cause), String(cause), cause);
  }
  if (replica.unavailable !== null) throw new KafkaError(replica.unavailable);
  if (endOffset <= replica.highWatermark) return;
  await new Promise<void>((resolve, reject) => {
    const pending = new PendingOffsets(clock, timeoutMs, resolve);
    replica.wantCommit();
    pending.waitFor(replica.produces, endOffset, (error) => {
      if (error !== null) reject(new KafkaError(error));
    });
    pending.seal();
  });
}
