/** What the events need to know about tables and types, and the queries that load it. */
import { quoteLiteral } from "../../postgres/identifiers.ts";

/** Runs a statement, and returns its rows as arrays of PostgreSQL's text values. */
export type Query = (sql: string) => Promise<readonly (readonly (string | null)[])[]>;

export interface PgType {
  readonly oid: number;
  readonly name: string;
  /** The type that a domain is based on, with the domain's modifier. */
  readonly base: { readonly oid: number; readonly modifier: number } | null;
  /** The type of an array's elements. */
  readonly elementOid: number | null;
  /** What separates values of this type in an array. */
  readonly delimiter: string;
  readonly enumLabels: readonly string[] | null;
}

export type TypeCatalog = ReadonlyMap<number, PgType>;

/** Follows domains to the type that they are based on. Null for a type that no longer exists. */
export function resolveType(types: TypeCatalog, oid: number, modifier: number): [PgType, modifier: number] | null {
  const type = types.get(oid);
  if (type === undefined) return null;
  if (type.base === null) return [type, modifier];
  return resolveType(types, type.base.oid, modifier < 0 ? type.base.modifier : modifier);
}

/** A column as pgoutput's Relation message describes it. */
export interface RelationColumn {
  readonly name: string;
  readonly typeOid: number;
  readonly typeModifier: number;
  /** The column is part of the replica identity. */
  readonly isIdentity: boolean;
}

export interface Relation {
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  /** `d`efault, `n`othing, `f`ull or `i`ndex. */
  readonly replicaIdentity: string;
  /** In the order of the values in a row. */
  readonly columns: readonly RelationColumn[];
}

export interface Column extends RelationColumn {
  readonly isNullable: boolean;
  readonly isGenerated: boolean;
  /** It is generated, and not stored. */
  readonly isVirtual?: boolean;
  readonly defaultExpression: string | null;
  /** The column is that of a Relation message, and not of a snapshot. */
  readonly isStreamed?: boolean;
  /** Its `attnum`, if it is from the catalog. */
  readonly number?: number;
  /** See `ColumnDescription`. */
  readonly isWithheld?: boolean;
  readonly isUnloggedInPartition?: boolean;
}

export interface Table extends Relation {
  readonly columns: readonly Column[];
  /** The columns of the primary key or, without one, of the replica identity or the first unique index. */
  readonly keyColumns: readonly string[];
  readonly isKeyDeferrable?: boolean;
  /** The condition of the publication's row filter. */
  readonly rowFilter?: string | null;
  /** The publication names neither the table nor one above it. It may still have the table's schema. */
  readonly lacksEntry?: boolean;
  /** The columns that the table has now, but that the publication does not send. */
  readonly unpublished?: readonly string[];
}

const typesSql = (oids: readonly number[]): string => `
  WITH RECURSIVE used (oid) AS (
    SELECT unnest('{${oids.map(Math.trunc).join()}}'::oid[])
    UNION
    SELECT (SELECT coalesce(nullif(typbasetype, 0), typelem) FROM pg_catalog.pg_type t WHERE t.oid = used.oid)
    FROM used)
  SELECT t.oid, t.typname, t.typbasetype, t.typtypmod, CASE WHEN t.typlen = -1 THEN t.typelem ELSE 0 END, t.typdelim,
    CASE WHEN t.typtype = 'e' THEN (
      SELECT coalesce(json_agg(e.enumlabel ORDER BY e.enumsortorder), '[]')
      FROM pg_catalog.pg_enum e WHERE e.enumtypid = t.oid) END
  FROM pg_catalog.pg_type t WHERE t.oid = ANY (ARRAY(SELECT oid FROM used))`;

/** The types of a table's columns, and those that they are made of. Enum labels can be added at any time. */
export async function loadTypes(query: Query, table: Relation): Promise<TypeCatalog> {
  const types = new Map<number, PgType>();
  const rows = await query(typesSql(table.columns.map(({ typeOid }) => typeOid)));
  for (const [oid, name, baseOid, modifier, elementOid, delimiter, labels] of rows) {
    types.set(Number(oid), {
      oid: Number(oid),
      name: name ?? "",
      base: baseOid === "0" ? null : { oid: Number(baseOid), modifier: Number(modifier) },
      elementOid: elementOid === "0" || baseOid !== "0" ? null : Number(elementOid),
      delimiter: delimiter ?? ",",
      enumLabels: labels ? (JSON.parse(labels) as string[]) : null,
    });
  }
  return types;
}

/**
 * A commit is in the log, and so in the stream, before other sessions see what it did: for as long as
 * it waits for a synchronous standby. If the connector is that standby, neither may wait for the other.
 */
export async function commitStateOf(
  query: Query,
  txIds: readonly number[],
): Promise<"visible" | "pending" | "awaitsUs"> {
  const [row] = await query(`
    SELECT EXISTS (
      SELECT FROM pg_catalog.pg_stat_replication
      WHERE application_name = current_setting('application_name') AND sync_state IN ('sync', 'quorum'))
    FROM pg_catalog.pg_locks
    WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock'
      AND transactionid = ANY ('{${txIds.map(Math.trunc)}}')`);
  if (row === undefined) return "visible";
  return row[0] === "t" ? "awaitsUs" : "pending";
}

