/** The names by which Confluent's converter marks JSON Schema's types in a Connect schema. */
import type { MapSchema, Schema, StructSchema } from "../../api/schema.ts";

export const NAMESPACE = "io.confluent.connect.json";
/** A struct with one optional field for each branch of a `oneOf`, an `anyOf` or a list of types. */
export const ONE_OF = `${NAMESPACE}.OneOf`;
/** A parameter with an empty value. Each of the enum's values is a parameter too, after this name and a dot. */
export const ENUM = `${NAMESPACE}.Enum`;
/** A parameter of a string that has the JSON text of a value which no Connect type describes. */
export const JSON_TEXT = `${NAMESPACE}.Text`;

export const isOneOf = (schema: Schema): schema is StructSchema => schema.type === "struct" && schema.name === ONE_OF;

/** Any other map is an array of objects with the members `key` and `value`. */
export const isObjectMap = ({ keySchema }: MapSchema): boolean => keySchema.type === "string" && !keySchema.optional;

export function entrySchemaOf({ keySchema, valueSchema }: MapSchema): StructSchema {
  const fields = [
    { name: "key", schema: keySchema },
    { name: "value", schema: valueSchema },
  ];
  return { type: "struct", optional: false, fields };
}

export function enumValuesOf({ parameters = {} }: Schema): string[] | null {
  if (!(ENUM in parameters)) return null;
  const names = Object.keys(parameters).filter((name) => name.startsWith(`${ENUM}.`));
  return names.map((name) => name.slice(ENUM.length + 1));
}
