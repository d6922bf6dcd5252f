/**
 * Encodes JSON and typed values in Avro's binary encoding. A union's value may name its branch or not, in either style.
 * Each type of a schema gets its writer once, at its first use.
 */

import { digitCount, rescaled, toTwosComplement } from "../../numbers/decimal.ts";
import {
  type AvroEnum,
  type AvroField,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
} from "../avro/types.ts";
import { printJson } from "../json-text.ts";
import { candidatesOf, onlyBranchFinder } from "./avro-branches.ts";
import { writeLong } from "./avro-output.ts";
import { inUnit } from "./avro-times.ts";
import { type DecimalType, decimalTypeOf, isFixedUuid, timeUnitOf } from "./avro-types.ts";
import { codecOutput as output } from "./byte-output.ts";
import { decimalOf, floatingPointOf, integerOf } from "./decimal.ts";
import { generate, memberSource } from "./generate.ts";
import { isNumber, isObject, type JsonObject, type JsonValue, mismatch, parseJson, roughSize } from "./json-value.ts";
import { Budget, checkSize, DEPTH_MAX, tooDeep, VALUES_MAX } from "./limits.ts";
import type { JsonStyle } from "./payload-codec.ts";
import { PayloadError, shortened, within } from "./payload-error.ts";
import { isBytes } from "./typed-values.ts";

/** A default value is standard JSON, but never names its branch, and its text is always bytes. */
type WriterStyle = JsonStyle | "default";

interface TypeWriter {
  /** `depth` counts the records, arrays and maps around the value. */
  write: (value: unknown, depth: number) => void;
}

/** What a branch that did not fit costs in steps: mostly its exception. */
const FAILED_BRANCH_STEPS = 50;
const STEPS_MAX = 4 * VALUES_MAX;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;
const budget = new Budget();
const defaults = new WeakMap<AvroField, JsonValue>();
const writers: Record<WriterStyle, WeakMap<AvroType, TypeWriter>> = {
  plain: new WeakMap(),
  standard: new WeakMap(),
  default: new WeakMap(),
};

/** `sizeBytes` sets the budget; by default it is about that of the value's JSON. @throws PayloadError */
export function encodeAvro(
  type: AvroType,
  value: unknown,
  style: JsonStyle,
  sizeBytes?: number,
  prefix?: Uint8Array,
): Buffer {
  output.begin();
  if (prefix !== undefined) output.raw(prefix);
  budget.startUnmeasured((sizeMax) => sizeBytes ?? roughSize(value, sizeMax), STEPS_MAX);
  writerOf(type, style).write(value, 0);
  checkSize(output.length - (prefix?.length ?? 0));
  return output.take();
}

function writerOf(type: AvroType, style: WriterStyle): TypeWriter {
  const known = writers[style].get(type);
  if (known !== undefined) return known;
  // Prepared by its first value, because a record may contain itself, or a chain of thousands of others.
  const writer: TypeWriter = {
    write(value, depth) {
      writer.write = prepare(type, style);
      writer.write(value, depth);
    },
  };
  writers[style].set(type, writer);
  return writer;
}

function prepare(type: AvroType, style: WriterStyle): TypeWriter["write"] {
  switch (type.kind) {
    case "null":
      return writeNull;
    case "boolean":
      return writeBoolean;
    case "int":
    case "long": {
      const [write, unit] = [type.kind === "int" ? writeInt : writeAnyLong, timeUnitOf(type)];
      return unit === null ? write : (value) => write(inUnit(value, unit));
    }
    case "float":
      return (value) => output.float(floatingPointOf(value, "float"));
    case "double":
      return writeDouble;
    case "string":
      return writeString;
    case "enum":
      return enumWriter(type);
    case "bytes":
    case "fixed":
      return bytesWriter(type, style);
    case "union":
      return unionWriter(type, style);
    case "record":
      return recordWriter(type, style);
    case "array":
      return arrayWriter(writerOf(type.items, style));
    default:
      return mapWriter(writerOf(type.values, style));
  }
}

function writeNull(value: unknown): void {
  if (value !== null) throw mismatch("null", value);
}

