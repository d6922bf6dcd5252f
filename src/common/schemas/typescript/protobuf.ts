/** The TypeScript types of what the Protobuf codec decodes in the typed style. */
import { type DescMessage, ScalarType } from "@bufbuild/protobuf";
import {
  isNullValue,
  type Member,
  ProtobufDescriptors,
  type ValueType,
  type WellKnown,
  wellKnownOf,
} from "../codec/protobuf-descriptors.ts";
import type { ProtobufMessage, ProtobufSchema } from "../protobuf/types.ts";
import { SchemaError } from "../schema.ts";
import { arrayOf, DECIMAL, type Declarations, mapOf, objectOf, unionOf } from "./declarations.ts";

const WELL_KNOWN: Readonly<Record<Exclude<WellKnown, "wrapper">, string>> = {
  Any: '{ "@type"?: string; [name: string]: unknown }',
  Decimal: DECIMAL,
  Duration: "string | { seconds: bigint; nanos: number }",
  FieldMask: "string | { paths: string[] }",
  ListValue: "unknown[]",
  Struct: mapOf("unknown"),
  Timestamp: "string | { seconds: bigint; nanos: number }",
  Value: "unknown",
};

function scalarType(type: ScalarType): string {
  if (type === ScalarType.STRING) return "string";
  if (type === ScalarType.BYTES) return "Buffer";
  if (type === ScalarType.BOOL) return "boolean";
  return ScalarType[type].endsWith("64") ? "bigint" : "number";
}

/**
 * Declares every message of the file. Returns the type of its records: the first message, or any other at the top level
 * that is no part of another. @throws SchemaError, UnusableSchemaError
 */
export function protobufType(schema: ProtobufSchema, declarations: Declarations): string {
  const descriptors = new ProtobufDescriptors(schema);
  const typeOf = (type: ValueType): string => {
    if (typeof type === "number") return scalarType(type);
    if (isNullValue(type)) return "null";
    if (type.kind === "enum") {
      // A later version may have values that this one has no name for.
      const values = [...type.values.map(({ name }) => JSON.stringify(name)), "number"];
      return declarations.refer(type, () => ({ fullName: type.typeName, type: unionOf(values) }));
    }
    const wellKnown = wellKnownOf(type);
    if (wellKnown === "wrapper") return scalarType(type.fields[0]?.scalar as ScalarType);
    if (wellKnown !== null) return WELL_KNOWN[wellKnown];
    return declarations.refer(type, () => ({
      fullName: type.typeName,
      type: objectOf(descriptors.membersOf(type).map(propertyOf)),
      isInterface: true,
    }));
  };
  const propertyOf = ({ name, type, shape, presence, oneof }: Member) => ({
    name,
    type: shape === "single" ? typeOf(type) : shape === "list" ? arrayOf(typeOf(type)) : mapOf(typeOf(type)),
    isOptional: presence === "explicit",
    doc: oneof === null ? undefined : `At most one field of the oneof \`${oneof}\` is set.`,
  });
  const declare = (message: ProtobufMessage): ProtobufMessage[] =>
    // A registered descriptor has a message for the entries of each map.
    descriptors.message(message.fullName) === undefined ? [] : [message, ...message.messages.flatMap(declare)];
  const all = schema.messages.flatMap(declare);
  const types = new Map(all.map((each) => [each, typeOf(descriptors.message(each.fullName) as DescMessage)]));
  if (all.length === 0) throw new SchemaError("The schema has no message");
  const parts = new Set(all.flatMap((each) => each.fields.flatMap(({ type }) => (type === each ? [] : [type]))));
  const records = schema.messages.filter((each, index) => index === 0 || !parts.has(each));
  return unionOf(records.flatMap((each) => types.get(each) ?? []));
}
