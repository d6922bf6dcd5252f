/** The names by which Confluent's converter marks Connect's types in a `.proto` file, and Protobuf's in a Connect schema. */
import type { Option, OptionValue } from "../../../common/schemas/protobuf/ast.ts";
import { DataError } from "../../api/errors.ts";
import { LogicalType, type Schema } from "../../api/schema.ts";

const NAMESPACE = "io.confluent.connect.protobuf";
/** Before the name of a oneof, which is a struct with one optional field for each member. */
export const UNION_PREFIX = `${NAMESPACE}.Union.`;

/** Of a Connect schema. */
export const Parameter = {
  /** The enum's name. Each value is a parameter too, after this name and a dot, with its number. */
  ENUM: `${NAMESPACE}.Enum`,
  FIELD_NUMBER: `${NAMESPACE}.Tag`,
  /** The scalar type, such as `sint32`, where the Connect type does not imply it. */
  SCALAR_TYPE: `${NAMESPACE}.Type`,
  PRECISION: "connect.decimal.precision",
} as const;

/** Of the options `confluent.field_meta` and `confluent.message_meta`. */
export const Meta = {
  /** `int8` or `int16`. */
  TYPE: "connect.type",
  SCALE: "scale",
  PRECISION: "precision",
  /** Only this converter writes these two, so that a type such as Debezium's MicroTimestamp reaches a sink. */
  NAME: "connect.name",
  PARAMETER_PREFIX: "connect.parameters.",
} as const;

export const DECIMAL = "confluent.type.Decimal";
export const DATE = "google.type.Date";
export const TIME = "google.type.TimeOfDay";
export const TIMESTAMP = "google.protobuf.Timestamp";
export const WRAPPERS_FILE = "google/protobuf/wrappers.proto";

export const LOGICAL_MESSAGES: ReadonlyMap<string | undefined, { readonly name: string; readonly file: string }> =
  new Map([
    [LogicalType.DECIMAL, { name: DECIMAL, file: "confluent/type/decimal.proto" }],
    [LogicalType.DATE, { name: DATE, file: "google/type/date.proto" }],
    [LogicalType.TIME, { name: TIME, file: "google/type/timeofday.proto" }],
    [LogicalType.TIMESTAMP, { name: TIMESTAMP, file: "google/protobuf/timestamp.proto" }],
  ]);

export const isWrapper = (typeName: string): boolean =>
  /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/.test(typeName);

export const isUnion = (schema: Schema): boolean =>
  schema.type === "struct" && (schema.name?.startsWith(UNION_PREFIX) ?? false);

export const isOwnParameter = (name: string): boolean => name.startsWith(NAMESPACE);

/** A field's name, or one part of a type's. Scrubbing also changes a leading underscore. @throws DataError */
export function protobufName(name: string, scrub: boolean): string {
  if ((scrub ? /^[A-Za-z]\w*$/ : /^[A-Za-z_]\w*$/).test(name)) return name;
  if (!scrub || name === "") {
    throw new DataError(`"${name}" is not a valid name in Protobuf. Rename it, or set scrub.invalid.names=true.`);
  }
  const urlEncoded = new URLSearchParams([["", name]]).toString().slice(1);
  return urlEncoded.replace(/^[\d_]/, "x$&").replace(/\W/g, "_");
}

/** Reads both `(confluent.field_meta) = { params: [{ key: … }] }` and `(confluent.field_meta).params = { key: … }`. */
export function metaOf(options: readonly Option[]): Map<string, string> {
  const meta = new Map<string, string>();
  const collect = (value: OptionValue): void => {
    if (value.kind === "list") value.items.forEach(collect);
    if (value.kind !== "message") return;
    const members = new Map(value.entries);
    const [key, text] = [members.get("key"), members.get("value")];
    if (key?.kind === "string") meta.set(key.text, text?.kind === "string" ? text.text : "");
    for (const [name, member] of value.entries) if (name === "params") collect(member);
  };
  for (const { name, value } of options) if (/^\(\.?confluent\.(field|message)_meta\)/.test(name)) collect(value);
  return meta;
}
