/** A partition of a public consumer: its progress, and whether its handlers may run. No I/O. */
import { PartitionProgress } from "../../consumer/partition-progress.ts";
import type { Attempts } from "./handlers.ts";

export class OwnedPartition extends PartitionProgress {
  /** Resolves when the messages that were taken from the feed are processed or given back. */
  handling: Promise<void> | null = null;
  handlingSinceMs = Infinity;
  /** A rebalance waits for the handler, or the partition is lost. */
  isRevoked = false;
  /** Of the handler, in a row. */
  failures = 0;
  firstLate: Attempts["firstLate"] = null;
  /** No message is handed out while it waits for something, such as the end of a backoff. */
  holdCount = 0;
  /**
   * While `eachBatch` runs: what was resolved before it. A handler may resolve offsets as it collects messages, and
   * write them at its end. That is safe in kafkajs, so a background commit must not go further.
   */
  backgroundCommitLimit = Infinity;

  /** Further messages may be taken from the feed. */
  get isReadable(): boolean {
    return !this.isRevoked && this.holdCount === 0 && !this.isOfOtherTopic;
  }

  get isFree(): boolean {
    return this.handling === null && this.isReadable;
  }

  protected override restartAt(resolved: number): void {
    super.restartAt(resolved);
    this.failures = 0;
    this.firstLate = null;
    this.backgroundCommitLimit = Infinity;
  }
}
