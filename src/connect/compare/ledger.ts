/**
 * Decides which rows of a copy differ from their source, although both change while they are read.
 *
 * Each round reads the source and then the copy. A row is right as soon as the copy has had a state that the source has
 * had. With these readings of one row, it is right after round 2:
 *
 *     round    source    copy
 *     1        paid      new       the copy is behind, or wrong
 *     2        shipped   paid      it was only behind
 *
 * Later rounds keep only the rows that are not right yet. The rows are in a temporary SQLite file, as a key and a hash
 * of each column, so memory does not grow with the table.
 */

import { Database } from "bun:sqlite";
import { setImmediate as nextTurn } from "node:timers/promises";
import { assert } from "../../../base/assert.ts";
import { compareText } from "../../../base/compare-text.ts";

export type Side = "source" | "copy";

export interface ComparedRow {
  /** Null in a table without a key, where a row is identified by all its values. */
  readonly key: string | null;
  /** A text for each column, which is equal for equal values. */
  readonly cells: readonly (string | null)[];
}

export interface RowDifference {
  /** Null in a table without a key. */
  readonly key: string | null;
  /** `repeated`: the two sides have the key, or the row, a different number of times. */
  readonly kind: "missing" | "extra" | "repeated" | "changed";
  /** For `changed`: the indexes of the columns. */
  readonly columns: readonly number[];
}

export interface Outcome {
  readonly differingCount: number;
  /** The first of them, by key. */
  readonly differences: readonly RowDifference[];
  /** Rows in which only columns differ that have changed on both sides between the rounds. */
  readonly busyCount: number;
  /** The rows that are not right, and have not changed in the copy since the second round. */
  readonly lastingCount: number;
  readonly roundCount: number;
}

/** Rows are sorted and judged one bucket at a time, so that the tasks of a worker run in between. */
const BUCKETS = 1024;
const KEYLESS = "#";
/** A keyless table can have one row very many times. Beyond this many, a state has only their count. */
const REPEATS_KEPT = 2;

/** The rows that one side had under one key in one round. */
interface State {
  count: number;
  readonly hashes: string[];
}
type History = Record<Side, State[]>;
type Reading = { key: string; round: number; side: Side; hashes: string };

export class Ledger {
  /** With an empty name, SQLite deletes the file when it is closed. */
  readonly #database = new Database("");
  #roundCount = 0;
  #readingCount = 0;
  /** Those with rows. */
  readonly #buckets = new Set<number>();

  constructor() {
    this.#database.run(`PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA temp_store = FILE;
      PRAGMA cache_size = -32000;
      CREATE TABLE readings (bucket INTEGER, id INTEGER, key TEXT, round INTEGER, side TEXT, hashes TEXT,
        PRIMARY KEY (bucket, id)) WITHOUT ROWID;
      CREATE TABLE suspects (bucket INTEGER, key TEXT, PRIMARY KEY (bucket, key)) WITHOUT ROWID`);
  }

  /** Adds rows to the current round. */
  add(side: Side, rows: readonly ComparedRow[]): void {
    const insert = this.#database.query(
      "INSERT INTO readings SELECT ?5, ?6, ?1, ?2, ?3, ?4 WHERE ?2 = 0 OR EXISTS (SELECT 1 FROM suspects WHERE bucket = ?5 AND key = ?1)",
    );
    this.#database.transaction(() => {
      for (const { key, cells } of rows) {
        const hashes = cells.map((cell) => (cell === null ? "" : Bun.hash(cell).toString(36))).join();
        const id = key ?? KEYLESS + hashes;
        const bucket = Bun.hash.crc32(id) % BUCKETS;
        this.#buckets.add(bucket);
        insert.run(id, this.#roundCount, side, hashes, bucket, this.#readingCount++);
      }
    })();
  }

  /** Ends the round, and forgets the rows that are right. */
  async endRound(differencesMax: number): Promise<Outcome> {
    const database = this.#database;
    const counts = { differingCount: 0, busyCount: 0, lastingCount: 0, roundCount: ++this.#roundCount };
    let first: [key: string, Omit<RowDifference, "key">][] = [];
    const judge = database.transaction((bucket: number) => {
      database.query("DELETE FROM suspects WHERE bucket = ?").run(bucket);
      for (const [key, history] of this.#histories(bucket)) {
        const verdict = verdictOf(history);
        if (verdict === "right") continue;
        database.query("INSERT INTO suspects VALUES (?, ?)").run(bucket, key);
        counts[verdict === "busy" ? "busyCount" : "differingCount"]++;
        if (new Set(history.copy.slice(1).map(textOf)).size <= 1) counts.lastingCount++;
        if (verdict !== "busy") first.push([key, verdict]);
      }
      database
        .query("DELETE FROM readings WHERE bucket = ?1 AND key NOT IN (SELECT key FROM suspects WHERE bucket = ?1)")
        .run(bucket);
    });
    for (const bucket of this.#buckets) {
      judge(bucket);
      first = first.sort(([a], [b]) => compareText(a, b)).slice(0, differencesMax);
      await nextTurn();
    }
    // Many tables can wait for their next round.
    database.run("PRAGMA cache_size = -2000");
    const differences = first.map(([key, verdict]) => ({ key: key.startsWith(KEYLESS) ? null : key, ...verdict }));
    return { ...counts, differences };
  }

  close(): void {
    this.#database.close();
  }

  *#histories(bucket: number): Generator<[string, History]> {
    const states = (): State[] => Array.from({ length: this.#roundCount }, () => ({ count: 0, hashes: [] }));
    let current: [string, History] | null = null;
    const readings = this.#database.query<Reading, [number]>(
      "SELECT key, round, side, hashes FROM readings WHERE bucket = ? ORDER BY key, hashes",
    );
    for (const { key, round, side, hashes } of readings.iterate(bucket)) {
      if (current?.[0] !== key) {
        if (current !== null) yield current;
        current = [key, { source: states(), copy: states() }];
      }
      const state = (current as [string, History])[1][side][round];
      assert(state !== undefined, "every reading belongs to a round that has ended");
      if (state.count++ < REPEATS_KEPT) state.hashes.push(hashes);
    }
    if (current !== null) yield current;
  }
}

const textOf = ({ count, hashes }: State): string => `${count} ${hashes.join(" ")}`;
const overlaps = <T>(some: readonly T[], others: readonly T[]): boolean => some.some((each) => others.includes(each));

function verdictOf({ source, copy }: History): "right" | "busy" | Omit<RowDifference, "key"> {
  if (overlaps(source.map(textOf), copy.map(textOf))) return "right";
  const [inSource, inCopy] = [source.at(-1)?.count, copy.at(-1)?.count];
  if (inCopy === 0) return { kind: "missing", columns: [] };
  if (inSource === 0) return { kind: "extra", columns: [] };
  if (inSource !== 1 || inCopy !== 1) return { kind: "repeated", columns: [] };
  const rowsOf = (states: State[]): string[][] => states.flatMap(({ hashes }) => hashes.map((row) => row.split(",")));
  const [sourceRows, copyRows] = [rowsOf(source), rowsOf(copy)];
  const [lastOfSource, lastOfCopy] = [sourceRows.at(-1) as string[], copyRows.at(-1) as string[]];
  const varies = (rows: string[][], column: number): boolean => rows.some((row) => row[column] !== rows[0]?.[column]);
  const columns = [...lastOfSource.keys()].filter(
    (column) =>
      lastOfSource[column] !== lastOfCopy[column] && !(varies(sourceRows, column) && varies(copyRows, column)),
  );
  return columns.length === 0 ? "busy" : { kind: "changed", columns };
}
