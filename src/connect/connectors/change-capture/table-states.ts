/**
 * The state of each captured table (ADR 66). Whatever can make a topic miss rows or values is reported here, and only a
 * finished reading or the table's drop clears it. The states are part of every offset. No I/O: `Rereads` does the work.
 */
import type { TaskContext } from "../../api/connector.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { STRING } from "../../values/schemas.ts";
import {
  FORMER_TOPIC_HEADER,
  firstRecordHeader,
  foldedTopic,
  REREAD_MODE,
  readingHeader,
  readingOf,
  rereadCommand,
} from "../sink-support/readings.ts";
import { incompleteWarning, rereadRemedy } from "../sink-support/table-states.ts";
import type { CaptureConfig } from "./capture-settings.ts";
import type { HiddenColumns } from "./hidden-columns.ts";
import { topicOf } from "./names.ts";
import { emptyValue, schemaJson, type TableHooks } from "./reading-marks.ts";
import {
  encodeReadings,
  newTally,
  parseReadings,
  READINGS,
  type ReadingState,
  type TableReading,
} from "./reading-state.ts";
import type { RecordConfig } from "./record-settings.ts";
import { rereadTest } from "./reread-mode.ts";
import { idOf, qualifiedName, type TableName } from "./table-filter.ts";
import type { Batch, BlindSpot } from "./tables.ts";
import type { Warnings } from "./warnings.ts";

/** Dropped tables are remembered, because a new table of the same name does not have the rows of the old one. */
const DROPPED_TABLES_MAX = 1000;

export const LACKS_LARGE_VALUES = "rows got new keys, and the log lacks their large values";

export interface StateParts {
  readonly config: CaptureConfig & RecordConfig;
  readonly context: TaskContext;
  readonly warnings: Warnings;
  readonly hooks: TableHooks;
}

/** The include and exclude lists that are not empty. */
export function listsOf(config: object): Record<string, string> {
  const isList = (name: string): boolean => /^(database|schema|table|column)\.(in|ex)clude\.list$/.test(name);
  return Object.fromEntries(Object.entries(config).filter(([name, value]) => isList(name) && value !== ""));
}

const isBeingRead = (entry: TableReading | undefined): boolean => entry?.work === "rows" || entry?.work === "end";

/** Removes all that is known about the table but its name and `kept`. */
function reset(entry: TableReading, ...kept: (keyof TableReading)[]): void {
  for (const name of Object.keys(entry) as (keyof TableReading)[])
    if (name !== "schema" && name !== "name" && !kept.includes(name)) delete entry[name];
}

const UNSENT_DELETE = "a delete was not sent, because the replica identity lacks a key column";

export class TableStates {
  /** Called after each change of an entry. */
  onChange: (entry: TableReading) => void = () => {};
  /** Without inserts, updates or deletes, a reading's records are not the whole table, so sinks must not rebuild. */
  readonly marksRecords: boolean;
  readonly #parts: StateParts;
  readonly #rereads: ReturnType<typeof rereadTest>;
  readonly #isIgnoring: boolean;
  readonly #isDefaultMode: boolean;
  readonly #tables: Map<string, TableReading>;
  /** By topic: the readings that have had no record yet. */
  readonly #unannounced = new Map<string, TableReading>();
  /**
   * By topic: the id of a reading whose first record is still to be marked. It is not stored, because after a restart
   * the task cannot know whether records of that id have reached Kafka.
   */
  readonly #unmarkedIds = new Map<string, number>();
  readonly #dropped = new Set<TableReading>();
  /** The readings that have made no query yet, and so will see all that the stream has passed. */
  readonly #unstarted = new WeakSet<TableReading>();
  /** Why a reading makes no progress. */
  readonly #delays = new WeakMap<TableReading, string>();
  /** The tables of a snapshot that is under way. It is not stored, because an interrupted one starts again. */
  #snapshotted: readonly TableName[] = [];
  #common: Omit<ReadingState, "tables">;
  #lastId = 0;
  /** For the offset. Null if a state has changed since it was encoded. */
  #text: string | null = null;

