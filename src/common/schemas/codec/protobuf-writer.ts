/**
 * Encodes JSON of either style, and typed values, in Protobuf's binary encoding. Fields are written by their numbers,
 * so equal values have equal bytes. Each message gets its writer once, at its first use.
 */

import { type DescEnum, type DescMessage, fromJson, ScalarType } from "@bufbuild/protobuf";
import { base64Decode } from "@bufbuild/protobuf/wire";
import { digitCount, toTwosComplement } from "../../numbers/decimal.ts";
import { parseIsoTime } from "../../numbers/iso-time.ts";
import { codecOutput as output } from "./byte-output.ts";
import { decimalOf, floatingPointOf, integerOf } from "./decimal.ts";
import { generate, memberSource } from "./generate.ts";
import { isNumber, isObject, type JsonObject, memberOf, mismatch, roughSize, setMember } from "./json-value.ts";
import { Budget, checkSize, DEPTH_MAX, tooDeep, VALUES_MAX } from "./limits.ts";
import { PayloadError, shortened, within } from "./payload-error.ts";
import {
  ANY_BYTES,
  asPayloadError,
  END_GROUP,
  isMessage,
  isNullValue,
  LENGTH,
  type Member,
  type ProtobufDescriptors,
  START_GROUP,
  tagOf,
  type ValueType,
  wellKnownOf,
  wireTypeOf,
} from "./protobuf-descriptors.ts";
import { hasSeenUnknownFields, unknownFieldsOf } from "./protobuf-unknown-fields.ts";
import { isBytes, isDate } from "./typed-values.ts";

interface MessageWriter {
  /** Writes the fields, without a length. `depth` counts the messages around it. */
  write: (value: unknown, depth: number) => void;
}

/** Writes one value after its tag. Returns whether it is the zero of its type. */
type WriteValue = (value: unknown, depth: number) => boolean;

/** Of the years 1 to 9999, which a Timestamp may have. */
const [TIMESTAMP_MS_MIN, TIMESTAMP_MS_MAX] = [-62_135_596_800_000, 253_402_300_799_999];
const budget = new Budget();
/** One payload is written at a time, without a wait. */
const payload = { hasUnknown: false };

export class ProtobufWriter {
  readonly #descriptors: ProtobufDescriptors;
  readonly #values = new Map<DescMessage, MessageWriter>();
  readonly #fields = new Map<DescMessage, MessageWriter>();

  constructor(descriptors: ProtobufDescriptors) {
    this.#descriptors = descriptors;
  }

  /** @throws PayloadError */
  encode(type: DescMessage, value: unknown, prefix: Uint8Array | undefined, keepsUnknown: boolean): Buffer {
    payload.hasUnknown = keepsUnknown && hasSeenUnknownFields();
    output.begin();
    if (prefix !== undefined) output.raw(prefix);
    budget.startUnmeasured((sizeMax) => roughSize(value, sizeMax), VALUES_MAX);
    this.#valueWriter(type).write(value, 0);
    checkSize(output.length - (prefix?.length ?? 0));
    return output.take();
  }

