/** Builds Debezium's records for one connector: those of tables, of transactions, and heartbeats. */

import type { ConnectRecord, Header, SourceMap, SourceRecord } from "../../api/records.ts";
import type { RawConfig } from "../../api/settings.ts";
import { HiddenColumns } from "./hidden-columns.ts";
import type { TableHooks } from "./reading-marks.ts";
import type { RecordConfig } from "./record-settings.ts";
import { RowFormats } from "./row-format.ts";
import type { SourceBlock } from "./source-block.ts";
import { type Shared, TableRecords } from "./table-events.ts";
import type { Position, TableDescription, TableEvents } from "./tables.ts";
import { Transactions } from "./transactions.ts";
import { plain, struct } from "./types/field-type.ts";

const STRING = plain("string");
const HEARTBEAT_KEY = struct("io.debezium.connector.common.ServerNameKey", { serverName: STRING });
const HEARTBEAT = struct("io.debezium.connector.common.Heartbeat", { ts_ms: plain("int64") });

function contextHeaders(prefix: string, connectorName: string): Header[] {
  const values = { connectorLogicalName: prefix, taskId: "0", connectorName, runId: Bun.randomUUIDv7() };
  return Object.entries(values).map(([name, value]) => ({ key: `__debezium.context.${name}`, schema: STRING, value }));
}

export class ChangeEvents<P extends Position> {
  readonly transactions: Transactions<P> | null;
  readonly hooks: TableHooks;
  readonly #shared: Shared<P>;

  /** `raw` has the settings whose names hold values, such as `column.mask.with.8.chars`. @throws ConfigError */
  constructor(
    config: RecordConfig,
    raw: RawConfig,
    source: SourceBlock<P>,
    context: { readonly sourcePartition: SourceMap; warn(message: string): void },
  ) {
    const { "topic.prefix": name, "topic.delimiter": delimiter } = config;
    const topic = name + delimiter + config["topic.transaction"];
    this.transactions = config["provide.transaction.metadata"] ? new Transactions(topic, source.transactionId) : null;
    const warn = (message: string): void => context.warn(message);
    this.hooks = { marks: new Map(), hidden: new HiddenColumns(config, raw, warn), onLoss() {}, onUnsentDelete() {} };
    this.#shared = {
      config,
      source,
      sourcePartition: context.sourcePartition,
      headers: config["extended.headers.enabled"] ? contextHeaders(name, source.connector) : [],
      hooks: this.hooks,
      transactions: this.transactions,
      keepsNulls:
        raw["value.converter"] !== undefined &&
        raw["value.converter.replace.null.with.default"]?.trim().toLowerCase() === "false",
      withNulls: new Set(),
      formats: new RowFormats(config, this.hooks.hidden, warn),
    };
  }

  /** Compiles a table's schemas and converters. Keep the result until the table is described again. */
  table(table: TableDescription): TableEvents<P> {
    return new TableRecords(this.#shared, table);
  }

  /** Call this and `commit` for every transaction. They append a record only with `provide.transaction.metadata`. */
  begin(out: SourceRecord[], position: P): void {
    if (this.transactions !== null) this.push(out, position.offset, this.transactions.begin(position));
  }

  commit(out: SourceRecord[], position: P): void {
    if (this.transactions !== null) this.push(out, position.offset, this.transactions.end(position));
  }

  heartbeat(out: SourceRecord[], offset: SourceMap): void {
    const { config } = this.#shared;
    const name = config["topic.prefix"];
    this.push(out, offset, {
      topic: config["topic.heartbeat.name"] || config["topic.heartbeat.prefix"] + config["topic.delimiter"] + name,
      partition: 0,
      keySchema: HEARTBEAT_KEY,
      key: { serverName: name },
      valueSchema: HEARTBEAT,
      value: { ts_ms: Date.now() },
    });
  }

  push(out: SourceRecord[], sourceOffset: SourceMap, record: ConnectRecord): void {
    out.push({ sourcePartition: this.#shared.sourcePartition, sourceOffset, ...record });
  }
}
