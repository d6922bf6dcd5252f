/** The tables of a JDBC sink, in PostgreSQL, MySQL or MariaDB. */

import type { Schema, Value } from "../api/schema.ts";
import { ReadAhead } from "../connectors/change-capture/read-ahead.ts";
import {
  type Change,
  changeOf,
  type Destination,
  destinationOf,
  folded,
  Misfit,
} from "../connectors/jdbc-sink/changes.ts";
import { optionsOf as mysqlOptionsOf } from "../connectors/jdbc-sink/mysql/dialect.ts";
import { literalOf } from "../connectors/jdbc-sink/mysql/types.ts";
import { followsKeys, type SinkOptions } from "../connectors/jdbc-sink/options.ts";
import { begin } from "../connectors/jdbc-sink/postgres/transaction.ts";
import { columnText } from "../connectors/jdbc-sink/types.ts";
import { type Cell, MysqlConnection, quoteName, quoteTable, quoteText } from "../connectors/mysql/connection.ts";
import { connect, destroy } from "../connectors/postgres/connection.ts";
import { quoteIdentifier } from "../connectors/postgres/identifiers.ts";
import { CopyReader } from "../connectors/postgres-source/copy-reader.ts";
import { decodeCopyRow } from "../connectors/postgres-source/snapshot.ts";
import type { NamedValue } from "../connectors/sink-support/values.ts";
import { givingWayInMysql, givingWayInPostgres } from "./giving-way.ts";
import type { CopiedTable, Copy } from "./sides.ts";
import type { StoredValue } from "./stored-values.ts";
import { printsAlike, type Spelling, spellingOf } from "./value-texts.ts";

const LIMITS = { batchSize: 2_000, queueSize: 8_000, queueBytes: 16 << 20 };

/** How one field's column is read. */
interface ColumnReading {
  readonly type: string;
  readonly expression: string;
  expected(value: Value): string;
  expectedOfStored(stored: StoredValue): string | null;
  actual(text: string): string;
}

type ArrayParser = (text: string) => string[];

const TEXT_ARRAY_OID: number = 1009;

type Texts = readonly (string | null | undefined)[];

export function databaseCopy(options: SinkOptions, givesWay: boolean): Copy {
  return {
    upserts: followsKeys(options),
    commitIntervalMs: 0,
    rowsOf(record) {
      const destination = destinationOf(record, options);
      const change = destination && comparedChangeOf(destination, options);
      return change?.kind === "write" ? [{ table: change.table, fields: [...change.key, ...change.fields] }] : [];
    },
    open: (table, fields) => (options.isMysql ? openMysql : openPostgres)(options, table, fields, givesWay),
    close() {},
  };
}

/** The sink skips a record without a whole key, but its row is one that the copy should have. */
function comparedChangeOf(destination: Destination, options: SinkOptions): Change | null {
  try {
    // A record's place in Kafka is nothing that the source has.
    if (options.keyMode !== "kafka") return changeOf(destination, options);
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
  }
  return changeOf(destination, { ...options, keyMode: "none" });
}

/** The source's text, for a column that prints its values in the same way. */
const ifPrintedAlike =
  (column: string, actual: Spelling): ColumnReading["expectedOfStored"] =>
  ({ text, type }) =>
    printsAlike(type, column) ? actual(text) : null;

function copiedTable(
  columns: readonly (ColumnReading | null)[],
  select: (list: string) => ReadAhead<Texts>,
  close: () => void,
): CopiedTable {
  return {
    columnTypes: columns.map((column) => column?.type ?? null),
    expected: (field, value) => (columns[field] as ColumnReading).expected(value),
    expectedOfStored: (field, stored) => (columns[field] as ColumnReading).expectedOfStored(stored),
    async *rows() {
      const reader = select(columns.map((column) => column?.expression ?? "NULL").join(", "));
      for (let rows = await reader.next(1_000); rows !== null; rows = await reader.next(1_000)) {
        yield rows.map((row) =>
          columns.map((column, at) => (column === null || row[at] == null ? null : column.actual(row[at]))),
        );
      }
    },
    close,
  };
}

/** The type of a domain is its base type, and that of an array its elements' type. */
const POSTGRES_COLUMNS = `
  SELECT a.attname AS name, coalesce(e.typname, t.typname) AS type, e.typname IS NOT NULL AS array
  FROM pg_attribute a JOIN pg_type d ON d.oid = a.atttypid
    JOIN pg_type t ON t.oid = coalesce(nullif(d.typbasetype, 0), d.oid)
    LEFT JOIN pg_type e ON e.oid = t.typelem AND t.typcategory = 'A'
  WHERE a.attrelid = to_regclass($1) AND a.attnum > 0 AND NOT a.attisdropped`;

async function openPostgres(
  options: SinkOptions,
  table: string,
  fields: readonly NamedValue[],
  givesWay: boolean,
): Promise<CopiedTable | null> {
  const name = table
    .split(".")
    .slice(-2)
    .map((part) => quoteIdentifier(options.keepsCase ? part : folded(part)))
    .join(".");
  const client = await connect(options.connection);
  try {
    await begin(client, options);
    await client.query("SET LOCAL statement_timeout = 0; SET LOCAL row_security = off");
    const { rows } = await client.query<{ name: string; type: string; array: string }>(POSTGRES_COLUMNS, [name]);
    if (rows.length === 0) {
      destroy(client);
      return null;
    }
    // The driver's parser, because the source's own is a part of what is checked.
    const parseArray: ArrayParser = (await import("pg")).default.types.getTypeParser(TEXT_ARRAY_OID);
    const columns = fields.map((field) => {
      const named = (wanted: string): (typeof rows)[number] | undefined => rows.find((row) => row.name === wanted);
      const row = named(field.name) ?? (options.keepsCase ? undefined : named(folded(field.name)));
      if (row === undefined) return null;
      const name = quoteIdentifier(row.name);
      return row.array === "t"
        ? postgresArrayColumn(field.schema, name, row.type, parseArray)
        : postgresColumn(field.schema, name, row.type);
    });
    const select = (list: string): ReadAhead<Texts> =>
      new CopyReader(client, `COPY (SELECT ${list} FROM ${name}) TO STDOUT`, LIMITS, decodeCopyRow);
    const copied = copiedTable(columns, select, () => destroy(client));
    return givesWay
      ? { ...copied, rows: () => givingWayInPostgres(options.connection, client, copied.rows()) }
      : copied;
  } catch (error) {
    destroy(client);
    throw error;
  }
}

