/** Decides when a replica's log is fsynced, one fsync at a time, and counts the bytes that wait for it. */
import { type Cancel, DiskError } from "../../base/ports.ts";
import type { Log } from "../../storage/log/log.ts";
import { FsyncLinger } from "./fsync-linger.ts";
import type { ReplicaShared } from "./replica-shared.ts";

/** Records that no request waits for are fsynced after this time, so that later consumers need not wait. */
const IDLE_SYNC_DELAY_MS = 5;
/** With this many unsynced bytes an fsync starts at once, so that the kernel never throttles the writer. */
const UNSYNCED_BYTES_MAX = 8 * 1024 * 1024;

export interface FsyncTarget {
  /** The replica's current log: AlterReplicaLogDirs may replace it. */
  log(): Log;
  synced(): void;
  diskFailed(): void;
}

export class FsyncScheduler {
  private readonly target: FsyncTarget;
  private readonly shared: ReplicaShared;
  private readonly linger = new FsyncLinger();
  private unsyncedBytes = 0;
  private running = false;
  private runAgain = false;
  private stopped = false;
  private cancelTimer: Cancel | null = null;

  constructor(target: FsyncTarget, shared: ReplicaShared) {
    this.target = target;
    this.shared = shared;
  }

  get isOverLimit(): boolean {
    return this.unsyncedBytes >= UNSYNCED_BYTES_MAX;
  }

  appended(sizeBytes: number): void {
    this.unsyncedBytes += sizeBytes;
    this.linger.appended();
    this.shared.pressure.appended(sizeBytes);
  }

  startSoon(): void {
    this.cancelTimer ??= this.shared.clock.after(IDLE_SYNC_DELAY_MS, () => this.start());
  }

  /** Starts an fsync now, or after the running one; it may first wait briefly for more appends (fsync-linger.ts). */
  start(): void {
    this.clearTimer();
    if (this.running) {
      this.runAgain = true;
      return;
    }
    const nowMs = this.shared.clock.ticksMs();
    const waitMs = this.isOverLimit ? 0 : this.linger.waitMs(nowMs);
    if (waitMs > 0) {
      this.cancelTimer = this.shared.clock.after(waitMs, () => this.start());
      return;
    }
    this.linger.fsyncStarted(nowMs);
    this.running = true;
    const bytes = this.unsyncedBytes;
    this.unsyncedBytes = 0;
    const log = this.target.log();
    log
      .sync()
      .finally(() => this.shared.pressure.settled(bytes))
      .then(() => this.finished())
      .catch((cause: unknown) => this.failed(cause, log)); // of the fsync, or of a read to count the visible bytes
  }

  stop(): void {
    this.stopped = true;
    this.shared.pressure.settled(this.unsyncedBytes);
    this.unsyncedBytes = 0;
    this.clearTimer();
  }

  private clearTimer(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
  }

  private finished(): void {
    this.running = false;
    if (this.stopped) return;
    this.linger.fsyncEnded(this.shared.clock.ticksMs());
    this.target.synced();
    if (!this.runAgain) return;
    this.runAgain = false;
    this.start();
  }

  /** Storage reports a disk error to the log directory. A log that has moved is closed, and its error is irrelevant. */
  private failed(cause: unknown, log: Log): void {
    this.running = false;
    if (this.stopped) return;
    if (log !== this.target.log()) this.finished();
    else if (cause instanceof DiskError) this.target.diskFailed();
    else throw cause;
  }
}
