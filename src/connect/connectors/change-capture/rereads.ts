/**
 * Reads tables again, in chunks between the batches of the stream, after a migration or on request (ADR 59). It writes
 * nothing to the database: a chunk is held until the stream has passed the place where the log ended after its query.
 */
import { assert } from "../../../../base/assert.ts";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import type { TaskContext } from "../../api/connector.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import { REREAD_MODE, REREAD_REQUEST, readingHeader } from "../sink-support/readings.ts";
import type { CaptureConfig } from "./capture-settings.ts";
import { ChunkWindow, hasChunkKey, valuesOf } from "./chunk-window.ts";
import type { ChunkSource } from "./incremental-snapshots.ts";
import { topicOf } from "./names.ts";
import { markLast, type ReadingMarks } from "./reading-marks.ts";
import { missedWarning, parseReadings, READINGS, type TableReading } from "./reading-state.ts";
import { RecentChanges } from "./recent-changes.ts";
import type { RecordConfig } from "./record-settings.ts";
import { qualifiedName, type TableName } from "./table-filter.ts";
import type { Batch, Position, Row, TableDescription, TableEvents } from "./tables.ts";
import type { Warnings } from "./warnings.ts";

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 30_000;
const FAILURES_TO_WARN = 4;
const SINGLE_ROWS_MAX = 1000;
/** Dropped tables are remembered, because a new table of the same name does not have the rows of the old one. */
const DROPPED_TABLES_MAX = 1000;

export interface RereadParts<P extends Position> {
  readonly config: CaptureConfig & RecordConfig;
  readonly context: TaskContext;
  readonly warnings: Warnings;
  readonly marks: ReadingMarks;
  readonly chunks: ChunkSource<P>;
  /** Notes where the log ends now. The result tells whether the stream has passed that place. */
  watermark(): Promise<() => boolean>;
}

interface OpenChunk<P extends Position> {
  readonly reading: TableReading;
  readonly table: TableEvents<P>;
  readonly window: ChunkWindow;
  readonly hasPassed: () => boolean;
  readonly isLast: boolean;
  /** It is for the first of the reading's `keys`. */
  readonly isSingle: boolean;
  /** The query found no row in the whole table, and the stream has had none since. */
  isEmpty: boolean;
}

/** What is known of unfinished work, beside its part of the offset. */
interface Attempts {
  readonly recent: RecentChanges;
  failures: number;
  retryAtMs: number;
}

const idOf = ({ schema, name }: TableName): string => `${schema}\0${name}`;

export class Rereads<P extends Position> {
  readonly #parts: RereadParts<P>;
  readonly #tables: Map<string, TableReading>;
  readonly #requests: Map<string, string>;
  /** The tables with work, in the order in which they get their next chunk. */
  readonly #queue = new Map<TableReading, Attempts>();
  /** Without inserts, updates or deletes, a reading's records are not the whole table, so sinks must not rebuild. */
  readonly #isComplete: boolean;
  #chunk: OpenChunk<P> | null = null;
  #hasReadRequests = false;
  #lastId = 0;
  /** The tables that this stream has seen dropped, for the status. */
  readonly #dropped = new Set<string>();
  /** For the offset. Undefined if the state has changed since it was encoded. */
  #text: string | null | undefined;

  constructor(parts: RereadParts<P>, offset: SourceMap) {
    const { tables, requests } = parseReadings(offset);
    this.#parts = parts;
    this.#tables = new Map(tables.map((table) => [idOf(table), table]));
    this.#requests = new Map(requests);
    this.#isComplete = parts.config["skipped.operations"].every((operation) => !/^[cud]$/.test(operation));
    parts.marks.clear();
    for (const reading of tables) {
      if (this.mode === "ignore") reading.missed = undefined;
      if (this.mode === "auto" && reading.missed !== undefined) this.#begin(reading, reading.missed);
      else this.#update(reading);
    }
  }

  get mode(): string {
    return this.#parts.config[REREAD_MODE];
  }

