/** What `validate` asks the server: whether it can be reached, decodes its log, and grants what the task needs. */

import type { RawConfig } from "../../api/settings.ts";
import { isMask } from "../change-capture/column-rules.ts";
import { HiddenColumns } from "../change-capture/hidden-columns.ts";
import { blindSpotWarnings, refuseSharedTopics } from "../change-capture/names.ts";
import { RowFormats } from "../change-capture/row-format.ts";
import { qualifiedName } from "../change-capture/table-filter.ts";
import { tryConnection } from "../postgres/connection.ts";
import { findBlindSpots } from "./blind-spots.ts";
import { queryOn } from "./database.ts";
import type { Query } from "./events/catalog.ts";
import {
  type CapturedTable,
  capturedTables,
  checkNewPublication,
  publishedTables,
  rejectedStatementsWarning,
} from "./publication.ts";
import { type Config, connectionOptions, tableFilterOf, takesSnapshot } from "./settings.ts";
import { loadShapesOf } from "./table-shapes.ts";

export async function checkWalLevel(query: Query): Promise<void> {
  const level = (await query("SHOW wal_level"))[0]?.[0];
  if (level === "logical") return;
  throw new Error(`wal_level is ${level}: run ALTER SYSTEM SET wal_level = logical, and restart PostgreSQL`);
}

/** A standby decodes its log only since PostgreSQL 16, and can create no publication. */
export async function checkStandby(query: Query, config: Config): Promise<void> {
  const [[isStandby, version] = []] = await query("SELECT pg_is_in_recovery(), current_setting('server_version_num')");
  if (isStandby !== "t") return;
  const [name, remedy] = [config["publication.name"], "set database.hostname and database.port to the primary's"];
  if (Number(version) < 160_000)
    throw new Error(`The server is a read replica, and before PostgreSQL 16 only a primary decodes changes: ${remedy}`);
  if ((await publishedTables(query, name)) === null)
    throw new Error(
      `The server is a read replica, and lacks publication ${name}: create it on the primary, or ${remedy}`,
    );
}

/** @throws RetriableError */
export async function checkServer(config: Config, raw: RawConfig, warn?: (message: string) => void): Promise<void> {
  const streams = config["snapshot.mode"] !== "initial_only";
  await tryConnection(connectionOptions(config), async (client) => {
    const query = queryOn(client);
    if (streams) await checkStandby(query, config);
    if (streams) await checkWalLevel(query);
    if (streams) await checkPublication(query, config);
    const captured = await capturedTables(query, config, tableFilterOf(config));
    refuseSharedTopics(captured, config);
    await checkMasks(query, config, raw, captured);
    if (streams && warn) {
      const tables = captured.filter(({ isPublished }) => isPublished);
      for (const warning of blindSpotWarnings(await findBlindSpots(query, config, tables))) warn(warning);
      const rejected = await rejectedStatementsWarning(query, config["publication.name"]);
      if (rejected !== null) warn(rejected);
    }
    if (takesSnapshot(config)) await checkTables(query, config, captured);
  });
  // Managed servers grant replication through roles of their own, so only an attempt shows it.
  if (streams) await tryConnection({ ...connectionOptions(config), replication: true });
}

async function checkPublication(query: Query, config: Config): Promise<void> {
  const name = config["publication.name"];
  if (config["publication.autocreate.mode"] === "disabled" || (await publishedTables(query, name)) !== null) return;
  if ((await query("SELECT has_database_privilege(current_database(), 'CREATE')"))[0]?.[0] !== "t")
    throw new Error(`publication ${name} does not exist, and user ${config["database.user"]} may not create it`);
  await checkNewPublication(query, config, tableFilterOf(config));
}

async function checkMasks(
  query: Query,
  config: Config,
  raw: RawConfig,
  tables: readonly CapturedTable[],
): Promise<void> {
  if (tables.length === 0 || !Object.keys(raw).some(isMask)) return;
  const [formats, oids] = [
    new RowFormats(config, new HiddenColumns(config, raw, () => {}), () => {}),
    tables.map(({ oid }) => oid),
  ];
  for (const shape of await loadShapesOf(query, oids)) {
    const columns = shape.columns.map(([, name]) => name);
    formats.keyNames(shape, columns, shape.key);
  }
}

async function checkTables(query: Query, config: Config, tables: readonly CapturedTable[]): Promise<void> {
  const rows = await query(`SELECT oid FROM pg_catalog.pg_class WHERE relkind IN ('r', 'p')
    AND NOT (has_schema_privilege(relnamespace, 'USAGE') AND has_any_column_privilege(oid, 'SELECT'))`);
  const denied = new Set(rows.map(([oid]) => Number(oid)));
  const table = tableFilterOf(config)
    .forSnapshot(tables)
    .find(({ oid }) => denied.has(oid));
  if (table === undefined) return;
  throw new Error(`user ${config["database.user"]} may not read ${qualifiedName(table)}, which the snapshot needs`);
}
