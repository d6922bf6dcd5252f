/** The size that the logs of some directories may have together. */
import { KafkaError } from "../../protocol/errors.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";

/** What the topics that have not filled the budget may write beyond it, as a share of it. */
const CATCH_UP_SHARE = 0.04;
/** What replication may write beyond it. */
const REPLICATION_SHARE = 0.05;
/** What a follower may write beyond it once its leader has paused the producers, so that it stays in the ISR. */
const PAUSED_FOLLOWER_SHARE = 0.2;

export class DiskBudget {
  /** The topic that has filled the budget. While that is unknown, no producer may exceed the budget. */
  backlogTopic: string | null = null;
  limitBytes = Infinity;
  /** As last measured, plus the appends since then. */
  usedBytes = 0;
  private readonly isExempt: (topic: string) => boolean;

  /** Exempt topics are never rejected: no space is freed unless consumers can commit their offsets. */
  constructor(isExempt: (topic: string) => boolean) {
    this.isExempt = isExempt;
  }

  /** An application may have to write its output before it commits, and only its commit frees space. */
  rejectsProducers(topic: string): boolean {
    const hasMargin = this.backlogTopic !== null && topic !== this.backlogTopic;
    return this.isExceededBy(hasMargin ? CATCH_UP_SHARE : 0, topic);
  }

  /** @throws KAFKA_STORAGE_ERROR, which clients retry */
  check(origin: AppendOrigin, topic: string, isPaused = false): void {
    if (this.usedBytes < this.limitBytes || origin === "coordinator") return;
    const share = isPaused ? PAUSED_FOLLOWER_SHARE : REPLICATION_SHARE;
    if (origin === "client" ? this.rejectsProducers(topic) : this.isExceededBy(share, topic))
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `The logs have reached their disk budget of ${this.limitBytes} bytes`,
      );
  }

  private isExceededBy(share: number, topic: string): boolean {
    return this.usedBytes >= this.limitBytes * (1 + share) && !this.isExempt(topic);
  }
}
