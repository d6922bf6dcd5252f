/** Collects output, so that many records leave in one write. */

export class ByteSink {
  #bytes = Buffer.allocUnsafe(1 << 16);
  /** May be set back, to drop what was added since. */
  length = 0;

  bytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    if (bytes.length === 1) this.#bytes[this.length] = bytes[0] as number;
    else this.#bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  text(text: string): void {
    this.#reserve(text.length * 3);
    this.length += this.#bytes.write(text, this.length);
  }

  /** A view, valid until more is added. The sink is empty afterwards. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.length);
    this.length = 0;
    return taken;
  }

  #reserve(more: number): void {
    if (this.length + more <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, this.length + more));
    this.#bytes.copy(grown, 0, 0, this.length);
    this.#bytes = grown;
  }
}