function postgresArrayColumn(
  schema: Schema | null,
  quotedName: string,
  type: string,
  parseArray: ArrayParser,
): ColumnReading {
  const item = postgresColumn(schema?.type === "array" ? schema.valueSchema : null, quotedName, type);
  const spell = <Item>(value: Item | Item[] | null, leaf: (item: Item) => string): unknown =>
    value === null ? null : Array.isArray(value) ? value.map((each) => spell(each, leaf)) : leaf(value);
  return {
    type: `${type}[]`,
    expression: `to_json(${quotedName}::text[])`,
    expected: (value) => JSON.stringify(spell(value, item.expected)),
    // An array type has the name of its elements' type, after an underscore. Bounds may precede the brace.
    expectedOfStored: ({ text, type: stored }) =>
      stored.startsWith("_") && text.startsWith("{") && printsAlike(stored.slice(1), type)
        ? JSON.stringify(spell(parseArray(text), item.actual))
        : null,
    actual: (text) => JSON.stringify(spell<string>(JSON.parse(text), item.actual)),
  };
}

function postgresColumn(schema: Schema | null, quotedName: string, type: string): ColumnReading {
  const name = type === "hstore" ? "json" : type;
  const actual = spellingOf(schema, name);
  const expression = { hstore: `to_json(${quotedName})`, money: `${quotedName}::numeric` }[type] ?? quotedName;
  const expected = (value: Value): string => actual(columnText(schema, value, { name, isArray: false }) as string);
  return { type, expression, expected, expectedOfStored: ifPrintedAlike(type, actual), actual };
}

async function openMysql(
  options: SinkOptions,
  table: string,
  fields: readonly NamedValue[],
  givesWay: boolean,
): Promise<CopiedTable | null> {
  const [name = "", database = options.connection.database] = table.split(".").reverse();
  const open = (): Promise<MysqlConnection> =>
    MysqlConnection.open(mysqlOptionsOf(options), new AbortController().signal);
  const connection = await open();
  try {
    await connection.liftTimeLimit();
    const rows = await connection.query(`SELECT COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA = ${quoteText(database)} AND TABLE_NAME = ${quoteText(name)}`);
    if (rows.length === 0) {
      connection.close();
      return null;
    }
    const types = new Map(rows.map(([column, type]) => [String(column).toLowerCase(), String(type)]));
    const columns = fields.map((field) => {
      const type = types.get(field.name.toLowerCase());
      return type === undefined ? null : mysqlColumn(field.schema, quoteName(field.name), type);
    });
    const select = (list: string): ReadAhead<Texts> => {
      const queue = new ReadAhead<Texts>(connection, LIMITS);
      const add = (cells: Cell[]): void => {
        const texts = cells.map((cell) => (cell === null ? null : String(cell)));
        queue.add(texts, texts.join().length);
      };
      const sql = `SELECT ${list} FROM ${quoteTable(database, name)}`;
      connection.stream(sql, { add, complete: () => queue.complete(), fail: (error) => queue.fail(error) });
      return queue;
    };
    const copied = copiedTable(columns, select, () => connection.close());
    return givesWay
      ? { ...copied, rows: () => givingWayInMysql(open, quoteTable(database, name), copied.rows()) }
      : copied;
  } catch (error) {
    connection.close();
    throw error;
  }
}

function mysqlColumn(schema: Schema | null, quotedName: string, type: string): ColumnReading {
  if (/binary|blob|^geom|point$|linestring|polygon/.test(type)) {
    const expected = (value: Value): string => literalOf(schema, value, type);
    const actual = (hex: string): string => `X'${hex.toLowerCase()}'`;
    const expectedOfStored = ifPrintedAlike(type, (text) => actual(text.slice("\\x".length)));
    return { type, expression: `HEX(${quotedName})`, expected, expectedOfStored, actual };
  }
  const actual = spellingOf(schema, type);
  // A FLOAT's own text has only six digits.
  const expressions: Record<string, string> = { bit: `BIN(${quotedName})`, float: `CAST(${quotedName} AS DOUBLE)` };
  const column = { name: type === "json" ? type : "text", isArray: false };
  // `columnText` rejects a NUL, which MySQL can store.
  const isPlainText = (value: Value): value is string => typeof value === "string" && value.includes("\0");
  const expected = (value: Value): string =>
    actual(isPlainText(value) ? value : (columnText(schema, value, column) as string));
  const expression = expressions[type] ?? `CAST(${quotedName} AS CHAR)`;
  // A BOOLEAN is a TINYINT here.
  const alike = type === "tinyint" && schema?.type === "boolean" ? [type, "bool"] : [type];
  const expectedOfStored = (stored: StoredValue): string | null =>
    alike.some((each) => printsAlike(stored.type, each)) ? actual(stored.text) : null;
  return { type, expression, expected, expectedOfStored, actual };
}
