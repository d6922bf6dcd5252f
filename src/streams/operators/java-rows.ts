/** Reads the two kinds of changelog row in which Java's Kafka Streams differs from this library. */
import { int32, int64 } from "../bytes.ts";
import { StreamsError } from "../errors.ts";
import type { StateStore } from "../state/state-store.ts";
import type { RecordHeader } from "../topology/specs.ts";

/** A change that waits in the buffer of `suppress`. */
export interface Buffered {
  readonly timeMs: number;
  readonly timestamp: number;
  readonly oldValue: Uint8Array | null;
  readonly newValue: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

const NULL_LENGTH = -1;
const SAME_AS_PRIOR = -2;
const VARIABLE_SIZES = 1;

/** Reads fields in order. @throws RangeError */
class Fields {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  take(length: number): Uint8Array {
    if (length < 0 || this.#at + length > this.#bytes.length) throw new RangeError("A field is beyond the row's end.");
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  int32(): number {
    return int32(this.take(4), 0);
  }

  sized(length = this.int32()): Uint8Array | null {
    return length === NULL_LENGTH ? null : this.take(length);
  }

  /** After their count. */
  list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let count = this.int32(); count > 0; count--) items.push(read());
    return items;
  }

  /** Null unless `read` takes exactly all of the bytes. */
  static parse<Result>(bytes: Uint8Array, read: (fields: Fields) => Result | null): Result | null {
    const fields = new Fields(bytes);
    try {
      const result = read(fields);
      return fields.#at === bytes.length ? result : null;
    } catch (cause) {
      if (cause instanceof RangeError) return null;
      throw cause;
    }
  }
}

/** Whether the bytes are parts that each follow their length, as in our own rows. */
export function isPartList(bytes: Uint8Array): boolean {
  let at = 0;
  while (at + 4 <= bytes.length && int32(bytes, at) >= NULL_LENGTH) at += 4 + Math.max(0, int32(bytes, at));
  return at === bytes.length;
}

/**
 * Version 3, which Java has written since 2.5.1. Null if the row is not one.
 *
 *     timestamp (8) | offset (8) | topic | partition (4) | headers | prior value | old value | new value | time (8)
 */
export function javaBufferRow(bytes: Uint8Array): Buffered | null {
  return Fields.parse(bytes, (fields) => {
    const timestamp = int64(fields.take(16), 0);
    fields.sized();
    fields.int32();
    const headers = fields.list(() => ({ key: `${Buffer.from(fields.take(fields.int32()))}`, value: fields.sized() }));
    // The prior value is the one that the table last forwarded, which is our old value.
    const oldValue = fields.sized();
    const length = fields.int32();
    if (length !== SAME_AS_PRIOR) fields.sized(length);
    const newValue = fields.sized();
    return { timestamp, headers, oldValue, newValue, timeMs: int64(fields.take(8), 0) };
  });
}

/**
 * The values of the unmatched records of a join that share a key, side and time. Null if the row is not such a list.
 *
 *     1 | count (4) | { length (4) | side (1) | value }…
 */
export function javaUnmatchedValues(bytes: Uint8Array, side: number): Uint8Array[] | null {
  return Fields.parse(bytes, (fields) => {
    if (fields.take(1)[0] !== VARIABLE_SIZES) return null;
    const items = fields.list(() => fields.take(fields.int32()));
    return items.every((item) => item[0] === side) ? items.map((item) => item.subarray(1)) : null;
  });
}

export function unknownRow({ spec, topic }: StateStore): StreamsError {
  return new StreamsError(
    `The store ${spec.name} has a row in a format that is neither Odradek's nor that of Java's Kafka Streams 2.6 to 4.4. ` +
      `Run the application that wrote ${topic} until it has emitted what waits there, or reset this one with ` +
      "streams-application-reset.",
  );
}
