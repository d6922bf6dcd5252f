/** The task of the JDBC sink: batches, the search for a bad record, and retries. */

import { printable } from "../../../common/runtime/object-store/s3-errors.ts";
import type { SinkTask, SinkTaskContext } from "../../api/connector.ts";
import { DataError, RetriableError } from "../../api/errors.ts";
import type { GapOutcome, RecordGap } from "../../api/gaps.ts";
import type { PauseControl, PausingTask } from "../../api/pauses.ts";
import type { SinkRecord, TopicPartition } from "../../api/records.ts";
import { hasCaptureHeader } from "../../values/reading-header.ts";
import { Placeholder } from "../postgres/placeholder.ts";
import { readingOf } from "../sink-support/readings.ts";
import { isTolerant, pausesOf, unlessBad } from "../sink-support/rejections.ts";
import { statelessOutcome } from "../sink-support/stateless-gaps.ts";
import { incompleteWarning } from "../sink-support/table-states.ts";
import { destinationOf, UnsentValue } from "./changes.ts";
import type { Dialect } from "./dialect.ts";
import { FormerWaits } from "./former-waits.ts";
import { mysqlDialect } from "./mysql/dialect.ts";
import { followsKeys, type SinkOptions } from "./options.ts";
import { postgresDialect } from "./postgres/dialect.ts";
import { scopeOf } from "./rejections.ts";
import { type SkippedRecord, Writer } from "./writer.ts";

export const dialectOf = ({ isMysql }: SinkOptions): Dialect => (isMysql ? mysqlDialect : postgresDialect);

/** The pause between two looks at the state of the copies, usually, and while a reading waits to be published. */
const UPKEEP_MS = { idle: 5_000, reading: 500 };

/**
 * A topic's records of two readings are never in one batch, so the earlier ones are written before the table changes.
 */
function* batchesOf(records: readonly SinkRecord[], size: number): Generator<SinkRecord[]> {
  let batch: SinkRecord[] = [];
  const ids = new Map<string, number>();
  for (const record of records) {
    const id = readingOf(record)?.id ?? 0;
    if (batch.length === size || (ids.get(record.origin.topic) ?? id) !== id) {
      yield batch;
      batch = [];
      ids.clear();
    }
    ids.set(record.origin.topic, id);
    batch.push(record);
  }
  if (batch.length > 0) yield batch;
}

export class JdbcSinkTask implements SinkTask {
  readonly followsSnapshots = true;
  readonly appends: boolean;
  readonly pausing: PausingTask;
  private readonly options: SinkOptions;
  private readonly context: SinkTaskContext;
  private writer: Writer | null = null;
  /** The records of a failed `put` that were written or rejected, which its repetition skips. */
  private readonly done = new Set<SinkRecord>();
  private retries = 0;
  readonly #topicIds = new Map<string, string | null>();
  readonly #dialect: Dialect;
  readonly #signal: AbortSignal;
  readonly #pauses: PauseControl;
  readonly #formerWaits: FormerWaits;
  /** By topic: a partition that was opened since the last upkeep. */
  readonly #unregistered = new Map<string, TopicPartition>();
  #upkeepMs = -Infinity;
  /** About the copies. */
  #warning: string | null = null;

  constructor(options: SinkOptions, context: SinkTaskContext) {
    this.options = options;
    this.context = context;
    this.appends = options.insertMode === "insert";
    this.#dialect = dialectOf(options);
    this.#signal = context.writeSignal ?? context.signal;
    this.#pauses = pausesOf(context);
    this.#formerWaits = new FormerWaits(context);
    const placeholder = new Placeholder(options.placeholder);
    this.pausing = {
      retry: (record) => this.#attempt((writer) => this.#retry(writer, record)).then(() => this.done.clear()),
      isDone: (record) => this.done.has(record),
      scopeOf: (record) => scopeOf(record, options, placeholder),
    };
  }

