/** Reads tables in chunks between the batches of the stream, as signals ask. The progress is part of every offset. */
import { randomUUID } from "node:crypto";
import * as v from "valibot";
import type { TaskContext } from "../../api/connector.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import type { CaptureConfig } from "./capture-settings.ts";
import { ChunkWindow, hasChunkKey } from "./chunk-window.ts";
import type { RecordConfig } from "./record-settings.ts";
import { parseSnapshotSignal, WINDOW_CLOSE } from "./signals.ts";
import { qualifiedName, type TableName } from "./table-filter.ts";
import type { Batch, Position, Row, TableEvents } from "./tables.ts";
import type { Warnings } from "./warnings.ts";

const PROGRESS = "odradek_incremental_snapshot";

const READ_ONLY_RETRY_MS = 500;

const progressSchema = v.object({
  /** The first is being read, and `after` is the key of its last row that was written. */
  tables: v.array(v.object({ schema: v.string(), name: v.string(), filter: v.nullable(v.string()) })),
  after: v.nullable(v.array(v.string())),
  /** The columns that `after` is of. Release 0.4 did not store them. */
  key: v.optional(v.array(v.string())),
  isPaused: v.boolean(),
});

type Progress = v.InferOutput<typeof progressSchema>;

export interface ChunkRequest extends TableName {
  /** A condition in SQL. */
  readonly filter: string | null;
  readonly after: readonly string[] | null;
  readonly size: number;
  /** The keys of the only rows that are wanted. Only a database that leaves values out of its changes gets these. */
  readonly only?: readonly (readonly string[])[];
  /** It is for a reading, which has no table of signals, and waits only briefly for a lock. */
  readonly isReading?: boolean;
}

/** What an incremental snapshot needs of a database. */
export interface ChunkSource<P extends Position> {
  /** The captured ones, or those that other include and exclude lists would capture. */
  tables(lists?: Readonly<Record<string, string>>): Promise<readonly TableName[]>;
  describe(table: TableName): Promise<TableEvents<P> | null>;
  /** In the order of the key, with the texts that the stream has. Null if the table has changed since `describe`. */
  read(table: TableEvents<P>, request: ChunkRequest): Promise<readonly Row[] | null>;
  /** Whether `read` refuses the table, because the stream is told to send none of its rows. */
  isUnpublished?(table: TableEvents<P>): Promise<boolean>;
  /** The number of rows, from a query that neither sorts nor compares keys. */
  count(table: TableEvents<P>): Promise<number>;
  /** Inserts a row into the table of signals. */
  signal(id: string, type: string): Promise<void>;
  positionAt(offset: SourceMap): P;
  isTransient(error: unknown): boolean;
  isLockTimeout?(error: unknown): boolean;
  /** Whether the server rejects writes for now. */
  isReadOnly(error: unknown): boolean;
}

interface OpenChunk<P extends Position> {
  readonly table: TableEvents<P>;
  readonly window: ChunkWindow;
  readonly watermark: string;
  readonly isLast: boolean;
}

export class IncrementalSnapshots<P extends Position> {
  readonly #config: CaptureConfig & RecordConfig;
  readonly #source: ChunkSource<P>;
  readonly #context: TaskContext;
  readonly #warnings: Warnings;
  readonly #signals: Row[] = [];
  #progress: Progress;
  #chunk: OpenChunk<P> | null = null;
  #retryAtMs = 0;

  constructor(
    config: CaptureConfig & RecordConfig,
    source: ChunkSource<P>,
    offset: SourceMap,
    context: TaskContext,
    warnings: Warnings,
  ) {
    this.#config = config;
    this.#source = source;
    this.#context = context;
    this.#warnings = warnings;
    const stored = config["signal.data.collection"] ? offset[PROGRESS] : undefined;
    this.#progress =
      typeof stored === "string"
        ? v.parse(progressSchema, JSON.parse(stored))
        : { tables: [], after: null, isPaused: false };
    if (offset.incremental_snapshot_collections)
      this.#warn("Debezium's incremental snapshot is not continued: send its signal again");
  }