function writeBoolean(value: unknown): void {
  if (typeof value !== "boolean") throw mismatch("a boolean", value);
  output.byte(value ? 1 : 0);
}

function writeInt(value: unknown): void {
  if (typeof value === "number" && (value | 0) === value) output.varint(((value << 1) ^ (value >> 31)) >>> 0);
  else if (isNumber(value)) writeLong(output, integerOf(value, 32, "an int"));
  else throw mismatch("an int", value);
}

function writeAnyLong(value: unknown): void {
  const fits = typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value);
  writeLong(output, fits ? (value as number | bigint) : integerOf(value, 64, "a long"));
}

function writeDouble(value: unknown): void {
  output.double(typeof value === "number" ? value : floatingPointOf(value, "double"));
}

function writeString(value: unknown): void {
  if (typeof value !== "string") throw mismatch("a string", value);
  if (value.length >= 64) budget.spend(value.length >> 6);
  output.sizedText(value, 2);
}

function enumWriter({ symbols }: AvroEnum): TypeWriter["write"] {
  const indexes = new Map<unknown, number>(symbols.map((symbol, index) => [symbol, index]));
  return (value) => {
    const index = indexes.get(value);
    if (index === undefined) throw mismatch(`one of ${shortened(symbols.slice(0, 50).join(", "))}`, value);
    output.varint(2 * index);
  };
}

function bytesWriter(type: AvroType, style: WriterStyle): TypeWriter["write"] {
  const decimal = decimalTypeOf(type);
  const size = type.kind === "fixed" ? type.size : null;
  const isUuid = isFixedUuid(type);
  return (value) => {
    const isUuidText = isUuid && typeof value === "string" && UUID.test(value);
    const bytes = isUuidText ? Buffer.from(value.replaceAll("-", ""), "hex") : bytesOf(decimal, size, value, style);
    if (size === null) writeLong(output, bytes.length);
    else if (bytes.length !== size) throw new PayloadError(`expected ${size} bytes, found ${bytes.length}`);
    budget.spend(bytes.length >> 6);
    checkSize(output.length + bytes.length);
    output.raw(bytes);
  };
}

function enter(depth: number, steps: number): void {
  if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
  budget.spend(steps);
}

function recordWriter({ fields, fullName }: AvroRecord, style: WriterStyle): TypeWriter["write"] {
  const names = fields.map(({ name }) => name);
  const known = new Set(names);
  const scope = {
    names,
    enter,
    members: fields.map(({ type }) => writerOf(type, style)),
    /** An instance of a class counts with its own properties only. */
    ownMembers(value: unknown): JsonObject {
      if (!isObject(value)) throw mismatch(`an object (${shortened(fullName)})`, value);
      return { ...value };
    },
    checkNames(value: JsonObject): void {
      const given = Object.keys(value);
      budget.spend(given.length >> 2);
      const unknown = given.find((name) => !known.has(name) && value[name] !== undefined);
      if (unknown !== undefined) throw new PayloadError("is not in the schema", [unknown]);
    },
    writeDefault(index: number, depth: number): void {
      const field = fields[index] as AvroField;
      writerOf(field.type, "default").write(defaultOf(field), depth);
    },
    inField: (cause: unknown, index: number): unknown => within(cause, names[index] as string),
  };
  const statements = names.map(
    (name, at) => `index = ${at}; member = ${memberSource(name)};
      if (member === undefined) writeDefault(${at}, depth); else members[${at}].write(member, depth);`,
  );
  // Most values have the schema's fields in the schema's order, and then no name has to be looked up.
  return generate(
    scope,
    `(value, depth) => {
      enter(++depth, ${1 + fields.length});
      if (value?.constructor !== Object) value = ownMembers(value);
      let index = 0, member;
      for (const name in value) if (name !== names[index++]) { checkNames(value); break; }
      try { ${statements.join("\n")} } catch (cause) { throw inField(cause, index); }
    }`,
  );
}

