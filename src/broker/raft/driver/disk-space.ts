/**
 * Tracks free space on the metadata log's disk. A leader rejects an append that may not fit, because one that does
 * not fit blocks it. It then resigns, unless it is the only voter. A follower fetches the same records until they fit.
 */
import type { Clock, Disk, Logger } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import { isDiskFull } from "../../../../storage/files/disk-full.ts";

/** Reserved for the quorum-state file, which every election rewrites. */
const RESERVED_BYTES = 1 << 20;
/** The delay before retrying a quorum-state write that did not fit. */
const RETRY_MS = 500;
const HAND_OVER_INTERVAL_MS = 10_000;

export interface LogDiskSpaceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly path: string;
}

export class LogDiskSpace {
  private readonly options: LogDiskSpaceOptions;
  private full = false;
  private awaited = false;
  private hasWritten = false;
  private handedOverMs = Number.NEGATIVE_INFINITY;

  constructor(options: LogDiskSpaceOptions) {
    this.options = options;
  }

  /**
   * True while a quorum-state write waits for free space. That blocks all effects, so requests are rejected meanwhile.
   */
  get isAwaited(): boolean {
    return this.awaited;
  }

  get isFull(): boolean {
    return this.full;
  }

  /** Checked before each append of a leader and each snapshot chunk, because other writers share the disk. */
  hasSpaceFor(bytes: number): boolean {
    const { disk, path } = this.options;
    this.update(disk.space(path).usableBytes >= bytes + RESERVED_BYTES);
    return !this.full;
  }

  /**
   * Whether a leader without space should resign now. If it is elected again soon after, the other voters probably have
   * no space either, and each election would only use up more of it.
   */
  tryHandOver(): boolean {
    const nowMs = this.options.clock.ticksMs();
    if (nowMs - this.handedOverMs < HAND_OVER_INTERVAL_MS) return false;
    this.handedOverMs = nowMs;
    return true;
  }

  /** Records whether the last write had enough space, and logs each change. */
  update(hasSpace: boolean): void {
    if (hasSpace !== this.full) return;
    this.full = !hasSpace;
    const { logger, path } = this.options;
    if (hasSpace) logger.info(`Metadata log disk ${path} has free space again: resuming metadata replication`);
    else
      logger.error(
        `Metadata log disk ${path} is full: metadata replication and controller writes are paused (until there is room this node hears of no changes)`,
      );
  }

  /**
   * Writes what later effects depend on, and retries while the disk is full: a vote must not be sent before it is
   * fsynced, and the core has already counted a leader's batch. A node that `isNew` has nothing to serve, so its first
   * write throws instead, and ends the startup.
   */
  async write(attempt: () => Promise<void>, isClosed: () => boolean, isNew = false): Promise<void> {
    for (;;) {
      try {
        await attempt();
        this.awaited = false;
        this.hasWritten = true;
        return;
      } catch (error) {
        if (!isDiskFull(error) || (isNew && !this.hasWritten)) throw error;
        if (isClosed()) return;
        this.update(false);
        this.awaited = true;
        await sleep(this.options.clock, RETRY_MS);
      }
    }
  }
}