  /** The stream must build its records with the result. */
  watch(events: TableEvents<P>): TableEvents<P> {
    const { "signal.data.collection": signalTable, "skipped.operations": skipped } = this.#config;
    if (signalTable === "") return events;
    const { description, usedColumns } = events;
    const isSignal = qualifiedName(description) === signalTable;
    const window = (): ChunkWindow | undefined => {
      const open = this.#chunk?.table.description;
      if (open?.name !== description.name || open.schema !== description.schema) return undefined;
      // Without the chunk's key, this change could not take the place of its row.
      if (!open.keyColumns.every((key) => description.columns.some(({ name }) => name === key))) this.#chunk = null;
      return this.#chunk?.window;
    };
    return {
      description,
      usedColumns,
      read: (out, row, position) => events.read(out, row, position),
      empty: (out, position) => events.empty(out, position),
      insert: (out, row, position) => {
        if (isSignal) this.#signals.push(row);
        window()?.write(description, null, row, skipped.includes("c"));
        events.insert(out, row, position);
      },
      update(out, before, after, position) {
        window()?.write(description, before, after, skipped.includes("u"));
        events.update(out, before, after, position);
      },
      delete(out, before, position) {
        window()?.delete(description, before);
        events.delete(out, before, position);
      },
      truncate(out, position) {
        window()?.clear();
        events.truncate(out, position);
      },
    };
  }

  /** The stream has passed a statement that changed or replaced the table. Its open chunk is read again. */
  tableChanged({ schema, name }: TableName): void {
    const open = this.#chunk?.table.description;
    if (open?.name === name && open.schema === schema) this.#chunk = null;
  }