  #valueWriter(type: DescMessage): MessageWriter {
    return this.#values.get(type) ?? lazily(this.#values, type, () => this.#prepareValue(type));
  }

  #fieldsWriter(type: DescMessage): MessageWriter {
    return lazily(this.#fields, type, () => this.#prepareFields(type));
  }

  #prepareValue(type: DescMessage): MessageWriter["write"] {
    const via = (fieldsOf: (value: unknown) => unknown): MessageWriter["write"] => {
      const fields = this.#fieldsWriter(type);
      return (value, depth) => fields.write(fieldsOf(value), depth);
    };
    switch (wellKnownOf(type)) {
      case null:
        return this.#prepareFields(type);
      case "Any":
        return (value, depth) => this.#writeAny(value, depth + 1);
      case "Decimal":
        return via(decimalFields);
      case "Duration":
      case "FieldMask":
        return via((value) => fieldsOfText(type, value));
      case "Timestamp":
        return via((value) => timestampFields(value) ?? fieldsOfText(type, value));
      case "Value":
        return via(valueFields);
      default: {
        // A wrapper, a Struct or a ListValue stands for its only field.
        const member = this.#descriptors.membersOf(type)[0] as Member;
        const write = this.#memberWriter(member);
        return (value, depth) => {
          enter(depth + 1, 2);
          const start = output.length;
          if (member.shape === "single") output.varint(tagOf(member.number, member.wireType));
          if (write(value, depth + 1)) output.length = start;
        };
      }
    }
  }

  #writeAny(value: unknown, depth: number): void {
    enter(depth, 3);
    if (!isObject(value)) throw mismatch("an object (google.protobuf.Any)", value);
    if (Object.keys(value).length === 0) return;
    const { "@type": url, ...content } = value;
    const isBytesOnly = typeof url === "string" && content[ANY_BYTES] !== undefined;
    const type = typeof url === "string" && !isBytesOnly ? this.#descriptors.message(url) : undefined;
    if (type === undefined && !isBytesOnly)
      throw mismatch(`the URL of a type that the schema has, or the content's bytes in "${ANY_BYTES}"`, url);
    const isWrapped = type !== undefined && wellKnownOf(type) !== null && wellKnownOf(type) !== "Decimal";
    const only = isBytesOnly ? ANY_BYTES : isWrapped ? "value" : null;
    const extra = only === null ? undefined : Object.keys(content).find((name) => name !== only);
    if (extra !== undefined) throw new PayloadError("is not in the schema", [extra]);
    const urlAt = output.length;
    output.varint(tagOf(1, LENGTH));
    if (writeString(url)) output.length = urlAt;
    const tagAt = output.length;
    output.varint(tagOf(2, LENGTH));
    if (type === undefined) {
      if (writeBytes(content[ANY_BYTES])) output.length = tagAt;
      return;
    }
    const start = output.beginSized();
    if (isWrapped) this.#valueWriter(type).write(content.value, depth);
    else this.#fieldsWriter(type).write(content, depth);
    if (payload.hasUnknown) this.#writeUnknown(value, type);
    if (output.endSized(start) === 0) output.length = tagAt;
  }

  /** A later version may know such a field. Then a value that the application has given it goes first. */
  #writeUnknown(value: unknown, type: DescMessage): void {
    for (const [tag, bytes] of unknownFieldsOf(value, type.typeName)) {
      const name = type.fields.find(({ number }) => number === tag >>> 3)?.name;
      if (name !== undefined && memberOf(value as JsonObject, name) !== undefined) continue;
      output.varint(tag);
      output.raw(bytes);
    }
  }

  #prepareFields(type: DescMessage): MessageWriter["write"] {
    const members = this.#descriptors.membersOf(type);
    const names = members.map(({ name }) => name);
    const spellings = new Map([
      ...members.map(({ name, jsonName }) => [jsonName, name] as const),
      ...names.map((name) => [name, name] as const),
    ]);
    const oneofs = [...Map.groupBy(members, ({ oneof }) => oneof)].filter(([oneof]) => oneof !== null);
    const scope = {
      output,
      enter,
      names,
      known: new Set(names),
      values: members.map((member) => this.#memberWriter(member)),
      /** An instance of a class counts with its own properties only. */
      ownMembers(value: unknown): JsonObject {
        if (!isObject(value)) throw mismatch(`an object (${shortened(type.typeName)})`, value);
        return { ...value };
      },
      renamed: (value: JsonObject): JsonObject => renamed(value, spellings),
      checkOneofs(value: JsonObject): void {
        for (const [oneof, choices] of oneofs) checkOneof(oneof as string, choices, value);
      },
      payload,
      writeUnknown: (value: unknown): void => this.#writeUnknown(value, type),
      missing: () => new PayloadError("is required, but missing"),
      inField: (cause: unknown, index: number): unknown => within(cause, names[index] as string),
    };
    const statements = members.map((member, at) => {
      const { name, number, shape, presence, wireType } = member;
      const write = `values[${at}](member, depth)`;
      const tagged = `output.varint(${tagOf(number, wireType)});`;
      const single =
        presence === "implicit"
          ? `start = output.length; ${tagged} if (${write}) output.length = start;`
          : `${tagged} ${write};`;
      return `index = ${at}; member = ${memberSource(name)};
        if (member !== undefined ${holdsNull(member) ? "" : "&& member !== null"}) { ${shape === "single" ? single : write} }
        ${presence === "required" ? "else throw missing();" : ""}`;
    });
    return generate(
      scope,
      `(value, depth) => {
        enter(++depth, ${1 + members.length});
        const given = value;
        if (value?.constructor !== Object) value = ownMembers(value);
        let index = 0, member, start;
        for (const name in value) if (name !== names[index++] && !known.has(name)) { value = renamed(value); break; }
        ${oneofs.length === 0 ? "" : "checkOneofs(value);"}
        try { ${statements.join("\n")} } catch (cause) { throw inField(cause, index); }
        if (payload.hasUnknown) writeUnknown(given);
      }`,
    );
  }

  /** That of a list or a map writes the tags too. */
  #memberWriter({ type, shape, number, wireType, isPacked, mapKey }: Member): WriteValue {
    const write = this.#singleWriter(type, wireType === START_GROUP ? tagOf(number, END_GROUP) : null);
    if (mapKey !== null) return mapWriter(tagOf(number, LENGTH), mapKey, tagOf(2, wireTypeOf(type)), write);
    return shape === "single" ? write : listWriter(tagOf(number, isPacked ? LENGTH : wireType), isPacked, write);
  }

  #singleWriter(type: ValueType, endTag: number | null): WriteValue {
    if (!isMessage(type)) return typeof type === "number" ? scalarWriter(type) : enumWriter(type);
    const message = this.#valueWriter(type);
    return (value, depth) => {
      const start = endTag === null ? output.beginSized() : 0;
      message.write(value, depth);
      if (endTag === null) output.endSized(start);
      else output.varint(endTag);
      return false;
    };
  }
}

