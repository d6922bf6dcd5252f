/**
 * The loop of a source task: poll, write, and store the offsets of what Kafka has acknowledged.
 *
 * At least once, polling goes on while records are in flight, and offsets are stored beside it. Exactly once, records
 * and offsets are written in one transaction.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import { KafkaError } from "../../../../protocol/errors.ts";
import { Producer } from "../../../client/producer/producer.ts";
import type { SourceOffset, SourceTask, SourceTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { SourceRecord } from "../../api/records.ts";
import type { SourcePlan } from "../config/connector-config.ts";
import { type OffsetStore, partitionId } from "../offsets/offset-store.ts";
import { sendOffsets } from "../offsets/topic-store.ts";
import { RecordErrors } from "../record-errors.ts";
import type { TaskLoop } from "../running-task.ts";
import type { WorkerConfig } from "../settings.ts";
import { Stopped, type TaskRun } from "../task-run.ts";
import type { TaskStart } from "../types.ts";
import { Deliveries } from "./deliveries.ts";
import { PendingOffsets, type PendingPoll } from "./pending-offsets.ts";
import { RecordWriter } from "./record-writer.ts";

/** A database keeps its log until the commit, and a crash repeats what came after it, so it does not wait long. */
const COMMIT_INTERVAL_MS_MAX = 1_000;
const COMMIT_INTERVAL_MS_MIN = 10;
/** The longest pause between the polls of a task that returns nothing without waiting. */
const IDLE_MS_MAX = 100;
const TRANSACTION_MARGIN_MS = 60_000;
/** A worker that has hung learns within this time that another one has its task, which it then must not fence. */
const RESTART_DELAY_MS = 30_000;
const WRITING = "Writing to Kafka";

export interface SourceParts {
  readonly run: TaskRun;
  readonly plan: SourcePlan;
  readonly start: TaskStart;
  readonly store: OffsetStore;
  readonly worker: WorkerConfig;
}

/** As in Apache, so that either worker fences the other's tasks. */
export function transactionalIdOf(worker: WorkerConfig, connector: string, task: number): string {
  return `${worker["group.id"]}-${connector}-${task}`;
}

const isOfKafka = (failure: unknown): boolean =>
  failure instanceof KafkaError || (failure instanceof Error && isOfKafka(failure.cause));

export class SourceLoop implements TaskLoop {
  readonly #parts: SourceParts;
  readonly #run: TaskRun;
  readonly #errors: RecordErrors;
  readonly #pending = new PendingOffsets();
  readonly #deliveries = new Deliveries();
  /** Stored, and not yet accepted by the task's `commit`. By `partitionId`. */
  readonly #stored = new Map<string, SourceOffset>();
  #task: SourceTask | null = null;
  /** The oldest poll that Kafka had not acknowledged at the last commit. */
  #awaited: PendingPoll | undefined;
  #retryDelayMs = 0;
  #failedPolls = 0;
  #idleMs = 0;
  #transactionTimeoutMs = Infinity;

  constructor(parts: SourceParts) {
    this.#parts = parts;
    this.#run = parts.run;
    this.#errors = new RecordErrors(parts.run, parts.plan.errors);
  }

  async execute(): Promise<void> {
    const { run, plan, store } = this.#parts;
    const producer = await this.#createProducer();
    await run.watch("Reading the stored offsets", store.refresh());
    if (run.isStopping) return;
    const context: SourceTaskContext = {
      ...run.context(plan.raw),
      offset: async (partition) => this.#deliveries.restore(store.table.get(run.id.connector, partition)),
      deliveryFaults: (afterId) => this.#deliveries.faultsAfter(afterId),
    };
    this.#task = await this.#errors.untilStarted(() => plan.connector.start(plan.config, context));
    const writer = new RecordWriter(
      run,
      plan,
      producer,
      this.#errors,
      this.#task.followsDeliveries ? this.#deliveries : null,
    );
    if (plan.transactionMs === null) await this.#runAtLeastOnce(producer, writer);
    else await this.#runExactlyOnce(producer, writer, plan.transactionMs);
  }

  async stopPlugin(): Promise<void> {
    const task = this.#task;
    this.#task = null;
    await this.#run.call("stop()", () => task?.stop?.());
  }

