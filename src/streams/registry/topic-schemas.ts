/** The schemas of the topics of one serde. It loads those of their records, and registers those that it writes. */
import { messageOf } from "../../../base/message-of.ts";
import { describeKey, MAGIC_GUID, type SchemaKey, schemaKeyAt } from "../../common/schemas/codec/framing.ts";
import type { JsonValue } from "../../common/schemas/codec/json-value.ts";
import { type NewSchema, RegistryRequestError } from "../../common/schemas/codec/registry-client.ts";
import { int32 } from "../bytes.ts";
import { StreamsError, UnavailableError } from "../errors.ts";
import type { SerdeUse } from "../serdes.ts";
import type { ReaderSchema } from "./reader-schema.ts";
import type { SchemaVersion } from "./schema-version.ts";
import type { RegistrySerdeOptions } from "./serde-options.ts";
import { Subjects } from "./subjects.ts";

/** How the serde writes the keys or the values of one topic. */
export interface Output {
  readonly subject: string;
  readonly isInternal: boolean;
  /** The subjects that its records come from. */
  readonly inputs: readonly string[];
  /** No join or merge of topics comes before it. */
  readonly hasOneInput: boolean;
  /** The schema chosen at startup, and then those of the input that have been registered here since. */
  readonly versions: SchemaVersion[];
  /** Its schema is one of the input's, so it takes the input's other versions too. */
  readonly followsInput: boolean;
  /** Versions that the subject's compatibility rule has rejected. */
  readonly rejected: Set<SchemaVersion>;
}

export type Part = "key" | "value";

const PREFIX_BYTES = 5;
const TOO_MANY = 429;

export class TopicSchemas {
  readonly options: RegistrySerdeOptions;
  readonly subjects: Subjects;
  /** By topic. */
  readonly outputs: Record<Part, Map<string, Output>> = { key: new Map(), value: new Map() };
  /** The subjects of the topics that it reads. */
  readonly inputs = new Set<string>();
  /** By topic: the first key that it has read, if that is JSON. */
  readonly exampleKeys = new Map<string, JsonValue | undefined>();
  /** The Protobuf messages of the keys that it has read from the application's inputs. */
  readonly keyMessages = new Set<string>();
  /** The `schema` option, once the serde is open. */
  reader: ReaderSchema | null = null;
  /** By topic: the schemas of the keys that it has read, in the order in which they appeared. */
  readonly #seenKeys = new Map<string, Set<SchemaVersion>>();
  /** By source topic: the key schema that it had when the application first started. */
  readonly #firstSchemas = new Map<string, SchemaVersion>();
  /** Ids whose records need no more requests. */
  readonly #loadedIds = new Set<number>();
  /** Those of the application's serdes, whose keys may reach this one's stores and topics. */
  #peers: ReadonlySet<object> = new Set([this]);

  constructor(options: RegistrySerdeOptions) {
    this.options = options;
    this.subjects = new Subjects(options, options.message);
  }

  join(peers: Set<object>): void {
    this.#peers = peers.add(this);
    Subjects.revision++;
  }

