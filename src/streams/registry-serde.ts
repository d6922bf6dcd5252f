/**
 * Avro, Protobuf and JSON Schema in Confluent's framing. The subject of a topic is TOPIC-key or TOPIC-value.
 *
 * What the application reads back must mean what it wrote. So a value in an internal topic keeps the schema that it
 * was read with, any value keeps its type (registry/origins.ts), and a key has one encoding whatever its version
 * (registry/key-encoding.ts).
 */

import { messageOf } from "../../base/message-of.ts";
import type { AvroType } from "../common/schemas/avro/types.ts";
import { describeKey, MAGIC_GUID, type SchemaKey, schemaKeyAt } from "../common/schemas/codec/framing.ts";
import { messageNames } from "../common/schemas/codec/hidden-member.ts";
import type { JsonValue } from "../common/schemas/codec/json-value.ts";
import { explain } from "../common/schemas/codec/payload-error.ts";
import {
  type NewSchema,
  type RegistryClientOptions,
  RegistryRequestError,
} from "../common/schemas/codec/registry-client.ts";
import { int32 } from "./bytes.ts";
import { StreamsError, UnavailableError } from "./errors.ts";
import { KeyEncoding, valueKeyEncoder, withLaterFields } from "./registry/key-encoding.ts";
import { copiedOriginOf, type Origin, originOf, versionsKeepingType, withOrigin } from "./registry/origins.ts";
import type { ReaderSchema } from "./registry/reader-schema.ts";
import { SchemaVersion } from "./registry/schema-version.ts";
import { Subjects } from "./registry/subjects.ts";
import { avroTypeOf, hasAmbiguousTime, haveOtherUnits } from "./registry/time-units.ts";
import { withHooks } from "./serde-hooks.ts";
import type { Serde, SerdeUse } from "./serdes.ts";

/** The options of `Serdes.SchemaRegistry`. */
export interface RegistrySerdeOptions extends RegistryClientOptions {
  /**
   * What the serde writes, and what it resolves the records of other versions to. It is registered for each topic
   * that the serde writes. Default: the latest version of the topic's subject, or
   * else of the topic that the serde reads; in that case it follows the later versions of that topic too.
   */
  readonly schema?: string;
  /** The format of `schema`. Default: AVRO. */
  readonly schemaType?: "AVRO" | "PROTOBUF" | "JSON";
  /** The registered schemas that `schema` imports. */
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[];
  /** The Protobuf message to write. Default: the one that the value was read as, or else the file's first. */
  readonly message?: string;
}

/** How the serde writes the keys or the values of one topic. */
interface Output {
  readonly subject: string;
  readonly isInternal: boolean;
  /** The subjects that its records come from. */
  readonly inputs: readonly string[];
  /** The schema chosen at startup, and then those of the input that have been registered here since. */
  readonly versions: SchemaVersion[];
  /** Its schema is one of the input's, so it takes the input's other versions too. */
  readonly followsInput: boolean;
  /** Versions that the subject's compatibility rule has rejected. */
  readonly rejected: Set<SchemaVersion>;
}

type Part = "key" | "value";

const PREFIX_BYTES = 5;
const TOO_MANY = 429;

