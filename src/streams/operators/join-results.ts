/**
 * The results that a join of two tables has forwarded for the keys that are changing.
 *
 * Each side joins its change with the other table's current row. If both rows change at once, as when the tables have
 * a common source, that row is already the new one. Say (1, 10) becomes (2, 20). The left side would then report that
 * (1, 20) is gone, which never was a result. And if both rows are deleted, each side finds no partner, and neither
 * would delete the result. So the old value is taken from here, and a stale result is corrected at the flush.
 */
import type { Change, NodeContext, Origin, StreamRecord } from "../topology/specs.ts";
import { ChangedRows } from "./changed-rows.ts";
import { changeOf, type Lookup, type TableView } from "./table.ts";

export interface JoinFunctions {
  join(left: unknown, right: unknown, key: unknown): unknown;
  hasResult(left: unknown, right: unknown): boolean;
  readonly sendsOld: boolean;
}

export interface JoinedRow {
  readonly key: unknown;
  /** The values from before the changes, until a result has been forwarded. They are joined only if that is needed. */
  before: readonly [left: unknown, right: unknown] | null;
  result: unknown;
  /** Whether each table has a row, by the changes that the join has received. */
  hasLeft: boolean;
  hasRight: boolean;
  /** Of the last change that the join has received. */
  timestamp: number;
  origin: Origin | null;
}

export class JoinResults {
  readonly lookUps: readonly [left: Lookup, right: Lookup];
  readonly #context: NodeContext;
  readonly #functions: JoinFunctions;
  readonly #rows: ChangedRows<JoinedRow>;
  /** Their last result is right only if another change follows. */
  readonly #unconfirmed = new Set<JoinedRow>();

  constructor(context: NodeContext, [left, right]: readonly [TableView, TableView], functions: JoinFunctions) {
    this.#context = context;
    this.#functions = functions;
    this.lookUps = [left.open(context), right.open(context)];
    this.#rows = new ChangedRows(context.task, [...left.stores, ...right.stores], (key): JoinedRow => {
      const before = this.#valuesOf(key);
      return {
        key,
        before,
        result: null,
        hasLeft: before[0] !== null,
        hasRight: before[1] !== null,
        timestamp: -1,
        origin: null,
      };
    });
    context.task.beforeFlushEnds.push(() => this.#correct());
  }

  /** One side has got a change, and has looked its key up in the other table. */
  received({ key, value, timestamp }: StreamRecord, isLeft: boolean, isFound: boolean): JoinedRow | undefined {
    const row = this.#rows.get(key);
    if (row === undefined) return undefined;
    row[isLeft ? "hasLeft" : "hasRight"] = (value as Change).newValue !== null;
    row.timestamp = Math.max(row.timestamp, timestamp);
    row.origin = this.#context.task.origin;
    // A row that is written and deleted again inside a cache is never forwarded.
    if (isFound && !row[isLeft ? "hasRight" : "hasLeft"]) this.#unconfirmed.add(row);
    else this.#unconfirmed.delete(row);
    return row;
  }

  /** The side forwards nothing, because the key has no result now. */
  skipped(row: JoinedRow | undefined): void {
    if (row === undefined) return;
    const hadResult = row.before === null ? row.result !== null : this.#functions.hasResult(...row.before);
    if (hadResult) this.#unconfirmed.add(row);
  }

  /** Returns the result before this one, if a later node needs it. */
  replace(row: JoinedRow, result: unknown): unknown {
    const { join, sendsOld } = this.#functions;
    const oldResult = !sendsOld ? null : row.before === null ? row.result : join(...row.before, row.key);
    row.before = null;
    row.result = result;
    return oldResult;
  }

  #valuesOf(key: unknown): [left: unknown, right: unknown] {
    const [left, right] = this.lookUps;
    return [left(key)?.value ?? null, right(key)?.value ?? null];
  }

  #correct(): boolean {
    const rows = [...this.#unconfirmed];
    this.#unconfirmed.clear();
    for (const row of rows) {
      const { key, timestamp } = row;
      this.#context.task.origin = row.origin;
      try {
        const result = this.#functions.join(...this.#valuesOf(key), key);
        const record = { key, value: null, timestamp, headers: [] };
        this.#context.forward(changeOf(record, result, this.replace(row, result), timestamp));
      } catch (cause) {
        this.#context.fail(cause);
      }
    }
    return rows.length > 0;
  }
}
