/** Relaxes a schema that a subject rejects because it requires a field that earlier records may lack. */
import type { Field, Schema } from "../../api/schema.ts";
import { fieldOf } from "../../values/schemas.ts";

/**
 * Every field that `schema` requires becomes optional, unless `earlier` has always had a value for it. That covers a
 * column that is new, is renamed, or has become NOT NULL. The result still describes every value of `schema`.
 */
export function withOptionalFields(schema: Schema, earlier: Schema): Schema {
  if (schema.type === "struct" && earlier.type === "struct") {
    return { ...schema, fields: schema.fields.map((field) => relaxed(field, fieldOf(earlier, field.name)?.schema)) };
  }
  if ((schema.type === "array" || schema.type === "map") && earlier.type === schema.type) {
    return { ...schema, valueSchema: withOptionalFields(schema.valueSchema, earlier.valueSchema) };
  }
  return schema;
}

const hasDefault = ({ defaultValue = null }: Schema): boolean => defaultValue !== null;

function relaxed({ name, schema }: Field, earlier: Schema | undefined): Field {
  // A field with a default value may be missing from still earlier versions, which a transitive level checks too.
  const mayBeAbsent = earlier === undefined || hasDefault(earlier);
  const optional = schema.optional || earlier?.optional === true || (mayBeAbsent && !hasDefault(schema));
  return { name, schema: { ...(earlier === undefined ? schema : withOptionalFields(schema, earlier)), optional } };
}
