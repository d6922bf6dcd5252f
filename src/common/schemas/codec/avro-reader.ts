/** Avro's binary encoding: checks it, or decodes it. Each type of a schema gets its reader once, at its first use. */
import { type AvroRecord, type AvroType, type AvroUnion, branchName } from "../avro/types.ts";
import { decimalTypeOf, isAmbiguous, isDateType, isFixedUuid, jsonKindOf } from "./avro-types.ts";
import { asBuffer, BinaryInput } from "./binary-input.ts";
import { decimalValue, fromTwosComplement } from "./decimal.ts";
import { generate, literalKey } from "./generate.ts";
import { doubleValue, floatValue, type JsonObject, type JsonValue, narrowed, setMember } from "./json-value.ts";
import { Budget, DEPTH_MAX, tooDeep, VALUES_MAX } from "./limits.ts";
import { namedBranches } from "./named-branches.ts";
import type { ValueStyle } from "./payload-codec.ts";
import { PayloadError, within } from "./payload-error.ts";
import { DAY_MS, dateAt, uuidText } from "./typed-values.ts";

/** `check` builds no values, and generates no code. */
type Mode = ValueStyle | "check";

export interface TypeReader {
  /** `depth` counts the records, arrays and maps around the value. */
  read: (depth: number) => unknown;
}

/** One payload is read at a time, without a wait. */
const input = new BinaryInput();
const budget = new Budget();
const readers: Record<Mode, WeakMap<AvroType, TypeReader>> = {
  check: new WeakMap(),
  plain: new WeakMap(),
  standard: new WeakMap(),
  typed: new WeakMap(),
};

/** @throws PayloadError */
export function decodeAvro(type: AvroType, bytes: Uint8Array, start: number, end: number, mode: Mode): JsonValue {
  return readPayload(readerOf(type, mode), bytes, start, end, mode);
}

/** @throws PayloadError */
export function readPayload(reader: TypeReader, bytes: Uint8Array, start: number, end: number, mode: Mode): JsonValue {
  budget.start(end - start, mode === "check" ? undefined : VALUES_MAX);
  input.open(mode === "check" ? bytes : asBuffer(bytes), start, end);
  try {
    const value = reader.read(0);
    if (input.at < end) throw new PayloadError(`${end - input.at} bytes remain after the last field`);
    return value as JsonValue;
  } finally {
    input.close();
  }
}

/** Reads other bytes in the middle of a payload, such as a field's default. */
export function readAside(reader: TypeReader, other: Buffer, depth: number): unknown {
  const { bytes, at, end } = input;
  input.open(other, 0, other.length);
  const value = reader.read(depth);
  input.open(bytes, at, end);
  return value;
}

export function readerOf(type: AvroType, mode: Mode): TypeReader {
  return (
    readers[mode].get(type) ??
    readers[mode].getOrInsert(
      type,
      lazily(() => prepare(type, mode)),
    )
  );
}

/** Prepared by its first value, because a record may contain itself, or a chain of thousands of others. */
export function lazily(prepareRead: () => TypeReader["read"]): TypeReader {
  const reader: TypeReader = {
    read(depth) {
      reader.read = prepareRead();
      return reader.read(depth);
    },
  };
  return reader;
}

function prepare(type: AvroType, mode: Mode): TypeReader["read"] {
  switch (type.kind) {
    case "null":
      return () => null;
    case "boolean":
      return readBoolean;
    case "int":
      return mode === "typed" && isDateType(type) ? () => dateOf(readInt() * DAY_MS) : readInt;
    case "long":
      if (mode === "typed") return isDateType(type) ? readTimestamp : readBigLong;
      return mode === "check" ? () => input.varint() : readLong;
    case "float":
      if (mode === "check") return () => input.skip(4);
      return mode === "typed" ? () => Number(floatValue(input.float())) : () => floatValue(input.float());
    case "double":
      if (mode === "check") return () => input.skip(8);
      return mode === "typed" ? readDouble : () => doubleValue(input.double());
    case "string":
      return mode === "check" ? skipString : readString;
    case "enum": {
      const { symbols } = type;
      return () => symbols[readIndex(symbols.length, "enum symbol")];
    }
    case "bytes":
    case "fixed":
      return bytesReader(type, mode);
    case "union":
      return unionReader(type, mode);
    case "record":
      return recordReader(type, mode);
    case "array":
      return arrayReader(readerOf(type.items, mode), mode !== "check");
    default:
      return mapReader(readerOf(type.values, mode), mode !== "check");
  }
}

function readBoolean(): boolean {
  const byte = input.bytes[input.skip(1)] as number;
  if (byte > 1) throw new PayloadError(`the boolean is ${byte}, not 0 or 1`);
  return byte === 1;
}

function readInt(): number {
  const value = input.zigzag();
  if (value !== (value | 0)) throw new PayloadError("the int has more than 32 bits");
  return value | 0;
}

export function readLong(): number | bigint {
  const start = input.at;
  const value = input.zigzag();
  if (Math.abs(value) < 2 ** 51) return value;
  input.at = start;
  return narrowed(input.zigzag64());
}

const readBigLong = (): bigint => input.zigzag64();
const readTimestamp = (): unknown => dateOf(readLong());
const readDouble = (): number => input.double();
const readString = (): string => input.text(readLength());
const skipString = (): number => input.skipUtf8(readLength());

