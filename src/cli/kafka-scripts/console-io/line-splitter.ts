/** Cuts a byte stream into lines as Java's BufferedReader does: a line ends with LF, CR or CR LF. */

const LF = 0x0a;
const CR = 0x0d;

/** A line, or the length of one that exceeded the limit and was dropped. */
export type Line = Buffer | number;

export class LineSplitter {
  readonly #lineBytesMax: number;
  #parts: Buffer[] = [];
  #pendingBytes = 0;
  #endedWithCr = false;

  constructor(lineBytesMax: number) {
    this.#lineBytesMax = lineBytesMax;
  }

  /** The lines that end in this chunk, most of them views of it. */
  *push(bytes: Uint8Array): Generator<Line> {
    if (bytes.length === 0) return;
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const find = (byte: number, from: number): number => chunk.indexOf(byte, from) >>> 0; // none: beyond any chunk
    let start = this.#endedWithCr && chunk[0] === LF ? 1 : 0;
    let cr = find(CR, start);
    let lf = find(LF, start);
    for (let end = Math.min(cr, lf); end < chunk.length; end = Math.min(cr, lf)) {
      yield this.#finish(chunk.subarray(start, end));
      start = end === cr && lf === cr + 1 ? end + 2 : end + 1;
      if (cr < start) cr = find(CR, start);
      if (lf < start) lf = find(LF, start);
    }
    this.#endedWithCr = chunk[chunk.length - 1] === CR;
    this.#pendingBytes += chunk.length - start;
    if (this.#pendingBytes > this.#lineBytesMax) this.#parts = [];
    else if (start < chunk.length) this.#parts.push(chunk.subarray(start));
  }

  /** The last line, if it has no terminator. */
  end(): Line[] {
    return this.#pendingBytes === 0 ? [] : [this.#finish(Buffer.alloc(0))];
  }

  #finish(last: Buffer): Line {
    const length = this.#pendingBytes + last.length;
    if (this.#pendingBytes === 0 && length <= this.#lineBytesMax) return last;
    const parts = this.#parts;
    this.#parts = [];
    this.#pendingBytes = 0;
    return length > this.#lineBytesMax ? length : Buffer.concat([...parts, last]);
  }
}
