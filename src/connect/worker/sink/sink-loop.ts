/**
 * The loop of a sink task: fetch, convert, `put`, and commit what the task has flushed.
 *
 * A rebalance is a job that the loop runs between two calls of the task, so the task is never called twice at once.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import { messageOf } from "../../../../base/message-of.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTask, SinkTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { RecordPosition, SinkRecord, TopicPartition } from "../../api/records.ts";
import type { TableComparison } from "../../api/table-state.ts";
import { COMPARE_SOURCE } from "../../settings/compare-settings.ts";
import { abandonsReading } from "../../values/reading-header.ts";
import type { SinkPlan } from "../config/connector-config.ts";
import { RecordErrors } from "../record-errors.ts";
import type { TaskLoop } from "../running-task.ts";
import type { WorkerConfig } from "../settings.ts";
import { stepsOf } from "../steps.ts";
import { Stopped, type TaskRun } from "../task-run.ts";
import { DeadLetters } from "./dead-letters.ts";
import { offsetRangesOf } from "./offset-ranges.ts";
import { type MarkedPosition, Pauses } from "./pauses.ts";
import { fetchRecordsAt } from "./record-lookup.ts";
import { RecordReader } from "./record-reader.ts";
import { restoredFromOf } from "./restored-from.ts";
import { SinkConsumer, type SinkListener } from "./sink-consumer.ts";

const IDLE_PUT_MS = 1_000;
const COMMIT_INTERVAL_MS_MIN = 10;
const LAG_INTERVAL_MS = 2_000;
/** A row often waits only a moment for its parent, and an operator should soon see that a repair has worked. */
const PAUSE_RETRY_MS = { first: 100, max: 10_000 };
const READING = "Reading from Kafka";
const UNCOMPARED_COPIES_MAX = 1_000;
const UNCOMPARED = {
  result: "never",
  compared_at: null,
  equal_at: null,
  detail: `${COMPARE_SOURCE} is not set`,
} as const;

/** What a sink needs of the other connectors of its Connect cluster. */
export interface SinkHooks {
  compare(context: SinkTaskContext): void;
  /** Asks the sources of these topics to read their tables again. A value that a source already has changes nothing. */
  requestSnapshots(requests: ReadonlyMap<string, string>): Promise<void>;
}

export class SinkLoop implements TaskLoop {
  readonly #run: TaskRun;
  readonly #plan: SinkPlan;
  readonly #worker: WorkerConfig;
  readonly #errors: RecordErrors;
  readonly #jobs: (() => Promise<void>)[] = [];
  readonly #hooks: SinkHooks;
  #consumer!: SinkConsumer;
  #reader!: RecordReader;
  #pauses!: Pauses;
  #deadLetters: DeadLetters | null = null;
  #task: SinkTask | null = null;
  /** Fetched, and not yet accepted by `put`. */
  #unprocessed: readonly ConsumerRecord[] = [];
  /** The last `put` is to be repeated. */
  #retry: { records: readonly SinkRecord[]; readonly attempts: number; readonly atMs: number } | null = null;
  #lastPutMs = performance.now();
  #commitAtMs = 0;
  #failedFlushes = 0;
  #wasPaused = false;
  /** By partition name. Revoked partitions stay, because a group revokes those of a deleted topic. */
  readonly #openedTopicIds = new Map<string, string>();

  constructor(run: TaskRun, plan: SinkPlan, worker: WorkerConfig, hooks: SinkHooks) {
    this.#hooks = hooks;
    this.#run = run;
    this.#plan = plan;
    this.#worker = worker;
    this.#errors = new RecordErrors(run, plan.errors);
  }

  async execute(): Promise<void> {
    const run = this.#run;
    await this.#start();
    this.#scheduleCommit();
    this.#consumer.join();
    void this.#monitor();
    try {
      while (!run.isStopping) await this.#step();
    } catch (failure) {
      run.fail(failure);
    }
    await this.#release(this.#consumer.partitions, false).catch(run.fail);
    await this.#deadLetters?.flush().catch(run.fail);
    await this.#consumer.leave();
  }

  async stopPlugin(): Promise<void> {
    const task = this.#task;
    this.#task = null;
    await this.#run.call("stop()", () => task?.stop?.());
  }

