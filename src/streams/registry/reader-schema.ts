/** The `schema` option of a serde, as the form in which the application sees the records of all versions. */
import { type AvroType, isNamed } from "../../common/schemas/avro/types.ts";
import { AvroResolver } from "../../common/schemas/codec/avro-resolver.ts";
import { FIRST_MESSAGE, Frame, ID_PREFIX_BYTES } from "../../common/schemas/codec/framing.ts";
import { type JsonValue, jsonText, parseJson } from "../../common/schemas/codec/json-value.ts";
import type { PayloadCodec } from "../../common/schemas/codec/payload-codec.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import { codecOf } from "../../common/schemas/codec/schema-codec.ts";
import type { RegisteredSchema } from "../../common/schemas/codec/schema-source.ts";
import { compareBytes } from "../bytes.ts";
import { definitionOf, withAddedDefaults } from "./json-keys.ts";
import type { DecodedStyle, SchemaVersion } from "./schema-version.ts";
import { avroTypeOf, typesIn } from "./time-units.ts";

const [forward, backward] = [new AvroResolver(), new AvroResolver(true)];
const resolvers = { plain: forward, typed: new AvroResolver(false, "typed") };
const frame = new Frame();

/** Decodes a framed record. @throws PayloadError */
type Resolve = (bytes: Uint8Array) => JsonValue;

export class ReaderSchema {
  readonly #schema: RegisteredSchema;
  readonly #codec: PayloadCodec;
  readonly #avro: AvroType | null;
  readonly #definition: JsonValue;
  readonly #nestedTypes = new Map<SchemaVersion, AvroType[]>();
  readonly #sameVersions = new Map<SchemaVersion, boolean>();
  readonly #resolvers: Record<DecodedStyle, Map<SchemaVersion, Resolve | null>> = {
    plain: new Map(),
    typed: new Map(),
  };

  /** @throws UnusableSchemaError, and PayloadError if it has no such message */
  constructor(schema: RegisteredSchema, message: string | undefined) {
    this.#schema = schema;
    this.#codec = message === undefined ? codecOf(schema).at(FIRST_MESSAGE) : codecOf(schema).named(message);
    this.#avro = avroTypeOf(schema);
    this.#definition = schema.schemaType === "JSON" ? parseJson(schema.schema) : null;
  }

  get schema(): RegisteredSchema {
    return this.#schema;
  }

  /** The full name of its type, or of its Protobuf message. */
  get name(): string | null {
    return this.#codec.name;
  }

  /** @throws PayloadError, UnusableSchemaError */
  decode(bytes: Uint8Array, writer: SchemaVersion, style: DecodedStyle = "plain"): JsonValue {
    const resolve = this.resolverFor(writer, style);
    return resolve === null ? writer.decode(bytes, style) : resolve(bytes);
  }

  /**
   * Null for a record of another name or format, which is no version of this schema and is decoded as it was written:
   * one serde may read orders and write invoices. `writer` must be for the record's own message.
   */
  resolverFor(writer: SchemaVersion, style: DecodedStyle): Resolve | null {
    const known = this.#resolvers[style].get(writer);
    return known === undefined ? this.#resolvers[style].getOrInsert(writer, this.#prepare(writer, style)) : known;
  }

  #prepare(writer: SchemaVersion, style: DecodedStyle): Resolve | null {
    const { schemaType } = this.#schema;
    if (writer.schema.schemaType !== schemaType) return null;
    if (this.#isSameAs(writer)) return (bytes) => writer.decode(bytes, style);
    if (this.#avro !== null) {
      const type = avroTypeOf(writer.schema) as AvroType;
      if (!forward.matches(this.#avro, type)) return null;
      const decode = resolvers[style].decoder(type, this.#avro);
      return (bytes) => decode(bytes, ID_PREFIX_BYTES);
    }
    if (schemaType === "JSON") {
      if (writer.name !== this.name) return null;
      return (bytes) => withAddedDefaults(writer.decode(bytes, style), definitionOf(writer), this.#definition);
    }
    const codec = orNull(() => codecOf(this.#schema).named(writer.name as string));
    if (codec?.name !== writer.name) return null;
    return (bytes) => {
      frame.read(writer.id, true, null, bytes, 0, bytes.length);
      return codec.decode(bytes, frame.payloadStart, bytes.length, style);
    };
  }

  /** Null unless it is Avro and loses nothing. Otherwise two keys, in different partitions, could become one. */
  decodeKey(bytes: Uint8Array, writer: SchemaVersion): JsonValue {
    if (this.#avro === null) return null;
    if (!this.#isSameAs(writer)) {
      const key = orNull(() => this.decode(bytes, writer));
      const restored = key === null ? null : orNull(() => this.#encodeWith(key, writer));
      if (restored === null || compareBytes(restored, bytes) !== 0) return null;
    }
    return orNull(() => this.decode(bytes, writer, "typed"));
  }

  /** Comparing two long texts would cost more than decoding a record, so it is done once for each version. */
  #isSameAs(writer: SchemaVersion): boolean {
    const { schema, dependencies } = this.#schema;
    return this.#sameVersions.getOrInsertComputed(
      writer,
      () => writer.schema.schema === schema && dependencies.length === 0,
    );
  }

  /** A key of this Avro schema in another version, also across aliases. Null if that version cannot express it. */
  encodeKey(key: JsonValue, version: SchemaVersion): Uint8Array | null {
    if (this.#avro === null) return null;
    return orNull(() => {
      const complete = completed(key, this.#codec);
      const bytes = this.#encodeWith(complete, version);
      return bytes !== null && jsonText(this.decode(bytes, version)) === jsonText(complete) ? bytes : null;
    });
  }

  /**
   * Resolves a record that the application has taken out of a larger one, which has one of these versions. Null if none
   * fits.
   */
  resolveNested(value: JsonValue, versions: readonly SchemaVersion[]): JsonValue {
    const own = this.#avro;
    if (own === null || !isNamed(own)) return null;
    for (const version of versions.toReversed()) {
      const find = (): AvroType[] =>
        typesIn(avroTypeOf(version.schema)).filter((each) => isNamed(each) && forward.matches(own, each));
      for (const root of this.#nestedTypes.getOrInsertComputed(version, find)) {
        const resolved = orNull(() => forward.resolve(value, root, own));
        if (resolved !== null) return resolved;
      }
    }
    return null;
  }

  #encodeWith(key: JsonValue, version: SchemaVersion): Uint8Array | null {
    const [own, type] = [this.#avro as AvroType, avroTypeOf(version.schema)];
    return type !== null && forward.matches(own, type) ? version.encode(backward.resolve(key, own, type)) : null;
  }
}

/** As the codec would decode it, so with its defaults. @throws PayloadError */
function completed(value: JsonValue, codec: PayloadCodec): JsonValue {
  const bytes = codec.encode(value, "plain");
  return codec.decode(bytes, 0, bytes.length, "plain");
}

function orNull<Result>(attempt: () => Result): Result | null {
  try {
    return attempt();
  } catch (cause) {
    if (cause instanceof PayloadError) return null;
    throw cause;
  }
}
