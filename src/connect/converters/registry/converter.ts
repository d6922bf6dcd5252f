/** What the registry's three converters share: finding or registering a schema, the id before the data, and caches. */
import { shellWord } from "../../../../base/shell-word.ts";
import { describeKey, type SchemaKey, schemaKeyAt } from "../../../common/schemas/codec/framing.ts";
import { PayloadError, UnusableSchemaError } from "../../../common/schemas/codec/payload-error.ts";
import { type RegistryClient, RegistryRequestError } from "../../../common/schemas/codec/registry-client.ts";
import type { RegisteredSchema } from "../../../common/schemas/codec/schema-source.ts";
import { strategyOf, subjectOf } from "../../../common/schemas/codec/subject-names.ts";
import { SchemaError, type SchemaType } from "../../../common/schemas/schema.ts";
import { AwaitsAdministrator, ConfigError, DataError, RetriableError } from "../../api/errors.ts";
import type { Converter, ConverterPlugin } from "../../api/processing.ts";
import type { Schema, SchemaAndValue, Value } from "../../api/schema.ts";
import type { ConfigOf, RawConfig } from "../../api/settings.ts";
import { BoundedCache } from "../../values/bounded-cache.ts";
import { perSchema } from "../../values/schemas.ts";
import { withOptionalFields } from "./optional-fields.ts";
import { type RegistryConfig, registryClientOf, type registrySettings, validateRegistry } from "./settings.ts";

/** Both take or return a whole key or value, with the schema's id. They may throw a PayloadError. */
export type FramedWriter = (value: Value) => Uint8Array;
export type FramedReader = (bytes: Uint8Array) => SchemaAndValue;

/** The schema that a format derives from a Connect schema. */
export interface DerivedSchema {
  readonly text: string;
  /** For the subject name strategies that need one. */
  readonly recordName: string | null;
  /** `chosen` is the schema of `use.latest.version` or `use.schema.id`, and null if the id is that of `text`. */
  writer(id: number, chosen: RegisteredSchema | null): FramedWriter;
}

export interface RegistryFormat<Config> {
  /** Of Confluent's class, without the package. */
  readonly className: string;
  /** In messages. */
  readonly name: string;
  readonly schemaType: SchemaType;
  /** Confluent's settings for this format that may only be empty or false. */
  readonly unsupported: readonly string[];
  derive(schema: Schema | null, config: Config): DerivedSchema;
  reader(found: RegisteredSchema, key: SchemaKey, config: Config): FramedReader;
  /** Absent for a format without required fields. */
  connectSchemaOf?(found: RegisteredSchema, config: Config): Schema | null;
}

export function registryConverter<Own extends typeof registrySettings>(
  settings: Own,
  format: RegistryFormat<ConfigOf<Own>>,
): ConverterPlugin<Own> {
  const { className, unsupported } = format;
  const validate = (config: ConfigOf<Own>, raw: RawConfig): void =>
    validateRegistry(className, config as RegistryConfig, raw, unsupported);
  return {
    type: "converter",
    settings,
    validate,
    create(config, role, raw) {
      validate(config, raw);
      if (role === "header") throw new ConfigError("header.converter", `The ${className} cannot convert headers.`);
      return new RegistryConverter(format, config as ConfigOf<Own> & RegistryConfig, role, raw);
    },
  };
}

/** The registry's error code in the modes READONLY and IMPORT. */
const OPERATION_NOT_PERMITTED = 42205;
const INCOMPATIBLE = 409;

/** The schema to write with. */
interface Target {
  readonly id: number;
  readonly chosen: RegisteredSchema | null;
  /** The id is that of the record's schema `withOptionalFields` for this earlier schema of the subject. */
  readonly earlier?: Schema;
}

