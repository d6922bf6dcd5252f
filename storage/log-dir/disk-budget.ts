/** The size that the logs of some directories may have together. */
import { KafkaError } from "../../protocol/errors.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";

/** Followers may exceed the budget by this share, so that brokers which reach it together keep their ISRs. */
const REPLICATION_EXCESS = 0.05;

export class DiskBudget {
  private readonly limitBytes: number;
  private usedBytes: number;
  private readonly isExempt: (topic: string) => boolean;

  /** Exempt topics are never rejected: no space is freed unless consumers can commit their offsets. */
  constructor(limitBytes: number, usedBytes: number, isExempt: (topic: string) => boolean) {
    this.limitBytes = limitBytes;
    this.usedBytes = usedBytes;
    this.isExempt = isExempt;
  }

  /** @throws KAFKA_STORAGE_ERROR, which clients retry */
  admit(bytes: number, origin: AppendOrigin, topic: string): void {
    if (this.usedBytes >= this.limitBytes) {
      const isFarOver = this.usedBytes >= this.limitBytes * (1 + REPLICATION_EXCESS);
      if ((origin === "client" || (origin === "replication" && isFarOver)) && !this.isExempt(topic))
        throw new KafkaError(
          "KAFKA_STORAGE_ERROR",
          `The logs have reached their disk budget of ${this.limitBytes} bytes`,
        );
    }
    this.usedBytes += bytes;
  }
}
