/**
 * Decides which rule applies to a column. A mask, a truncation or an exclusion belongs to the column, but the settings
 * can only name it. So the source stores the former names that a rule has matched, and tests the rules against those
 * too. No I/O: each database's source reports the migrations.
 *
 * Say `column.mask.with.4.chars=shop.users.card`, and `card` becomes `pan`, and then `users` becomes `people`. Two links
 * are stored: `pan` of `users` was `card`, and `people` was `users`. The names of `shop.people.pan` are all combinations
 * of the two tables and the two columns, and the rule matches one of them.
 *
 * A link does not depend on the stream's position, so it is as right for an old change as for a snapshot of the present
 * table. It has an effect only while a rule matches the former name.
 */
import * as v from "valibot";
import type { RawConfig } from "../../api/settings.ts";
import { type ColumnRule, columnRules, hidesValues, type RuledColumn } from "./column-rules.ts";
import { anyPattern, type NameTest } from "./patterns.ts";
import type { RecordConfig } from "./record-settings.ts";
import { idOf, qualifiedName, type TableName } from "./table-filter.ts";

const matchedTableSchema = v.object({
  schema: v.string(),
  name: v.string(),
  columns: v.array(v.string()),
  /** In PostgreSQL: the table's oid, the number of each column, and whether it has partitions. */
  oid: v.optional(v.number()),
  numbers: v.optional(v.array(v.number())),
  isPartitioned: v.optional(v.boolean()),
});

const linksSchema = v.array(v.tuple([v.string(), v.string(), v.string()]));

export const hiddenStateSchema = v.object({
  /** The tables in which a rule hides a column, as they were last seen. */
  matched: v.array(matchedTableSchema),
  /** A table, and the tables whose rules it has: its former names, or those of its partition tree. */
  tables: v.array(v.tuple([v.string(), v.array(v.string())])),
  /** A table, one of its columns, and a former name of that column. */
  columns: linksSchema,
  /** The same, where `column.include.list` has lacked the former name. */
  unlisted: v.optional(linksSchema, []),
  /** A table, the columns that have been in its key, and the others that the column lists have left out. */
  keys: v.optional(v.array(v.tuple([v.string(), v.array(v.string()), v.array(v.string())])), []),
});

export type MatchedTable = v.InferOutput<typeof matchedTableSchema>;
export type HiddenState = v.InferOutput<typeof hiddenStateSchema>;

/** The names that pt-online-schema-change and gh-ost give to the new copy of a table, and to the old table. */
const MIGRATION_COPY = /^_+(.+)_(new|gho|old|del)$/;

/** Links are stored in lower case. The rules ignore case, and MySQL's statements may spell a name in any. */
const keyOf = (table: TableName): string => qualifiedName(table).toLowerCase();

/** By table: each column with a former name. */
type ColumnLinks = Map<string, (readonly [column: string, former: string])[]>;
type StoredLinks = v.InferOutput<typeof linksSchema>;

const storedLinks = (links: ColumnLinks): StoredLinks =>
  [...links].flatMap(([table, own]) => own.map(([column, former]): StoredLinks[number] => [table, column, former]));

function restoredLinks(stored: StoredLinks): ColumnLinks {
  const links: ColumnLinks = new Map();
  for (const [table, column, former] of stored) links.getOrInsert(table, []).push([column, former]);
  return links;
}

/** The column's name, and all that it has had in these tables. The loop also visits the names that it adds. */
function columnNames(links: ColumnLinks, tables: readonly string[], column: string): string[] {
  const own = tables.flatMap((table) => links.get(table.toLowerCase()) ?? []);
  const names = new Set([column]);
  for (const name of names) for (const [later, former] of own) if (later === name.toLowerCase()) names.add(former);
  return [...names];
}

type ColumnLists = Pick<RecordConfig, "column.include.list" | "column.exclude.list">;

interface ListTests {
  readonly includes: NameTest | null;
  readonly excludes: NameTest;
}

function listTests(lists: ColumnLists): ListTests {
  const { "column.include.list": included, "column.exclude.list": excluded } = lists;
  return {
    includes: included ? anyPattern("column.include.list", included) : null,
    excludes: anyPattern("column.exclude.list", excluded),
  };
}

