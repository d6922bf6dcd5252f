/** The schemas and subjects that one serde has read from its registry. */
import {
  MAGIC_GUID,
  prefixBytesOf,
  prefixOf,
  type SchemaKey,
  schemaKeyAt,
} from "../../common/schemas/codec/framing.ts";
import {
  type NewSchema,
  RegistryClient,
  type RegistryClientOptions,
  RegistryRequestError,
  subjectPath,
} from "../../common/schemas/codec/registry-client.ts";
import { ReaderSchema } from "./reader-schema.ts";
import { SchemaVersion } from "./schema-version.ts";

/** Data that is not framed can name any number of ids. */
const UNKNOWN_IDS_MAX = 1_000;
const FORBIDDEN = 403;
const NOT_FOUND = 404;
const INCOMPATIBLE = 409;

export class Subjects {
  /** Rises whenever any serde learns something, so that what was derived from the schemas is derived again. */
  static revision = 0;
  readonly schemas = new Map<number, SchemaVersion>();
  readonly unknownIds = new Set<number>();
  readonly idsOfGuids = new Map<SchemaKey, number>();
  readonly #client: RegistryClient;
  readonly #message: string | undefined;
  /** By subject and version. */
  readonly #subjects = new Map<string, Map<number, SchemaVersion>>();

  constructor(options: RegistryClientOptions, message: string | undefined) {
    this.#client = new RegistryClient(options);
    this.#message = message;
  }

  /** Oldest first, with the soft-deleted ones: stored rows may still have them. */
  versionsOf(subject: string): SchemaVersion[] {
    return [...(this.#subjects.get(subject) ?? [])].sort(([a], [b]) => a - b).map(([, version]) => version);
  }

  /** Null if the id is not registered. */
  async fetch(id: number): Promise<SchemaVersion | null> {
    const schema = this.schemas.get(id)?.schema ?? (await this.#client.find(id));
    if (this.unknownIds.size >= UNKNOWN_IDS_MAX) this.unknownIds.clear();
    if (schema === null) this.unknownIds.add(id);
    else this.unknownIds.delete(id);
    return schema && this.schemas.getOrInsertComputed(id, () => new SchemaVersion(id, schema, this.#message));
  }

  /** In the default context, as every id here. Null if the GUID is not registered in that. */
  async fetchIdOf(guid: string): Promise<number | null> {
    const ids = await this.#get<{ context: string; id: number }[]>(`/schemas/guids/${guid}/ids`);
    const id = ids?.find(({ context }) => context === ".")?.id;
    if (id !== undefined) this.idsOfGuids.set(guid, id);
    return id ?? null;
  }

  /** Replaces a GUID that has been fetched by its id, and returns any other bytes as they are. */
  withId(bytes: Uint8Array): Uint8Array {
    const guid = bytes[0] === MAGIC_GUID ? schemaKeyAt(bytes, 0, bytes.length) : null;
    const id = guid === null ? undefined : this.idsOfGuids.get(guid);
    if (guid === null || id === undefined) return bytes;
    return Buffer.concat([prefixOf(id, null), bytes.subarray(prefixBytesOf(guid))]);
  }

  /** Adds the subject's new versions. A principal may be allowed to read schemas by id, but not their subject. */
  async refresh(subject: string): Promise<void> {
    const path = `${subjectPath(subject)}/versions`;
    const known = this.#subjects.getOrInsertComputed(subject, () => new Map<number, SchemaVersion>());
    const numbers = (await this.#get<number[]>(`${path}?deleted=true`, FORBIDDEN)) ?? [];
    for (const number of numbers.filter((each) => !known.has(each))) {
      const found = await this.#get<{ id: number }>(`${path}/${number}?deleted=true`);
      const version = found && (await this.fetch(found.id));
      if (version === null) continue;
      known.set(number, version);
      Subjects.revision++;
    }
  }

  /** Null if the subject does not have this version, or has deleted it. */
  async definitionOf(subject: string, version: SchemaVersion | "latest"): Promise<NewSchema | null> {
    const numbers = [...(this.#subjects.get(subject) ?? [])].filter(([, each]) => each === version);
    const number = version === "latest" ? version : Math.max(...numbers.map(([each]) => each));
    const found = await this.#get<NewSchema>(`${subjectPath(subject)}/versions/${number}`);
    return found && { schema: found.schema, schemaType: found.schemaType ?? "AVRO", references: found.references };
  }

  /** It need not be registered. */
  async readerOf(definition: NewSchema): Promise<ReaderSchema> {
    return new ReaderSchema(await this.#client.withReferences(definition), this.#message);
  }

  async register(subject: string, definition: NewSchema): Promise<SchemaVersion> {
    const id = await this.#client.register(subject, definition);
    const version = await this.fetch(id);
    if (version === null) throw new Error(`the registry has no schema with the id ${id} that it has just returned`);
    return version;
  }

  /** Null if the subject's compatibility rule rejects the schema. */
  registerIfCompatible(subject: string, definition: NewSchema): Promise<SchemaVersion | null> {
    return orNull(this.register(subject, definition), [INCOMPATIBLE]);
  }

  #get<Response>(path: string, ...alsoAbsent: number[]): Promise<Response | null> {
    return orNull(this.#client.request<Response>("GET", path), alsoAbsent, true);
  }
}

function orNull<T>(request: Promise<T>, statuses: readonly number[], mayBeMissing = false): Promise<T | null> {
  return request.catch((cause: unknown) => {
    if (!(cause instanceof RegistryRequestError)) throw cause;
    // A 404 without the registry's error code is from a server that is no registry.
    const isMissing = mayBeMissing && cause.status === NOT_FOUND && cause.errorCode !== null;
    if (isMissing || statuses.includes(cause.status)) return null;
    throw cause;
  });
}
