/** Compares the tables that a sink keeps with those of its source, in rounds, until they agree or the time is up. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../base/message-of.ts";
import { DataError } from "../api/errors.ts";
import type { SourceRecord } from "../api/records.ts";
import type { Field } from "../api/schema.ts";
import { fieldsOf, type NamedValue, plainText } from "../connectors/sink-support/values.ts";
import type { Pipeline } from "./connectors.ts";
import { type ComparedRow, Ledger, type RowDifference } from "./ledger.ts";
import { type CopiedTable, type Copy, Postponed, type SourceTable } from "./sides.ts";
import { type StoredRow, storedRowOf } from "./stored-values.ts";

export interface Comparison {
  readonly tables: readonly SourceTable[];
  readonly pipeline: Pipeline;
  readonly copy: Copy;
  readonly ignoredColumns: ReadonlySet<string>;
  /** For each table. */
  readonly differencesMax: number;
  progress(status: string): void;
  /** Called after each batch of either side, to limit the rate. @throws Postponed */
  pace?(rows: number, topics: readonly string[]): Promise<void>;
}

export interface LossyColumn {
  readonly name: string;
  readonly reason: string;
  readonly isCompared: boolean;
}

export interface TableResult {
  /** The copy's table. */
  readonly table: string;
  /** The topics of the source's tables that it is a copy of. */
  readonly topics: readonly string[];
  readonly sourceRows: number;
  /** Whether the source's table has a key without nulls, which a reading needs. */
  readonly canBeReread: boolean;
  readonly exists: boolean;
  readonly missingColumns: readonly string[];
  readonly differingCount: number;
  readonly differences: readonly (Omit<RowDifference, "columns"> & { readonly columns: readonly string[] })[];
  readonly busyCount: number;
  /** The rows that are not right, and have not changed in the copy since the second of the rounds. */
  readonly lastingCount: number;
  readonly roundCount: number;
  /** The columns of which records lack information. If they are not compared, the table is not known to be equal. */
  readonly lossyColumns: readonly LossyColumn[];
  /** Why the table could not be compared. */
  readonly error: string | null;
}

export interface Result {
  readonly tables: readonly TableResult[];
  /** The source's tables of which the sink gets no record. */
  readonly notCopied: readonly string[];
}

const FIRST_PAUSE_MS = 500;
/** Transforms add such fields, for example `__op` and `_cdc`. They describe the change, and not the row. */
const ADDED_FIELD = /^(__|_cdc$)/;

/** One check for each table of the copy. The caller closes them. */
export async function checksOf(comparison: Comparison): Promise<{ checks: TableCheck[]; notCopied: string[] }> {
  const checks = new Map<string, TableCheck>();
  const notCopied: string[] = [];
  for (const table of comparison.tables) {
    const layouts = await layoutsOf(table, comparison);
    if (layouts.length === 0) notCopied.push(table.name);
    for (const { table: name, sinkTopic } of layouts) {
      const check = checks.getOrInsertComputed(name, () => new TableCheck(name, comparison));
      check.sources.push(table);
      check.sinkTopics.add(sinkTopic);
    }
  }
  return { checks: [...checks.values()], notCopied };
}

/** `waitMs` is how long the copy may be behind. */
export async function compare(comparison: Comparison & { readonly waitMs: number }): Promise<Result> {
  const { checks, notCopied } = await checksOf(comparison);
  try {
    for (const check of checks) await check.runRound();
    const deadlineMs = performance.now() + comparison.waitMs;
    for (let pauseMs = FIRST_PAUSE_MS; performance.now() < deadlineMs; pauseMs *= 2) {
      const open = checks.filter(({ isSettled }) => !isSettled);
      if (open.length === 0) break;
      await sleep(Math.min(pauseMs, deadlineMs - performance.now()));
      for (const check of open) await check.runRound();
    }
    return { tables: checks.map(({ result }) => result), notCopied };
  } finally {
    for (const check of checks) check.close();
  }
}

/** The columns to compare in one table of the copy. */
interface Layout {
  /** The topic that the sink reads. */
  readonly sinkTopic: string;
  readonly table: string;
  readonly fields: readonly NamedValue[];
  /** Indexes into `fields`; none if the source's table has no key. */
  readonly key: readonly number[];
  readonly canBeReread: boolean;
}

