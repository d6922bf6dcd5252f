/** The tables of an Iceberg sink. */
import type { RawConfig } from "../api/settings.ts";
import type { Cell, Column, Type } from "../connectors/iceberg-sink/format/types.ts";
import { converterTo, IcebergReader } from "../connectors/iceberg-sink/reader.ts";
import { routingOf } from "../connectors/iceberg-sink/routing.ts";
import { changeOf } from "../connectors/iceberg-sink/rows/changes.ts";
import { settings } from "../connectors/iceberg-sink/settings.ts";
import { fieldsOf } from "../connectors/sink-support/values.ts";
import { parseSettings } from "../settings/parse-settings.ts";
import { bufferOf } from "../values/schemas.ts";
import { cellOfStored } from "./iceberg-cells.ts";
import type { Copy } from "./sides.ts";
import { type Spelling, spellingOf } from "./value-texts.ts";

const JSON_TYPE = "io.debezium.data.Json";

/** @throws ConfigError */
export function icebergCopy(raw: RawConfig): Copy {
  const config = parseSettings(settings, raw);
  const routing = routingOf(config, raw);
  const reader = new IcebergReader(raw);
  return {
    upserts: config["iceberg.tables.upsert-mode-enabled"],
    commitIntervalMs: config["iceberg.control.commit.interval-ms"],
    rowsOf(record) {
      const change = changeOf(record, true);
      const fields = change === null || change.kind === "delete" ? null : fieldsOf(change.schema, change.value);
      if (change === null || fields === null) return [];
      return (routing.tablesOf(record, change) ?? []).map((table) => ({ table, fields }));
    },
    async open(name, fields) {
      const table = await reader.open(name);
      if (table === null) return null;
      const columns = fields.map((field) => table.columnOf(field.name));
      const present = columns.filter((column) => column !== undefined);
      const positions = columns.map((column) => present.indexOf(column as Column));
      const converters = columns.map((column, at) => column && converterTo(column, fields[at]?.schema ?? null));
      // MySQL's binlog gives a JSON value without the spaces that a query prints.
      const spellings = fields.map(({ schema }) => (schema?.name === JSON_TYPE ? spellingOf(schema, "json") : String));
      const textAt = (field: number, cell: Cell): string =>
        (spellings[field] as Spelling)(textOf((columns[field] as Column).type, cell));
      return {
        columnTypes: columns.map((column) => (column === undefined ? null : JSON.stringify(column.type))),
        expected: (field, value) => textAt(field, converters[field]?.(value) ?? null),
        expectedOfStored(field, stored) {
          const cell = cellOfStored((columns[field] as Column).type, stored);
          return cell === null ? null : textAt(field, cell);
        },
        async *rows() {
          for await (const rows of table.rows(present.length > 0 ? present : table.columns.slice(0, 1))) {
            yield rows.map((row) => positions.map((at, field) => (row[at] == null ? null : textAt(field, row[at]))));
          }
        },
        close: () => table.close(),
      };
    },
    close: () => reader.close(),
  };
}

function textOf(type: Type, cell: Cell | undefined, isNested = false): string {
  if (cell === null || cell === undefined) return "null";
  if (cell instanceof Uint8Array) return bufferOf(cell).toString("hex");
  if (typeof type === "string") {
    if (typeof cell === "string") return isNested ? JSON.stringify(cell) : cell;
    return String(type === "float" ? Math.fround(cell as number) : cell);
  }
  type Members = Readonly<Record<string, Cell>>;
  if (type.type === "struct")
    return `{${type.fields.map((each) => textOf(each.type, (cell as Members)[each.name], true))}}`;
  if (type.type === "list") return `[${(cell as Cell[]).map((item) => textOf(type.element, item, true))}]`;
  const entries = (cell as Members[]).map(
    ({ key, value }) => `${textOf(type.key, key, true)}:${textOf(type.value, value, true)}`,
  );
  return `{${entries.sort()}}`;
}
