/** Kafka's formatters for `__consumer_offsets`, `__transaction_state` and `__share_group_state`. */
import { DecodeError } from "../../../../protocol/bytes/decode-error.ts";
import { groupRecords } from "../../../../protocol/generated/records/group-records.ts";
import { shareRecords } from "../../../../protocol/generated/records/share-records.ts";
import { transactionRecords } from "../../../../protocol/generated/records/transaction-records.ts";
import type { KeyValueSchema } from "../../../../protocol/message.ts";
import { readCoordinatorRecord, recordJson } from "../../../services/search/decode/record-json.ts";
import { ToolError } from "../../frame/tool.ts";
import type { Formatter } from "./default-formatter.ts";

/** As in Kafka, nothing separates the JSON objects, and records of other types print nothing. */
function formatter(all: ReadonlyMap<number, KeyValueSchema>, keyNames = /./): Formatter {
  const schemas = new Map([...all].filter(([, { key }]) => keyNames.test(key.name)));
  return ({ key, value: bytes }, sink) => {
    try {
      const record = key === null ? -1 : readCoordinatorRecord(schemas, key, bytes);
      if (typeof record === "number") return;
      const { type, keyJson, value } = record;
      const valueJson =
        value && `{"version":${value.version},"data":${recordJson(value.schema, value.value, value.version)}}`;
      sink.text(`{"key":{"type":${type},"data":${keyJson}},"value":${valueJson}}`);
    } catch (cause) {
      throw cause instanceof DecodeError ? new ToolError(`It is not a coordinator record: ${cause.message}.`) : cause;
    }
  };
}

/** By class name, below org.apache.kafka.tools.consumer. */
export const coordinatorFormatters: ReadonlyMap<string, Formatter> = new Map([
  ["OffsetsMessageFormatter", formatter(groupRecords, /OffsetCommitKey$/)],
  ["GroupMetadataMessageFormatter", formatter(groupRecords, /^GroupMetadataKey$/)],
  ["ShareGroupMessageFormatter", formatter(groupRecords, /^ShareGroup/)],
  ["TransactionLogMessageFormatter", formatter(transactionRecords)],
  ["group.share.ShareGroupStateMessageFormatter", formatter(shareRecords)],
]);
