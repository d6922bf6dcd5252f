/** The subscriptions and assignments that members of a classic group exchange inside JoinGroup and SyncGroup. */

import { DecodeError } from "../../../protocol/bytes/decode-error.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import type { JoinGroupResponseMember } from "../../../protocol/generated/join-group.ts";
import { ConsumerProtocolAssignment } from "../../../protocol/generated/records/group/consumer-protocol-assignment.ts";
import { ConsumerProtocolSubscription } from "../../../protocol/generated/records/group/consumer-protocol-subscription.ts";
import type { RecordSchema } from "../../../protocol/message.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { Subscriber } from "../consumer/assignors.ts";
import { nested } from "../topic-partitions.ts";

export function encodeSubscription(
  topics: readonly string[],
  owned: readonly TopicPartition[],
  generationId: number,
  rackId: string | null,
  userData: Uint8Array | null = null,
): Uint8Array {
  const subscription = { topics: [...topics], userData, ownedPartitions: nested(owned), generationId, rackId };
  return encode(ConsumerProtocolSubscription, subscription);
}

export function decodeSubscriber({ memberId, groupInstanceId, metadata }: JoinGroupResponseMember): Subscriber {
  const { topics, ownedPartitions, generationId } = decode(ConsumerProtocolSubscription, metadata);
  return { memberId, instanceId: groupInstanceId, topics, owned: flat(ownedPartitions), generation: generationId };
}

export function encodeAssignment(
  partitions: readonly TopicPartition[],
  userData: Uint8Array | null = null,
): Uint8Array {
  return encode(ConsumerProtocolAssignment, { assignedPartitions: nested(partitions), userData });
}

export function decodeAssignment(bytes: Uint8Array): TopicPartition[] {
  return bytes.length === 0 ? [] : flat(decode(ConsumerProtocolAssignment, bytes).assignedPartitions);
}

/**
 * For showing another client's assignment, which can be any bytes: null if it cannot be read. Some clients leave out
 * the last field, the user data (KAFKA-18963), so a null one is appended. Bytes after the last field are ignored.
 */
export function readableAssignment(bytes: Uint8Array): TopicPartition[] | null {
  if (bytes.length === 0) return [];
  const completed = new Uint8Array(bytes.length + 4).fill(0xff);
  completed.set(bytes);
  try {
    return decodeAssignment(completed);
  } catch (cause) {
    if (cause instanceof DecodeError) return null;
    throw cause;
  }
}

export function subscriptionUserData(bytes: Uint8Array): Uint8Array | null {
  return decode(ConsumerProtocolSubscription, bytes).userData;
}

export function assignmentUserData(bytes: Uint8Array): Uint8Array | null {
  return bytes.length === 0 ? null : decode(ConsumerProtocolAssignment, bytes).userData;
}

type Nested = ConsumerProtocolAssignment["assignedPartitions"];

function flat(topics: Nested): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
}

function encode<Value>(schema: RecordSchema<Value>, value: Value): Uint8Array {
  const to = new Writer();
  to.int16(schema.versions[1]);
  schema.write(to, value, schema.versions[1]);
  return to.finishBytes();
}

/** A later version begins like the last known one. */
function decode<Value>(schema: RecordSchema<Value>, bytes: Uint8Array): Value {
  const from = new Reader(bytes);
  try {
    return schema.read(from, Math.min(from.int16(), schema.versions[1]));
  } catch (failure) {
    if (!(failure instanceof DecodeError)) throw failure;
    // Assigners for kafkajs put a version of their own before the fields of version 0.
    return schema.read(new Reader(bytes.subarray(2)), 0);
  }
}