const isRequired = ({ schema }: Field): boolean => !schema.optional;

/** From the table's sample record. If a transform drops that or fails on its empty values, from its first real one. */
async function layoutsOf(table: SourceTable, { pipeline, copy, ignoredColumns, pace }: Comparison): Promise<Layout[]> {
  const of = (given: SourceRecord): Layout[] => {
    const record = pipeline.apply(given);
    if (record === null) return [];
    const { after } = given.value as { readonly after: object };
    const keyNames = fieldsOf(record.keySchema ?? null, record.key ?? null)?.map(({ name }) => name) ?? [];
    const isCompared = ({ name }: NamedValue): boolean =>
      keyNames.includes(name) || (!ignoredColumns.has(name) && (name in after || !ADDED_FIELD.test(name)));
    const canBeReread = given.keySchema?.type === "struct" && given.keySchema.fields.every(isRequired);
    return copy.rowsOf(record).map((row) => {
      const fields = row.fields.filter(isCompared);
      const key = keyNames.map((name) => fields.findIndex((field) => field.name === name));
      return {
        table: row.table,
        sinkTopic: record.origin.topic,
        fields,
        key: key.includes(-1) ? [] : key,
        canBeReread,
      };
    });
  };
  try {
    const samples = await table.sample();
    const layouts = samples.flatMap(of);
    if (layouts.length > 0 || !pipeline.hasTransforms || samples.every(pipeline.isUnread)) return layouts;
  } catch (error) {
    if (!(error instanceof DataError)) throw error;
  }
  for await (const records of table.records()) {
    await pace?.(records.length, []);
    for (const record of records) {
      const layouts = of(record);
      if (layouts.length > 0) return layouts;
    }
  }
  return [];
}

/** One table of the copy. */
export class TableCheck {
  readonly sinkTopics = new Set<string>();
  hasRun = false;
  readonly sources: SourceTable[] = [];
  result: TableResult;
  readonly #comparison: Comparison;
  #ledger: Ledger | null = null;
  /** The ledger's rounds are comparable only while both sides keep their columns. */
  #columnsText = "";

  constructor(table: string, comparison: Comparison) {
    this.#comparison = comparison;
    const empty = {
      sourceRows: 0,
      missingColumns: [],
      lossyColumns: [],
      differingCount: 0,
      differences: [],
      busyCount: 0,
      lastingCount: 0,
      roundCount: 0,
    };
    this.result = { table, topics: [], exists: true, canBeReread: true, ...empty, error: null };
  }

  get topics(): string[] {
    return this.sources.map(({ topic }) => topic);
  }

  get isSettled(): boolean {
    const { differingCount, busyCount, error } = this.result;
    return error === null && differingCount + busyCount === 0;
  }