  async open(use: SerdeUse): Promise<void> {
    const { topic, isKey, isWritten, isInternal } = use;
    const subject = subjectOf(topic, isKey);
    try {
      const { schema, schemaType = "AVRO", references } = this.options;
      if (schema !== undefined) this.reader ??= await this.subjects.readerOf({ schema, schemaType, references });
      if (use.recordsSchemaOf !== undefined) await this.#recordSchema(subject, use.recordsSchemaOf);
      else if (isWritten) await this.#openOutput(use);
      else if (!isInternal) await this.#openInput(subject);
      else {
        // A store is read in the middle of a record, where nothing can wait for the registry.
        await this.subjects.refresh(subject);
        for (const each of this.relatives()) await each.#followInputs();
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

  loadKey(given: Uint8Array, topic: string): Promise<void> | undefined {
    const remember = (): undefined => {
      const bytes = this.subjects.withId(given);
      const version = isFramed(bytes) ? this.subjects.schemas.get(int32(bytes, 1)) : undefined;
      const seen = this.#seenKeys.getOrInsertComputed(topic, () => new Set<SchemaVersion>());
      if (version === undefined || seen.has(version)) return;
      if (seen.size === 0 && version.schema.schemaType === "JSON")
        this.exampleKeys.set(topic, version.decodeIfValid(bytes));
      seen.add(version);
      Subjects.revision++;
    };
    return this.load(given)?.then(remember) ?? remember();
  }

  writerOf(bytes: Uint8Array, topic: string): SchemaVersion {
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
      this.subjects.schemas.get(id) ?? this.relatives().flatMap((each) => each.subjects.schemas.get(id) ?? [])[0];
    if (version !== undefined) return version;
    if (this.subjects.unknownIds.has(id)) throw new TypeError(`Its schema id ${id} is not registered.`);
    throw new StreamsError(`${topic} has schema id ${id}, which is newer than this instance; restart it to load it.`);
  }

  /** That of the topic's first key. While it has none, its latest at the application's first start. */
  producersSchema(topic: string): SchemaVersion | undefined {
    const [seen] = this.#seenKeys.get(topic) ?? [];
    return seen ?? this.#firstSchemas.get(topic) ?? this.subjects.versionsOf(subjectOf(topic, true)).at(-1);
  }

  /** Records may be sent to partitions by this schema from now on, so a first key with another must not replace it. */
  keepProducersSchema(topic: string, first: SchemaVersion): void {
    this.#seenKeys.set(topic, new Set([first, ...(this.#seenKeys.get(topic) ?? [])]));
  }

  /** Those of this serde first, and then those of the application's others of the same registry. */
  relatives(): TopicSchemas[] {
    const isRelative = (each: object): each is TopicSchemas =>
      each !== this && each instanceof TopicSchemas && each.options.url === this.options.url;
    return [this, ...[...this.#peers].filter(isRelative)];
  }

  /** The schemas of the keys of all topics that the application reads. */
  keyVersions(): SchemaVersion[] {
    // A value's version must not count from the moment at which it first comes back from a repartition topic.
    const values = this.valueInputs().flat();
    return this.relatives().flatMap((each) => [
      ...each.versionsOf([...each.inputs].filter((subject) => subject.endsWith("-key"))),
      ...[...each.#seenKeys].flatMap(([topic, seen]) =>
        [...seen].filter(({ id }) => each.inputs.has(subjectOf(topic, true)) || !includesId(values, id)),
      ),
    ]);
  }

  /** For each topic that the application reads: the versions of its values. */
  valueInputs(): SchemaVersion[][] {
    return this.relatives().flatMap((each) =>
      [...each.inputs].filter((subject) => subject.endsWith("-value")).map((subject) => each.versionsOf([subject])),
    );
  }

  internalKeyVersions(): SchemaVersion[] {
    return this.versionsOf(
      [...this.outputs.key.values()].flatMap(({ subject, isInternal }) => (isInternal ? subject : [])),
    );
  }

  versionsOf(subjects: readonly string[]): SchemaVersion[] {
    return subjects.flatMap((subject) => this.subjects.versionsOf(subject));
  }

  inputVersions(): SchemaVersion[] {
    return this.versionsOf([...this.inputs]);
  }

  async #openInput(subject: string): Promise<void> {
    this.inputs.add(subject);
    await this.subjects.refresh(subject);
    const versions = this.subjects.versionsOf(subject);
    await this.#followOutputs();
    for (const { id } of versions) this.#loadedIds.add(id);
  }

  async #recordSchema(subject: string, source: string): Promise<void> {
    if (this.#firstSchemas.has(source)) return;
    await this.subjects.refresh(subject);
    if (this.subjects.versionsOf(subject).length === 0) {
      try {
        const definition = await this.subjects.definitionOf(subjectOf(source, true), "latest");
        if (definition === null) return;
        await this.subjects.registerIfCompatible(subject, definition);
      } catch (cause) {
        // The registry may be read-only, or deny either subject. The record matters only while the source is empty.
        if (isUnavailable(cause) || !(cause instanceof RegistryRequestError)) throw cause;
      }
      await this.subjects.refresh(subject);
    }
    const [first] = this.subjects.versionsOf(subject);
    if (first !== undefined) this.#firstSchemas.set(source, first);
  }

  async #openOutput({ topic, isKey, isInternal, inputTopics = [] }: SerdeUse): Promise<void> {
    const subject = subjectOf(topic, isKey);
    const upstream = inputTopics.map((each) => subjectOf(each, isKey)).filter((each) => this.inputs.has(each));
    const ofPart = [...this.inputs].filter((each) => each.endsWith(isKey ? "-key" : "-value"));
    const inputs = upstream.length > 0 ? upstream : ofPart;
    const choices = [...new Set([...inputs, ...this.inputs])];
    const chosen = await this.#choose(subject, isInternal ? [...choices, subject] : [subject, ...choices], isInternal);
    const followsInput = this.options.schema === undefined && this.inputVersions().includes(chosen);
    const output = {
      subject,
      isInternal,
      inputs,
      hasOneInput: new Set(inputTopics).size <= 1,
      followsInput,
      versions: [chosen],
      rejected: new Set<SchemaVersion>(),
    };
    await this.#registerLaterVersions(output);
    if (isInternal || isKey) await this.subjects.refresh(subject);
    this.outputs[isKey ? "key" : "value"].set(topic, output);
  }

  /** Registers the `schema` option, or the latest version of the first of `choices` that has one. */
  async #choose(subject: string, choices: readonly string[], isInternal: boolean): Promise<SchemaVersion> {
    const { schema, schemaType = "AVRO", references } = this.options;
    if (schema !== undefined) return this.subjects.register(subject, { schema, schemaType, references });
    for (const choice of choices) {
      const definition: NewSchema | null = await this.subjects.definitionOf(choice, "latest");
      if (definition === null) continue;
      if (!isInternal) return this.subjects.register(subject, definition);
      // The subject may hold the schema of another input. Records of this one are then written by their ids alone.
      const registered = await this.subjects.registerIfCompatible(subject, definition);
      if (registered !== null) return registered;
    }
    throw new Error("it has no schema; register one, or pass `schema` to the serde");
  }

  #loadGuid(bytes: Uint8Array): Promise<void> | undefined {
    const guid = schemaKeyAt(bytes, 0, bytes.length);
    return guid === null || this.#loadedIds.has(this.subjects.idsOfGuids.get(guid) ?? -1)
      ? undefined
      : this.#load(guid);
  }

  async #load(key: SchemaKey): Promise<void> {
    try {
      const id = typeof key === "number" ? key : await this.subjects.fetchIdOf(key);
      if (id === null || (await this.subjects.fetch(id)) === null) return;
      // Keys try the schemas of all inputs by id, so every lower id must be known before this one is used.
      for (const each of this.relatives()) await each.#followInputs();
      this.#loadedIds.add(id);
    } catch (cause) {
      throw isUnavailable(cause) ? new UnavailableError(messageOf(cause), { cause }) : cause;
    }
  }

