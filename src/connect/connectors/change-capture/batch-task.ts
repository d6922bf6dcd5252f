/** The part of a source task that hands a capture's batches to the worker. */
import type { SourceOffset, SourceTask, SourceTaskContext } from "../../api/connector.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import type { Batch } from "./tables.ts";
import type { Warnings } from "./warnings.ts";

const POLL_MS = 500;
/** An idle stream delivers an empty batch every second. */
const STALL_MS = 60_000;

export class BatchTask implements SourceTask {
  readonly followsDeliveries = true;
  protected readonly context: SourceTaskContext;
  protected readonly batches: AsyncGenerator<Batch>;
  readonly #partition: SourceMap;
  readonly #warnings: Warnings;
  /** When the batch that is being read was asked for. */
  #askedMs: number | null = null;
  /** A batch can take longer than a poll may, as when the slot is being created. */
  private isReading = false;
  private outcome: { readonly batch: Batch } | { readonly error: unknown } | null = null;
  private wake: (() => void) | null = null;
  protected offset: SourceMap | null = null;
  private recordOffset: SourceMap | null = null;

  constructor(partition: SourceMap, batches: AsyncGenerator<Batch>, context: SourceTaskContext, warnings: Warnings) {
    this.#warnings = warnings;
    this.#partition = partition;
    this.batches = batches;
    this.context = context;
    context.signal.addEventListener("abort", () => this.wake?.(), { once: true });
  }

  async poll(): Promise<readonly SourceRecord[]> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.wake?.();
    }, POLL_MS);
    try {
      while (!isLate && !this.context.signal.aborted) {
        if (this.outcome === null) await this.read();
        const { outcome } = this;
        if (outcome === null) continue;
        if ("error" in outcome) throw outcome.error;
        this.outcome = null;
        const { records, offset } = outcome.batch;
        this.offset = offset;
        if (records.length === 0) continue;
        this.recordOffset = records.at(-1)?.sourceOffset ?? null;
        return records;
      }
      return [];
    } finally {
      clearTimeout(timer);
      const isStalled = this.#askedMs !== null && performance.now() - this.#askedMs >= STALL_MS;
      this.#warnings.stall("reading", isStalled ? "The database has delivered nothing for over a minute" : null);
    }
  }

  position(): SourceOffset | null {
    const { offset } = this;
    return offset === null || offset === this.recordOffset ? null : { partition: this.#partition, offset };
  }

  /** Resolves when there is an outcome, or the poll must return. */
  private read(): Promise<void> {
    if (!this.isReading) {
      this.isReading = true;
      this.#askedMs = performance.now();
      const settle = (outcome: NonNullable<typeof this.outcome>): void => {
        this.isReading = false;
        this.outcome = outcome;
        this.wake?.();
      };
      // After the last batch, every poll waits for its time limit.
      const next = this.batches.next().finally(() => {
        this.#askedMs = null;
      });
      next.then(
        (result) => result.done || settle({ batch: result.value }),
        (error) => settle({ error }),
      );
    }
    return new Promise((resolve) => {
      this.wake = resolve;
    });
  }
}
