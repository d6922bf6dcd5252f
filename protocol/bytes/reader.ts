/**
 * Reads Kafka's primitive types from untrusted bytes. A connection reuses one Reader through `point`. Every length and
 * count is checked against the remaining bytes before anything is allocated. Byte strings are returned as views of a
 * large input, and as copies from a small one. Malformed input throws DecodeError.
 */
import { DecodeError } from "./decode-error.ts";
import type { KnownTexts } from "./known-texts.ts";
import { partOf } from "./part.ts";
import { utf8Length, utf8Text, uuidText } from "./text.ts";

/** The value of a bytes field that a version lacks. It is empty, so it is safe to share. */
export const noBytes: Uint8Array = new Uint8Array(0);

const STRING_LENGTH_MAX = 0x7fff;

export class Reader {
  private input: Uint8Array;
  private at: number;
  private end: number;
  /** The sum of the array lengths read since the last `point`, including nested arrays. */
  private elements = 0;
  /** A message with more elements is rejected: three encoded bytes can decode to hundreds of bytes of objects. */
  elementsMax = Infinity;
  /** A string cache, for a reader that is reused for many messages. */
  texts: KnownTexts | null = null;

  constructor(bytes: Uint8Array = noBytes, start = 0, end: number = bytes.length) {
    this.input = bytes;
    this.at = start;
    this.end = end;
  }

  /** Resets the reader to a new input. */
  point(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    this.input = bytes;
    this.at = start;
    this.end = end;
    this.elements = 0;
    return this;
  }

  /** The number of array elements decoded, from which a caller can estimate the message's memory use. */
  get elementCount(): number {
    return this.elements;
  }

  get position(): number {
    return this.at;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  skip(length: number): void {
    this.take(length);
  }

  /** Advances by `length` bytes and returns their start position. */
  private take(length: number): number {
    const start = this.at;
    if (length > this.end - start) throw new DecodeError(`${length} bytes expected, ${this.end - start} remain`);
    this.at = start + length;
    return start;
  }

  bool(): boolean {
    return this.input[this.take(1)] !== 0;
  }

  int8(): number {
    return ((this.input[this.take(1)] as number) << 24) >> 24;
  }

  int16(): number {
    const start = this.take(2);
    const bytes = this.input;
    return (((bytes[start] as number) << 24) >> 16) | (bytes[start + 1] as number);
  }

  uint16(): number {
    return this.int16() & 0xffff;
  }

  int32(): number {
    const start = this.take(4);
    const bytes = this.input;
    return (
      ((bytes[start] as number) << 24) |
      ((bytes[start + 1] as number) << 16) |
      ((bytes[start + 2] as number) << 8) |
      (bytes[start + 3] as number)
    );
  }

  uint32(): number {
    return this.int32() >>> 0;
  }

  /** Exact within ±(2^53-1). The int64 minimum and maximum become ±Infinity; any other value is rejected. */
  int64(): number {
    const high = this.int32();
    const low = this.uint32();
    if (high === 0x7fff_ffff && low === 0xffff_ffff) return Infinity;
    if (high === -0x8000_0000 && low === 0) return -Infinity;
    const value = high * 0x1_0000_0000 + low;
    if (!Number.isSafeInteger(value)) throw new DecodeError("int64 outside ±(2^53-1)");
    return value;
  }

  /** As `int64`, but rounds a value beyond ±(2^53-1), as record timestamps are. For times that are only compared. */
  roundedInt64(): number {
    const high = this.int32();
    const low = this.uint32();
    if (high === 0x7fff_ffff && low === 0xffff_ffff) return Infinity;
    if (high === -0x8000_0000 && low === 0) return -Infinity;
    return high * 0x1_0000_0000 + low;
  }

  /** An int64 with all 64 bits preserved. */
  hash64(): bigint {
    return (BigInt(this.int32()) << 32n) | BigInt(this.uint32());
  }

  float64(): number {
    const start = this.take(8);
    return new DataView(this.input.buffer, this.input.byteOffset + start, 8).getFloat64(0);
  }

  /** At most five bytes; 0 to 2^32-1. */
  unsignedVarint(): number {
    const bytes = this.input;
    const end = this.end;
    let at = this.at;
    let value = 0;
    for (let shift = 0; shift <= 28; shift += 7) {
      if (at >= end) throw new DecodeError("unterminated varint");
      const byte = bytes[at++] as number;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.at = at;
        return value >>> 0;
      }
    }
    throw new DecodeError("a varint is longer than five bytes");
  }

  /** Zig-zag: -2^31 to 2^31-1. */
  varint(): number {
    const value = this.unsignedVarint();
    return (value >>> 1) ^ -(value & 1);
  }

  /** Zig-zag, at most ten bytes; the range of int64(). */
  varlong(): number {
    let low = 0; // bits 0-27
    let middle = 0; // bits 28-55
    let high = 0; // bits 56-63
    for (let count = 0; count < 10; count++) {
      const byte = this.input[this.take(1)] as number;
      const bits = byte & 0x7f;
      if (count < 4) low |= bits << (7 * count);
      else if (count < 8) middle |= bits << (7 * (count - 4));
      else high |= bits << (7 * (count - 8));
      if (byte < 0x80) return zigZagLong(low, middle, high & 0xff);
    }
    throw new DecodeError("a varlong is longer than ten bytes");
  }

