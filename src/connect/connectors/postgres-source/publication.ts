/** The publication, and the tables that the connector captures through it. */

import type { TableFilter, TableName } from "../change-capture/table-filter.ts";
import { quoteIdentifier, quoteLiteral, quoteTable } from "../postgres/identifiers.ts";
import type { Query } from "./events/catalog.ts";
import { canPublishGeneratedColumns, describeUnpublishable, unpublishableTables } from "./replica-identities.ts";
import type { Config } from "./settings.ts";

export interface CapturedTable extends TableName {
  readonly oid: number;
  readonly isPartitioned: boolean;
  readonly isLogged: boolean;
  /** Whether changes are sent under this table's name. */
  readonly isPublished: boolean;
  /** The partitioned tables above it. */
  readonly ancestors: readonly number[];
}

const tablesSql = (publication: string): string => `
  SELECT c.oid, n.nspname, c.relname, c.relkind, c.relpersistence,
    (n.nspname, c.relname) IN (
      SELECT schemaname, tablename FROM pg_catalog.pg_publication_tables WHERE pubname = ${quoteLiteral(publication)}),
    CASE WHEN c.relispartition THEN (
      SELECT string_agg(a.relid::oid::text, ',') FROM pg_catalog.pg_partition_ancestors(c.oid) a WHERE a.relid <> c.oid)
    END
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind IN ('r', 'p')
  ORDER BY n.nspname, c.relname`;

export async function matchingTables(query: Query, config: Config, filter: TableFilter): Promise<CapturedTable[]> {
  const rows = await query(tablesSql(config["publication.name"]));
  const tables = rows.map(([oid, schema, name, kind, persistence, published, ancestors]) => ({
    oid: Number(oid),
    schema: schema ?? "",
    name: name ?? "",
    isPartitioned: kind === "p",
    isLogged: persistence === "p",
    isPublished: published === "t",
    ancestors: ancestors?.split(",").map(Number) ?? [],
  }));
  return tables.filter((table) => filter.captures(table));
}

/**
 * The tables that match the lists. A partitioned table and its partitions hold the same rows, so only one level is
 * kept: the one under whose names the changes are sent.
 */
export async function capturedTables(query: Query, config: Config, filter: TableFilter): Promise<CapturedTable[]> {
  return withOneLevel(await matchingTables(query, config, filter), config);
}

export function withOneLevel(matching: readonly CapturedTable[], config: Config): CapturedTable[] {
  const prefersRoot = config["publish.via.partition.root"];
  const rank = (table: CapturedTable): number =>
    table.isPublished ? Infinity : table.ancestors.length * (prefersRoot ? -1 : 1);
  const byOid = new Map(matching.map((table) => [table.oid, table]));
  const covered = new Set<CapturedTable>();
  for (const table of matching) {
    for (const ancestor of table.ancestors.flatMap((oid) => byOid.get(oid) ?? [])) {
      covered.add(rank(table) > rank(ancestor) ? ancestor : table);
    }
  }
  return matching.filter((table) => !covered.has(table));
}

/** Null if the publication does not exist, else the oids of the tables that it names, or "all". */
export async function publishedTables(query: Query, name: string): Promise<"all" | readonly number[] | null> {
  const rows = await query(`
    SELECT p.puballtables, r.prrelid
    FROM pg_catalog.pg_publication p LEFT JOIN pg_catalog.pg_publication_rel r ON r.prpubid = p.oid
    WHERE p.pubname = ${quoteLiteral(name)}`);
  if (rows.length === 0) return null;
  return rows[0]?.[0] === "t" ? "all" : rows.flatMap(([, oid]) => (oid ? Number(oid) : []));
}

/** Leaves out the tables that the publication's list lacks. The stream has none of their rows. */
export async function onlyListed(
  query: Query,
  tables: readonly CapturedTable[],
  name: string,
): Promise<readonly CapturedTable[]> {
  const listed = await publishedTables(query, name);
  if (listed === null || listed === "all") return tables;
  const oids = tables.map(({ oid }) => oid);
  const memberships = await loadMemberships(query, name, oids);
  return tables.filter(({ oid }) => memberships.has(oid));
}

