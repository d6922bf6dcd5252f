/** The JSON of Confluent's JsonSchemaConverter. Only unions and some maps differ from Apache's JsonConverter. */
import { OPEN_OBJECT } from "../../../common/json/characters.ts";
import { DataError } from "../../api/errors.ts";
import type { ArraySchema, MapSchema, Schema, Struct, StructSchema, Value } from "../../api/schema.ts";
import { JsonInput } from "../../values/json-input.ts";
import { type JsonReader, jsonReader } from "../../values/json-reader.ts";
import { type JsonOptions, type JsonWriter, jsonWriter } from "../../values/json-writer.ts";
import { entriesOf, fieldOf, isStruct } from "../../values/schemas.ts";
import { entrySchemaOf, enumValuesOf, isObjectMap, isOneOf, JSON_TEXT } from "./names.ts";

export function payloadWriter(schema: Schema, options: JsonOptions): JsonWriter {
  return jsonWriter(schema, { ...options, special: specialWriter });
}

/** A null stays null, even if its schema has a default value. */
export function payloadReader(schema: Schema): JsonReader {
  return jsonReader(schema, false, specialReader);
}

const entriesSchemaOf = (schema: MapSchema): ArraySchema => ({
  type: "array",
  optional: false,
  valueSchema: entrySchemaOf(schema),
});

function specialWriter(schema: Schema, options: JsonOptions, other: JsonWriter): JsonWriter | null {
  if (schema.type === "map" && !isObjectMap(schema)) {
    const write = jsonWriter(entriesSchemaOf(schema), options);
    return (output, map) => {
      const entries = entriesOf(map);
      if (entries === null) other(output, map);
      else
        write(
          output,
          Array.from(entries, ([key, value]) => ({ key, value })),
        );
    };
  }
  if (!isOneOf(schema)) return null;
  const branches = schema.fields.map(({ name, schema }) => ({ name, write: jsonWriter(schema, options) }));
  return (output, value) => {
    if (!isStruct(value)) return other(output, value);
    const [chosen, second] = branches.filter(({ name }) => (value[name] ?? null) !== null);
    if (second !== undefined) throw new DataError("More than one branch of a oneOf has a value");
    if (chosen === undefined) other(output, null);
    else chosen.write(output, value[chosen.name]);
  };
}

function specialReader(schema: Schema): JsonReader | null {
  if (schema.parameters?.[JSON_TEXT] !== undefined) return (input) => input.valueText();
  if (isOneOf(schema)) return oneOfReader(schema);
  if (schema.type !== "map" || isObjectMap(schema)) return null;
  const read = payloadReader(entriesSchemaOf(schema));
  return (input) => new Map((read(input) as Struct[]).map(({ key = null, value = null }) => [key, value]));
}

/**
 * Chooses among the branches that can read the value. For an object, that is the struct which has most of its members,
 * not counting a struct whose enum or const has another value. For anything else it is the first.
 */
function oneOfReader({ fields }: StructSchema): JsonReader {
  const branches = fields.map((field) => ({ ...field, read: payloadReader(field.schema) }));
  const empty: Struct = Object.fromEntries(fields.map(({ name }) => [name, null]));
  return (input) => {
    const isObject = input.peek() === OPEN_OBJECT;
    const text = input.valueText();
    const memberNames = isObject ? Object.keys(new JsonInput(text).value() as Struct) : [];
    let best: { name: string; value: Value; score: number } | null = null;
    for (const { name, schema, read } of branches) {
      const value = readIfFits(read, text);
      if (value === undefined || contradictsEnum(schema, value)) continue;
      const kept = schema.type === "struct" ? memberNames.filter((each) => fieldOf(schema, each)) : memberNames;
      if (best === null || kept.length > best.score) best = { name, value, score: kept.length };
    }
    if (best === null) throw new DataError("The value fits no branch of its oneOf");
    return { ...empty, [best.name]: best.value };
  };
}

function readIfFits(read: JsonReader, text: string): Value | undefined {
  try {
    return read(new JsonInput(text));
  } catch (error) {
    if (error instanceof DataError) return undefined;
    throw error;
  }
}

function contradictsEnum(schema: Schema, value: Value | undefined): boolean {
  if (typeof value === "string") return enumValuesOf(schema)?.includes(value) === false;
  if (schema.type !== "struct" || !isStruct(value)) return false;
  return schema.fields.some(
    (field) => field.schema.type === "string" && contradictsEnum(field.schema, value[field.name]),
  );
}