  /** A failure, such as that of a table which a migration has just replaced, counts only if it is the last round's. */
  async runRound(): Promise<void> {
    const { topics } = this;
    this.hasRun = true;
    this.#comparison.progress(`Comparing ${this.result.table}...`);
    try {
      this.result = { ...this.result, ...(await this.#round()), topics, error: null };
      if (this.isSettled) this.close();
    } catch (failure) {
      if (failure instanceof Postponed) throw failure;
      this.result = { ...this.result, topics, error: messageOf(failure) };
      this.close();
    }
  }

  close(): void {
    this.#ledger?.close();
    this.#ledger = null;
  }

  async #round(): Promise<Omit<TableResult, "table" | "topics" | "error">> {
    const { copy, differencesMax } = this.#comparison;
    const layouts = await layoutsOf(this.sources[0] as SourceTable, this.#comparison);
    const layout = layouts.find(({ table }) => table === this.result.table);
    if (layout === undefined) throw new Error("The source's table is gone.");
    const { table, fields } = layout;
    // The copy is opened again after the source has been read, so that it has had that time to catch up.
    const described = await copy.open(table, fields);
    described?.close();
    const columnsText = JSON.stringify([fields.map(({ name }) => name), layout.key, described?.columnTypes]);
    if (columnsText !== this.#columnsText) this.close();
    this.#columnsText = columnsText;
    this.#ledger ??= new Ledger();
    const ledger = this.#ledger;
    const lossy = new Map<string, LossyColumn>();
    const sourceRows = await this.#readSources(layout, described, ledger, lossy);
    const copied = described && (await copy.open(table, fields));
    try {
      if (copied?.columnTypes.join() !== described?.columnTypes.join()) throw new Error("Its columns have changed.");
      for await (const rows of copied?.rows() ?? []) {
        ledger.add(
          "copy",
          rows.map((cells) => comparedRow(layout, cells)),
        );
        await this.#comparison.pace?.(rows.length, this.topics);
      }
    } finally {
      copied?.close();
    }
    const { differences, ...counts } = await ledger.endRound(differencesMax);
    const nameAt = (index: number): string => (fields[index] as NamedValue).name;
    return {
      sourceRows,
      lossyColumns: [...lossy.values()],
      canBeReread: layout.canBeReread,
      exists: described !== null,
      missingColumns: fields.filter((_, at) => described?.columnTypes[at] === null).map(({ name }) => name),
      ...counts,
      differences: differences.map((each) => ({ ...each, columns: each.columns.map(nameAt) })),
    };
  }

  async #readSources(
    layout: Layout,
    copied: CopiedTable | null,
    ledger: Ledger,
    lossy: Map<string, LossyColumn>,
  ): Promise<number> {
    const { pipeline, copy, ignoredColumns } = this.#comparison;
    const expected = (
      { name, schema }: NamedValue,
      at: number,
      row: readonly NamedValue[],
      storedRow: StoredRow,
    ): string | null => {
      const field = row[at]?.name === name ? row[at] : row.find((each) => each.name === name);
      if (field !== undefined && storedRow.isNull(field)) return null;
      const [value, stored] = [field?.value ?? null, field && storedRow.behind(field)];
      const direct = stored && copied?.columnTypes[at] ? copied.expectedOfStored(at, stored) : null;
      const isLost = storedRow.losses.has(name);
      // The spelling of a double would round the stored digits as the conversion has.
      const item = schema?.type === "array" ? schema.valueSchema : schema;
      if (typeof direct === "string" && !(isLost && item?.type === "float64")) return direct;
      if (stored && isLost) return `${stored.text} (which a record cannot hold)`;
      if (value === null) return null;
      if (!copied?.columnTypes[at]) return plainText(schema, value);
      try {
        return copied.expected(at, value);
      } catch (error) {
        if (error instanceof DataError) return `${plainText(schema, value)} (which the column cannot hold)`;
        throw error;
      }
    };
    let count = 0;
    for (const source of this.sources) {
      for await (const records of source.records()) {
        const rows: ComparedRow[] = [];
        for (const given of records) {
          const [record, stored] = [pipeline.apply(given), storedRowOf(given)];
          const targets = record === null ? [] : copy.rowsOf(record);
          const row = targets.find(({ table }) => table === layout.table);
          if (row === undefined && targets.length > 0) {
            throw new Error(`The rows of ${source.name} go to different tables, which cannot be compared.`);
          }
          if (row === undefined) continue;
          rows.push(
            comparedRow(
              layout,
              layout.fields.map((field, at) => expected(field, at, row.fields, stored)),
            ),
          );
          for (const [name, reason] of stored.losses) {
            const isCompared = row.fields.some(
              (field) => field.name === name && (stored.behind(field) !== null || stored.isNull(field)),
            );
            if (!ignoredColumns.has(name) && lossy.get(name)?.isCompared !== false)
              lossy.set(name, { name, reason, isCompared });
          }
        }
        ledger.add("source", rows);
        count += rows.length;
        await this.#comparison.pace?.(records.length, this.topics);
      }
    }
    return count;
  }
}

function comparedRow({ fields, key }: Layout, cells: readonly (string | null)[]): ComparedRow {
  const parts = key.map((at) => `${JSON.stringify(fields[at]?.name).slice(1, -1)}=${shownValue(cells[at] ?? null)}`);
  return { key: key.length === 0 ? null : `(${parts.join(", ")})`, cells };
}

const shownValue = (text: string | null): string =>
  text !== null && /^-?\d+$/.test(text) ? text : JSON.stringify(text);
