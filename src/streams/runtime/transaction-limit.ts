/**
 * How many input records one transaction may cover. A slow function, a quota, or thousands of records that the broker
 * rejects one by one can make a transaction outlast its timeout, and would do so again on every attempt. So after a
 * transaction is lost, the next ones are small, and grow for as long as they are quick.
 */
import { StreamsError } from "../errors.ts";

/** One input can have many outputs, and a round trip can be slow, so any larger number might never be committed. */
const RECORDS_MIN = 1;
/** A pause or a failover can cost a few attempts too. */
const ATTEMPTS_MAX = 5;
/** Most positions are passed at the next attempt, and never seen again. */
const POSITIONS_MAX = 1_000;

/** The work since the last commit. */
export interface OpenTransaction {
  /** Where it began, for each task that it covers. */
  readonly positions: readonly string[];
  readonly durationMs: number;
  /** The part of it that the topology's functions have taken. */
  readonly processingMs: number;
}

export class TransactionLimit {
  records: number = Infinity;
  readonly #timeoutMs: number;
  /** By a task's committed position: how many slow transactions have failed to get past it. */
  readonly #attempts = new Map<string, number>();

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** `durationMs` is from the first record's processing to the end of the commit. */
  committed(records: number, durationMs: number): void {
    if (records >= this.records && durationMs < this.#timeoutMs / 8) this.records *= 2;
  }

  lost(): void {
    this.records = RECORDS_MIN;
  }

  /** @throws StreamsError if smaller transactions have not helped */
  fenced({ positions, durationMs, processingMs }: OpenTransaction, cause: unknown): void {
    this.lost();
    if (durationMs < this.#timeoutMs) return;
    if (this.#attempts.size > POSITIONS_MAX) this.#attempts.clear();
    for (const position of positions) {
      const attempts = (this.#attempts.get(position) ?? 0) + 1;
      this.#attempts.set(position, attempts);
      if (attempts < ATTEMPTS_MAX) continue;
      const isSlowOutput = processingMs < durationMs / 2;
      const remedy = isSlowOutput
        ? `Its output takes longer than transaction.timeout.ms (${this.#timeoutMs}) to write, as under a quota. Raise that setting, or the quota.`
        : "A function blocks the event loop for longer than the group's session timeout, or than transaction.timeout.ms " +
          `(${this.#timeoutMs}). Move its work into mapValuesAsync, which may take as long as max.poll.interval.ms, or raise those timeouts.`;
      throw new StreamsError(
        `The instance was fenced ${attempts} times without getting past ${position}, the last time after ` +
          `${Math.round(durationMs / 1_000)} s. ${remedy}`,
        { cause },
      );
    }
  }
}
