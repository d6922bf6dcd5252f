/**
 * Tells `HiddenColumns` which names are those of one column. In the catalog, a column keeps its table's oid and its own
 * number through any rename, and has the name of the same column in its partitioned table.
 */
import type { HiddenColumns, MatchedTable } from "../change-capture/hidden-columns.ts";
import { idOf, type TableName } from "../change-capture/table-filter.ts";
import { possibleNumbers } from "./column-numbers.ts";
import type { Query, Relation, Table } from "./events/catalog.ts";
import type { TableShape } from "./table-shapes.ts";

interface NumberedTable extends MatchedTable {
  readonly oid: number;
  readonly numbers: number[];
}

interface CatalogTable extends NumberedTable {
  /** The tables that it is a partition of, or inherits from. */
  readonly parents: readonly number[];
  /** The columns that it has ever had. */
  readonly columnCount: number;
}

/** It locks no table. */
const tablesSql = (condition: string): string => `
  SELECT c.oid, n.nspname, c.relname, c.relkind,
    (SELECT json_agg(json_build_array(attnum, attname) ORDER BY attnum)
      FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
    (SELECT json_agg(inhparent::int8) FROM pg_catalog.pg_inherits WHERE inhrelid = c.oid), c.relnatts
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind IN ('r', 'p') AND c.relpersistence <> 't' AND ${condition}`;

/** The table, those above it, and its partitions. */
const familyCondition = (oid: number): string => `c.oid = ANY (ARRAY(
  WITH RECURSIVE above (oid) AS (
      SELECT ${oid}::oid UNION SELECT inhparent FROM pg_catalog.pg_inherits JOIN above ON inhrelid = above.oid),
    below (oid) AS (
      SELECT oid FROM pg_catalog.pg_class WHERE oid = ${oid} AND relkind = 'p'
      UNION SELECT inhrelid FROM pg_catalog.pg_inherits JOIN below ON inhparent = below.oid)
  SELECT oid FROM above UNION SELECT oid FROM below))`;

async function loadTables(query: Query, condition: string): Promise<CatalogTable[]> {
  return (await query(tablesSql(condition))).map(([oid, schema, name, kind, json, parents, count]) => {
    const columns = JSON.parse(json ?? "[]") as [number, string][];
    return {
      oid: Number(oid),
      schema: schema ?? "",
      name: name ?? "",
      columns: columns.map(([, column]) => column),
      numbers: columns.map(([number]) => number),
      isPartitioned: kind === "p",
      columnCount: Number(count),
      parents: JSON.parse(parents ?? "[]"),
    };
  });
}

function numbered({ oid, schema, name, columns, file }: TableShape): NumberedTable {
  const [names, numbers] = [columns.map(([, column]) => column), columns.map(([number]) => number)];
  return { oid, schema, name, columns: names, numbers, isPartitioned: file === 0 };
}

const withoutParents = ({ parents: _, columnCount: __, ...table }: CatalogTable): NumberedTable => table;

export class ColumnLineage {
  readonly #query: Query;
  readonly #hidden: HiddenColumns;
  readonly #shapes: () => readonly TableShape[];
  readonly #captures: (table: TableName) => boolean;
  /** By oid, as of the last `followAll`: whether a table that has been a partition since the task started exists. */
  readonly #partitions = new Map<number, boolean>();

  /** `shapes` returns the captured tables as of the stream's position, or none if they are not known. */
  constructor(
    query: Query,
    hidden: HiddenColumns,
    shapes: () => readonly TableShape[] = () => [],
    captures: (table: TableName) => boolean = () => true,
  ) {
    this.#captures = captures;
    this.#query = query;
    this.#hidden = hidden;
    this.#shapes = shapes;
  }

