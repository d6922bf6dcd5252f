/** Encodes a long array of a response ahead of time, in steps, so that sending the response only joins the bytes. */

import { eachFew, SMALL_COUNT, type Steps } from "../../../../base/slices.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import type { Message } from "../../../../protocol/message.ts";

/** Encoding fewer elements than this takes well under a slice. */
export const LARGE_ARRAY_LENGTH = 1_024;
const ITEMS_PER_STEP = 4;
const CHUNK_BYTES = 256 << 10;

const encodedArrays = new WeakMap<readonly unknown[], readonly Uint8Array[]>();

/** The array must not change afterwards. One step encodes `perStep` items. */
export function* encodeAhead<Item>(
  items: readonly Item[],
  perStep: number,
  write: (to: Writer, item: Item) => void,
): Steps {
  const to = new Writer(CHUNK_BYTES);
  const chunks: Uint8Array[] = [];
  for (let from = 0; from < items.length; from += perStep) {
    for (const item of items.slice(from, from + perStep)) write(to, item);
    // Large chunks are sent by reference; small ones would be copied again, in one step.
    if (to.length >= CHUNK_BYTES / 2) chunks.push(...to.finish());
    yield;
  }
  chunks.push(...to.finish());
  encodedArrays.set(items, chunks);
}

/**
 * What to give a generated encoder in place of the array. The encoder writes the length and then iterates: if the
 * array was encoded ahead, that iteration writes its bytes and yields no item.
 */
export function orEncoded<Item>(to: Writer, items: Item[]): Item[] {
  const chunks = encodedArrays.get(items);
  if (chunks === undefined) return items;
  const writeChunks = (): Iterator<Item> => {
    for (const chunk of chunks) to.raw(chunk);
    return [].values();
  };
  return { length: items.length, [Symbol.iterator]: writeChunks } as Item[];
}

/** The message, with an encoder that takes this array of the response as `encodeAhead` has left it. */
export function withEncodedArray<Request, Key extends string, Response extends Record<Key, unknown[]>>(
  message: Message<Request, Response>,
  key: Key,
): Message<Request, Response> {
  return {
    ...message,
    writeResponse: (to, response, version) =>
      message.writeResponse(to, { ...response, [key]: orEncoded(to, response[key]) }, version),
  };
}

/** The items that pass the filter, encoded ahead if they are many. It does not yield for a few. */
export function* filterAndEncode<Item>(
  items: Iterable<Item>,
  keeps: (item: Item) => boolean,
  write: (to: Writer, item: Item) => void,
): Steps<Item[]> {
  const kept: Item[] = [];
  yield* eachFew(items, (item) => keeps(item) && kept.push(item));
  if (kept.length > SMALL_COUNT) yield* encodeAhead(kept, ITEMS_PER_STEP, write);
  return kept;
}
