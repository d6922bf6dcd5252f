/** The task of the JDBC sink: batches, the search for a bad record, and retries. */

import { partitionName } from "../../../client/topic-partitions.ts";
import { printable } from "../../../common/runtime/object-store/s3-errors.ts";
import type { SinkTask, SinkTaskContext } from "../../api/connector.ts";
import { DataError, RetriableError } from "../../api/errors.ts";
import type { RecordPosition, SinkRecord, TopicPartition } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { hasCaptureHeader } from "../../values/reading-header.ts";
import { readingOf } from "../sink-support/readings.ts";
import { incompleteWarning } from "../sink-support/table-states.ts";
import type { Dialect } from "./dialect.ts";
import { mysqlDialect } from "./mysql/dialect.ts";
import { followsKeys, type SinkOptions, skipsMisfits } from "./options.ts";
import { postgresDialect } from "./postgres/dialect.ts";
import { RowRetries, rowEffects } from "./retries.ts";
import { TopicGaps } from "./topic-gaps.ts";
import { WaitCheckpoints } from "./wait-checkpoints.ts";
import { WaitingRows } from "./waiting-rows.ts";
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
  private readonly options: SinkOptions;
  private readonly context: SinkTaskContext;
  private writer: Writer | null = null;
  /** The records of a failed `put` that were written or rejected, which its repetition skips. */
  private readonly done = new Set<SinkRecord>();
  private retries = 0;
  readonly #topicIds = new Map<string, string | null>();
  readonly #gaps = new TopicGaps();
  readonly #dialect: Dialect;
  readonly #waiting: WaitingRows;
  readonly #checkpoints: WaitCheckpoints;
  readonly #rowRetries: RowRetries;
  /** The copies that were not complete at the last upkeep, apart from their waiting rows. */
  #storedTables: readonly TableState[] = [];
  /** The size of the waiting rows that the status shows. */
  #shownBytes = 0;
  #upkeepMs = -Infinity;
  /** About the copies. */
  #warning: string | null = null;

  constructor(options: SinkOptions, context: SinkTaskContext) {
    this.options = options;
    this.context = context;
    this.#dialect = dialectOf(options);
    this.#waiting = new WaitingRows(rowEffects(options));
    this.#checkpoints = new WaitCheckpoints(context, this.#dialect);
    this.#rowRetries = new RowRetries(this.#waiting);
  }

  async open(partitions: readonly TopicPartition[]): Promise<undefined> {
    if (followsKeys(this.options)) for (const partition of partitions) this.#checkpoints.open(partition);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    if (records.length === 0 && this.#waiting.isEmpty) return this.#upkeep();
    if (this.options.keyMode === "kafka") this.#checkTopics(records);
    const { batchSize, maxRetries, retryBackoffMs } = this.options;
    try {
      const writer = await this.#opened();
      const pending = records.filter((record) => !this.done.has(record) && !this.#checkpoints.isWritten(record));
      await this.#storeGaps(writer, records);
      for (const batch of batchesOf(pending, batchSize)) await this.write(writer, batch);
      this.#waiting.reached(records);
      await this.#rowRetries.runIfDue(async (turn) => {
        // The user may have repaired a table.
        writer.clear();
        for (const batch of batchesOf(turn, batchSize)) await this.write(writer, batch);
      });
      await this.#checkpoints.save(writer.target, records, this.#waiting.offsets, this.#gaps.all);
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
    this.done.clear();
    const replays = this.#waiting.takeReplays(performance.now());
    if (replays.length > 0) (this.context.redeliver ?? this.context.rewind)(replays);
    await this.#upkeep();
    if (this.#waiting.keptBytes !== this.#shownBytes) this.#showTables();
  }

  heldPositions(): readonly RecordPosition[] {
    return this.#waiting.positions;
  }

  missedRecords(partitions: readonly TopicPartition[], cause: string): void {
    if (!followsKeys(this.options)) return;
    for (const partition of partitions) this.#gaps.add(partition, cause);
    this.#upkeepMs = -Infinity;
  }

  skippedChange(origin: RecordPosition): void {
    this.missedRecords([origin], `errors.tolerance has skipped the record at offset ${origin.offset}`);
  }

  async flush(positions: readonly RecordPosition[]): Promise<readonly RecordPosition[]> {
    const held = new Map(this.#waiting.positions.map((each) => [partitionName(each), each]));
    return positions
      .filter((each) => !this.#gaps.has(each) && !this.#checkpoints.blocksCommit(each))
      .map((each) => held.get(partitionName(each)) ?? each);
  }

  close(partitions: readonly TopicPartition[]): void {
    for (const partition of partitions) {
      this.#gaps.delete(partition);
      this.#waiting.close(partition);
      this.#checkpoints.close(partition);
    }
  }

  async stop(): Promise<void> {
    const { writer } = this;
    this.writer = null;
    await writer?.close();
  }

  async #opened(): Promise<Writer> {
    const { options, context } = this;
    this.writer ??= new Writer(await this.#dialect.open(options, context), this.#dialect, options, context);
    await this.#checkpoints.load(this.writer.target, (partition) =>
      this.missedRecords([partition], "the topic was created again while rows were waiting"),
    );
    return this.writer;
  }

  /** Without records, it looks for the copies among the stored states. */
  async #storeGaps({ copies }: Writer, records: readonly SinkRecord[]): Promise<void> {
    for (const gap of this.#gaps.all) {
      const record = records.find(({ origin }) => origin.topic === gap.topic);
      if (record === undefined && records.length > 0) continue;
      const isStored = await copies?.missed(gap, record).catch((error: unknown) => {
        // The record names no table. Its write reports that.
        if (error instanceof DataError) return false;
        throw error;
      });
      if (isStored) this.#gaps.delete(gap);
    }
  }

  /** Ends the readings that all tasks have written, and renews the warning. A failure is left to the next write. */
  async #upkeep(): Promise<void> {
    const pauseMs = this.writer?.copies?.isBusy ? UPKEEP_MS.reading : UPKEEP_MS.idle;
    const isDue = this.writer?.copies?.hasChanged || performance.now() - this.#upkeepMs >= pauseMs;
    if (!followsKeys(this.options) || !isDue) return;
    try {
      const writer = await this.#opened();
      await this.#storeGaps(writer, []);
      this.#storedTables = [...((await writer.copies?.upkeep()) ?? []), ...this.#gaps.states];
      this.#showTables();
    } catch (error) {
      this.context.log("debug", `Cannot check the state of the copies: ${(error as Error).message}`);
      await this.stop();
    }
    this.#upkeepMs = performance.now();
  }

  #showTables(): void {
    const waiting = this.#waiting.states;
    const names = new Set(waiting.map(({ table }) => table));
    const tables = [...waiting, ...this.#storedTables.filter(({ table }) => !names.has(table))];
    const warning = incompleteWarning(tables);
    this.context.setTables?.(tables);
    if (warning !== this.#warning) this.context.setWarning(warning);
    if (this.#shownBytes === 0 && waiting.length > 0) this.context.log("warn", warning as string);
    [this.#warning, this.#shownBytes] = [warning, this.#waiting.keptBytes];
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

  /** Halves a batch that fails, until the bad records stand alone. The others are written in their order. */
  private async write(writer: Writer, records: readonly SinkRecord[], isRepeated = false): Promise<void> {
    let misfits: readonly SkippedRecord[] = [];
    try {
      misfits = await writer.write(records);
    } catch (error) {
      const failure = this.#dialect.failureOf(error);
      const isBadRecord = error instanceof DataError || failure.isBadRecord;
      if (!isBadRecord && (isRepeated || !failure.isStaleTable)) throw error;
      if (isBadRecord && records.length > 1) {
        const half = records.length >> 1;
        await this.write(writer, records.slice(0, half));
        return this.write(writer, records.slice(half));
      }
      if (!isRepeated) {
        // A column's type may have been changed to take this very record.
        writer.clear();
        return this.write(writer, records, true);
      }
      const reason = printable((error as Error).message, []);
      const message = `${this.#dialect.name} rejected the record (${failure.code}): ${reason}`;
      const [record, rejection] = [records[0]!, error instanceof DataError ? error : new DataError(message)];
      const verdict = await writer.judge(record, rejection, failure);
      if (verdict === "misfit") misfits = [{ record, error: rejection }];
      else if (verdict === "bad") {
        await this.context.reject(record, rejection);
        if (hasCaptureHeader(record)) this.skippedChange(record.origin);
      }
    }
    const problems = new Map<SinkRecord, string>();
    for (const { record, error } of misfits) {
      if (skipsMisfits(this.context.rawConfig)) await this.context.reject(record, error);
      else if (!writer.isReadAgain(record)) problems.set(record, printable(error.message, []));
    }
    const nowMs = performance.now();
    for (const record of records) {
      this.#waiting.settle(record, problems.get(record) ?? null, nowMs);
      this.done.add(record);
    }
  }
}