/** Whether the table still has the columns of a Relation message, with their types. */
export async function hasColumnsOf(query: Query, { oid, columns }: Relation): Promise<boolean> {
  const present = new Map((await loadTable(query, oid))?.columns.map((column) => [column.name, column]));
  return columns.every(({ name, typeOid }) => present.get(name)?.typeOid === typeOid);
}

/**
 * The index that gives the key of the table `c`. A partial or invalid one does not keep all rows apart, and a delete
 * has only the columns of the replica identity.
 */
export const KEY_INDEX_SQL = `
  SELECT i.* FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid
  WHERE i.indrelid = c.oid AND i.indisunique AND i.indexprs IS NULL AND i.indpred IS NULL
    AND (i.indisvalid OR i.indisprimary)
  ORDER BY i.indisprimary DESC, i.indisreplident DESC, i.indisclustered DESC, x.relname LIMIT 1`;

/** Since PostgreSQL 18, `attnotnull` is also set by a NOT NULL that is NOT VALID, which the older rows may violate. */
const IS_NOT_NULL_SQL = `
  a.attnotnull AND NOT EXISTS (SELECT FROM pg_catalog.pg_constraint
    WHERE conrelid = c.oid AND contype = 'n' AND NOT convalidated AND a.attnum = ANY (conkey))
  OR t.typtype = 'd' AND t.typnotnull`;

/**
 * ALTER TABLE does not pass a replica identity on to partitions, and theirs decides what is logged. `pg_partition_tree`
 * would wait for their locks.
 */
const narrowerPartitionSql = (oid: number): string => `
  WITH RECURSIVE below (oid) AS (
    SELECT ${Math.trunc(oid)}::oid
    UNION ALL SELECT inhrelid FROM pg_catalog.pg_inherits JOIN below ON inhparent = below.oid)
  SELECT FROM below JOIN pg_catalog.pg_class p USING (oid) WHERE p.relkind = 'r' AND p.relreplident <> 'f'`;

const tableSql = (oid: number): string => `
  SELECT n.nspname, c.relname, c.relreplident, a.attname, a.atttypid, a.atttypmod,
    ${IS_NOT_NULL_SQL}, a.attgenerated,
    pg_catalog.pg_get_expr(d.adbin, d.adrelid),
    (SELECT k.position FROM (${KEY_INDEX_SQL}) i, unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, position)
      WHERE k.attnum = a.attnum AND k.position <= i.indnkeyatts LIMIT 1),
    EXISTS (SELECT FROM pg_catalog.pg_index i, unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, position)
      WHERE i.indrelid = c.oid AND k.attnum = a.attnum AND k.position <= i.indnkeyatts
        AND CASE c.relreplident WHEN 'd' THEN i.indisprimary ELSE i.indisreplident END),
    a.attnum, c.relkind = 'p' AND c.relreplident = 'f' AND EXISTS (${narrowerPartitionSql(oid)}),
    (SELECT NOT indimmediate FROM (${KEY_INDEX_SQL}) i)
  FROM pg_catalog.pg_class c
  JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
  JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
  LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
  WHERE c.oid = ${Math.trunc(oid)}
  ORDER BY a.attnum`;

/** Returns null if the table no longer exists or has no columns. */
export async function loadTable(query: Query, oid: number): Promise<Table | null> {
  const rows = await query(tableSql(oid));
  const [schema, name, replicaIdentity] = rows[0] ?? [];
  if (!schema || !name || !replicaIdentity) return null;
  const keyColumns: string[] = [];
  const columns = rows.map((row): Column => {
    const [column, typeOid, modifier, notNull, generated, expression, keyPosition, inIndex, number] = row.slice(3);
    if (keyPosition) keyColumns[Number(keyPosition) - 1] = column ?? "";
    return {
      name: column ?? "",
      typeOid: Number(typeOid),
      typeModifier: Number(modifier),
      isIdentity: replicaIdentity === "f" || inIndex === "t",
      isNullable: notNull !== "t",
      isGenerated: Boolean(generated),
      isVirtual: generated === "v",
      defaultExpression: generated ? null : (expression ?? null),
      number: Number(number),
      ...(row.at(-2) === "t" && !keyPosition && { isUnloggedInPartition: true }),
    };
  });
  return { oid, schema, name, replicaIdentity, columns, keyColumns, isKeyDeferrable: rows[0]?.at(-1) === "t" };
}

/**
 * The publication's entry for the table or for one above it, chosen as pgoutput does. A publication that also has the
 * table's schema ignores the row filter. `to_jsonb` reads columns that older servers lack.
 */
