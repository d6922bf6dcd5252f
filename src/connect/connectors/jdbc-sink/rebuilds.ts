/**
 * The SQL steps by which the sink brings a table in line with a new snapshot of its source table. During the snapshot,
 * a *work table* collects either the snapshot's keys or its rows. At the end, the sink deletes the target table's rows
 * whose keys were not collected, or replaces the target table by the work table. Each step runs under the table's lock
 * (`exclusively`). Each must be safe to repeat after a crash, because MySQL commits DDL statements one by one.
 */
import { type CopySnapshot, type CopyState, type CopyStep, stepCopy } from "../sink-support/copy-machine.ts";
import { assertMayRemoveRows } from "../sink-support/row-removal.ts";
import { type Change, Misfit } from "./changes.ts";
import type { CopyStates } from "./copy-states.ts";
import type { Column, Table, Target, TargetName } from "./dialect.ts";
import { firstFeedOf, topicOfFeed } from "./feeds.ts";
import { commentFor, hasType, type Tables } from "./tables.ts";

/** Writes a table's snapshot progress to the sink's state table in the target database. */
export type SaveState = (state: CopyState) => Promise<void>;

export class Rebuilds {
  readonly #target: Target;
  readonly #tables: Tables;
  readonly #states: CopyStates;

  constructor(target: Target, tables: Tables, states: CopyStates) {
    this.#target = target;
    this.#tables = tables;
    this.#states = states;
  }

  /**
   * The name of the work table, which collects a snapshot's keys or rows. It is in the same database schema as the
   * target table, so that it can be renamed to take that table's place.
   */
  workName(copy: string, table: Table | null, slot: number): TargetName {
    return this.#states.workName(copy, (table ?? this.#tables.nameOf(copy)).schema, slot);
  }

