/**
 * Tagged fields of Odradek's own in Apache Kafka's messages and records. Apache Kafka and earlier releases skip a tag
 * that they do not know. Ours are far above Apache's, which count up from 0, so they come last.
 */
import { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export type OwnTag = readonly [tag: number, value: Uint8Array];

/** `tagsAt` is the position of the tagged fields in `body`. */
export function readOwnTag(body: Uint8Array, tagsAt: number, wanted: number): Uint8Array | null {
  const from = new Reader(body, tagsAt);
  for (let left = from.unsignedVarint(); left > 0; left--) {
    const tag = from.unsignedVarint();
    const value = from.raw(from.unsignedVarint());
    if (tag === wanted) return value;
  }
  return null;
}

/** Writes `body` with further tagged fields, which must be in ascending order. */
export function writeWithOwnTags(to: Writer, body: Uint8Array, tagsAt: number, tags: readonly OwnTag[]): void {
  const from = new Reader(body);
  to.raw(from.raw(tagsAt));
  to.unsignedVarint(from.unsignedVarint() + tags.length);
  to.raw(from.raw(from.remaining));
  for (const [tag, value] of tags) {
    to.unsignedVarint(tag);
    to.unsignedVarint(value.length);
    to.raw(value);
  }
}
