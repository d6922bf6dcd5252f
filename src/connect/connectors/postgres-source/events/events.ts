/** Builds Debezium's records for one connector. */
import type { Schema } from "../../../api/schema.ts";
import type { RawConfig } from "../../../api/settings.ts";
import { bufferOf } from "../../../values/schemas.ts";
import { ChangeEvents } from "../../change-capture/change-events.ts";
import { nameFilter } from "../../change-capture/patterns.ts";
import type { SourceBlock } from "../../change-capture/source-block.ts";
import { TRANSACTION_BLOCK } from "../../change-capture/transactions.ts";
import { byteaType, encodeBytes } from "../../change-capture/types/binaries.ts";
import { optional, plain, struct } from "../../change-capture/types/field-type.ts";
import type { ChangePosition, EventContext, Events } from "./changes.ts";
import { describeTable } from "./description.ts";
import type { EventConfig } from "./settings.ts";
import { SOURCE_SCHEMA, sourceBuilder } from "./source-block.ts";

const STRING = plain("string");
const MESSAGE_KEY = struct("io.debezium.connector.postgresql.MessageKey", { prefix: optional(STRING) });

function messageSchema(binaryMode: string): Schema {
  const content = optional(byteaType(binaryMode).schema);
  return struct("io.debezium.connector.postgresql.MessageValue", {
    op: STRING,
    ts_ms: optional(plain("int64")),
    source: SOURCE_SCHEMA,
    transaction: TRANSACTION_BLOCK,
    message: struct("io.debezium.connector.postgresql.Message", { prefix: optional(STRING), content }),
  });
}

/** `raw` has the settings whose names hold values, such as `column.mask.with.8.chars`. @throws ConfigError */
export function createEvents(config: EventConfig, raw: RawConfig, context: EventContext): Events {
  const { "topic.prefix": name, "binary.handling.mode": binaryMode } = config;
  const source: SourceBlock<ChangePosition> = {
    connector: "postgresql",
    schema: SOURCE_SCHEMA,
    builder: (table) => sourceBuilder(name, context.database, table.schema, table.name),
    // As in Debezium, the LSN is that of each record: only the part before the colon identifies the transaction.
    transactionId: ({ txId, lsn }) => (txId === null ? null : `${txId}:${lsn}`),
  };
  const events = new ChangeEvents(config, raw, source, context);
  const isMessageIncluded = nameFilter(config, "message.prefix");
  const messageSource = sourceBuilder(name, context.database, "", "");
  const valueSchema = messageSchema(binaryMode);
  return {
    hooks: events.hooks,
    table: (table, types) => events.table(describeTable(table, types, config)),
    begin: (out, position) => events.begin(out, position),
    commit: (out, position) => events.commit(out, position),
    heartbeat: (out, offset) => events.heartbeat(out, offset),
    message(out, prefix, content, position) {
      if (!isMessageIncluded(prefix)) return;
      const value = {
        op: "m",
        ts_ms: Date.now(),
        source: messageSource(position),
        transaction: events.transactions?.count("LOGICAL_DECODING_MESSAGE", position) ?? null,
        message: { prefix, content: encodeBytes(binaryMode, bufferOf(content)) },
      };
      events.push(out, position.offset, {
        topic: `${name}.message`,
        keySchema: MESSAGE_KEY,
        key: { prefix },
        valueSchema,
        value,
      });
    },
  };
}
