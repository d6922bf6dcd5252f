/** Debezium's outbox EventRouter: turns each row that is inserted into an outbox table into the event that it holds. */

import { ConfigError, DataError } from "../api/errors.ts";
import type { Header } from "../api/records.ts";
import type { Field, Schema, SchemaAndValue, Struct, StructSchema } from "../api/schema.ts";
import type { ConfigOf, Settings } from "../api/settings.ts";
import { withCurrentNames } from "../settings/foreign-settings.ts";
import { parseSettings } from "../settings/parse-settings.ts";
import { adjustName } from "../values/avro-names.ts";
import { BoundedCache } from "../values/bounded-cache.ts";
import { withoutReading } from "../values/reading-header.ts";
import { fieldOf, perSchema } from "../values/schemas.ts";
import { defineTransform, fieldValue, requireStruct, requireStructSchema, structLike } from "./common.ts";
import { PayloadExpander } from "./outbox-payload.ts";
import { renamer } from "./routing.ts";

const settings = {
  "table.field.event.id": { type: "string", default: "id", doc: "The column for the header id." },
  "table.field.event.key": { type: "string", default: "aggregateid", doc: "The column for the key." },
  "table.field.event.payload": { type: "string", default: "payload", doc: "The column for the value." },
  "table.field.event.timestamp": { type: "string", default: "", doc: "The column for the record's timestamp." },
  "table.field.event.schema.version": { type: "string", default: "", doc: "The column for the envelope's version." },
  "table.fields.additional.placement": {
    type: "list",
    default: [],
    doc: "Other columns, each as column:header|envelope|partition[:name].",
  },
  "table.field.additional.missing": {
    type: "string",
    default: "error",
    oneOf: ["error", "ignore"],
    doc: "What follows if the table lacks one of those.",
  },
  "table.op.invalid.behavior": {
    type: "string",
    default: "warn",
    oneOf: ["warn", "error", "fatal"],
    doc: "With fatal, an update is a bad record. Otherwise it is dropped.",
  },
  "table.expand.json.payload": { type: "boolean", default: false, doc: "Whether a JSON object becomes a struct." },
  "table.json.payload.null.behavior": {
    type: "string",
    default: "ignore",
    oneOf: ["ignore", "optional_bytes"],
    doc: "Whether its null members are left out.",
  },
  "table.json.payload.empty.array.behavior": {
    type: "string",
    default: "ignore",
    oneOf: ["ignore", "optional_string"],
    doc: "Whether its empty arrays are left out.",
  },
  "field.name.adjustment.mode": {
    type: "string",
    default: "none",
    oneOf: ["none", "avro", "avro_unicode"],
    doc: "Replaces the characters of its names that Avro does not allow.",
  },
  "route.by.field": { type: "string", default: "aggregatetype", doc: "The column that chooses the topic." },
  "route.topic.regex": { type: "string", default: "(?<routedByValue>.*)", doc: "A regular expression for its value." },
  "route.topic.replacement": { type: "string", default: `outbox.event.\${routedByValue}`, doc: "The topic." },
  "route.tombstone.on.empty.payload": {
    type: "boolean",
    default: false,
    doc: "Whether an empty payload is a tombstone.",
  },
} as const satisfies Settings;

type Config = ConfigOf<typeof settings>;

const RENAMED = {
  "debezium.op.invalid.behavior": "table.op.invalid.behavior",
  "debezium.expand.json.payload": "table.expand.json.payload",
  "table.fields.additional.error.on.missing": ["table.field.additional.missing", { false: "ignore" }],
} as const;

const PURPOSE = "reading an outbox event";
const UNITS_PER_MS = new Map<string | undefined, bigint>([
  ["io.debezium.time.Timestamp", 1n],
  ["org.apache.kafka.connect.data.Timestamp", 1n],
  ["io.debezium.time.MicroTimestamp", 1000n],
  ["io.debezium.time.NanoTimestamp", 1_000_000n],
]);

interface Placement {
  readonly column: string;
  readonly place: string;
  readonly name: string;
}

function placementOf(entry: string): Placement {
  const [column = "", place = "", name = column, ...rest] = entry.split(":").map((part) => part.trim());
  if (column && name && rest.length === 0 && /^(header|envelope|partition)$/i.test(place))
    return { column, place: place.toLowerCase(), name };
  const setting = "table.fields.additional.placement";
  throw new ConfigError(setting, `Expected column:header|envelope|partition[:name] in ${setting}: ${entry}`);
}