  /** How long the stream may wait for changes before `follow` has work. */
  get waitMs(): number {
    if (this.#chunk === null ? this.#next() !== undefined : this.#chunk.hasPassed()) return 0;
    return this.#queue.size > 0 ? RETRY_MS_MIN : Infinity;
  }

  wasDropped(table: TableName): boolean {
    return this.#tables.get(idOf(table))?.isDropped === true;
  }

  /** The stream has passed a change of the table's rows that the log lacks. Call it before the table's next record. */
  changed(table: TableName, change: string): void {
    const known = this.#tables.get(idOf(table));
    if (this.#dropped.delete(qualifiedName(table))) this.#warnOfDropped();
    // A reading that is under way starts again in every mode: its earlier rows are outdated.
    if (this.mode === "auto" || known?.work === "rows" || known?.work === "end") this.#begin(table, change);
    else if (this.mode === "warn") {
      const reading = this.#entry(table);
      if (reading.missed === undefined) this.#parts.context.log("warn", `Table ${qualifiedName(table)}: ${change}`);
      Object.assign(reading, { missed: reading.missed ?? change, obstacle: undefined, isDropped: undefined });
      this.#update(reading);
    }
  }

  /** A truncate record is in one partition only, so a sink cannot order it among the records of the others. */
  truncated(table: TableName): void {
    const hasRecord = !this.#parts.config["skipped.operations"].includes("t");
    if (this.mode === "auto" || !hasRecord || this.#tables.get(idOf(table))?.work !== undefined)
      this.changed(table, "it was truncated");
  }

  /** The table has a new column, which is null in all rows. */
  extended(table: TableName): void {
    if (this.#chunk !== null && idOf(this.#chunk.reading) === idOf(table)) this.#chunk = null;
    if (this.mode !== "auto") return;
    const reading = this.#entry(table);
    reading.work ??= "sample";
    this.#update(reading);
  }

  /** The table was dropped, or has another name. */
  dropped(table: TableName): void {
    const reading = this.#entry(table);
    if (this.mode !== "ignore") this.#dropped.add(qualifiedName(table));
    this.#warnOfDropped();
    Object.assign(reading, { id: undefined, work: undefined, after: undefined, keys: undefined, missed: undefined });
    reading.isDropped = this.mode === "ignore" ? undefined : true;
    this.#update(reading);
    const dropped = [...this.#tables.values()].filter(({ isDropped }) => isDropped);
    for (const oldest of dropped.slice(0, -DROPPED_TABLES_MAX)) this.#tables.delete(idOf(oldest));
  }

  /** The stream must build its records with the result. */
  watch(events: TableEvents<P>): TableEvents<P> {
    const { description, usedColumns } = events;
    const id = idOf(description);
    const note = (before: Row | null, after: Row | null): void => {
      const reading = this.#queue.size === 0 ? undefined : this.#tables.get(id);
      const recent = reading && this.#queue.get(reading)?.recent;
      if (recent === undefined) return;
      const row = after?.map((text, index) => (text === undefined ? (before?.[index] ?? undefined) : text));
      if (before !== null) recent.add(description, before, true);
      if (row !== undefined) recent.add(description, row, false);
      const chunk = this.#chunk;
      if (chunk === null || chunk.reading !== reading) return;
      chunk.isEmpty &&= row === undefined;
      if (row === undefined) chunk.window.delete(description, before as Row);
      else chunk.window.write(description, before, row, true);
    };
    return {
      description,
      usedColumns,
      read: (out, row, position) => events.read(out, row, position),
      empty: (out, position) => events.empty(out, position),
      insert(out, row, position) {
        note(null, row);
        events.insert(out, row, position);
      },
      update: (out, before, after, position) => {
        note(before, after);
        events.update(out, before, after, position);
        if (before !== null && after.includes(undefined)) this.#readIfMoved(description, before, after);
      },
      delete(out, before, position) {
        note(before, null);
        events.delete(out, before, position);
      },
      truncate: (out, position) => {
        events.truncate(out, position);
        this.truncated(description);
      },
    };
  }

  /** Takes each batch of the stream. Yields it with the state in its offset, and then a chunk if one is due. */
  async *follow(batch: Batch): AsyncGenerator<Batch> {
    if (!this.#hasReadRequests) await this.#readRequests();
    let { records } = batch;
    for (const reading of this.#queue.keys()) {
      if (reading.work !== "end") continue;
      const marked = [...records];
      if (this.#end(reading, marked, false)) records = marked;
    }
    yield { records, offset: this.stamped(batch.offset) };
    const next = this.#chunk === null ? this.#next() : undefined;
    if (next !== undefined) await this.#attempt(next);
    if (this.#chunk?.hasPassed()) yield this.#close(this.#chunk, batch.offset);
  }

  stamped(offset: SourceMap): SourceMap {
    if (this.#text === undefined) this.#publish();
    const { [READINGS]: stored = null, ...rest } = offset;
    if (stored === this.#text) return offset;
    return this.#text ? { ...rest, [READINGS]: this.#text } : rest;
  }

  /** A row with a new key is a new row to the sinks, so they have no value to keep for one that the change lacks. */
  #readIfMoved(table: TableDescription, before: Row, after: Row): void {
    const row = after.map((text, index) => (text === undefined ? (before[index] ?? undefined) : text));
    const key = valuesOf(table, table.keyColumns, row);
    if (!row.includes(undefined) || !hasChunkKey(table) || key.includes(undefined)) return;
    if (Bun.deepEquals(key, valuesOf(table, table.keyColumns, before))) return;
    if (this.mode !== "auto" && this.#tables.get(idOf(table))?.work === undefined) return;
    const reading = this.#entry(table);
    reading.keys = [...(reading.keys ?? []), key as string[]];
    reading.work ??= "sample";
    if (reading.keys.length > SINGLE_ROWS_MAX) this.#begin(table, "many rows with large values got new keys");
    else this.#update(reading);
  }

  /** Encodes the state, and shows it in the task's status. */
  #publish(): void {
    const { context, warnings } = this.#parts;
    const [tables, requests] = [[...this.#tables.values()], [...this.#requests]];
    this.#text = tables.length + requests.length === 0 ? null : JSON.stringify({ tables, requests });
    warnings.warn(
      "missed",
      missedWarning(tables, (table) => this.#topicOf(table)),
    );
    context.setMetric("RereadTables", this.#queue.size);
  }

  #warnOfDropped(): void {
    const names = [...this.#dropped];
    const listed = `${names.slice(-5).join(", ")}${names.length > 5 ? ` and ${names.length - 5} more` : ""}`;
    const warning = `The topics and copies of dropped or renamed tables still have their rows: ${listed}`;
    this.#parts.warnings.warn("dropped", names.length === 0 ? null : warning);
  }

  #topicOf(table: TableName): string {
    return topicOf(table, this.#parts.config);
  }

  #entry({ schema, name }: TableName): TableReading {
    return this.#tables.getOrInsertComputed(idOf({ schema, name }), () => ({ schema, name }));
  }

  #begin(table: TableName, cause: string): void {
    const reading = this.#entry(table);
    const id = Math.max(Date.now(), this.#lastId + 1, (reading.id ?? 0) + 1);
    this.#lastId = id;
    const cleared = { after: undefined, keys: undefined, missed: undefined, obstacle: undefined, isDropped: undefined };
    Object.assign(reading, { id, work: "rows", ...cleared, cause });
    this.#forgetAttempts(reading);
    this.#update(reading);
    this.#parts.context.log("info", `Reading ${qualifiedName(table)} again: ${cause}`);
  }

  /** Call it after each change of an entry. */
  #update(reading: TableReading): void {
    const { id, work, missed, isDropped } = reading;
    const topic = this.#topicOf(reading);
    this.#text = undefined;
    if (id === undefined || !this.#isComplete) this.#parts.marks.delete(topic);
    else {
      const phase = work === "rows" || work === "end" ? "open" : "done";
      this.#parts.marks.set(topic, readingHeader({ phase, id, topic }));
    }
    if (work === undefined) this.#forgetAttempts(reading);
    else this.#queue.getOrInsertComputed(reading, () => ({ recent: new RecentChanges(), failures: 0, retryAtMs: 0 }));
    if ((id ?? work ?? missed ?? isDropped) === undefined) this.#tables.delete(idOf(reading));
  }

  #forgetAttempts(reading: TableReading): void {
    this.#queue.delete(reading);
    if (this.#chunk?.reading === reading) this.#chunk = null;
    this.#parts.warnings.warn(`reading ${idOf(reading)}`, null);
  }

  async #readRequests(): Promise<void> {
    const { context, chunks, warnings } = this.#parts;
    const wanted = Object.entries(context.rawConfig)
      .filter(([name]) => name.startsWith(REREAD_REQUEST))
      .map(([name, value]) => [name.slice(REREAD_REQUEST.length), value] as const);
    const fresh = wanted.filter(([topic, value]) => this.#requests.get(topic) !== value);
    const tables = fresh.length === 0 ? [] : await chunks.tables();
    const unknown: string[] = [];
    for (const [topic] of fresh) {
      const table = tables.find((each) => this.#topicOf(each) === topic);
      if (table === undefined) unknown.push(JSON.stringify(topic));
      else this.#begin(table, "it was requested");
    }
    warnings.warn(
      "request",
      unknown.length === 0 ? null : `Cannot read ${unknown.join(", ")} again: no captured table has that topic`,
    );
    this.#requests.clear();
    for (const [topic, value] of wanted) this.#requests.set(topic, value);
    [this.#hasReadRequests, this.#text] = [true, undefined];
  }

  #next(): TableReading | undefined {
    for (const [reading, { retryAtMs }] of this.#queue) if (retryAtMs <= performance.now()) return reading;
    return undefined;
  }

  /** Sinks wait for the end of a reading, so it is tried until it succeeds. The stream and the other tables go on. */
  async #attempt(reading: TableReading): Promise<void> {
    const { chunks, context, warnings } = this.#parts;
    const attempts = this.#queue.get(reading) as Attempts;
    // Tables take turns, so that a large one does not hold up the others.
    this.#queue.delete(reading);
    this.#queue.set(reading, attempts);
    let problem: string | null = null;
    try {
      if (await this.#open(reading, attempts.recent)) attempts.failures = 0;
      else attempts.retryAtMs = performance.now() + RETRY_MS_MIN;
    } catch (error) {
      if (context.signal.aborted || (chunks.isTransient(error) && !chunks.isLockTimeout?.(error))) throw error;
      attempts.retryAtMs = performance.now() + exponentialBackoffMs(RETRY_MS_MIN, attempts.failures++, RETRY_MS_MAX);
      // The first failures are usual while the stream is behind a migration.
      if (attempts.failures >= FAILURES_TO_WARN)
        problem = `Reading ${qualifiedName(reading)} again failed, and is retried: ${(error as Error).message}`;
    }
    warnings.warn(`reading ${idOf(reading)}`, problem);
  }

  /** False if the table is not as the stream knows it, so that the stream has a migration to pass first. */
  async #open(reading: TableReading, recent: RecentChanges): Promise<boolean> {
    const { chunks, config, watermark } = this.#parts;
    const table = await chunks.describe(reading);
    // If it was dropped or renamed, the stream will get there and end this work.
    if (table === null) throw new Error("the table does not exist, or the connector's user cannot see it");
    const obstacle = await this.#obstacleOf(reading, table);
    if (obstacle !== null) {
      this.#giveUp(reading, obstacle);
      return true;
    }
    const only = reading.keys?.[0];
    const isRows = reading.work === "rows";
    const [after, size] = isRows ? [reading.after ?? null, config["incremental.snapshot.chunk.size"]] : [null, 1];
    const { schema, name } = reading;
    const rows = await chunks.read(table, { schema, name, filter: null, after, only, size, isReading: true });
    if (rows === null) return false;
    const isEmpty = rows.length === 0 && after === null && only === undefined;
    // The stream may have had rows that the query could not see yet.
    if (isEmpty && recent.clear()) return false;
    const window = new ChunkWindow(table.description, rows);
    recent.applyTo(window);
    const [isLast, isSingle] = [rows.length < size, only !== undefined];
    this.#chunk = { reading, table, window, hasPassed: await watermark(), isLast, isSingle, isEmpty };
    return true;
  }

  async #obstacleOf(reading: TableReading, { description }: TableEvents<P>): Promise<string | null> {
    if (!hasChunkKey(description)) return "it has no primary key, and no unique index of NOT NULL columns";
    if (reading.work !== "rows" || reading.after !== undefined) return null;
    const topic = this.#topicOf(reading);
    const sharing = (await this.#parts.chunks.tables()).filter((table) => this.#topicOf(table) === topic);
    return sharing.length > 1 ? "another table has the same topic" : null;
  }

  #giveUp(reading: TableReading, obstacle: string): void {
    if (reading.work !== "sample") Object.assign(reading, { id: undefined, missed: reading.cause, obstacle });
    Object.assign(reading, { work: undefined, after: undefined, keys: undefined, cause: undefined });
    this.#update(reading);
  }

  #close({ reading, table, window, isLast, isSingle, isEmpty }: OpenChunk<P>, streamOffset: SourceMap): Batch {
    assert(this.#queue.has(reading), "A chunk belongs to unfinished work");
    this.#chunk = null;
    const position = this.#parts.chunks.positionAt(this.stamped(streamOffset));
    const records: SourceRecord[] = [];
    for (const row of window.rows) table.read(records, row, position);
    if (isSingle) reading.keys = reading.keys?.length === 1 ? undefined : reading.keys?.slice(1);
    else if (reading.work === "sample") {
      if ((records.length > 0 || isEmpty) && reading.keys === undefined) reading.work = undefined;
    } else if (reading.work === "rows" && !isLast) reading.after = [...window.lastKey];
    else {
      if (isEmpty && this.#isComplete) table.empty(records, position);
      Object.assign(reading, { work: "end", after: undefined });
      this.#end(reading, records, isEmpty);
    }
    this.#update(reading);
    return { records, offset: this.stamped(streamOffset) };
  }

  /** Ends the reading if one of the records can say so. Otherwise the next row that is read or written does. */
  #end(reading: TableReading, records: SourceRecord[], isEmpty: boolean): boolean {
    if (reading.keys !== undefined && !isEmpty) return false;
    if (this.#isComplete && !markLast(records, this.#topicOf(reading), reading.id as number, isEmpty)) return false;
    Object.assign(reading, { work: undefined, keys: undefined, cause: undefined });
    this.#update(reading);
    this.#parts.context.log("info", `Finished reading ${qualifiedName(reading)} again`);
    return true;
  }
}
