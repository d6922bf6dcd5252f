/** The queries of an incremental snapshot, and of rows by their keys. */
import { type ChunkSource, chunkColumns } from "../change-capture/incremental-snapshots.ts";
import type { TableFilter, TableName } from "../change-capture/table-filter.ts";
import { isTransient, sqlState } from "../postgres/connection.ts";
import { quoteIdentifier, quoteLiteral, quoteTable } from "../postgres/identifiers.ts";
import type { Database } from "./database.ts";
import { loadPublishedTable, loadTypes, type Query, type Table } from "./events/catalog.ts";
import type { ChangePosition, Events, TableEvents } from "./events/changes.ts";
import { parseOffset } from "./offset.ts";
import { type CapturedTable, capturedTables, loadMemberships, preparePublication } from "./publication.ts";
import { type Config, tableFilterOf } from "./settings.ts";
import { LOCK_NOT_AVAILABLE, loadForReading, publishedRows } from "./snapshot.ts";

const READ_ONLY_TRANSACTION = "25006";
/** The stream waits meanwhile. */
const READING_LOCK_MS = 1_000;

export const isReadOnly = (error: unknown): boolean => sqlState(error) === READ_ONLY_TRANSACTION;

/** The columns whose type, or the base type of whose domain, is sorted by operators of another schema. */
const operatorSchemasSql = (oid: number): string => `
  WITH RECURSIVE types (name, type) AS (
    SELECT attname, atttypid FROM pg_catalog.pg_attribute WHERE attrelid = ${oid} AND attnum > 0
    UNION ALL SELECT name, typbasetype FROM types JOIN pg_catalog.pg_type t ON t.oid = type AND typtype = 'd')
  SELECT name, nspname FROM types JOIN pg_catalog.pg_opclass c ON opcintype = type AND opcdefault
    JOIN pg_catalog.pg_am m ON m.oid = opcmethod AND amname = 'btree'
    JOIN pg_catalog.pg_namespace n ON n.oid = opcnamespace AND nspname <> 'pg_catalog'`;

/**
 * Compares the key as ORDER BY does. That takes the type's own order, whereas a plain `>` is looked up in the search
 * path, and compares a citext as text if the extension is not there. A row must match one of `bounds`.
 */
async function keyRange(
  query: Query,
  { oid }: CapturedTable,
  key: readonly string[],
  operator: "=" | ">",
  bounds: readonly (readonly string[])[],
): Promise<string> {
  const schemas = new Map((await query(operatorSchemasSql(oid))).map(([name, schema]) => [name, schema]));
  const names = key.map(quoteIdentifier);
  const conditionOf = (literals: readonly string[]): string => {
    if (!key.some((name) => schemas.has(name))) return `(${names.join(", ")}) ${operator} (${literals.join(", ")})`;
    const compare = (at: number, sign: string): string =>
      `${names[at]} OPERATOR(${quoteIdentifier(schemas.get(key[at]) ?? "pg_catalog")}.${sign}) ${literals[at]}`;
    if (operator === "=") return key.map((_, at) => compare(at, "=")).join(" AND ");
    const after = (at: number): string =>
      at === key.length - 1 ? compare(at, ">") : `${compare(at, ">=")} AND (${compare(at, ">")} OR ${after(at + 1)})`;
    return after(0);
  };
  return `(${bounds.map((values) => conditionOf(values.map(quoteLiteral))).join(" OR ")})`;
}

/** Whether the publication had neither the table nor its schema when the table was described. */
async function isUnlisted(query: Query, { oid, lacksEntry }: Table, publication: string): Promise<boolean> {
  if (!lacksEntry) return false;
  const ways = (await loadMemberships(query, publication, [oid])).get(oid) ?? [];
  return !ways.some((way) => way.startsWith("schema"));
}