/** The comment of a publication that the connector has created in place of one for all tables. */
const STANDS_FOR_ALL = "odradek: connectors add the tables that they capture";

/** Creates or updates the publication as `publication.autocreate.mode` says. */
export async function preparePublication(query: Query, config: Config, filter: TableFilter): Promise<void> {
  const mode = config["publication.autocreate.mode"];
  const name = quoteIdentifier(config["publication.name"]);
  const published = await publishedTables(query, config["publication.name"]);
  if (published === null) {
    if (mode === "disabled") throw new Error(`Publication ${name} does not exist, and its creation is disabled`);
    const areAllPublishable = await checkNewPublication(query, config, filter);
    const options = [
      ...(config["publish.via.partition.root"] ? ["publish_via_partition_root = true"] : []),
      ...((await canPublishGeneratedColumns(query)) ? ["publish_generated_columns = stored"] : []),
    ];
    const withOptions = options.length > 0 ? ` WITH (${options.join(", ")})` : "";
    const comment = `; COMMENT ON PUBLICATION ${name} IS ${quoteLiteral(STANDS_FOR_ALL)}`;
    if (mode !== "all_tables") await query(`CREATE PUBLICATION ${name}${withOptions}`);
    else if (areAllPublishable) await query(`CREATE PUBLICATION ${name} FOR ALL TABLES${withOptions}`);
    else await query(`CREATE PUBLICATION ${name}${withOptions}${comment}`);
  }
  if (mode === "all_tables" && (await standsForAll(query, config))) {
    // Other connectors may share it, as they could share one for all tables, so no table is dropped from it.
    await addTables(query, config, await loggedTables(query, config, filter), new Set(published as number[] | null));
  }
  if (mode !== "filtered") return;
  if (published === "all") {
    throw new Error(`Publication ${name} is for all tables, so publication.autocreate.mode=filtered cannot update it`);
  }
  const tables = await tablesToPublish(query, config, filter);
  // Tables are added first, so that partitions that take the place of their parent are published all the time.
  await addTables(query, config, tables, new Set(published));
  const wanted = new Set(tables.map(({ oid }) => oid));
  const unwanted = published?.filter((oid) => !wanted.has(oid)) ?? [];
  if (unwanted.length === 0) return;
  for (const [table] of await query(`SELECT oid::regclass FROM pg_catalog.pg_class WHERE oid IN (${unwanted})`))
    await query(`ALTER PUBLICATION ${name} DROP TABLE ONLY ${table}`);
}

async function standsForAll(query: Query, config: Config): Promise<boolean> {
  const [[comment] = []] = await query(`SELECT obj_description(oid, 'pg_publication') FROM pg_catalog.pg_publication
    WHERE pubname = ${quoteLiteral(config["publication.name"])} AND NOT puballtables`);
  return comment === STANDS_FOR_ALL;
}

const loggedTables = async (query: Query, config: Config, filter: TableFilter): Promise<CapturedTable[]> =>
  (await matchingTables(query, config, filter)).filter((table) => table.isLogged);

async function tablesToPublish(query: Query, config: Config, filter: TableFilter): Promise<CapturedTable[]> {
  const tables = await loggedTables(query, config, filter);
  if (tables.length > 0) return tables;
  const name = quoteIdentifier(config["publication.name"]);
  throw new Error(`No table matches the include and exclude lists of publication ${name}`);
}

/**
 * Throws if the publication of a captured table would make the application's statements fail. Returns whether the
 * tables that are not captured could be published too.
 */
export async function checkNewPublication(query: Query, config: Config, filter: TableFilter): Promise<boolean> {
  const { "publication.autocreate.mode": mode, "publication.name": name } = config;
  const unpublishable = await unpublishableTables(query, name);
  const tables =
    mode === "no_tables" ? [] : await (mode === "filtered" ? tablesToPublish : loggedTables)(query, config, filter);
  const wanted = new Set(tables.map(({ oid }) => oid));
  const broken = unpublishable.filter(({ oid, ancestors }) => [oid, ...ancestors].some((each) => wanted.has(each)));
  if (broken.length === 0) return unpublishable.length === 0;
  throw new Error(
    `Publication ${quoteIdentifier(name)} is not created, because PostgreSQL would then reject UPDATE and DELETE on ` +
      `${describeUnpublishable(broken)}. Or capture only other tables, with table.exclude.list or table.include.list. ` +
      "If such a table only gets inserts, you can also create the publication yourself",
  );
}

