/** Writes records over one connection, each call in one transaction. */
import type { SinkTaskContext } from "../../api/connector.ts";
import type { SinkRecord } from "../../api/records.ts";
import { Placeholder } from "../postgres/placeholder.ts";
import { type Change, changeOf, destinationOf, Misfit } from "./changes.ts";
import { Copies } from "./copies.ts";
import type { CopyState } from "./copy-states.ts";
import type { Dialect, Table, Target } from "./dialect.ts";
import { followsKeys, type SinkOptions } from "./options.ts";
import { groupsOf, type Row, rowOf } from "./rows.ts";
import { Tables } from "./tables.ts";

/** A change event that its table cannot take. The copy's state notes that, and the other tables go on. */
export interface SkippedRecord {
  readonly record: SinkRecord;
  readonly error: Misfit;
}

interface Plan {
  readonly rows: Row[];
  readonly skipped: SkippedRecord[];
  /** The state of each copy, on which the plan relies. */
  readonly states: Map<string, CopyState | null>;
}

/** Rolls back a transaction whose plan is outdated. */
class OutdatedPlan extends Error {}

export class Writer {
  /** Null unless the sink upserts by the record's key. */
  readonly copies: Copies | null;
  readonly #target: Target;
  readonly #tables: Tables;
  readonly #options: SinkOptions;
  readonly #signal: AbortSignal;
  readonly #placeholder: Placeholder;

  constructor(target: Target, dialect: Dialect, options: SinkOptions, context: SinkTaskContext) {
    this.#target = target;
    this.#options = options;
    this.#signal = context.signal;
    this.#tables = new Tables(target, dialect, options, (message) => context.log("warn", message));
    this.#placeholder = new Placeholder(options.placeholder);
    this.copies = followsKeys(options) ? new Copies(target, this.#tables, dialect, options, context) : null;
  }

  /** All of the records but those that it returns, or none. */
  async write(records: readonly SinkRecord[]): Promise<readonly SkippedRecord[]> {
    for (;;) {
      try {
        const { version } = this.#tables;
        const plan = await this.#plan(records);
        // Otherwise planning has changed a table or a state, which the earlier rows do not reflect.
        if (this.#tables.version === version) return await this.#execute(plan);
      } catch (error) {
        if (!(error instanceof OutdatedPlan)) throw error;
        this.clear();
      }
      this.#signal.throwIfAborted();
    }
  }

  /** Forgets what it knows of the database. */
  clear(): void {
    this.#tables.clear();
    this.copies?.clear();
  }

  close(): Promise<void> {
    return this.#target.close();
  }

  async #plan(records: readonly SinkRecord[]): Promise<Plan> {
    const [tables, copies] = [this.#tables, this.copies];
    const plan: Plan = { rows: [], skipped: [], states: new Map() };
    for (const record of records) {
      const destination = destinationOf(record, this.#options);
      if (destination === null) continue;
      const invalidName = destination.isCaptured ? copies?.checkName(destination) : null;
      if (invalidName) {
        plan.skipped.push({ record, error: invalidName });
        continue;
      }
      const state = copies && (await copies.track(destination));
      plan.states.set(destination.table, state);
      if (copies?.isSuperseded(destination, state)) continue;
      let change: Change | null = null;
      try {
        change = changeOf(destination, this.#options);
        if (change === null) continue;
        const route =
          copies === null ? { table: tables.nameOf(change.table), keys: null } : await copies.route(change, state);
        if (route === null) continue;
        const check = (): Promise<void> => this.#check(new Map([[destination.table, state]]), state !== null);
        const table = tables.cached(route.table, change) ?? (await tables.prepare(route.table, change, check));
        if (table !== null) plan.rows.push(this.#rowOf(change, table));
        if (route.keys !== null && change.kind === "write")
          plan.rows.push(this.#rowOf({ ...change, fields: [] }, route.keys));
      } catch (error) {
        if (!(error instanceof Misfit) || copies === null || !destination.isCaptured) throw error;
        if (await copies.misfit(destination, change, state, error)) plan.skipped.push({ record, error });
      }
    }
    return plan;
  }

  #rowOf(change: Change, table: Table): Row {
    const target = this.#target;
    return rowOf(change, table, this.#placeholder, (name) => target.columnOf(table, name), target.format);
  }

  async #check(states: Plan["states"], isBefore: boolean): Promise<void> {
    if ((await this.copies?.areCurrent(states, isBefore)) === false) throw new OutdatedPlan();
  }

  /** @throws OutdatedPlan, and writes nothing, if a table or a state has changed */
  async #execute({ rows, states, skipped }: Plan): Promise<readonly SkippedRecord[]> {
    const target = this.#target;
    if (rows.length === 0 && (this.copies === null || states.size === 0)) return skipped;
    const reduces = this.#options.reduces && this.#options.insertMode !== "insert";
    await target.transaction(async () => {
      await this.#check(states, true);
      for (const group of groupsOf(rows, reduces)) await target.write(group);
      await this.#check(states, false);
      if (!(await target.areCurrent([...new Set(rows.map(({ table }) => table))]))) throw new OutdatedPlan();
    });
    return skipped;
  }
}
