/** Collects output, so that many records leave in one write. */

/** Up to this length, a loop costs less than a call of the runtime. */
const SHORT_TEXT_LENGTH = 8;

export class ByteSink {
  protected buffer: Buffer = Buffer.allocUnsafeSlow(1 << 16);
  /** Of `buffer`. */
  protected view: DataView = new DataView(this.buffer.buffer);
  /** May be set back, to drop what was added since. */
  length = 0;

  byte(byte: number): void {
    this.reserve(1);
    this.buffer[this.length++] = byte;
  }

  bytes(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    if (bytes.length === 1) this.buffer[this.length] = bytes[0] as number;
    else this.buffer.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** As `bytes` for a part, without a view of it. */
  span(bytes: Uint8Array, start: number, length: number): void {
    this.reserve(length);
    this.length += Buffer.prototype.copy.call(bytes, this.buffer, this.length, start, start + length);
  }

  text(text: string): void {
    this.reserve(text.length * 3);
    if (text.length <= SHORT_TEXT_LENGTH && this.#tryAscii(text)) return;
    this.length += this.buffer.write(text, this.length);
  }

  /** A view, valid until more is added. The sink is empty afterwards. */
  take(): Buffer {
    const taken = this.buffer.subarray(0, this.length);
    this.length = 0;
    return taken;
  }

  /** The bytes as UTF-8. The sink is empty afterwards. */
  takeText(): string {
    const text = this.buffer.toString("utf8", 0, this.length);
    this.length = 0;
    return text;
  }

  get capacity(): number {
    return this.buffer.length;
  }

  protected reserve(more: number): void {
    if (this.length + more > this.buffer.length) this.#grow(more);
  }

  #tryAscii(text: string): boolean {
    const { buffer, length } = this;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code >= 0x80) return false;
      buffer[length + at] = code;
    }
    this.length += text.length;
    return true;
  }

  #grow(more: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(this.buffer.length * 2, this.length + more));
    this.buffer.copy(grown, 0, 0, this.length);
    this.buffer = grown;
    this.view = new DataView(grown.buffer);
  }
}
