/** Avro's binary encoding: checks it, or decodes it to JSON. It interprets the schema, and generates no code. */
import { type AvroArray, type AvroMap, type AvroRecord, type AvroType, branchName } from "../avro/types.ts";
import { decimalTypeOf, isAmbiguous } from "./avro-types.ts";
import { BinaryInput, bufferOf } from "./binary-input.ts";
import { decimalValue, fromTwosComplement } from "./decimal.ts";
import { doubleValue, floatValue, type JsonObject, type JsonValue, narrowed, setMember } from "./json-value.ts";
import { Budget, DEPTH_MAX, tooDeep, VALUES_MAX } from "./limits.ts";
import { namedBranches } from "./named-branches.ts";
import type { JsonStyle } from "./payload-codec.ts";
import { PayloadError, within } from "./payload-error.ts";

export class AvroReader {
  readonly #input = new BinaryInput();
  readonly #budget = new Budget();
  /** Null while it only validates: every value is then read as null. */
  #style: JsonStyle | null = null;

  /** @throws PayloadError */
  read(type: AvroType, bytes: Uint8Array, start: number, end: number, style: JsonStyle | null): JsonValue {
    const input = this.#input;
    this.#budget.start(end - start, style === null ? undefined : VALUES_MAX);
    this.#style = style;
    input.open(style === null || Buffer.isBuffer(bytes) ? bytes : bufferOf(bytes), start, end);
    try {
      const value = this.#value(type, 0);
      if (input.at < end) throw new PayloadError(`${end - input.at} bytes remain after the last field`);
      return value;
    } finally {
      input.close();
    }
  }

  /** Only while it decodes. */
  get #buffer(): Buffer {
    return this.#input.bytes as Buffer;
  }

  #value(type: AvroType, depth: number): JsonValue {
    const input = this.#input;
    switch (type.kind) {
      case "string":
        return this.#string(this.#style !== null);
      case "long":
        return this.#long();
      case "int": {
        const value = input.zigzag();
        if (value !== (value | 0)) throw new PayloadError("the int has more than 32 bits");
        return value;
      }
      case "union": {
        const branch = type.branches[this.#index(type.branches.length, "union branch")] as AvroType;
        const value = this.#value(branch, depth);
        if (value === null || this.#style === null || (this.#style === "plain" && !isAmbiguous(type))) return value;
        const named = { [branchName(branch)]: value };
        if (this.#style === "plain") namedBranches.add(named);
        return named;
      }
      case "null":
        return null;
      case "record":
        return this.#record(type, depth + 1);
      case "double": {
        const at = input.skip(8);
        return this.#style === null ? null : doubleValue(this.#buffer.readDoubleLE(at));
      }
      case "float": {
        const at = input.skip(4);
        return this.#style === null ? null : floatValue(this.#buffer.readFloatLE(at));
      }
      case "boolean": {
        const byte = input.bytes[input.skip(1)] as number;
        if (byte > 1) throw new PayloadError(`the boolean is ${byte}, not 0 or 1`);
        return byte === 1;
      }
      case "enum":
        return type.symbols[this.#index(type.symbols.length, "enum symbol")] as string;
      case "bytes":
        return this.#bytes(type, this.#length());
      case "fixed":
        return this.#bytes(type, type.size);
      default:
        return this.#collection(type, depth + 1);
    }
  }

  #long(): number | bigint {
    const start = this.#input.at;
    const value = this.#input.zigzag();
    return this.#style === null || Math.abs(value) < 2 ** 51 ? value : narrowed(this.#input.zigzagFrom(start));
  }

  #index(count: number, what: string): number {
    const index = this.#input.zigzag();
    if (index < 0 || index >= count) throw new PayloadError(`there is no ${what} ${index}; the schema has ${count}`);
    return index;
  }

  #length(): number {
    const length = this.#input.zigzag();
    if (length < 0) throw new PayloadError(`the length ${length} is negative`);
    return length;
  }

  #string(isWanted: boolean): string | null {
    const start = this.#input.skipUtf8(this.#length());
    return isWanted ? this.#buffer.toString("utf8", start, this.#input.at) : null;
  }

  #bytes(type: AvroType, length: number): JsonValue {
    const start = this.#input.skip(length);
    if (this.#style === null) return null;
    if (this.#style === "standard") return this.#buffer.toString("latin1", start, start + length);
    const decimal = decimalTypeOf(type);
    if (decimal === null) return this.#buffer.toString("base64", start, start + length);
    this.#budget.spend(decimal.scale >> 4);
    return decimalValue({ unscaled: fromTwosComplement(this.#buffer, start, start + length), scale: decimal.scale });
  }

  #record({ fields }: AvroRecord, depth: number): JsonValue {
    if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
    this.#budget.spend(fields.length);
    const record: JsonObject | null = this.#style === null ? null : {};
    let index = 0;
    try {
      for (; index < fields.length; index++) {
        const { name, type } = fields[index]!;
        const value = this.#value(type, depth);
        if (record !== null) setMember(record, name, value);
      }
    } catch (cause) {
      throw within(cause, fields[index]!.name);
    }
    return record;
  }

  /** Blocks of items, up to an empty one. A negative count is followed by the block's size. */
  #collection(type: AvroArray | AvroMap, depth: number): JsonValue {
    if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
    const input = this.#input;
    const result: JsonValue[] | JsonObject | null = this.#style === null ? null : type.kind === "array" ? [] : {};
    let index = 0;
    for (let count = input.zigzag(); count !== 0; count = input.zigzag()) {
      const blockEnd = count < 0 ? this.#length() + input.at : -1;
      this.#budget.spend(Math.abs(count));
      for (const end = index + Math.abs(count); index < end; index++) {
        if (type.kind === "array") this.#item(type.items, result as JsonValue[] | null, index, depth);
        else this.#entry(type.values, result as JsonObject | null, depth);
      }
      if (count < 0 && input.at !== blockEnd) throw new PayloadError("a block does not have the size that it declares");
    }
    return result;
  }

  #item(type: AvroType, items: JsonValue[] | null, index: number, depth: number): void {
    try {
      const value = this.#value(type, depth);
      items?.push(value);
    } catch (cause) {
      throw within(cause, index);
    }
  }

  #entry(type: AvroType, map: JsonObject | null, depth: number): void {
    const input = this.#input;
    const keyStart = input.skipUtf8(this.#length());
    const keyEnd = input.at;
    try {
      const value = this.#value(type, depth);
      if (map !== null) setMember(map, this.#buffer.toString("utf8", keyStart, keyEnd), value);
    } catch (cause) {
      throw within(cause, bufferOf(input.bytes).toString("utf8", keyStart, keyEnd));
    }
  }
}
