/** One connection to MySQL or MariaDB: its tables, and the statements that define them. */
import { createHash } from "node:crypto";
import { DataError, RetriableError } from "../../../api/errors.ts";
import type { Schema, Value } from "../../../api/schema.ts";
import { type MysqlConnection, quoteName, quoteTable, quoteText } from "../../mysql/connection.ts";
import type { NamedValue } from "../../sink-support/values.ts";
import { shown } from "../changes.ts";
import { type Column, OWN_COMMENT, type Table, type Target, type TargetName } from "../dialect.ts";
import type { SinkOptions } from "../options.ts";
import type { Group, Row } from "../rows.ts";
import type { ColumnType } from "../types.ts";
import { MysqlStatements } from "./statements.ts";
import { type KeyText, keyTextLength, kindOfDeclaration, literalOf, mysqlColumnType } from "./types.ts";

const LOCK_SECONDS = 60;

function checked(name: string): string {
  if (/^[^\0\ud800-\udfff]{0,63}[^\0\ud800-\udfff ]$/.test(name)) return name;
  throw new DataError(`${shown(name)} is not a MySQL name: it needs 1 to 64 characters, and no NUL or emoji`);
}

const defined = ({ name, schema, value }: NamedValue, key: KeyText | null, more = ""): string =>
  `${quoteName(checked(name))} ${mysqlColumnType(schema, value, key)}${more} COMMENT '${OWN_COMMENT}'`;

function defaultClause({ schema, value }: NamedValue): string {
  const type = mysqlColumnType(schema, value, null).replace(/\W.*/, "").replace("boolean", "tinyint");
  return (schema?.defaultValue ?? null) === null
    ? ""
    : ` DEFAULT (${literalOf(schema, schema?.defaultValue ?? null, type)})`;
}

export class MysqlTarget implements Target {
  readonly shareLock = "LOCK IN SHARE MODE";
  readonly nameType = "varbinary(700)";
  readonly literal = quoteText;
  readonly #connection: MysqlConnection;
  readonly #database: string;
  readonly #statements: MysqlStatements;
  readonly #kinds = new WeakMap<Schema, string>();
  #isInTransaction = false;
  #skipsForeignKeys = false;

  constructor(connection: MysqlConnection, options: SinkOptions) {
    this.#connection = connection;
    this.#database = options.connection.database;
    this.#statements = new MysqlStatements(connection, options);
  }

