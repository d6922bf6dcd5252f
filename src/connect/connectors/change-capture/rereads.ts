/**
 * Reads tables again, in chunks between the batches of the stream, after a migration or on request (ADR 59). It writes
 * nothing to the database: a chunk is held until the stream has passed the place where the log ended after its query.
 */
import { assert } from "../../../../base/assert.ts";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import type { SourceTaskContext } from "../../api/connector.ts";
import { isSinkRequest } from "../../api/gaps.ts";
import type { Header, SourceMap, SourceRecord } from "../../api/records.ts";
import { REPEAT_HEADER } from "../../values/reading-header.ts";
import { STRING } from "../../values/schemas.ts";
import { REREAD_REQUEST } from "../sink-support/readings.ts";
import type { CaptureConfig } from "./capture-settings.ts";
import { ChunkWindow, hasChunkKey, rowId, withOldValues } from "./chunk-window.ts";
import type { ChunkSource } from "./incremental-snapshots.ts";
import { followLists } from "./list-changes.ts";
import { markLast } from "./reading-marks.ts";
import { agreesWith, newTally, type TableReading } from "./reading-state.ts";
import { RecentChanges } from "./recent-changes.ts";
import type { RecordConfig } from "./record-settings.ts";
import { routerOf } from "./reread-mode.ts";
import { qualifiedName, type TableName } from "./table-filter.ts";
import type { TableStates } from "./table-states.ts";
import type { Batch, Position, Row, TableEvents } from "./tables.ts";
import type { Warnings } from "./warnings.ts";

const REPEAT: Header = { key: REPEAT_HEADER, schema: STRING, value: "" };
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 30_000;
const FAILURES_TO_WARN = 4;
const WRITERS_WARN_MS = 60_000;
const LISTS_CHECK_MS = 10_000;

export interface RereadParts<P extends Position> {
  readonly config: CaptureConfig & RecordConfig;
  readonly context: SourceTaskContext;
  readonly warnings: Warnings;
  readonly states: TableStates;
  readonly chunks: ChunkSource<P>;
  /** Notes where the log ends now. The result tells whether the stream has passed that place. */
  watermark(): Promise<() => boolean>;
  /**
   * Notes the transactions that have written the table, and whose rows a query does not see yet. The result tells
   * whether they have ended. The stream may have had such a commit before the reading began, while it waited for a
   * standby.
   */
  writers(table: TableName): Promise<() => Promise<boolean>>;
}

interface OpenChunk<P extends Position> {
  readonly reading: TableReading;
  readonly table: TableEvents<P>;
  readonly window: ChunkWindow;
  readonly hasPassed: () => boolean;
  readonly isLast: boolean;
  /** The rows that the query returned. */
  readonly size: number;
  /** After the last chunk of a reading: the rows of the whole table. */
  readonly count: number | null;
  /** The query found no row in the whole table, and the stream has had none since. */
  isEmpty: boolean;
}

/** What is known of unfinished work, beside its part of the offset. */
interface Attempts {
  readonly id: number | undefined;
  readonly startMs: number;
  /** See `RereadParts.writers`. Undefined before the first attempt, and null once they have ended. */
  haveWritersEnded?: (() => Promise<boolean>) | null;
  readonly recent: RecentChanges;
  /** A chunk was closed after the table's last change of state, so the stream's next record has its present columns. */
  isChunkCurrent?: boolean;
  failures: number;
  retryAtMs: number;
}

export class Rereads<P extends Position> {
  readonly #parts: RereadParts<P>;
  readonly #states: TableStates;
  /** The tables with work, in the order in which they get their next chunk. */
  readonly #queue = new Map<TableReading, Attempts>();
  #chunk: OpenChunk<P> | null = null;
  #listsCheckedMs = performance.now();

  constructor(parts: RereadParts<P>) {
    this.#parts = parts;
    this.#states = parts.states;
    parts.states.onChange = (reading) => this.#schedule(reading);
    for (const reading of parts.states.entries) this.#schedule(reading);
  }