  async #followInputs(): Promise<void> {
    for (const subject of this.inputs) await this.subjects.refresh(subject);
    await this.#followOutputs();
  }

  async #followOutputs(): Promise<void> {
    const { key, value } = this.outputs;
    for (const output of [...key.values(), ...value.values()]) await this.#registerLaterVersions(output);
  }

  /** Earlier versions are written by their ids alone: registering one would make it the subject's latest. */
  async #registerLaterVersions({ subject, inputs, versions, followsInput, rejected }: Output): Promise<void> {
    for (const input of followsInput ? inputs : []) {
      const all = this.subjects.versionsOf(input);
      const last = all.findLastIndex((each) => versions.includes(each));
      for (const version of last < 0 ? [] : all.slice(last + 1).filter((each) => !rejected.has(each))) {
        const definition = await this.subjects.definitionOf(input, version);
        const registered = definition && (await this.subjects.registerIfCompatible(subject, definition));
        if (registered === null) rejected.add(version);
        else if (!versions.includes(registered)) versions.push(registered);
      }
    }
  }
}

export const subjectOf = (topic: string, isKey: boolean): string => `${topic}-${isKey ? "key" : "value"}`;

/** Each serde has its own object for a version. */
export const includesId = (versions: readonly SchemaVersion[], id: number): boolean =>
  versions.some((each) => each.id === id);

const isFramed = (bytes: Uint8Array): boolean => bytes.length >= PREFIX_BYTES && bytes[0] === 0;

const isUnavailable = (cause: unknown): boolean =>
  cause instanceof RegistryRequestError && (cause.status === 0 || cause.status === TOO_MANY || cause.status >= 500);
