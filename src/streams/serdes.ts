/** Serdes for text, numbers, JSON and bytes, with the encodings of Java's `Serdes`. */
import { int32, int32Bytes, int64, int64Bytes } from "./bytes.ts";
import { jsonTextOf, parseJsonText } from "./json-values.ts";
import type { RegistrySerdeOptions } from "./registry/serde-options.ts";
import { hooksOf, withHooks } from "./serde-hooks.ts";

/** Converts keys or values. It never sees null: a null key or value stays null. */
export interface Serde<T> {
  /** Returns the bytes to write to `topic` for a key or value. */
  serialize(value: T, topic: string): Uint8Array;
  /** Returns the key or value for bytes that were read from `topic`. It throws if they are invalid. */
  deserialize(bytes: Uint8Array, topic: string): T;
  /**
   * Awaited at startup for each topic that the serde reads, and then for each that it writes. Also awaited for reading
   * a changelog whenever a task opens.
   */
  open?(use: SerdeUse): Promise<void>;
  /** Called for each record of a source or a global table. The record waits for a promise that it returns. */
  load?(bytes: Uint8Array, topic: string): Promise<void> | undefined;
  /** The bytes that choose the partition of a serialized key. Default: all. */
  partitionKey?(bytes: Uint8Array): Uint8Array;
}

/** Tells a serde's `open` what it is used for. */
export interface SerdeUse {
  /** The topic that is read or written. */
  readonly topic: string;
  /** True for the topic's keys, and false for its values. */
  readonly isKey: boolean;
  /** True if the application writes the topic, and false if it reads it. */
  readonly isWritten: boolean;
  /** True for a changelog or repartition topic, which the application also reads. */
  readonly isInternal: boolean;
  /** @internal Of a written topic: the source topics that these keys or values come from, the likeliest first. */
  readonly inputTopics?: readonly string[];
  /** @internal The topic does not exist. Its subject only records the key schema that this source topic began with. */
  readonly recordsSchemaOf?: string;
}

/** Up to this length a loop is faster than a call into the runtime. */
const SHORT_TEXT_MAX = 24;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });
const strictDecoder = new TextDecoder("utf-8", { fatal: true });

function encodeText(text: string): Uint8Array {
  if (text.length > SHORT_TEXT_MAX) return Buffer.from(text);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return Buffer.from(text);
    bytes[at] = code;
  }
  return bytes;
}

const codes = new Uint8Array(12);

/** Null unless the bytes are ASCII and at most 12, as many keys are. On Node this takes half the time of a decoder. */
function shortAsciiText(bytes: Uint8Array): string | null {
  if (bytes.length > codes.length) return null;
  for (let at = 0; at < bytes.length; at++) {
    const code = bytes[at] as number;
    if (code > 0x7f) return null;
    codes[at] = code;
  }
  const c = codes;
  const padded = String.fromCharCode(
    c[0]!,
    c[1]!,
    c[2]!,
    c[3]!,
    c[4]!,
    c[5]!,
    c[6]!,
    c[7]!,
    c[8]!,
    c[9]!,
    c[10]!,
    c[11]!,
  );
  return padded.slice(0, bytes.length);
}

function wrongType(serde: string, value: unknown): TypeError {
  const found = typeof value === "number" ? `the number ${value}` : `a value of type ${typeof value}`;
  const example = typeof value === "bigint" ? ", such as Serdes.BigInt()" : "";
  return new TypeError(
    `Serdes.${serde}() cannot serialize ${found}; pass a keySerde or valueSerde that can${example}.`,
  );
}