/** The columns of one outbox table. */
function planner(config: Config) {
  const placements = config["table.fields.additional.placement"].map(placementOf);
  return perSchema((envelope: Schema) => {
    const row = requireStructSchema(
      fieldOf(requireStructSchema(envelope, PURPOSE), "after")?.schema ?? envelope,
      PURPOSE,
    );
    const column = (name: string): Field => {
      const field = fieldOf(row, name);
      if (field === undefined)
        throw new DataError(`${row.name} has no column ${name}: give the outbox transform a predicate for its table`);
      return field;
    };
    const optional = (name: string): Field | null => (name === "" ? null : column(name));
    const placed = placements
      .filter((each) => config["table.field.additional.missing"] === "error" || fieldOf(row, each.column))
      .map((each) => ({ ...each, field: column(each.column) }));
    return {
      row,
      id: column(config["table.field.event.id"]),
      key: column(config["table.field.event.key"]),
      payload: column(config["table.field.event.payload"]),
      route: column(config["route.by.field"]),
      timestamp: optional(config["table.field.event.timestamp"]),
      version: optional(config["table.field.event.schema.version"]),
      headers: placed.filter(({ place }) => place === "header"),
      members: placements.some(({ place }) => place === "envelope")
        ? placed.filter(({ place }) => place === "envelope")
        : null,
      partition: placed.findLast(({ place }) => place === "partition")?.field,
      envelopes: perSchema((_: Schema) => new BoundedCache<StructSchema>()),
    };
  });
}

type Plan = ReturnType<ReturnType<typeof planner>>;

function timestampOf(field: Field | null, row: Struct): number | null {
  const value = field && fieldValue(row, field, true);
  if (field === null || value === null) return null;
  if (field.schema.name === "io.debezium.time.ZonedTimestamp" && Date.parse(String(value)) >= 0)
    return Date.parse(String(value));
  const units = UNITS_PER_MS.get(field.schema.name);
  if (units === undefined) throw new DataError(`The outbox column ${field.name} has no timestamp`);
  return Number(BigInt(value as number | bigint) / units);
}

/** The payload beside the columns that are placed in the envelope. */
function wrapped(plan: Plan, row: Struct, route: string, { schema, value }: SchemaAndValue): SchemaAndValue {
  if (plan.members === null || schema === null) return { schema, value };
  const version = plan.version && fieldValue(row, plan.version, true);
  const [schemas, id] = [plan.envelopes(schema), `${version} ${route}`];
  const envelope =
    schemas.get(id) ??
    schemas.set(id, {
      ...structLike(null, [
        { name: "payload", schema },
        ...plan.members.map(({ name, field }) => ({ name, schema: field.schema })),
      ]),
      name: (plan.row.name ?? "").replace(/[^.]*$/, (last) => (last === "" ? route : `${route}.${last}`)),
      ...(typeof version === "number" && { version }),
    });
  const members = plan.members.map(({ name, field }) => [name, fieldValue(row, field, true)]);
  return { schema: envelope, value: Object.fromEntries([["payload", value], ...members]) };
}

export default defineTransform(settings, (_, raw) => {
  const config = parseSettings(settings, withCurrentNames(raw, RENAMED));
  const planOf = planner(config);
  const rename = renamer(
    ["route.topic.regex", config["route.topic.regex"]],
    ["route.topic.replacement", config["route.topic.replacement"]],
  );
  const expander = new PayloadExpander({
    keepsNulls: config["table.json.payload.null.behavior"] !== "ignore",
    keepsEmptyArrays: config["table.json.payload.empty.array.behavior"] !== "ignore",
    fieldName: (name) => adjustName(name, config["field.name.adjustment.mode"], "field"),
  });
  return (record) => {
    if (record.value === null) return null;
    if (!record.valueSchema?.name?.endsWith(".Envelope")) return record;
    const envelope = requireStruct(record.value, PURPOSE);
    if (envelope.op === "u" && config["table.op.invalid.behavior"] === "fatal")
      throw new DataError(`A row of the outbox ${record.topic} was updated`);
    if (envelope.op !== "c" && envelope.op !== "r") return null;
    const plan = planOf(record.valueSchema);
    const row = requireStruct(envelope.after ?? null, PURPOSE);
    const header = (key: string, field: Field): Header => ({
      key,
      schema: field.schema,
      value: fieldValue(row, field, true),
    });
    const route = fieldValue(row, plan.route, true);
    if (typeof route !== "string")
      throw new DataError(`The outbox column ${plan.route.name} has no text for the topic`);
    const text = fieldValue(row, plan.payload, true);
    const expanded =
      config["table.expand.json.payload"] && typeof text === "string" ? expander.expand(plan.payload.name, text) : null;
    const isEmpty = text === null || (typeof text === "string" && text.trim() === "");
    const { schema, value } =
      isEmpty && config["route.tombstone.on.empty.payload"]
        ? { schema: null, value: null }
        : wrapped(plan, row, route, expanded ?? { schema: plan.payload.schema, value: text });
    const partition = plan.partition ? fieldValue(row, plan.partition, true) : null;
    if (partition !== null && typeof partition !== "number")
      throw new DataError("The outbox column for the partition is not an integer");
    return {
      ...record,
      topic: rename(route) ?? route,
      partition,
      keySchema: plan.key.schema,
      key: fieldValue(row, plan.key, true),
      valueSchema: schema,
      value,
      timestamp: timestampOf(plan.timestamp, row) ?? (envelope.ts_ms as number | null),
      headers: [
        ...withoutReading(record.headers ?? []),
        header("id", plan.id),
        ...plan.headers.map(({ name, field }) => header(name, field)),
      ],
    };
  };
});
