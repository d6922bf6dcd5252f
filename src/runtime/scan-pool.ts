/** The threads that scan batches: started when batches need them, and stopped when they are idle or fail (ADR 0029). */
import type { BatchScanner, RecordScan } from "../../base/batch-scanner.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import { ScanThread } from "./scan-thread.ts";

/** A smaller batch, or an uncompressed one, is validated in about the time that it takes to hand it over. */
const COMPRESSED_BYTES_MIN = 4 << 10;
/** Another thread starts when every thread has this much queued. */
const BUSY_BYTES = 64 << 10;
/** The event loop cannot keep more threads busy. */
const THREADS_MAX = 8;
/** A thread that has not responded for a whole period is idle or stuck. After a failure, none starts for a period. */
const PERIOD_MS = 30_000;

export interface ScanPoolOptions {
  /** A script that calls `serveScans` when it is started as a worker. */
  readonly program: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly threadsMax?: number;
}

export class ScanPool implements BatchScanner {
  readonly #options: ScanPoolOptions;
  readonly #threadsMax: number;
  readonly #threads = new Set<ScanThread>();
  #startsAfterMs = 0;

  constructor(options: ScanPoolOptions) {
    this.#options = options;
    this.#threadsMax = options.threadsMax ?? Math.min(THREADS_MAX, navigator.hardwareConcurrency - 1);
  }

  wants(sizeBytes: number, isCompressed: boolean): boolean {
    return isCompressed && sizeBytes >= COMPRESSED_BYTES_MIN;
  }

  scan(batch: Uint8Array): Promise<RecordScan | null> | null {
    let best: ScanThread | null = null;
    let isStarting = false;
    for (const thread of this.#threads) {
      if (!thread.isReady) isStarting = true;
      // Older threads are filled first, so that surplus ones become idle.
      else if (best === null || (best.queuedBytes >= BUSY_BYTES && thread.queuedBytes < best.queuedBytes))
        best = thread;
    }
    if (!isStarting && (best === null || best.queuedBytes >= BUSY_BYTES)) this.#startThread();
    return best?.scan(batch) ?? null;
  }

  #startThread(): void {
    const { program, clock, logger } = this.#options;
    if (this.#threads.size >= this.#threadsMax || clock.ticksMs() < this.#startsAfterMs) return;
    const thread = new ScanThread(program, {
      ready: () => logger.debug(`Validation thread ${this.#threads.size} of at most ${this.#threadsMax} is ready`),
      failed: (reason) => this.#fail(thread, reason),
    });
    this.#threads.add(thread);
    this.#watch(thread);
  }

  #watch(thread: ScanThread): void {
    thread.hasResponded = false;
    const wasWaitedFor = thread.queuedBytes > 0 || !thread.isReady;
    this.#options.clock.after(PERIOD_MS, () => {
      if (!this.#threads.has(thread)) return;
      if (thread.hasResponded || (!wasWaitedFor && thread.queuedBytes > 0)) this.#watch(thread);
      else if (wasWaitedFor) this.#fail(thread, `no response for ${PERIOD_MS} ms`);
      else this.#stop(thread);
    });
  }

  #fail(thread: ScanThread, reason: string): void {
    const { clock, logger } = this.#options;
    logger.warn(`A validation thread failed; its batches are validated on the event loop: ${reason}`);
    this.#startsAfterMs = clock.ticksMs() + PERIOD_MS;
    this.#stop(thread);
  }

  #stop(thread: ScanThread): void {
    this.#threads.delete(thread);
    thread.stop();
  }
}
