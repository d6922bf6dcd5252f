/** Encodes JSON in Avro's binary encoding. A union's value may name its branch or not, in either style. */

import { digitCount, rescaled, toTwosComplement } from "../../numbers/decimal.ts";
import { type AvroField, type AvroRecord, type AvroType, type AvroUnion, branchName } from "../avro/types.ts";
import { printJson } from "../json-text.ts";
import { writeFloat, writeLong } from "./avro-output.ts";
import { type DecimalType, decimalTypeOf, isAmbiguous, type JsonKind, jsonKindOf } from "./avro-types.ts";
import { ByteOutput } from "./byte-output.ts";
import { decimalOf, exactText, integerOf } from "./decimal.ts";
import { floatValue, isNumber, isObject, type JsonValue, memberOf, mismatch, parseJson } from "./json-value.ts";
import { Budget, checkSize, DEPTH_MAX, PAYLOAD_BYTES_MAX, tooDeep, VALUES_MAX } from "./limits.ts";
import type { JsonStyle } from "./payload-codec.ts";
import { PayloadError, shortened, within } from "./payload-error.ts";

/** What a branch that did not fit costs in steps: mostly its exception. */
const FAILED_BRANCH_STEPS = 50;
/** Not the converters' output: they encode default values in the middle of a record. */
const output = new ByteOutput();
const defaults = new WeakMap<AvroField, JsonValue>();

/** `sizeBytes` is about that of the value's JSON. @throws PayloadError */
export function encodeAvro(type: AvroType, value: JsonValue, style: JsonStyle, sizeBytes: number): Uint8Array {
  output.begin();
  new AvroWriter(sizeBytes).write(type, value, style, 0);
  checkSize(output.length);
  // A copy, so that a result that is kept does not hold a whole slab.
  return Buffer.from(output.take());
}

/** A default value is standard JSON, but never names its branch, and its text is always bytes. */
type Style = JsonStyle | "default";

class AvroWriter {
  readonly #budget = new Budget();

  constructor(sizeBytes: number) {
    this.#budget.start(Math.min(sizeBytes, PAYLOAD_BYTES_MAX), 4 * VALUES_MAX);
  }

  write(type: AvroType, value: JsonValue, style: Style, depth: number): void {
    this.#budget.spend(1);
    if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
    if (type.kind === "union") this.#union(type, value, style, depth);
    else if (type.kind === "record") this.#record(type, value, style, depth + 1);
    else if (type.kind === "array") {
      if (!Array.isArray(value)) throw mismatch("an array", value);
      this.#block(type.items, [...value.entries()], style, depth + 1);
    } else if (type.kind === "map") {
      if (!isObject(value)) throw mismatch("an object", value);
      this.#block(type.values, Object.entries(value), style, depth + 1);
    } else this.#scalar(type, value, style);
  }

  #scalar(type: AvroType, value: JsonValue, style: Style): void {
    if (type.kind === "null") {
      if (value !== null) throw mismatch("null", value);
    } else if (type.kind === "boolean") {
      if (typeof value !== "boolean") throw mismatch("a boolean", value);
      output.byte(Number(value));
    } else if (type.kind === "int") {
      if (!isNumber(value)) throw mismatch("an int", value);
      writeLong(output, integerOf(value, 32, "an int"));
    } else if (type.kind === "long") writeLong(output, integerOf(value, 64, "a long"));
    else if (type.kind === "float" || type.kind === "double") this.#floatingPoint(type.kind, value);
    else if (type.kind === "string") this.#string(value);
    else if (type.kind === "enum") {
      this.#budget.spend(type.symbols.length >> 6);
      const index = type.symbols.indexOf(value as string);
      if (index < 0) throw mismatch(`one of ${shortened(type.symbols.slice(0, 50).join(", "))}`, value);
      writeLong(output, index);
    } else {
      const bytes = bytesOf(type, value, style);
      if (type.kind !== "fixed") writeLong(output, bytes.length);
      else if (bytes.length !== type.size) throw new PayloadError(`expected ${type.size} bytes, found ${bytes.length}`);
      this.#bytes(bytes);
    }
  }

  #floatingPoint(kind: "float" | "double", value: JsonValue): void {
    const isSpecial = value === "NaN" || value === "Infinity" || value === "-Infinity";
    const number = isSpecial || isNumber(value) ? Number(value) : Number.NaN;
    if (!isSpecial && !Number.isFinite(kind === "float" ? Math.fround(number) : number)) {
      throw mismatch(`a ${kind}`, value);
    }
    writeFloat(output, kind, number);
  }

  #string(value: JsonValue): void {
    if (typeof value !== "string") throw mismatch("a string", value);
    if (/\p{Surrogate}/u.test(value)) throw new PayloadError("the string has half of a surrogate pair");
    const bytes = Buffer.from(value);
    writeLong(output, bytes.length);
    this.#bytes(bytes);
  }

  #record({ fields, fullName }: AvroRecord, value: JsonValue, style: Style, depth: number): void {
    if (!isObject(value)) throw mismatch(`an object (${shortened(fullName)})`, value);
    const given = Object.keys(value);
    this.#budget.spend((given.length + fields.length) >> 2);
    if (fields.filter(({ name }) => Object.hasOwn(value, name)).length < given.length) {
      const names = new Set(fields.map(({ name }) => name));
      throw new PayloadError("is not in the schema", [given.find((name) => !names.has(name)) as string]);
    }
    for (const field of fields) {
      try {
        const member = memberOf(value, field.name);
        if (member !== undefined) this.write(field.type, member, style, depth);
        else this.write(field.type, defaultOf(field), "default", depth);
      } catch (cause) {
        throw within(cause, field.name);
      }
    }
  }

  #block(type: AvroType, entries: readonly [string | number, JsonValue][], style: Style, depth: number): void {
    this.#budget.spend(entries.length);
    if (entries.length > 0) writeLong(output, entries.length);
    for (const [key, item] of entries) {
      try {
        if (typeof key === "string") this.#string(key);
        this.write(type, item, style, depth);
      } catch (cause) {
        throw within(cause, key);
      }
    }
    output.byte(0);
  }

  /** Takes the first branch that fits, and otherwise reports why the likeliest one does not. */
  #union(union: AvroUnion, value: JsonValue, style: Style, depth: number): void {
    this.#budget.spend(union.branches.length >> 1);
    const start = output.length;
    let failure: PayloadError | null = null;
    for (const [index, content] of candidatesOf(union, value, style)) {
      try {
        writeLong(output, index);
        const branch = union.branches[index] as AvroType;
        // Standard JSON would have named the branch, so digits are a number and not bytes.
        const isDigits =
          style === "standard" && content === value && decimalTypeOf(branch) !== null && isNumeral(value);
        this.write(branch, content, isDigits ? "plain" : style, depth);
        return;
      } catch (cause) {
        if (!(cause instanceof PayloadError)) throw cause;
        this.#budget.spend(FAILED_BRANCH_STEPS);
        if (failure === null || cause.path.length > failure.path.length) failure = cause;
        output.length = start;
      }
    }
    throw failure ?? mismatch(shortened(union.branches.map(branchName).join(" or ")), value);
  }

  #bytes(bytes: Uint8Array): void {
    this.#budget.spend(bytes.length >> 6);
    checkSize(output.length + bytes.length);
    output.raw(bytes);
  }
}