  /** The 16 bytes as Kafka prints them: base64url. */
  uuid(): string {
    return uuidText(this.input, this.take(16));
  }

  string(): string {
    const length = this.int16();
    if (length < 0) throw new DecodeError("null in a non-nullable string field");
    return this.text(length);
  }

  nullableString(): string | null {
    const length = this.int16();
    return length < 0 ? null : this.text(length);
  }

  compactString(): string {
    const length = this.unsignedVarint() - 1;
    if (length < 0) throw new DecodeError("null in a non-nullable string field");
    return this.text(length);
  }

  compactNullableString(): string | null {
    const length = this.unsignedVarint() - 1;
    return length < 0 ? null : this.text(length);
  }

  private text(length: number): string {
    if (length > STRING_LENGTH_MAX) throw new DecodeError(`invalid string length ${length}`);
    const start = this.take(length);
    const text =
      this.texts === null ? utf8Text(this.input, start, start + length) : this.texts.text(this.input, start, length);
    // Each malformed byte decodes to a three-byte character, and the string must still fit when it is encoded again.
    if (length > STRING_LENGTH_MAX / 3 && utf8Length(text) > STRING_LENGTH_MAX) {
      throw new DecodeError(`a malformed string of ${length} bytes`);
    }
    return text;
  }

  /** Like all byte strings, the result may be a view of the input. */
  bytes(): Uint8Array {
    const length = this.int32();
    if (length < 0) throw new DecodeError("null in a non-nullable bytes field");
    return this.raw(length);
  }

  nullableBytes(): Uint8Array | null {
    const length = this.int32();
    return length < 0 ? null : this.raw(length);
  }

  compactBytes(): Uint8Array {
    const length = this.unsignedVarint() - 1;
    if (length < 0) throw new DecodeError("null in a non-nullable bytes field");
    return this.raw(length);
  }

  compactNullableBytes(): Uint8Array | null {
    const length = this.unsignedVarint() - 1;
    return length < 0 ? null : this.raw(length);
  }

  /** The next `length` bytes. */
  raw(length: number): Uint8Array {
    const start = this.take(length);
    return partOf(this.input, start, start + length);
  }

  /** The element count. Rejected if that many elements of at least `sizeMin` bytes exceed the remaining bytes. */
  arrayLength(sizeMin: number): number {
    const count = this.int32();
    if (count < 0) throw new DecodeError("null in a non-nullable array field");
    return this.bounded(count, sizeMin);
  }

  /** -1: null. */
  nullableArrayLength(sizeMin: number): number {
    const count = this.int32();
    return count < 0 ? -1 : this.bounded(count, sizeMin);
  }

  compactArrayLength(sizeMin: number): number {
    const count = this.unsignedVarint() - 1;
    if (count < 0) throw new DecodeError("null in a non-nullable array field");
    return this.bounded(count, sizeMin);
  }

  /** -1: null. */
  compactNullableArrayLength(sizeMin: number): number {
    const count = this.unsignedVarint() - 1;
    return count < 0 ? -1 : this.bounded(count, sizeMin);
  }

  /** As in Apache, an empty element counts as one byte. Otherwise four bytes could declare ten million elements. */
  private bounded(count: number, sizeMin: number): number {
    if (count * (sizeMin === 0 ? 1 : sizeMin) > this.end - this.at) {
      throw new DecodeError(`array of ${count} elements, but only ${this.end - this.at} bytes remain`);
    }
    this.elements += count;
    if (this.elements > this.elementsMax) throw new DecodeError(`more than ${this.elementsMax} array elements`);
    return count;
  }

  /** Skips the tagged fields of a structure that has no known tags (KIP-482). */
  skipTags(): void {
    for (let left = this.unsignedVarint(); left > 0; left--) {
      this.unsignedVarint();
      this.skip(this.unsignedVarint());
    }
  }
}

/** Decodes a zig-zag number from its 28 low, 28 middle and 8 high bits. Has the same range as `Reader.int64`. */
function zigZagLong(low: number, middle: number, high: number): number {
  // The lowest bit is the sign; the magnitude is the 63 bits above it, in two halves of 32 and 31 bits.
  const negative = (low & 1) === 1;
  const lowHalf = ((low >>> 1) | ((middle & 0x1f) << 27)) >>> 0;
  const highHalf = ((middle >>> 5) | (high << 23)) >>> 0;
  if (highHalf === 0x7fff_ffff && lowHalf === 0xffff_ffff) return negative ? -Infinity : Infinity;
  const magnitude = highHalf * 0x1_0000_0000 + lowHalf;
  const value = negative ? -magnitude - 1 : magnitude;
  if (!Number.isSafeInteger(value)) throw new DecodeError("varlong outside ±(2^53-1)");
  return value;
}
