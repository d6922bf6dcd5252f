/**
 * A shape is a value with `true` in place of its data, such as {"card":{"cvv":true}}. Paths pass through lists, so a list
 * also stands for the branches of a union. The code that masks records runs on shapes unchanged. No I/O.
 */
import type { AvroType } from "../../../common/schemas/avro/types.ts";
import { isAmbiguous } from "../../../common/schemas/codec/avro-types.ts";
import { isObject, type JsonValue, memberOf } from "../../../common/schemas/codec/json-value.ts";
import { namedBranches } from "../../../common/schemas/codec/named-branches.ts";
import { toPlain } from "../../../common/schemas/json-text.ts";
import type { ParsedSchema } from "../../../common/schemas/parse.ts";
import type { ProtobufField } from "../../../common/schemas/protobuf/types.ts";

/** In place of the members of a map, or of a part that the schema leaves open or that is beyond the limits. */
export const ANY_NAME = "*";
const OPEN: JsonValue = { [ANY_NAME]: true };
/** A schema may be recursive, and use one type many times. */
const DEPTH_MAX = 32;
const TYPES_MAX = 20_000;

export function shapeOfValue(value: JsonValue): JsonValue {
  // A null says nothing about what the field holds otherwise.
  if (value === null) return null;
  if (Array.isArray(value)) return distinct(value.map(shapeOfValue));
  if (!isObject(value)) return true;
  const shape = Object.fromEntries(Object.entries(value).map(([name, member]) => [name, shapeOfValue(member)]));
  if (namedBranches.has(value)) namedBranches.add(shape);
  return shape;
}

export const distinct = (shapes: readonly JsonValue[]): JsonValue[] => [
  ...new Map(shapes.map((shape) => [JSON.stringify(shape), shape])).values(),
];

/** The paths of all data in the shape, each beginning with `path`. */
export function fieldsIn(shape: JsonValue | undefined, path: string): string[] {
  if (Array.isArray(shape)) return shape.flatMap((each) => fieldsIn(each, path));
  if (!isObject(shape)) return shape === true ? [path] : [];
  return Object.entries(shape).flatMap(([name, member]) => fieldsIn(member, `${path}.${name}`));
}

export function shapeOfSchema(schema: ParsedSchema): JsonValue {
  if (schema.type === "AVRO") return expand(schema.root, ofAvro);
  if (schema.type === "PROTOBUF") {
    // A record can be any message of the file, but one that another has as a field is seldom sent alone.
    const used = new Set(schema.messages.flatMap(({ fields }) => fields.map(({ type }) => type)));
    const roots = schema.messages.filter((message) => !used.has(message));
    return (roots.length > 0 ? roots : schema.messages).map((message) => expand(message, ofProtobuf));
  }
  const root = toPlain(schema.document) as JsonValue;
  return expand<JsonValue | undefined>(root, (each, inner) => ofJsonSchema(each, root, inner));
}

type ShapeOf<Type> = (type: Type) => JsonValue;

function expand<Type>(root: NoInfer<Type>, shapeOf: (type: Type, inner: ShapeOf<Type>) => JsonValue): JsonValue {
  let count = 0;
  const within =
    (outer: readonly Type[]): ShapeOf<Type> =>
    (type) =>
      outer.includes(type) || outer.length >= DEPTH_MAX || ++count > TYPES_MAX
        ? OPEN
        : shapeOf(type, within([...outer, type]));
  return within([])(root);
}

function ofAvro(type: AvroType, inner: ShapeOf<AvroType>): JsonValue {
  if (type.kind === "record") return Object.fromEntries(type.fields.map((field) => [field.name, inner(field.type)]));
  if (type.kind === "array") return inner(type.items);
  if (type.kind === "map") return { [ANY_NAME]: inner(type.values) };
  if (type.kind !== "union") return true;
  return type.branches
    .filter(({ kind }) => kind !== "null")
    .map((branch) => {
      if (!isAmbiguous(type)) return inner(branch);
      const named = { ["fullName" in branch ? branch.fullName : branch.kind]: inner(branch) };
      namedBranches.add(named);
      return named;
    });
}

function ofProtobuf(type: ProtobufField["type"], inner: ShapeOf<ProtobufField["type"]>): JsonValue {
  if (typeof type === "string" || type.kind === "enum") return true;
  // The well-known types have JSON forms of their own.
  if (/^google\.protobuf\.(Any|Struct|(List)?Value)$/.test(type.fullName)) return OPEN;
  if (/^(google\.protobuf|confluent\.type)\./.test(type.fullName)) return true;
  return Object.fromEntries(
    type.fields.map((field) => [
      field.name,
      field.mapKey === null ? inner(field.type) : { [ANY_NAME]: inner(field.type) },
    ]),
  );
}

const member = (value: JsonValue | undefined, name: string): JsonValue | undefined =>
  isObject(value) ? memberOf(value, name) : undefined;

function ofJsonSchema(
  schema: JsonValue | undefined,
  root: JsonValue,
  inner: ShapeOf<JsonValue | undefined>,
): JsonValue {
  if (!isObject(schema)) return OPEN;
  const { $ref, properties, additionalProperties, type } = schema;
  const shapes = ["allOf", "anyOf", "oneOf", "then", "else", "items", "prefixItems"]
    .flatMap((name) => schema[name] ?? [])
    .map(inner);
  if (typeof $ref === "string")
    shapes.push($ref.startsWith("#/") ? inner($ref.slice(2).split("/").reduce(member, root)) : OPEN);
  if (isObject(properties))
    shapes.push(Object.fromEntries(Object.entries(properties).map(([name, each]) => [name, inner(each)])));
  if (isObject(additionalProperties)) shapes.push({ [ANY_NAME]: inner(additionalProperties) });
  if (shapes.length > 0 || type === "null") return shapes;
  return type === "object" ? OPEN : true;
}
