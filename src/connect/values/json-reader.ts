/**
 * Reads the JSON of Apache's JsonConverter. A reader is built once for each schema. Where Apache's puts 0, false or
 * null for a value of another type, or cuts a number to fit, this one throws a `DataError`.
 */

import { CLOSE_ARRAY, CLOSE_OBJECT, COMMA, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from "../../common/json/characters.ts";
import { rescaled } from "../../common/numbers/decimal.ts";
import { narrowed } from "../../common/schemas/codec/json-value.ts";
import { DataError } from "../api/errors.ts";
import { LogicalType, type MapSchema, type Schema, type StructSchema, type Value } from "../api/schema.ts";
import { decimalFromText, decimalOf, scaleOf } from "./decimal.ts";
import { inField, invalidType } from "./field-error.ts";
import type { JsonInput } from "./json-input.ts";
import { DAY_MS, INTEGER_BITS, isInteger, kindOf } from "./schemas.ts";

export type JsonReader = (input: JsonInput) => Value;

/** For a dialect that has some types in another form: returns the reader of such a type's values other than null. */
export type SpecialReader = (schema: Schema) => JsonReader | null;

export function jsonReader(schema: Schema, replaceNullWithDefault: boolean, special?: SpecialReader): JsonReader {
  const read = special?.(schema) ?? presentReader(schema, replaceNullWithDefault, special);
  return (input) => (input.acceptText("null") ? valueOfNull(schema, replaceNullWithDefault) : read(input));
}

function valueOfNull(schema: Schema, replaceNullWithDefault: boolean): Value {
  const value = replaceNullWithDefault ? (schema.defaultValue ?? null) : null;
  if (value !== null || schema.optional) return value;
  throw new DataError(`Invalid null value for required ${schema.type.toUpperCase()} field`);
}

function fail(schema: Schema, input: JsonInput): never {
  throw invalidType(schema, kindOf(input.value()));
}

function presentReader(schema: Schema, replaceNull: boolean, special?: SpecialReader): JsonReader {
  switch (schema.type) {
    case "string":
      return (input) => (input.peek() === QUOTE ? input.string() : fail(schema, input));
    case "boolean":
      return (input) => input.acceptText("true") || (input.acceptText("false") ? false : fail(schema, input));
    case "float32":
      return (input) => Math.fround(readDouble(schema, input));
    case "float64":
      return (input) => readDouble(schema, input);
    case "bytes":
      return bytesReader(schema);
    case "array": {
      const readItem = jsonReader(schema.valueSchema, replaceNull, special);
      return (input) => {
        if (input.peek() !== OPEN_ARRAY) fail(schema, input);
        const items: Value[] = [];
        for (let more = input.open(CLOSE_ARRAY); more; more = input.next(CLOSE_ARRAY)) items.push(readItem(input));
        return items;
      };
    }
    case "map":
      return mapReader(schema, replaceNull, special);
    case "struct":
      return structReader(schema, replaceNull, special);
    default:
      return integerReader(schema, INTEGER_BITS[schema.type]);
  }
}

function integerReader(schema: Schema, bits: number): JsonReader {
  const isTime = schema.name === LogicalType.TIME;
  return (input) => {
    const value = input.integer() ?? (input.isNumberNext() ? wholeNumber(input.numberText()) : fail(schema, input));
    if (!isInteger(value, bits) || (isTime && (value < 0 || value > DAY_MS))) {
      throw invalidType(schema, "a number that it cannot hold");
    }
    return value;
  };
}

/** Such as `1.0` or `1e3`. */
function wholeNumber(text: string): number | bigint | null {
  const decimal = decimalOf(text);
  const integer = decimal === null || Math.abs(decimal.scale) > 1_000 ? null : rescaled(decimal, 0);
  return integer === null ? null : narrowed(integer);
}

function readDouble(schema: Schema, input: JsonInput): number {
  if (input.isNumberNext()) return Number(input.numberText());
  for (const value of [NaN, Infinity, -Infinity]) if (input.acceptText(`"${value}"`)) return value;
  return fail(schema, input);
}

function bytesReader(schema: Schema): JsonReader {
  const scale = schema.name === LogicalType.DECIMAL ? scaleOf(schema) : null;
  return (input) => {
    if (scale !== null && input.isNumberNext()) return decimalFromText(input.numberText(), scale);
    if (input.peek() !== QUOTE) fail(schema, input);
    const text = input.string();
    if (!isBase64(text) || (scale !== null && text.trim() === "")) {
      throw invalidType(schema, "a string that is not its Base64");
    }
    return Buffer.from(text, "base64");
  };
}

/** With padding. White space may stand between groups of four characters. */
function isBase64(text: string): boolean {
  if (!/^[A-Za-z0-9+/ \t\r\n]*(?:==?[ \t\r\n]*)?$/.test(text)) return false;
  return text.split(/\s+/).every((line) => line.length % 4 === 0);
}

function mapReader(schema: MapSchema, replaceNull: boolean, special?: SpecialReader): JsonReader {
  const readKey = jsonReader(schema.keySchema, replaceNull, special);
  const readValue = jsonReader(schema.valueSchema, replaceNull, special);
  return (input) => {
    const map = new Map<Value, Value>();
    if (schema.keySchema.type === "string") {
      if (input.peek() !== OPEN_OBJECT) fail(schema, input);
      for (let more = input.open(CLOSE_OBJECT); more; more = input.next(CLOSE_OBJECT)) {
        map.set(input.name(), readValue(input));
      }
      return map;
    }
    if (input.peek() !== OPEN_ARRAY) fail(schema, input);
    for (let more = input.open(CLOSE_ARRAY); more; more = input.next(CLOSE_ARRAY)) {
      if (!input.accept(OPEN_ARRAY)) fail(schema, input);
      const key = readKey(input);
      input.expect(COMMA);
      map.set(key, readValue(input));
      input.expect(CLOSE_ARRAY);
    }
    return map;
  };
}

function structReader(schema: StructSchema, replaceNull: boolean, special?: SpecialReader): JsonReader {
  const fields = schema.fields.map((field) => ({
    ...field,
    label: `${JSON.stringify(field.name)}:`,
    read: jsonReader(field.schema, replaceNull, special),
  }));
  const byName = new Map(fields.map((field) => [field.name, field]));
  // A copy has every field as its own property, so assigning to one named `__proto__` is safe.
  const empty: Record<string, Value> = Object.fromEntries(fields.map(({ name }) => [name, null]));
  return (input) => {
    if (input.peek() !== OPEN_OBJECT) fail(schema, input);
    const struct = { ...empty };
    let inOrder = 0;
    let field: (typeof fields)[number] | undefined;
    try {
      for (let more = input.open(CLOSE_OBJECT); more; more = input.next(CLOSE_OBJECT)) {
        const isNext = inOrder < fields.length && input.acceptText(fields[inOrder]!.label);
        field = isNext ? fields[inOrder++] : byName.get(input.name());
        if (field === undefined) input.value();
        else struct[field.name] = field.read(input);
        field = undefined;
      }
      for (; inOrder < fields.length; inOrder++) {
        field = fields[inOrder]!;
        struct[field.name] ??= valueOfNull(field.schema, replaceNull);
      }
    } catch (error) {
      throw field === undefined ? error : inField(field.name, error);
    }
    return struct;
  };
}
