/** Reads a PostgreSQL source's tables as its snapshot does. It needs no slot, and changes nothing. */

import type { Client } from "pg";
import type { SourceMap } from "../api/records.ts";
import type { RawConfig } from "../api/settings.ts";
import { topicOf } from "../connectors/change-capture/names.ts";
import { parseReadings } from "../connectors/change-capture/reading-state.ts";
import { qualifiedName } from "../connectors/change-capture/table-filter.ts";
import { destroy } from "../connectors/postgres/connection.ts";
import { Database, queryOn } from "../connectors/postgres-source/database.ts";
import { loadTypes } from "../connectors/postgres-source/events/catalog.ts";
import { createEvents } from "../connectors/postgres-source/events/events.ts";
import { type CapturedTable, capturedTables } from "../connectors/postgres-source/publication.ts";
import {
  connectionOptions,
  currentSettings,
  tableFilterOf,
  validateSettings,
} from "../connectors/postgres-source/settings.ts";
import { fromClause, loadForReading, readSnapshot } from "../connectors/postgres-source/snapshot.ts";
import { givingWayInPostgres } from "./giving-way.ts";
import type { Source, SourceTable } from "./sides.ts";
import { keepingRows, sampleOf } from "./stored-values.ts";

const POSITION = { offset: {}, lsn: 0, lastCommitLsn: null, txId: null, timeMicros: 0, snapshot: "true" } as const;

export async function openPostgresSource(
  written: RawConfig,
  warn: (message: string) => void,
  givesWay: boolean,
  offset: SourceMap,
): Promise<Source> {
  const { config, raw } = currentSettings(written);
  validateSettings(config, raw);
  const closing = new AbortController();
  const options = { ...connectionOptions(config), signal: closing.signal };
  const database = new Database(options, config["database.query.timeout.ms"]);
  const plain = createEvents(config, raw, { database: config["database.dbname"], sourcePartition: {}, warn });
  plain.hooks.hidden.restore(parseReadings(offset).hidden);
  const events: typeof plain = {
    ...plain,
    table: (table, types) => keepingRows(plain.table(table, types), config, plain.hooks.hidden),
  };

  const tableOf = (captured: CapturedTable): SourceTable => ({
    name: qualifiedName(captured),
    topic: topicOf(captured, config),
    async sample() {
      const table = await loadForReading(database.query, captured, config, events);
      return table === null ? [] : sampleOf(events.table(table, await loadTypes(database.query, table)), POSITION);
    },
    async *records() {
      const client: Client = await database.open("sql");
      try {
        // The lock keeps the table's columns as they are. With row_security off, a policy that hides rows is an error.
        await queryOn(client)(`BEGIN READ ONLY; SET row_security = off;
          SET lock_timeout = ${config["snapshot.lock.timeout.ms"]}; SELECT ${fromClause(captured)} LIMIT 0`);
        const scan = readSnapshot(client, [captured], 0, config, events, () => {});
        for await (const { records } of givesWay ? givingWayInPostgres(options, client, scan) : scan) yield records;
      } finally {
        destroy(client);
      }
    },
  });

  try {
    const tables = await capturedTables(database.query, config, tableFilterOf(config));
    return { tables: tables.map(tableOf), close: () => closing.abort() };
  } catch (error) {
    closing.abort();
    throw error;
  }
}