  async #createProducer(): Promise<Producer> {
    const { run, plan, start, worker } = this.#parts;
    if (plan.transactionMs === null) return await Producer.create(await run.connect(plan.producer), run.warn);
    await start.beforeProducer?.();
    if (run.isStopping) throw new Stopped();
    const timeoutMs = plan.producer.int("transaction.timeout.ms", plan.transactionMs + TRANSACTION_MARGIN_MS);
    this.#transactionTimeoutMs = timeoutMs;
    const properties = plan.producer.with([
      ["transactional.id", transactionalIdOf(worker, run.id.connector, run.id.task)],
      ["transaction.timeout.ms", String(timeoutMs)],
    ]);
    const producer = await Producer.create(await run.connect(properties), run.warn);
    await start.afterProducer?.();
    await producer.prepare(worker["offset.storage.topic"] as string);
    return producer;
  }

  async #runAtLeastOnce(producer: Producer, writer: RecordWriter): Promise<void> {
    const run = this.#run;
    const committing = this.#commitRegularly().catch(run.fail);
    try {
      while (!run.isStopping) {
        await run.waitWhilePaused();
        await this.#step(writer);
      }
    } catch (failure) {
      run.fail(failure);
    }
    await producer.flush();
    await committing;
    await this.#storeAcknowledged();
  }

  async #commitRegularly(): Promise<void> {
    const configuredMs = Math.max(this.#parts.worker["offset.flush.interval.ms"], COMMIT_INTERVAL_MS_MIN);
    while (!this.#run.isStopping) {
      await this.#run.sleep(Math.min(configuredMs, COMMIT_INTERVAL_MS_MAX));
      await this.#storeAcknowledged();
    }
  }

  async #storeAcknowledged(): Promise<void> {
    const { run, store } = this.#parts;
    if (run.isClosed) return;
    const offsets = this.#pending.take();
    const { oldest } = this.#pending;
    if (oldest === undefined) run.stalls.endWait(WRITING);
    else if (oldest !== this.#awaited) run.stalls.beginWait(WRITING);
    this.#awaited = oldest;
    if (offsets.length > 0)
      await run.watch(
        "Storing the offsets",
        store.write(store.table.encode(run.id.connector, this.#deliveries.addTo(offsets))),
      );
    await this.#notifyTask(offsets);
  }

  async #runExactlyOnce(producer: Producer, writer: RecordWriter, transactionMs: number): Promise<void> {
    const run = this.#run;
    let beginMs = Infinity;
    try {
      while (!run.isStopping) {
        await run.waitWhilePaused();
        beginMs = performance.now();
        const endMs = beginMs + transactionMs;
        // A failed poll ends the transaction: the waits between its attempts could outlast the timeout.
        do await this.#step(writer);
        while (performance.now() < endMs && !run.isStopping && !run.isPaused && this.#failedPolls === 0);
        await run.watch("Committing the transaction", this.#commitTransaction(producer));
      }
    } catch (failure) {
      run.fail(failure);
      const { "errors.retry.timeout": retryMs, "errors.retry.delay.max.ms": delayMaxMs } = this.#parts.plan.errors;
      const openMs = performance.now() - beginMs;
      // The brokers have aborted the transaction during an outage. Its records are polled again, and not repeated.
      const hasTimedOut = openMs >= this.#transactionTimeoutMs && isOfKafka(run.failure?.cause);
      if (hasTimedOut && (retryMs < 0 || openMs < retryMs)) run.restartDelayMs = Math.min(RESTART_DELAY_MS, delayMaxMs);
      // If the abort fails too, the next start of the task or the timeout aborts the transaction.
      await producer.endTransaction(() => false).catch(() => {});
    }
  }

  async #commitTransaction(producer: Producer): Promise<void> {
    const { run, store, worker } = this.#parts;
    await producer.flush();
    if (run.failure !== null) throw run.failure.cause;
    const offsets = this.#pending.take();
    if (offsets.length > 0) {
      await sendOffsets(
        producer,
        worker["offset.storage.topic"] as string,
        store.table.encode(run.id.connector, this.#deliveries.addTo(offsets)),
      );
      await producer.transaction.end(true);
    }
    await this.#notifyTask(offsets);
  }

  async #notifyTask(offsets: readonly SourceOffset[]): Promise<void> {
    for (const offset of offsets) this.#stored.set(partitionId(offset.partition), offset);
    if (this.#stored.size === 0) return;
    try {
      await this.#run.call("commit()", () => this.#task?.commit?.([...this.#stored.values()]));
      this.#stored.clear();
    } catch (failure) {
      if (!(failure instanceof RetriableError)) throw failure;
      this.#run.retrying("commit()", `commit() failed, and is retried: ${failure.message}`);
    }
  }

  /** One poll, whose records are in the producer's buffer afterwards. */
  async #step(writer: RecordWriter): Promise<void> {
    const run = this.#run;
    const task = this.#task;
    if (task === null) throw new Stopped();
    run.report("RUNNING");
    const startMs = performance.now();
    const records = await this.#poll(task);
    if (records === null) return;
    const poll = this.#pending.add(records, task.position?.() ?? null);
    await run.watch("Converting and sending the records", writer.write(records, poll));
    this.#errors.batchConverted();
    run.count("source-record-poll-total", records.length);
    const isSpinning = records.length === 0 && performance.now() - startMs < 1;
    this.#idleMs = isSpinning ? Math.min(this.#idleMs + 1, IDLE_MS_MAX) : 0;
    // A task that never waits must not keep the producer and the other tasks from running.
    await (isSpinning ? run.sleep(this.#idleMs) : nextTurn());
  }

  /** Null if it failed and is to be repeated, or was interrupted by the stop. */
  async #poll(task: SourceTask): Promise<readonly SourceRecord[] | null> {
    if (this.#failedPolls > 0) await this.#run.sleep(this.#retryDelayMs);
    if (this.#run.isStopping || this.#run.isPaused) return null;
    try {
      const records = await this.#run.call("poll()", () => task.poll());
      if (!Array.isArray(records)) throw new TypeError("poll() must return an array of records.");
      this.#failedPolls = 0;
      return records;
    } catch (failure) {
      const isAbort = failure instanceof Stopped || (failure instanceof Error && failure.name === "AbortError");
      if (isAbort && this.#run.isStopping) return null;
      if (!(failure instanceof RetriableError)) throw failure;
      this.#retryDelayMs = this.#errors.retryDelayMs("poll()", failure, ++this.#failedPolls);
      return null;
    }
  }
}
