/** Our records in the form in which Debezium's are recorded. */
import type { Converter } from "../../../../src/connect/api/processing.ts";
import type { ConnectRecord } from "../../../../src/connect/api/records.ts";
import type { Schema, Value } from "../../../../src/connect/api/schema.ts";
import { jsonConverter } from "../../../../src/connect/converters/json.ts";
import { simpleHeaderConverter } from "../../../../src/connect/converters/simple-header.ts";
import { parseSettings } from "../../../../src/connect/settings/parse-settings.ts";
import type { WrittenRecord } from "./capture.ts";

/** With these settings a source's schemas keep their defaults also after a null, as Debezium's do. */
export const KEEPS_DEFAULTS = {
  "value.converter": "JsonConverter",
  "value.converter.replace.null.with.default": "false",
};

const json = jsonConverter.create(parseSettings(jsonConverter.settings, {}), "value", {});
const header = simpleHeaderConverter.create({}, "header", {});

function write(converter: Converter, schema: Schema | null | undefined, value: Value | undefined): string | null {
  const bytes = converter.fromConnectData("", schema ?? null, value ?? null) as Uint8Array | null;
  return bytes && Buffer.from(bytes).toString();
}

/** One line for each value, in the order of the JSON text. */
export function linesOf(value: unknown, path = ""): string[] {
  const entries = typeof value === "object" && value !== null ? Object.entries(value) : [];
  if (entries.length === 0) return [`${path} = ${JSON.stringify(value)}`];
  return entries.flatMap(([name, member]) => linesOf(member, `${path}/${member?.field ?? name}`));
}

export function written(record: ConnectRecord): WrittenRecord {
  return {
    topic: record.topic,
    key: write(json, record.keySchema, record.key),
    value: write(json, record.valueSchema, record.value),
    headers: (record.headers ?? []).map(({ key, schema, value }) => [key, write(header, schema, value)]),
  };
}

/** A value that a record cannot hold becomes null, a column of an unknown type is left out, and months become days. */
export const LOSES_VALUES = {
  "event.converting.failure.handling.mode": "warn",
  "include.unknown.datatypes": "false",
  "interval.handling.mode": "numeric",
};

/** The settings that restore Debezium's defaults, where those leave a copy wrong. */
export const AS_DEBEZIUM = { ...LOSES_VALUES, "odradek.reread.mode": "warn" };
