/**
 * Writes Kafka's primitive types into a growing buffer. Byte strings of 8 KiB or more are not copied: each becomes a
 * separate chunk, so a fetch response is a small header plus ranges of files. A value that cannot be encoded is a bug
 * in the caller, so it fails an assertion.
 */
import { assert } from "../../base/assert.ts";
import { uuidToBytes } from "../../base/uuid.ts";
import { KafkaError } from "../errors.ts";
import { type FileRange, isFileRange, type ResponsePart } from "./file-range.ts";
import { utf8Length, writeUtf8 } from "./text.ts";

/** A byte string of at least this size is cheaper to pass by reference than to copy. */
export const REFERENCE_BYTES_MIN = 8 * 1024;

/** A chunk of at least this size gets its own system call. Smaller chunks are coalesced first. */
export const WRITE_BYTES_MIN = 32 * 1024;

const STRING_LENGTH_MAX = 0x7fff;
/** The limit on copied bytes, excluding views. It is several times the size of the largest realistic message. */
const COPIED_BYTES_MAX = 128 << 20;
/** Buffers of at least this size count toward `largeBufferBytes`. */
const LARGE_BUFFER_BYTES = 1 << 20;

export class Writer {
  private buffer: Uint8Array;
  /** The start of the bytes in the buffer that are not yet in a chunk. */
  private start = 0;
  private at = 0;
  private chunks: ResponsePart[] = [];
  private hasFileRanges = false;
  private chunkBytes = 0;
  /** The bytes of an open tagged field may still move, so byte strings inside one are always copied. */
  private openTags = 0;
  private readonly capacity: number;
  /** The total size of the large buffers allocated so far, which the garbage collector must reclaim. */
  largeBufferBytes = 0;

  /** A writer that is reused should have the capacity for several messages. */
  constructor(capacity = 256) {
    this.capacity = capacity;
    this.buffer = new Uint8Array(capacity);
  }

  /** @internal A writer that fills this memory before it allocates any. */
  static into(memory: Uint8Array): Writer {
    const writer = new Writer(0);
    writer.buffer = memory;
    return writer;
  }

  /** The bytes written so far. */
  get length(): number {
    return this.chunkBytes + this.at - this.start;
  }

  /** Returns the written chunks in order, and resets the writer. */
  finish(): Uint8Array[] {
    assert(!this.hasFileRanges, "only a connection takes ranges of files");
    return this.finishParts() as Uint8Array[];
  }

  private finishParts(): ResponsePart[] {
    this.cut();
    this.hasFileRanges = false;
    const chunks = this.chunks;
    this.chunks = [];
    this.chunkBytes = 0;
    // The rest of the buffer is reused: the chunks cover only the bytes before `start`.
    return chunks;
  }

  /** As `finish`, but returns one array. Copies only if there are several chunks. */
  finishBytes(): Uint8Array {
    const length = this.length;
    const chunks = this.finish();
    if (chunks.length === 1) return chunks[0] as Uint8Array;
    const joined = new Uint8Array(length);
    let at = 0;
    for (const chunk of chunks) {
      joined.set(chunk, at);
      at += chunk.length;
    }
    return joined;
  }

  /** As `finish`, for a frame that starts with `int32(0)`: replaces that placeholder with the frame's size. */
  finishFrame(): Uint8Array[] {
    assert(!this.hasFileRanges, "only a connection takes ranges of files");
    return this.finishResponse() as Uint8Array[];
  }

  /** @internal As `finishFrame`, for a response whose records may be in files. */
  finishResponse(): ResponsePart[] {
    const size = this.length - 4;
    const chunks = this.finishParts();
    const head = chunks[0];
    assert(head !== undefined && !isFileRange(head) && head.length >= 4, "a frame begins with its size");
    head[0] = size >>> 24;
    head[1] = size >>> 16;
    head[2] = size >>> 8;
    head[3] = size;
    return chunks;
  }

  private cut(): void {
    if (this.at === this.start) return;
    this.chunks.push(this.buffer.subarray(this.start, this.at));
    this.chunkBytes += this.at - this.start;
    this.start = this.at;
  }

  /** Reserves `length` bytes and returns their position. If the buffer grows, earlier chunks keep the old one. */
  private reserve(length: number): number {
    const at = this.at;
    if (at + length > this.buffer.length) {
      const pendingBytes = at - this.start;
      if (pendingBytes + length > COPIED_BYTES_MAX)
        throw new RangeError(`message larger than ${COPIED_BYTES_MAX} bytes`);
      const doubled = Math.min(2 * pendingBytes + length, COPIED_BYTES_MAX);
      const grown = new Uint8Array(Math.max(doubled, pendingBytes + length, this.capacity));
      if (grown.length >= LARGE_BUFFER_BYTES) this.largeBufferBytes += grown.length;
      grown.set(this.buffer.subarray(this.start, at));
      this.buffer = grown;
      this.start = 0;
      this.at = pendingBytes;
    }
    const position = this.at;
    this.at = position + length;
    return position;
  }

