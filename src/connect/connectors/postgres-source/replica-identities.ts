/**
 * PostgreSQL rejects UPDATE and DELETE on a published table whose replica identity is missing or cannot be published.
 * This finds such tables, so that the connector publishes none of them, and warns if they are published anyway.
 */
import { qualifiedName, type TableName } from "../change-capture/table-filter.ts";
import { quoteLiteral } from "../postgres/identifiers.ts";
import type { Query } from "./events/catalog.ts";

export interface UnpublishableTable extends TableName {
  readonly oid: number;
  /** The partitioned tables above it. To publish one of them publishes this table too. */
  readonly ancestors: readonly number[];
  readonly reason: string;
  readonly remedy: string;
}

/** The first release that publishes stored generated columns, and rejects an identity with an unpublished one. */
const GENERATED_COLUMNS_VERSION = 180_000;
const NAMED_TABLES_MAX = 5;

export async function canPublishGeneratedColumns(query: Query): Promise<boolean> {
  return Number((await query("SHOW server_version_num"))[0]?.[0]) >= GENERATED_COLUMNS_VERSION;
}

/**
 * A publication that does not exist yet counts as one that the connector would create. A column list can publish a
 * stored generated column without the publication's option. `to_jsonb` reads columns that older servers lack.
 */
const unpublishableSql = (publication: string): string => `
  WITH publication AS (
    SELECT p.oid, pubupdate OR pubdelete AS needs_identity, to_jsonb(p)->>'pubgencols' = 's' AS has_stored
    FROM pg_catalog.pg_publication p WHERE pubname = ${quoteLiteral(publication)})
  SELECT c.oid, n.nspname, c.relname, c.relreplident, generated.attname,
    CASE WHEN c.relispartition THEN (
      SELECT string_agg(a::oid::text, ',') FROM pg_catalog.pg_partition_ancestors(c.oid) a WHERE a <> c.oid) END
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  LEFT JOIN publication ON true
  LEFT JOIN pg_catalog.pg_index i ON i.indrelid = c.oid AND i.indisvalid AND i.indimmediate
    AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END
  LEFT JOIN LATERAL (
    SELECT attname FROM pg_catalog.pg_attribute
    WHERE current_setting('server_version_num')::int >= ${GENERATED_COLUMNS_VERSION}
      AND attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped
      AND (c.relreplident = 'f' OR attnum = ANY ((i.indkey::int2[])[:i.indnkeyatts - 1]))
      AND (attgenerated <> 's' OR NOT has_stored AND NOT EXISTS (
        SELECT FROM pg_catalog.pg_publication_rel r WHERE prpubid = publication.oid AND prrelid = c.oid
          AND attnum::text = ANY (regexp_split_to_array(to_jsonb(r)->>'prattrs', '[^0-9]+'))))
    ORDER BY attnum LIMIT 1) generated ON true
  WHERE c.relkind = 'r' AND c.relpersistence = 'p' AND c.oid >= 16384 AND needs_identity IS NOT false
    AND (generated.attname IS NOT NULL OR c.relreplident <> 'f' AND i.indexrelid IS NULL)
  ORDER BY n.nspname, c.relname`;

type Problem = Pick<UnpublishableTable, "reason" | "remedy">;

function problemOf(identity: string, generatedColumn: string | null): Problem {
  if (generatedColumn !== null) {
    return {
      reason: `its replica identity has the generated column ${JSON.stringify(generatedColumn)}, which is not published`,
      remedy:
        "Choose a replica identity without that column or, if it is stored, set publish_generated_columns = stored on the publication",
    };
  }
  if (identity === "d") {
    return {
      reason: "it has no primary key, or only a deferrable one",
      remedy: "Add a primary key, or set REPLICA IDENTITY FULL",
    };
  }
  return {
    reason: identity === "n" ? "its replica identity is NOTHING" : "the index of its replica identity is gone",
    remedy: "Set REPLICA IDENTITY FULL, or DEFAULT if it has a primary key",
  };
}

/** The tables of the whole database, whether or not the publication has them. The query waits for no lock. */
export async function unpublishableTables(query: Query, publication: string): Promise<UnpublishableTable[]> {
  const rows = await query(unpublishableSql(publication));
  return rows.map(([oid, schema, name, identity, generatedColumn = null, ancestors]) => ({
    oid: Number(oid),
    schema: schema ?? "",
    name: name ?? "",
    ancestors: ancestors?.split(",").map(Number) ?? [],
    ...problemOf(identity ?? "", generatedColumn),
  }));
}

/** Names the first tables with their reasons, and then says what to do. */
export function describeUnpublishable(tables: readonly UnpublishableTable[]): string {
  const named = tables.slice(0, NAMED_TABLES_MAX);
  const list = named.map((table) => `${qualifiedName(table)} (${table.reason})`).join(", ");
  const more = tables.length > named.length ? ` and ${tables.length - named.length} more` : "";
  return [list + more, ...new Set(named.map(({ remedy }) => remedy))].join(". ");
}
