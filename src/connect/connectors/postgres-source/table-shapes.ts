/** What the catalog says about a table's columns, key and storage, and what a difference means for its rows. */
import type { TableName } from "../change-capture/table-filter.ts";
import { KEY_INDEX_SQL, type Query, type Table } from "./events/catalog.ts";

/**
 * `version` is the transaction that last changed the column's definition. `flags` has `g`enerated and `m`issing value.
 */
type ShapeColumn = readonly [number: number, name: string, type: string, version: string, flags: string];

export interface TableShape extends TableName {
  readonly oid: number;
  /** Changes when the table is rewritten. 0 for a partitioned table. */
  readonly file: number;
  /** The oid of its TOAST table, or 0. Release 0.6 did not store this and the next two. */
  readonly toast?: number;
  /** It was renamed, moved or given another owner after the transaction that created it. */
  readonly wasAltered?: boolean;
  /** Changes with the replica identity's index, and with the deferrable indexes. */
  readonly indexes?: string | null | undefined;
  /** The columns that the table has ever had. */
  readonly columnCount: number;
  readonly columns: readonly ShapeColumn[];
  readonly key: readonly string[];
  /** By the number of an enum column: a hash of each label, with its oid. */
  readonly labels: readonly (readonly [column: number, label: string])[];
  /** `isAttached`: it was a table of its own, which may have had rows. */
  readonly partitions: readonly (readonly [oid: number, file: number, isAttached: boolean])[];
}

/** The columns and the key of a table's records. */
export interface StreamShape {
  readonly oid: number;
  readonly columns: readonly (readonly [name: string, type: string])[];
  readonly key: readonly string[];
}

/** `extended`: the table has only gained columns that are null in all rows. Otherwise the change, in words. */
export type Difference = { readonly change: string } | "extended" | null;

/** The length of a varchar changes no record, and a shorter one rewrites the table. */
const VARCHAR_OIDS = [1043, 1015];
const typeText = (oid: number, modifier: number): string =>
  modifier < 0 || VARCHAR_OIDS.includes(oid) ? String(oid) : `${oid}(${modifier})`;

/** It calls no function that locks a table, so a long migration does not hold it up. */
const shapesSql = (condition: string): string => `
  SELECT c.oid, n.nspname, c.relname, c.relfilenode, c.relnatts,
    (SELECT json_agg(json_build_array(attnum, attname, atttypid::int8, atttypmod, xmin::text,
        concat(CASE WHEN attgenerated <> '' THEN 'g' END, CASE WHEN atthasmissing THEN 'm' END)) ORDER BY attnum)
      FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
    (SELECT json_agg(a.attname ORDER BY k.position)
      FROM (${KEY_INDEX_SQL}) i, unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, position), pg_catalog.pg_attribute a
      WHERE a.attrelid = c.oid AND a.attnum = k.attnum AND k.position <= i.indnkeyatts),
    (SELECT json_agg(json_build_array(a.attnum, left(md5(e.oid || e.enumlabel), 8)) ORDER BY a.attnum, e.oid)
      FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
        JOIN pg_catalog.pg_enum e ON e.enumtypid IN (t.oid, t.typelem, t.typbasetype)
      WHERE a.attrelid = c.oid AND a.attnum > 0),
    CASE WHEN c.relkind = 'p' THEN (
      WITH RECURSIVE below AS (
        SELECT inhrelid, xmin::text AS version FROM pg_catalog.pg_inherits WHERE inhparent = c.oid
        UNION ALL
        SELECT i.inhrelid, i.xmin::text FROM pg_catalog.pg_inherits i JOIN below ON i.inhparent = below.inhrelid)
      SELECT json_agg(json_build_array(p.oid::int8, p.relfilenode::int8, t.xmin::text <> version) ORDER BY p.oid)
      FROM below JOIN pg_catalog.pg_class p ON p.oid = inhrelid JOIN pg_catalog.pg_type t ON t.oid = p.reltype) END,
    c.reltoastrelid,
    (SELECT NOT t.xmin = a.xmin FROM pg_catalog.pg_type t, pg_catalog.pg_attribute a
      WHERE t.oid = c.reltype AND a.attrelid = c.oid AND a.attnum = -1),
    (SELECT sum(indexrelid::int8) FROM pg_catalog.pg_index
      WHERE indrelid = c.oid AND (indisreplident OR NOT indimmediate))
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  WHERE ${condition}`;

export async function loadShapes(query: Query, captures: (table: TableName) => boolean): Promise<TableShape[]> {
  const all = await query(`SELECT c.oid, n.nspname, c.relname
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relkind IN ('r', 'p') AND c.relpersistence <> 't' AND c.oid >= 16384`);
  const oids = all.filter(([, schema, name]) => captures({ schema: schema ?? "", name: name ?? "" }));
  return (
    await loadShapesOf(
      query,
      oids.map(([oid]) => Number(oid)),
    )
  ).filter(captures);
}

