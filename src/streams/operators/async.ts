/**
 * Calls an asynchronous function for several records at once. The calls for one key run one after the other, and each
 * result takes the place of its record in the task's pipeline. A commit waits for all calls.
 */
import { isDeepStrictEqual } from "node:util";
import { type Keyed, KeyedQueue } from "../../client/consumer/keyed-queue.ts";
import { copyHeader } from "../state/state-store.ts";
import type { AsyncWork, NodeContext, ProcessorSpec, StreamRecord } from "../topology/specs.ts";

/** Resolves with the keys and values to forward. */
export type AsyncFunction = (
  key: unknown,
  value: unknown,
  signal: AbortSignal,
) => Promise<Iterable<readonly [key: unknown, value: unknown]>>;

interface Call extends Keyed {
  readonly record: StreamRecord;
  hasFailed: boolean;
  result: unknown;
}

/** The results of this many calls for each concurrent one may wait behind a slow call. */
const QUEUED_PER_CALL = 4;
/** The calls of one key run in series, and a commit waits for them. */
const QUEUED_PER_KEY = 4;

export function asyncOperator(call: AsyncFunction, concurrency: number): ProcessorSpec["create"] {
  return (context) => {
    const calls = new AsyncCalls(context, call, concurrency);
    context.task.addAsyncWork(calls);
    return (record) => calls.add(record);
  };
}

class AsyncCalls implements AsyncWork {
  readonly #context: NodeContext;
  readonly #call: AsyncFunction;
  readonly #concurrency: number;
  readonly #queue = new KeyedQueue<Call>();
  /** Until their turn in the pipeline. */
  readonly #failed = new Set<Call>();
  #addedCount = 0;
  readonly #running = new Map<Call, AbortController>();
  /** The oldest unfinished call of a key that has reached its limit. The input waits for it. */
  #blocking: Call | null = null;
  #isClosed = false;

  constructor(context: NodeContext, call: AsyncFunction, concurrency: number) {
    this.#context = context;
    this.#call = call;
    this.#concurrency = concurrency;
    context.task.onClose(() => {
      this.#isClosed = true;
      for (const controller of this.#running.values()) controller.abort(new Error("The task was closed."));
    });
  }

  get isFull(): boolean {
    if (this.#blocking !== null && !this.#blocking.isDone) return true;
    return this.#queue.items.length >= this.#concurrency * QUEUED_PER_CALL;
  }

  add(record: StreamRecord): void {
    const headers = record.headers.map(copyHeader);
    const [key, sequence] = [this.#queueKeyOf(record.key), this.#addedCount++];
    const call: Call = { key, sequence, record: { ...record, headers }, isDone: false, hasFailed: false, result: null };
    this.#queue.add(call);
    this.#context.after(call, () => this.#emit(call));
    this.#startCalls();
    if (record.key === null || this.isFull) return;
    const ofKey = this.#queue.unfinished(key);
    this.#blocking = ofKey[ofKey.length - QUEUED_PER_KEY] ?? null;
  }

  /** Objects are the same key if their contents are equal, so the first of them stands for the others. */
  #queueKeyOf(key: unknown): unknown {
    if (typeof key !== "object" || key === null) return key;
    return this.#queue.items.find((each) => !each.isDone && isDeepStrictEqual(each.key, key))?.key ?? key;
  }

  #emit(call: Call): void {
    const { record, hasFailed, result } = call;
    const context = this.#context;
    this.#queue.shift();
    this.#failed.delete(call);
    if (hasFailed) context.fail(result);
    else for (const [key, value] of result as [unknown, unknown][]) context.forward({ ...record, key, value });
    this.#startCalls();
  }

  #startCalls(): void {
    const queue = this.#queue;
    while (queue.next !== undefined && this.#running.size < this.#concurrency && !this.#isClosed) {
      const call = queue.next;
      if (call.sequence - (queue.items[0] as Call).sequence >= this.#concurrency * QUEUED_PER_CALL) return;
      // The task may stop at a failure, and then nothing after it should have been started.
      for (const { sequence } of this.#failed) if (sequence < call.sequence) return;
      queue.start();
      void this.#run(call);
    }
  }

  async #run(call: Call): Promise<void> {
    const { task } = this.#context;
    const controller = new AbortController();
    const { signal } = controller;
    const aborted = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    const timeOut = (): void =>
      controller.abort(new Error(`No result within max.poll.interval.ms (${task.asyncTimeoutMs}).`));
    const cancel = task.clock.after(task.asyncTimeoutMs, timeOut);
    this.#running.set(call, controller);
    try {
      const results = await Promise.race([this.#call(call.record.key, call.record.value, signal), aborted]);
      call.result = Array.from(results, ([key, value]) => [key ?? null, value ?? null]);
    } catch (failure) {
      call.result = failure;
      call.hasFailed = true;
      this.#failed.add(call);
    }
    this.#queue.finish(call);
    cancel();
    this.#running.delete(call);
    this.#startCalls();
    task.wake();
  }
}
