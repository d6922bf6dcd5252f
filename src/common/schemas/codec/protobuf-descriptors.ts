/** What reading and writing Protobuf both need to know about a schema, from @bufbuild/protobuf's descriptors. */
import {
  create,
  createFileRegistry,
  type DescEnum,
  type DescExtension,
  type DescField,
  type DescMessage,
  type FileRegistry,
  ScalarType,
} from "@bufbuild/protobuf";
import { FeatureSet_FieldPresence, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import type { ProtobufSchema } from "../protobuf/types.ts";
import { PayloadError, shortened, UnusableSchemaError } from "./payload-error.ts";

export const VARINT = 0;
export const FIXED64 = 1;
export const LENGTH = 2;
export const START_GROUP = 3;
export const END_GROUP = 4;
export const FIXED32 = 5;

/** The type of one value: of a singular field, an item of a list, or a value of a map. */
export type ValueType = ScalarType | DescEnum | DescMessage;

/** A field or an extension. */
export interface Member {
  /** That of an extension is its full name in brackets. */
  readonly name: string;
  readonly jsonName: string;
  readonly number: number;
  readonly type: ValueType;
  readonly shape: "single" | "list" | "map";
  readonly mapKey: ScalarType | null;
  /** Of one value, also in a packed list. A map's is that of its entries. */
  readonly wireType: number;
  readonly isPacked: boolean;
  /** `implicit`: a decoded message always has it, because its zero value and its absence are the same. */
  readonly presence: "implicit" | "explicit" | "required";
  readonly oneof: string | null;
}

/** The messages whose value is not the object of their fields. */
export type WellKnown =
  "Any" | "Decimal" | "Duration" | "FieldMask" | "ListValue" | "Struct" | "Timestamp" | "Value" | "wrapper";

const WRAPPED = ["Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes"];

/** By name, with the fields that each must have: a reference may define another message of the same name. */
const WELL_KNOWN = new Map<string, readonly [WellKnown, string]>([
  ["google.protobuf.Any", ["Any", "type_url:STRING value:BYTES"]],
  ["confluent.type.Decimal", ["Decimal", "value:BYTES precision:UINT32 scale:INT32"]],
  ["google.protobuf.Duration", ["Duration", "seconds:INT64 nanos:INT32"]],
  ["google.protobuf.Timestamp", ["Timestamp", "seconds:INT64 nanos:INT32"]],
  ["google.protobuf.FieldMask", ["FieldMask", "paths:list"]],
  ["google.protobuf.ListValue", ["ListValue", "values:list"]],
  ["google.protobuf.Struct", ["Struct", "fields:map"]],
  [
    "google.protobuf.Value",
    [
      "Value",
      "null_value:enum number_value:DOUBLE string_value:STRING bool_value:BOOL struct_value:message list_value:message",
    ],
  ],
  ...WRAPPED.map((name) => [`google.protobuf.${name}Value`, ["wrapper", `value:${name.toUpperCase()}`]] as const),
]);

export function wellKnownOf(type: ValueType): WellKnown | null {
  const known = isMessage(type) ? WELL_KNOWN.get(type.typeName) : undefined;
  if (known === undefined) return null;
  const fields = (type as DescMessage).fields.map(
    (field) => `${field.name}:${field.fieldKind === "scalar" ? ScalarType[field.scalar] : field.fieldKind}`,
  );
  return fields.join(" ") === known[1] ? known[0] : null;
}

/** Beside `@type`, the member of an Any whose content is not decoded. No field can have this name. */
export const ANY_BYTES = "@bytes";

export const isMessage = (type: ValueType): type is DescMessage => typeof type === "object" && type.kind === "message";

export const isNullValue = (type: ValueType): boolean =>
  typeof type === "object" && type.typeName === "google.protobuf.NullValue";

/** The library's view of a schema and its imports. @throws UnusableSchemaError */
export function fileRegistryOf(schema: ProtobufSchema): FileRegistry {
  try {
    return createFileRegistry(create(FileDescriptorSetSchema, { file: schema.descriptors() }));
  } catch (cause) {
    throw new UnusableSchemaError(shortened((cause as Error).message, 300));
  }
}

export class ProtobufDescriptors {
  readonly #registry: FileRegistry;
  readonly #extensions = new Map<string, DescExtension[]>();

  /** @throws UnusableSchemaError */
  constructor(schema: ProtobufSchema) {
    this.#registry = fileRegistryOf(schema);
    for (const each of this.#registry) {
      if (each.kind === "extension") this.#extensions.getOrInsertComputed(each.extendee.typeName, () => []).push(each);
    }
  }

  /** By its full name, or by the URL in an Any. */
  message(name: string): DescMessage | undefined {
    return this.#registry.getMessage(name.slice(name.lastIndexOf("/") + 1));
  }

  /** The fields by their numbers, and then the extensions. */
  membersOf({ fields, typeName }: DescMessage): Member[] {
    const sorted = [fields, this.#extensions.get(typeName) ?? []].flatMap<DescField | DescExtension>((each) =>
      each.toSorted((a, b) => a.number - b.number),
    );
    return sorted.map(memberOf);
  }
}

function memberOf(field: DescField | DescExtension): Member {
  const type = (field.message ?? field.enum ?? field.scalar) as ValueType;
  const shape = field.fieldKind === "list" || field.fieldKind === "map" ? field.fieldKind : "single";
  const isGroup = "delimitedEncoding" in field && field.delimitedEncoding;
  const isImplicit = shape !== "single" || (field.presence === FeatureSet_FieldPresence.IMPLICIT && !isMessage(type));
  const isRequired = field.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED;
  return {
    name: field.kind === "field" ? field.name : field.jsonName,
    jsonName: field.jsonName,
    number: field.number,
    type,
    shape,
    mapKey: field.fieldKind === "map" ? field.mapKey : null,
    wireType: shape === "map" ? LENGTH : isGroup ? START_GROUP : wireTypeOf(type),
    isPacked: field.fieldKind === "list" && field.packed,
    presence: isRequired ? "required" : isImplicit && field.kind === "field" ? "implicit" : "explicit",
    oneof: field.oneof?.name ?? null,
  };
}

export function wireTypeOf(type: ValueType): number {
  if (isMessage(type) || type === ScalarType.STRING || type === ScalarType.BYTES) return LENGTH;
  if (type === ScalarType.DOUBLE || type === ScalarType.FIXED64 || type === ScalarType.SFIXED64) return FIXED64;
  return type === ScalarType.FLOAT || type === ScalarType.FIXED32 || type === ScalarType.SFIXED32 ? FIXED32 : VARINT;
}

export const tagOf = (number: number, wireType: number): number => 8 * number + wireType;

export function asPayloadError<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (cause) {
    throw new PayloadError(shortened((cause as Error).message, 300));
  }
}