  async open(partitions: readonly TopicPartition[]): Promise<undefined> {
    for (const partition of followsKeys(this.options) ? partitions : []) {
      this.#formerWaits.open(partition);
      this.#unregistered.set(partition.topic, partition);
    }
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    if (records.length === 0) return this.#upkeep();
    if (this.options.keyMode === "kafka") this.#checkTopics(records);
    await this.#attempt(async (writer) => {
      const pending = records.filter((record) => !this.done.has(record) && !this.#formerWaits.isWritten(record));
      for (const batch of batchesOf(pending, this.options.batchSize)) await this.write(writer, batch);
    });
    this.done.clear();
  }

  async noteGap(gap: RecordGap, records: readonly SinkRecord[]): Promise<GapOutcome> {
    const { options } = this;
    if (options.insertMode === "upsert" && options.keyMode === "record_value")
      return statelessOutcome(
        gap,
        records,
        (each) => unlessBad(() => destinationOf(each, options))?.isCaptured === true,
      );
    let outcome: GapOutcome = "no copy";
    if (followsKeys(this.options))
      await this.#attempt(async ({ copies }) => {
        outcome = (await copies?.faults.missed(gap, records)) ?? outcome;
      });
    return outcome;
  }

  close(partitions: readonly TopicPartition[]): void {
    for (const partition of partitions) this.#formerWaits.close(partition);
  }

  async stop(): Promise<void> {
    const { writer } = this;
    this.writer = null;
    await writer?.close();
  }

  /** @throws RetriableError if the database cannot be reached */
  async #attempt(work: (writer: Writer) => Promise<void>): Promise<void> {
    const { maxRetries, retryBackoffMs } = this.options;
    try {
      const writer = await this.#opened();
      await work(writer);
      await writer.notePauses();
    } catch (error) {
      await this.stop();
      const isRetriable = error instanceof RetriableError || this.#dialect.failureOf(error).isRetriable;
      if (!isRetriable || this.retries++ === maxRetries) throw error;
      const message = `Cannot write to ${this.#dialect.name}: ${(error as Error).message}`;
      this.context.setWarning(message);
      throw new RetriableError(message, { cause: error, retryAfterMs: retryBackoffMs });
    }
    if (this.retries > 0) this.context.setWarning(this.#warning);
    this.retries = 0;
    await this.#upkeep();
  }

  async #retry(writer: Writer, record: SinkRecord): Promise<void> {
    // The user may have repaired the table.
    writer.clear();
    await this.write(writer, [record], true);
  }

  async #opened(): Promise<Writer> {
    const { options, context } = this;
    this.writer ??= new Writer(
      await this.#dialect.open(options, { signal: this.#signal }),
      this.#dialect,
      options,
      context,
      this.#signal,
    );
    await this.#formerWaits.load(this.writer.target, (partition) =>
      this.#pauses.addGap(partition, "missed", "the topic was created again while rows were waiting"),
    );
    return this.writer;
  }

  /** Ends the readings that all tasks have written, and renews the warning. A failure is left to the next write. */
  async #upkeep(): Promise<void> {
    const pauseMs = this.writer?.copies?.upkeep.isBusy ? UPKEEP_MS.reading : UPKEEP_MS.idle;
    const isDue = this.writer?.copies?.store.hasChanged || performance.now() - this.#upkeepMs >= pauseMs;
    if (!followsKeys(this.options) || !isDue) return;
    try {
      const writer = await this.#opened();
      for (const [topic, partition] of this.#unregistered) {
        this.#unregistered.delete(topic);
        await writer.copies?.registerWritten(partition);
      }
      const tables = (await writer.copies?.upkeep.run()) ?? [];
      const warning = incompleteWarning(tables);
      this.context.setTables?.(tables);
      if (warning !== this.#warning) this.context.setWarning(warning);
      this.#warning = warning;
    } catch (error) {
      this.context.log("debug", `Cannot check the state of the copies: ${(error as Error).message}`);
      await this.stop();
    }
    this.#upkeepMs = performance.now();
  }

  /** The offsets of a topic that is created again are the keys of rows that its predecessor wrote. */
  #checkTopics(records: readonly SinkRecord[]): void {
    for (const topic of new Set(records.map(({ origin }) => origin.topic))) {
      const id = this.context.topicId(topic);
      if ((this.#topicIds.get(topic) ?? id) !== id) {
        throw new Error(`Topic ${topic} was created again, and its offsets are keys of older rows: use another table`);
      }
      this.#topicIds.set(topic, id);
    }
  }

  /**
   * Halves a batch that fails, until a bad record stands alone. The others are written in their order, except those
   * that it has paused. `isFresh`: the writer has just forgotten the tables' definitions.
   */
  private async write(writer: Writer, all: readonly SinkRecord[], isFresh = false): Promise<void> {
    const records = all.filter(({ origin }) => !this.#pauses.isPaused(origin));
    if (records.length === 0) return;
    let misfits: readonly SkippedRecord[] = [];
    try {
      misfits = await writer.write(records);
    } catch (error) {
      const failure = this.#dialect.failureOf(error);
      const isBadRecord = error instanceof DataError || failure.isBadRecord;
      if (!isBadRecord && (isFresh || !failure.isStaleTable)) throw error;
      if (isBadRecord && records.length > 1) {
        const half = records.length >> 1;
        await this.write(writer, records.slice(0, half));
        return this.write(writer, records.slice(half));
      }
      if (!isFresh) {
        // A column's type may have been changed to take this very record.
        writer.clear();
        return this.write(writer, records, true);
      }
      await this.#rejected(writer, records[0] as SinkRecord, error as Error);
    }
    for (const { record, error } of misfits) await this.context.reject(record, error);
    for (const record of records) this.done.add(record);
  }

  async #rejected(writer: Writer, record: SinkRecord, error: Error): Promise<void> {
    const { code, isBadRow, isBadValue, keyColumns } = this.#dialect.failureOf(error);
    const message = `${this.#dialect.name} rejected the record (${code}): ${printable(error.message, [])}`;
    const rejection = error instanceof DataError ? error : new DataError(message);
    if (isBadRow && isBadValue && (await writer.deletesNothing(record))) return;
    const details = error instanceof DataError ? {} : { code, keyColumns };
    if (!isTolerant(this.context.rawConfig)) return writer.pause(record, rejection, details);
    const isListed = (isBadRow || error instanceof UnsentValue) && (await writer.noteRejected(record, rejection));
    await this.context.reject(record, rejection);
    if (isListed || !hasCaptureHeader(record)) return;
    const { origin } = record;
    this.#pauses.addGap(origin, "skipped", `errors.tolerance has skipped the record at offset ${origin.offset}`);
  }
}
