/**
 * Chooses where each fdatasync runs (ADR 30). Normally that is the thread pool. When many files wait at once, the
 * kernel runs those that the pool has no thread for. A stream of single, fast fsyncs runs on the event loop itself,
 * because handing one to a thread and back costs a third as much as the fsync.
 */
import * as fs from "node:fs";
import { Limiter } from "./limiter.ts";
import type { ParallelFsyncs } from "./system-calls.ts";

/** More in parallel only queue in the disk. */
const POOL_FSYNCS_MAX = 16;
/** Up to this many at once, the pool is as fast as the kernel's way. */
const POOL_FSYNCS_PREFERRED = 4;
/** The kernel's way delays the exit of the process by tens of milliseconds, so a brief burst does not set it up. */
const CROWDED_FSYNCS_MIN = 256;

/** An fsync is fast below this time. It is also the longest pause between two fsyncs of one stream. */
const FAST_MS = 1;
/** The disk has proved fast after this many fast, single fsyncs. One that is slow or overlaps counts for several. */
const PROOF_FSYNCS = 128;
const PENALTY_FSYNCS = 16;
/** After an fsync this slow, the proof starts again. */
const STALL_MS = 20;

export interface FsyncCalls {
  nowMs(): number;
  onLoop(fd: number): void;
  inPool(fd: number, done: (failure: Error | null) => void): void;
}

const realCalls: FsyncCalls = { nowMs: () => performance.now(), onLoop: fs.fdatasyncSync, inPool: fs.fdatasync };

interface Wanted {
  readonly fd: number;
  resolve(): void;
  reject(failure: Error): void;
}

export class Fsyncs {
  /** Also for the fsyncs of directories. */
  readonly pool: Limiter = new Limiter(POOL_FSYNCS_MAX);
  readonly #calls: FsyncCalls;
  readonly #openParallel: () => ParallelFsyncs | null;
  #parallel: ParallelFsyncs | null = null;
  #crowded = 0;
  #running = 0;
  #inPool = 0;
  /** Runs on the loop at the end of this turn, unless another fsync is wanted before. */
  #single: Wanted | null = null;
  #proof = 0;
  #endedMs = 0;

  constructor(openParallel: () => ParallelFsyncs | null, calls: FsyncCalls = realCalls) {
    this.#openParallel = openParallel;
    this.#calls = calls;
  }

  /** The file must stay open until the promise settles. */
  run(fd: number): Promise<void> {
    return new Promise((resolve, reject) => this.#place({ fd, resolve, reject }));
  }

  #place(wanted: Wanted): void {
    const single = this.#single;
    if (single !== null) {
      this.#single = null;
      this.#startOffLoop(single);
    }
    if (this.#running > 0) this.#proof = Math.max(0, this.#proof - PENALTY_FSYNCS);
    const isStream = this.#running === 0 && this.#calls.nowMs() - this.#endedMs < FAST_MS;
    if (isStream && this.#proof >= PROOF_FSYNCS) {
      this.#single = wanted;
      setImmediate(this.#runSingle);
    } else this.#startOffLoop(wanted);
  }

  readonly #runSingle = (): void => {
    const wanted = this.#single;
    if (wanted === null) return;
    this.#single = null;
    const done = this.#begin(wanted);
    let failure: Error | null = null;
    try {
      this.#calls.onLoop(wanted.fd);
    } catch (cause) {
      failure = cause as Error;
    }
    done(failure);
  };

  #startOffLoop(wanted: Wanted): void {
    const done = this.#begin(wanted);
    if (this.#inPool >= POOL_FSYNCS_PREFERRED) {
      if (++this.#crowded === CROWDED_FSYNCS_MIN) this.#parallel = this.#openParallel();
      if (this.#parallel?.start(wanted.fd, done)) return;
    }
    this.#inPool++;
    const task = () => new Promise<Error | null>((ended) => this.#calls.inPool(wanted.fd, ended));
    const ended = (failure: Error | null): void => {
      this.#inPool--;
      done(failure);
    };
    this.pool.run(task).then(ended, ended);
  }

  /** Returns what to call when the fsync has ended. */
  #begin({ resolve, reject }: Wanted): (failure: Error | null) => void {
    const beganMs = this.#calls.nowMs();
    this.#running++;
    return (failure) => {
      this.#running--;
      this.#endedMs = this.#calls.nowMs();
      const tookMs = this.#endedMs - beganMs;
      const change = tookMs < FAST_MS ? 1 : tookMs < STALL_MS ? -PENALTY_FSYNCS : Number.NEGATIVE_INFINITY;
      this.#proof = Math.max(0, Math.min(this.#proof + change, 2 * PROOF_FSYNCS));
      if (failure) reject(failure);
      else resolve();
    };
  }
}
