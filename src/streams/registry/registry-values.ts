/** Reads and writes the values of one serde, so that each keeps its schema, its type and the units of its times. */
import type { AvroType } from "../../common/schemas/avro/types.ts";
import { messageNames } from "../../common/schemas/codec/hidden-member.ts";
import type { JsonValue } from "../../common/schemas/codec/json-value.ts";
import { explain } from "../../common/schemas/codec/payload-error.ts";
import { StreamsError } from "../errors.ts";
import { Derived } from "./derived.ts";
import { copiedOriginOf, type Origin, originOf, versionsKeepingType, withOrigin } from "./origins.ts";
import type { ReaderSchema } from "./reader-schema.ts";
import { SchemaVersion } from "./schema-version.ts";
import { avroTypeOf, hasAmbiguousPart, haveOtherUnits, type OtherUnits, otherUnitsOf } from "./time-units.ts";
import { includesId, type Output, type Part, subjectOf, type TopicSchemas } from "./topic-schemas.ts";

export class RegistryValues<T> {
  readonly #topics: TopicSchemas;
  /** Of the records that it has decoded, by their version and message. */
  readonly #origins = { stored: new Map<SchemaVersion, Origin>(), other: new Map<SchemaVersion, Origin>() };
  /** By schema id. */
  readonly #otherUnits = new Derived<OtherUnits>();

  constructor(topics: TopicSchemas) {
    this.#topics = topics;
  }

  serialize(given: T, topic: string): Uint8Array {
    const value = given as JsonValue;
    // Callers that do not use `forKeys`, such as a typed topic, come here with their keys too.
    const output = this.#topics.outputs.value.get(topic) ?? this.#topics.outputs.key.get(topic);
    return output === undefined ? this.serializeInput(value, topic, false) : this.write(output, value);
  }

  deserialize(bytes: Uint8Array, topic: string): T {
    return this.decode(this.#topics.subjects.withId(bytes), topic, this.#topics.reader, "value");
  }

  decode(bytes: Uint8Array, topic: string, reader: ReaderSchema | null, part: Part | "stored key"): T {
    const version = this.#topics.writerOf(bytes, topic);
    try {
      const written = version.withMessageOf(bytes);
      const resolve = reader?.resolverFor(written, "typed") ?? null;
      const value = resolve === null ? written.decode(bytes, "typed") : resolve(bytes);
      if (written.schema.schemaType !== "PROTOBUF" && resolve !== null) return value as T;
      if (part === "key" && written.schema.schemaType === "PROTOBUF")
        this.#topics.keyMessages.add(written.name as string);
      const known = part === "stored key" ? this.#origins.stored : this.#origins.other;
      const origin = known.get(written) ?? known.getOrInsert(written, this.#originOf(written, part === "stored key"));
      return withOrigin(value, origin) as T;
    } catch (cause) {
      throw new TypeError(
        `It ${explain(cause, `schema id ${version.id}${reader === null ? "" : ", read with the serde's schema"}`)}`,
        { cause },
      );
    }
  }

  #originOf(version: SchemaVersion, isStoredKey: boolean): Origin {
    const { url, message } = this.#topics.options;
    // The version may be that of a relative, which writes another message.
    const usual = this.#topics.reader?.name ?? new SchemaVersion(version.id, version.schema, message).name;
    const isResolved = (this.#topics.reader?.resolverFor(version, "typed") ?? null) !== null;
    const declared = this.#topics.reader === null && message === undefined ? null : usual;
    const isOtherMessage = version.schema.schemaType === "PROTOBUF" && version.name !== usual;
    return { url, version, isResolved, declared, isOtherMessage, isStoredKey };
  }

  *encodings(value: T, topic: string): Generator<Uint8Array> {
    const bytes = this.serialize(value, topic);
    const writer = this.#topics.writerOf(bytes, topic);
    for (const version of this.#topics.relatives().flatMap((each) => [...each.subjects.schemas.values()])) {
      const other = version.encodeIfValid(value as JsonValue) ?? version.translate(bytes, writer);
      if (other !== null) yield other;
    }
  }

  write(output: Output, value: JsonValue, part: Part = "value"): Uint8Array {
    const { versions, isInternal, followsInput } = output;
    const { url, message } = this.#topics.options;
    const direct = originOf(value);
    const origin = direct ?? copiedOriginOf(value);
    const own = origin !== undefined && origin.url === url && !origin.isResolved ? origin.version : null;
    const keepsOrigin = own !== null && ((isInternal && followsInput) || includesId(versions, own.id));
    const usual = versions.at(isInternal ? -1 : 0) as SchemaVersion;
    const version = keepsOrigin ? (this.#topics.subjects.schemas.get(own.id) ?? usual) : usual;
    // Equal keys must have equal bytes.
    const keepsUnknown = part === "value";
    if (origin !== undefined && origin.version.name !== version.name) {
      const takesInput = followsInput || isInternal;
      const keeping = versionsKeepingType(origin, {
        url,
        version,
        namesMessage: message !== undefined,
        followsInput: takesInput,
      });
      const [best] = keeping;
      for (const each of keeping) {
        const bytes = each.encodeIfValid(value, keepsUnknown);
        if (bytes !== null) return bytes;
      }
      // A copy that no longer fits its message has been turned into another.
      if (direct !== undefined && best?.schema.schemaType === "PROTOBUF")
        return this.#writeWith(output, value, best, keepsUnknown, best.name);
    }
    if (origin === undefined && version.schema.schemaType === "AVRO") this.#checkUnits(value, version);
    // The application has taken a message out of another.
    const inner = origin === undefined && message === undefined ? messageNames.get(value) : undefined;
    const asInner =
      inner === undefined ? null : (version.withMessage(inner)?.encodeIfValid(value, keepsUnknown) ?? null);
    if (asInner !== null) return asInner;
    return this.#writeWith(output, value, version, keepsUnknown, null);
  }

  /** Without an origin, a number does not say in which unit the application has read it. */
  #checkUnits(value: JsonValue, version: SchemaVersion): void {
    const others = this.#otherUnits.get(String(version.id), () => {
      const inputs = this.#topics
        .relatives()
        .flatMap((each) =>
          each.reader !== null && each.inputs.size > 0
            ? [each.reader.schema]
            : each.inputVersions().map(({ schema }) => schema),
        );
      return otherUnitsOf(inputs, version.schema);
    });
    if (others.size === 0 || !hasAmbiguousPart(value, avroTypeOf(version.schema) as AvroType, others)) return;
    throw new TypeError(
      `It has a time as a number, and the application reads that field in another unit than schema id ${version.id} has. ` +
        "Give the serde that reads it the `schema` that you write, or pass a timestamp as a Date or a text in RFC 3339.",
    );
  }

