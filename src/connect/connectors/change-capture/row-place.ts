/** Says in an error which row is meant. It never includes the row's values, not even its key. */
import type { ConnectRecord } from "../../api/records.ts";
import type { Struct } from "../../api/schema.ts";

/** From a change event's `source` field, such as `table shop.orders at binlog.000002:1234, row 0`. */
export function rowPlace({ db, schema, table, snapshot, lsn, file, pos, row }: Struct): string {
  const name = `table ${schema ?? db}.${table}`;
  // A comparison reads rows at no position of the log.
  if (!file && !lsn) return name;
  const position = file === undefined ? `LSN ${lsn}` : `${file}:${pos}`;
  if (snapshot) return `${name} in the snapshot at ${position}`;
  return `${name} at ${position}${row === undefined ? "" : `, row ${row}`}`;
}

const SOURCE_SCHEMA = /^io\.debezium\.connector\.(postgresql|mysql|mariadb)\.Source$/;

/** Null unless the record is a change event of a table. */
export function rowPlaceOf({ valueSchema, value }: ConnectRecord): string | null {
  if (valueSchema?.type !== "struct") return null;
  const field = valueSchema.fields?.find(({ name }) => name === "source");
  if (!SOURCE_SCHEMA.test(field?.schema?.name ?? "")) return null;
  const source = (value as Struct | null)?.source as Struct | undefined;
  return source?.table ? rowPlace(source) : null;
}
