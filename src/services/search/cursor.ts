/** A position in a topic, as text. */
import { KafkaError } from "../../../protocol/errors.ts";

/** Stands for the end of a partition whose offsets are not known. A reader moves a position into the log. */
export const END = Number.MAX_SAFE_INTEGER;

const ID_LENGTH = 8;

export const CURSOR_PATTERN = `^[0-9.]+(~[A-Za-z0-9_-]{${ID_LENGTH}})?$`;

/**
 * The next offset of each partition, in partition order and joined by dots; 0 is left empty. After a tilde follows the
 * beginning of the topic's id.
 */
export function cursorOf(
  topicId: string,
  positions: Iterable<{ readonly partition: number; readonly offset: number }>,
): string {
  const offsets: (number | "")[] = [];
  for (const { partition, offset } of positions) offsets[partition] = offset || "";
  return `${offsets.join(".") || "0"}~${topicId.slice(0, ID_LENGTH)}`;
}

/** The cursor, moved back to the first of these records in each partition. They are in the order of their offsets. */
export function rewound(
  cursor: string,
  records: readonly { readonly partition: number; readonly offset: number }[],
): string {
  const [text = "", id = ""] = cursor.split("~");
  const positions = text.split(".").map((offset, partition) => ({ partition, offset: Number(offset) }));
  return cursorOf(id, [...positions, ...records.toReversed()]);
}

/** Returns a lookup of a partition's offset. A cursor without an id fits any topic. @throws KafkaError */
export function offsetsOf(cursor: string, topic: string, topicId: string): (partition: number) => number {
  const [text = "", id = ""] = cursor.split("~");
  if (!topicId.startsWith(id)) {
    const message = `The cursor is from another topic, or ${topic} was deleted and created again. Start without it.`;
    throw new KafkaError("UNKNOWN_TOPIC_ID", message);
  }
  const offsets = text.split(".");
  return (partition) => Number(offsets[partition] ?? 0);
}
