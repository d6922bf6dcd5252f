/**
 * Aggregates over sliding windows (KIP-450). A record at time t ends a window at t, its left window, and begins one at
 * t + 1, its right window, which exists only once it has a record. The timestamp of a window is that of its latest
 * record. No window starts before 0, so the earliest records share the one that starts there.
 */
import type { Row } from "../state/byte-store.ts";
import type { NodeContext, StoreSpec, StreamRecord } from "../topology/specs.ts";
import type { SlidingWindows } from "../windows.ts";
import { type Fold, inWindow, observe } from "./aggregate.ts";
import { storedTable, type TableOperator, type TableWriter } from "./table.ts";

type Stored = Pick<Row, "value" | "timestamp"> & { readonly start: number };

export function slidingAggregate(spec: StoreSpec, { differenceMs, graceMs }: SlidingWindows, add: Fold): TableOperator {
  return storedTable(spec, (context, writer) => (record) => {
    if (record.key === null || record.value === null) return context.drop("its key or value is null");
    const closedBefore = observe(context, record.timestamp) - graceMs;
    if (record.timestamp + differenceMs < closedBefore) return context.drop("its window has closed");
    const update = new SlidingUpdate({ context, writer, add, differenceMs, closedBefore, record });
    if (record.timestamp < differenceMs) update.ofEarlyRecord();
    else update.ofRecord();
  });
}

interface Input {
  readonly context: NodeContext;
  readonly writer: TableWriter;
  readonly add: Fold;
  readonly differenceMs: number;
  readonly closedBefore: number;
  readonly record: StreamRecord;
}

/** What one record changes, in the order in which Java forwards it. */
class SlidingUpdate {
  readonly #input: Input;
  readonly #timeMs: number;
  /** As they were before the record, by their starts. */
  readonly #near: readonly Stored[];

  constructor(input: Input) {
    const { writer, record, differenceMs } = input;
    const { store } = writer;
    this.#input = input;
    this.#timeMs = record.timestamp;
    const [fromMs, toMs] = [this.#timeMs - 2 * differenceMs, this.#timeMs + 1];
    store.requireWindows(fromMs, toMs);
    const rows = store.bytes.windows(store.innerKeyBytes(record.key), fromMs, toMs);
    this.#near = Array.from(rows, ({ key, value, timestamp }) => ({
      start: store.bytes.timeOf(key),
      value,
      timestamp,
    }));
  }

  ofRecord(): void {
    const timeMs = this.#timeMs;
    const leftStart = timeMs - this.#input.differenceMs;
    const containing = this.#near.filter(({ start }) => start >= leftStart && start <= timeMs).reverse();
    for (const window of containing) this.#add(window.start, window);
    const left = containing.find(({ start }) => start === leftStart);
    // An earlier record with the same time has created all that this one needs.
    if (left !== undefined && left.timestamp >= timeMs) return;
    const earlier = this.#near.findLast(({ start }) => start < leftStart);
    if (earlier !== undefined && earlier.timestamp + 1 >= leftStart) this.#addRightOf(earlier.timestamp);
    else if (earlier === undefined && left !== undefined) this.#addRightOf(left.timestamp);
    if (left === undefined) {
      const isShared = earlier !== undefined && earlier.timestamp >= leftStart;
      this.#add(leftStart, isShared ? { ...earlier, timestamp: timeMs } : null);
    }
    this.#addOwnRight(containing.find(({ start }) => start > leftStart));
  }

  ofEarlyRecord(): void {
    const timeMs = this.#timeMs;
    const first = this.#near.find(({ start }) => start === 0);
    const containing = this.#near.filter(({ start }) => start > 0 && start <= timeMs);
    for (const window of containing) this.#add(window.start, window);
    this.#addOwnRight(containing.at(-1) ?? first);
    if (first !== undefined && first.timestamp < timeMs) this.#addRightOf(first.timestamp);
    this.#add(0, first ?? null);
  }

  /** The right window of the record before, which this record is the first to be in. */
  #addRightOf(previousMs: number): void {
    if (!this.#near.some(({ start }) => start === previousMs + 1)) this.#add(previousMs + 1, null);
  }

  /** For a record that is out of order: the later records are those of the last window that contains it. */
  #addOwnRight(latest: Stored | undefined): void {
    const start = this.#timeMs + 1;
    if (latest === undefined || latest.timestamp < start || this.#near.at(-1)?.start === start) return;
    this.#write(start, this.#input.writer.store.valueOf(latest.value), latest.timestamp);
  }

  #add(start: number, from: Stored | null): void {
    const { context, writer, add, differenceMs, closedBefore, record } = this.#input;
    if (start + differenceMs < closedBefore) context.drop("its window has closed");
    else {
      const aggregate = add(record.key, record.value, writer.store.valueOf(from?.value ?? null));
      this.#write(start, aggregate, Math.max(this.#timeMs, from?.timestamp ?? -1));
    }
  }

  #write(start: number, aggregate: unknown, timestamp: number): void {
    const { writer, record, differenceMs } = this.#input;
    const windowed = inWindow(record, { start, end: start + differenceMs });
    writer.write(writer.store.slot(windowed.key), windowed, aggregate, timestamp);
  }
}
