/** Finds what keeps changes of captured tables out of the stream, or leaves them without keys. */
import { qualifiedName } from "../change-capture/table-filter.ts";
import type { BlindSpot } from "../change-capture/tables.ts";
import { quoteLiteral } from "../postgres/identifiers.ts";
import { KEY_INDEX_SQL, type Query } from "./events/catalog.ts";
import type { CapturedTable } from "./publication.ts";
import { unpublishableTables } from "./replica-identities.ts";
import type { Config } from "./settings.ts";

const OPERATIONS = [
  ["c", "pubinsert", "inserts"],
  ["u", "pubupdate", "updates"],
  ["d", "pubdelete", "deletes"],
  ["t", "pubtruncate", "truncates"],
] as const;

const OTHER_IDENTITY_SQL = `
  SELECT k.indrelid FROM pg_catalog.pg_index k JOIN pg_catalog.pg_index i ON i.indrelid = k.indrelid
  WHERE k.indisprimary AND i.indisreplident
    AND NOT (k.indkey::int2[])[:k.indnkeyatts - 1] <@ (i.indkey::int2[])[:i.indnkeyatts - 1]`;

/** Since version 18, a publication can have stored generated columns: by its option, or in a column list. */
const unsentKeysSql = (publicationOid: unknown, generatedMode: unknown): string => `
  SELECT c.oid FROM pg_catalog.pg_class c CROSS JOIN LATERAL (${KEY_INDEX_SQL}) k
    JOIN pg_catalog.pg_attribute ON attrelid = c.oid AND attnum = ANY ((k.indkey::int2[])[:k.indnkeyatts - 1])
    LEFT JOIN pg_catalog.pg_publication_rel r ON prrelid = c.oid AND prpubid = ${Number(publicationOid)}
  WHERE c.oid >= 16384 AND coalesce(attnum::text <> ALL (regexp_split_to_array(to_jsonb(r)->>'prattrs', '[^0-9]+')),
    attgenerated NOT IN ('', '${generatedMode === "s" ? "s" : ""}'))`;

/** None if the publication does not exist yet. `to_jsonb` reads columns that older servers lack. */
export async function findBlindSpots(
  query: Query,
  config: Config,
  tables: readonly CapturedTable[],
): Promise<BlindSpot[]> {
  const name = config["publication.name"];
  const [[json] = []] = await query(
    `SELECT to_jsonb(p) FROM pg_catalog.pg_publication p WHERE pubname = ${quoteLiteral(name)}`,
  );
  if (!json) return [];
  const options = JSON.parse(json);
  const byOid = new Map(tables.map((each) => [String(each.oid), each]));
  const tablesOf = async (sql: string): Promise<CapturedTable[]> => [
    ...new Set((await query(sql)).flatMap(([oid]) => byOid.get(oid as string) ?? [])),
  ];
  const missing = OPERATIONS.filter(([op, flag]) => !options[flag] && !config["skipped.operations"].includes(op));
  const unpublished = (isMeant: (table: CapturedTable) => boolean, remedy: string): BlindSpot => ({
    tables: tables.filter((table) => !table.isPublished && isMeant(table)),
    reason: `publication ${name} does not publish it`,
    remedy: `Exclude the table, or ${remedy}`,
    isTotal: true,
  });
  const unpublishable = tables.every(({ isPublished }) => isPublished) ? [] : await unpublishableTables(query, name);
  return [
    unpublished(({ isLogged }) => !isLogged, "make it LOGGED"),
    ...unpublishable.map((broken) => ({
      ...unpublished(({ oid }) => oid === broken.oid || broken.ancestors.includes(oid), ""),
      remedy: `If ${qualifiedName(broken)} were published, UPDATE and DELETE on it would fail, because ${broken.reason}. ${broken.remedy}. Then add the table with ALTER PUBLICATION ${name} ADD TABLE`,
    })),
    unpublished(({ isPartitioned }) => isPartitioned, "publish it with publish_via_partition_root"),
    unpublished(
      ({ isLogged, isPartitioned }) => isLogged && !isPartitioned,
      `add it with ALTER PUBLICATION ${name} ADD TABLE`,
    ),
    {
      tables: missing.length > 0 ? tables : [],
      reason: `publication ${name} does not publish ${missing.map(([, , what]) => what).join(" or ")}`,
      remedy: "Publish them, or add them to skipped.operations",
    },
    {
      tables: config["message.key.columns"] ? [] : await tablesOf(unsentKeysSql(options.oid, options.pubgencols)),
      reason: `publication ${name} does not send a column of its key, so its records have no key`,
      remedy: "Publish that column, or choose another key with message.key.columns",
    },
    {
      tables: config["message.key.columns"] ? [] : await tablesOf(OTHER_IDENTITY_SQL),
      reason: "its replica identity lacks the primary key, so deletes and changes of keys do not name their rows",
      remedy: "Set REPLICA IDENTITY DEFAULT or FULL",
    },
  ];
}