function arrayWriter(item: TypeWriter): TypeWriter["write"] {
  return (value, depth) => {
    if (!Array.isArray(value)) throw mismatch("an array", value);
    enter(depth + 1, 1 + 2 * value.length);
    if (value.length > 0) output.varint(2 * value.length);
    let index = 0;
    try {
      for (; index < value.length; index++) item.write(value[index], depth + 1);
    } catch (cause) {
      throw within(cause, index);
    }
    output.byte(0);
  };
}

function mapWriter(member: TypeWriter): TypeWriter["write"] {
  return (value, depth) => {
    if (!isObject(value)) throw mismatch("an object", value);
    const keys = Object.keys(value);
    enter(depth + 1, 1 + 2 * keys.length);
    if (keys.length > 0) output.varint(2 * keys.length);
    for (const key of keys) {
      try {
        writeString(key);
        member.write(value[key], depth + 1);
      } catch (cause) {
        throw within(cause, key);
      }
    }
    output.byte(0);
  };
}

function unionWriter(union: AvroUnion, style: WriterStyle): TypeWriter["write"] {
  const branches = union.branches.map((branch) => writerOf(branch, style));
  const onlyBranchOf = onlyBranchFinder(union);
  return (value, depth) => {
    const index = onlyBranchOf(value);
    if (index < 0) return writeFirstFit(union, value, style, depth);
    output.varint(2 * index);
    branches[index]!.write(value, depth);
  };
}

/** Takes the first branch that fits, and otherwise reports why the likeliest one does not. */
function writeFirstFit(union: AvroUnion, value: unknown, style: WriterStyle, depth: number): void {
  budget.spend(1 + (union.branches.length >> 1));
  const start = output.length;
  let failure: PayloadError | null = null;
  for (const [index, content] of candidatesOf(union, value, style === "plain")) {
    try {
      output.varint(2 * index);
      const branch = union.branches[index] as AvroType;
      // Standard JSON would have named the branch, so digits are a number and not bytes.
      const isDigits = style === "standard" && content === value && decimalTypeOf(branch) !== null && isNumeral(value);
      writerOf(branch, isDigits ? "plain" : style).write(content, depth);
      return;
    } catch (cause) {
      if (!(cause instanceof PayloadError)) throw cause;
      budget.spend(FAILED_BRANCH_STEPS);
      if (failure === null || cause.path.length > failure.path.length) failure = cause;
      output.length = start;
    }
  }
  throw failure ?? mismatch(shortened(union.branches.map(branchName).join(" or ")), value);
}

function defaultOf(field: AvroField): JsonValue {
  if (field.default === undefined) throw new PayloadError("is missing, and has no default");
  if (!defaults.has(field)) defaults.set(field, parseJson(printJson(field.default)));
  return defaults.get(field) as JsonValue;
}

const isNumeral = (value: unknown): boolean => typeof value === "string" && /^[-+]?\d+(\.\d+)?$/.test(value);

/** `size` is that of a `fixed`. */
function bytesOf(decimal: DecimalType | null, size: number | null, value: unknown, style: WriterStyle): Uint8Array {
  if (decimal !== null && (style === "plain" || typeof value !== "string")) {
    checkSize(size ?? 0);
    return toTwosComplement(unscaledOf(decimal, value), size ?? 1);
  }
  if (isBytes(value)) return value;
  if (decimal !== null && style === "standard" && isNumeral(value) && (value as string).includes(".")) {
    throw new PayloadError(`text would be the decimal's bytes: write ${shortened(value as string)} without quotes`);
  }
  const encoding = style === "plain" ? "base64" : "latin1";
  const bytes = typeof value === "string" ? Buffer.from(value, encoding) : null;
  // Buffer.from skips or truncates what it cannot convert.
  if (bytes !== null && bytes.toString(encoding) === value) return bytes;
  throw mismatch(style === "plain" ? "bytes in base64" : "bytes as characters up to U+00FF", value);
}

function unscaledOf({ precision, scale }: DecimalType, value: unknown): bigint {
  const decimal = decimalOf(value);
  const unscaled = decimal === null ? null : rescaled(decimal, scale);
  if (unscaled !== null && digitCount(unscaled) <= precision) return unscaled;
  throw mismatch(`a decimal of at most ${precision} digits, ${scale} of them after the point`, value);
}