class RegistryConverter<Config> implements Converter {
  readonly #format: RegistryFormat<Config>;
  readonly #config: Config & RegistryConfig;
  readonly #role: "key" | "value";
  readonly #raw: RawConfig;
  /** By topic. */
  readonly #writersOf = perSchema(() => new BoundedCache<FramedWriter | Promise<FramedWriter>>());
  readonly #schemalessWriters = new BoundedCache<FramedWriter | Promise<FramedWriter>>();
  /** By subject and derived schema, for a connector that builds an equal schema for each record. */
  readonly #targets = new BoundedCache<Target | Promise<Target>>();
  readonly #readers: BoundedCache<FramedReader | Promise<FramedReader>>;
  #client: RegistryClient | undefined;

  constructor(format: RegistryFormat<Config>, config: Config & RegistryConfig, role: "key" | "value", raw: RawConfig) {
    this.#format = format;
    this.#config = config;
    this.#role = role;
    this.#raw = raw;
    this.#readers = new BoundedCache(config["schemas.cache.config"]);
  }

  fromConnectData(topic: string, schema: Schema | null, value: Value): ReturnType<Converter["fromConnectData"]> {
    if (value === null) {
      if (schema === null || schema.optional) return null;
      throw new DataError("Found null value for non-optional schema");
    }
    const writers = schema === null ? this.#schemalessWriters : this.#writersOf(schema);
    const writer = writers.get(topic) ?? load(writers, topic, this.#writer(topic, schema));
    return writer instanceof Promise ? writer.then((write) => write(value)) : writer(value);
  }

  toConnectData(_topic: string, bytes: Uint8Array | null): SchemaAndValue | Promise<SchemaAndValue> {
    if (bytes === null) return { schema: null, value: null };
    const key = schemaKeyAt(bytes, 0, bytes.length);
    if (key === null) throw new DataError("Unknown magic byte: the data does not start with the id of a schema");
    const reader = this.#readers.get(String(key)) ?? load(this.#readers, String(key), this.#reader(key));
    return reader instanceof Promise ? reader.then((read) => read(bytes)) : reader(bytes);
  }

  async #registry(): Promise<RegistryClient> {
    this.#client ??= await registryClientOf(this.#config, this.#raw).catch((error: Error) => {
      throw new ConfigError("schema.registry.url", `Cannot load the stores of schema.registry.ssl: ${error.message}`);
    });
    return this.#client;
  }

  async #writer(topic: string, schema: Schema | null): Promise<FramedWriter> {
    const derived = this.#format.derive(schema, this.#config);
    const strategy = strategyOf(this.#config[`${this.#role}.subject.name.strategy`])!;
    const subject = subjectOf(strategy, topic, this.#role, derived.recordName);
    if (subject === null) throw new DataError(`${strategy} needs a ${this.#role} whose schema is a required struct`);
    const key = `${subject} ${derived.text}`;
    const target = this.#targets.get(key) ?? load(this.#targets, key, this.#target(subject, schema, derived.text));
    const { id, chosen, earlier } = await target;
    const written = schema && earlier ? this.#relaxed(schema, earlier) : derived;
    return this.#withDataErrors(written.writer(id, chosen));
  }

  #relaxed(schema: Schema, earlier: Schema): DerivedSchema {
    return this.#format.derive(withOptionalFields(schema, earlier), this.#config);
  }

  /** If the subject rejects the schema, it may still take one in which the newly required fields are optional. */
  async #register(registry: RegistryClient, subject: string, schema: Schema | null, text: string): Promise<Target> {
    const { schemaType } = this.#format;
    const register = (each: string): Promise<number | RegistryRequestError> =>
      registry.register(subject, { schemaType, schema: each }, this.#config["normalize.schemas"]).catch((error) => {
        if (error instanceof RegistryRequestError && error.status === INCOMPATIBLE) return error;
        throw error;
      });
    const own = await register(text);
    if (typeof own === "number") return { id: own, chosen: null };
    const latest = await registry.version(subject, "latest");
    const earlier = latest?.schemaType === schemaType ? this.#format.connectSchemaOf?.(latest, this.#config) : null;
    if (!schema || !earlier) throw incompatible(subject, own);
    const relaxedText = this.#relaxed(schema, earlier).text;
    const relaxed = relaxedText === text ? own : await register(relaxedText);
    if (typeof relaxed !== "number") throw incompatible(subject, relaxed);
    return { id: relaxed, chosen: null, earlier };
  }

  async #target(subject: string, schema: Schema | null, text: string): Promise<Target> {
    const registry = await this.#registry();
    if (this.#config["auto.register.schemas"]) return await this.#register(registry, subject, schema, text);
    const { "use.schema.id": fixedId, "normalize.schemas": normalize } = this.#config;
    const definition = { schemaType: this.#format.schemaType, schema: text };
    if (fixedId < 0 && !this.#config["use.latest.version"]) {
      const id = await registry.idOf(subject, definition, normalize);
      if (id !== null) return { id, chosen: null };
      throw new AwaitsAdministrator(
        `The subject ${subject} does not have the record's schema, and auto.register.schemas=false`,
      );
    }
    const found = await (fixedId < 0 ? registry.version(subject, "latest") : registry.find(fixedId));
    if (found !== null && found.id !== null) return { id: found.id, chosen: this.#ofThisFormat(found) };
    throw new AwaitsAdministrator(`The registry has no ${fixedId < 0 ? `subject ${subject}` : describeKey(fixedId)}`);
  }

  async #reader(key: SchemaKey): Promise<FramedReader> {
    const found = await (await this.#registry()).find(key);
    if (found === null) throw new DataError(`The registry has no ${describeKey(key)}`);
    return this.#withDataErrors(this.#format.reader(this.#ofThisFormat(found), key, this.#config));
  }

  #ofThisFormat(found: RegisteredSchema): RegisteredSchema {
    const { schemaType } = this.#format;
    if (found.schemaType === schemaType) return found;
    throw new DataError(`The schema is of the type ${found.schemaType}, not ${schemaType}`);
  }

  #withDataErrors<From, To>(convert: (from: From) => To): (from: From) => To {
    return (from) => {
      try {
        return convert(from);
      } catch (error) {
        if (error instanceof PayloadError) throw new DataError(`Invalid ${this.#format.name} data: ${error.message}`);
        throw connectError(error);
      }
    };
  }
}

