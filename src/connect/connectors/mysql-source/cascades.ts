/**
 * Before MySQL 9.6, the binlog lacks the rows that a foreign key's CASCADE or SET NULL changes. It does have the change
 * of the parent table that caused them, so the tables below that parent are read again.
 */
import { PacedReadings } from "../change-capture/paced-readings.ts";
import { idOf, type TableFilter, type TableName } from "../change-capture/table-filter.ts";
import type { TableStates } from "../change-capture/table-states.ts";
import { errorNumber, type MysqlConnection, quoteTable, UNREADABLE_TABLE } from "../mysql/connection.ts";
import { comparePlaces, type Place } from "./binlog/events.ts";
import type { Server } from "./catalog.ts";
import type { SchemaStatement } from "./sql/statements.ts";

const CHANGE = "a foreign key may have cascaded a change to it, which the server does not log";

const NAME = "`(?:[^`]|``)*`";
const FOREIGN_KEY = new RegExp(
  `^ +CONSTRAINT ${NAME} FOREIGN KEY .*? REFERENCES ((?:${NAME}\\.)?${NAME}) \\(((?:${NAME}(?:, ?)?)+)\\)(.*)`,
  "gm",
);
const namesIn = (text: string): string[] =>
  Array.from(text.matchAll(new RegExp(NAME, "g")), ([name]) => name.slice(1, -1).replaceAll("``", "`"));
/** With `lower_case_table_names`, the binlog may spell a name differently. */
const foldedId = (table: TableName): string => idOf(table).toLowerCase();

export interface CascadingKey {
  readonly parent: TableName;
  readonly followsDeletes: boolean;
  /** The parent's columns whose updates cascade. */
  readonly followedColumns: readonly string[];
}

/** A key through which changes reach a captured table, directly or by way of other tables. */
export interface Cascade extends CascadingKey {
  readonly table: TableName;
}

/** Since MySQL 9.6 the server applies the cascades itself, and logs them. */
export const logsCascades = ({ variables }: Server): boolean => variables.get("innodb_native_foreign_keys") === "OFF";

export function cascadingKeysIn(createTable: string, database: string): CascadingKey[] {
  return Array.from(createTable.matchAll(FOREIGN_KEY), ([, parent = "", columns = "", rules = ""]) => {
    const [name = "", schema = database] = namesIn(parent).reverse();
    const followedColumns = /ON UPDATE (CASCADE|SET NULL)/.test(rules) ? namesIn(columns) : [];
    return { parent: { schema, name }, followsDeletes: /ON DELETE (CASCADE|SET NULL)/.test(rules), followedColumns };
  }).filter(({ followsDeletes, followedColumns }) => followsDeletes || followedColumns.length > 0);
}

/** In a system-versioned table of MariaDB, a delete is logged as an update of this column. Null for any other table. */
export function periodEndIn(createTable: string): string | null {
  const declared = new RegExp(`^ +PERIOD FOR SYSTEM_TIME \\(${NAME}, ?(${NAME})\\)`, "m").exec(createTable)?.[1];
  if (declared !== undefined) return namesIn(declared)[0] ?? null;
  return /^\).* WITH SYSTEM VERSIONING/m.test(createTable) ? "row_end" : null;
}

/** It reads the tables' statements, because MariaDB hides REFERENTIAL_CONSTRAINTS from a user who may only read. */
export async function loadCascades(connection: MysqlConnection, filter: TableFilter): Promise<Cascade[]> {
  const children = await connection.query<[string, string]>(
    "SELECT DISTINCT TABLE_SCHEMA, TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL",
  );
  const load = async ({ schema, name }: TableName): Promise<string> => {
    const [row] = await connection.query(`SHOW CREATE TABLE ${quoteTable(schema, name)}`).catch((error) => {
      if (UNREADABLE_TABLE.includes(errorNumber(error) ?? 0)) return [];
      throw error;
    });
    return String(row?.[1]);
  };
  const [cascades, loaded] = [[] as Cascade[], new Map<string, Promise<string>>()];
  const statementOf = (table: TableName): Promise<string> => loaded.getOrInsertComputed(idOf(table), () => load(table));
  for (const table of children.map(([schema, name]) => ({ schema: String(schema), name: String(name) }))) {
    if (!filter.captures(table)) continue;
    // The loop also visits the parents that it adds.
    const above = new Map([[idOf(table), table]]);
    for (const each of above.values()) {
      for (const key of cascadingKeysIn(await statementOf(each), each.schema)) {
        const periodEnd = key.followsDeletes ? periodEndIn(await statementOf(key.parent)) : null;
        cascades.push({ ...key, table, followedColumns: key.followedColumns.concat(periodEnd ?? []) });
        above.set(idOf(key.parent), key.parent);
      }
    }
  }
  return cascades;
}

/** Starts the readings that changes of parent tables call for. No I/O. */
export class Cascades {
  #byParent: Map<string, Cascade[]> | null = null;
  readonly #readings: PacedReadings;
  /** The end of the binlog when the catalog had been read. Null if the server logs the cascades itself. */
  #readAt: Place | null = null;
  /** The tables that have got a cascading key since then. */
  readonly #unread = new Set<string>();

  constructor(states: TableStates) {
    this.#readings = new PacedReadings(states);
  }

  /** Takes all that the catalog shows. The stream may already have passed a change through a new key. */
  set(cascades: readonly Cascade[], readAt: Place | null = null): void {
    this.#readAt = readAt;
    this.#unread.clear();
    const isNew = (cascade: Cascade): boolean =>
      !this.below(cascade.parent).some((each) => Bun.deepEquals(each, cascade));
    if (this.#byParent !== null) this.#outdate(cascades.filter(isNew));
    this.#byParent = Map.groupBy(cascades, ({ parent }) => foldedId(parent));
  }

  get isEmpty(): boolean {
    return !this.#byParent?.size;
  }

  below(parent: TableName): readonly Cascade[] {
    return this.#byParent?.get(foldedId(parent)) ?? [];
  }

  deleted(cascades: readonly Cascade[]): void {
    this.#outdate(cascades.filter(({ followsDeletes }) => followsDeletes));
  }

  updated(cascades: readonly Cascade[], changed: readonly string[]): void {
    this.#outdate(cascades.filter(({ followedColumns }) => followedColumns.some((name) => changed.includes(name))));
  }

  /**
   * Takes each schema statement of the stream, which ends at `place`. The catalog shows the keys of its own time. So the
   * stream may have passed changes through a key that it did not know: one that was dropped before the catalog was
   * read, or added after that, or whose parent had another name.
   */
  migrated({ changes, foreignKeys }: SchemaStatement, place: Place, captures: (table: TableName) => boolean): void {
    if (this.#readAt === null) return;
    const isBehind = comparePlaces(place, this.#readAt) <= 0;
    for (const change of changes) {
      if (change.kind === "rename" && isBehind) this.#outdate(this.below(change.to));
      if (change.kind !== "alter" && change.kind !== "create") continue;
      const { table } = change;
      if (foreignKeys?.drops && (isBehind || this.#unread.has(foldedId(table)))) {
        this.#outdate(this.below(table));
        if (captures(table)) this.#readings.outdate(table, CHANGE);
      }
      if (foreignKeys?.adds && !isBehind) this.#unread.add(foldedId(table));
    }
  }

  /** Call it after each batch. */
  follow(nowMs: number): void {
    this.#readings.follow(nowMs);
  }

  #outdate(cascades: readonly Cascade[]): void {
    for (const { table } of cascades) this.#readings.outdate(table, CHANGE);
  }
}
