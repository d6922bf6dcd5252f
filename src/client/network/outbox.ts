/** A connection's send queue. Chunks are written in order, at once or when the socket drains. */
import type { Link } from "../../../base/ports.ts";

export class Outbox {
  private readonly link: Link;
  private readonly unsent: Uint8Array[] = [];

  constructor(link: Link) {
    this.link = link;
  }

  write(chunks: readonly Uint8Array[]): void {
    const blocked = this.unsent.length > 0;
    this.unsent.push(...chunks);
    if (!blocked) this.drain();
  }

  /** Returns whether the socket took any bytes. */
  drain(): boolean {
    for (let hasWritten = false; ; hasWritten = true) {
      const chunk = this.unsent[0];
      if (chunk === undefined) return hasWritten;
      const written = this.link.write(chunk);
      if (written < chunk.length) {
        this.unsent[0] = chunk.subarray(written);
        return hasWritten || written > 0;
      }
      this.unsent.shift();
    }
  }
}