export class HiddenColumns {
  /** Called after each change of `state`. */
  onChange: () => void = () => {};
  /** False if no setting hides a value, so that there is nothing to follow. */
  readonly hasRules: boolean;
  readonly #rules: readonly ColumnRule[];
  readonly #lists: ListTests;
  readonly #warn: (message: string) => void;
  #matched = new Map<string, MatchedTable>();
  #formerTables = new Map<string, string[]>();
  #formerColumns: ColumnLinks = new Map();
  #unlistedColumns: ColumnLinks = new Map();
  #keys = new Map<string, { readonly key: string[]; readonly leftOut: string[] }>();

  /** @throws ConfigError */
  constructor(config: RecordConfig, raw: RawConfig, warn: (message: string) => void) {
    this.#rules = columnRules(config, raw);
    this.#lists = listTests(config);
    this.#warn = warn;
    this.hasRules =
      this.#rules.some(({ setting }) => hidesValues(setting)) ||
      Boolean(config["column.include.list"] || config["column.exclude.list"]);
  }

  /** For the offset. Undefined if there is nothing to store. */
  get state(): HiddenState | undefined {
    const [columns, unlisted] = [storedLinks(this.#formerColumns), storedLinks(this.#unlistedColumns)];
    const keys = [...this.#keys].map(([table, { key, leftOut }]): HiddenState["keys"][number] => [table, key, leftOut]);
    const state = { matched: this.matched, tables: [...this.#formerTables], columns, unlisted, keys };
    return Object.values(state).every(({ length }) => length === 0) ? undefined : state;
  }

  restore(state: HiddenState | undefined): void {
    const { matched = [], tables = [], columns = [], unlisted = [], keys = [] } = state ?? {};
    this.#matched = new Map(matched.map((table) => [idOf(table), table]));
    this.#formerTables = new Map(tables.map(([table, formers]) => [table, [...formers]]));
    this.#formerColumns = restoredLinks(columns);
    this.#unlistedColumns = restoredLinks(unlisted);
    this.#keys = new Map(keys.map(([table, key, leftOut]) => [table, { key, leftOut }]));
  }

  get matched(): MatchedTable[] {
    return [...this.#matched.values()];
  }

  lastSeen(table: TableName): MatchedTable | undefined {
    return this.#matched.get(idOf(table));
  }

  /** Whether the column lists, or the given ones in their place, let the column into the records' values. */
  includes(table: TableName, column: string, lists?: ColumnLists): boolean {
    const { includes, excludes } = lists === undefined ? this.#lists : listTests(lists);
    if (includes === null) return !this.#namesOf(table, column).some(excludes);
    // An include list names what may be sent, so it gives nothing to a partition or to a renamed table.
    const own = qualifiedName(table);
    return columnNames(this.#unlistedColumns, [own], column).every((name) => includes(`${own}.${name}`));
  }

  /** The first rule that matches the column. */
  ruleOf(table: TableName, column: RuledColumn): ColumnRule | undefined {
    const names = this.#namesOf(table, column.name);
    return this.#rules.find(({ setting, part, test }) =>
      hidesValues(setting) ? names.some(test) : test(`${qualifiedName(table)}.${column[part]}`),
    );
  }

  hides(table: TableName, column: string): boolean {
    return this.#hidingSetting(table, column) !== undefined || !this.includes(table, column);
  }

  /** `column` has, or may have, the values that the table had under the name `former`. */
  columnRenamed(table: TableName, former: string, column: string): void {
    const { includes } = this.#lists;
    if (includes !== null && !this.includes(table, former) && this.includes(table, column)) {
      const name = qualifiedName(table);
      this.#warn(
        `Column ${name}.${column} is left out, because it was ${name}.${former}, which column.include.list lacks. ` +
          "To capture it, add that name too",
      );
      this.#linkColumn(this.#unlistedColumns, table, former, column);
    }
    this.sameColumn(table, former, column);
  }

  /** As `columnRenamed`, where `other` may also be the later name. An include list therefore does not apply. */
  sameColumn(table: TableName, other: string, column: string): void {
    const setting = other === column ? undefined : this.#hidingSetting(table, other);
    if (setting === undefined || setting === this.#hidingSetting(table, column)) return;
    this.#linkColumn(this.#formerColumns, table, other, column);
    this.#warnOfLink(setting, `${qualifiedName(table)}.${other}`, `${qualifiedName(table)}.${column}`);
  }

  /** `table` has, or may have, rows of `other`. `columns` are null if they are not known. */
  sharesRows(table: TableName, other: TableName, columns: readonly string[] | null): boolean {
    const [name, otherName] = [keyOf(table), qualifiedName(other)];
    if (!this.hasRules || this.#tableNames(table).includes(otherName)) return false;
    const gains = (column: string): boolean => {
      const setting = this.#hidingSetting(other, column);
      return setting !== undefined && setting !== this.#hidingSetting(table, column);
    };
    if (columns !== null && !columns.some(gains)) return false;
    this.#formerTables.getOrInsert(name, []).push(otherName);
    this.onChange();
    return true;
  }

  tableRenamed(former: TableName, table: TableName, columns: readonly string[] | null): void {
    if (this.sharesRows(table, former, columns) && columns !== null)
      this.#warnOfLink("Each mask and exclusion", qualifiedName(former), qualifiedName(table));
    for (const [column, formerColumn] of this.#unlistedColumns.get(keyOf(former)) ?? [])
      this.columnRenamed(table, formerColumn, column);
  }

  /** Stores the table's columns if a rule hides one. Call it once the links to its earlier form are stored. */
  see(table: MatchedTable): void {
    if (!this.hasRules) return;
    // An include list leaves out all columns of the tables that it does not name, and those have nothing to follow.
    const isMatched =
      table.columns.some((column) => this.hides(table, column)) &&
      (this.#lists.includes === null || table.columns.some((column) => this.includes(table, column)));
    if (!isMatched) this.forget(table);
    else if (!Bun.deepEquals(this.lastSeen(table), table)) {
      this.#matched.set(idOf(table), table);
      this.onChange();
    }
  }

  /** Keys keep all their columns. This returns one that the column lists leave out, and that is new in the key. */
  exposedByKey(table: MatchedTable, key: readonly string[]): string | undefined {
    const tables = this.#tableNames(table);
    const before = tables.map((each) => this.#keys.get(each.toLowerCase())).find(Boolean);
    if (before === undefined) return undefined;
    // A rename stores no link if the lists leave out both names.
    const mayBeRenamed = before.key.some((column) => !table.columns.includes(column) && !this.includes(table, column));
    return key.find((column) => {
      if (this.includes(table, column)) return false;
      const names = columnNames(this.#formerColumns, tables, column);
      if (before.leftOut.includes(column)) return true;
      if (names.some((name) => before.key.includes(name))) return false;
      return !mayBeRenamed || names.some((name) => before.leftOut.includes(name));
    });
  }

  /** Stores a key for `exposedByKey`, if the column lists leave out some of the table's columns. */
  seeKey(table: MatchedTable, key: readonly string[]): void {
    if (!this.hasRules) return;
    const before = this.#keys.get(keyOf(table));
    const excluded = table.columns.filter((column) => !this.includes(table, column));
    if (before === undefined && (excluded.length === 0 || excluded.length === table.columns.length)) return;
    const keyed = new Set([...(before?.key ?? []).filter((column) => table.columns.includes(column)), ...key]);
    const seen = { key: [...keyed], leftOut: excluded.filter((column) => !keyed.has(column)) };
    if (Bun.deepEquals(before, seen)) return;
    this.#keys.set(keyOf(table), seen);
    this.onChange();
  }

  /** As `seeKey`, for a table that has had no records under the rules yet. */
  seeFirstKey(table: MatchedTable, key: readonly string[]): void {
    if (!this.#tableNames(table).some((each) => this.#keys.has(each.toLowerCase()))) this.seeKey(table, key);
  }

  /** No table has this name now. Its links stay, because a table that takes the name may have its rows. */
  forget(table: TableName): void {
    if (this.#matched.delete(idOf(table))) this.onChange();
  }

  /** The stream has passed the drop of a partition. Without this, the links of old partitions would fill the offset. */
  unlink(table: TableName): void {
    const name = keyOf(table);
    if (this.#formerTables.values().some((formers) => formers.includes(qualifiedName(table)))) return;
    const deleted = [this.#formerTables, this.#formerColumns, this.#keys].map((links) => links.delete(name));
    if (deleted.includes(true)) this.onChange();
  }

  /**
   * For a table that may have had migrations that the source cannot read, as after a lost position. A new column in
   * the place of a hidden one may be that one. If the hidden one is gone and others have moved, any new column may be.
   * Columns keep their order, so a name that has moved behind a later column is of a new one, and the hidden one is
   * in its former place or before it.
   */
  #seeAfterUnknownChanges(table: MatchedTable): void {
    const before = this.lastSeen(table)?.columns ?? [];
    const added = table.columns.filter((column) => !before.includes(column));
    const isOnlyRenamed =
      before.length === table.columns.length &&
      table.columns.every((column, at) => column === before[at] || added.includes(column));
    for (const [at, former] of added.length === 0 ? [] : before.entries()) {
      const isGone = !isOnlyRenamed && !table.columns.includes(former);
      const preceding = table.columns.slice(0, Math.max(0, table.columns.indexOf(former)));
      const hasMoved = this.hides(table, former) && preceding.some((column) => before.indexOf(column) > at);
      const places = table.columns.slice(hasMoved ? 0 : at, at + 1);
      for (const column of added) if (isGone || places.includes(column)) this.sameColumn(table, former, column);
    }
    this.see(table);
  }

  /** As `#seeAfterUnknownChanges`, for all tables. One that is gone may be any new one with nearly the same columns. */
  seeAllAfterUnknownChanges(
    tables: readonly MatchedTable[],
    existed: (table: TableName) => boolean = () => false,
  ): void {
    const present = new Set(tables.map(idOf));
    for (const gone of this.matched.filter((each) => !present.has(idOf(each)))) {
      for (const table of tables.filter((each) => !this.lastSeen(each) && !existed(each))) {
        const lacking = gone.columns.filter((column) => !table.columns.includes(column));
        const hasOtherNames =
          table.columns.length === gone.columns.length && lacking.every((column) => this.hides(gone, column));
        if (!hasOtherNames && 2 * lacking.length >= gone.columns.length) continue;
        this.tableRenamed(gone, table, gone.columns);
        this.see({ ...table, columns: gone.columns });
      }
      this.forget(gone);
    }
    for (const table of tables) this.#seeAfterUnknownChanges(table);
  }

  /** The exclude list, or else the mask or truncation, that applies to the column. */
  #hidingSetting(table: TableName, column: string): string | undefined {
    const names = this.#namesOf(table, column);
    if (names.some(this.#lists.excludes)) return "column.exclude.list";
    return this.#rules.find(({ setting, test }) => hidesValues(setting) && names.some(test))?.setting;
  }

  #linkColumn(links: ColumnLinks, table: TableName, former: string, column: string): void {
    links.getOrInsert(keyOf(table), []).push([column.toLowerCase(), former]);
    this.onChange();
  }

  #warnOfLink(setting: string, former: string, name: string): void {
    this.#warn(
      `${setting} of ${former} now also applies to ${name}. Only the connector's offset stores that, ` +
        "so add the new name to the setting before you reset the offsets",
    );
  }

  #namesOf(table: TableName, column: string): string[] {
    const tables = this.#tableNames(table);
    return columnNames(this.#formerColumns, tables, column).flatMap((name) => tables.map((each) => `${each}.${name}`));
  }

  /** The loop also visits the names that it adds. */
  #tableNames(table: TableName): string[] {
    const original = MIGRATION_COPY.exec(table.name)?.[1];
    const names = new Set([qualifiedName(table), ...(original === undefined ? [] : [`${table.schema}.${original}`])]);
    for (const name of names) for (const former of this.#formerTables.get(name.toLowerCase()) ?? []) names.add(former);
    return [...names];
  }
}
