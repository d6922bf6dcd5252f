/** Tasks on bytes that would hold up the loop: cut into slices, with the loop's other work between them. */
import type { BatchScanner } from "../../base/batch-scanner.ts";
import type { Work } from "../../base/ports.ts";

/** About 0.2 ms with the native module, 0.5 ms without. */
const SLICE_BYTES = 1 << 20;

type Continue = (bytes: Uint8Array, crc: number) => number;

export class BunWork implements Work {
  readonly scanner: BatchScanner | undefined;
  #continue: Promise<Continue> | null = null;

  constructor(scanner?: BatchScanner) {
    this.scanner = scanner;
  }

  reclaim(): void {
    Bun.gc(true);
  }

  async crc32c(chunks: readonly Uint8Array[]): Promise<number> {
    this.#continue ??= loadCrc32c();
    const step = await this.#continue;
    let crc = 0;
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += SLICE_BYTES) {
        crc = step(chunk.subarray(at, at + SLICE_BYTES), crc);
        await new Promise<void>((resolve) => setImmediate(resolve));
      }
    }
    return crc;
  }
}

/** The native module where this platform has one. */
async function loadCrc32c(): Promise<Continue> {
  try {
    const native = await import("@node-rs/crc32");
    return (bytes, crc) => native.crc32c(bytes, crc);
  } catch {
    const portable = await import("crc-32/crc32c.js");
    return (bytes, crc) => portable.buf(bytes, crc | 0) >>> 0;
  }
}
