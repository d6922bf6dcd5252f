/** One registered schema, and for Protobuf one of its messages, as the registry's serde reads and writes with it. */
import { FIRST_MESSAGE, Frame } from "../../common/schemas/codec/framing.ts";
import { isObject, type JsonValue, setMember } from "../../common/schemas/codec/json-value.ts";
import type { PayloadCodec } from "../../common/schemas/codec/payload-codec.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import { RecordEncoder } from "../../common/schemas/codec/record-encoder.ts";
import { codecOf } from "../../common/schemas/codec/schema-codec.ts";
import type { RegisteredSchema } from "../../common/schemas/codec/schema-source.ts";
import { compareBytes } from "../bytes.ts";
import { originOf, withOrigin } from "./origins.ts";
import { type ConvertUnits, haveOtherUnits, unitConverter } from "./time-units.ts";

export type DecodedStyle = "plain" | "typed";

const frame = new Frame();

export class SchemaVersion {
  readonly id: number;
  readonly schema: RegisteredSchema;
  /** It may have a 32-bit float, which takes any number and rounds it. */
  readonly mayRound: boolean;
  readonly #message: string | undefined;
  #encoder: RecordEncoder | null = null;
  readonly #converters = new WeakMap<SchemaVersion, ConvertUnits | null>();
  #name: string | null | undefined;
  /** Its other messages, by their full names. */
  readonly #others = new Map<string, SchemaVersion | null>();

  constructor(id: number, schema: RegisteredSchema, message: string | undefined) {
    this.id = id;
    this.schema = schema;
    this.mayRound = schema.schemaType !== "JSON" && /\bfloat\b/.test(schema.schema);
    this.#message = message;
  }

  /** The full name of the type that it writes. Null if that has none, or if the file lacks the serde's message. */
  get name(): string | null {
    if (this.#name === undefined) this.#name = this.#codecOf(this.#message)?.name ?? null;
    return this.#name;
  }

  /** The same schema, for the message of this full name. Null if it has no such message. */
  withMessage(name: string): SchemaVersion | null {
    if (name === this.name) return this;
    return this.#others.getOrInsertComputed(name, () =>
      this.#codecOf(name)?.name === name ? new SchemaVersion(this.id, this.schema, name) : null,
    );
  }

  /** The same schema, for the message of a record. @throws PayloadError, UnusableSchemaError */
  withMessageOf(bytes: Uint8Array): SchemaVersion {
    if (this.schema.schemaType !== "PROTOBUF") return this;
    const name = this.#codecFor(bytes).name as string;
    return name === this.name ? this : (this.#others.get(name) ?? this.withMessage(name) ?? this);
  }

  #codecOf(message: string | undefined): PayloadCodec | null {
    try {
      return message === undefined ? codecOf(this.schema).at(FIRST_MESSAGE) : codecOf(this.schema).named(message);
    } catch (cause) {
      if (cause instanceof PayloadError) return null;
      throw cause;
    }
  }

  #codecFor(bytes: Uint8Array): PayloadCodec {
    frame.read(this.id, this.schema.schemaType === "PROTOBUF", null, bytes, 0, bytes.length);
    return codecOf(this.schema).at(frame.messageIndexes);
  }

  /** With the framing. `keepsUnknown` is for Protobuf's unknown fields. @throws PayloadError, UnusableSchemaError */
  encode(value: JsonValue, keepsUnknown = false): Uint8Array {
    this.#encoder ??= new RecordEncoder(this.schema, "plain", this.#message);
    const origin = this.schema.schemaType === "AVRO" ? originOf(value)?.version : undefined;
    const convert = origin === undefined || origin === this ? null : this.#converterFrom(origin);
    return this.#encoder.encode(convert === null ? value : convert(value), keepsUnknown);
  }

  #converterFrom(other: SchemaVersion): ConvertUnits | null {
    const known = this.#converters.get(other);
    return known === undefined ? this.#converters.getOrInsert(other, unitConverter(other.schema, this.schema)) : known;
  }

  /**
   * The application gets the typed style. Versions are compared in the plain one, in which a `long` is still the same
   * value after it has become a timestamp. @throws PayloadError, UnusableSchemaError
   */
  decode(bytes: Uint8Array, style: DecodedStyle = "plain"): JsonValue {
    return this.#codecFor(bytes).decode(bytes, frame.payloadStart, bytes.length, style, style === "typed");
  }

  decodeIfValid(bytes: Uint8Array): JsonValue | undefined {
    try {
      return this.decode(bytes);
    } catch (cause) {
      if (cause instanceof PayloadError) return undefined;
      throw cause;
    }
  }

  /** Null if the value does not match. */
  encodeIfValid(value: JsonValue, keepsUnknown = false): Uint8Array | null {
    try {
      return this.encode(value, keepsUnknown);
    } catch (cause) {
      if (cause instanceof PayloadError) return null;
      throw cause;
    }
  }

  /** As a reader with an older schema sees the value. Null if more than its unknown fields are wrong. */
  encodeKnownFields(value: JsonValue): Uint8Array | null {
    const origin = originOf(value);
    const copy = origin === undefined || !isObject(value) ? copyOf(value) : withOrigin(copyOf(value), origin);
    type Fields = Record<string | number, unknown> | undefined;
    for (;;) {
      try {
        return this.encode(copy);
      } catch (cause) {
        if (!(cause instanceof PayloadError) || !/^is not in the schema/.test(cause.reason)) return null;
        const parent = cause.path.slice(0, -1).reduce((fields, step) => fields?.[step] as Fields, copy as Fields);
        const name = cause.path.at(-1) as string;
        if (typeof parent !== "object" || parent === null || !Object.hasOwn(parent, name)) return null;
        delete parent[name];
      }
    }
  }

  /**
   * Encodes what `bytes` of another schema mean, or returns null if that would lose something. For example, a schema
   * without `region` can express `{ id: 1, region: "eu" }` only if "eu" is the other schema's default.
   */
  translate(bytes: Uint8Array, from: SchemaVersion): Uint8Array | null {
    if (haveOtherUnits(from.schema, this.schema, "plain")) return null;
    const value = from.decode(bytes);
    const translated = this.encodeKnownFields(value);
    if (translated === null) return null;
    const kept = this.decode(translated);
    // Two unrelated records, each with nothing but defaults.
    if (isObject(value) && isObject(kept) && !Object.keys(value).some((name) => Object.hasOwn(kept, name))) return null;
    const back = from.encodeKnownFields(kept);
    return back !== null && compareBytes(back, bytes) === 0 ? translated : null;
  }
}

/** Unlike `structuredClone`, it keeps exact numbers. */
function copyOf(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isObject(value)) return value;
  const copy = {};
  for (const [name, member] of Object.entries(value)) setMember(copy, name, copyOf(member));
  return copy;
}