/** Returns the Date. @throws PayloadError */
export function dateOf(ms: number | bigint): unknown {
  const date = dateAt(Number(ms));
  if (date !== null) return date;
  throw new PayloadError(`${ms} ms is beyond the range of a Date; read it with a schema that has no logicalType there`);
}

export function readIndex(count: number, what: string): number {
  const index = input.zigzag();
  if (index < 0 || index >= count) throw new PayloadError(`there is no ${what} ${index}; the schema has ${count}`);
  return index;
}

function readLength(): number {
  const length = input.zigzag();
  if (length < 0) throw new PayloadError(`the length ${length} is negative`);
  return length;
}

function bytesReader(type: AvroType, mode: Mode): TypeReader["read"] {
  const skip = type.kind === "fixed" ? () => input.skip(type.size) : () => input.skip(readLength());
  if (mode === "check") return skip;
  const decimal = mode === "standard" ? null : decimalTypeOf(type);
  if (decimal !== null) {
    const { scale } = decimal;
    return () => {
      budget.spend(scale >> 4);
      return decimalValue({ unscaled: fromTwosComplement(input.bytes, skip(), input.at), scale }, mode);
    };
  }
  if (mode === "typed" && isFixedUuid(type))
    return () => uuidText((input.bytes as Buffer).toString("hex", skip(), input.at));
  // A copy: the input belongs to a fetch response or a store.
  if (mode === "typed") return () => Buffer.from(input.bytes.subarray(skip(), input.at));
  const encoding = mode === "standard" ? "latin1" : "base64";
  return () => (input.bytes as Buffer).toString(encoding, skip(), input.at);
}

function unionReader(union: AvroUnion, mode: Mode): TypeReader["read"] {
  const branches = union.branches.map((branch) => asBranch(readerOf(branch, mode), branch, union, mode));
  return (depth) => branches[readIndex(branches.length, "union branch")]!.read(depth);
}

/** Adds the name of the branch to the values of `reader`, where the style has it. */
export function asBranch(reader: TypeReader, branch: AvroType, union: AvroUnion, mode: Mode): TypeReader {
  const isNamed = mode === "standard" || (mode !== "check" && isAmbiguous(union));
  // The plain style has NaN as a string, which must not pass for the branch that holds strings.
  const isFloat = branch.kind === "float" || branch.kind === "double";
  const namesNaN = mode === "plain" && isFloat && union.branches.some((each) => jsonKindOf(each) === "string");
  if (branch.kind === "null" || (!isNamed && !namesNaN)) return reader;
  const name = branchName(branch);
  return {
    read(depth) {
      const value = reader.read(depth) as JsonValue;
      if (!isNamed && typeof value !== "string") return value;
      const named = { [name]: value };
      if (mode === "plain") namedBranches.add(named);
      return named;
    },
  };
}

export function enter(depth: number, steps: number): void {
  if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
  budget.spend(steps);
}

function recordReader({ fields }: AvroRecord, mode: Mode): TypeReader["read"] {
  const members = fields.map(({ type }) => readerOf(type, mode));
  const inField = (cause: unknown, index: number): unknown => within(cause, fields[index]!.name);
  if (mode === "check") {
    return (depth) => {
      enter(depth + 1, members.length);
      let index = 0;
      try {
        for (; index < members.length; index++) members[index]!.read(depth + 1);
      } catch (cause) {
        throw inField(cause, index);
      }
    };
  }
  const entries = fields.map(({ name }, at) => `${literalKey(name)}: (index = ${at}, members[${at}].read(depth))`);
  return generate(
    { members, enter, inField },
    `(depth) => {
      enter(++depth, ${fields.length});
      let index = 0;
      try { return { ${entries.join(",\n")} }; } catch (cause) { throw inField(cause, index); }
    }`,
  );
}

/** A negative count is followed by the block's size. Returns where the block ends, or -1. */
function startBlock(count: number): number {
  const end = count < 0 ? readLength() + input.at : -1;
  budget.spend(Math.abs(count));
  return end;
}

function endBlock(end: number): void {
  if (end >= 0 && input.at !== end) throw new PayloadError("a block does not have the size that it declares");
}

/** Blocks of items, up to an empty one. */
export function arrayReader(item: TypeReader, isKept: boolean): TypeReader["read"] {
  return (depth) => {
    enter(depth + 1, 0);
    const items: unknown[] = [];
    let index = 0;
    for (let count = input.zigzag(); count !== 0; count = input.zigzag()) {
      const blockEnd = startBlock(count);
      try {
        for (const end = index + Math.abs(count); index < end; index++) {
          const value = item.read(depth + 1);
          if (isKept) items.push(value);
        }
      } catch (cause) {
        throw within(cause, index);
      }
      endBlock(blockEnd);
    }
    return items;
  };
}

export function mapReader(member: TypeReader, isKept: boolean): TypeReader["read"] {
  return (depth) => {
    enter(depth + 1, 0);
    const map: JsonObject = {};
    for (let count = input.zigzag(); count !== 0; count = input.zigzag()) {
      const blockEnd = startBlock(count);
      for (let left = Math.abs(count); left > 0; left--) {
        const length = readLength();
        const keyStart = input.at;
        const key = isKept ? input.text(length) : input.skipUtf8(length);
        try {
          const value = member.read(depth + 1);
          if (isKept) setMember(map, key as string, value);
        } catch (cause) {
          throw within(cause, asBuffer(input.bytes).toString("utf8", keyStart, keyStart + length));
        }
      }
      endBlock(blockEnd);
    }
    return map;
  };
}
