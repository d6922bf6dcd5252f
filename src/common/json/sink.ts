/** Writes JSON as bytes, exactly as `JSON.stringify` would print it, without making strings of the values. */
import { isAscii } from "node:buffer";
import { ByteSink } from "../../../base/byte-sink.ts";

/** Constant text, prepared to be copied four bytes at a time. `set` costs more than that for so few bytes. */
export class Literal {
  readonly words: Int32Array;
  readonly length: number;

  constructor(text: string) {
    const bytes = Buffer.from(text);
    const padded = Buffer.concat([bytes], 4 * Math.ceil(bytes.length / 4));
    this.words = Int32Array.from({ length: padded.length / 4 }, (_, index) => padded.readInt32LE(4 * index));
    this.length = bytes.length;
  }
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const ZERO = 0x30;
const LETTER_U = 0x75;
/** As in \u0001. */
const ESCAPE_BYTES_MAX = 6;
/** From this length on, the runtime's vector instructions gain more than its two strings cost. */
const NATIVE_BYTES_MIN = 2_048;
const BILLION = 1e9;
const hexDigits = Buffer.from("0123456789abcdef");

/** By byte: the character after the backslash of its escape, or 0 if it needs none. */
const escapes = Uint8Array.from({ length: 256 }, (_, byte) => {
  const escaped = JSON.stringify(String.fromCharCode(byte));
  return escaped.length === 3 ? 0 : escaped.charCodeAt(2);
});

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

export class JsonSink extends ByteSink {
  literal({ words, length }: Literal): void {
    this.reserve(length + 3);
    const { view, length: at } = this;
    for (let index = 0; index < words.length; index++) view.setInt32(at + 4 * index, words[index] as number, true);
    this.length = at + length;
  }

  integer(value: number): void {
    if (value >= 0 && value < BILLION) this.#digits(value | 0, 1);
    else if (value > 0 && value <= Number.MAX_SAFE_INTEGER) {
      const billions = Math.floor(value / BILLION);
      this.#digits(billions | 0, 1);
      this.#digits((value - billions * BILLION) | 0, 9);
    } else this.text(String(value));
  }

  /** These bytes as a string, which is valid only if they are UTF-8. Returns whether all are ASCII. */
  string(bytes: Uint8Array, start: number, end: number): boolean {
    if (end - start >= NATIVE_BYTES_MIN) return this.#longString(bufferOf(bytes).subarray(start, end));
    this.reserve(ESCAPE_BYTES_MAX * (end - start) + 2);
    const { buffer } = this;
    let to = this.length;
    let allBits = 0;
    buffer[to++] = QUOTE;
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number;
      const escaped = escapes[byte] as number;
      allBits |= byte;
      if (escaped === 0) {
        buffer[to++] = byte;
        continue;
      }
      buffer[to++] = BACKSLASH;
      buffer[to++] = escaped;
      if (escaped !== LETTER_U) continue;
      buffer[to++] = ZERO;
      buffer[to++] = ZERO;
      buffer[to++] = hexDigits[byte >> 4] as number;
      buffer[to++] = hexDigits[byte & 0xf] as number;
    }
    buffer[to++] = QUOTE;
    this.length = to;
    return allBits < 0x80;
  }

  /** As a string. */
  base64(bytes: Uint8Array): void {
    const text = bytes.toBase64();
    this.reserve(text.length + 2);
    this.buffer[this.length++] = QUOTE;
    this.length += this.buffer.write(text, this.length, "latin1");
    this.buffer[this.length++] = QUOTE;
  }

  /** Valid JSON as it is, but on one line. A line break in it can only be whitespace. */
  embedded(json: Uint8Array): void {
    this.reserve(json.length);
    const { buffer, length } = this;
    for (let at = 0; at < json.length; at++) {
      const byte = json[at] as number;
      buffer[length + at] = byte === 0x0a || byte === 0x0d ? 0x20 : byte;
    }
    this.length += json.length;
  }

  #longString(bytes: Buffer): boolean {
    this.text(JSON.stringify(bytes.toString()));
    return isAscii(bytes);
  }

  /** `value` is below a billion. Zeros fill it up to `countMin` digits. */
  #digits(value: number, countMin: number): void {
    let count = 1;
    for (let bound = 10; bound <= value; bound *= 10) count++;
    if (count < countMin) count = countMin;
    this.reserve(count);
    const { buffer, length } = this;
    for (let at = length + count - 1, rest = value; at >= length; at--) {
      const tens = (rest / 10) | 0;
      buffer[at] = ZERO + rest - 10 * tens;
      rest = tens;
    }
    this.length = length + count;
  }
}
