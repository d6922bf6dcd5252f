/** One connection to PostgreSQL: its tables, and the statements that define and write them. */
import type { Client } from "pg";
import type { SinkTaskContext } from "../../../api/connector.ts";
import { DataError } from "../../../api/errors.ts";
import { connect, disconnect } from "../../postgres/connection.ts";
import { quoteIdentifier, quoteLiteral, quoteTable } from "../../postgres/identifiers.ts";
import type { NamedValue } from "../../sink-support/values.ts";
import { checkName, folded, shown } from "../changes.ts";
import { type Column, OWN_COMMENT, type Table, type Target, type TargetName } from "../dialect.ts";
import type { SinkOptions } from "../options.ts";
import type { Group, Row } from "../rows.ts";
import { columnText, newColumnType } from "../types.ts";
import { AS_REPLICA, AS_USUAL, foreignKeyRuleOf, triggerSignatureSql } from "./foreign-keys.ts";
import { keepingPrivileges, makePrivate } from "./privileges.ts";
import { hiddenRowsOf, ROW_SECURITY_SIGNATURE } from "./row-security.ts";
import { deleteSql, findSql, insertAbsentSql, insertSql, parametersOf, updateSql, upsertSql } from "./statements.ts";
import { begin } from "./transaction.ts";

interface PostgresTable extends Table {
  readonly oid: string;
  /** Changes with the columns' names and types, and with the foreign keys, triggers and policies. */
  readonly signature: string;
}

const SIGNATURE = `(SELECT coalesce(sum(hashtextextended(attname::text, atttypid::int8)), 0)
  FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0) + ${triggerSignatureSql("c.oid")}
  + ${ROW_SECURITY_SIGNATURE} AS signature`;

const FIND_SIGNATURES = `SELECT c.oid, ${SIGNATURE} FROM pg_class c WHERE c.oid = ANY ($1)`;

const FIND_TABLE = `
  SELECT c.oid, c.relkind, c.relrowsecurity, n.nspname, obj_description(c.oid, 'pg_class') AS comment, ${SIGNATURE}
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relname = $2 AND c.relkind IN ('r', 'p', 'v', 'f') AND n.nspname <> 'pg_catalog'
    AND (n.nspname = $1 OR $1 IS NULL AND n.nspname = ANY (current_schemas(false)))
  ORDER BY array_position(current_schemas(false), n.nspname) LIMIT 1`;

const FIND_COLUMNS = `
  WITH RECURSIVE columns AS (
    SELECT attname, attgenerated, attidentity, atttypid, format_type(atttypid, atttypmod) AS declaration,
      col_description(attrelid, attnum) AS comment
    FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
    UNION ALL
    SELECT attname, attgenerated, attidentity, typbasetype, declaration, comment
    FROM columns JOIN pg_type t ON t.oid = atttypid WHERE typtype = 'd')
  SELECT attname, attgenerated, attidentity, declaration, comment, nspname, t.typname, e.typname AS element
  FROM columns JOIN pg_type t ON t.oid = atttypid AND t.typtype <> 'd' JOIN pg_namespace n ON n.oid = t.typnamespace
    LEFT JOIN pg_type e ON e.oid = t.typelem AND t.typcategory = 'A'`;

const FIND_KEYS = `
  SELECT json_agg(a.attname) AS names FROM pg_index i, unnest(i.indkey::int2[]) WITH ORDINALITY k (attnum, position),
    pg_attribute a
  WHERE i.indrelid = $1 AND i.indisunique AND i.indpred IS NULL AND i.indexprs IS NULL
    AND k.position <= i.indnkeyatts AND a.attrelid = i.indrelid AND a.attnum = k.attnum
  GROUP BY i.indexrelid`;

const KINDS = new Map(
  Object.entries({
    bool: "boolean",
    int2: "smallint",
    int4: "integer",
    int8: "bigint",
    float4: "real",
    float8: "double precision",
    varchar: "text",
    bpchar: "text",
  }),
);

function kindOfColumn(type: string, declaration: string, isArray: boolean): string {
  const [, places] = /^numeric\(\d+,(\d+)\)/.exec(declaration) ?? [];
  return (places === undefined ? (KINDS.get(type) ?? type) : `numeric(${places})`) + (isArray ? "[]" : "");
}

/** ALTER TABLE accepts no parameters. */
function defaultClause(schema: NamedValue["schema"]): string {
  const type = newColumnType(schema, null);
  const text = columnText(schema, schema?.defaultValue ?? null, {
    name: type.replace("[]", ""),
    isArray: type.endsWith("[]"),
  });
  return text === null ? "" : ` DEFAULT ${quoteLiteral(text)}`;
}

export class PostgresTarget implements Target {
  readonly shareLock = "FOR SHARE";
  readonly nameType = "text";
  readonly format = columnText;
  readonly literal = quoteLiteral;
  readonly #client: Client;
  readonly #options: SinkOptions;
  #isInTransaction = false;
  #skipsForeignKeys = false;