  nameOf(table: string): TargetName {
    const [name = "", schema = this.#database, ...rest] = table.split(".").reverse().map(checked);
    if (rest.length > 0)
      throw new DataError(`${shown(table)} is not [DATABASE.]TABLE: set table.name.format, or rename the topic`);
    if (/^(mysql|sys|(performance|information)_schema)$/i.test(schema))
      throw new DataError(`${shown(table)} is in a database of the system`);
    return { schema, name };
  }

  quote({ schema, name }: TargetName): string {
    return quoteTable(schema ?? this.#database, name);
  }

  async query(sql: string): Promise<(string | null)[][]> {
    return (await this.#connection.query(sql)).map((row) => row.map((cell) => cell?.toString() ?? null));
  }

  async transaction<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isInTransaction) return work();
    await this.query("BEGIN");
    this.#isInTransaction = true;
    try {
      const result = await work();
      await this.query("COMMIT");
      return result;
    } catch (error) {
      await this.query("ROLLBACK");
      throw error;
    } finally {
      this.#isInTransaction = false;
      await this.skipForeignKeys(false);
    }
  }

  async exclusively<T>(name: TargetName, work: () => Promise<T>): Promise<T> {
    const lock = `'odradek-${createHash("sha256").update(this.quote(name)).digest("hex").slice(0, 40)}'`;
    if ((await this.query(`SELECT GET_LOCK(${lock}, ${LOCK_SECONDS})`))[0]?.[0] !== "1")
      throw new RetriableError(`Another task is still changing ${this.quote(name)}`);
    try {
      return await work();
    } finally {
      await this.query(`DO RELEASE_LOCK(${lock})`);
    }
  }

  async impatiently(work: () => Promise<void>): Promise<void> {
    await this.query("SET lock_wait_timeout = 2");
    await work().finally(() => this.query("SET lock_wait_timeout = DEFAULT"));
  }

  async schemasWith(name: string): Promise<string[]> {
    const rows = await this.query(
      `SELECT TABLE_SCHEMA FROM information_schema.TABLES WHERE TABLE_NAME = ${quoteText(name)}`,
    );
    return rows.map(([schema]) => schema as string);
  }

  async exists(name: TargetName): Promise<boolean> {
    return (await this.query(`SELECT 1 FROM information_schema.TABLES ${this.#where(name)}`)).length > 0;
  }

  /** The columns are by their names in lower case, because MySQL ignores their case. */
  async describe(name: TargetName): Promise<Table | null> {
    const where = this.#where(name);
    const rows = (await this.query(`SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, EXTRA, COLUMN_COMMENT, COLLATION_NAME
      FROM information_schema.COLUMNS ${where}`)) as [string, string, string, string, string, string | null][];
    if (rows.length === 0) return null;
    const columns = rows.map(([column, type, fullType, extra, comment, collation]): [string, Column] => {
      const declaration = collation === null ? fullType : `${fullType} COLLATE ${collation}`;
      return [
        column.toLowerCase(),
        {
          name: column,
          quotedName: quoteName(column),
          type: { name: type, isArray: false },
          cast: type,
          declaration,
          kind: kindOfDeclaration(declaration),
          isGenerated: /(VIRTUAL|STORED) GENERATED/.test(extra),
          isOwn: comment.startsWith(OWN_COMMENT),
        },
      ];
    });
    const indexed = await this.query(
      `SELECT INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS ${where} AND NON_UNIQUE = 0`,
    );
    const uniqueKeys = Array.from(Map.groupBy(indexed, ([index]) => index).values(), (parts) =>
      parts.map(([, column]) => column ?? ""),
    );
    const [[comment] = []] = await this.query(`SELECT TABLE_COMMENT FROM information_schema.TABLES ${where}`);
    return {
      ...name,
      quotedName: this.quote(name),
      columns: new Map(columns),
      uniqueKeys,
      comment: comment ?? "",
      foreignKeys: "off",
    };
  }

  /** Values are literals, which the server converts to the column's present type. */
  async areCurrent(): Promise<boolean> {
    return true;
  }

  columnOf(table: Table, field: string): Column | undefined {
    return table.columns.get(field.toLowerCase());
  }

  kindOf({ schema, value }: NamedValue): string {
    const compute = (): string => kindOfDeclaration(mysqlColumnType(schema, value, null));
    return schema === null ? compute() : this.#kinds.getOrInsertComputed(schema, compute);
  }

  async create(
    name: TargetName,
    key: readonly NamedValue[],
    fields: readonly NamedValue[],
    comment: string,
  ): Promise<void> {
    const keyText = await this.#keyText(key);
    const columns = [...key.map((field) => defined(field, keyText)), ...fields.map((field) => defined(field, null))];
    const primary = key.length === 0 ? [] : [`PRIMARY KEY (${key.map((field) => quoteName(field.name))})`];
    // A comment cannot have a character of four bytes.
    const text = quoteText(comment.replace(/[\ud800-\udfff]/g, "?"));
    await this.query(`CREATE TABLE ${this.quote(name)} (${[...columns, ...primary]}) COMMENT ${text}`);
  }

  async addColumns(table: Table, fields: readonly NamedValue[], fills: boolean): Promise<void> {
    const additions = fields.map((field) => `ADD COLUMN ${defined(field, null, fills ? defaultClause(field) : "")}`);
    await this.query(`ALTER TABLE ${table.quotedName} ${additions}`);
  }

  async widen(table: Table, { name }: Column, field: NamedValue, key: readonly NamedValue[]): Promise<void> {
    const keyText = key.includes(field) ? await this.#keyText(key) : null;
    await this.query(
      `ALTER TABLE ${table.quotedName} MODIFY ${defined({ ...field, name }, keyText, keyText ? " NOT NULL" : "")}`,
    );
  }

  /** Only the grants on the whole database apply to a new table, and those cover the copy too. */
  async makePrivate(): Promise<void> {}

  /** MySQL has no grant for all users. A user with a grant on the whole database can read the table. */
  async makePublic(): Promise<void> {}

  async additionsTo(table: Table): Promise<string[]> {
    const indexes = await this.query(
      `SELECT DISTINCT INDEX_NAME FROM information_schema.STATISTICS ${this.#where(table)} AND INDEX_NAME <> 'PRIMARY'`,
    );
    const triggers = await this.query(`SELECT TRIGGER_NAME FROM information_schema.TRIGGERS
      WHERE EVENT_OBJECT_SCHEMA = ${quoteText(table.schema ?? this.#database)}
        AND EVENT_OBJECT_TABLE = ${quoteText(table.name)}`);
    return [...indexes.map(([name]) => `index ${name}`), ...triggers.map(([name]) => `trigger ${name}`)];
  }

  /** Privileges belong to a table's name. */
  async replace(table: Table, next: Table, spare: TargetName): Promise<void> {
    await this.query(`DROP TABLE IF EXISTS ${this.quote(spare)}`);
    await this.query(
      `RENAME TABLE ${table.quotedName} TO ${this.quote(spare)}, ${next.quotedName} TO ${table.quotedName}`,
    );
  }

  format(schema: Schema | null, value: Value, type: ColumnType): string {
    return literalOf(schema, value, type.name);
  }

  write(group: Group): Promise<readonly Row[]> {
    return this.#statements.write(group);
  }

  hasRow(group: Group): Promise<boolean> {
    return this.#statements.hasRow(group);
  }

  /** Any user may do so, and triggers still fire. In MySQL, the value `DEFAULT` would leave the checks off. */
  async skipForeignKeys(skips: boolean): Promise<void> {
    if (skips !== this.#skipsForeignKeys)
      await this.query(`SET foreign_key_checks = ${skips ? 0 : "@@GLOBAL.foreign_key_checks"}`);
    this.#skipsForeignKeys = skips;
  }

  async close(): Promise<void> {
    this.#connection.close();
  }

  #where({ schema, name }: TargetName): string {
    return `WHERE TABLE_SCHEMA = ${quoteText(schema ?? this.#database)} AND TABLE_NAME = ${quoteText(name)}`;
  }

  async #keyText(key: readonly NamedValue[]): Promise<KeyText> {
    const isMariaDb = /mariadb/i.test((await this.query("SELECT VERSION()"))[0]?.[0] ?? "");
    return { collation: isMariaDb ? "utf8mb4_nopad_bin" : "utf8mb4_0900_bin", length: keyTextLength(key) };
  }
}