/** Prepared by its first value, because a message may contain itself, or a chain of thousands of others. */
function lazily(
  writers: Map<DescMessage, MessageWriter>,
  type: DescMessage,
  prepare: () => MessageWriter["write"],
): MessageWriter {
  return writers.getOrInsertComputed(type, () => {
    const writer: MessageWriter = {
      write(value, depth) {
        writer.write = prepare();
        writer.write(value, depth);
      },
    };
    return writer;
  });
}

function enter(depth: number, steps: number): void {
  if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
  budget.spend(steps);
}

/** For any other field, null means that it is not set. */
const holdsNull = ({ shape, type }: Member): boolean =>
  shape === "single" && (isNullValue(type) || wellKnownOf(type) === "Value");

/** With the names of the schema in place of JSON names. */
function renamed(value: JsonObject, spellings: ReadonlyMap<string, string>): JsonObject {
  const result: JsonObject = {};
  for (const given of Object.keys(value)) {
    if (value[given] === undefined) continue;
    const name = spellings.get(given);
    if (name === undefined) throw new PayloadError("is not in the schema", [given]);
    if (Object.hasOwn(result, name)) throw new PayloadError("is given twice, under both of its names", [name]);
    setMember(result, name, value[given]);
  }
  return result;
}

function checkOneof(oneof: string, choices: readonly Member[], value: JsonObject): void {
  let first: string | null = null;
  for (const choice of choices) {
    const member = memberOf(value, choice.name);
    if (member === undefined || (member === null && !holdsNull(choice))) continue;
    if (first !== null) {
      throw new PayloadError(`${shortened(first)} is set too, and both are of the oneof ${shortened(oneof)}`, [
        choice.name,
      ]);
    }
    first = choice.name;
  }
}

