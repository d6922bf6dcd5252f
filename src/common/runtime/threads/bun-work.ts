/** The `Work` port on Bun. */
import type { BatchScanner } from "../../../../base/batch-scanner.ts";
import type { StartThread, Work } from "../../../../base/ports.ts";

/** Less is not worth a collection. */
const RELEASED_BYTES_MIN = 8 << 20;
/** The collection waits until nothing has been released for this long, so that one follows a whole deletion. */
const COLLECTION_DELAY_MS = 5_000;
const WAITS_MAX = 60;

export class BunWork implements Work {
  #releasedBytes = 0;
  readonly scanner: BatchScanner | undefined;
  readonly startThread: StartThread | undefined;

  constructor(scanner?: BatchScanner, startThread?: StartThread) {
    this.scanner = scanner;
    this.startThread = startThread;
  }

  reclaim(): void {
    Bun.gc(true);
  }

  /** The runtime collects only after allocations, so a quiet node would keep the memory. */
  released(bytes: number): void {
    const isPlanned = this.#releasedBytes >= RELEASED_BYTES_MIN;
    this.#releasedBytes += bytes;
    if (isPlanned || this.#releasedBytes < RELEASED_BYTES_MIN) return;
    let waits = 0;
    let seenBytes = this.#releasedBytes;
    const collect = (): void => {
      if (seenBytes === this.#releasedBytes || ++waits > WAITS_MAX) {
        this.#releasedBytes = 0;
        this.reclaim();
        return;
      }
      seenBytes = this.#releasedBytes;
      setTimeout(collect, COLLECTION_DELAY_MS).unref();
    };
    setTimeout(collect, COLLECTION_DELAY_MS).unref();
  }
}
