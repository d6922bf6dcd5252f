/** The payloads of an Avro schema. */
import type { AvroSchema, AvroType } from "../avro/types.ts";
import { AvroReader } from "./avro-reader.ts";
import { encodeAvro } from "./avro-writer.ts";
import { type JsonValue, jsonText } from "./json-value.ts";
import type { JsonStyle, PayloadCodec } from "./payload-codec.ts";

const reader = new AvroReader();

export class AvroCodec implements PayloadCodec {
  readonly name: string | null;
  readonly messageIndexes = null;
  readonly root: AvroType;

  constructor({ name, root }: Pick<AvroSchema, "name" | "root">) {
    this.name = name;
    this.root = root;
  }

  validate(bytes: Uint8Array, start: number, end: number): void {
    if (this.root.kind !== "bytes") reader.read(this.root, bytes, start, end, null);
  }

  decode(bytes: Uint8Array, start: number, end: number, style: JsonStyle): JsonValue {
    if (this.root.kind !== "bytes") return reader.read(this.root, bytes, start, end, style);
    const prefixed = withLength(bytes.subarray(start, end));
    return reader.read(this.root, prefixed, 0, prefixed.length, style);
  }

  encode(value: JsonValue, style: JsonStyle): Uint8Array {
    const bytes = encodeAvro(this.root, value, style, jsonText(value).length);
    return this.root.kind === "bytes" ? bytes.subarray(bytes.findIndex((byte) => byte < 0x80) + 1) : bytes;
  }
}

/** Confluent's serializers write a payload of the type `bytes` without Avro's length. */
function withLength(bytes: Uint8Array): Uint8Array {
  const length: number[] = [];
  for (let rest = 2 * bytes.length; rest > 0 || length.length === 0; rest >>>= 7) {
    length.push(rest >= 0x80 ? rest | 0x80 : rest);
  }
  return Buffer.concat([Buffer.from(length), bytes]);
}
