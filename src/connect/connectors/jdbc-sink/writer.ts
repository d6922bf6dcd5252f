/** Writes records over one connection, each call in one transaction. */

import type { SinkTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { PauseControl } from "../../api/pauses.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { Placeholder } from "../postgres/placeholder.ts";
import { awaitsSnapshot, isSuperseded } from "../sink-support/copy-machine.ts";
import { readingOf } from "../sink-support/readings.ts";
import { isTolerant, pausesOf, snapshotWaitOf, unlessBad } from "../sink-support/rejections.ts";
import { changesKey, unsentValueCause } from "../sink-support/unsent-values.ts";
import { BadValue, type Change, changeOf, type Destination, destinationOf, Misfit, UnsentValue } from "./changes.ts";
import { Copies } from "./copies.ts";
import { keyDigest, type StoredCopy, tableStateOf } from "./copy-states.ts";
import type { Dialect, Table, Target } from "./dialect.ts";
import { followsKeys, type SinkOptions } from "./options.ts";
import { changesColumns, type RejectionDetails, refusalOf, rejectionOf, validChangeOf } from "./rejections.ts";
import { groupsOf, type Row, rowOf } from "./rows.ts";
import { Tables } from "./tables.ts";

/** A change event that its table cannot take, and that `errors.tolerance=all` skips. */
export interface SkippedRecord {
  readonly record: SinkRecord;
  readonly error: Misfit;
}

interface Plan {
  readonly rows: Row[];
  readonly skipped: SkippedRecord[];
  /** By copy and key: the rejected rows whose last record in the batch repairs them. */
  readonly repairs: Map<string, Destination>;
  /** The rows that lack an unchanged value, which only the table can have. */
  readonly partial: Set<Row>;
  /** The copies of captured tables that are written with their foreign keys off. */
  readonly unchecked: Set<Table>;
  /** The state of each copy, on which the plan relies. */
  readonly states: Map<string, StoredCopy | null>;
}

/** Rolls back a transaction whose plan is outdated. */
class OutdatedPlan extends Error {}

const unsentValueOf = ({ unchanged }: Row, isKeyChange: boolean): UnsentValue =>
  new UnsentValue(unsentValueCause(isKeyChange, unchanged.map(({ quotedName }) => quotedName).join(", ")));

export class Writer {
  /** Null unless the sink upserts by the record's key. */
  readonly copies: Copies | null;
  readonly #target: Target;
  readonly #tables: Tables;
  readonly #options: SinkOptions;
  readonly #dialect: Dialect;
  readonly #pauses: PauseControl;
  readonly #isTolerant: boolean;
  readonly #newPauses: Destination[] = [];
  readonly #signal: AbortSignal;
  readonly #placeholder: Placeholder;

  constructor(target: Target, dialect: Dialect, options: SinkOptions, context: SinkTaskContext, signal: AbortSignal) {
    this.#target = target;
    this.#options = options;
    this.#dialect = dialect;
    this.#pauses = pausesOf(context);
    this.#isTolerant = isTolerant(context.rawConfig);
    this.#signal = signal;
    this.#tables = new Tables(target, dialect, options, (message) => context.log("warn", message));
    this.#placeholder = new Placeholder(options.placeholder);
    this.copies = followsKeys(options) ? new Copies({ target, tables: this.#tables, dialect, options, context }) : null;
  }

  get target(): Target {
    return this.#target;
  }

  /** Writes none of the records, or all that it neither returns nor pauses at. */
  async write(all: readonly SinkRecord[]): Promise<readonly SkippedRecord[]> {
    const records: SinkRecord[] = [];
    for (const record of all) {
      const mark = record.value === null ? readingOf(record) : null;
      if (mark?.phase === "dropped") await this.copies?.abandon(record, mark);
      else records.push(record);
    }
    this.copies?.beginBatch();
    for (;;) {
      try {
        const { version } = this.#tables;
        const plan = await this.#plan(records);
        // Otherwise planning has changed a table or a state, which the earlier rows do not reflect.
        if (this.#tables.version === version) {
          const skipped = await this.#execute(plan);
          for (const destination of plan.repairs.values()) await this.copies?.faults.repaired(destination);
          return skipped;
        }
      } catch (error) {
        if (!(error instanceof OutdatedPlan)) throw error;
        this.clear();
      }
      if (this.#signal.aborted) throw new RetriableError("The task is stopping");
    }
  }

  /**
   * Whether a record that has failed with a bad value deletes a row that the table does not have, as when the table
   * cannot hold its key. The same error can come from a trigger, and the delete then still has work to do.
   */
  async deletesNothing(record: SinkRecord): Promise<boolean> {
    const change = validChangeOf(record, this.#options);
    if (this.copies === null || !change?.isCaptured || change.kind !== "delete") return false;
    const [row] = (await this.#plan([record])).rows;
    const target = this.#target;
    const exists = await target
      .transaction(async () => row !== undefined && (await target.hasRow([row])))
      .catch((error: unknown) => {
        if (this.#dialect.failureOf(error).isBadValue) return false;
        throw error;
      });
    if (!exists) await this.copies.faults.repaired(change);
    return !exists;
  }

  /** For a row that `errors.tolerance=all` skips. True if its copy now lists it, until its next change is written. */
  async noteRejected(record: SinkRecord, error: Error): Promise<boolean> {
    const change = validChangeOf(record, this.#options);
    return change?.isCaptured === true && (await this.copies?.faults.reject([change], error.message)) === true;
  }

  /** Pauses the partition of a record that its table rejects, unless the source has read that table again since. */
  pause(record: SinkRecord, error: Error, details: RejectionDetails = {}): void {
    const [copies, destination] = [this.copies, unlessBad(() => destinationOf(record, this.#options))];
    const isCopy = copies !== null && destination?.isCaptured === true;
    if (this.#pauses.isPaused(record.origin) || (isCopy && copies.isReadAgain(destination))) return;
    const rejection = rejectionOf(destination, error, details, isCopy, isCopy && copies.isShared(destination));
    this.#pauses.pause(record, {
      ...rejection,
      isEndedBy: changesColumns(record, details.keyColumns ?? [], this.#options),
    });
    if (isCopy && this.#pauses.isPaused(record.origin)) this.#newPauses.push(destination);
  }

  /** Stores the pauses since the last call in the states of their copies. */
  async notePauses(): Promise<void> {
    for (const destination of this.#newPauses.splice(0)) await this.copies?.faults.notePause(destination);
  }

  /** Forgets what it knows of the database. */
  clear(): void {
    this.#tables.clear();
    this.copies?.store.clear();
  }

  close(): Promise<void> {
    return this.#target.close();
  }

  async #plan(records: readonly SinkRecord[]): Promise<Plan> {
    const [tables, copies] = [this.#tables, this.copies];
    const plan: Plan = {
      rows: [],
      skipped: [],
      repairs: new Map(),
      partial: new Set(),
      unchecked: new Set(),
      states: new Map(),
    };
    for (const record of records) {
      if (this.#pauses.isPaused(record.origin)) continue;
      const destination = destinationOf(record, this.#options);
      if (destination === null) continue;
      const invalidName = destination.isCaptured ? copies?.faults.checkName(destination) : null;
      if (invalidName) {
        if (this.#isTolerant) plan.skipped.push({ record, error: invalidName });
        else this.pause(record, invalidName);
        continue;
      }
      const state = copies && (await copies.track(destination));
      plan.states.set(destination.table, state);
      if (isSuperseded(state, record, destination.mark)) continue;
      if (this.#waitsForSnapshot(destination, state)) continue;
      const key = state?.rejected && keyDigest(record);
      const rejectedId = key && state?.rejected?.keys.includes(key) ? `${key} ${destination.table}` : null;
      let change: Change | null = null;
      try {
        change = changeOf(destination, this.#options);
        if (change === null) continue;
        const route =
          copies === null ? { table: tables.nameOf(change.table), keys: null } : await copies.route(change, state);
        if (route === null) continue;
        const check = (): Promise<void> => this.#check(new Map([[destination.table, state]]), state !== null);
        let table = tables.cached(route.table, change) ?? null;
        if (table === null) {
          await copies?.checkTable(change, state);
          table = await tables.prepare(route.table, change, check);
        }
        if (table !== null) await copies?.foundTable(change, state);
        const { foreignKeys, hiddenRows } = (copies !== null && change.isCaptured && table) || {};
        const refusal = typeof foreignKeys === "object" ? foreignKeys : this.#options.deletes !== false && hiddenRows;
        if (refusal) {
          this.#pauses.pause(record, refusalOf(destination, refusal));
          continue;
        }
        if (table !== null && foreignKeys === "off") plan.unchecked.add(table);
        const row = table && this.#rowOf(change, table);
        if (row?.unchanged.length && changesKey(record)) throw unsentValueOf(row, true);
        // During a snapshot, the source has yet to read such a row, and will then send all its values.
        if (row?.unchanged.length && change.mark?.phase !== "open") plan.partial.add(row);
        if (row !== null) plan.rows.push(row);
        // The skipped record may have had a large value that this one leaves out.
        if (rejectedId !== null && !row?.unchanged.length) plan.repairs.set(rejectedId, destination);
        if (route.keys !== null && change.kind === "write")
          plan.rows.push(this.#rowOf({ ...change, fields: [] }, route.keys));
      } catch (error) {
        if (!(error instanceof Misfit) || copies === null || !destination.isCaptured) throw error;
        if (error instanceof BadValue && change?.kind === "delete") {
          // The table has no row with a key that it cannot hold.
          if (rejectedId !== null) plan.repairs.set(rejectedId, destination);
          continue;
        }
        if (rejectedId !== null) plan.repairs.delete(rejectedId);
        await this.#reject(plan, change ?? destination, state, error);
      }
    }
    return plan;
  }

  /** True if the record is left out, because its copy has missed earlier ones. */
  #waitsForSnapshot(destination: Destination, state: StoredCopy | null): boolean {
    if (state === null || !awaitsSnapshot(state) || this.#isTolerant) return false;
    const wait = snapshotWaitOf(tableStateOf(destination.table, state, undefined) as TableState);
    if (!this.copies?.isReadAgain(destination)) this.#pauses.pause(destination.record, wait);
    return true;
  }

  /** For a change event that does not fit its copy. It is only a `Destination` if it could not become a `Change`. */
  async #reject(plan: Plan, change: Change | Destination, state: StoredCopy | null, error: Misfit): Promise<void> {
    const [copies, { record }] = [this.copies as Copies, change];
    const misfit =
      error instanceof BadValue || !("kind" in change) ? error : await copies.replaceIfEmpty(change, state, error);
    if (misfit === null) return;
    if (!this.#isTolerant) return this.pause(record, misfit);
    plan.skipped.push({ record, error: misfit });
    if (!(error instanceof BadValue)) await copies.faults.skipped(change, state, misfit);
    else if (!(await copies.faults.reject([change], error.message))) throw error;
  }

  #rowOf(change: Change, table: Table): Row {
    const target = this.#target;
    return rowOf(change, table, this.#placeholder, (name) => target.columnOf(table, name), target.format);
  }

  async #check(states: Plan["states"], isBefore: boolean): Promise<void> {
    if ((await this.copies?.store.areCurrent(states, isBefore)) === false) throw new OutdatedPlan();
  }

  /** @throws OutdatedPlan, and writes nothing, if a table or a state has changed */
  async #execute({ rows, states, skipped, partial, unchecked }: Plan): Promise<readonly SkippedRecord[]> {
    const target = this.#target;
    if (rows.length === 0 && (this.copies === null || states.size === 0)) return skipped;
    const reduces = this.#options.reduces && this.#options.insertMode !== "insert";
    await target.transaction(async () => {
      await this.#check(states, true);
      for (const group of groupsOf(rows, reduces)) {
        await target.skipForeignKeys(unchecked.has(group[0].table));
        const lacking = (await target.write(group)).find((row) => partial.has(row));
        if (lacking) throw unsentValueOf(lacking, false);
      }
      await this.#check(states, false);
      if (!(await target.areCurrent([...new Set(rows.map(({ table }) => table))]))) throw new OutdatedPlan();
    });
    return skipped;
  }
}