export function chunkSource(
  database: Database,
  config: Config,
  filter: TableFilter,
  events: Events,
  isCurrent: (table: CapturedTable) => Promise<boolean>,
): ChunkSource<ChangePosition> {
  const { query } = database;
  const described = new WeakMap<TableEvents, [CapturedTable, Table]>();
  let listed: readonly CapturedTable[] = [];
  const tables = async (lists?: Readonly<Record<string, string>>): Promise<readonly CapturedTable[]> => {
    if (lists !== undefined) return capturedTables(query, config, tableFilterOf({ ...config, ...lists }));
    listed = await capturedTables(query, config, filter);
    return listed;
  };
  const isUnpublished = (table: TableEvents): Promise<boolean> =>
    isUnlisted(query, (described.get(table) as [CapturedTable, Table])[1], config["publication.name"]);
  return {
    tables,
    isUnpublished,
    isTransient,
    isReadOnly,
    isLockTimeout: (error) => sqlState(error) === LOCK_NOT_AVAILABLE,
    async describe({ schema, name }) {
      const isWanted = (table: CapturedTable): boolean => table.schema === schema && table.name === name;
      const load = async (captured: CapturedTable | undefined): Promise<[CapturedTable, Table] | null> => {
        const table = captured && (await loadForReading(query, captured, config, events));
        return captured && table?.schema === schema && table.name === name ? [captured, table] : null;
      };
      // The name may now be that of another table.
      let found = await load(listed.find((each) => isWanted(each) && each.isPublished));
      found ??= await load((await tables()).find(isWanted));
      if (found?.[0].isPublished === false && config["publication.autocreate.mode"] === "filtered") {
        await preparePublication(query, config, filter);
        found = await load((await tables()).find(isWanted));
      }
      if (found === null) return null;
      const [, table] = found;
      const result = events.table(table, await loadTypes(query, table));
      described.set(result, found);
      return result;
    },
    async read(table, { filter: condition, after, only, size, isReading }) {
      const used = chunkColumns(table);
      const columns = table.description.columns.map(({ name }, index) =>
        used.has(index) ? quoteIdentifier(name) : "NULL",
      );
      const key = table.description.keyColumns.map(quoteIdentifier).join(", ");
      const bounds = only ?? (after && [after]);
      const [captured, loaded] = described.get(table) as [CapturedTable, Table];
      const range =
        bounds === null
          ? "true"
          : await keyRange(query, captured, table.description.keyColumns, only ? "=" : ">", bounds);
      const sql = `SELECT ${columns.join(", ")} ${publishedRows(captured, loaded)} AND ${range} AND (${condition ?? "true"}\n) ORDER BY ${key} LIMIT ${size}`;
      // A table may be out of the publication for a moment, between two column lists or row filters. So a reading waits
      // for it. Of any other table that is not published, it goes on, because sinks wait for its end.
      if ((!isReading && !captured.isPublished) || (await isUnpublished(table)))
        throw new Error(`publication ${config["publication.name"]} does not publish the table`);
      const rows = await database.select(sql, isReading ? READING_LOCK_MS : 0);
      // A migration between the description and the query may have given a column the name of another.
      if (!Bun.deepEquals(await loadPublishedTable(query, captured.oid, config["publication.name"]), loaded))
        return null;
      return !isReading || (await isCurrent(captured)) ? rows : null;
    },
    async count(table) {
      const sql = `SELECT pg_catalog.count(*) ${publishedRows(...(described.get(table) as [CapturedTable, Table]))}`;
      return Number((await database.select(sql, READING_LOCK_MS, { hasTimeLimit: false }))[0]?.[0]);
    },
    async signal(id, type) {
      const [schema = "", name = ""] = config["signal.data.collection"].split(".");
      await query(`INSERT INTO ${quoteTable(schema, name)} VALUES (${quoteLiteral(id)}, ${quoteLiteral(type)})`);
    },
    positionAt(offset) {
      const { lsn, lastCommitLsn } = parseOffset(offset);
      return { offset, lsn, lastCommitLsn, txId: null, timeMicros: Date.now() * 1000, snapshot: "incremental" };
    },
  };
}

/** See `RereadParts.writers`. A transaction keeps its locks until other sessions see its rows. */
export async function writersOf(query: Query, { schema, name }: TableName): Promise<() => Promise<boolean>> {
  const isOwnId = "locktype = 'transactionid' AND mode = 'ExclusiveLock' AND granted";
  const ids = await query(`WITH locks AS (SELECT * FROM pg_catalog.pg_locks)
    SELECT transactionid FROM locks WHERE ${isOwnId} AND virtualtransaction IN (
      SELECT virtualtransaction FROM locks l JOIN pg_catalog.pg_database d ON d.oid = l.database,
        pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
      WHERE datname = current_database() AND mode = 'RowExclusiveLock'
        AND nspname = ${quoteLiteral(schema)} AND relname = ${quoteLiteral(name)}
        AND (c.oid = l.relation OR c.oid IN (SELECT pg_catalog.pg_partition_ancestors(l.relation))))`);
  const open = `SELECT FROM pg_catalog.pg_locks WHERE ${isOwnId} AND transactionid = ANY ('{${ids.map(Number)}}')`;
  return async () => ids.length === 0 || (await query(open)).length === 0;
}
