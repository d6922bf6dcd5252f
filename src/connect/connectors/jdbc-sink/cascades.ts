/**
 * Finds the tables that a late delete changes through foreign keys. Say the source deletes parent 7, inserts it again,
 * and gives it a child. If the parents' partition is paused meanwhile, the copy gets the child first. The late delete
 * then cascades to that child, and nothing brings it back.
 */
import type { Dialect, Target, TargetName } from "./dialect.ts";
import type { Group } from "./rows.ts";

/** Call it in the transaction, just before the deletes. `known` has the quoted names of the tables to leave out. */
export async function cascadedTables(
  target: Target,
  dialect: Dialect,
  deletes: Group,
  known: ReadonlySet<string>,
): Promise<TargetName[]> {
  const found = new Map<string, TargetName>();
  for (const { child, match } of await target.cascadingKeys(deletes[0].table)) {
    const name = target.quote(child);
    if (known.has(name)) continue;
    const hasChildren = await target
      .hasRow(deletes, `EXISTS (SELECT 1 FROM ${name} c WHERE ${match})`)
      .catch((error) => {
        if (dialect.failureOf(error).isDenied) return null;
        throw error;
      });
    // A table that the sink may not read counts as changed. The failure has ended PostgreSQL's transaction.
    if (hasChildren === null) return [child];
    if (hasChildren) found.set(name, child);
  }
  return [...found.values()];
}

/** These tables, and all that a delete in them can cascade to. */
export async function withDescendants(target: Target, tables: readonly TargetName[]): Promise<TargetName[]> {
  const found = new Map(tables.map((table) => [target.quote(table), table]));
  for (const table of found.values())
    for (const { child } of await target.cascadingKeys(table)) found.set(target.quote(child), child);
  return [...found.values()];
}
