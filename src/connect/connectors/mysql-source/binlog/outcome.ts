/**
 * Follows the events of one transaction, to find its end and the rows that the server has rolled back. No I/O.
 *
 * The binlog has rolled-back rows in two cases. A transaction that has also changed something which cannot be undone,
 * such as a temporary table, is logged whole, with its ROLLBACK or ROLLBACK TO. And MariaDB keeps the part of a
 * transaction that it had written when it crashed.
 */
import { assert } from "../../../../../base/assert.ts";
import {
  type BinlogEvent,
  EventType,
  isQuery,
  type Place,
  readQuery,
  readTransactionStart,
  startsTransaction,
  xaCommandOf,
} from "./events.ts";
import { ROW_EVENTS } from "./row-events.ts";

/** The server writes these statements itself, and quotes the name as the session's settings say. */
const SAVEPOINT = /^(SAVEPOINT|ROLLBACK TO) ([`"]?)(.*)\2$/s;

export class TransactionOutcome {
  readonly start: Place;
  /** `torn`: the binlog goes on without the transaction's end. */
  state: "open" | "ended" | "torn" = "open";
  /** False for a single statement, such as ALTER TABLE, which has no commit event. */
  #hasBegun: boolean;
  #rowEvents = 0;
  /** By name: the number of row events before it. */
  #savepoints: Map<string, number> | null = null;
  #hasUnknownSavepoint = false;
  /** The row events that were rolled back, by their numbers from 0, in rising order. `to` is exclusive. */
  readonly #undone: { readonly from: number; readonly to: number }[] = [];
  /** How far `filter` has come, in the row events and in `#undone`. */
  #filteredRowEvents = 0;
  #range = 0;

  /** Null unless the event is the first of a transaction. Debezium's offsets are at a BEGIN, after the GTID. */
  static startedBy(event: BinlogEvent): TransactionOutcome | null {
    if (startsTransaction(event.type))
      return new TransactionOutcome(event, readTransactionStart(event).begins !== null);
    return isQuery(event.type) && readQuery(event).sql.toString() === "BEGIN"
      ? new TransactionOutcome(event, true)
      : null;
  }

  constructor({ file, pos }: Place, hasBegun: boolean) {
    this.start = { file, pos };
    this.#hasBegun = hasBegun;
  }

  /** Takes each event after the first, and returns the new state. */
  add(event: BinlogEvent): TransactionOutcome["state"] {
    assert(this.state === "open", "A transaction has no events after its end");
    const { type } = event;
    if (ROW_EVENTS.has(type)) this.#rowEvents++;
    else if (isQuery(type)) this.#query(event);
    else if (type === EventType.XID || type === EventType.XA_PREPARE || type === EventType.PAYLOAD)
      this.state = "ended";
    else if (type === EventType.INCIDENT && !this.#hasBegun) this.state = "ended";
    else if (type === EventType.TORN || type === EventType.ROTATE || startsTransaction(type)) this.state = "torn";
    return this.state;
  }

  /**
   * Takes the transaction's events a second time, in order. Rolled-back rows and their ROLLBACK TO become events
   * without an effect. They keep their places, at which an offset may be.
   */
  filter(event: BinlogEvent): BinlogEvent {
    assert(this.state === "ended", "Only a transaction whose end is known gives events");
    return this.#undone.length > 0 && this.#isUndone(event) ? { ...event, type: EventType.IGNORABLE } : event;
  }

  #isUndone(event: BinlogEvent): boolean {
    if (isQuery(event.type))
      return !this.#hasUnknownSavepoint && SAVEPOINT.exec(readQuery(event).sql.toString())?.[1] === "ROLLBACK TO";
    if (!ROW_EVENTS.has(event.type)) return false;
    const number = this.#filteredRowEvents++;
    while ((this.#undone[this.#range]?.to ?? Infinity) <= number) this.#range++;
    return (this.#undone[this.#range]?.from ?? Infinity) <= number;
  }

  #query(event: BinlogEvent): void {
    const query = readQuery(event);
    const sql = query.sql.toString();
    const word = sql.startsWith("XA ") ? xaCommandOf(query)?.verb : sql;
    if (word === "BEGIN" || word === "START" || beginsWithTable(sql)) this.#hasBegun = true;
    else if (word === "COMMIT" || word === "ROLLBACK" || !this.#hasBegun) {
      if (word === "ROLLBACK") this.#undoFrom(0);
      this.state = "ended";
    } else this.#savepoint(sql);
  }

  #savepoint(sql: string): void {
    const [, verb, , name] = SAVEPOINT.exec(sql) ?? [];
    if (name === undefined) return;
    this.#savepoints ??= new Map();
    const from = this.#savepoints.get(name.toLowerCase());
    if (verb === "SAVEPOINT") this.#savepoints.set(name.toLowerCase(), this.#rowEvents);
    else if (from === undefined) this.#hasUnknownSavepoint = true;
    else this.#undoFrom(from);
  }

  #undoFrom(from: number): void {
    while ((this.#undone.at(-1)?.from ?? -1) >= from) this.#undone.pop();
    this.#undone.push({ from, to: this.#rowEvents });
  }
}

/** MySQL's form of a CREATE TABLE ... SELECT, whose rows follow. A procedure's body can end with the same words. */
const beginsWithTable = (sql: string): boolean => sql.startsWith("CREATE TABLE") && sql.endsWith(" START TRANSACTION");
