/** Kafka's own deserializers, each as a function from bytes to the text that Java prints for the value. */
import { javaDouble, javaFloat } from "../../../common/numbers/java.ts";
import { ToolError } from "../../frame/tool.ts";

/** @throws ToolError for bytes that are not of its type */
export type Deserializer = (bytes: Uint8Array) => string | Uint8Array;

const PACKAGE = "org.apache.kafka.common.serialization.";

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

export const utf8 = (bytes: Uint8Array): string => bufferOf(bytes).toString();

function fixed(type: string, sizeBytes: number, read: (bytes: Buffer) => unknown): (bytes: Uint8Array) => string {
  return (bytes) => {
    if (bytes.length !== sizeBytes)
      throw new ToolError(`Size of data received by ${type}Deserializer is not ${sizeBytes}.`);
    return String(read(bufferOf(bytes)));
  };
}

export const int32 = fixed("Integer", 4, (bytes) => bytes.readInt32BE());
export const int64 = fixed("Long", 8, (bytes) => bytes.readBigInt64BE());

const simple: Readonly<Record<string, Deserializer>> = {
  ShortDeserializer: fixed("Short", 2, (bytes) => bytes.readInt16BE()),
  IntegerDeserializer: int32,
  LongDeserializer: int64,
  FloatDeserializer: fixed("Float", 4, (bytes) => javaFloat(bytes.readFloatBE())),
  DoubleDeserializer: fixed("Double", 8, (bytes) => javaDouble(bytes.readDoubleBE())),
  BooleanDeserializer: fixed("Boolean", 1, ([byte]) => {
    if (byte !== 0 && byte !== 1) throw new ToolError(`Unexpected byte received by BooleanDeserializer: ${byte}.`);
    return byte === 1;
  }),
  UUIDDeserializer: (bytes) => {
    const parts = /^(\w{1,8})-(\w{1,4})-(\w{1,4})-(\w{1,4})-(\w{1,12})$/.exec(utf8(bytes))?.slice(1);
    if (parts === undefined || /[^\da-f]/i.test(parts.join(""))) throw new ToolError("The data is not a UUID.");
    return [8, 4, 4, 4, 12].map((digits, i) => parts[i]?.toLowerCase().padStart(digits, "0")).join("-");
  },
  BytesDeserializer: (bytes) =>
    bufferOf(bytes)
      .toString("latin1")
      .replace(/[^ -[\]-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`),
  // Java prints the address of the array, which is of no use.
  ByteArrayDeserializer: (bytes) => bytes,
  ByteBufferDeserializer: ({ length }) => `java.nio.HeapByteBuffer[pos=0 lim=${length} cap=${length}]`,
};

/** The deserializer that a formatter property such as `key.deserializer` names; null without the property. */
export function deserializerOf(properties: ReadonlyMap<string, string>, name: string): Deserializer | null {
  const className = properties.get(name);
  if (className === undefined) return null;
  const simpleName = className.startsWith(PACKAGE) ? className.slice(PACKAGE.length) : className;
  if (Object.hasOwn(simple, simpleName)) return simple[simpleName] as Deserializer;
  if (simpleName === "StringDeserializer") {
    const own = `${name}.${name.startsWith("key") ? "key" : "value"}.deserializer.encoding`;
    return stringDeserializer(properties.get(own) ?? properties.get(`${name}.deserializer.encoding`) ?? "UTF-8");
  }
  const names = ["StringDeserializer", ...Object.keys(simple)].join(", ");
  throw new ToolError(
    `The Java class ${className} cannot be loaded here; ${name} takes these of ${PACKAGE.slice(0, -1)}: ${names}.`,
  );
}

function stringDeserializer(encoding: string): Deserializer {
  const label = encoding.toLowerCase();
  if (/^utf-?8$/.test(label)) return utf8;
  // TextDecoder reads this label as windows-1252.
  if (/^(iso[-_]?8859[-_]1|latin1)$/.test(label)) return (bytes) => bufferOf(bytes).toString("latin1");
  try {
    const decoder = new TextDecoder((label === "utf-16" ? "utf-16be" : label) as Bun.Encoding);
    const littleEndian = new TextDecoder("utf-16le" as Bun.Encoding);
    return (bytes) =>
      (label === "utf-16" && bytes[0] === 0xff && bytes[1] === 0xfe ? littleEndian : decoder).decode(bytes);
  } catch (cause) {
    throw new ToolError(`Unsupported encoding ${encoding}.`, { cause });
  }
}
