/** Kafka's DefaultMessageFormatter: the columns that the `print.*` properties choose. */

import type { ByteSink } from "../../../../base/byte-sink.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { deserializerOf } from "./deserializers.ts";

export interface Formatter {
  /** @throws ToolError for a record that it cannot print */
  (record: ConsumerRecord, sink: ByteSink): void;
  /** Null if the record can be formatted at once. */
  prepare?(record: ConsumerRecord): Promise<void> | null;
}

export function isTrue(text: string | undefined): boolean {
  return text?.trim().toLowerCase() === "true";
}

export function defaultFormatter(properties: ReadonlyMap<string, string>): Formatter {
  const bytesOf = (name: string, fallback: string): Uint8Array => Buffer.from(properties.get(name) ?? fallback);
  const columnSeparator = bytesOf("key.separator", "\t");
  const lineSeparator = bytesOf("line.separator", "\n");
  const headersSeparator = bytesOf("headers.separator", ",");
  const nullLiteral = bytesOf("null.literal", "null");
  const fieldWriter = (name: string): ((bytes: Uint8Array | null, sink: ByteSink) => void) => {
    const deserialize = deserializerOf(properties, `${name}.deserializer`);
    return (bytes, sink) => {
      // Java deserializes the null literal too: it fails, or prints 1853189228 for a null integer.
      const field = bytes === null ? nullLiteral : deserialize === null ? bytes : deserialize(bytes);
      if (typeof field === "string") sink.text(field);
      else sink.bytes(field);
    };
  };
  const writeKey = fieldWriter("key");
  const writeValue = fieldWriter("value");
  const writeHeader = fieldWriter("headers");
  const all: Record<string, Formatter> = {
    timestamp: ({ timestampType: type, timestamp }, sink) =>
      sink.text(type === null ? "NO_TIMESTAMP" : `${type}:${timestamp}`),
    partition: ({ partition }, sink) => sink.text(`Partition:${partition}`),
    offset: ({ offset }, sink) => sink.text(`Offset:${offset}`),
    delivery: ({ deliveryCount }, sink) => sink.text(`Delivery:${deliveryCount ?? "NOT_PRESENT"}`),
    // Apache's console consumers drop the leader epoch before they format a record.
    epoch: (_, sink) => sink.text("Epoch:NOT_PRESENT"),
    headers: ({ headers }, sink) => {
      if (headers.length === 0) sink.text("NO_HEADERS");
      for (const [index, { key, value }] of headers.entries()) {
        if (index > 0) sink.bytes(headersSeparator);
        sink.text(`${key}:`);
        writeHeader(value, sink);
      }
    },
    key: ({ key }, sink) => writeKey(key, sink),
    value: ({ value }, sink) => writeValue(value, sink),
  };
  const columns = Object.entries(all)
    .filter(([name]) => isTrue(properties.get(`print.${name}`) ?? String(name === "value")))
    .map(([, column]) => column);
  return (record, sink) => {
    for (let i = 0; i < columns.length; i++) {
      (columns[i] as Formatter)(record, sink);
      sink.bytes(i === columns.length - 1 ? lineSeparator : columnSeparator);
    }
  };
}