const publishedSql = (oid: number, publication: string): string => `
  SELECT to_jsonb(p)->>'pubgencols', r.names, r.has_filter, r.prrelid, p.oid, p.puballtables
  FROM pg_catalog.pg_publication p LEFT JOIN LATERAL (
    SELECT prrelid, j->>'prqual' IS NOT NULL AS has_filter,
      (SELECT json_agg(attname) FROM pg_catalog.pg_attribute
        WHERE attrelid = prrelid AND attnum::text = ANY (regexp_split_to_array(j->>'prattrs', '[^0-9]+'))) AS names
    FROM (SELECT ${oid}::oid, 0::int8
        UNION ALL SELECT relid::oid, level
          FROM pg_catalog.pg_partition_ancestors(${oid}) WITH ORDINALITY a (relid, level)) above (oid, level)
      JOIN pg_catalog.pg_publication_rel e ON prrelid = above.oid AND prpubid = p.oid, to_jsonb(e) j
    ORDER BY CASE WHEN p.pubviaroot THEN -level ELSE level END LIMIT 1) r ON true
  WHERE pubname = ${quoteLiteral(publication)}`;

const rowFilterSql = (oid: number, publicationOid: number): string => `
  SELECT pg_catalog.pg_get_expr(prqual, prrelid)
  FROM pg_catalog.pg_publication_rel JOIN pg_catalog.pg_class c ON c.oid = prrelid
  WHERE prrelid = ${oid} AND prpubid = ${publicationOid}
    AND NOT EXISTS (SELECT FROM pg_catalog.pg_publication_namespace
      WHERE pnpubid = prpubid AND pnnspid = relnamespace)`;

/**
 * The table as the stream has it: the columns that the publication sends, and its row filter. Snapshots and comparisons
 * read only this description. Without the publication, it is the whole table.
 */
export async function loadPublishedTable(query: Query, oid: number, publication: string): Promise<Table | null> {
  const table = await loadTable(query, oid);
  const [entry] = table === null ? [] : await query(publishedSql(Math.trunc(oid), publication));
  if (table === null || entry === undefined) return table;
  const [generatedMode, list, hasFilter, entryOid, publicationOid, hasAllTables] = entry;
  const listed = list ? (JSON.parse(list) as string[]) : null;
  const isSent = ({ name, isGenerated, isVirtual }: Column): boolean =>
    listed?.includes(name) ?? (!isGenerated || (generatedMode === "s" && !isVirtual));
  const unpublished = table.columns.filter((column) => !isSent(column)).map(({ name }) => name);
  const filters = hasFilter === "t" ? await query(rowFilterSql(Number(entryOid), Number(publicationOid))) : [];
  return {
    ...table,
    columns: table.columns.filter(isSent),
    // Different rows would share a part of the key.
    keyColumns: table.keyColumns.some((name) => unpublished.includes(name)) ? [] : table.keyColumns,
    rowFilter: filters[0]?.[0] ?? null,
    unpublished,
    lacksEntry: hasAllTables !== "t" && !entryOid,
  };
}

/**
 * Describes the table of a Relation message. The message has the columns at the time of the change, and the catalog
 * adds what it lacks. The catalog may be newer than the message. `earlierKey` is the key of the table's last record.
 */
export async function describeRelation(
  query: Query,
  relation: Relation,
  publication: string,
  earlierKey: readonly string[] = [],
): Promise<Table> {
  const current = await loadPublishedTable(query, relation.oid, publication);
  const known = new Map(current?.columns.map((column) => [column.name, column]));
  const columns = relation.columns.map(
    (column): Column => ({
      isNullable: true,
      isGenerated: false,
      defaultExpression: null,
      ...known.get(column.name),
      ...column,
      isStreamed: true,
    }),
  );
  const identity = columns.filter((column) => column.isIdentity).map((column) => column.name);
  const currentKey = keyAmong(relation, current, earlierKey);
  // With the default identity, the message has the primary key of that time, but not its order.
  const hasOtherKey =
    relation.replicaIdentity === "d" &&
    identity.length > 0 &&
    (identity.length !== currentKey.length || identity.some((name) => !currentKey.includes(name)));
  const keyColumns = hasOtherKey ? identity : currentKey;
  const { unpublished = [], isKeyDeferrable = false } = current ?? {};
  return { ...relation, columns, keyColumns, unpublished, isKeyDeferrable };
}

/** The key, in the message's names. Never a part of it: different rows would share that, and a delete would hit all. */
function keyAmong(
  { columns, replicaIdentity }: Relation,
  current: Table | null,
  earlierKey: readonly string[],
): readonly string[] {
  const isSent = (key: readonly string[]): boolean => key.every((name) => columns.some((each) => each.name === name));
  if (current !== null && isSent(current.keyColumns)) return current.keyColumns;
  if (earlierKey.length > 0 && isSent(earlierKey)) return earlierKey;
  if (replicaIdentity === "i") return columns.filter(({ isIdentity }) => isIdentity).map(({ name }) => name);
  // If the columns have only other names, the key's have kept their places.
  const present = current?.columns.filter(({ isGenerated }) => !isGenerated) ?? [];
  const isRenamed =
    present.length === columns.length && present.every((each, at) => each.typeOid === columns[at]?.typeOid);
  const key = (isRenamed ? (current?.keyColumns ?? []) : []).map(
    (name) => columns[present.findIndex((each) => each.name === name)]?.name,
  );
  return key.includes(undefined) ? [] : (key as string[]);
}