  static async open(options: SinkOptions, context: Pick<SinkTaskContext, "signal">): Promise<PostgresTarget> {
    return new PostgresTarget(await connect({ ...options.connection, signal: context.signal }), options);
  }

  private constructor(client: Client, options: SinkOptions) {
    this.#client = client;
    this.#options = options;
  }

  nameOf(table: string): TargetName {
    const parts = table.split(".");
    if (parts.length === 3 && parts[0] === this.#options.connection.database) parts.shift();
    if (parts.length > 2) {
      throw new DataError(`${shown(table)} is not [SCHEMA.]TABLE: set table.name.format, or rename the topic`);
    }
    return { schema: parts.length === 2 ? this.#checked(parts[0]!) : null, name: this.#checked(parts.at(-1)!) };
  }

  quote({ schema, name }: TargetName): string {
    return quoteTable(schema, name);
  }

  /** Only a transaction has the sink's search path. */
  query(sql: string): Promise<(string | null)[][]> {
    return this.transaction(async () => (await this.#client.query({ text: sql, rowMode: "array" })).rows ?? []);
  }

  async transaction<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isInTransaction) return work();
    await begin(this.#client, this.#options);
    this.#isInTransaction = true;
    try {
      const result = await work();
      await this.#client.query("COMMIT");
      return result;
    } catch (error) {
      await this.#client.query("ROLLBACK");
      throw error;
    } finally {
      this.#isInTransaction = false;
      this.#skipsForeignKeys = false;
    }
  }

  /** IF NOT EXISTS still fails when two tasks create a table at once. */
  exclusively<T>({ name }: TargetName, work: () => Promise<T>): Promise<T> {
    return this.transaction(async () => {
      await this.#client.query("SELECT pg_advisory_xact_lock(hashtext('odradek-connect'), hashtext($1))", [name]);
      return work();
    });
  }

  impatiently(work: () => Promise<void>): Promise<void> {
    return this.transaction(async () => {
      await this.query("SET LOCAL lock_timeout = '2s'");
      await work();
    });
  }

  async schemasWith(name: string): Promise<string[]> {
    const rows = await this.query(`SELECT nspname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE relname = ${quoteLiteral(name)} AND relkind = 'r' AND has_table_privilege(c.oid, 'SELECT')`);
    return rows.map(([schema]) => schema as string);
  }

  async exists(name: TargetName): Promise<boolean> {
    return (await this.query(`SELECT to_regclass(${quoteLiteral(this.quote(name))})`))[0]?.[0] !== null;
  }

  describe({ schema, name }: TargetName): Promise<PostgresTable | null> {
    return this.transaction(async () => {
      const [found] = (await this.#client.query(FIND_TABLE, [schema, name])).rows;
      if (found === undefined) return null;
      const columns = new Map<string, Column>();
      for (const row of (await this.#client.query(FIND_COLUMNS, [found.oid])).rows) {
        const type = { name: row.element ?? row.typname, isArray: row.element !== null };
        columns.set(row.attname, {
          name: row.attname,
          quotedName: quoteIdentifier(row.attname),
          type,
          cast: quoteTable(row.nspname, row.typname),
          declaration: row.declaration,
          kind: kindOfColumn(type.name, row.declaration, type.isArray),
          isGenerated: row.attgenerated !== "",
          isFixed: row.attidentity === "a",
          isOwn: row.comment?.startsWith(OWN_COMMENT) === true,
        });
      }
      const keys = /[rp]/.test(found.relkind) ? (await this.#client.query(FIND_KEYS, [found.oid])).rows : null;
      const { oid, signature, nspname, comment } = found;
      const uniqueKeys = keys?.map(({ names }) => JSON.parse(names) as string[]) ?? null;
      return {
        oid,
        signature,
        schema: nspname,
        name,
        quotedName: quoteTable(nspname, name),
        columns,
        uniqueKeys,
        comment: comment ?? "",
        foreignKeys: await foreignKeyRuleOf(this.#client, oid, quoteTable(nspname, name)),
        hiddenRows:
          found.relrowsecurity === "t" ? await hiddenRowsOf(this.#client, oid, quoteTable(nspname, name)) : null,
      };
    });
  }

  /** A cast to a column's former type may round a value. */
  async areCurrent(tables: readonly PostgresTable[]): Promise<boolean> {
    const { rows } = await this.#client.query(FIND_SIGNATURES, [tables.map(({ oid }) => oid)]);
    const signatures = new Map(rows.map(({ oid, signature }) => [oid, signature]));
    return tables.every(({ oid, signature }) => signatures.get(oid) === signature);
  }

  columnOf(table: Table, field: string): Column | undefined {
    return table.columns.get(field) ?? (this.#options.keepsCase ? undefined : table.columns.get(folded(field)));
  }

  kindOf({ schema, value }: NamedValue): string {
    return newColumnType(schema, value);
  }

  async create(
    name: TargetName,
    key: readonly NamedValue[],
    fields: readonly NamedValue[],
    comment: string,
  ): Promise<void> {
    const [table, all] = [this.quote(name), [...key, ...fields]];
    const primary = key.length === 0 ? [] : [`PRIMARY KEY (${key.map((field) => this.#column(field)).join(", ")})`];
    await this.query(`CREATE TABLE ${table} (${[...all.map((field) => this.#defined(field)), ...primary].join(", ")})`);
    await this.query(
      `COMMENT ON TABLE ${table} IS ${quoteLiteral(comment.replaceAll("\0", "").toWellFormed())}; ${this.#comments(table, all)}`,
    );
  }

  async addColumns({ quotedName }: Table, fields: readonly NamedValue[], fills: boolean): Promise<void> {
    const additions = fields.map(
      (field) => `ADD COLUMN ${this.#defined(field)}${fills ? defaultClause(field.schema) : ""}`,
    );
    await this.query(`ALTER TABLE ${quotedName} ${additions.join(", ")}; ${this.#comments(quotedName, fields)}`);
  }

  async widen(table: Table, { quotedName, kind }: Column, field: NamedValue): Promise<void> {
    const type = this.kindOf(field);
    // PostgreSQL casts a boolean to no number but an integer.
    const through =
      kind.startsWith("boolean") && !type.startsWith("text") ? `::${kind.replace("boolean", "integer")}` : "";
    await this.query(
      `ALTER TABLE ${table.quotedName} ALTER ${quotedName} TYPE ${type} USING ${quotedName}${through}::${type}`,
    );
  }

  makePrivate(work: TargetName, table: Table): Promise<void> {
    return makePrivate(this, this.quote(work), table);
  }

  async makePublic(name: TargetName): Promise<void> {
    await this.query(`GRANT SELECT ON ${this.quote(name)} TO PUBLIC`);
  }

  async additionsTo({ oid }: PostgresTable): Promise<string[]> {
    const rows = await this.query(`
      SELECT format('index %s', indexrelid::regclass) FROM pg_index WHERE indrelid = ${oid} AND NOT indisprimary
      UNION ALL SELECT format('trigger %I', tgname) FROM pg_trigger WHERE tgrelid = ${oid} AND NOT tgisinternal`);
    return rows.map(([name]) => name as string);
  }

  replace(table: Table, next: Table): Promise<void> {
    const swap = `DROP TABLE ${table.quotedName}; ALTER TABLE ${next.quotedName} RENAME TO ${quoteIdentifier(table.name)}`;
    return this.transaction(() => keepingPrivileges(this, table, next, () => this.query(swap)));
  }

  async write(group: Group): Promise<readonly Row[]> {
    const [row] = group;
    const { insertMode } = this.#options;
    const parameters = parametersOf(group);
    const count = async (sql: string | null): Promise<number> =>
      sql === null ? 0 : ((await this.#client.query(sql, parameters)).rowCount ?? 0);
    const fixed = insertMode === "insert" ? [] : row.columns.slice(row.keyLength).filter(({ isFixed }) => isFixed);
    if (fixed.length > 0 && (await this.hasRow(group, fixed))) {
      throw new DataError(
        `The record changes an identity column of ${row.table.quotedName}, which needs ALTER COLUMN … SET GENERATED BY DEFAULT`,
      );
    }
    // PostgreSQL rejects the truncation of a table that another one refers to, in any role.
    if (row.kind === "truncate")
      await count(`${this.#skipsForeignKeys ? "DELETE FROM" : "TRUNCATE"} ${row.table.quotedName}`);
    else if (row.kind === "delete") await count(deleteSql(row));
    else if (insertMode === "update") await count(updateSql(row));
    else if (insertMode === "insert") await count(insertSql(row));
    else if (row.unchanged.length === 0) await count(upsertSql(row));
    else if ((await count(updateSql(row))) < group.length) {
      const { rows } = await this.#client.query({ text: insertAbsentSql(row), values: parameters, rowMode: "array" });
      const keys = new Set(rows.map((key) => key.join("\0")));
      return group.filter(({ values }) => keys.has(values.slice(0, row.keyLength).join("\0")));
    }
    return [];
  }

  async hasRow(group: Group, changed?: readonly Column[]): Promise<boolean> {
    return (await this.#client.query(findSql(group[0], changed), parametersOf(group))).rows.length > 0;
  }

  async skipForeignKeys(skips: boolean): Promise<void> {
    if (skips !== this.#skipsForeignKeys) await this.#client.query(skips ? AS_REPLICA : AS_USUAL);
    this.#skipsForeignKeys = skips;
  }

  close(): Promise<void> {
    return disconnect(this.#client);
  }

  #checked(name: string): string {
    checkName(name);
    return this.#options.keepsCase ? name : folded(name);
  }

  #column({ name }: NamedValue): string {
    return quoteIdentifier(this.#checked(name));
  }

  #defined(field: NamedValue): string {
    return `${this.#column(field)} ${this.kindOf(field)}`;
  }

  #comments(table: string, fields: readonly NamedValue[]): string {
    return fields.map((field) => `COMMENT ON COLUMN ${table}.${this.#column(field)} IS '${OWN_COMMENT}'`).join("; ");
  }
}
