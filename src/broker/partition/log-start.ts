/** A replica's log start offset. DeleteRecords moves it, and completes when it is durable on every live replica. */
import { DiskError } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { CommitNotifier } from "./leader/commit-notifier.ts";
import type { Replica } from "./replica.ts";
import { OffsetQueue } from "./waiters.ts";

export class LogStart {
  /** The DeleteRecords requests that wait for the low watermark. */
  readonly deletions = new OffsetQueue();
  private readonly replica: Replica;
  private readonly notifier: CommitNotifier;
  private persisting: Promise<void> | null = null;
  /** By share group: the start offset that it had when the log start passed it. */
  private skips: Map<string, number> | null = null;

  constructor(replica: Replica, notifier: CommitNotifier) {
    this.replica = replica;
    this.notifier = notifier;
  }

  /** The lowest log start of the replicas that are alive. */
  get lowWatermark(): number {
    const start = this.replica.log.durableLogStartOffset;
    return this.replica.followers === null ? start : this.replica.followers.lowWatermark(start);
  }

  /** Makes the log start offset durable, before DeleteRecords or the leader learns of it. Never rejects. */
  persist(): Promise<void> {
    this.persisting ??= this.replica.log
      .persistLogStart()
      .catch((cause: unknown) => {
        // The log has moved, or is closed or offline.
        if (!(cause instanceof DiskError || cause instanceof KafkaError)) throw cause;
      })
      .then(() => {
        this.persisting = null;
        this.replica.changes.notify();
        this.completeDeletions();
      });
    return this.persisting;
  }

  /**
   * Advances the log start offset to `offset`, or to the high watermark for -1, and returns that offset.
   * Followers do so later, and `deletions` waits for them.
   */
  deleteRecords(offset: number): number {
    this.replica.checkLeader();
    if (!this.replica.rules.deletes && this.replica.rules.compacted) {
      throw new KafkaError(
        "POLICY_VIOLATION",
        `The cleanup policy of ${this.replica.topic} does not allow deleting records`,
      );
    }
    const bound = offset === -1 ? this.replica.highWatermark : offset;
    if (bound < 0 || bound > this.replica.highWatermark) {
      const message = `Cannot delete up to offset ${bound} of ${this.replica.name}: the high watermark is ${this.replica.highWatermark}`;
      throw new KafkaError("OFFSET_OUT_OF_RANGE", message);
    }
    this.replica.requiredStartOffset = Math.max(this.replica.requiredStartOffset, bound);
    if (this.replica.log.advanceLogStart(bound, "records deleted")) {
      this.notifier.wakeFetches();
    }
    return bound;
  }

  /** The broker moves a share group past deleted records, so its stored offset does not show what it has missed. */
  noteSkip(groupId: string, fromOffset: number): void {
    this.skips ??= new Map();
    if (!this.skips.has(groupId)) this.skips.set(groupId, fromOffset);
  }

  /** Returns that offset once, if it is below `startOffset`. */
  takeSkip(groupId: string, startOffset: number): number | undefined {
    const fromOffset = this.skips?.get(groupId);
    if (fromOffset === undefined || fromOffset >= startOffset) return undefined;
    this.skips?.delete(groupId);
    return fromOffset;
  }

  /** Completes the deletions that the low watermark has passed. A former leader no longer knows its followers. */
  completeDeletions(): void {
    if (!this.deletions.isEmpty && this.replica.isLeader) this.deletions.passed(this.lowWatermark);
  }
}
