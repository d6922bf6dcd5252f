/**
 * How many input records one transaction may cover. The producer needs a few round trips to find each record that the
 * broker rejects. Thousands of them can outlast `transaction.timeout.ms`, and would do so again on every attempt. So
 * after such a transaction is lost, the next ones are small, and grow for as long as they are quick.
 */

/** One input can have many outputs, and a round trip can be slow, so any larger number might never be committed. */
const RECORDS_MIN = 1;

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
