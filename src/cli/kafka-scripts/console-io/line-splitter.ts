/** Cuts a byte stream into lines. */

const LF = 0x0a;
const CR = 0x0d;

/**
 * - `java`: a line ends with LF, CR or CR LF, as in BufferedReader.
 * - `text`: with LF or CR LF. A UTF-8 byte order mark before a line is dropped; concatenated files have several.
 * - `raw`: with LF, and it keeps all other bytes.
 */
export type LineFormat = "java" | "text" | "raw";

/** A line, or the length of one that exceeded the limit and was dropped. */
export type Line = Buffer | number;

export class LineSplitter {
  readonly #lineBytesMax: number;
  readonly #format: LineFormat;
  #parts: Buffer[] = [];
  #pendingBytes = 0;
  #endedWithCr = false;

  constructor(lineBytesMax: number, format: LineFormat = "java") {
    this.#lineBytesMax = lineBytesMax;
    this.#format = format;
  }

  /** The lines that end in this chunk, most of them views of it. It keeps no view. */
  push(bytes: Uint8Array): Line[] {
    const lines: Line[] = [];
    if (bytes.length === 0) return lines;
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const find = (byte: number, from: number): number => chunk.indexOf(byte, from) >>> 0; // none: beyond any chunk
    let start = this.#endedWithCr && chunk[0] === LF ? 1 : 0;
    const endsAtCr = this.#format === "java";
    let cr = endsAtCr ? find(CR, start) : Infinity;
    let lf = find(LF, start);
    for (let end = Math.min(cr, lf); end < chunk.length; end = Math.min(cr, lf)) {
      lines.push(this.#content(this.#finish(chunk.subarray(start, end)), true));
      start = end === cr && lf === cr + 1 ? end + 2 : end + 1;
      if (cr < start) cr = find(CR, start);
      if (lf < start) lf = find(LF, start);
    }
    this.#endedWithCr = endsAtCr && chunk[chunk.length - 1] === CR;
    this.#pendingBytes += chunk.length - start;
    if (this.#pendingBytes > this.#lineBytesMax) this.#parts = [];
    else if (start < chunk.length) this.#parts.push(Buffer.from(chunk.subarray(start)));
    return lines;
  }

  /** The last line, if it has no terminator. */
  end(): Line[] {
    const line = this.#content(this.#finish(Buffer.alloc(0)), false);
    return typeof line !== "number" && line.length === 0 ? [] : [line];
  }

  #content(line: Line, hasLf: boolean): Line {
    if (this.#format !== "text" || typeof line === "number") return line;
    const start = line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? 3 : 0;
    const end = hasLf && line[line.length - 1] === CR ? line.length - 1 : line.length;
    return end - start === line.length ? line : line.subarray(start, end);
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