  constructor(parts: StateParts, offset: SourceMap) {
    const { tables, hidden, ...common } = parseReadings(offset);
    this.#parts = parts;
    this.#rereads = rereadTest(parts.context.rawConfig);
    this.#isIgnoring = parts.config[REREAD_MODE] === "ignore";
    this.#isDefaultMode = !parts.context.rawConfig[REREAD_MODE]?.trim();
    this.#tables = new Map(tables.map((table) => [idOf(table), table]));
    this.#common = { lists: listsOf(parts.config), ...common };
    this.marksRecords = parts.config["skipped.operations"].every((operation) => !/^[cud]$/.test(operation));
    parts.hooks.marks.clear();
    parts.hooks.hidden.restore(hidden);
    parts.hooks.hidden.onChange = () => {
      this.#text = null;
    };
    parts.hooks.onLoss = (table, loss) => this.lost(table, loss);
    parts.hooks.onUnsentDelete = (table) => this.#unsentDelete(table);
    const ignored = this.#isIgnoring ? { missed: undefined, loss: undefined, isExcluded: undefined } : {};
    for (const entry of tables) this.update(entry, ignored);
    for (const entry of tables) {
      if (entry.keys !== undefined) this.changed(Object.assign(entry, { keys: undefined }), LACKS_LARGE_VALUES);
      if (entry.missed !== undefined && this.rereads(entry)) this.changed(entry, entry.missed);
    }
  }

  /** Whether the source reads the table again by itself, when its copies would go wrong. */
  rereads(table: TableName): boolean {
    return this.#rereads(this.topicOf(table), qualifiedName(table));
  }

  /** Whether the rows that are being read get `REPEAT_HEADER`. */
  repeats({ work, isUnasked }: TableReading): boolean {
    return work === "sample" ? this.#isDefaultMode : isUnasked === true;
  }

  get hidden(): HiddenColumns {
    return this.#parts.hooks.hidden;
  }

