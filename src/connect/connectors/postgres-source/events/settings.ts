/** Debezium's settings that shape the records of PostgreSQL. */
import { ConfigError } from "../../../api/errors.ts";
import type { ConfigOf, RawConfig, Settings } from "../../../api/settings.ts";
import { rejectUnsupported } from "../../../settings/foreign-settings.ts";
import { nameFilter } from "../../change-capture/patterns.ts";
import { RECORD_SETTINGS, validateRecordSettings } from "../../change-capture/record-settings.ts";

export const EVENT_SETTINGS = {
  ...RECORD_SETTINGS,
  "message.prefix.include.list": {
    type: "string",
    default: "",
    doc: "Patterns of the prefixes of logical decoding messages to capture.",
  },
  "message.prefix.exclude.list": {
    type: "string",
    default: "",
    doc: "Patterns of the prefixes of logical decoding messages to skip.",
  },
  "money.fraction.digits": { type: "int", default: 2, min: 0, max: 18, doc: "The scale of money values." },
  "interval.handling.mode": {
    type: "string",
    default: null,
    oneOf: ["numeric", "string"],
    doc: "numeric writes intervals as approximate microseconds, and string exactly as text. By default they are exact microseconds, and one with months does not fit.",
  },
  "hstore.handling.mode": {
    type: "string",
    default: "json",
    oneOf: ["json", "map"],
    doc: "How hstore values are written.",
  },
  "unavailable.value.placeholder": {
    type: "string",
    default: "__debezium_unavailable_value",
    doc: "Stands for an unchanged TOAST value. After the prefix hex: come bytes in hexadecimal.",
  },
} as const satisfies Settings;

export type EventConfig = ConfigOf<typeof EVENT_SETTINGS>;

const UNSUPPORTED = {
  "topic.naming.strategy": ["io.debezium.schema.SchemaTopicNamingStrategy"],
  "sourceinfo.struct.maker": ["io.debezium.connector.postgresql.PostgresSourceInfoStructMaker"],
};

/** @throws ConfigError */
export function validateEventSettings(config: EventConfig, raw: RawConfig): void {
  rejectUnsupported(raw, UNSUPPORTED);
  validateRecordSettings(config, raw);
  nameFilter(config, "message.prefix");
  placeholderOf(config);
}

/** The bytes that stand for an unchanged TOAST value. @throws ConfigError */
export function placeholderOf(config: EventConfig): Buffer {
  const name = "unavailable.value.placeholder";
  if (!config[name].startsWith("hex:")) return Buffer.from(config[name]);
  if (/^hex:([0-9a-fA-F]{2})+$/.test(config[name])) return Buffer.from(config[name].slice(4), "hex");
  throw new ConfigError(name, `${name} must have pairs of hexadecimal digits after hex:`);
}
