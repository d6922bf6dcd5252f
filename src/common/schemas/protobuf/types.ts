/** A Protobuf schema with its type names resolved. A recursive message is a cyclic graph. */
import type { FileDescriptorProto } from "@bufbuild/protobuf/wkt";
import type { SchemaBase } from "../schema.ts";
import type { Option } from "./ast.ts";

/** Each scalar type with its number in `FieldDescriptorProto.Type`. */
export const SCALAR_TYPES = {
  double: 1,
  float: 2,
  int64: 3,
  uint64: 4,
  int32: 5,
  fixed64: 6,
  fixed32: 7,
  bool: 8,
  string: 9,
  bytes: 12,
  uint32: 13,
  sfixed32: 15,
  sfixed64: 16,
  sint32: 17,
  sint64: 18,
} as const;
export type ScalarType = keyof typeof SCALAR_TYPES;

export function isScalar(name: string): name is ScalarType {
  return Object.hasOwn(SCALAR_TYPES, name);
}

export type Label = "optional" | "required" | "repeated";

export interface ProtobufField {
  readonly name: string;
  readonly jsonName: string;
  readonly number: number;
  /** As written: null for a plain proto3 field, a member of a oneof, and a map. */
  readonly label: Label | null;
  /** For a map, the type of its values. */
  readonly type: ScalarType | ProtobufMessage | ProtobufEnum;
  readonly mapKey: ScalarType | null;
  readonly oneof: string | null;
  /** Whether a writer packs this repeated field. A reader accepts both encodings. */
  readonly packed: boolean;
  /** Encoded between start-group and end-group tags, and not with a length. */
  readonly isGroup: boolean;
  readonly options: readonly Option[];
}

export interface ProtobufMessage {
  readonly kind: "message";
  /** With the package, and without a leading dot. */
  readonly fullName: string;
  /** Without the package. */
  readonly localName: string;
  /** A map entry or a group, which exists for the sake of one field. */
  readonly isImplied: boolean;
  readonly options: readonly Option[];
  /** In order of declaration, the members of oneofs last. */
  readonly fields: ProtobufField[];
  /** The nested messages, which the wire format's message indexes count. A `map` field adds none. */
  readonly messages: ProtobufMessage[];
}

export interface ProtobufEnum {
  readonly kind: "enum";
  readonly fullName: string;
  readonly values: readonly { readonly name: string; readonly number: number }[];
  /** A proto2 enum, which has no values but the declared ones. */
  readonly isClosed: boolean;
}

export interface ProtobufSchema extends SchemaBase {
  readonly type: "PROTOBUF";
  /** Empty without a package. */
  readonly package: string;
  /** The top-level messages, which the wire format's first message index counts. */
  readonly messages: readonly ProtobufMessage[];
  /** Every message and enum by its full name, those of imported files too. */
  readonly types: ReadonlyMap<string, ProtobufMessage | ProtobufEnum>;
  /**
   * The descriptors of every import, the built-in ones too, and last that of the schema, each after those that it
   * imports. They are resolved, as protoc writes them, and have no custom options.
   */
  descriptors(): FileDescriptorProto[];
  /** The text for `?format=ignore_extensions`: without extensions, and without custom options other than Confluent's. */
  withoutExtensions(): string;
  /** The `FileDescriptorProto` in base64, for `?format=serialized`. `name` is the file's name in it. */
  serialized(name?: string): string;
}