  get entries(): TableReading[] {
    return [...this.#tables.values()];
  }

  /** What is stored beside the tables' entries. */
  get common(): Omit<ReadingState, "tables"> {
    return this.#common;
  }

  remember(changes: Partial<Omit<ReadingState, "tables">>): void {
    [this.#common, this.#text] = [{ ...this.#common, ...changes }, null];
  }

  get(table: TableName): TableReading | undefined {
    return this.#tables.get(idOf(table));
  }

  topicOf(table: TableName): string {
    return topicOf(table, this.#parts.config);
  }

  wasDropped(table: TableName): boolean {
    return this.get(table)?.isDropped === true;
  }

  /**
   * The stream has passed a change of the table's rows that the log lacks. Call it before the table's next record.
   * `isNew`: its topic has never had its rows.
   */
  changed(table: TableName, change: string, isNew = false): void {
    const known = this.get(table);
    // A reading that is under way starts again in every mode: its earlier rows are outdated, and sinks await it.
    const isAwaited = isBeingRead(known) || known?.openKeySchema !== undefined;
    if (isAwaited) this.begin(table, change, known?.isUnasked);
    else if (this.rereads(table) && !known?.blindSpot?.isTotal)
      this.begin(table, change, this.#isDefaultMode && !isNew);
    else if (!this.#isIgnoring) {
      if (known?.missed === undefined) this.#parts.context.log("warn", `Table ${qualifiedName(table)}: ${change}`);
      this.update(table, {
        missed: known?.missed ?? change,
        obstacle: undefined,
        isDropped: undefined,
        isExcluded: undefined,
      });
    }
  }

  /** Rows may have changed, by something that can recur at any rate. A reading for each time might never end. */
  suspected(table: TableName, change: string): void {
    if (this.#isIgnoring || this.get(table)?.missed !== undefined) return;
    this.#parts.context.log("warn", `Table ${qualifiedName(table)}: ${change}`);
    this.update(table, { missed: change });
  }

  /**
   * A reading removes the row from the copies. One that has started is not begun again, or on a busy table it would
   * never end. The table then stays incomplete, and its deletes begin no further readings until that is repaired.
   */
  #unsentDelete(table: TableName): void {
    const known = this.get(table);
    if (known?.missed !== undefined || (known?.work === "rows" && this.#unstarted.has(known))) return;
    if (isBeingRead(known)) this.suspected(table, UNSENT_DELETE);
    else this.changed(table, UNSENT_DELETE);
  }

  /** Call it before a reading asks the database for anything. */
  started(entry: TableReading): void {
    this.#unstarted.delete(entry);
  }

  /** A row or a value has not reached the topic. No reading begins, because it would usually lose the same. */
  lost(table: TableName, loss: string): void {
    if (!this.#isIgnoring && this.get(table)?.loss === undefined) this.update(table, { loss });
  }

  /** The stream has added or removed a key of a table that is being read. */
  countKey({ tally }: TableReading, change: "added" | "removed"): void {
    if (tally === undefined) return;
    tally[change]++;
    this.#text = null;
  }

  /** The table has a new column, which is null in all rows. */
  extended(table: TableName): void {
    const { work, blindSpot } = this.get(table) ?? {};
    this.update(table, { work: work ?? (this.rereads(table) && !blindSpot?.isTotal ? "sample" : undefined) });
  }

  /** The table was dropped, or has another name. */
  dropped(table: TableName): void {
    const { context, warnings } = this.#parts;
    const entry = this.#entry(table);
    if (entry.isDropped && entry.blindSpot === undefined) return;
    reset(entry, "id", "openKeySchema");
    this.update(entry, { isDropped: true });
    const message = `Table ${qualifiedName(table)} was dropped, renamed or excluded. Its topic and its copies keep their rows`;
    context.log("info", message);
    // Its rows are then among those of tables that still exist, and no reading removes them.
    const isMerged = Object.values(context.rawConfig).some((value) => value.endsWith("ByLogicalTableRouter"));
    if (isMerged && !this.#isIgnoring) warnings.warn("dropped", message);
  }

  /** The lists no longer capture the table. That is the remedy for one whose changes never reached its topic. */
  excluded(table: TableName): void {
    const entry = this.#entry(table);
    const isReported = !this.#isIgnoring && !entry.blindSpot?.isTotal;
    reset(entry, "id", "openKeySchema");
    this.update(entry, isReported ? { isExcluded: true } : { isDropped: true });
  }

  /** `spots` are all that the catalog shows for `tables`. A table keeps its first, and is outdated when that ends. */
  setBlindSpots(tables: readonly TableName[], spots: readonly BlindSpot[]): void {
    const found = new Map(
      spots.toReversed().flatMap(({ tables, ...spot }) => tables.map((each) => [idOf(each), spot])),
    );
    for (const table of tables) {
      const [earlier, blindSpot] = [this.get(table)?.blindSpot, found.get(idOf(table))];
      if (earlier?.reason === blindSpot?.reason) continue;
      this.update(table, { blindSpot });
      if (blindSpot) this.#parts.context.log("warn", `Table ${qualifiedName(table)}: ${blindSpot.reason}`);
      if (earlier) this.changed(table, `changes may be missing from the time of this problem: ${earlier.reason}`);
    }
  }

  begin(table: TableName, cause: string, isUnasked = false): void {
    const entry = this.#entry(table);
    const [id, topic] = [this.#nextId(entry), this.topicOf(entry)];
    const formerTopic = Array.from(this.#dropped, (each) => this.topicOf(each)).findLast(
      (other) => other !== topic && foldedTopic(other) === foldedTopic(topic),
    );
    if (entry.cause !== cause) this.#parts.context.log("info", `Reading ${qualifiedName(table)} again: ${cause}`);
    reset(entry, "blindSpot", "openKeySchema");
    this.#delays.delete(entry);
    this.#unstarted.add(entry);
    if (this.marksRecords) this.#unmarkedIds.set(topic, id);
    this.update(entry, { id, work: "rows", tally: newTally(), cause, formerTopic, isUnasked: isUnasked || undefined });
  }

  setDelay(entry: TableReading, problem: string | undefined): void {
    if (this.#delays.get(entry) !== problem) this.#text = null;
    if (problem === undefined) this.#delays.delete(entry);
    else this.#delays.set(entry, problem);
  }

  update(table: TableName, changes: Partial<TableReading>): void {
    const entry = Object.assign(this.#entry(table), changes);
    const { schema: _, name: __, ...known } = entry;
    const [{ id, formerTopic }, { marks }, topic] = [entry, this.#parts.hooks, this.topicOf(entry)];
    this.#text = null;
    if (id === undefined || entry.isDropped || !this.marksRecords) marks.delete(topic);
    else {
      const mark = readingHeader({ phase: isBeingRead(entry) ? "open" : "done", id, topic });
      marks.set(topic, formerTopic ? [{ key: FORMER_TOPIC_HEADER, schema: STRING, value: formerTopic }, mark] : [mark]);
    }
    if (isBeingRead(entry) && entry.openKeySchema === undefined) this.#unannounced.set(topic, entry);
    else if (!entry.isDropped) this.#unannounced.delete(topic);
    if (entry.isDropped) this.#dropped.add(entry);
    else this.#dropped.delete(entry);
    if (Object.values(known).every((value) => value === undefined)) this.#tables.delete(idOf(entry));
    this.onChange(entry);
  }

  /**
   * Takes the batches of a snapshot of `read`. After a lost position, all `captured` tables are outdated, and the snapshot
   * is the reading of those that the source rereads. `Rereads` then only has to send the record that ends each.
   */
  async *snapshot(
    batches: AsyncIterable<Batch>,
    captured: readonly TableName[],
    read: readonly TableName[],
  ): AsyncGenerator<Batch> {
    const { lostPosition } = this.#common;
    if (lostPosition !== undefined) {
      const present = new Set(captured.map(idOf));
      for (const entry of this.entries) if (!present.has(idOf(entry)) && !entry.isExcluded) this.dropped(entry);
      for (const table of captured) this.changed(table, lostPosition);
    }
    this.#snapshotted = read;
    this.#publish();
    for await (const batch of batches) {
      if (batch.offset.snapshot_completed === true) [this.#snapshotted, this.#text] = [[], null];
      if (lostPosition !== undefined && batch.offset.snapshot_completed === true) {
        for (const table of read)
          if (isBeingRead(this.get(table))) this.update(table, { work: "end", tally: undefined });
        this.remember({ lostPosition: undefined });
      }
      yield this.stamped(batch);
    }
    this.#snapshotted = [];
    this.#publish();
  }

  /** Every batch must pass through here. It gets the states in its offset, and the ends of abandoned readings. */
  stamped({ records, offset }: Batch): Batch {
    for (const record of this.#unannounced.size === 0 ? [] : records) {
      const entry = this.#unannounced.get(record.topic);
      if (entry !== undefined && record.keySchema && readingOf(record)?.phase === "open")
        this.update(entry, { openKeySchema: schemaJson(record.keySchema) });
    }
    const ends = this.#text === null ? this.#abandonReadings(offset) : [];
    this.#text ??= this.#publish();
    const marked = this.#unmarkedIds.size === 0 ? records : records.map((record) => this.#markIfFirst(record));
    return {
      records: ends.length === 0 ? marked : [...marked, ...ends],
      offset: offset[READINGS] === this.#text ? offset : { ...offset, [READINGS]: this.#text },
    };
  }

  #markIfFirst(record: SourceRecord): SourceRecord {
    const id = this.#unmarkedIds.get(record.topic);
    if (id === undefined || readingOf(record)?.id !== id) return record;
    this.#unmarkedIds.delete(record.topic);
    return { ...record, headers: [firstRecordHeader(id), ...(record.headers ?? [])] };
  }

  #abandonReadings(sourceOffset: SourceMap): SourceRecord[] {
    const sourcePartition = { server: this.#parts.config["topic.prefix"] };
    const records: SourceRecord[] = [];
    for (const entry of this.#dropped) {
      const topic = this.topicOf(entry);
      if (entry.openKeySchema !== undefined) {
        const keySchema = JSON.parse(entry.openKeySchema);
        const headers = [readingHeader({ phase: "dropped", id: this.#nextId(entry), topic })];
        const tombstone = { topic, keySchema, key: emptyValue(keySchema), valueSchema: null, value: null, headers };
        records.push({ ...tombstone, sourcePartition, sourceOffset, awaitsEarlier: true });
      }
      if (this.#unmarkedIds.get(topic) === entry.id) this.#unmarkedIds.delete(topic);
      reset(entry, "isDropped", "blindSpot");
      if (this.#unannounced.get(topic) === entry) this.#unannounced.delete(topic);
      if (this.#dropped.size > DROPPED_TABLES_MAX || this.#isIgnoring) this.update(entry, { isDropped: undefined });
    }
    return records;
  }

  /** Shows the states in the task's status, and returns them encoded. */
  #publish(): string {
    const [{ context, warnings }, tables] = [this.#parts, this.entries];
    const states = tables.flatMap((entry) => this.#stateOf(entry) ?? []);
    const listed = new Set(states.map(({ table }) => table));
    for (const each of this.#snapshotted) {
      const [table, topic] = [qualifiedName(each), this.topicOf(each)];
      if (!listed.has(table))
        states.push({ table, topic, state: "snapshotting", reason: "the connector takes its snapshot", remedy: null });
    }
    context.setTables?.(states);
    context.setMetric("RereadTables", tables.filter(({ work }) => work !== undefined).length);
    warnings.warn("tables", incompleteWarning(states));
    return encodeReadings({ tables, ...this.#common, hidden: this.hidden.state });
  }

  /** Null for a complete table. */
  #stateOf(entry: TableReading): TableState | null {
    const { blindSpot, missed, obstacle, loss, work, cause = "a row is being read, to show its new column" } = entry;
    const [table, topic, delay] = [qualifiedName(entry), this.topicOf(entry), this.#delays.get(entry)];
    const incomplete = (reason: string, remedy: string): TableState => ({
      table,
      topic,
      state: "incomplete",
      reason,
      remedy,
    });
    if (entry.isExcluded) {
      const remedy = `Capture it again. If its copies are no longer needed, run: ${rereadCommand(topic)}`;
      return incomplete("the include and exclude lists no longer capture it", remedy);
    }
    if (entry.miscount !== undefined)
      return incomplete(
        entry.miscount,
        rereadRemedy(topic, blindSpot?.remedy ?? "Check the index and the collation of its key"),
      );
    if (work !== undefined && delay !== undefined)
      return incomplete(`its snapshot is delayed: ${delay}`, "Remove the cause. The snapshot then continues by itself");
    const obstructed = obstacle && `it cannot be read again while ${obstacle}`;
    const reason = [blindSpot?.reason, missed, obstructed, loss].filter(Boolean).join("; ");
    if (reason === "")
      return work === undefined ? null : { table, topic, state: "snapshotting", reason: cause, remedy: null };
    if (blindSpot?.isTotal && this.rereads(entry)) return incomplete(reason, blindSpot.remedy);
    const step = obstacle ? "Remove that obstacle" : loss && "Change the setting or the values, or exclude the column";
    return incomplete(reason, rereadRemedy(topic, blindSpot?.remedy ?? step));
  }

  #entry({ schema, name }: TableName): TableReading {
    return this.#tables.getOrInsertComputed(idOf({ schema, name }), () => ({ schema, name }));
  }

  #nextId({ id = 0 }: TableReading): number {
    this.#lastId = Math.max(Date.now(), this.#lastId + 1, id + 1);
    return this.#lastId;
  }
}
