/** bytea, bit strings, and the text of unknown types. */
import type { Value } from "../../../api/schema.ts";
import { type FieldType, plain, semantic } from "./field-type.ts";

/** The length that JDBC reports for a type without a limit. */
export const UNLIMITED = 2 ** 31 - 1;

export const BOOLEAN: FieldType = { schema: plain("boolean"), parse: (text) => text === "t", empty: false };

/** Bytes in a `binary.handling.mode`. */
export function encodeBytes(mode: string, bytes: Buffer): Value {
  if (mode === "bytes") return bytes;
  if (mode === "hex") return bytes.toString("hex");
  const text = bytes.toString("base64");
  return mode === "base64" ? text : text.replaceAll("+", "-").replaceAll("/", "_");
}

function binaryType(mode: string, bytesOf: (text: string) => Buffer): FieldType {
  return {
    schema: plain(mode === "bytes" ? "bytes" : "string"),
    parse: (text) => encodeBytes(mode, bytesOf(text)),
    empty: encodeBytes(mode, Buffer.alloc(0)),
  };
}

export const byteaType = (mode: string): FieldType => binaryType(mode, (text) => Buffer.from(text.slice(2), "hex"));
export const unknownType = (mode: string): FieldType => binaryType(mode, (text) => Buffer.from(text));

/** Little-endian, without the leading zeros. */
function bitBytes(text: string): Uint8Array {
  const first = text.indexOf("1");
  const bytes = new Uint8Array(first < 0 ? 0 : Math.ceil((text.length - first) / 8));
  for (let index = 0, end = text.length; index < bytes.length; index++, end -= 8) {
    bytes[index] = Number.parseInt(text.slice(Math.max(end - 8, 0), end), 2);
  }
  return bytes;
}

export function bitsType(modifier: number): FieldType {
  // A reader pads the bits to the column's length, or leaves out the leading zeros if it has none.
  const loss = (text: string): string | null =>
    (modifier < 0 ? text.startsWith("0") : text.length !== modifier) ? "A varbit's length cannot be written" : null;
  if (modifier === 1) return { ...BOOLEAN, parse: (text) => text === "1", loss };
  const length = String(modifier < 0 ? UNLIMITED : modifier);
  return { schema: semantic("bytes", "data.Bits", { length }), parse: bitBytes, loss, empty: new Uint8Array() };
}
