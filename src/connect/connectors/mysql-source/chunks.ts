/** The queries of an incremental snapshot. */
import { randomUUID } from "node:crypto";
import { type ChunkSource, chunkColumns } from "../change-capture/incremental-snapshots.ts";
import type { Row, TableEvents } from "../change-capture/tables.ts";
import { isLockTimeout, isReadOnly, isTransient, quoteName, quoteTable, quoteText } from "../mysql/connection.ts";
import { capturedTables } from "./catalog.ts";
import { tableCheck, withColumnNames } from "./column-lineage.ts";
import { parseOffset } from "./offset.ts";
import type { SchemaHistory } from "./schema/history.ts";
import { limitLockWaits, type Session } from "./session.ts";
import { tableFilterOf } from "./settings.ts";
import { loadTable, rowDecoder, selectSql } from "./snapshot.ts";
import { type BinlogPosition, OUTSIDE_TRANSACTION } from "./source-block.ts";
import type { Column, Table } from "./table.ts";
import { isBinary } from "./types.ts";

/** A number in quotes would be compared as a double. */
function literalOf(column: Column, text: string): string {
  // These are sorted by their numbers, but would be compared with a text by their labels.
  const { type, labels } = column;
  if (type === "enum") return String(labels.indexOf(text) + 1);
  if (type === "set")
    return String(
      text.split(",").reduce((bits, label) => bits | (label === "" ? 0n : 1n << BigInt(labels.indexOf(label))), 0n),
    );
  if (type === "bit") return String(BigInt(`0x${text.slice(2)}`));
  if (isBinary(column)) return `X${quoteText(text.slice(2))}`;
  return /int|decimal|year/.test(column.type) && /^-?[\d.]+$/.test(text) ? text : quoteText(text);
}

/** The server would use no index for a comparison of tuples. */
function rangeAfter(key: readonly Column[], values: readonly string[]): string {
  const compare = (at: number, operator: string): string =>
    `${quoteName((key[at] as Column).name)} ${operator} ${literalOf(key[at] as Column, values[at] as string)}`;
  return key
    .map((_, last) =>
      key
        .slice(0, last + 1)
        .map((_, at) => compare(at, at === last ? ">" : "="))
        .join(" AND "),
    )
    .join(" OR ");
}

/** The server sorts TEXT and BLOB values by their first `max_sort_length` bytes, which is 1,024 by default. */
const SORTED_CHARACTERS_MAX = 255;

function checkedOrder({ columns }: Table, key: readonly Column[], rows: readonly Row[]): readonly Row[] {
  for (const column of key.filter(({ type }) => /text|blob/.test(type))) {
    const at = columns.indexOf(column);
    if (rows.some((row) => (row[at]?.length ?? 0) > SORTED_CHARACTERS_MAX))
      throw new Error(`the key column ${column.name} has a value that is too long to be sorted exactly`);
  }
  return rows;
}

/**
 * The catalog is ahead of the stream, which may yet read the migration and then discards the chunk. So the refusal is
 * thrown only when the chunk's rows are to become records.
 */
function refusing(
  { description, usedColumns }: TableEvents<BinlogPosition>,
  refusal: Error,
): TableEvents<BinlogPosition> {
  const refuse = (): never => {
    throw refusal;
  };
  const methods = { read: refuse, empty: refuse, insert: refuse, update: refuse, delete: refuse, truncate: refuse };
  return { description, usedColumns, ...methods };
}

export function chunkSource(session: Session, history: SchemaHistory): ChunkSource<BinlogPosition> {
  const { connection, config, filter } = session;
  const described = new WeakMap<TableEvents<BinlogPosition>, Table>();
  const signal = async (id: string, type: string): Promise<void> => {
    const [database = "", name = ""] = config["signal.data.collection"].split(".");
    await connection.query(
      `INSERT INTO ${quoteTable(database, name)} VALUES (${quoteText(id)}, ${quoteText(type)}, NULL)`,
    );
  };
  return {
    signal,
    isTransient,
    isReadOnly,
    isLockTimeout,
    tables: (lists) => capturedTables(connection, lists ? tableFilterOf({ ...config, ...lists }) : filter),
    async describe(name) {
      const table = filter.captures(name) ? await loadTable(session, connection, history, name) : null;
      if (table === null) return null;
      const refusal = await tableCheck(session, history, name)(withColumnNames(name, table.columns));
      const events = refusal === null ? session.tableEvents(table) : refusing(session.tableEvents(table), refusal);
      described.set(events, table);
      return events;
    },
    async read(events, { filter: condition, after, size, isReading }) {
      const table = described.get(events) as Table;
      const key = table.keyColumns.flatMap((name) => table.columns.filter((column) => column.name === name));
      const unordered = key.find(({ type }) => type === "float");
      if (unordered !== undefined) throw new Error(`a key column of the type ${unordered.type} is not supported`);
      // Commits become visible in the binlog's order. After this one, the query sees all that the stream has passed.
      if (!isReading) await signal(`${randomUUID()}-open`, "snapshot-window-open");
      const where = `(${after === null ? "true" : rangeAfter(key, after)}) AND (${condition ?? "true"}\n)`;
      const order = key.map(({ name }) => `${quoteTable(table.schema, table.name)}.${quoteName(name)}`);
      await connection.query("START TRANSACTION READ ONLY");
      try {
        // From here the table cannot change, but it may have since it was described.
        await connection.query(`SELECT 1 FROM ${quoteTable(table.schema, table.name)} LIMIT 0`);
        if (!Bun.deepEquals(await loadTable(session, connection, history, table), table)) return null;
        const sql = `${selectSql(table, chunkColumns(events))} WHERE ${where} ORDER BY ${order} LIMIT ${size}`;
        return checkedOrder(table, key, (await connection.query(sql)).map(rowDecoder(table)));
      } finally {
        await connection.query("ROLLBACK");
      }
    },
    async count({ description: { schema, name } }) {
      const counter = await session.connect();
      try {
        await limitLockWaits(counter, config);
        await counter.liftTimeLimit();
        return Number((await counter.query(`SELECT COUNT(*) FROM ${quoteTable(schema, name)}`))[0]?.[0]);
      } finally {
        counter.close();
      }
    },
    positionAt(offset) {
      const { file, pos } = parseOffset(offset);
      return { ...OUTSIDE_TRANSACTION, file, pos, offset, timeMicros: Date.now() * 1000, snapshot: "incremental" };
    },
  };
}

/**
 * See `RereadParts.writers`. With semi-synchronous replication, a commit is in the binlog while it waits for a replica.
 * Commits wait in groups, and the next group may be logged already. So they have ended when no session waits, or when
 * the count of finished waits has changed twice.
 */
export async function waitingCommits({ connection }: Session): Promise<() => Promise<boolean>> {
  const counts = new Set<number>();
  return async () => {
    const rows = await connection.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%'");
    const sum = (pattern: RegExp): number =>
      rows.reduce((total, [name, value]) => total + (pattern.test(String(name)) ? Number(value) : 0), 0);
    return sum(/_wait_sessions$/) === 0 || counts.add(sum(/_(yes|no)_tx$/)).size > 2;
  };
}
