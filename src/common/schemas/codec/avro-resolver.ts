/**
 * Avro's schema resolution: reads a writer's bytes as values of a reader's schema. Each pair of types gets its reader
 * once, at its first use. Unlike Apache's library, it keeps the meaning of logical types, or throws.
 */
import { namesMatch, PROMOTIONS } from "../avro/compare.ts";
import { describeAvro } from "../avro/print.ts";
import { type AvroEnum, type AvroField, type AvroRecord, type AvroType, branchName, isNamed } from "../avro/types.ts";
import { withLength } from "./avro-codec.ts";
import {
  arrayReader,
  asBranch,
  dateOf,
  enter,
  lazily,
  mapReader,
  readAside,
  readerOf,
  readIndex,
  readLong,
  readPayload,
  type TypeReader,
} from "./avro-reader.ts";
import { type TimeScale, timeScaleOf } from "./avro-times.ts";
import { decimalTypeOf, isDateType } from "./avro-types.ts";
import { encodeAvro } from "./avro-writer.ts";
import { generate, literalKey } from "./generate.ts";
import { doubleValue, floatValue, type JsonValue, narrowed } from "./json-value.ts";
import { PayloadError, within } from "./payload-error.ts";

type ResultStyle = "plain" | "typed";
type Read = TypeReader["read"];

export class AvroResolver {
  readonly #style: ResultStyle;
  readonly #isReversed: boolean;
  /** By the reader's type and the writer's. */
  readonly #readers = new WeakMap<AvroType, WeakMap<AvroType, TypeReader>>();

  /** `isReversed` undoes a resolution: the writer's aliases apply, instead of the reader's. */
  constructor(isReversed = false, style: ResultStyle = "plain") {
    this.#style = style;
    this.#isReversed = isReversed;
  }

  /** Whether both are versions of one type. Their fields may still not resolve. */
  matches(reader: AvroType, writer: AvroType): boolean {
    if (writer.kind === "union") return writer.branches.some((branch) => this.matches(reader, branch));
    if (reader.kind === "union") return reader.branches.some((branch) => this.matches(branch, writer));
    const [later, earlier] = this.#isReversed ? [writer, reader] : [reader, writer];
    if (later.kind !== earlier.kind) return PROMOTIONS[earlier.kind]?.includes(later.kind) === true;
    if (later.kind === "fixed" && earlier.kind === "fixed" && later.size !== earlier.size) return false;
    return !isNamed(later) || !isNamed(earlier) || namesMatch(later, earlier);
  }

