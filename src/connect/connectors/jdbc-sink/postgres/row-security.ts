/** A DELETE silently skips the rows that row-level security hides from the sink's user. */
import type { Client } from "pg";
import type { Refusal } from "../dialect.ts";

/** Changes with the table's policies, and when row-level security is turned on or off. `c` is its row of pg_class. */
export const ROW_SECURITY_SIGNATURE = `CASE WHEN c.relrowsecurity THEN 1 + c.relforcerowsecurity::int
  + (SELECT coalesce(sum(xmin::text::int8), 0) FROM pg_policy WHERE polrelid = c.oid) ELSE 0 END`;

/** The user sees all rows if SELECT and DELETE each have a policy `USING (true)`, and no restrictive one of another kind. */
const FIND_HIDDEN = `
  WITH policies AS (
    SELECT polcmd, polpermissive, pg_get_expr(polqual, polrelid) = 'true' AS is_total FROM pg_policy
    WHERE polrelid = $1 AND polqual IS NOT NULL
      AND EXISTS (SELECT FROM unnest(polroles) role
        WHERE CASE role WHEN 0 THEN true ELSE pg_has_role(role, 'USAGE') END))
  SELECT quote_ident(current_user) AS login FROM unnest('{r,d}'::"char"[]) command
  WHERE row_security_active($1::oid)
    AND (NOT EXISTS (SELECT FROM policies WHERE polcmd IN (command, '*') AND polpermissive AND is_total)
      OR EXISTS (SELECT FROM policies WHERE polcmd IN (command, '*') AND NOT polpermissive AND NOT is_total))`;

/** Null if the user can delete any row of the table. */
export async function hiddenRowsOf(client: Client, oid: string, quotedName: string): Promise<Refusal | null> {
  const [found] = (await client.query(FIND_HIDDEN, [oid])).rows;
  if (found === undefined) return null;
  return {
    cause: `Table ${quotedName} is not written, because row-level security may hide rows from the sink's deletes`,
    remedy:
      `In the copy's database, run: CREATE POLICY odradek ON ${quotedName} TO ${found.login} USING (true). ` +
      `With a restrictive policy, run: ALTER ROLE ${found.login} BYPASSRLS. The sink then goes on by itself`,
  };
}