/**
 * A table that cannot be published is left out, with its whole partition tree, and is then listed as incomplete.
 *
 * Each table has a transaction of its own. One that locked several tables could deadlock with a migration, and
 * PostgreSQL might abort the migration. SET TABLE would also drop the column lists that some identities need.
 */
async function addTables(
  query: Query,
  config: Config,
  tables: readonly CapturedTable[],
  published: ReadonlySet<number>,
): Promise<void> {
  const alter = `ALTER PUBLICATION ${quoteIdentifier(config["publication.name"])}`;
  const wanted = new Set(tables.map(({ oid }) => oid));
  const missing = tables.filter(({ oid }) => !published.has(oid));
  const broken = missing.length > 0 ? await unpublishableTables(query, config["publication.name"]) : [];
  const blocked = new Set(broken.flatMap(({ oid, ancestors }) => [oid, ...ancestors]).filter((oid) => wanted.has(oid)));
  for (const { oid, ancestors, schema, name } of missing) {
    if ([oid, ...ancestors].some((each) => blocked.has(each))) continue;
    await query(`${alter} ADD TABLE ONLY ${quoteTable(schema, name)}`);
  }
}

/** Names the tables on which PostgreSQL rejects UPDATE and DELETE because of the publication, or returns null. */
export async function rejectedStatementsWarning(query: Query, publication: string): Promise<string | null> {
  const tables = await unpublishableTables(query, publication);
  if (tables.length === 0) return null;
  const memberships = await loadMemberships(
    query,
    publication,
    tables.map(({ oid }) => oid),
  );
  const published = tables.filter(({ oid }) => memberships.has(oid));
  if (published.length === 0) return null;
  return `Because of publication ${publication}, PostgreSQL rejects UPDATE and DELETE on ${describeUnpublishable(published)}`;
}

/**
 * For each table: the catalog rows through which the publication has it. A table that leaves and joins again gets
 * another row, and a change of the publication's options another `xmin`. So if a table has the same membership at two
 * times, it was published all the time between them. An example is "table 16401 735 t", where `t` says that truncates
 * are published. Unlike pg_publication_tables, the query waits for no lock.
 */
export async function loadMemberships(
  query: Query,
  publication: string,
  oids: readonly number[],
): Promise<Map<number, string[]>> {
  const [[hasSchemas] = []] = await query("SELECT to_regclass('pg_catalog.pg_publication_namespace')");
  const bySchema = `UNION ALL SELECT 'schema ' || s.oid FROM pg_catalog.pg_publication_namespace s
    WHERE pnpubid = p.oid AND pnnspid = c.relnamespace`;
  const rows = await query(`
    SELECT t.oid, concat_ws(' ', way, p.xmin, pubtruncate) FROM pg_catalog.pg_publication p, pg_catalog.pg_class t,
      LATERAL (SELECT t.oid
        UNION ALL SELECT a::oid FROM pg_catalog.pg_partition_ancestors(t.oid) a WHERE a <> t.oid) above
      JOIN pg_catalog.pg_class c ON c.oid = above.oid,
      LATERAL (SELECT 'all' WHERE puballtables AND c.oid = t.oid
        UNION ALL SELECT CASE c.oid WHEN t.oid THEN 'table ' ELSE 'parent ' END || r.oid
          FROM pg_catalog.pg_publication_rel r WHERE prpubid = p.oid AND prrelid = c.oid
        ${hasSchemas ? bySchema : ""}) ways (way)
    WHERE pubname = ${quoteLiteral(publication)} AND t.relpersistence = 'p' AND t.oid = ANY ('{${oids}}') ORDER BY 2`);
  const memberships = new Map<number, string[]>();
  for (const [oid, way] of rows) memberships.getOrInsert(Number(oid), []).push(way as string);
  return memberships;
}