  /** The function reads the payload from `start` to the end of the bytes. It throws PayloadError. */
  decoder(writer: AvroType, reader: AvroType): (bytes: Uint8Array, start: number) => JsonValue {
    const root = this.#readerOf(writer, reader);
    const decode = (bytes: Uint8Array, start: number): JsonValue =>
      readPayload(root, bytes, start, bytes.length, this.#style);
    return writer.kind === "bytes" ? (bytes, start) => decode(withLength(bytes.subarray(start)), 0) : decode;
  }

  /** Of a value that the writer's schema can encode. @throws PayloadError */
  resolve(value: unknown, writer: AvroType, reader: AvroType): JsonValue {
    const bytes = encodeAvro(writer, value, "plain");
    return readPayload(this.#readerOf(writer, reader), bytes, 0, bytes.length, this.#style);
  }

  #readerOf(writer: AvroType, reader: AvroType): TypeReader {
    return this.#readers
      .getOrInsertComputed(reader, () => new WeakMap())
      .getOrInsertComputed(writer, () => lazily(() => this.#prepare(writer, reader)));
  }

  /** Types that do not resolve throw at each value, so a branch that no record has does no harm. */
  #prepare(writer: AvroType, reader: AvroType): Read {
    const style = this.#style;
    if (writer.kind === "union") {
      const branches = writer.branches.map((branch) => this.#readerOf(branch, reader));
      return (depth) => branches[readIndex(branches.length, "union branch")]!.read(depth);
    }
    if (!this.matches(reader, writer))
      throw new PayloadError(`${describeAvro(writer)} cannot be read as ${describeAvro(reader)}`);
    if (reader.kind === "union") {
      // As in Apache Avro, the same type goes before an earlier branch that needs a promotion.
      const matching = reader.branches.filter((each) => this.matches(each, writer));
      const branch = matching.find((each) => branchName(each) === branchName(writer)) ?? (matching[0] as AvroType);
      return readOf(asBranch(this.#readerOf(writer, branch), branch, reader, style));
    }
    if (reader.kind === "record") return this.#recordReader(writer as AvroRecord, reader);
    if (reader.kind === "array" && writer.kind === "array")
      return arrayReader(this.#readerOf(writer.items, reader.items), true);
    if (reader.kind === "map" && writer.kind === "map")
      return mapReader(this.#readerOf(writer.values, reader.values), true);
    if (reader.kind === "enum") return enumReader(writer as AvroEnum, reader);
    return scalarReader(writer, reader, style);
  }

  /** Reads the writer's fields in their order, and then returns the reader's in theirs. */
  #recordReader(writer: AvroRecord, reader: AvroRecord): Read {
    const isAlias = (read: AvroField, written: AvroField): boolean =>
      this.#isReversed ? written.aliases.includes(read.name) : read.aliases.includes(written.name);
    const byName = new Map(writer.fields.map((field) => [field.name, field]));
    const readersOf = Map.groupBy(
      reader.fields,
      (field) => byName.get(field.name) ?? writer.fields.find((each) => isAlias(field, each)),
    );
    const steps = [
      ...writer.fields.map((written) => {
        const [field, second] = readersOf.get(written) ?? [];
        if (second !== undefined)
          throw new PayloadError(`is read as both ${field?.name} and ${second.name}`, [written.name]);
        const member = field === undefined ? readerOf(written.type, "check") : this.#readerOf(written.type, field.type);
        return { field, name: (field ?? written).name, member };
      }),
      ...(readersOf.get(undefined) ?? []).map((field) => ({
        field,
        name: field.name,
        member: defaultReader(reader, field, this.#style),
      })),
    ];
    const stepOf = new Map(steps.map(({ field }, at) => [field, at]));
    const statements = steps.map((_, at) => `index = ${at}; const value${at} = members[${at}].read(depth);`);
    const entries = reader.fields.map((field) => `${literalKey(field.name)}: value${stepOf.get(field)}`);
    return generate(
      {
        enter,
        members: steps.map(({ member }) => member),
        inField: (cause: unknown, index: number): unknown => within(cause, steps[index]!.name),
      },
      `(depth) => {
        enter(++depth, ${steps.length});
        let index = 0;
        try { ${statements.join("\n")} return { ${entries.join(",\n")} }; } catch (cause) { throw inField(cause, index); }
      }`,
    );
  }
}

/** A reader replaces its own `read` at its first value. */
const readOf =
  (reader: TypeReader): Read =>
  (depth) =>
    reader.read(depth);

/** It decodes an object again for each record, which may change it. */
function defaultReader(record: AvroRecord, field: AvroField, style: ResultStyle): TypeReader {
  if (field.default === undefined) throw new PayloadError("is missing, and has no default", [field.name]);
  const bytes = Buffer.from(encodeAvro({ ...record, fields: [field] }, {}, "plain", Infinity));
  const reader = readerOf(field.type, style);
  const value = readAside(reader, bytes, 0);
  return {
    read: typeof value === "object" && value !== null ? (depth) => readAside(reader, bytes, depth) : () => value,
  };
}

function enumReader({ symbols }: AvroEnum, reader: AvroEnum): Read {
  const known = new Set(reader.symbols);
  const resolved = symbols.map((symbol) => (known.has(symbol) ? symbol : reader.default));
  return () => {
    const index = readIndex(symbols.length, "enum symbol");
    if (resolved[index] !== undefined) return resolved[index];
    throw new PayloadError(`the enum ${reader.name} has no symbol ${symbols[index]}, and no default`);
  };
}

function scalarReader(writer: AvroType, reader: AvroType, style: ResultStyle): Read {
  const [from, to] = [timeScaleOf(writer), timeScaleOf(reader)];
  const [written, read] = [meaningOf(writer), meaningOf(reader)];
  if (from !== null && to !== null && written !== read) {
    // A day has no zone, so it begins at midnight on either clock.
    const isDay = [written, read].includes("date") && from.since !== "midnight" && to.since !== "midnight";
    if (from.since === to.since || isDay) return timeReader(from, to, reader, style, written as string);
  }
  if (written !== read && written !== null && read !== null)
    throw new PayloadError(`${written} cannot be read as ${read}`);
  // Only the writer's scale says what the bytes of a decimal mean.
  if (written === "decimal" && read === "decimal") return readOf(readerOf(writer, style));
  const isFloat = ({ kind }: AvroType): boolean => kind === "float" || kind === "double";
  // Other types that resolve have the same binary form: int and long, and text and bytes.
  if (reader.kind === writer.kind || !(isFloat(reader) || isFloat(writer))) return readOf(readerOf(reader, style));
  const source = readerOf(writer, "plain");
  if (!isFloat(reader)) return readOf(source);
  const plain = reader.kind === "float" ? (number: number) => floatValue(Math.fround(number)) : doubleValue;
  return (depth) => {
    const value = plain(Number(source.read(depth)));
    return style === "typed" ? Number(value) : value;
  };
}

/** What its values stand for. Null for a plain number or plain bytes, which may stand for anything. */
function meaningOf(type: AvroType): string | null {
  if (type.kind === "string") return "text";
  if (decimalTypeOf(type) !== null) return "decimal";
  const name = type.kind === "union" ? undefined : type.properties.get("logicalType");
  const isKnown = timeScaleOf(type) !== null || (type.kind === "bytes" && name === "big-decimal");
  return isKnown || (type.kind === "fixed" && (name === "uuid" || name === "duration")) ? (name as string) : null;
}

function timeReader(from: TimeScale, to: TimeScale, reader: AvroType, style: ResultStyle, written: string): Read {
  const isDate = style === "typed" && isDateType(reader);
  return () => {
    const number = readLong();
    const nanos = BigInt(number) * from.nanos;
    const converted = nanos / to.nanos;
    if (nanos % to.nanos !== 0n || BigInt.asIntN(64, converted) !== converted) {
      const remedy = `give the reader's schema the type ${written} there`;
      throw new PayloadError(`the ${written} ${number} does not fit ${meaningOf(reader)}; ${remedy}`);
    }
    if (isDate) return dateOf(nanos / 1_000_000n);
    return style === "typed" && reader.kind === "long" ? converted : narrowed(converted);
  };
}