function listWriter(tag: number, isPacked: boolean, write: WriteValue): WriteValue {
  return (value, depth) => {
    if (!Array.isArray(value)) throw mismatch("an array", value);
    if (value.length === 0) return true;
    if (isPacked) output.varint(tag);
    const start = isPacked ? output.beginSized() : 0;
    let index = 0;
    try {
      for (; index < value.length; index++) {
        if (!isPacked) output.varint(tag);
        write(value[index], depth);
      }
    } catch (cause) {
      throw within(cause, index);
    }
    if (isPacked) output.endSized(start);
    return false;
  };
}

function mapWriter(tag: number, keyType: ScalarType, valueTag: number, write: WriteValue): WriteValue {
  const [keyTag, writeKey] = [tagOf(1, wireTypeOf(keyType)), scalarWriter(keyType)];
  return (value, depth) => {
    if (!isObject(value)) throw mismatch("an object", value);
    const keys = Object.keys(value);
    if (keys.length > 0) enter(depth + 1, 0);
    for (const key of keys) {
      try {
        output.varint(tag);
        const start = output.beginSized();
        output.varint(keyTag);
        writeKey(keyType === ScalarType.STRING ? key : parsedKey(key, keyType), depth);
        output.varint(valueTag);
        write(value[key], depth + 1);
        output.endSized(start);
      } catch (cause) {
        throw within(cause, key);
      }
    }
    return keys.length === 0;
  };
}

/** Only one spelling, so that no two keys of an object are the same key of the map. */
function parsedKey(key: string, type: ScalarType): unknown {
  if (type === ScalarType.BOOL) return key === "true" || key === "false" ? key === "true" : key;
  if (/^(?:0|-?[1-9]\d*)$/.test(key)) return key;
  throw mismatch("an integer as the key", key);
}

function decimalFields(value: unknown): unknown {
  if (isObject(value)) return value;
  const decimal = decimalOf(value);
  if (decimal === null) throw mismatch("a decimal", value);
  const { unscaled, scale } = decimal;
  return { value: toTwosComplement(unscaled), precision: digitCount(unscaled), scale };
}

/** Null for a text that the library has to parse. */
function timestampFields(value: unknown): unknown {
  // The library takes February 30 for a day in March.
  if (typeof value === "string" && Number.isNaN(parseIsoTime(value))) throw mismatch("a time in RFC 3339", value);
  if (!isDate(value)) return null;
  const ms = value.getTime();
  if (!(ms >= TIMESTAMP_MS_MIN && ms <= TIMESTAMP_MS_MAX)) throw mismatch("a Date of the years 1 to 9999", value);
  const seconds = Math.floor(ms / 1_000);
  return { seconds, nanos: (ms - 1_000 * seconds) * 1e6 };
}

/** The reader returns the fields themselves for a value that has no text. */
function fieldsOfText(type: DescMessage, value: unknown): unknown {
  if (isObject(value) && type.fields.every(({ name }) => Object.hasOwn(value, name))) return value;
  if (typeof value !== "string") throw mismatch(`a string (${type.typeName})`, value);
  const { $typeName: _, ...fields } = asPayloadError(() => fromJson(type, value));
  return fields;
}

/** Of a google.protobuf.Value, whose numbers are doubles. */
function valueFields(value: unknown): unknown {
  if (value === null) return { null_value: null };
  if (typeof value === "string") return { string_value: value };
  if (typeof value === "boolean") return { bool_value: value };
  if (Array.isArray(value)) return { list_value: value };
  if (isObject(value)) return { struct_value: value };
  if (isNumber(value)) return { number_value: value };
  // The reader returns that for a Value without a kind.
  if (isBytes(value) && value.length === 0) return {};
  throw mismatch("a JSON value", value);
}

function enumWriter(type: DescEnum): WriteValue {
  const numbers = new Map<unknown, number>(type.values.map(({ name, number }) => [name, number]));
  if (isNullValue(type)) numbers.set(null, 0);
  return (value) => {
    const number = numbers.get(value) ?? (isNumber(value) ? int32Of(value, true) : undefined);
    // Also for a closed enum, whose value may be that of a later version.
    if (number !== undefined) return writeSigned(number);
    const names = type.values.slice(0, 50).map(({ name }) => name);
    throw mismatch(`one of ${shortened(names.join(", "))}`, value);
  };
}

