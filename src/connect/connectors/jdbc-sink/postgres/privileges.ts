/** Carries a table's owner, grants and row-level security over to the table that replaces it. */
import { quoteLiteral } from "../../postgres/identifiers.ts";
import { Misfit } from "../changes.ts";
import type { Table, Target } from "../dialect.ts";

const roleSql = (oid: string): string => `CASE ${oid} WHEN 0 THEN 'PUBLIC' ELSE ${oid}::regrole::text END`;
const oidSql = (quotedName: string): string => `${quoteLiteral(quotedName)}::regclass`;

/** Each row has a statement, the column that it is about, and a policy's conditions. */
const privilegesSql = (quotedName: string): string => `
  WITH t AS (SELECT *, ${quoteLiteral(quotedName)}::text AS name FROM pg_class WHERE oid = ${oidSql(quotedName)}),
    columns AS (SELECT a.* FROM t, pg_attribute a WHERE attrelid = t.oid AND NOT attisdropped),
    acls AS (SELECT NULL::name AS attname, coalesce(relacl, acldefault('r', relowner)) AS acl FROM t
      UNION ALL SELECT attname, attacl FROM columns)
  SELECT format('ALTER TABLE %s OWNER TO %s, %s ROW LEVEL SECURITY, %s ROW LEVEL SECURITY', name, relowner::regrole,
      CASE WHEN relrowsecurity THEN 'ENABLE' ELSE 'DISABLE' END,
      CASE WHEN relforcerowsecurity THEN 'FORCE' ELSE 'NO FORCE' END), NULL::name, '' FROM t
  UNION ALL
  SELECT format('GRANT %s%s ON %s TO %s%s', privilege_type, ' (' || quote_ident(attname) || ')', name,
      ${roleSql("grantee")}, CASE WHEN bool_or(is_grantable) THEN ' WITH GRANT OPTION' END), attname, ''
    FROM t, acls, aclexplode(acl) GROUP BY name, attname, privilege_type, grantee
  UNION ALL
  SELECT format('CREATE POLICY %I ON %s AS %s FOR %s TO %s', policyname, name, permissive, cmd,
      (SELECT string_agg(quote_ident(role), ', ') FROM unnest(roles) role)), NULL,
      concat(' USING (' || qual || ')', ' WITH CHECK (' || with_check || ')')
    FROM t JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_policies ON (schemaname, tablename) = (nspname, relname)
  UNION ALL
  SELECT format('SECURITY LABEL FOR %I ON %s IS %L', provider,
      coalesce('COLUMN ' || name || '.' || quote_ident(attname), 'TABLE ' || name), label), NULL, ''
    FROM t JOIN pg_seclabel ON (classoid, objoid) = ('pg_class'::regclass, t.oid) LEFT JOIN columns ON attnum = objsubid
  ORDER BY 1`;

/** A new table has the grants of ALTER DEFAULT PRIVILEGES. */
async function revokeAll(target: Target, quotedName: string, keepsOwner: boolean): Promise<void> {
  const roles = await target.query(`SELECT DISTINCT ${roleSql("grantee")}
    FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
    WHERE oid = ${oidSql(quotedName)} ${keepsOwner ? "AND grantee <> relowner" : ""}`);
  if (roles.length > 0) await target.query(`REVOKE ALL ON ${quotedName} FROM ${roles.join(", ")} CASCADE`);
}

/** Members of pg_read_all_data need no grant, so only row-level security keeps them from a work table's rows. */
export async function makePrivate(target: Target, quotedWork: string, table: Table): Promise<void> {
  await revokeAll(target, quotedWork, true);
  const secured = await target.query(`SELECT FROM pg_class WHERE oid = ${oidSql(table.quotedName)} AND relrowsecurity`);
  if (secured.length > 0) await target.query(`ALTER TABLE ${quotedWork} ENABLE ROW LEVEL SECURITY`);
}

/**
 * Runs `swap`, which gives `next` the name of `table`, and restores the privileges. Call it in a transaction, so that
 * a failure undoes the swap. Only the grants on columns that `next` lacks are left out. @throws Misfit
 */
export async function keepingPrivileges(
  target: Target,
  { quotedName }: Table,
  next: Table,
  swap: () => Promise<unknown>,
): Promise<void> {
  await target.query(`LOCK TABLE ${quotedName}`);
  const before = (await target.query(privilegesSql(quotedName))).filter(
    ([, column]) => !column || next.columns.has(column),
  );
  await swap();
  await revokeAll(target, quotedName, false);
  for (const [statement, , conditions] of before) {
    await target.query(`${statement}${conditions}`).catch((error: Error) => {
      throw new Misfit(`its privileges cannot be kept, because ${statement} failed: ${error.message}`);
    });
  }
  // A GRANT that the user may not give is only a warning. Conditions are not compared: a new type changes their casts.
  const after = await target.query(privilegesSql(quotedName));
  const statementsOf = (rows: typeof after): Set<unknown> => new Set(rows.map(([statement]) => statement));
  const [difference] = statementsOf(before).symmetricDifference(statementsOf(after));
  if (difference !== undefined) throw new Misfit(`its privileges would differ in: ${difference}`);
}
