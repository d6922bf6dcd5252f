/** What Apache's tools print because they are written in Java: the order of hash maps, and the names of exceptions. */

import { compareText } from "../../../../base/compare-text.ts";
import { hashOrder, javaHash, topicPartitionHash } from "../../../../base/java-hash.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";

export function inNameOrder<T>(items: readonly T[], nameOf: (item: T) => string): T[] {
  return hashOrder(items, (item) => javaHash(nameOf(item)));
}

export function inIdOrder(ids: Iterable<number>): number[] {
  return hashOrder([...new Set(ids)], (id) => id);
}

export function inPartitionOrder<T extends TopicPartition>(items: readonly T[]): T[] {
  return hashOrder(items, ({ topic, partition }) => topicPartitionHash(topic, partition));
}

/** The order of a Java HashMap that was created with its final size as capacity. */
export function inPresizedOrder<T>(items: readonly T[], hashOf: (item: T) => number): T[] {
  return hashOrder(items, hashOf, 2 ** Math.ceil(Math.log2(Math.max(1, items.length))));
}

export function comparePartitions(left: TopicPartition, right: TopicPartition): number {
  return compareText(left.topic, right.topic) || left.partition - right.partition;
}

/** The errors that these tools can print and whose class is not named after the error. */
const irregularClasses: Partial<Record<ErrorName, string>> = {
  UNKNOWN_SERVER_ERROR: "UnknownServer",
  REQUEST_TIMED_OUT: "Timeout",
  INVALID_TOPIC_EXCEPTION: "InvalidTopic",
  INVALID_CONFIG: "InvalidConfiguration",
  TOPIC_AUTHORIZATION_FAILED: "TopicAuthorization",
  GROUP_AUTHORIZATION_FAILED: "GroupAuthorization",
  CLUSTER_AUTHORIZATION_FAILED: "ClusterAuthorization",
  KAFKA_STORAGE_ERROR: "KafkaStorage",
  NON_EMPTY_GROUP: "GroupNotEmpty",
};

export function exceptionClass(error: ErrorName): string {
  const regular = error.toLowerCase().replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase());
  return `org.apache.kafka.common.errors.${irregularClasses[error] ?? regular}Exception`;
}

/** As Throwable.toString for a broker's error; the message alone for any other failure. */
export function exceptionText(failure: Error): string {
  return failure instanceof KafkaError ? `${exceptionClass(failure.error)}: ${failure.message}` : failure.message;
}

/** As List.toString. */
export function listText(items: readonly string[]): string {
  return `[${items.join(", ")}]`;
}