  bool(value: boolean): void {
    const at = this.reserve(1);
    this.buffer[at] = value ? 1 : 0;
  }

  int8(value: number): void {
    assert(value >= -0x80 && value <= 0x7f, "fits an int8");
    const at = this.reserve(1);
    this.buffer[at] = value;
  }

  int16(value: number): void {
    assert(value >= -0x8000 && value <= 0x7fff, "fits an int16");
    this.put16(value);
  }

  uint16(value: number): void {
    assert(value >= 0 && value <= 0xffff, "fits a uint16");
    this.put16(value);
  }

  private put16(value: number): void {
    const at = this.reserve(2);
    const buffer = this.buffer;
    buffer[at] = value >> 8;
    buffer[at + 1] = value;
  }

  int32(value: number): void {
    assert(value === (value | 0), "fits an int32");
    this.put32(value);
  }

  uint32(value: number): void {
    assert(value === value >>> 0, "fits a uint32");
    this.put32(value);
  }

  private put32(value: number): void {
    const at = this.reserve(4);
    const buffer = this.buffer;
    buffer[at] = value >>> 24;
    buffer[at + 1] = value >>> 16;
    buffer[at + 2] = value >>> 8;
    buffer[at + 3] = value;
  }

  private put64(high: number, low: number): void {
    const at = this.reserve(8);
    const buffer = this.buffer;
    buffer[at] = high >>> 24;
    buffer[at + 1] = high >>> 16;
    buffer[at + 2] = high >>> 8;
    buffer[at + 3] = high;
    buffer[at + 4] = low >>> 24;
    buffer[at + 5] = low >>> 16;
    buffer[at + 6] = low >>> 8;
    buffer[at + 7] = low;
  }

  /** The inverse of Reader.int64: ±Infinity are the int64 extremes. A record timestamp may be any int64, rounded. */
  int64(value: number): void {
    const low = value | 0;
    if (value === low) this.put64(low >> 31, low);
    else if (Number.isInteger(value) && Math.abs(value) < 2 ** 63) this.put64(Math.floor(value / 0x1_0000_0000), low);
    else {
      assert(Math.abs(value) >= 2 ** 63, "an int64 is an integer or ±Infinity");
      this.put64(value > 0 ? 0x7fff_ffff : -0x8000_0000, value > 0 ? -1 : 0);
    }
  }

  hash64(value: bigint): void {
    this.put64(Number(value >> 32n), Number(BigInt.asIntN(32, value)));
  }

  float64(value: number): void {
    const at = this.reserve(8);
    new DataView(this.buffer.buffer, this.buffer.byteOffset + at, 8).setFloat64(0, value);
  }