  /** If the value does not match `version`, it tries the others. `message` is null for their default messages. */
  #writeWith(
    output: Output,
    value: JsonValue,
    version: SchemaVersion,
    keepsUnknown: boolean,
    message: string | null,
  ): Uint8Array {
    try {
      return version.encode(value, keepsUnknown);
    } catch (cause) {
      const { versions, isInternal, followsInput, rejected } = output;
      const inputs = [...this.#topics.inputVersions(), ...this.#topics.versionsOf(output.inputs)];
      // Only the application reads an internal topic, so it can have the schema of any input.
      const choices = isInternal
        ? [...this.#topics.relatives().flatMap((each) => each.inputVersions()), ...inputs, ...versions]
        : inputs.filter((each) => !rejected.has(each));
      const asInput = encodeWithLast(
        message === null ? choices : choices.flatMap((each) => each.withMessage(message) ?? []),
        value,
      );
      if (asInput !== null && (followsInput || isInternal)) return asInput;
      // A `schema` option keeps only its own fields of a value from another version of the input.
      const known =
        asInput === null || this.#topics.options.schema === undefined ? null : version.encodeKnownFields(value);
      if (known !== null) return known;
      const nested = this.resolveNested(value);
      if (nested !== null) return encodeOrExplain(version, nested);
      throw new TypeError(`It ${explain(cause, `schema id ${version.id}`)}`, { cause });
    }
  }

  /** As a producer of a topic that the application reads, for the test driver. */
  serializeInput(value: JsonValue, topic: string, isKey: boolean): Uint8Array {
    const text = this.#topics.options.schema?.replace(/\s/g, "");
    const all = this.#topics.relatives().flatMap((each) => each.subjects.versionsOf(subjectOf(topic, isKey)));
    const versions = all.filter(({ schema }) => text === undefined || schema.schema.replace(/\s/g, "") === text);
    const latest = versions.at(-1);
    if (latest === undefined) throw new StreamsError(`The registry serde has not been opened for the topic ${topic}.`);
    return encodeWithLast(versions, value) ?? encodeOrExplain(latest, value);
  }

  resolveNested(value: JsonValue): JsonValue {
    const { reader } = this.#topics;
    if (reader === null) return null;
    const read = originOf(value)?.version;
    // A version with another unit of time would take the value's numbers for that unit.
    const versions = this.#topics
      .relatives()
      .flatMap((each) => each.inputVersions())
      .filter(({ schema }) => read === undefined || !haveOtherUnits(read.schema, schema, "typed"));
    return reader.resolveNested(value, versions);
  }
}

/** With the last of the versions that the value matches. */
function encodeWithLast(versions: readonly SchemaVersion[], value: JsonValue): Uint8Array | null {
  for (const version of new Set(versions.toReversed())) {
    const bytes = version.encodeIfValid(value);
    if (bytes !== null) return bytes;
  }
  return null;
}

function encodeOrExplain(version: SchemaVersion, value: JsonValue): Uint8Array {
  try {
    return version.encode(value);
  } catch (cause) {
    throw new TypeError(`It ${explain(cause, `schema id ${version.id}`)}`, { cause });
  }
}
