/** What the records of `_schemas` add up to, with the indexes of every lookup. No I/O. */
import { NameMap } from "../../../base/name-map.ts";
import type { SchemaVersion } from "../../broker/apis/handler/schema-registry.ts";
import { SCHEMA_TYPES } from "../../common/schemas/schema.ts";
import { formerGuidOf, guidOf, storedGuidIn } from "./guid.ts";
import {
  isObject,
  isReference,
  isUsualSchemaRecord,
  type JsonObject,
  type SchemaContent,
  type StoredRecord,
  schemaRecord,
} from "./records.ts";
import { contextOf, DEFAULT_CONTEXT, qualified, splitSubject } from "./subjects.ts";

export interface StoredVersion extends SchemaVersion, Pick<SchemaContent, "metadata" | "ruleSet"> {
  readonly timestamp: number;
  readonly formerGuid: string | undefined;
  /** Its record, if that has fields or a key that Odradek would not write. Use `recordOf`. */
  readonly unusual: StoredRecord | undefined;
}

const none: readonly never[] = [];

/** Versions by a key, each list in the order of subject versions or of arrival. */
class Index<Key extends string | number = string> {
  readonly lists = new NameMap<StoredVersion[], Key>();

  get(key: Key): readonly StoredVersion[] {
    return this.lists.get(key) ?? none;
  }

  /** Adds, removes or replaces an entry. Returns the list. */
  replace(key: Key, before: StoredVersion | undefined, after: StoredVersion | undefined): StoredVersion[] {
    const list = this.lists.get(key);
    if (list === undefined) {
      const created = after === undefined ? [] : [after];
      if (after !== undefined) this.lists.set(key, created);
      return created;
    }
    const at = before === undefined ? -1 : list.lastIndexOf(before);
    if (after !== undefined) list[at < 0 ? list.length : at] = after;
    else if (at >= 0) list.splice(at, 1);
    if (list.length === 0) this.lists.delete(key);
    return list;
  }
}

export class RegistryState {
  /** By subject, by `:.context:`, or by "" for the global one; without the member `subject`. */
  readonly configs = new NameMap<JsonObject>();
  readonly modes = new NameMap<JsonObject>();
  /** The contexts that have a CONTEXT record. */
  readonly contexts = new NameMap<true>();
  /** By context. They never decrease. */
  readonly highestIds = new NameMap<number>();
  /** Whether compaction could lose the highest id of a context, until the next `highestIdsRecord`. */
  needsHighestIds = false;
  #hasRemovedIds = false;
  readonly #bySubject = new Index();
  readonly #byGuid = new Index();
  readonly #byFormerGuid = new Index();
  readonly #byId = new NameMap<Index<number>>();
  readonly #byReferenced = new Index();

  /** The subjects that have versions, soft-deleted or not. */
  get subjects(): ReadonlyMap<string, readonly StoredVersion[]> {
    return this.#bySubject.lists;
  }

  /** The contexts that have a CONTEXT record or a schema. */
  get contextNames(): string[] {
    const used = [...this.#byId].flatMap(([context, { lists }]) => (lists.size > 0 ? context : []));
    return [...new Set([DEFAULT_CONTEXT, ...this.contexts.keys(), ...used])].sort();
  }

  versionsOf(subject: string): readonly StoredVersion[] {
    return this.#bySubject.get(subject);
  }

  version(subject: string, version: number): StoredVersion | undefined {
    const versions = this.versionsOf(subject);
    if (version > (versions.at(-1)?.version ?? 0)) return undefined;
    const likely = versions[version - 1];
    return likely?.version === version ? likely : versions.findLast((each) => each.version === version);
  }

  latest(subject: string): StoredVersion | undefined {
    return this.versionsOf(subject).findLast(isLive);
  }

  /**
   * Earlier releases and other registries could permanently delete a version that a schema refers to. Its number is
   * skipped, because a new schema under that number would change what the referring schema's id means.
   */
  nextVersion(subject: string): number {
    let version = (this.versionsOf(subject).at(-1)?.version ?? 0) + 1;
    while (this.referrersOf({ subject, version }).length > 0) version++;
    return version;
  }

  versionsOfId(id: number, context = DEFAULT_CONTEXT): readonly StoredVersion[] {
    return this.#byId.get(context)?.get(id) ?? none;
  }

  versionsOfGuid(guid: string): readonly StoredVersion[] {
    const versions = this.#byGuid.get(guid);
    return versions.length > 0 ? versions : this.#byFormerGuid.get(guid);
  }

  /** The versions that refer to this one directly, including soft-deleted ones. */
  referrersOf({ subject, version }: Pick<SchemaVersion, "subject" | "version">): readonly StoredVersion[] {
    return this.#byReferenced.get(`${version} ${subject}`);
  }

  /** Returns what is wrong with the record, if anything. A record of an unknown type is skipped. */
  apply({ key, value }: StoredRecord, timestamp: number): string | null {
    const subject = typeof key.subject === "string" ? qualified(key.subject) : "";
    switch (key.keytype) {
      case "SCHEMA":
        return this.#applySchema(subject, { key, value }, timestamp);
      case "CONFIG":
        setOrDelete(this.configs, subject, value && withoutSubject(value));
        break;
      case "MODE":
        setOrDelete(this.modes, subject, value && withoutSubject(value));
        break;
      case "CONTEXT":
        if (typeof key.context === "string") setOrDelete(this.contexts, key.context, value === null ? null : true);
        break;
      case "DELETE_SUBJECT":
        if (typeof value?.version === "number") this.#softDelete(subject, value.version);
        break;
      case "CLEAR_SUBJECT":
        if (value !== null) for (const each of this.versionsUnder(subject).filter(isDeleted)) this.#replace(each);
        break;
      case "NOOP":
        if (key.subject == null) this.#applyHighestIds(value?.highestIds);
        break;
    }
    return null;
  }

  /** The versions of a subject, or of all subjects of a context. "" is the default context. */
  versionsUnder(scope: string): readonly StoredVersion[] {
    const { context, name } = splitSubject(scope);
    return name === "" ? [...(this.#byId.get(context)?.lists.values() ?? [])].flat() : this.versionsOf(scope);
  }

  #applySchema(subject: string, { key, value }: StoredRecord, timestamp: number): string | null {
    const { version } = key;
    const context = contextOf(subject);
    // Also an unreadable record has used its id.
    if (Number.isInteger(value?.id)) this.#noteId(context, value?.id as number);
    if (typeof key.subject !== "string" || typeof version !== "number") return "its key lacks a subject or version";
    const before = this.version(subject, version);
    if (value === null) {
      this.#replace(before);
      return null;
    }
    const { id, schema } = value;
    const references = value.references ?? none;
    if (typeof id !== "number" || typeof schema !== "string") return "its value lacks an id or schema";
    if (!Array.isArray(references) || !references.every(isReference)) return "its references are invalid";
    const typeName = String(value.schemaType ?? "AVRO");
    const schemaType = SCHEMA_TYPES.find((each) => each === typeName) ?? typeName; // one string for all versions
    const metadata = isObject(value.metadata) ? value.metadata : undefined;
    const ruleSet = isObject(value.ruleSet) ? value.ruleSet : undefined;
    const content = { schemaType, schema, references, metadata, ruleSet };
    const deleted = value.deleted === true;
    this.#replace(before, {
      subject,
      version,
      context,
      id,
      guid: storedGuidIn(value) ?? guidOf(content),
      formerGuid: formerGuidOf(content),
      schemaType,
      schema,
      references,
      metadata,
      ruleSet,
      deleted,
      timestamp,
      unusual: isUsualSchemaRecord(key, value) && key.subject === subject ? undefined : { key, value },
    });
    const owner = this.versionsOfId(id, context)[0];
    if (owner === undefined || owner.schema === schema) return null;
    return `id ${id} already belongs to version ${owner.version} of subject '${owner.subject}', which keeps it`;
  }