  /** Takes each batch of the stream. Yields it with the progress in its offsets, and then a chunk if one is due. */
  async *follow(batch: Batch): AsyncGenerator<Batch> {
    let isClosed = false;
    for (const [id, type, data] of this.#signals.splice(0)) {
      if (type === WINDOW_CLOSE) isClosed ||= id === this.#chunk?.watermark;
      else await this.#attempt(`Ignoring signal ${JSON.stringify(id)}`, () => this.#obey(type ?? "", data ?? null));
    }
    const offset = this.#stamped(batch.offset);
    if (offset === batch.offset) yield batch;
    else
      yield {
        records: batch.records.map((record) => ({ ...record, sourceOffset: this.#stamped(record.sourceOffset) })),
        offset,
      };
    if (isClosed && this.#chunk !== null) yield this.#close(this.#chunk, offset);
    const isDue = (): boolean => !this.#progress.isPaused && this.#progress.tables.length > 0;
    if (!isDue()) this.#warnings.stall("read-only", null);
    while (this.#chunk === null && isDue() && performance.now() >= this.#retryAtMs) {
      const table = this.#progress.tables[0] as Progress["tables"][number];
      const what = `The incremental snapshot of ${qualifiedName(table)}`;
      if (!(await this.#attempt(`${what} failed`, () => this.#openUnlessReadOnly(table, what)))) this.#nextTable();
    }
    if (this.#config["signal.data.collection"])
      this.#context.setMetric("IncrementalSnapshotTables", this.#progress.tables.length);
  }

  /** A signal stays in the log, so one that cannot be obeyed must not fail the task at every start. */
  async #attempt(what: string, run: () => Promise<void>): Promise<boolean> {
    try {
      await run();
      return true;
    } catch (error) {
      if (this.#source.isTransient(error) || this.#context.signal.aborted) throw error;
      this.#warn(`${what}: ${(error as Error).message}`);
      return false;
    }
  }

  async #obey(type: string, data: string | null): Promise<void> {
    const progress = this.#progress;
    if (type === "pause-snapshot" || type === "resume-snapshot") progress.isPaused = type === "pause-snapshot";
    else if (type === "log") this.#context.log("info", `Signal: ${JSON.stringify(data)}`);
    else if (type === "stop-snapshot") {
      const { matches } = parseSnapshotSignal(data);
      const kept = progress.tables.filter((table) => matches !== null && !matches(qualifiedName(table)));
      if (kept[0] !== progress.tables[0]) [progress.after, this.#chunk] = [null, null];
      progress.tables = kept;
    } else if (type === "execute-snapshot") {
      const { matches, filterOf } = parseSnapshotSignal(data);
      const isWanted = (name: string): boolean =>
        name !== this.#config["signal.data.collection"] && matches?.(name) === true;
      const tables = (await this.#source.tables()).filter((table) => isWanted(qualifiedName(table)));
      if (tables.length === 0) throw new Error("its data-collections match no captured table");
      this.#warnings.warn("signal", null);
      for (const { schema, name } of tables) {
        const entry = { schema, name, filter: filterOf(`${schema}.${name}`) };
        const waiting = progress.tables.slice(progress.after === null ? 0 : 1);
        if (!waiting.some((each) => Bun.deepEquals(each, entry))) progress.tables.push(entry);
      }
    } else if (type !== "snapshot-window-open") throw new Error(`its type ${JSON.stringify(type)} is not supported`);
  }

  /** The stream goes on while the snapshot cannot write its watermarks. */
  async #openUnlessReadOnly(table: Progress["tables"][number], what: string): Promise<void> {
    try {
      await this.#open(table);
      this.#warnings.stall("read-only", null);
    } catch (error) {
      if (!this.#source.isReadOnly(error)) throw error;
      this.#retryAtMs = performance.now() + READ_ONLY_RETRY_MS;
      this.#warnings.stall("read-only", `${what} waits until the server accepts writes: ${(error as Error).message}`);
    }
  }

  async #open(wanted: Progress["tables"][number]): Promise<void> {
    const table = await this.#source.describe(wanted);
    if (table === null) throw new Error("the table no longer exists, or is not captured");
    const { columns, keyColumns } = table.description;
    if (!hasChunkKey(table.description)) {
      throw new Error("the table needs a primary key, or a unique index of NOT NULL columns");
    }
    // After a change of the key or of its types, the last key says nothing about which rows were read.
    const key = keyColumns.map((each) => `${each} ${columns.find(({ name }) => name === each)?.typeName}`);
    if (!Bun.deepEquals(this.#progress.key ?? key, key)) this.#progress.after = null;
    this.#progress.key = key;
    const size = this.#config["incremental.snapshot.chunk.size"];
    const rows = await this.#source.read(table, { ...wanted, after: this.#progress.after, size });
    if (rows === null) return;
    if (rows.length === 0) return this.#finishTable(wanted);
    const watermark = `${randomUUID()}-close`;
    await this.#source.signal(watermark, WINDOW_CLOSE);
    this.#chunk = { table, window: new ChunkWindow(table.description, rows), watermark, isLast: rows.length < size };
  }

  #close({ table, window, isLast }: OpenChunk<P>, before: SourceMap): Batch {
    this.#chunk = null;
    if (isLast) this.#finishTable(table.description);
    else this.#progress.after = [...window.lastKey];
    const offset = this.#stamped(before);
    const { rows } = window;
    const [usual, last] = [this.#source.positionAt(before), this.#source.positionAt(offset)];
    const records: SourceRecord[] = [];
    for (const row of rows) table.read(records, row, row === rows.at(-1) ? last : usual);
    return { records, offset };
  }

  #finishTable(table: TableName): void {
    this.#context.log("info", `Finished the incremental snapshot of ${qualifiedName(table)}`);
    this.#nextTable();
  }

  #nextTable(): void {
    this.#progress.tables.shift();
    this.#progress.after = null;
  }

  #stamped(offset: SourceMap): SourceMap {
    const { tables, isPaused } = this.#progress;
    if (tables.length > 0 || isPaused) return { ...offset, [PROGRESS]: JSON.stringify(this.#progress) };
    if (!(PROGRESS in offset)) return offset;
    const { [PROGRESS]: _, ...rest } = offset;
    return rest;
  }

  #warn(message: string): void {
    this.#context.log("warn", message);
    this.#warnings.warn("signal", message);
  }
}

/** The indexes of the columns that a chunk must select. */
export function chunkColumns({ description, usedColumns }: TableEvents<never>): Set<number> {
  const keys = description.keyColumns.map((key) => description.columns.findIndex(({ name }) => name === key));
  return new Set([...usedColumns, ...keys]);
}
