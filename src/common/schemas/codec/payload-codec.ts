/** What the codecs of Avro, Protobuf and JSON Schema have in common. */
import type { JsonValue } from "./json-value.ts";

/**
 * `plain` is for people and filters: no wrapped unions, decimals and 64-bit integers as numbers, bytes as base64.
 * `standard` is the JSON encoding that Avro or Protobuf specifies, which Confluent's tools and REST Proxy use.
 */
export type JsonStyle = "plain" | "standard";

/** `typed` is for applications: plain, but with one JavaScript type for each type, such as bigint, Date and Decimal. */
export type ValueStyle = JsonStyle | "typed";

/** For the payloads of one type, without framing. The methods throw PayloadError for data that does not match. */
export interface PayloadCodec {
  /** The full name of the Avro record or Protobuf message, or the JSON Schema's title; null without one. */
  readonly name: string | null;
  /** Null except for Protobuf. */
  readonly messageIndexes: readonly number[] | null;
  validate(bytes: Uint8Array, start: number, end: number): void;
  /**
   * In the typed style, the result may also hold Dates and Buffers. With `keepsUnknown`, a Protobuf message remembers
   * the fields that the schema lacks.
   */
  decode(bytes: Uint8Array, start: number, end: number, style: ValueStyle, keepsUnknown?: boolean): JsonValue;
  /** Either style also takes typed values. The result starts with `prefix`. `keepsUnknown` writes those fields too. */
  encode(value: unknown, style: JsonStyle, prefix?: Uint8Array, keepsUnknown?: boolean): Buffer;
}

/** A Protobuf schema has a type for each message; the others have one, and ignore the indexes. */
export interface SchemaCodec {
  /** @throws PayloadError if there is no such message */
  at(messageIndexes: readonly number[]): PayloadCodec;
  /** @throws PayloadError if there is no such message */
  named(name: string): PayloadCodec;
}