function int32Of(value: unknown, isSigned: boolean): number {
  if (typeof value === "number" && (isSigned ? value | 0 : value >>> 0) === value) return value;
  const expected = isSigned ? "a 32-bit integer" : "an unsigned 32-bit integer";
  const integer = Number(integerOf(value, isSigned ? 32 : 33, expected));
  if (!isSigned && integer < 0) throw mismatch(expected, value);
  return integer;
}

function int64Of(value: unknown, isSigned: boolean): bigint {
  const given = Number.isSafeInteger(value) ? BigInt(value as number) : value;
  if (typeof given === "bigint" && (isSigned ? BigInt.asIntN(64, given) : BigInt.asUintN(64, given)) === given)
    return given;
  const expected = isSigned ? "a 64-bit integer" : "an unsigned 64-bit integer";
  const integer = integerOf(value, isSigned ? 64 : 65, expected);
  if (!isSigned && integer < 0n) throw mismatch(expected, value);
  return integer;
}

/** Protobuf's JSON mapping allows any number in quotes. */
const floatOf = (value: unknown, kind: "float" | "double"): number =>
  floatingPointOf(
    typeof value === "string" && /^[-+]?\.?\d\S*$/.test(value) && Number.isFinite(Number(value))
      ? Number(value)
      : value,
    kind,
  );

/** A negative number takes ten bytes, as if it had 64 bits. */
function writeSigned(number: number): boolean {
  if (number < 0) output.varint64(BigInt(number), false);
  else output.varint(number);
  return number === 0;
}

function writeString(value: unknown): boolean {
  if (typeof value !== "string") throw mismatch("a string", value);
  output.sizedText(value, 1);
  return value === "";
}

function writeBytes(value: unknown): boolean {
  if (typeof value !== "string" && !isBytes(value)) throw mismatch("bytes in base64", value);
  const bytes = typeof value === "string" ? asPayloadError(() => base64Decode(value)) : value;
  checkSize(output.length + bytes.length);
  output.varint(bytes.length);
  output.raw(bytes);
  return bytes.length === 0;
}

function writeBool(value: unknown): boolean {
  if (typeof value !== "boolean") throw mismatch("a boolean", value);
  output.byte(value ? 1 : 0);
  return !value;
}

function writeDouble(value: unknown): boolean {
  const number = typeof value === "number" ? value : floatOf(value, "double");
  output.double(number);
  return Object.is(number, 0);
}

function writeFloat(value: unknown): boolean {
  const number = floatOf(value, "float");
  output.float(number);
  return Object.is(number, 0);
}

const writeInt32 = (value: unknown): boolean => writeSigned(int32Of(value, true));

function scalarWriter(type: ScalarType): WriteValue {
  switch (type) {
    case ScalarType.STRING:
      return writeString;
    case ScalarType.BYTES:
      return writeBytes;
    case ScalarType.BOOL:
      return writeBool;
    case ScalarType.DOUBLE:
      return writeDouble;
    case ScalarType.FLOAT:
      return writeFloat;
    case ScalarType.INT32:
      return writeInt32;
    case ScalarType.UINT32:
      return (value) => writeSigned(int32Of(value, false));
    case ScalarType.SINT32:
      return (value) => {
        const number = int32Of(value, true);
        return writeSigned(((number << 1) ^ (number >> 31)) >>> 0);
      };
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return (value) => {
        const number = int32Of(value, type === ScalarType.SFIXED32);
        output.fixed32(number);
        return number === 0;
      };
    default: {
      const isSigned = type !== ScalarType.UINT64 && type !== ScalarType.FIXED64;
      const isFixed = type === ScalarType.FIXED64 || type === ScalarType.SFIXED64;
      const isZigzag = type === ScalarType.SINT64;
      return (value) => {
        const integer = int64Of(value, isSigned);
        if (isFixed) output.fixed64(integer);
        else output.varint64(integer, isZigzag);
        return integer === 0n;
      };
    }
  }
}
