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
import { assert } from "../../../base/assert.ts";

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
}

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

  constructor() {
    this.#database.run(`PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA temp_store = FILE;
      CREATE TABLE readings (key TEXT, round INTEGER, side TEXT, hashes TEXT);
      CREATE TABLE suspects (key TEXT PRIMARY KEY) WITHOUT ROWID`);
  }

  /** Adds rows to the current round. */
  add(side: Side, rows: readonly ComparedRow[]): void {
    const insert = this.#database.query(
      "INSERT INTO readings SELECT ?1, ?2, ?3, ?4 WHERE ?2 = 0 OR EXISTS (SELECT 1 FROM suspects WHERE key = ?1)",
    );
    this.#database.transaction(() => {
      for (const { key, cells } of rows) {
        const hashes = cells.map((cell) => (cell === null ? "" : Bun.hash(cell).toString(36))).join();
        insert.run(key ?? KEYLESS + hashes, this.#roundCount, side, hashes);
      }
    })();
  }

  /** Ends the round, and forgets the rows that are right. */
  endRound(differencesMax: number): Outcome {
    const database = this.#database;
    this.#roundCount++;
    const differences: RowDifference[] = [];
    let [differingCount, busyCount] = [0, 0];
    database.transaction(() => {
      database.run("DELETE FROM suspects");
      const suspect = database.query("INSERT INTO suspects VALUES (?)");
      for (const [key, history] of this.#histories()) {
        const verdict = verdictOf(history);
        if (verdict === "right") continue;
        suspect.run(key);
        if (verdict === "busy") busyCount++;
        else if (differingCount++ < differencesMax) {
          differences.push({ key: key.startsWith(KEYLESS) ? null : key, ...verdict });
        }
      }
      database.run("DELETE FROM readings WHERE key NOT IN (SELECT key FROM suspects)");
    })();
    return { differingCount, differences, busyCount };
  }

  close(): void {
    this.#database.close();
  }

  *#histories(): Generator<[string, History]> {
    const states = (): State[] => Array.from({ length: this.#roundCount }, () => ({ count: 0, hashes: [] }));
    let current: [string, History] | null = null;
    const readings = this.#database.query<Reading, []>("SELECT * FROM readings ORDER BY key, hashes");
    for (const { key, round, side, hashes } of readings.iterate()) {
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

const overlaps = <T>(some: readonly T[], others: readonly T[]): boolean => some.some((each) => others.includes(each));

function verdictOf({ source, copy }: History): "right" | "busy" | Omit<RowDifference, "key"> {
  const textOf = ({ count, hashes }: State): string => `${count} ${hashes.join(" ")}`;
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