export class RegistrySerde<T> implements Serde<T> {
  readonly #options: RegistrySerdeOptions;
  readonly #subjects: Subjects;
  /** By topic. */
  readonly #outputs: Record<Part, Map<string, Output>> = { key: new Map(), value: new Map() };
  /** The subjects of the topics that it reads. */
  readonly #inputs = new Set<string>();
  /** By topic: the schemas of the keys that it has read, in the order in which they appeared. */
  readonly #seenKeys = new Map<string, Set<SchemaVersion>>();
  /** By topic: the first key that it has read, if that is JSON. */
  readonly #exampleKeys = new Map<string, JsonValue | undefined>();
  /** By source topic: the key schema that it had when the application first started. */
  readonly #firstSchemas = new Map<string, SchemaVersion>();
  /** Of the records that it has decoded, by their version and message. */
  readonly #origins = { stored: new Map<SchemaVersion, Origin>(), other: new Map<SchemaVersion, Origin>() };
  /** The Protobuf messages of the keys that it has read from the application's inputs. */
  readonly #keyMessages = new Set<string>();
  /** Ids whose records need no more requests. */
  readonly #loadedIds = new Set<number>();
  /** The serdes of the application, whose keys may reach this one's stores and topics. */
  #peers: ReadonlySet<object> = new Set([this]);
  /** What is derived from the schemas, by purpose and topic. */
  readonly #derived = {
    written: new Map<string, unknown>(),
    read: new Map<string, unknown>(),
    later: new Map<string, unknown>(),
    units: new Map<string, unknown>(),
  };
  #revision = -1;
  /** The `schema` option, once the serde is open. */
  #reader: ReaderSchema | null = null;
  #keySerde: Serde<T> | null = null;

  constructor(options: RegistrySerdeOptions) {
    this.#options = options;
    this.#subjects = new Subjects(options, options.message);
    withHooks<T>(this, {
      join: (peers) => this.#join(peers),
      forKeys: () => this.#forKeys(),
      renew: () => new RegistrySerde(options),
      encodings: (value, topic) => this.#encodings(value, topic),
      readsSchemaHeader: true,
    });
  }

  /** One serde may be given for both the keys and the values of a topic, and its methods are not told which. */
  #forKeys(): Serde<T> {
    this.#keySerde ??= withHooks<T>(
      {
        open: (use) => this.open(use),
        load: (bytes, topic) => this.#loadKey(bytes, topic),
        serialize: (key, topic) => this.#serializeKey(key as JsonValue, topic),
        deserialize: (bytes, topic) => this.#deserializeKey(bytes, topic) as T,
      },
      {
        join: (peers) => this.#join(peers),
        stableSchemaId: (topic) => this.#producersSchema(topic)?.id ?? -1,
        stableKey: (key, topic) => this.#stableKey(key as JsonValue, topic),
        readsSchemaHeader: true,
      },
    );
    return this.#keySerde;
  }

  #join(peers: Set<object>): void {
    this.#peers = peers.add(this);
    Subjects.revision++;
  }

  async open(use: SerdeUse): Promise<void> {
    const { topic, isKey, isWritten, isInternal } = use;
    const subject = subjectOf(topic, isKey);
    try {
      const { schema, schemaType = "AVRO", references } = this.#options;
      if (schema !== undefined) this.#reader ??= await this.#subjects.readerOf({ schema, schemaType, references });
      if (use.recordsSchemaOf !== undefined) await this.#recordSchema(subject, use.recordsSchemaOf);
      else if (isWritten) await this.#openOutput(use);
      else if (!isInternal) await this.#openInput(subject);
      else {
        // A store is read in the middle of a record, where nothing can wait for the registry.
        await this.#subjects.refresh(subject);
        for (const each of this.#relatives()) await each.#followInputs();
      }
      Subjects.revision++;
    } catch (cause) {
      const message = `Cannot ${isWritten ? "write to" : "read"} ${topic} with the subject ${subject}: ${messageOf(cause)}`;
      throw new (isUnavailable(cause) ? UnavailableError : StreamsError)(message, { cause });
    }
  }

  load(bytes: Uint8Array): Promise<void> | undefined {
    if (!isFramed(bytes)) return bytes[0] === MAGIC_GUID ? this.#loadGuid(bytes) : undefined;
    const id = int32(bytes, 1);
    return this.#loadedIds.has(id) ? undefined : this.#load(id);
  }

  serialize(given: T, topic: string): Uint8Array {
    const value = given as JsonValue;
    // Callers that do not use `forKeys`, such as a typed topic, come here with their keys too.
    const output = this.#outputs.value.get(topic) ?? this.#outputs.key.get(topic);
    return output === undefined ? this.#serializeInput(value, topic, false) : this.#write(output, value);
  }

  deserialize(bytes: Uint8Array, topic: string): T {
    return this.#decode(this.#subjects.withId(bytes), topic, this.#reader, "value");
  }

  #decode(bytes: Uint8Array, topic: string, reader: ReaderSchema | null, part: Part | "stored key"): T {
    const version = this.#writerOf(bytes, topic);
    try {
      const written = version.withMessageOf(bytes);
      const resolve = reader?.resolverFor(written, "typed") ?? null;
      const value = resolve === null ? written.decode(bytes, "typed") : resolve(bytes);
      if (written.schema.schemaType !== "PROTOBUF" && resolve !== null) return value as T;
      if (part === "key" && written.schema.schemaType === "PROTOBUF") this.#keyMessages.add(written.name as string);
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
    const { url, message } = this.#options;
    // The version may be that of a relative, which writes another message.
    const usual = this.#reader?.name ?? new SchemaVersion(version.id, version.schema, message).name;
    const isResolved = (this.#reader?.resolverFor(version, "typed") ?? null) !== null;
    const declared = this.#reader === null && message === undefined ? null : usual;
    const isOtherMessage = version.schema.schemaType === "PROTOBUF" && version.name !== usual;
    return { url, version, isResolved, declared, isOtherMessage, isStoredKey };
  }

  *#encodings(value: T, topic: string): Generator<Uint8Array> {
    const bytes = this.serialize(value, topic);
    const writer = this.#writerOf(bytes, topic);
    for (const version of this.#relatives().flatMap((each) => [...each.#subjects.schemas.values()])) {
      const other = version.encodeIfValid(value as JsonValue) ?? version.translate(bytes, writer);
      if (other !== null) yield other;
    }
  }

  #writerOf(bytes: Uint8Array, topic: string): SchemaVersion {
    if (!isFramed(bytes)) {
      const guid = schemaKeyAt(bytes, 0, bytes.length);
      throw new TypeError(
        guid === null
          ? "It does not start with the byte 0 and a schema id."
          : `Its ${describeKey(guid)} is not registered.`,
      );
    }
    const id = int32(bytes, 1);
    const version =
      this.#subjects.schemas.get(id) ?? this.#relatives().flatMap((each) => each.#subjects.schemas.get(id) ?? [])[0];
    if (version !== undefined) return version;
    if (this.#subjects.unknownIds.has(id)) throw new TypeError(`Its schema id ${id} is not registered.`);
    throw new StreamsError(`${topic} has schema id ${id}, which is newer than this instance; restart it to load it.`);
  }

  #write(output: Output, value: JsonValue, part: Part = "value"): Uint8Array {
    const { versions, isInternal, followsInput } = output;
    const { url, message } = this.#options;
    const direct = originOf(value);
    const origin = direct ?? copiedOriginOf(value);
    const own = origin !== undefined && origin.url === url && !origin.isResolved ? origin.version : null;
    const keepsOrigin = own !== null && ((isInternal && followsInput) || includesId(versions, own.id));
    const usual = versions.at(isInternal ? -1 : 0) as SchemaVersion;
    const version = keepsOrigin ? (this.#subjects.schemas.get(own.id) ?? usual) : usual;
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
    const others = this.#derive("units", String(version.id), () =>
      this.#relatives()
        .flatMap((each) =>
          each.#reader !== null && each.#inputs.size > 0
            ? [each.#reader.schema]
            : each.#inputVersions().map(({ schema }) => schema),
        )
        .filter((schema) => haveOtherUnits(schema, version.schema, "typed"))
        .map((schema) => avroTypeOf(schema) as AvroType),
    );
    if (
      others.length === 0 ||
      !others.some((type) => hasAmbiguousTime(value, type, avroTypeOf(version.schema) as AvroType))
    )
      return;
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
      const inputs = [...this.#inputVersions(), ...this.#versionsOf(output.inputs)];
      // Only the application reads an internal topic, so it can have the schema of any input.
      const choices = isInternal
        ? [...this.#relatives().flatMap((each) => each.#inputVersions()), ...inputs, ...versions]
        : inputs.filter((each) => !rejected.has(each));
      const asInput = encodeWithLast(
        message === null ? choices : choices.flatMap((each) => each.withMessage(message) ?? []),
        value,
      );
      if (asInput !== null && (followsInput || isInternal)) return asInput;
      // A `schema` option keeps only its own fields of a value from another version of the input.
      const known = asInput === null || this.#options.schema === undefined ? null : version.encodeKnownFields(value);
      if (known !== null) return known;
      const nested = this.#resolveNested(value);
      if (nested !== null) return encodeOrExplain(version, nested);
      throw new TypeError(`It ${explain(cause, `schema id ${version.id}`)}`, { cause });
    }
  }

  /** As a producer of a topic that the application reads, for the test driver. */
  #serializeInput(value: JsonValue, topic: string, isKey: boolean): Uint8Array {
    const text = this.#options.schema?.replace(/\s/g, "");
    const all = this.#relatives().flatMap((each) => each.#subjects.versionsOf(subjectOf(topic, isKey)));
    const versions = all.filter(({ schema }) => text === undefined || schema.schema.replace(/\s/g, "") === text);
    const latest = versions.at(-1);
    if (latest === undefined) throw new StreamsError(`The registry serde has not been opened for the topic ${topic}.`);
    return encodeWithLast(versions, value) ?? encodeOrExplain(latest, value);
  }

  #serializeKey(key: JsonValue, topic: string): Uint8Array {
    const output = this.#outputs.key.get(topic);
    if (output === undefined) return this.#serializeInput(key, topic, true);
    const origin = output.isInternal ? undefined : originOf(key);
    if (origin?.version.schema.schemaType === "PROTOBUF") {
      const usual = output.versions[0] as SchemaVersion;
      if (origin.version.name !== usual.name) return this.#write(output, key, "key");
      if (origin.isStoredKey) this.#checkKeyMessage(usual);
    }
    return this.#derive("written", topic, () => this.#keyEncoder(output))(key) ?? this.#write(output, key, "key");
  }

  /** Stores and internal topics have every key as the serde's message, so a key that comes back has lost its own. */
  #checkKeyMessage(usual: SchemaVersion): void {
    if (this.#options.message !== undefined) return;
    const read = this.#relatives().flatMap((each) => [...each.#keyMessages]);
    const other = read.find((name) => name !== usual.name && usual.withMessage(name) !== null);
    if (other === undefined) return;
    throw new TypeError(
      `It may have been read as ${other}, but was stored as ${usual.name}, the first message of schema id ${usual.id}. ` +
        `Pass message: "${other}" to the serde of the keys, and reset the application.`,
    );
  }

  /** The function returns null for a key that has no stable encoding in this topic. */
  #keyEncoder({ subject, versions, isInternal, followsInput }: Output): (key: JsonValue) => Uint8Array | null {
    const chosen = versions[0] as SchemaVersion;
    const own = this.#subjects.versionsOf(subject);
    const valueInputs = this.#valueInputs();
    if (!isInternal && !followsInput) {
      // The subjects of the internal topics record which `schema` options the application has had before.
      const earlier = this.#relatives().flatMap((each) => each.#internalKeyVersions());
      const allowed = [...own.filter(({ id }) => this.#reader !== null && includesId(earlier, id)), chosen];
      const encoding = this.#keyEncoding(allowed[0] as SchemaVersion, allowed);
      return (key) => {
        const bytes = this.#encodeOrResolve(encoding, key);
        return bytes !== null && includesId(allowed, int32(bytes, 1)) ? bytes : null;
      };
    }
    const inputs = this.#inputVersions();
    const first = own.find((each) => isInternal || inputs.includes(each)) ?? chosen;
    // Where the application groups by a value, the later versions of that value are those of the key.
    const related = valueInputs.filter((all) => includesId(all, first.id) || includesId(all, chosen.id));
    const isResolved = this.#reader !== null && chosen.schema.schemaType === "AVRO";
    const encoding = this.#keyEncoding(first, [chosen, ...own, ...(isResolved ? [] : related.flat())]);
    const encodeAsValue = valueKeyEncoder(valueInputs);
    return (key) => this.#encodeOrResolve(encoding, key) ?? encodeAsValue(key);
  }

  #encodeOrResolve(encoding: KeyEncoding, key: JsonValue): Uint8Array | null {
    const bytes = encoding.encode(key);
    const resolved = bytes === null ? this.#resolveNested(key) : null;
    return resolved === null ? bytes : encoding.encode(resolved);
  }

  #keyEncoding(first: SchemaVersion, others: readonly SchemaVersion[], example?: JsonValue): KeyEncoding {
    const readers = this.#relatives().flatMap((each) => each.#reader ?? []);
    return new KeyEncoding(first, [...others, ...this.#keyVersions()], example, readers);
  }

  #resolveNested(value: JsonValue): JsonValue {
    return (
      this.#reader?.resolveNested(
        value,
        this.#relatives().flatMap((each) => each.#inputVersions()),
      ) ?? null
    );
  }

  #deserializeKey(given: Uint8Array, topic: string): JsonValue {
    const bytes = this.#subjects.withId(given);
    const writer = this.#writerOf(bytes, topic);
    const resolved = this.#reader?.decodeKey(bytes, writer) ?? null;
    if (resolved !== null) return resolved;
    const output = this.#outputs.key.get(topic);
    const key = this.#decode(bytes, topic, null, output?.isInternal === true ? "stored key" : "key") as JsonValue;
    if (output?.isInternal !== true) return key;
    const lineages = this.#derive("later", topic, () => [
      ...[output.subject, ...output.inputs].map((subject) => this.#versionsOf([subject])),
      ...this.#valueInputs(),
    ]);
    for (const versions of lineages) {
      const next = versions.findIndex(({ id }) => id === writer.id) + 1;
      // An application with a schema of its own knows no later fields.
      const end =
        this.#reader === null ? versions.length : versions.findIndex(({ id }) => id === output.versions[0]?.id) + 1;
      if (next > 0 && next < end) return withLaterFields(key, writer, versions.slice(next, end));
    }
    return key;
  }

  #stableKey(key: JsonValue, topic: string): Uint8Array | null {
    if (this.#outputs.key.get(topic)?.isInternal === true) return this.#serializeKey(key, topic);
    const encoding = this.#derive("read", topic, () => {
      const first = this.#producersSchema(topic);
      if (first === undefined) return null;
      // Records may be sent to partitions by it from now on, so a first key with another schema must not replace it.
      this.#seenKeys.set(topic, new Set([first, ...(this.#seenKeys.get(topic) ?? [])]));
      return this.#keyEncoding(first, [], this.#exampleKeys.get(topic));
    });
    return encoding?.encode(key) ?? null;
  }

  /** That of the topic's first key. While it has none, its latest at the application's first start. */
  #producersSchema(topic: string): SchemaVersion | undefined {
    const [seen] = this.#seenKeys.get(topic) ?? [];
    return seen ?? this.#firstSchemas.get(topic) ?? this.#subjects.versionsOf(subjectOf(topic, true)).at(-1);
  }

  #derive<Value>(purpose: "written" | "read" | "later" | "units", topic: string, create: () => Value): Value {
    if (this.#revision !== Subjects.revision) for (const each of Object.values(this.#derived)) each.clear();
    this.#revision = Subjects.revision;
    return this.#derived[purpose].getOrInsertComputed(topic, create) as Value;
  }

  /** This serde first, and then the application's others of the same registry. */
  #relatives(): RegistrySerde<unknown>[] {
    const isRelative = (each: object): each is RegistrySerde<unknown> =>
      each !== this && each instanceof RegistrySerde && each.#options.url === this.#options.url;
    return [this, ...[...this.#peers].filter(isRelative)];
  }

  /** The schemas of the keys of all topics that the application reads. */
  #keyVersions(): SchemaVersion[] {
    // A value's version must not count from the moment at which it first comes back from a repartition topic.
    const values = this.#valueInputs().flat();
    return this.#relatives().flatMap((each) => [
      ...each.#versionsOf([...each.#inputs].filter((subject) => subject.endsWith("-key"))),
      ...[...each.#seenKeys].flatMap(([topic, seen]) =>
        [...seen].filter(({ id }) => each.#inputs.has(subjectOf(topic, true)) || !includesId(values, id)),
      ),
    ]);
  }

  /** For each topic that the application reads: the versions of its values. */
  #valueInputs(): SchemaVersion[][] {
    return this.#relatives().flatMap((each) =>
      [...each.#inputs].filter((subject) => subject.endsWith("-value")).map((subject) => each.#versionsOf([subject])),
    );
  }

  #internalKeyVersions(): SchemaVersion[] {
    return this.#versionsOf(
      [...this.#outputs.key.values()].flatMap(({ subject, isInternal }) => (isInternal ? subject : [])),
    );
  }

  #versionsOf(subjects: readonly string[]): SchemaVersion[] {
    return subjects.flatMap((subject) => this.#subjects.versionsOf(subject));
  }

  #inputVersions(): SchemaVersion[] {
    return this.#versionsOf([...this.#inputs]);
  }

  async #openInput(subject: string): Promise<void> {
    this.#inputs.add(subject);
    await this.#subjects.refresh(subject);
    const versions = this.#subjects.versionsOf(subject);
    await this.#followOutputs();
    for (const { id } of versions) this.#loadedIds.add(id);
  }

  async #recordSchema(subject: string, source: string): Promise<void> {
    if (this.#firstSchemas.has(source)) return;
    await this.#subjects.refresh(subject);
    if (this.#subjects.versionsOf(subject).length === 0) {
      try {
        const definition = await this.#subjects.definitionOf(subjectOf(source, true), "latest");
        if (definition === null) return;
        await this.#subjects.registerIfCompatible(subject, definition);
      } catch (cause) {
        // The registry may be read-only, or deny either subject. The record matters only while the source is empty.
        if (isUnavailable(cause) || !(cause instanceof RegistryRequestError)) throw cause;
      }
      await this.#subjects.refresh(subject);
    }
    const [first] = this.#subjects.versionsOf(subject);
    if (first !== undefined) this.#firstSchemas.set(source, first);
  }

  async #openOutput({ topic, isKey, isInternal, inputTopics = [] }: SerdeUse): Promise<void> {
    const subject = subjectOf(topic, isKey);
    const upstream = inputTopics.map((each) => subjectOf(each, isKey)).filter((each) => this.#inputs.has(each));
    const ofPart = [...this.#inputs].filter((each) => each.endsWith(isKey ? "-key" : "-value"));
    const inputs = upstream.length > 0 ? upstream : ofPart;
    const choices = [...new Set([...inputs, ...this.#inputs])];
    const chosen = await this.#choose(subject, isInternal ? [...choices, subject] : [subject, ...choices], isInternal);
    const followsInput = this.#options.schema === undefined && this.#inputVersions().includes(chosen);
    const output = {
      subject,
      isInternal,
      inputs,
      followsInput,
      versions: [chosen],
      rejected: new Set<SchemaVersion>(),
    };
    await this.#registerLaterVersions(output);
    if (isInternal || isKey) await this.#subjects.refresh(subject);
    this.#outputs[isKey ? "key" : "value"].set(topic, output);
  }

  /** Registers the `schema` option, or the latest version of the first of `choices` that has one. */
  async #choose(subject: string, choices: readonly string[], isInternal: boolean): Promise<SchemaVersion> {
    const { schema, schemaType = "AVRO", references } = this.#options;
    if (schema !== undefined) return this.#subjects.register(subject, { schema, schemaType, references });
    for (const choice of choices) {
      const definition: NewSchema | null = await this.#subjects.definitionOf(choice, "latest");
      if (definition === null) continue;
      if (!isInternal) return this.#subjects.register(subject, definition);
      // The subject may hold the schema of another input. Records of this one are then written by their ids alone.
      const registered = await this.#subjects.registerIfCompatible(subject, definition);
      if (registered !== null) return registered;
    }
    throw new Error("it has no schema; register one, or pass `schema` to the serde");
  }

  #loadKey(given: Uint8Array, topic: string): Promise<void> | undefined {
    const remember = (): undefined => {
      const bytes = this.#subjects.withId(given);
      const version = isFramed(bytes) ? this.#subjects.schemas.get(int32(bytes, 1)) : undefined;
      const seen = this.#seenKeys.getOrInsertComputed(topic, () => new Set<SchemaVersion>());
      if (version === undefined || seen.has(version)) return;
      if (seen.size === 0 && version.schema.schemaType === "JSON")
        this.#exampleKeys.set(topic, version.decodeIfValid(bytes));
      seen.add(version);
      Subjects.revision++;
    };
    return this.load(given)?.then(remember) ?? remember();
  }

  #loadGuid(bytes: Uint8Array): Promise<void> | undefined {
    const guid = schemaKeyAt(bytes, 0, bytes.length);
    return guid === null || this.#loadedIds.has(this.#subjects.idsOfGuids.get(guid) ?? -1)
      ? undefined
      : this.#load(guid);
  }

  async #load(key: SchemaKey): Promise<void> {
    try {
      const id = typeof key === "number" ? key : await this.#subjects.fetchIdOf(key);
      if (id === null || (await this.#subjects.fetch(id)) === null) return;
      // Keys try the schemas of all inputs by id, so every lower id must be known before this one is used.
      for (const each of this.#relatives()) await each.#followInputs();
      this.#loadedIds.add(id);
    } catch (cause) {
      throw isUnavailable(cause) ? new UnavailableError(messageOf(cause), { cause }) : cause;
    }
  }

  async #followInputs(): Promise<void> {
    for (const subject of this.#inputs) await this.#subjects.refresh(subject);
    await this.#followOutputs();
  }

  async #followOutputs(): Promise<void> {
    const { key, value } = this.#outputs;
    for (const output of [...key.values(), ...value.values()]) await this.#registerLaterVersions(output);
  }

  /** Earlier versions are written by their ids alone: registering one would make it the subject's latest. */
  async #registerLaterVersions({ subject, inputs, versions, followsInput, rejected }: Output): Promise<void> {
    for (const input of followsInput ? inputs : []) {
      const all = this.#subjects.versionsOf(input);
      const last = all.findLastIndex((each) => versions.includes(each));
      for (const version of last < 0 ? [] : all.slice(last + 1).filter((each) => !rejected.has(each))) {
        const definition = await this.#subjects.definitionOf(input, version);
        const registered = definition && (await this.#subjects.registerIfCompatible(subject, definition));
        if (registered === null) rejected.add(version);
        else if (!versions.includes(registered)) versions.push(registered);
      }
    }
  }
}

const subjectOf = (topic: string, isKey: boolean): string => `${topic}-${isKey ? "key" : "value"}`;

/** Each serde has its own object for a version. */
const includesId = (versions: readonly SchemaVersion[], id: number): boolean => versions.some((each) => each.id === id);

const isFramed = (bytes: Uint8Array): boolean => bytes.length >= PREFIX_BYTES && bytes[0] === 0;

const isUnavailable = (cause: unknown): boolean =>
  cause instanceof RegistryRequestError && (cause.status === 0 || cause.status === TOO_MANY || cause.status >= 500);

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
