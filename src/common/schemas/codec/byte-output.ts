/**
 * Where encoders and converters write a key or value. The results are cut from shared slabs, which costs less than
 * an allocation for each. Bytes that were taken are never overwritten.
 */
import { checkSize } from "./limits.ts";
import { PayloadError } from "./payload-error.ts";

const SLAB_BYTES = 128 << 10;
/** An application may keep a result, and with it the slab. Node's own pool of buffers has this size too. */
const KEPT_SLAB_BYTES = 8 << 10;
/** Up to this length a loop is faster than a native call. */
const SHORT = 48;
const signed64 = new BigInt64Array(1);
const halves = new Int32Array(signed64.buffer);

export class ByteOutput {
  /** `reserve` may replace it, and move `at`. */
  bytes: Buffer = Buffer.alloc(0);
  at = 0;
  #start = 0;
  /** Of `bytes`. */
  view: DataView = new DataView(new ArrayBuffer(0));
  readonly #slabBytes: number;
  /** Of the last result, so that a series of large ones does not grow each slab step by step. */
  #lastLength = 0;

  constructor(slabBytes = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
  }

  /** Starts a result, and drops one that was not finished. */
  begin(): void {
    this.at = this.#start;
  }

  take(): Buffer {
    const result = this.bytes.subarray(this.#start, this.at);
    this.#lastLength = this.at - this.#start;
    this.#start = this.at;
    if (this.bytes.length > this.#slabBytes) this.#move(0);
    return result;
  }

  /** Of the result so far. Setting it drops what was written after that length. */
  get length(): number {
    return this.at - this.#start;
  }

  set length(length: number) {
    this.at = this.#start + length;
  }

  reserve(count: number): void {
    if (this.at + count > this.bytes.length) this.#grow(count);
  }

  #grow(count: number): void {
    const expected = Math.min(this.#lastLength + (this.#lastLength >> 3), SLAB_BYTES);
    this.#move(Math.max(this.#slabBytes, expected, 2 * this.length + count));
  }

  #move(slabBytes: number): void {
    const slab = Buffer.allocUnsafeSlow(slabBytes);
    slab.set(this.bytes.subarray(this.#start, this.at));
    this.bytes = slab;
    this.view = new DataView(slab.buffer, slab.byteOffset, slab.length);
    this.at -= this.#start;
    this.#start = 0;
  }

  byte(byte: number): void {
    this.reserve(1);
    this.bytes[this.at++] = byte;
  }

  raw(source: Uint8Array): void {
    const { length } = source;
    this.reserve(length);
    const { bytes, at } = this;
    if (length > SHORT) bytes.set(source, at);
    else for (let index = 0; index < length; index++) bytes[at + index] = source[index]!;
    this.at = at + length;
  }

  /** In UTF-8. */
  text(text: string): void {
    const { length } = text;
    this.reserve(length < this.#slabBytes / 16 ? 3 * length : Buffer.byteLength(text));
    const { bytes, at } = this;
    let bits = length > SHORT ? 0x80 : 0;
    for (let index = 0; index < length && bits < 0x80; index++) {
      const code = text.charCodeAt(index);
      bytes[at + index] = code;
      bits |= code;
    }
    this.at = at + (bits < 0x80 ? length : bytes.write(text, at));
  }

  /** Unsigned, below 2^53. */
  varint(value: number): void {
    if (value < 0x80) this.byte(value);
    else this.#longVarint(value);
  }

  #longVarint(value: number): void {
    this.reserve(8);
    const { bytes } = this;
    let { at } = this;
    let rest = value;
    for (; rest >= 2 ** 31; rest = Math.floor(rest / 0x80)) bytes[at++] = rest | 0x80;
    for (rest |= 0; rest >= 0x80; rest >>= 7) bytes[at++] = rest | 0x80;
    bytes[at] = rest;
    this.at = at + 1;
  }

  /** The low 64 bits. */
  varint64(value: bigint, isZigzag: boolean): void {
    signed64[0] = value;
    let low = halves[0] as number;
    let high = halves[1] as number;
    if (isZigzag) {
      const sign = high >> 31;
      high = ((high << 1) | (low >>> 31)) ^ sign;
      low = (low << 1) ^ sign;
    }
    this.reserve(10);
    const { bytes } = this;
    let { at } = this;
    for (; high !== 0 || low >>> 7 !== 0; high >>>= 7) {
      bytes[at++] = low | 0x80;
      low = (low >>> 7) | (high << 25);
    }
    bytes[at] = low;
    this.at = at + 1;
  }

  fixed32(value: number): void {
    this.reserve(4);
    this.view.setInt32(this.at, value, true);
    this.at += 4;
  }

  fixed64(value: bigint): void {
    this.reserve(8);
    this.view.setBigInt64(this.at, value, true);
    this.at += 8;
  }

  float(value: number): void {
    this.reserve(4);
    this.view.setFloat32(this.at, value, true);
    this.at += 4;
  }

  double(value: number): void {
    this.reserve(8);
    this.view.setFloat64(this.at, value, true);
    this.at += 8;
  }

  /** Leaves room for the varint of a length, which `endSized` writes. Returns the argument of that call. */
  beginSized(): number {
    this.byte(0);
    return this.length;
  }

  /** Returns the length. A long one takes more than the byte that was left, so what follows it moves. */
  endSized(start: number): number {
    const size = this.length - start;
    if (size < 0x80) {
      this.bytes[this.#start + start - 1] = size;
      return size;
    }
    checkSize(size);
    const extra = Math.floor((31 - Math.clz32(size)) / 7);
    this.reserve(extra);
    const at = this.#start + start;
    this.bytes.copyWithin(at + extra, at, this.at);
    this.at = at - 1;
    this.varint(size);
    this.at += size;
    return size;
  }

  /** UTF-8 after a varint of its length × `lengthFactor`, which is 2 for Avro's zigzag. @throws PayloadError */
  sizedText(text: string, lengthFactor: 1 | 2): void {
    const { length } = text;
    if (length <= SHORT) {
      this.reserve(length + 1);
      const { bytes, at } = this;
      let bits = 0;
      for (let index = 0; index < length; index++) {
        const code = text.charCodeAt(index);
        bytes[at + 1 + index] = code;
        bits |= code;
      }
      if (bits < 0x80) {
        bytes[at] = length * lengthFactor;
        this.at = at + 1 + length;
        return;
      }
    }
    this.#sizedUtf8(text, lengthFactor);
  }

  #sizedUtf8(text: string, lengthFactor: number): void {
    const size = Buffer.byteLength(text);
    if (size !== text.length && /\p{Surrogate}/u.test(text)) {
      throw new PayloadError("the string has half of a surrogate pair");
    }
    checkSize(this.length + size);
    this.varint(size * lengthFactor);
    this.reserve(size);
    this.at += this.bytes.write(text, this.at);
  }

  /** Checks and copies a short JSON string of plain ASCII in one pass. For another, it only returns false. */
  quotedAscii(text: string): boolean {
    const { length } = text;
    if (length > 128) return false;
    this.reserve(length + 2);
    const { bytes, at } = this;
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index);
      if (code < 0x20 || code >= 0x80 || code === 0x22 || code === 0x5c) return false;
      bytes[at + 1 + index] = code;
    }
    bytes[at] = 0x22;
    bytes[at + 1 + length] = 0x22;
    this.at = at + length + 2;
    return true;
  }

  /** A safe integer, in decimal digits. */
  digits(integer: number): void {
    if (integer < 0) this.byte(0x2d);
    const size = Math.abs(integer);
    const high = Math.floor(size / 1e8);
    if (high > 0) this.#smallDigits(high, 1);
    this.#smallDigits(size - high * 1e8, high > 0 ? 8 : 1);
  }

  /** Below 10^8, so that the arithmetic is in 32 bits. */
  #smallDigits(value: number, countMin: number): void {
    let rest = value | 0;
    let count = 1;
    for (let limit = 10; rest >= limit || count < countMin; limit *= 10) count++;
    this.reserve(count);
    const { bytes, at } = this;
    for (let index = at + count - 1; index >= at; index--) {
      const next = (rest / 10) | 0;
      bytes[index] = 0x30 + rest - 10 * next;
      rest = next;
    }
    this.at = at + count;
  }
}

/** One key or value is written at a time, without a wait, so all converters share it. */
export const sharedOutput = new ByteOutput();

/** That of the codecs. It is not the converters', which encode default values in the middle of a record. */
export const codecOutput = new ByteOutput(KEPT_SLAB_BYTES);