  /**
   * Call it before the first record. After a lost position, the server may be one that was restored from a dump, in
   * which the stored oids and numbers are those of other tables and columns. So both they and the names count.
   */
  async start(isPositionLost: boolean): Promise<void> {
    const hidden = this.#hidden;
    if (!hidden.hasRules) return;
    // An offset of 1.0.0-rc.3 or earlier has only the shapes. So has one from before the rule was added.
    const [shapes, seen] = [this.#shapes(), new Set(hidden.matched.map(({ oid }) => oid))];
    const byOid = new Map(shapes.map((shape) => [shape.oid, shape]));
    for (const shape of shapes) {
      for (const partition of shape.partitions.flatMap(([oid]) => byOid.get(oid) ?? []))
        hidden.sharesRows(partition, shape, numbered(shape).columns);
    }
    for (const shape of shapes) if (!seen.has(shape.oid) && !hidden.lastSeen(shape)) hidden.see(numbered(shape));
    if (isPositionLost) {
      const [tables, names] = [await loadTables(this.#query, "c.oid >= 16384"), new Set(shapes.map(idOf))];
      const stored = hidden.matched;
      hidden.seeAllAfterUnknownChanges(tables.map(withoutParents), (table) => names.has(idOf(table)));
      this.#followLookalikes(tables, stored);
      this.#follow(tables, stored);
    }
    await this.followAll();
  }

  /**
   * After a restore, no oid shows that `orders` has become `orders_2026` and that another table has taken its name. So
   * a captured table that has exactly the columns of a table with rules, and had others before, gets those rules.
   */
  #followLookalikes(tables: readonly CatalogTable[], stored: readonly MatchedTable[]): void {
    const earlier = new Map(this.#shapes().map((shape) => [idOf(shape), numbered(shape).columns]));
    // Without shapes, no table is known to have changed.
    if (earlier.size === 0) return;
    const oids = new Map(tables.map((table) => [idOf(table), table.oid]));
    const replaced = stored.filter((table) => oids.get(idOf(table)) !== table.oid);
    for (const table of tables) {
      if (!this.#captures(table) || Bun.deepEquals(earlier.get(idOf(table)), table.columns)) continue;
      for (const before of replaced)
        if (Bun.deepEquals(before.columns, table.columns)) this.#hidden.tableRenamed(before, table, before.columns);
    }
  }

  /** Also reads the tables that are not captured, because a rename or an attachment can make them so. */
  async followAll(): Promise<void> {
    if (!this.#hidden.hasRules) return;
    for (const shape of this.#shapes()) this.#hidden.seeFirstKey(numbered(shape), shape.key);
    const tables = await loadTables(this.#query, "c.oid >= 16384");
    this.#follow(tables);
    const existing = new Set(tables.map(({ oid }) => oid));
    for (const { oid, parents } of tables) if (parents.length > 0) this.#partitions.set(oid, true);
    for (const oid of this.#partitions.keys()) this.#partitions.set(oid, existing.has(oid));
    const present = new Set([...existing, ...this.#shapes().map(({ oid }) => oid)]);
    for (const table of this.#hidden.matched) if (!present.has(table.oid ?? 0)) this.#hidden.forget(table);
  }

  /** Call it once, when the stream has passed the last change under a table's name. */
  takeDroppedPartition(oid: number): boolean {
    return this.#partitions.get(oid) === false && this.#partitions.delete(oid);
  }

  /** Call it for a table that was loaded from the catalog, before its records are built. */
  async loaded(table: Table): Promise<void> {
    const hidden = this.#hidden;
    if (!hidden.hasRules) return;
    const present = await this.#followFamily(table);
    // A migration may have come between the two queries.
    if (present === undefined) return;
    hidden.sharesRows(table, present, present.columns);
    for (const { name, number = 0 } of table.columns)
      hidden.sameColumn(table, present.columns[present.numbers.indexOf(number)] ?? name, name);
  }

  /**
   * Call it for a Relation message, before its records are built. Returns the columns that may or may not be a hidden
   * one, which the records must leave out. That takes a dropped column, so a snapshot of the table follows.
   */
  async streamed(relation: Relation, partitions: readonly number[], unpublished: readonly string[]): Promise<string[]> {
    const hidden = this.#hidden;
    if (!hidden.hasRules) return [];
    const shape = this.#shapes().find(({ oid }) => oid === relation.oid);
    const seen = hidden.matched.find(({ oid }) => oid === relation.oid);
    const earlier = shape === undefined ? seen : numbered(shape);
    const present = await this.#followFamily(relation);
    const names = relation.columns.map(({ name }) => name);
    for (const other of [earlier, seen, present]) if (other) hidden.sharesRows(relation, other, other.columns);
    // The change may be of a partition that has since been detached.
    for (const other of hidden.matched)
      if (partitions.includes(other.oid ?? 0)) hidden.sharesRows(relation, other, names);
    if (shape === undefined) this.#adoptIfLikePartition({ ...relation, columns: names });

    const uncertain: string[] = [];
    const candidates = possibleNumbers(names, {
      earlier: namesByNumber(earlier),
      present: namesByNumber(present),
      columnCount: shape?.columnCount ?? 0,
      presentCount: present?.columnCount ?? null,
      unpublished,
    });
    for (const [at, { name, isIdentity }] of relation.columns.entries()) {
      const numbers = candidates[at] ?? [];
      const namesIn = (table: MatchedTable | undefined): string[] =>
        numbers.flatMap((number) => namesByNumber(table).get(number) ?? []);
      if (numbers.length > 1) {
        const isKey = isIdentity && relation.replicaIdentity !== "f";
        const mayBeHidden = [...namesIn(earlier), ...namesIn(present)].some((each) => hidden.hides(relation, each));
        if (mayBeHidden && !isKey && !hidden.hides(relation, name)) uncertain.push(name);
        // The catalog will never show a rename in a table that is gone, but a copy of it may have the new name.
        const isLastTrace = present === undefined && !earlier?.columns.includes(name);
        for (const former of isLastTrace ? namesIn(earlier) : [])
          if (!names.includes(former)) hidden.sameColumn(relation, former, name);
        // A new column may have been under a rule only by this name. The rule is kept for each column that it may be.
        if (mayBeHidden || earlier?.columns.includes(name) || present?.columns.includes(name)) continue;
        for (const [number, later] of namesByNumber(present))
          if (numbers.includes(number) && !earlier?.numbers?.includes(number)) hidden.sameColumn(relation, name, later);
        continue;
      }
      for (const former of namesIn(shape && earlier)) hidden.columnRenamed(relation, former, name);
      for (const other of [...namesIn(seen), ...namesIn(present)]) hidden.sameColumn(relation, other, name);
      for (const later of namesIn(present)) hidden.columnRenamed(relation, name, later);
    }
    // The column may have come under a rule only by its name in this message.
    if (present !== undefined) {
      hidden.sharesRows(present, relation, names);
      hidden.see(withoutParents(present));
    }
    return uncertain;
  }

  /** Returns the table as it is now. The records of a partitioned table have the rows of all its partitions. */
  async #followFamily({ oid }: Relation): Promise<CatalogTable | undefined> {
    const family = await loadTables(this.#query, familyCondition(Math.trunc(oid)));
    this.#follow(family);
    const table = family.find((each) => each.oid === oid);
    if (!table?.isPartitioned) return table;
    for (const member of family) if (member.parents.length > 0) this.#hidden.sharesRows(table, member, member.columns);
    this.#hidden.see(withoutParents(table));
    return table;
  }

  #follow(tables: readonly CatalogTable[], stored = this.#hidden.matched): void {
    const hidden = this.#hidden;
    const seen = new Map(stored.map((table) => [table.oid, table]));
    for (const table of tables) {
      const before = seen.get(table.oid);
      if (before === undefined) {
        this.#followReplacement(table);
        continue;
      }
      if (idOf(before) !== idOf(table)) {
        hidden.tableRenamed(before, table, before.columns);
        if (hidden.lastSeen(before)?.oid === table.oid) hidden.forget(before);
      }
      const formerNames = namesByNumber(before);
      for (const [number, column] of namesByNumber(table))
        hidden.columnRenamed(table, formerNames.get(number) ?? column, column);
    }
    const byOid = new Map(tables.map((table) => [table.oid, table]));
    for (const table of tables) {
      // The loop also visits the parents that it adds.
      const above = new Set(table.parents);
      for (const oid of above) {
        const parent = byOid.get(oid);
        if (parent === undefined) continue;
        hidden.sharesRows(table, parent, parent.columns);
        for (const each of parent.parents) above.add(each);
      }
    }
    for (const table of tables) hidden.see(withoutParents(table));
  }

  /**
   * A copy may have taken the table's name, with a rename of a column that the source has not seen. Columns keep their
   * order, and added ones come last. So if (id, a, card, note) is now (id, x, y, z, note), `card` is `x` or `y`.
   */
  #followReplacement(table: CatalogTable): void {
    const hidden = this.#hidden;
    const before = hidden.lastSeen(table)?.columns ?? [];
    const isNew = (column: string): boolean => !before.includes(column);
    // The table was created again with the name that the rule has.
    if (before.length === 0 || table.columns.some((column) => isNew(column) && hidden.hides(table, column))) return;
    let [start, goneCount] = [0, 0];
    for (const former of before) {
      if (table.columns.includes(former)) [start, goneCount] = [table.columns.indexOf(former) + 1, 0];
      else {
        const candidates = table.columns.slice(start, start + ++goneCount);
        for (const column of candidates.filter(isNew)) hidden.sameColumn(table, former, column);
      }
    }
  }

  /**
   * A partition can be created, written, and detached or dropped before the source reads the catalog again. Nothing
   * then shows what it was. So a new table with exactly the columns of a partitioned table gets that table's rules.
   */
  #adoptIfLikePartition(table: TableName & { readonly columns: readonly string[] }): void {
    const hidden = this.#hidden;
    const shapes = this.#shapes();
    // Without shapes, no table is known to be new.
    if (shapes.length === 0) return;
    const parents = [...hidden.matched, ...shapes.map(numbered)].filter(({ isPartitioned }) => isPartitioned);
    for (const parent of parents) {
      const isAlike =
        parent.columns.length >= table.columns.length &&
        table.columns.every((column) => parent.columns.includes(column)) &&
        parent.columns.every((column) => table.columns.includes(column) || !hidden.hides(parent, column));
      if (isAlike) hidden.sharesRows(table, parent, parent.columns);
    }
  }
}

function namesByNumber(table: MatchedTable | undefined): Map<number, string> {
  return new Map(table?.columns.map((name, at) => [table.numbers?.[at] ?? 0, name]));
}
