/** Topic name validation, and the names of Kafka's internal topics. As Kafka's Topic. */
import { MIRROR_STATE, REMOTE_LOG_METADATA, SCHEMAS } from "../config/own-topics.ts";

export const CONSUMER_OFFSETS = "__consumer_offsets";
export const TRANSACTION_STATE = "__transaction_state";
export const SHARE_GROUP_STATE = "__share_group_state";
export { MIRROR_STATE, REMOTE_LOG_METADATA, SCHEMAS };
export const CLUSTER_METADATA = "__cluster_metadata";

/** A node creates these when it first needs them, so no other topic may take their directories. */
export const RESERVED_TOPICS: readonly string[] = [
  CONSUMER_OFFSETS,
  TRANSACTION_STATE,
  SHARE_GROUP_STATE,
  MIRROR_STATE,
  REMOTE_LOG_METADATA,
  SCHEMAS,
  CLUSTER_METADATA,
];

const NAME_LENGTH_MAX = 249;

/** Topics that clients may read, but that only coordinators write. */
export function isInternalTopic(name: string): boolean {
  return name === CONSUMER_OFFSETS || name === TRANSACTION_STATE || name === SHARE_GROUP_STATE;
}

/** Also those that Metadata does not flag as internal. */
export function isListedAsInternal(name: string): boolean {
  return isInternalTopic(name) || name === MIRROR_STATE || name === REMOTE_LOG_METADATA;
}

/** The reason why a topic name is invalid, or null if it is valid. */
export function topicNameProblem(name: string): string | null {
  const reason = reasonInvalid(name);
  return reason === null ? null : `Topic name is invalid: ${reason}`;
}

function reasonInvalid(name: string): string | null {
  if (name === "") return "the empty string is not allowed";
  if (name === "." || name === "..") return `'${name}' is not allowed`;
  if (name.length > NAME_LENGTH_MAX) {
    return `the length of '${name}' is longer than the max allowed length ${NAME_LENGTH_MAX}`;
  }
  if (/^[a-zA-Z0-9._-]+$/.test(name)) return null;
  return `'${name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`;
}

/** Metric names do not distinguish "." from "_", so two topic names may not differ only in those. */
export function hasCollisionChars(name: string): boolean {
  return name.includes(".") || name.includes("_");
}

export function unifyCollisionChars(name: string): string {
  return name.replaceAll(".", "_");
}

/** A broker lists this among the features of its registration if the file names of a log directory ignore case. */
export const IGNORES_CASE_FEATURE = "odradek.file.names.ignore.case";
