/**
 * Finds the tables that a late delete or update changes through foreign keys. Say the source deletes parent 7, inserts
 * it again, and gives it a child. If the parents' partition is paused meanwhile, the copy gets the child first. The
 * late delete then cascades to that child, and nothing brings it back.
 */
import type { CascadingKey, Dialect, Table, Target, TargetName } from "./dialect.ts";
import type { Group } from "./rows.ts";

export class Cascades {
  readonly #target: Target;
  readonly #dialect: Dialect;
  /** A table is described again before each retry of a paused record, so these are as of the pause's end. */
  readonly #keys = new WeakMap<Table, readonly CascadingKey[]>();

  constructor(target: Target, dialect: Dialect) {
    this.#target = target;
    this.#dialect = dialect;
  }

  /** Call it in the transaction, just before the group is written. `known` has the quoted names of tables to leave out. */
  async changedBy(group: Group, known: ReadonlySet<string>): Promise<TargetName[]> {
    const [target, [{ kind, table, columns, keyLength, unchanged }]] = [this.#target, group];
    if (!this.#keys.has(table)) this.#keys.set(table, await target.cascadingKeys(table));
    const updated = columns.slice(keyLength).filter((column) => !unchanged.includes(column));
    const found: TargetName[] = [];
    for (const { child, match, followsDeletes, followedColumns } of this.#keys.get(table) ?? []) {
      const changed = kind === "write" ? updated.filter(({ name }) => followedColumns.includes(name)) : undefined;
      if (known.has(target.quote(child)) || (changed === undefined ? !followsDeletes : changed.length === 0)) continue;
      try {
        const hasChildren = `EXISTS (SELECT 1 FROM ${target.quote(child)} c WHERE ${match})`;
        if (await target.hasRow(group, hasChildren, changed)) found.push(child);
      } catch (error) {
        if (!this.#dialect.failureOf(error).isDenied) throw error;
        // A table that the sink may not read counts as changed. The failure has ended PostgreSQL's transaction.
        return [child];
      }
    }
    return found;
  }

  /** These tables, and all that a change of them can cascade to. */
  async withDescendants(tables: readonly TargetName[]): Promise<TargetName[]> {
    const target = this.#target;
    const found = new Map(tables.map((table) => [target.quote(table), table]));
    for (const table of found.values())
      for (const { child } of await target.cascadingKeys(table)) found.set(target.quote(child), child);
    return [...found.values()];
  }
}
