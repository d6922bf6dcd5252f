/** Reads a MySQL or MariaDB source's tables as its snapshot does. It needs no binlog, and blocks no writer. */
import type { SourceTaskContext } from "../api/connector.ts";
import type { SourceMap } from "../api/records.ts";
import type { RawConfig } from "../api/settings.ts";
import { topicOf } from "../connectors/change-capture/names.ts";
import { parseReadings } from "../connectors/change-capture/reading-state.ts";
import { qualifiedName, type TableName } from "../connectors/change-capture/table-filter.ts";
import { quoteTable } from "../connectors/mysql/connection.ts";
import { capturedTables } from "../connectors/mysql-source/catalog.ts";
import { SchemaHistory } from "../connectors/mysql-source/schema/history.ts";
import { limitLockWaits, openSession } from "../connectors/mysql-source/session.ts";
import { currentSettings, validateSettings } from "../connectors/mysql-source/settings.ts";
import { loadTable, readSnapshot } from "../connectors/mysql-source/snapshot.ts";
import { OUTSIDE_TRANSACTION } from "../connectors/mysql-source/source-block.ts";
import { givingWayInMysql } from "./giving-way.ts";
import type { Source, SourceTable } from "./sides.ts";
import { keepingRows, sampleOf } from "./stored-values.ts";

const POSITION = { ...OUTSIDE_TRANSACTION, offset: {}, file: "", pos: 0, timeMicros: 0, snapshot: "true" } as const;

/** `connector` is mysql or mariadb. */
export async function openMysqlSource(
  connector: string,
  written: RawConfig,
  warn: (message: string) => void,
  givesWay: boolean,
  offset: SourceMap,
): Promise<Source> {
  const { config, raw } = currentSettings(written);
  validateSettings(config, raw);
  const closing = new AbortController();
  const log: SourceTaskContext["log"] = (level, message) => (level === "warn" ? warn(message) : undefined);
  // A snapshot uses nothing else of a task's context.
  const context = { rawConfig: raw, log } as SourceTaskContext;
  const hasDebeziumTypes = ["auto", "debezium"].includes(config["odradek.column.types"]);
  const point = { file: "", pos: 0, gtids: null, server: null, fileCreated: null, definitions: null, hasDebeziumTypes };
  try {
    const withoutBinlog = { ...config, "snapshot.mode": "initial_only" };
    const plain = await openSession(connector, withoutBinlog, context, closing.signal, hasDebeziumTypes);
    const { hidden } = plain.events.hooks;
    hidden.restore(parseReadings(offset).hidden);
    const session: typeof plain = {
      ...plain,
      tableEvents: (table) => keepingRows(plain.tableEvents(table), config, hidden),
    };
    const history = new SchemaHistory(session, null, null);
    const tableOf = (name: TableName): SourceTable => ({
      name: qualifiedName(name),
      topic: topicOf(name, config),
      async sample() {
        const table = await loadTable(session, session.connection, history, name);
        return table === null ? [] : sampleOf(session.tableEvents(table), POSITION);
      },
      async *records() {
        const quoted = quoteTable(name.schema, name.name);
        const reader = await session.connect();
        try {
          await limitLockWaits(reader, config);
          await reader.liftTimeLimit();
          await reader.query("START TRANSACTION READ ONLY");
          // The lock keeps the table's columns as they are.
          await reader.query(`SELECT 1 FROM ${quoted} LIMIT 0`);
          const scan = readSnapshot(session, reader, [name], point, history);
          for await (const { records } of givesWay ? givingWayInMysql(session.connect, quoted, scan) : scan)
            yield records;
        } finally {
          reader.close();
        }
      },
    });
    const tables = await capturedTables(session.connection, session.filter);
    return { tables: tables.map(tableOf), close: () => closing.abort() };
  } catch (error) {
    closing.abort();
    throw error;
  }
}