  /** 0 to 2^32-1. */
  unsignedVarint(value: number): void {
    assert(value === value >>> 0, "fits an unsigned varint");
    let rest = value;
    while (rest > 0x7f) {
      const at = this.reserve(1);
      this.buffer[at] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    const at = this.reserve(1);
    this.buffer[at] = rest;
  }

  varint(value: number): void {
    assert(value === (value | 0), "fits a varint");
    this.unsignedVarint(((value << 1) ^ (value >> 31)) >>> 0);
  }

  /** The inverse of Reader.varlong. */
  varlong(value: number): void {
    let high: number;
    let low: number;
    if (Number.isSafeInteger(value)) {
      const magnitude = value < 0 ? -value - 1 : value;
      high = Math.floor(magnitude / 0x1_0000_0000);
      low = magnitude >>> 0;
    } else {
      assert(value === Infinity || value === -Infinity, "a varlong is a safe integer or ±Infinity");
      high = 0x7fff_ffff;
      low = 0xffff_ffff;
    }
    // Shift the 63 bits left by one and put the sign below them.
    high = ((high << 1) | (low >>> 31)) >>> 0;
    low = ((low << 1) | (value < 0 ? 1 : 0)) >>> 0;
    while (high !== 0 || low > 0x7f) {
      const at = this.reserve(1);
      this.buffer[at] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    const at = this.reserve(1);
    this.buffer[at] = low;
  }

  uuid(value: string): void {
    const at = this.reserve(16);
    assert(uuidToBytes(value, this.buffer, at), "a UUID is 22 characters of base64url");
  }

  string(value: string): void {
    const lengthAt = this.reserve(2 + 3 * value.length);
    const length = this.putText(value, lengthAt + 2);
    this.buffer[lengthAt] = length >> 8;
    this.buffer[lengthAt + 1] = length;
  }

  nullableString(value: string | null): void {
    if (value === null) this.put16(-1);
    else this.string(value);
  }

  compactString(value: string): void {
    // The length prefix is a varint. Its size is guessed from the UTF-16 length, which is nearly always right.
    const lengthAt = this.reserve(5 + 3 * value.length);
    const guessed = unsignedVarintBytes(value.length + 1);
    const length = this.putText(value, lengthAt + guessed);
    const needed = unsignedVarintBytes(length + 1);
    if (needed !== guessed) {
      this.buffer.copyWithin(lengthAt + needed, lengthAt + guessed, lengthAt + guessed + length);
    }
    this.at = lengthAt;
    this.unsignedVarint(length + 1);
    this.at += length;
  }

  compactNullableString(value: string | null): void {
    if (value === null) this.unsignedVarint(0);
    else this.compactString(value);
  }

  /** The text, truncated if it exceeds the maximum length of a string field. */
  fitted<Text extends string | null>(text: Text): Text | string {
    if (text === null || 3 * text.length <= STRING_LENGTH_MAX || utf8Length(text) <= STRING_LENGTH_MAX) return text;
    return `${text.slice(0, 1_000).replace(/[\ud800-\udbff]$/, "")}...`;
  }

  private putText(value: string, at: number): number {
    const length = writeUtf8(this.buffer, value, at, 3 * value.length);
    assert(length <= STRING_LENGTH_MAX, "a string is at most 32767 bytes long");
    this.at = at + length;
    return length;
  }

  bytes(value: Uint8Array | FileRange): void {
    this.int32(value.length);
    this.raw(value);
  }

  nullableBytes(value: Uint8Array | FileRange | null): void {
    if (value === null) this.put32(-1);
    else this.bytes(value);
  }

  compactBytes(value: Uint8Array | FileRange): void {
    this.unsignedVarint(value.length + 1);
    this.raw(value);
  }

  compactNullableBytes(value: Uint8Array | FileRange | null): void {
    if (value === null) this.unsignedVarint(0);
    else this.compactBytes(value);
  }

  /** Writes no length. From REFERENCE_BYTES_MIN up, the bytes are not copied and must not change until sent. */
  raw(value: Uint8Array | FileRange): void {
    const isRange = isFileRange(value);
    if (isRange || (value.length >= REFERENCE_BYTES_MIN && this.openTags === 0)) {
      assert(this.openTags === 0, "a tagged field holds no range of a file");
      this.hasFileRanges ||= isRange;
      this.cut();
      this.chunks.push(value);
      this.chunkBytes += value.length;
      return;
    }
    const at = this.reserve(value.length);
    this.buffer.set(value, at);
  }

  /** -1: null. */
  arrayLength(count: number): void {
    this.int32(count);
  }

  /** -1: null. */
  compactArrayLength(count: number): void {
    this.unsignedVarint(count + 1);
  }

  /** The end of a structure without tagged fields. */
  noTags(): void {
    const at = this.reserve(1);
    this.buffer[at] = 0;
  }

  /** Throws for a field that has a non-default value but does not exist in the receiver's version. */
  unsupported(field: string, version: number): never {
    throw new KafkaError("UNSUPPORTED_VERSION", `${field} cannot be sent in version ${version}`);
  }

  /** Opens a tagged field. Everything written until `closeTag` is its value. */
  openTag(tag: number): number {
    this.unsignedVarint(tag);
    this.openTags++;
    // Relative to `start`, because the buffer may be replaced by a larger one.
    return this.reserve(1) - this.start;
  }

  /** Puts the size before the value of the tagged field that began at `mark`. */
  closeTag(mark: number): void {
    const sizeAt = this.start + mark;
    const size = this.at - sizeAt - 1;
    const extra = unsignedVarintBytes(size) - 1;
    if (extra > 0) {
      this.reserve(extra);
      const from = this.start + mark + 1;
      this.buffer.copyWithin(from + extra, from, from + size);
    }
    const end = this.at;
    this.at = this.start + mark;
    this.unsignedVarint(size);
    this.at = end;
    this.openTags--;
  }
}

/** How many bytes an unsigned varint takes. */
function unsignedVarintBytes(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  return value < 0x1000_0000 ? 4 : 5;
}
