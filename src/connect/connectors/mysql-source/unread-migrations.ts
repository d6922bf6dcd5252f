/**
 * Refuses a table that may show the values of a hidden column, after a migration that the source has not read: one from
 * a part of the binlog that is gone, or one that was made with sql_log_bin=0. MySQL has no ids of tables and columns,
 * so only an operator can say what has become of a column. No I/O.
 */
import { createHash } from "node:crypto";
import { firstNames } from "../../../../base/text.ts";
import type { HiddenColumns, MatchedTable } from "../change-capture/hidden-columns.ts";
import { qualifiedName } from "../change-capture/table-filter.ts";
import { isSameName } from "./table.ts";

export const CHECKED_TABLES = "odradek.checked.tables";

export interface PresentTable {
  readonly table: MatchedTable;
  /** No statement that the source has read has made it. */
  readonly isNew: boolean;
}

/** An entry of `CHECKED_TABLES` holds for these columns only, so that a later migration is refused again. */
function checkedEntry(table: MatchedTable): string {
  const hash = createHash("sha256").update(JSON.stringify(table.columns)).digest("hex");
  return `${qualifiedName(table).replaceAll(",", "_")}:${hash.slice(0, 8)}`;
}

/** A rename keeps a column's place. So up to the last hidden column, each place must be hidden still, or unchanged. */
function hidesSamePlaces(hidden: HiddenColumns, before: MatchedTable, table: MatchedTable): boolean {
  const end = before.columns.findLastIndex((column) => hidden.hides(before, column)) + 1;
  return before.columns.slice(0, end).every((former, at) => {
    const column = table.columns[at];
    if (column === undefined) return false;
    return hidden.hides(before, former) ? hidden.hides(table, column) : isSameName(former, column);
  });
}

/** Whether `table` has all columns of `other`, and shows one that is hidden there. */
export const showsColumnsOf = (hidden: HiddenColumns, other: MatchedTable, table: MatchedTable): boolean =>
  other.columns.every((column) => table.columns.includes(column)) &&
  other.columns.some((column) => hidden.hides(other, column) && !hidden.hides(table, column));

/** The table, as it was last seen, whose hidden values this one may show. */
function possibleSource(
  hidden: HiddenColumns,
  { table, isNew }: PresentTable,
  gone: readonly MatchedTable[],
): MatchedTable | undefined {
  if (table.columns.every((column) => hidden.hides(table, column))) return undefined;
  const before = hidden.lastSeen(table);
  if (before !== undefined && !hidesSamePlaces(hidden, before, table)) return before;
  // A table that still exists may be a new one, after the old one was renamed to archive it.
  const alike = (isNew ? hidden.matched : gone).find((other) => showsColumnsOf(hidden, other, table));
  if (alike !== undefined || !isNew) return alike;
  return gone.some((other) => hidesSamePlaces(hidden, other, table)) ? undefined : gone[0];
}

/**
 * Null if the tables' records may be sent. `gone` are the tables with hidden columns that no longer exist, although the
 * source has read no statement that says so. `checked` is the value of `CHECKED_TABLES`.
 */
export function refusalOf(
  hidden: HiddenColumns,
  tables: readonly PresentTable[],
  gone: readonly MatchedTable[],
  checked: readonly string[],
): Error | null {
  const hiddenNames = (table: MatchedTable): string[] =>
    table.columns.filter((column) => hidden.hides(table, column)).map((column) => `${qualifiedName(table)}.${column}`);
  const goneWithRules = gone.filter((table) => hiddenNames(table).length > 0);
  const refused = tables.flatMap((present) => {
    const source = possibleSource(hidden, present, goneWithRules);
    return source === undefined || checked.includes(checkedEntry(present.table)) ? [] : { ...present, source };
  });
  if (refused.length === 0) return null;
  const names = firstNames(refused.map(({ table }) => qualifiedName(table)));
  const columns = firstNames([...new Set(refused.flatMap(({ source }) => hiddenNames(source)))]);
  const entries = [...checked, ...refused.map(({ table }) => checkedEntry(table))];
  return new Error(
    `After a migration that the source has not read, ${names} may have the hidden values of ${columns} under ` +
      "another name. Add each column that has them now to its mask, truncation or exclusion. " +
      `Then, or if no column has them, set ${CHECKED_TABLES}=${entries.join(",")}`,
  );
}