function defaultOf(field: AvroField): JsonValue {
  if (field.default === undefined) throw new PayloadError("is missing, and has no default");
  if (!defaults.has(field)) defaults.set(field, parseJson(printJson(field.default)));
  return defaults.get(field) as JsonValue;
}

const isNumeral = (value: JsonValue): boolean => typeof value === "string" && /^[-+]?\d+(\.\d+)?$/.test(value);

export function kindOf(value: JsonValue): JsonKind {
  if (value === null) return "null";
  return isNumber(value) ? "number" : Array.isArray(value) ? "array" : (typeof value as JsonKind);
}

/** The branches to try, each with what it would hold. */
function candidatesOf(union: AvroUnion, value: JsonValue, style: Style): [index: number, content: JsonValue][] {
  const kind = kindOf(value);
  const where = (fits: (branch: AvroType) => boolean, content: JsonValue): [number, JsonValue][] =>
    union.branches.flatMap((branch, index) => (fits(branch) ? [[index, content] as [number, JsonValue]] : []));
  const direct = where((branch) => jsonKindOf(branch) === kind, value);
  if (kind === "number" && direct.length > 1) {
    const loss = ([index]: [number, JsonValue]): number => lossOf(union.branches[index] as AvroType, value);
    return direct.sort((a, b) => loss(a) - loss(b));
  }
  // A string also holds a long, a decimal or NaN.
  if (kind === "string") return [...direct, ...where((branch) => jsonKindOf(branch) === "number", value)];
  const [only, ...others] = isObject(value) ? Object.entries(value) : [];
  if (only === undefined || others.length > 0) return direct;
  const named = where((branch) => branchName(branch) === only[0], only[1]);
  return style !== "plain" || isAmbiguous(union) ? [...named, ...direct] : [...direct, ...named];
}

/** Ranks the branches for a number. Only `float` and `double` round; the others reject what they cannot hold. */
function lossOf({ kind }: AvroType, value: JsonValue): number {
  if (kind !== "float" && kind !== "double") return 0;
  const stored = kind === "float" ? floatValue(Math.fround(Number(value))) : Number(value);
  return exactText(stored) === exactText(value) ? 0 : kind === "double" ? 1 : 2;
}

function bytesOf(type: AvroType, value: JsonValue, style: Style): Uint8Array {
  const decimal = decimalTypeOf(type);
  if (decimal !== null && (style === "plain" || typeof value !== "string")) {
    if (type.kind === "fixed") checkSize(type.size);
    return toTwosComplement(unscaledOf(decimal, value), type.kind === "fixed" ? type.size : 1);
  }
  if (decimal !== null && style === "standard" && isNumeral(value) && (value as string).includes(".")) {
    throw new PayloadError(`text would be the decimal's bytes: write ${shortened(value as string)} without quotes`);
  }
  const encoding = style === "plain" ? "base64" : "latin1";
  const bytes = typeof value === "string" ? Buffer.from(value, encoding) : null;
  // Buffer.from skips or truncates what it cannot convert.
  if (bytes?.toString(encoding) === value) return bytes;
  throw mismatch(style === "plain" ? "bytes in base64" : "bytes as characters up to U+00FF", value);
}

function unscaledOf({ precision, scale }: DecimalType, value: JsonValue): bigint {
  const decimal = decimalOf(value);
  const unscaled = decimal === null ? null : rescaled(decimal, scale);
  if (unscaled !== null && digitCount(unscaled) <= precision) return unscaled;
  throw mismatch(`a decimal of at most ${precision} digits, ${scale} of them after the point`, value);
}