function sized(serde: string, bytes: Uint8Array, length: number): Uint8Array {
  if (bytes.length === length) return bytes;
  throw new RangeError(`Serdes.${serde}() needs ${length} bytes, but got ${bytes.length}.`);
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export const stringSerde: Serde<string> = {
  serialize(value) {
    if (typeof value !== "string") throw wrongType("String", value);
    return encodeText(value);
  },
  deserialize(bytes) {
    try {
      return shortAsciiText(bytes) ?? decoder.decode(bytes);
    } catch (cause) {
      throw new TypeError("Serdes.String() got bytes that are not UTF-8; pass their keySerde or valueSerde.", {
        cause,
      });
    }
  },
};

export const longSerde: Serde<number> = {
  serialize(value) {
    // A schema's long is decoded as a bigint.
    const number = typeof value === "bigint" ? Number(value) : value;
    if (!Number.isSafeInteger(number)) throw wrongType("Long", value);
    return int64Bytes(number);
  },
  deserialize(bytes) {
    const value = int64(sized("Long", bytes, 8), 0);
    if (Number.isSafeInteger(value)) return value;
    throw new RangeError(`${viewOf(bytes).getBigInt64(0)} is beyond the exact range of a number; use Serdes.BigInt().`);
  },
};

const bigIntSerde: Serde<bigint> = {
  serialize(value) {
    if (typeof value !== "bigint") throw wrongType("BigInt", value);
    if (BigInt.asIntN(64, value) !== value) throw new RangeError(`${value} does not fit into 64 bits.`);
    const bytes = new Uint8Array(8);
    viewOf(bytes).setBigInt64(0, value);
    return bytes;
  },
  deserialize: (bytes) => viewOf(sized("BigInt", bytes, 8)).getBigInt64(0),
};

const integerSerde: Serde<number> = {
  serialize(value) {
    if (typeof value !== "number" || (value | 0) !== value) throw wrongType("Integer", value);
    return int32Bytes(value);
  },
  deserialize: (bytes) => int32(sized("Integer", bytes, 4), 0),
};

const doubleSerde: Serde<number> = {
  serialize(value) {
    if (typeof value !== "number") throw wrongType("Double", value);
    const bytes = new Uint8Array(8);
    viewOf(bytes).setFloat64(0, value);
    return bytes;
  },
  deserialize: (bytes) => viewOf(sized("Double", bytes, 8)).getFloat64(0),
};

export const bytesSerde: Serde<Uint8Array> = {
  serialize(value) {
    if (!(value instanceof Uint8Array)) throw wrongType("ByteArray", value);
    return value;
  },
  // A copy: the bytes belong to a fetch response or a store.
  deserialize: (bytes) => new Uint8Array(bytes),
};

type BuiltInFormat = "String" | "Long" | "Integer" | "Double" | "Json" | "SchemaRegistry";

const formats = new WeakMap<object, BuiltInFormat>([
  [stringSerde, "String"],
  [longSerde, "Long"],
  [bigIntSerde, "Long"],
  [integerSerde, "Integer"],
  [doubleSerde, "Double"],
]);

export const builtInFormatOf = (serde: Serde<unknown>): BuiltInFormat | null => formats.get(serde) ?? null;

function withFormat<T>(format: BuiltInFormat, serde: Serde<T>): Serde<T> {
  formats.set(serde, format);
  return serde;
}

function jsonSerde<T>(validate?: (parsed: unknown) => T): Serde<T> {
  const create = (isKey: boolean): Serde<T> =>
    withFormat("Json", {
      serialize(value, topic = "") {
        const text = jsonTextOf(value, topic, isKey);
        if (text === undefined) throw wrongType("Json", value);
        return encodeText(text);
      },
      deserialize(bytes, topic = "") {
        const parsed = parseJsonText(strictDecoder.decode(bytes), topic);
        return validate === undefined ? (parsed as T) : validate(parsed);
      },
    });
  const keySerde = create(true);
  return withHooks(create(false), { forKeys: () => keySerde });
}

/** The built-in serdes, which convert keys and values to bytes and back. */
export const Serdes = {
  /** Text as UTF-8. It is the default, unless `default.key.serde` or `default.value.serde` names another. */
  String: (): Serde<string> => stringSerde,
  /** A big-endian 64-bit integer within ±(2^53 − 1). */
  Long: (): Serde<number> => longSerde,
  /** A big-endian 64-bit integer of any size. */
  BigInt: (): Serde<bigint> => bigIntSerde,
  /** A big-endian 32-bit integer. */
  Integer: (): Serde<number> => integerSerde,
  /** A big-endian IEEE 754 double. */
  Double: (): Serde<number> => doubleSerde,
  /** The bytes as they are. */
  ByteArray: (): Serde<Uint8Array> => bytesSerde,
  /**
   * JSON text. A store gives back a bigint, a Date, a Decimal or bytes as it got them. `validate` gets each parsed
   * value, and throws if it is not a `T`.
   */
  Json: jsonSerde,
  /** Avro, Protobuf or JSON Schema. Values are plain objects, which may hold a bigint, Date, Decimal or Buffer. */
  SchemaRegistry<T>(options: RegistrySerdeOptions): Serde<T> {
    // tsc does not rewrite the extension in a `require`, and Bun finds the source by this name too.
    const { RegistrySerde }: typeof import("./registry-serde.ts") = require("./registry-serde.js");
    return withFormat("SchemaRegistry", new RegistrySerde<T>(options));
  },
} as const;

export function serialize<T>(serde: Serde<T>, value: T | null | undefined, topic: string): Uint8Array | null {
  if (value === null || value === undefined) return null;
  const bytes = serde.serialize(value, topic);
  if (bytes instanceof Uint8Array) return bytes;
  throw new TypeError("The serialize method of a serde must return a Uint8Array.");
}

export function deserialize<T>(serde: Serde<T>, bytes: Uint8Array | null, topic: string): T | null {
  return bytes === null ? null : (serde.deserialize(bytes, topic) ?? null);
}

export type SerdePair = Readonly<Record<"keySerde" | "valueSerde", Serde<unknown>>>;

export const forKeys = <T>(serde: Serde<T>): Serde<T> => hooksOf(serde).forKeys?.() ?? serde;

export const canLoad = ({ keySerde, valueSerde }: SerdePair): boolean =>
  keySerde.load !== undefined || valueSerde.load !== undefined;

/** Undefined if the serdes have all that they need for the record. */
export function loadRecord(
  { keySerde, valueSerde }: SerdePair,
  topic: string,
  key: Uint8Array | null,
  value: Uint8Array | null,
): Promise<unknown> | undefined {
  const forKey = key === null ? undefined : keySerde.load?.(key, topic);
  const forValue = value === null ? undefined : valueSerde.load?.(value, topic);
  return forKey === undefined && forValue === undefined ? undefined : Promise.all([forKey, forValue]);
}

/** `keyTopics` come before `use.inputTopics` for the keys. */
export async function openPair(
  { keySerde, valueSerde }: SerdePair,
  use: Omit<SerdeUse, "isKey">,
  keyTopics: readonly string[] = [],
): Promise<void> {
  await keySerde.open?.({ ...use, isKey: true, inputTopics: [...keyTopics, ...(use.inputTopics ?? [])] });
  await valueSerde.open?.({ ...use, isKey: false });
}
