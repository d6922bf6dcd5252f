/**
 * How many input records one transaction may cover. The producer needs a few round trips to find each record that the
 * broker rejects. Thousands of them can outlast `transaction.timeout.ms`, and would do so again on every attempt. So
 * after such a transaction is lost, the next ones are small, and grow for as long as they are quick.
 */

const RECORDS_MIN = 64;

export class TransactionLimit {
  records: number = Infinity;
  readonly #timeoutMs: number;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  lostWithRejections(): void {
    this.records = RECORDS_MIN;
  }

  committed(records: number, commitMs: number): void {
    if (records >= this.records && commitMs < this.#timeoutMs / 8) this.records *= 2;
  }
}