/** The cache has the promise while it is pending, then its result. A failure is not kept. */
export function load<T>(cache: BoundedCache<T | Promise<T>>, key: string, loading: Promise<T>): Promise<T> {
  const result = loading.then(
    (value) => cache.set(key, value) as T,
    (error: unknown) => {
      cache.delete(key);
      throw connectError(error);
    },
  );
  return cache.set(key, result) as Promise<T>;
}

/** The registry protects the topic's other consumers, so only an operator can decide to allow such a schema. */
function incompatible(subject: string, { message }: RegistryRequestError): DataError {
  return new AwaitsAdministrator(
    `The subject ${subject} rejects the record's schema. If its consumers can follow such a change, as the JDBC and ` +
      `Iceberg sinks follow a migration, run: odradek schemas compatibility ${shellWord(subject)} NONE\n` +
      `The registry's reason: ${message}`,
  );
}

/**
 * Only a fault of the record or its schema is a `DataError`. A registry that is down, is read-only or denies access may
 * take the same request later.
 */
function connectError(error: unknown): unknown {
  const isOfData = [PayloadError, SchemaError, UnusableSchemaError].some((kind) => error instanceof kind);
  if (isOfData) return new DataError((error as Error).message);
  if (!(error instanceof RegistryRequestError)) return error;
  const { status, errorCode, message } = error;
  const isOfSchema = status === INCOMPATIBLE || (status === 422 && errorCode !== OPERATION_NOT_PERMITTED);
  return isOfSchema ? new DataError(message) : new RetriableError(message, { cause: error });
}
