/** The payloads of an Avro schema. */
import type { AvroSchema, AvroType } from "../avro/types.ts";
import { decodeAvro } from "./avro-reader.ts";
import { encodeAvro } from "./avro-writer.ts";
import type { JsonValue } from "./json-value.ts";
import type { JsonStyle, PayloadCodec, ValueStyle } from "./payload-codec.ts";

export class AvroCodec implements PayloadCodec {
  readonly name: string | null;
  readonly messageIndexes = null;
  readonly root: AvroType;

  constructor({ name, root }: Pick<AvroSchema, "name" | "root">) {
    this.name = name;
    this.root = root;
  }

  validate(bytes: Uint8Array, start: number, end: number): void {
    if (this.root.kind !== "bytes") decodeAvro(this.root, bytes, start, end, "check");
  }

  decode(bytes: Uint8Array, start: number, end: number, style: ValueStyle): JsonValue {
    if (this.root.kind !== "bytes") return decodeAvro(this.root, bytes, start, end, style);
    const prefixed = withLength(bytes.subarray(start, end));
    return decodeAvro(this.root, prefixed, 0, prefixed.length, style);
  }

  encode(value: unknown, style: JsonStyle, prefix?: Uint8Array): Buffer {
    if (this.root.kind !== "bytes") return encodeAvro(this.root, value, style, undefined, prefix);
    const bytes = encodeAvro(this.root, value, style);
    const content = bytes.subarray(bytes.findIndex((byte) => byte < 0x80) + 1);
    return prefix === undefined ? content : Buffer.concat([prefix, content]);
  }
}

/** Confluent's serializers write a payload of the type `bytes` without Avro's length. */
export function withLength(bytes: Uint8Array): Uint8Array {
  const length: number[] = [];
  for (let rest = 2 * bytes.length; rest > 0 || length.length === 0; rest >>>= 7) {
    length.push(rest >= 0x80 ? rest | 0x80 : rest);
  }
  return Buffer.concat([Buffer.from(length), bytes]);
}