export async function loadShapesOf(query: Query, oids: readonly number[]): Promise<TableShape[]> {
  const rows = await query(shapesSql(`c.oid = ANY ('{${oids.map(Math.trunc).join()}}'::oid[])`));
  return rows.map(([oid, schema, name, file, count, columns, key, labels, partitions, toast, altered, indexes]) => ({
    oid: Number(oid),
    schema: schema ?? "",
    name: name ?? "",
    file: Number(file),
    toast: Number(toast),
    wasAltered: altered === "t",
    indexes,
    columnCount: Number(count),
    columns: (JSON.parse(columns ?? "[]") as [number, string, number, number, string, string][]).map(
      ([number, column, type, modifier, version, flags]) => [number, column, typeText(type, modifier), version, flags],
    ),
    key: JSON.parse(key ?? "[]"),
    labels: JSON.parse(labels ?? "[]"),
    partitions: JSON.parse(partitions ?? "[]"),
  }));
}

/** Generated columns are left out, because only some publications have them. */
export function streamShapeOf(table: Table): StreamShape {
  const columns = table.columns.filter(({ isGenerated }) => !isGenerated);
  return {
    oid: table.oid,
    columns: columns.map(({ name, typeOid, typeModifier }) => [name, typeText(typeOid, typeModifier)]),
    key: table.keyColumns,
  };
}

export function expectedStreamShape({ oid, columns, key }: TableShape): StreamShape {
  const plain = columns.filter(([, , , , flags]) => !flags.includes("g"));
  return { oid, columns: plain.map(([, name, type]) => [name, type]), key };
}

const column = (name: string): string => `column ${JSON.stringify(name)}`;
const REPLACED = { change: "it was replaced by another table" };

function keyDifference(before: readonly string[], after: readonly string[]): Difference {
  if (Bun.deepEquals(before.toSorted(), after.toSorted())) return null;
  return { change: `its key changed from (${before.join(", ")}) to (${after.join(", ")})` };
}

/** Whether new columns have values in the old rows is left to the catalog. */
export function streamDifference(before: StreamShape, after: StreamShape): Difference {
  if (before.oid !== after.oid) return REPLACED;
  for (const [at, [name, type]] of before.columns.entries()) {
    const [newName, newType] = after.columns[at] ?? [];
    if (newName !== name) return { change: `${column(name)} was dropped or renamed` };
    if (newType !== type) return { change: `${column(name)} has another type` };
  }
  return keyDifference(before.key, after.key) ?? (after.columns.length > before.columns.length ? "extended" : null);
}

export function catalogDifference(before: TableShape, after: TableShape): Difference {
  if (before.oid !== after.oid) return REPLACED;
  const isRewritten = before.file !== after.file;
  const present = new Map(after.columns.map((each) => [each[0], each]));
  for (const [number, name, type, version] of before.columns) {
    const [, newName, newType, newVersion] = present.get(number) ?? [];
    if (newName === undefined) return { change: `${column(name)} was dropped` };
    if (newName !== name) return { change: `${column(name)} was renamed to ${JSON.stringify(newName)}` };
    if (newType !== type) return { change: `${column(name)} has another type` };
    // ALTER TYPE ... USING can keep the type. VACUUM FULL and TRUNCATE also give a new file, but leave the columns
    // alone.
    if (isRewritten && newVersion !== version) return { change: `${column(name)} was rewritten` };
  }
  const labels = new Set(after.labels.map(String));
  const [relabelled] = before.labels.find((label) => !labels.has(String(label))) ?? [];
  if (relabelled !== undefined)
    return { change: `a label of ${column(present.get(relabelled)?.[1] ?? "")} was renamed` };
  const added = after.columns.filter(([number]) => number > before.columnCount);
  // A constant default stays in the catalog as the "missing value", and any other one rewrites the table. Only its
  // partitions would show either for a partitioned table.
  const [, filled] = added.find(([, , , , flags]) => flags !== "" || isRewritten || after.partitions.length > 0) ?? [];
  if (filled !== undefined) return { change: `${column(filled)} was added, and may have values in the existing rows` };
  if (added.length < after.columnCount - before.columnCount) return { change: "a column was added and dropped again" };
  return (
    keyDifference(before.key, after.key) ?? partitionDifference(before, after) ?? (added.length > 0 ? "extended" : null)
  );
}

function partitionDifference(before: TableShape, after: TableShape): Difference {
  const files = new Map(after.partitions.map(([oid, file]) => [oid, file]));
  if (before.partitions.some(([oid, file]) => files.get(oid) !== file))
    return { change: "a partition was detached, dropped, truncated or rewritten" };
  const known = new Set(before.partitions.map(([oid]) => oid));
  const isAttached = after.partitions.some(([oid, , wasTable]) => wasTable && !known.has(oid));
  return isAttached ? { change: "a table was attached as a partition" } : null;
}