  /**
   * Chooses from a snapshot's first row how the snapshot is written to the target table. `fresh`: there is no table
   * yet. `rebuild`: the rows go to a new table, which replaces the old one at the end. `merge`: the rows go to the
   * existing table, and their keys to a helper table, so that the rows that the snapshot lacks can be deleted at the
   * end. This method also creates the new table or the helper table.
   *
   * @throws Misfit if the existing table cannot take the row
   */
  async decide(change: Change, { slot, formerTopic }: CopyState): Promise<Pick<CopySnapshot, "mode" | "obsolete">> {
    const [target, tables] = [this.#target, this.#tables];
    const table = await target.describe(tables.nameOf(change.table));
    if (table === null) return { mode: "fresh", obsolete: [] };
    const work = this.workName(change.table, table, slot);
    await this.#drop(work);
    const isOwn = tables.isOwn(table);
    // If the source table was renamed, another topic now feeds this target table. The target table is then rebuilt, so
    // that late records of the previous topic do not end up in it.
    const isTakenOver = formerTopic !== undefined && topicOfFeed(firstFeedOf(table)) === formerTopic;
    if (isOwn && (isTakenOver || !tables.canBecome(table, change))) {
      await target.create(work, change.key, change.fields.filter(hasType), commentFor(change));
      await target.makePrivate(work, table);
      return { mode: "rebuild", obsolete: [] };
    }
    tables.checkKey(table, change);
    const key = change.key.map(({ name }) => target.columnOf(table, name) as Column);
    const columns = key.map(({ quotedName, declaration }) => `${quotedName} ${declaration}`);
    await target.query(
      `CREATE TABLE ${target.quote(work)} (${columns}, PRIMARY KEY (${key.map(({ quotedName }) => quotedName)}))`,
    );
    await target.makePrivate(work, table);
    const kept = new Set([...key, ...change.fields.map(({ name }) => target.columnOf(table, name))]);
    const obsolete = isOwn ? [...table.columns.values()].filter((column) => column.isOwn && !kept.has(column)) : [];
    return { mode: "merge", obsolete: obsolete.map(({ name }) => name) };
  }

  /**
   * If the sink created the record's target table, and that table has no rows, replaces it by a table with the record's
   * columns. Returns whether it has done so.
   */
  async recreateIfEmpty(change: Change, slot: number): Promise<boolean> {
    const target = this.#target;
    const table = await target.describe(this.#tables.nameOf(change.table));
    if (table === null || !this.#tables.isOwn(table)) return false;
    if ((await target.query(`SELECT 1 FROM ${table.quotedName} LIMIT 1`)).length > 0) return false;
    const work = this.workName(change.table, table, slot);
    await this.#drop(work);
    await target.create(work, change.key, change.fields.filter(hasType), commentFor(change));
    const next = (await target.describe(work)) as Table;
    await this.#refuseLosses(table, next);
    await target.replace(table, next, this.workName(change.table, table, 1 - slot));
    await this.dropWork(change.table);
    return true;
  }

  /**
   * Whether the tables that the running snapshot has written still exist: the work table that collects its keys or
   * rows, and the target table too, unless the work table is going to replace it.
   */
  async hasTables(copy: string, { slot, snapshot }: CopyState): Promise<boolean> {
    const table = await this.#target.describe(this.#tables.nameOf(copy));
    return (table !== null || snapshot?.mode === "rebuild") && this.#target.exists(this.workName(copy, table, slot));
  }

  /**
   * Makes the table changes that the state machine has chosen in `step`, and stores the new state. Say the table has
   * the keys 1, 2 and 3, and the finished snapshot has 1 and 3. The effect `prune` deletes the row with key 2. The
   * effect `replace` swaps in a new table, into which the snapshot has written the rows 1 and 3.
   */
  async perform(copy: string, before: CopyState, step: CopyStep, save: SaveState): Promise<void> {
    assertMayRemoveRows(before, step);
    const { state, effect } = step;
    if (effect === undefined) return state === before ? undefined : save(state);
    const target = this.#target;
    const table = await target.describe(this.#tables.nameOf(copy));
    const workTable = async (): Promise<Table> => {
      const work = await target.describe(this.workName(copy, table, before.slot));
      if (work === null) throw new Misfit("Its work table was dropped");
      return work;
    };
    if (effect === "replace") {
      const work = await workTable();
      if (table !== null) await this.#refuseLosses(table, work);
      await save(stepCopy(before, { type: "publishing" }).state);
      const name = target.quote({ schema: null, name: this.#tables.nameOf(copy).name });
      if (table !== null) await target.replace(table, work, this.workName(copy, table, 1 - before.slot));
      else await target.query(`ALTER TABLE ${work.quotedName} RENAME TO ${name}`);
    }
    if (table !== null && (effect === "prune" || effect === "empty")) {
      const { foreignKeys } = table;
      const refusal = typeof foreignKeys === "object" ? foreignKeys : table.hiddenRows;
      if (refusal) throw new Misfit(`${refusal.cause}. ${refusal.remedy}`);
      const condition = effect === "prune" ? unseenIn(table, await workTable()) : "";
      await this.dropColumns(table, before.snapshot?.obsolete ?? []);
      await target.transaction(async () => {
        // The table's row in the sink's state table is updated before the DELETE. The update locks that row, so it
        // waits for the other tasks' open write transactions, and blocks their later ones until this transaction ends.
        await save(state);
        await target.skipForeignKeys(foreignKeys !== "as usual");
        await target.query(`DELETE FROM ${table.quotedName}${condition}`);
        await target.skipForeignKeys(false);
      });
    } else await save(state);
    await this.dropWork(copy);
  }

  async dropColumns(table: Table, names: readonly string[]): Promise<void> {
    const columns = [...table.columns.values()].filter(({ name, isOwn }) => isOwn && names.includes(name));
    if (columns.length === 0) return;
    await this.#target.query(
      `ALTER TABLE ${table.quotedName} ${columns.map(({ quotedName }) => `DROP COLUMN ${quotedName}`)}`,
    );
  }

  async dropWork(copy: string, slots: readonly number[] = [0, 1]): Promise<void> {
    const table = await this.#target.describe(this.#tables.nameOf(copy));
    for (const slot of slots) await this.#drop(this.workName(copy, table, slot));
  }

  /** @throws Misfit if the user has added something to `table` that would be lost if `next` replaced it */
  async #refuseLosses(table: Table, next: Table): Promise<void> {
    const columns = [...table.columns.values()].filter(
      ({ name, isOwn }) => !isOwn && !this.#target.columnOf(next, name),
    );
    const lost = [...columns.map(({ name }) => `column ${name}`), ...(await this.#target.additionsTo(table))];
    if (lost.length === 0) return;
    throw new Misfit(
      `a rebuild would lose what the sink has not created: ${lost.join(", ")}. ` +
        `Drop that from ${table.quotedName}, and add it again after the rebuild`,
    );
  }

  async #drop(name: TargetName): Promise<void> {
    if (await this.#target.exists(name)) await this.#target.query(`DROP TABLE ${this.#target.quote(name)}`);
  }
}

/** The WHERE clause that selects the rows of `table` whose primary keys are not in the table `keys`. */
function unseenIn(table: Table, keys: Table): string {
  const matches = [...keys.columns.values()].map(
    ({ quotedName }) => `k.${quotedName} = ${table.quotedName}.${quotedName}`,
  );
  return ` WHERE NOT EXISTS (SELECT 1 FROM ${keys.quotedName} k WHERE ${matches.join(" AND ")})`;
}
