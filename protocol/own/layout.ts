/**
 * Describes the bytes of an own API or tagged field to the generator. Kafka's JSON definitions cannot: these formats
 * have JSON inside, lists without a count, and structures without tagged fields.
 */

/** Each is a method of `Reader` and of `Writer`. */
export type ScalarLayout =
  | "bool"
  | "int8"
  | "int16"
  | "int32"
  | "int64"
  | "uuid"
  | "bytes"
  | "string"
  | "nullableString"
  | "compactString"
  | "compactNullableString";

export type Layout =
  | ScalarLayout
  /** No bytes. It is read as null. */
  | "nothing"
  /** A tagged field without bytes, which is there if the value is true. */
  | "flag"
  /** The bytes up to the end of the tagged field. */
  | "rest"
  /** UTF-8 after an int32 length. The user of the codec names the type of a JSON value. */
  | { readonly kind: "text" | "json"; readonly bytesMax?: number }
  /** The fields follow each other in this order. */
  | { readonly kind: "struct"; readonly fields: Readonly<Record<string, Layout>> }
  | { readonly kind: "compactArray"; readonly of: ScalarLayout }
  /** Elements up to the end of the tagged field. Those beyond `countMax` are not read. */
  | { readonly kind: "repeated"; readonly of: Layout; readonly countMax: number }
  /** Compact strings, and then a null one. More than `countMax` are rejected. */
  | { readonly kind: "names"; readonly countMax: number }
  /** A bool, and the value if that is true. */
  | { readonly kind: "nullable"; readonly of: Layout }
  /** A last field that earlier releases do not write. It is then read as null. */
  | { readonly kind: "appended"; readonly of: ScalarLayout };

export const struct = (fields: Readonly<Record<string, Layout>>): Layout => ({ kind: "struct", fields });
