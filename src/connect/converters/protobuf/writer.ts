/** Builds Protobuf messages from Connect values. Fields are matched by name, so the target can be any message. */
import { type DescEnum, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { type ReflectList, type ReflectMap, type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { digitCount } from "../../../common/numbers/decimal.ts";
import { DataError } from "../../api/errors.ts";
import type { Field, Schema, StructSchema, Value } from "../../api/schema.ts";
import { scaleOf, unscaledOf } from "../../values/decimal.ts";
import { inField, invalidType } from "../../values/field-error.ts";
import { DAY_MS, entriesOf, INTEGER_BITS, isInteger, isStruct, kindOf } from "../../values/schemas.ts";
import { DATE, DECIMAL, isUnion, isWrapper, LOGICAL_MESSAGES, protobufName, TIME, TIMESTAMP } from "./names.ts";

export interface WriterOptions {
  readonly scrubNames: boolean;
  readonly replaceNullWithDefault: boolean;
}

/** Each takes a value that is not null. @throws DataError */
type MessageWriter = (value: Value) => ReflectMessage;
type ItemWriter = (value: Value) => unknown;
/** Sets a field of the message, or leaves it absent for a null. @throws DataError */
type FieldWriter = (message: ReflectMessage, value: Value | undefined) => void;

const { INT32, SINT32, SFIXED32, UINT32, FIXED32, INT64, SINT64, SFIXED64, UINT64, FIXED64 } = ScalarType;

/** @throws DataError if the message cannot hold values of the schema */
export function messageWriter(schema: Schema, target: DescMessage, options: WriterOptions): MessageWriter {
  if (LOGICAL_MESSAGES.get(schema.name)?.name === target.typeName) return logicalWriter(schema, target);
  if (schema.type === "struct") return structWriter(schema, target, options);
  const [inner] = target.fields;
  if (inner?.scalar === undefined || !isWrapper(target.typeName)) throw mismatch(schema, target.typeName);
  const write = scalarWriter(schema, inner.scalar);
  return (value) => built(target, { value: write(value) });
}

const mismatch = (schema: Schema, type: string): DataError =>
  new DataError(`The Protobuf type ${type} cannot hold a value of the type ${schema.type.toUpperCase()}`);

function built(target: DescMessage, members: Readonly<Record<string, unknown>>): ReflectMessage {
  const message = reflect(target);
  for (const field of target.fields) message.set(field, members[field.name]);
  return message;
}

function structWriter(schema: StructSchema, target: DescMessage, options: WriterOptions): MessageWriter {
  const fill = fieldsWriter(schema, target, options);
  return (value) => {
    const message = reflect(target);
    fill(message, value);
    return message;
  };
}

function fieldsWriter(schema: StructSchema, target: DescMessage, options: WriterOptions): FieldWriter {
  const writers = schema.fields.map((field): [string, FieldWriter] => {
    try {
      return [field.name, fieldWriter(field, target, options)];
    } catch (error) {
      throw inField(field.name, error);
    }
  });
  const isOneof = isUnion(schema);
  return (message, value) => {
    if (!isStruct(value)) throw invalidType(schema, kindOf(value));
    if (isOneof && writers.filter(([name]) => (value[name] ?? null) !== null).length > 1) {
      throw new DataError("More than one member of a oneof has a value");
    }
    for (const [name, write] of writers) {
      try {
        write(message, value[name]);
      } catch (error) {
        throw inField(name, error);
      }
    }
  };
}

function fieldWriter({ name, schema }: Field, target: DescMessage, options: WriterOptions): FieldWriter {
  const wanted = protobufName(name, options.scrubNames);
  const field = target.fields.find((each) => each.name === wanted);
  let write: FieldWriter;
  if (schema.type === "struct" && isUnion(schema)) write = fieldsWriter(schema, target, options);
  else if (field === undefined) throw new DataError(`The message ${target.typeName} has no such field`);
  else write = presentFieldWriter(schema, field, options);
  const defaultValue = options.replaceNullWithDefault ? (schema.defaultValue ?? null) : null;
  return (message, given) => {
    const value = given ?? defaultValue;
    if (value !== null) write(message, value);
    else if (!schema.optional) throw new DataError("Found null value for non-optional schema");
  };
}

function presentFieldWriter(schema: Schema, field: DescField, options: WriterOptions): FieldWriter {
  if (schema.type === "array" && field.fieldKind === "list") {
    const writeItem = required(schema.valueSchema, itemWriter(schema.valueSchema, field, options), options);
    return (message, value) => {
      if (!Array.isArray(value)) throw invalidType(schema, kindOf(value));
      const list: ReflectList = message.get(field);
      for (const item of value) list.add(writeItem(item));
    };
  }
  if (schema.type === "map") {
    const add = entryAdder(schema.keySchema, schema.valueSchema, field, options);
    return (message, value) => {
      const entries = entriesOf(value);
      if (entries === null) throw invalidType(schema, kindOf(value));
      for (const [key, item] of entries) add(message, key, item);
    };
  }
  if (schema.type === "array" || field.fieldKind === "list" || field.fieldKind === "map") {
    throw mismatch(schema, `of the field ${field.name}`);
  }
  const write = itemWriter(schema, field, options);
  return (message, value) => message.set(field, write(value as Value));
}

function entryAdder(
  keySchema: Schema,
  valueSchema: Schema,
  field: DescField,
  options: WriterOptions,
): (message: ReflectMessage, key: Value, value: Value) => void {
  if (field.fieldKind === "map") {
    const writeKey = required(keySchema, scalarWriter(keySchema, field.mapKey), options);
    const writeValue = required(valueSchema, itemWriter(valueSchema, field, options), options);
    return (message, key, value) => void (message.get(field) as ReflectMap).set(writeKey(key), writeValue(value));
  }
  if (field.fieldKind !== "list" || field.message === undefined) {
    throw new DataError(`The field ${field.name} is neither a map nor a repeated message`);
  }
  const fields = [
    { name: "key", schema: keySchema },
    { name: "value", schema: valueSchema },
  ];
  const writeEntry = structWriter({ type: "struct", optional: false, fields }, field.message, options);
  return (message, key, value) => (message.get(field) as ReflectList).add(writeEntry({ key, value }));
}

function required(schema: Schema, write: ItemWriter, options: WriterOptions): ItemWriter {
  return (given) => {
    const value = given ?? (options.replaceNullWithDefault ? (schema.defaultValue ?? null) : null);
    if (value === null) throw new DataError("Protobuf cannot hold a null inside a repeated field or a map");
    return write(value);
  };
}

function itemWriter(schema: Schema, field: DescField, options: WriterOptions): ItemWriter {
  if (field.message !== undefined) return messageWriter(schema, field.message, options);
  return field.enum === undefined ? scalarWriter(schema, field.scalar as ScalarType) : enumWriter(schema, field.enum);
}

function enumWriter(schema: Schema, type: DescEnum): ItemWriter {
  const numbers = new Map<Value, number>(type.values.map(({ name, number }) => [name, number]));
  const unknownPrefix = `UNKNOWN_ENUM_VALUE_${type.name}_`;
  return (value) => {
    const isUnknown = typeof value === "string" && value.startsWith(unknownPrefix);
    const number = isUnknown ? Number(value.slice(unknownPrefix.length)) : (numbers.get(value) ?? value);
    if (isInteger(number, 32) && (type.open || type.value[Number(number)] !== undefined)) return Number(number);
    throw invalidType(schema, `a value that the enum ${type.name} does not have`);
  };
}

function scalarWriter(schema: Schema, type: ScalarType): ItemWriter {
  const convert = scalarConverter(schema, type);
  if (convert === null) throw mismatch(schema, ScalarType[type].toLowerCase());
  return (value) => {
    const result = convert(value);
    if (result === undefined) throw invalidType(schema, `${kindOf(value)} that Protobuf's type cannot hold`);
    return result;
  };
}

/** Null if no value of the schema fits the type. The function returns undefined for a value that does not fit. */
function scalarConverter(schema: Schema, type: ScalarType): ItemWriter | null {
  const same = (wanted: ScalarType, fits: (value: Value) => boolean): ItemWriter | null =>
    type === wanted ? (value) => (fits(value) ? value : undefined) : null;
  const isNumber = (value: Value): boolean => typeof value === "number";
  switch (schema.type) {
    case "boolean":
      return same(ScalarType.BOOL, (value) => typeof value === "boolean");
    case "string":
      return same(ScalarType.STRING, (value) => typeof value === "string" && value.isWellFormed());
    case "bytes":
      return same(ScalarType.BYTES, (value) => value instanceof Uint8Array);
    case "float32":
      if (type !== ScalarType.FLOAT && type !== ScalarType.DOUBLE) return null;
      return (value) => (typeof value === "number" ? Math.fround(value) : undefined);
    case "float64":
      return same(ScalarType.DOUBLE, isNumber);
    case "array":
    case "map":
    case "struct":
      return null;
    default:
      return integerConverter(INTEGER_BITS[schema.type], type);
  }
}

function integerConverter(bits: number, type: ScalarType): ItemWriter | null {
  const checked =
    (convert: (integer: number | bigint) => unknown): ItemWriter =>
    (value) =>
      isInteger(value, bits) ? convert(value) : undefined;
  switch (type) {
    case INT32:
    case SINT32:
    case SFIXED32:
      return checked((integer) => (isInteger(integer, 32) ? Number(integer) : undefined));
    case UINT32:
    case FIXED32:
      return checked((integer) => (integer >= 0 && integer < 2 ** 32 ? Number(integer) : undefined));
    case INT64:
    case SINT64:
    case SFIXED64:
      return checked(BigInt);
    case UINT64:
    case FIXED64:
      return checked((integer) => BigInt.asUintN(64, BigInt(integer)));
    default:
      return null;
  }
}

function logicalWriter(schema: Schema, target: DescMessage): MessageWriter {
  const scale = target.typeName === DECIMAL ? scaleOf(schema) : 0;
  const membersOf = (value: Value): Record<string, unknown> | null => {
    if (target.typeName === DECIMAL) {
      return value instanceof Uint8Array ? { value, precision: digitCount(unscaledOf(value)), scale } : null;
    }
    if (!isInteger(value, target.typeName === TIMESTAMP ? 64 : 32)) return null;
    if (target.typeName === DATE) {
      const date = new Date(Number(value) * DAY_MS);
      if (Number.isNaN(date.getTime())) return null;
      return { year: date.getUTCFullYear(), month: date.getUTCMonth() + 1, day: date.getUTCDate() };
    }
    const millis = ((BigInt(value) % 1_000n) + 1_000n) % 1_000n;
    const [seconds, nanos] = [(BigInt(value) - millis) / 1_000n, Number(millis) * 1e6];
    if (target.typeName !== TIME) return { seconds, nanos };
    if (value < 0 || value > DAY_MS) return null;
    const [hours, minutes] = [Number(seconds / 3_600n), Number((seconds / 60n) % 60n)];
    return { hours, minutes, seconds: Number(seconds % 60n), nanos };
  };
  return (value) => {
    const members = membersOf(value);
    if (members === null) throw invalidType(schema, kindOf(value));
    return built(target, members);
  };
}