  /** Call it before the stream's first record. It acts on what has changed in the connector's settings. */
  async start(): Promise<void> {
    await followLists(this.#states, this.#parts.chunks, this.#parts.config);
    await this.#followFaults();
    await this.#readRequests();
  }

  /** How long the stream may wait for changes before `follow` has work. */
  get waitMs(): number {
    if (this.#chunk === null ? this.#next() !== undefined : this.#chunk.hasPassed()) return 0;
    return this.#queue.size > 0 ? RETRY_MS_MIN : Infinity;
  }

  /** The stream must build its records with the result. */
  watch(events: TableEvents<P>): TableEvents<P> {
    const { description, usedColumns } = events;
    const note = (before: Row | null, after: Row | null, isUpdate = false): void => {
      const reading = this.#queue.size === 0 ? undefined : this.#states.get(description);
      const recent = reading && this.#queue.get(reading)?.recent;
      if (reading === undefined || recent === undefined) return;
      const row = after === null ? undefined : withOldValues(before, after);
      const idOf = (each: Row): string => rowId(description, description.keyColumns, each);
      const keepsKey = isUpdate && (before === null || idOf(before) === idOf(row as Row));
      if (!keepsKey && before !== null) this.#states.countKey(reading, "removed");
      if (!keepsKey && row !== undefined) this.#states.countKey(reading, "added");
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
      update(out, before, after, position) {
        note(before, after, true);
        events.update(out, before, after, position);
      },
      delete(out, before, position) {
        note(before, null);
        events.delete(out, before, position);
      },
      truncate: (out, position) => {
        events.truncate(out, position);
        this.#truncated(description);
      },
    };
  }

  /** The stream has passed a statement that changed or replaced the table. Its open chunk is read again. */
  tableChanged(table: TableName): void {
    if (this.#chunk?.reading === this.#states.get(table)) this.#chunk = null;
  }

  /** Takes each batch of the stream. Yields it with the state in its offset, and then a chunk if one is due. */
  async *follow(batch: Batch): AsyncGenerator<Batch> {
    if (performance.now() - this.#listsCheckedMs >= LISTS_CHECK_MS) {
      await followLists(this.#states, this.#parts.chunks, this.#parts.config);
      this.#listsCheckedMs = performance.now();
    }
    await this.#followFaults();
    let { records } = batch;
    for (const [reading, { isChunkCurrent }] of this.#queue) {
      if (reading.work !== "end" || !isChunkCurrent) continue;
      const marked = [...records];
      if (this.#end(reading, marked, false)) records = marked;
    }
    const stamped = this.#states.stamped({ records, offset: batch.offset });
    yield stamped;
    const next = this.#chunk === null ? this.#next() : undefined;
    if (next !== undefined) await this.#attempt(next);
    if (this.#chunk?.hasPassed()) yield this.#close(this.#chunk, stamped.offset);
  }

  /** Takes over what the worker has found while it wrote the tables' records. */
  async #followFaults(): Promise<void> {
    const { context, chunks, states } = this.#parts;
    const faults = context.deliveryFaults?.(states.common.faultId ?? 0) ?? [];
    if (faults.length === 0) return;
    const tables = Map.groupBy(await chunks.tables(), (table) => states.topicOf(table));
    for (const { id, topic, kind, reason } of faults) {
      for (const table of tables.get(topic) ?? []) {
        if (kind === "skipped") states.lost(table, reason);
        else states.changed(table, reason);
      }
      states.remember({ faultId: id });
    }
  }

  /** A truncate record is in one partition only, so a sink cannot order it among the records of the others. */
  #truncated(table: TableName): void {
    const states = this.#states;
    const hasRecord = !this.#parts.config["skipped.operations"].includes("t");
    if (states.rereads(table) || !hasRecord || states.get(table)?.work !== undefined)
      states.changed(table, "it was truncated");
  }

  /** The table's state has changed, as by a new column, so its open chunk is read again. */
  #schedule(reading: TableReading): void {
    const [id, work] = [reading.id, reading.miscount === undefined ? reading.work : undefined];
    if (this.#chunk?.reading === reading) this.#chunk = null;
    const attempts = this.#queue.get(reading);
    if (attempts !== undefined) attempts.isChunkCurrent = false;
    if (work === undefined || attempts?.id !== id) this.#queue.delete(reading);
    if (work !== undefined && !this.#queue.has(reading))
      this.#queue.set(reading, {
        id,
        startMs: performance.now(),
        recent: new RecentChanges(),
        failures: 0,
        retryAtMs: 0,
      });
  }

  async #readRequests(): Promise<void> {
    const { context, chunks, warnings, states } = this.#parts;
    const accepted = new Map(states.common.requests);
    const wanted = Object.entries(context.rawConfig)
      .filter(([name]) => name.startsWith(REREAD_REQUEST))
      .map(([name, value]): [string, string] => [name.slice(REREAD_REQUEST.length), value]);
    const fresh = wanted.filter(([topic, value]) => accepted.get(topic) !== value);
    const tables = fresh.length === 0 ? [] : await chunks.tables();
    const unknown: string[] = [];
    const routed = routerOf(context.rawConfig);
    for (const [topic, value] of fresh) {
      const own = tables.filter((each) => states.topicOf(each) === topic);
      const found = own.length > 0 ? own : tables.filter((each) => routed(states.topicOf(each)) === topic);
      const excluded = states.entries.find((each) => each.isExcluded && states.topicOf(each) === topic);
      for (const table of found) states.begin(table, "it was requested", isSinkRequest(value));
      if (found.length > 0) continue;
      if (excluded !== undefined) states.dropped(excluded);
      else unknown.push(JSON.stringify(topic));
    }
    warnings.warn(
      "request",
      unknown.length === 0 ? null : `Cannot read ${unknown.join(", ")} again: no captured table has that topic`,
    );
    states.remember({ requests: wanted });
  }

  #next(): TableReading | undefined {
    for (const [reading, { retryAtMs }] of this.#queue) if (retryAtMs <= performance.now()) return reading;
    return undefined;
  }

  /** Sinks wait for the end of a reading, so it is tried until it succeeds. The stream and the other tables go on. */
  async #attempt(reading: TableReading): Promise<void> {
    const { chunks, context, writers } = this.#parts;
    const attempts = this.#queue.get(reading) as Attempts;
    // Tables take turns, so that a large one does not hold up the others.
    this.#queue.delete(reading);
    this.#queue.set(reading, attempts);
    this.#states.started(reading);
    let problem: string | undefined;
    try {
      if (attempts.haveWritersEnded === undefined) attempts.haveWritersEnded = await writers(reading);
      if (await attempts.haveWritersEnded?.()) attempts.haveWritersEnded = null;
      const isWaiting = attempts.haveWritersEnded !== null;
      if (isWaiting && performance.now() - attempts.startMs > WRITERS_WARN_MS)
        problem = "a transaction that wrote the table earlier is still open, or waits for a standby";
      if (!isWaiting && (await this.#open(reading, attempts.recent))) attempts.failures = 0;
      else attempts.retryAtMs = performance.now() + RETRY_MS_MIN;
    } catch (error) {
      if (context.signal.aborted || (chunks.isTransient(error) && !chunks.isLockTimeout?.(error))) throw error;
      attempts.retryAtMs = performance.now() + exponentialBackoffMs(RETRY_MS_MIN, attempts.failures++, RETRY_MS_MAX);
      // The first failures are usual while the stream is behind a migration.
      if (attempts.failures >= FAILURES_TO_WARN) problem = (error as Error).message;
    }
    this.#states.setDelay(reading, problem);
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
    const isRows = reading.work === "rows";
    // Releases 0.6 and 0.7 kept no tally, so their reading goes on from its first row.
    if (isRows && reading.tally === undefined) Object.assign(reading, { tally: newTally(), after: undefined });
    const [after, size] = isRows ? [reading.after ?? null, config["incremental.snapshot.chunk.size"]] : [null, 1];
    const { schema, name } = reading;
    const rows = await chunks.read(table, { schema, name, filter: null, after, size, isReading: true });
    if (rows === null) return false;
    const isEmpty = rows.length === 0 && after === null;
    // The stream may have had rows that the query could not see yet.
    if (isEmpty && recent.clear()) return false;
    const window = new ChunkWindow(table.description, rows);
    recent.applyTo(window);
    const isLast = rows.length < size;
    // Before the watermark, so that the tally will have every change that the count has seen.
    const count = isRows && isLast && this.#states.marksRecords ? await chunks.count(table) : null;
    this.#chunk = {
      reading,
      table,
      window,
      hasPassed: await watermark(),
      size: rows.length,
      count,
      isLast,
      isEmpty,
    };
    return true;
  }

  async #obstacleOf(reading: TableReading, table: TableEvents<P>): Promise<string | null> {
    if (!hasChunkKey(table.description)) return "it has no primary key, and no unique index of NOT NULL columns";
    // The end of that blind spot begins a new reading.
    if (reading.blindSpot?.isTotal && (await this.#parts.chunks.isUnpublished?.(table))) return "it is not published";
    if (reading.work !== "rows" || reading.after !== undefined) return null;
    const topic = this.#states.topicOf(reading);
    const sharing = (await this.#parts.chunks.tables()).filter((each) => this.#states.topicOf(each) === topic);
    return sharing.length > 1 ? "another table has the same topic" : null;
  }

  #giveUp(reading: TableReading, obstacle: string): void {
    if (reading.work !== "sample") Object.assign(reading, { id: undefined, missed: reading.cause, obstacle });
    this.#states.update(reading, {
      work: undefined,
      tally: undefined,
      after: undefined,
      cause: undefined,
      isUnasked: undefined,
    });
  }

  #close({ reading, table, window, size, count, isLast, isEmpty }: OpenChunk<P>, streamOffset: SourceMap): Batch {
    assert(this.#queue.has(reading), "A chunk belongs to unfinished work");
    this.#chunk = null;
    const position = this.#parts.chunks.positionAt(streamOffset);
    const records: SourceRecord[] = [];
    for (const row of window.rows) table.read(records, row, position);
    if (this.#states.repeats(reading))
      for (const [at, each] of records.entries()) records[at] = { ...each, headers: [REPEAT, ...(each.headers ?? [])] };
    const { tally } = reading;
    if (tally !== undefined) tally.read += size;
    if (reading.work === "sample") {
      if (records.length > 0 || isEmpty) reading.work = undefined;
    } else if (reading.work === "rows" && !isLast) reading.after = [...window.lastKey];
    else if (tally !== undefined && count !== null && reading.missed === undefined && !agreesWith(tally, count)) {
      // With `missed`, a difference is expected, and the table stays incomplete until another reading.
      const miscount = `its snapshot has read ${tally.read} rows, but the source counts ${count}, so no copy is replaced and no row removed`;
      this.#parts.context.log("warn", `Table ${qualifiedName(reading)}: ${miscount}`);
      // Once may be a change that the log lacks. The second attempt is a new reading, without the rows of the first.
      if (!tally.isRepeated) this.#states.begin(reading, reading.cause ?? miscount, reading.isUnasked);
      Object.assign(reading, tally.isRepeated ? { miscount } : { tally: newTally(true) });
    } else {
      if (isEmpty && this.#states.marksRecords) table.empty(records, position);
      Object.assign(reading, { work: "end", after: undefined, tally: undefined });
      this.#end(reading, records, isEmpty);
    }
    this.#states.update(reading, {});
    const attempts = this.#queue.get(reading);
    if (attempts !== undefined) attempts.isChunkCurrent = true;
    return this.#states.stamped({ records, offset: streamOffset });
  }

  /** Ends the reading if one of the records can say so. Otherwise the next row that is read or written does. */
  #end(reading: TableReading, records: SourceRecord[], isEmpty: boolean): boolean {
    if (this.#states.marksRecords && !markLast(records, this.#states.topicOf(reading), reading.id as number, isEmpty))
      return false;
    this.#states.update(reading, { work: undefined, cause: undefined, isUnasked: undefined, openKeySchema: undefined });
    this.#parts.context.log("info", `Finished reading ${qualifiedName(reading)} again`);
    return true;
  }
}