  #softDelete(subject: string, lastVersion: number): void {
    const affected = this.versionsOf(subject).filter(({ version, deleted }) => version <= lastVersion && !deleted);
    for (const each of affected) this.#replace(each, { ...each, deleted: true });
  }

  #applyHighestIds(highestIds: unknown): void {
    this.#hasRemovedIds ||= isObject(highestIds);
    this.needsHighestIds = this.#hasRemovedIds && !isObject(highestIds);
    for (const [context, id] of Object.entries(isObject(highestIds) ? highestIds : {})) {
      if (Number.isInteger(id)) this.#noteId(context, id as number);
    }
  }

  #noteId(context: string, id: number): void {
    if (id > (this.highestIds.get(context) ?? 0)) this.highestIds.set(context, id);
  }

  #replace(before: StoredVersion | undefined, after?: StoredVersion): void {
    const either = after ?? before;
    if (either === undefined) return;
    if (after === undefined) this.#hasRemovedIds = this.needsHighestIds = true;
    const versions = this.#bySubject.replace(either.subject, before, after);
    const isOutOfOrder = before === undefined && (versions.at(-2)?.version ?? 0) > either.version;
    if (isOutOfOrder) versions.sort((a, b) => a.version - b.version);
    const byId = this.#byId.getOrInsertComputed(either.context, () => new Index());
    move(byId, before, after, ({ id }) => [id]);
    move(this.#byGuid, before, after, ({ guid }) => [guid]);
    move(this.#byFormerGuid, before, after, ({ formerGuid }) => (formerGuid === undefined ? none : [formerGuid]));
    move(this.#byReferenced, before, after, ({ references, context }) =>
      references.map(({ subject, version }) => `${version} ${qualified(subject, context)}`),
    );
  }
}

/** A rewrite starts from this, so that the key's bytes and the fields of other registries are kept. */
export const recordOf = (stored: StoredVersion): StoredRecord =>
  stored.unusual ?? schemaRecord(stored.subject, stored.version, stored.id, stored);

export const isLive = ({ deleted }: SchemaVersion): boolean => !deleted;
export const isDeleted = ({ deleted }: SchemaVersion): boolean => deleted;

/** The version that stands for an id or GUID. If two writers gave one id to two schemas, the first keeps it. */
export function representative(versions: readonly StoredVersion[]): StoredVersion | undefined {
  const [first] = versions;
  if (first === undefined || !first.deleted) return first;
  return versions.find(({ deleted, schema }) => !deleted && schema === first.schema) ?? first;
}

function move<Key extends string | number>(
  index: Index<Key>,
  before: StoredVersion | undefined,
  after: StoredVersion | undefined,
  keysOf: (version: StoredVersion) => readonly Key[],
): void {
  const kept = after === undefined ? none : keysOf(after);
  for (const key of before === undefined ? none : keysOf(before)) {
    if (!(kept as readonly Key[]).includes(key)) index.replace(key, before, undefined);
  }
  for (const key of kept.length < 2 ? kept : new Set(kept)) index.replace(key, before, after);
}

function setOrDelete<Value>(map: Map<string, Value>, key: string, value: Value | null): void {
  if (value === null) map.delete(key);
  else map.set(key, value);
}

function withoutSubject({ subject: _, ...settings }: JsonObject): JsonObject {
  return settings;
}