  async #start(): Promise<void> {
    const [run, plan] = [this.#run, this.#plan];
    this.#deadLetters = await DeadLetters.open(run, plan);
    this.#reader = new RecordReader(stepsOf(plan), this.#errors, this.#deadLetters);
    this.#reader.onSkippedChange = (origin) =>
      this.#pauses.addGap(origin, "skipped", `errors.tolerance has skipped the record at offset ${origin.offset}`);
    const listener: SinkListener = {
      keepsSession: true,
      assigned: (added: readonly TopicPartition[]) => this.#enqueue(() => this.#open(added)),
      revoked: (removed: readonly TopicPartition[], isLost: boolean) =>
        this.#enqueue(() => this.#release(removed, isLost)),
      missed: (partition, kind, cause) => this.#pauses.addGap(partition, kind, cause),
      needsTombstones: () => this.#task?.noteGap !== undefined && !this.#task.appends,
    };
    const client = await run.connect(plan.consumer);
    this.#consumer = new SinkConsumer(client, plan.topics, listener, run.warn);
    run.onChange = () => this.#consumer.wake();
    if (run.isStopping) throw new Stopped();
    const isCompared = Boolean(plan.config[COMPARE_SOURCE]);
    const copies = new Map<string, TableComparison>();
    const base: SinkTaskContext = {
      ...run.context(plan.raw),
      writeSignal: this.#writeSignal(),
      noteCopy: (table) => {
        if (isCompared || copies.has(table) || copies.size >= UNCOMPARED_COPIES_MAX) return;
        run.setComparisons([...copies.set(table, { table, ...UNCOMPARED }).values()], [], null);
      },
      topicId: (topic) => this.#consumer.topicIdOf(topic),
      restoredFrom: (topic) => restoredFromOf(client, topic),
      offsetRanges: (topic) => offsetRangesOf(client, topic),
      committedOffsets: (topic, count) => this.#consumer.committedOffsets(topic, count),
      recordsAt: async (partition, offsets) =>
        this.#reader.read(await fetchRecordsAt(client, partition, offsets), () => true),
      reject: (record, error) =>
        this.#reader.reject(record, error).catch((failure: unknown) => {
          // Also if the task swallows the error, the record must not be committed.
          this.#run.isPluginBroken = true;
          run.fail(failure);
          throw failure;
        }),
      requestCommit: () => {
        this.#commitAtMs = 0;
        this.#consumer.wake();
      },
      rewind: () =>
        void this.#enqueue(async () => {
          const { partitions } = this.#consumer;
          await this.#release(partitions, true);
          await this.#open(partitions);
        }),
    };
    const { first, max } = PAUSE_RETRY_MS;
    const retryMs = { first, max: Math.max(first, Math.min(max, plan.errors["errors.retry.delay.max.ms"])) };
    this.#pauses = new Pauses(base, this.#consumer, retryMs);
    const { setWarning, setTables } = this.#pauses.status;
    const context: SinkTaskContext = { ...base, pauses: this.#pauses, setWarning, setTables };
    this.#task = await this.#errors.untilStarted(() => plan.connector.start(plan.config, context));
    if (isCompared && run.id.task === 0) this.#hooks.compare(context);
  }

  /** The other half of the time is for the last commit. */
  #writeSignal(): AbortSignal {
    const [controller, delayMs] = [new AbortController(), this.#worker["task.shutdown.graceful.timeout.ms"] / 2];
    const abort = (): void => controller.abort(new Stopped("The task is stopping."));
    void this.#run.stopRequested().then(() => setTimeout(abort, Math.min(delayMs, 2 ** 31 - 1)).unref());
    return controller.signal;
  }

  async #step(): Promise<void> {
    const run = this.#run;
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) await job();
    await this.#reopen(this.#consumer.recreated);
    const { isPaused } = run;
    if (performance.now() >= this.#commitAtMs || isPaused !== this.#wasPaused) await this.#commit();
    this.#wasPaused = isPaused;
    if (run.isStopping) return;
    run.report(isPaused ? "PAUSED" : "RUNNING");
    const retry = this.#retry;
    const idleAtMs = Math.min(this.#lastPutMs + IDLE_PUT_MS, this.#pauses.retryAtMs);
    const putAtMs = isPaused ? Infinity : (retry?.atMs ?? idleAtMs);
    const waitMs = Math.min(IDLE_PUT_MS, Math.min(this.#commitAtMs, putAtMs) - performance.now());
    const fetched = await this.#consumer.poll(waitMs, !isPaused && retry === null);
    if (fetched.length > 0) {
      this.#unprocessed = fetched;
      const records = await this.#reader.read(fetched, (position) => this.#pauses.isPaused(position));
      this.#errors.batchConverted();
      const wanted = this.#task?.appends ? this.#pauses.gaps.withoutRepeats(records) : records;
      await this.#put(this.#task?.followsSnapshots ? wanted : wanted.filter((each) => !abandonsReading(each)));
    } else if (!run.isPaused && !run.isStopping && performance.now() >= putAtMs) {
      await this.#put(retry?.records ?? []);
    }
    // A task that never waits must not keep the heartbeats and the other tasks from running.
    await nextTurn();
  }

  async #put(records: readonly SinkRecord[]): Promise<void> {
    const fetched = this.#unprocessed;
    // Those behind a pause are counted when they are read again.
    const readCount = fetched.filter((each) => !this.#pauses.isPaused(each)).length;
    const sentCount = records.filter(({ origin }) => !this.#pauses.isPaused(origin)).length;
    try {
      await this.#call("put()", (task) => this.#pauses.put(task, records, fetched));
    } catch (failure) {
      if (!(failure instanceof RetriableError)) throw failure;
      this.#unprocessed = this.#pauses.unfinished(records, fetched);
      this.#run.count("sink-record-read-total", fetched.length - this.#unprocessed.length);
      const attempts = (this.#retry?.attempts ?? 0) + 1;
      this.#retry = {
        records,
        attempts,
        atMs: performance.now() + this.#errors.retryDelayMs("put()", failure, attempts),
      };
      return;
    }
    for (const topic of new Set(fetched.map((record) => record.topic))) this.#run.topicUsed(topic);
    this.#run.count("sink-record-read-total", readCount);
    this.#run.count("sink-record-send-total", sentCount);
    this.#run.hasDelivered ||= sentCount > 0;
    this.#unprocessed = [];
    this.#retry = null;
    this.#lastPutMs = performance.now();
  }

  async #commit(only?: readonly TopicPartition[]): Promise<void> {
    const names = only && new Set(only.map(partitionName));
    const positions = this.#consumer
      .positions(this.#unprocessed)
      .filter((each) => names?.has(partitionName(each)) ?? true);
    if (only === undefined) this.#scheduleCommit();
    if (positions.length === 0 && only === undefined) {
      // The partitions whose flush or commit failed have moved to another task.
      for (const what of ["flush()", "commit"]) this.#run.stalls.succeeded(what);
    }
    if (positions.length === 0 || this.#run.isPluginBroken) return;
    // A task that stores its own offsets does not see a rejected record again after its flush.
    await this.#deadLetters?.flush();
    let flushed: readonly (RecordPosition | MarkedPosition)[];
    try {
      flushed = await this.#call("flush()", (task) => this.#pauses.flush(task, positions));
    } catch (failure) {
      if (!(failure instanceof RetriableError)) throw failure;
      this.#commitAtMs = performance.now() + this.#errors.retryDelayMs("flush()", failure, ++this.#failedFlushes);
      return;
    }
    this.#failedFlushes = 0;
    await this.#deadLetters?.flush();
    if (this.#run.isPluginBroken) return;
    try {
      await this.#consumer.commit(flushed.map(this.#redacted), this.#worker["offset.flush.timeout.ms"]);
      this.#run.stalls.succeeded("commit");
    } catch (failure) {
      this.#run.retrying("commit", `Cannot commit offsets, so records may be delivered again: ${messageOf(failure)}`);
      this.#commitAtMs = Math.min(this.#commitAtMs, performance.now() + IDLE_PUT_MS);
    }
  }

  /** The cause of a pause may quote a setting, and the brokers show it. */
  readonly #redacted = (position: RecordPosition | MarkedPosition): RecordPosition | MarkedPosition => {
    if (!("mark" in position) || position.mark.pause === null) return position;
    const { mark } = position;
    const pause = { ...position.mark.pause, cause: this.#run.redact(position.mark.pause.cause) };
    return { ...position, mark: { ...mark, pause } };
  };

  #scheduleCommit(): void {
    this.#commitAtMs = performance.now() + Math.max(this.#worker["offset.flush.interval.ms"], COMMIT_INTERVAL_MS_MIN);
  }

  async #open(partitions: readonly TopicPartition[]): Promise<void> {
    if (partitions.length === 0) return;
    await this.#consumer.add(partitions, async () => {
      for (let attempts = 1; ; attempts++) {
        try {
          return await this.#call("open()", (task) => this.#pauses.open(task, partitions));
        } catch (failure) {
          if (!(failure instanceof RetriableError)) throw failure;
          await this.#run.sleep(this.#errors.retryDelayMs("open()", failure, attempts));
          if (this.#run.isStopping) throw new Stopped();
        }
      }
    });
    for (const partition of partitions) {
      const [name, topicId] = [partitionName(partition), this.#consumer.topicIdOf(partition.topic)];
      if (topicId === null) continue;
      if ((this.#openedTopicIds.get(name) ?? topicId) !== topicId)
        this.#pauses.addGap(partition, "missed", "the topic was created again, so records may be missing");
      this.#openedTopicIds.set(name, topicId);
    }
  }

  async #reopen(recreated: readonly TopicPartition[]): Promise<void> {
    if (recreated.length === 0) return;
    this.#run.log("warn", `Reopening ${recreated.map(partitionName).join(", ")}: the topic was created again`);
    await this.#release(recreated, false);
    await this.#open(recreated);
  }

  /** `isLost`: another member may own the partitions already. */
  async #release(partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    if (partitions.length === 0) return;
    if (!isLost) await this.#commit(partitions);
    this.#consumer.remove(partitions);
    this.#pauses.close(partitions);
    const names = new Set(partitions.map(partitionName));
    this.#unprocessed = this.#unprocessed.filter((record) => !names.has(partitionName(record)));
    const retry = this.#retry;
    if (retry !== null) retry.records = retry.records.filter(({ origin }) => !names.has(partitionName(origin)));
    await this.#call("close()", (task) => task.close?.(partitions));
  }

  async #call<T>(name: string, method: (task: SinkTask) => T | Promise<T>): Promise<T> {
    const task = this.#task;
    if (task === null) throw new Stopped();
    try {
      return await this.#run.call(name, () => method(task));
    } catch (failure) {
      this.#run.isPluginBroken ||= !(failure instanceof RetriableError);
      throw failure;
    }
  }

  /** Resolves when the loop has run the job. If the job fails or the loop ends, the membership waits for good. */
  #enqueue(job: () => Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      this.#jobs.push(() => job().then(resolve));
      this.#consumer.wake();
    });
  }

  #firstUnwritten(): RecordPosition[] {
    const all = [...(this.#task?.heldPositions?.() ?? []), ...this.#pauses.positions];
    const held = new Map(all.map((each) => [partitionName(each), each]));
    return this.#consumer.positions(this.#unprocessed).map((each) => held.get(partitionName(each)) ?? each);
  }

  /** Beside the loop, which may be waiting for the task: measures the lag, and sends the requests for snapshots. */
  async #monitor(): Promise<void> {
    const run = this.#run;
    while (!run.isStopping) {
      await run.sleep(LAG_INTERVAL_MS);
      if (run.isStopping) break;
      const unknown = setTimeout(() => (run.lag = null), LAG_INTERVAL_MS);
      // An idle sink and one that cannot reach the brokers differ only in whether this request gets a response.
      try {
        const lag = this.#consumer.lag(() => this.#firstUnwritten());
        run.lag = await run.watch(READING, lag);
        run.stalls.succeeded(READING);
      } catch (failure) {
        run.lag = null;
        run.stalls.retrying(READING, `${READING} failed, and is retried: ${messageOf(failure)}`);
      }
      clearTimeout(unknown);
      await this.#pauses.gaps
        .requestSnapshots(this.#hooks.requestSnapshots)
        .catch((failure) => run.log("debug", `Cannot request a snapshot yet: ${messageOf(failure)}`));
    }
    run.lag = null;
  }
}
