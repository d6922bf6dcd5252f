/** Compares two registries for restores and mirrors, which keep the records' bytes and so need the same ids. No I/O. */
import { firstNames, plural } from "../../../base/text.ts";
import { sourcesOfRetryTopic } from "../../client/retry-topic-names.ts";
import { parseRegistered } from "../../common/schemas/parse.ts";
import { isSchemaType, SchemaError } from "../../common/schemas/schema.ts";
import type { ImportCommand } from "../registry/id-import.ts";
import type { SchemaContent } from "../registry/records.ts";
import { dependenciesOf } from "../registry/references.ts";
import { type RegistryState, representative, type StoredVersion } from "../registry/state.ts";
import { qualified } from "../registry/subjects.ts";
import { type Meaning, meaningOf, movedSubject, topicNamedBy, type WholeSchema } from "./meaning.ts";

/** A registry of an earlier release could delete a version that others refer to. Such a schema has only its text. */
export function wholeOfStored(state: RegistryState, stored: StoredVersion): WholeSchema {
  const { schemaType, schema, references, context } = stored;
  try {
    return { schemaType, schema, dependencies: dependenciesOf(state, references, context) };
  } catch (cause) {
    if (cause instanceof SchemaError) return { schemaType, schema, dependencies: [] };
    throw cause;
  }
}

function normalized(whole: WholeSchema): string {
  try {
    return isSchemaType(whole.schemaType) ? parseRegistered(whole.schemaType, whole).normalized() : whole.schema;
  } catch (cause) {
    if (cause instanceof SchemaError) return whole.schema;
    throw cause;
  }
}

const contentOf = ({ schemaType, schema, references, metadata, ruleSet }: SchemaContent): SchemaContent => ({
  schemaType,
  schema,
  references,
  metadata,
  ruleSet,
});

const idsText = (ids: readonly number[]): string => `schema id${plural(ids.length)} ${firstNames(ids.map(String))}`;

export const idsOf = (versions: readonly StoredVersion[]): number[] =>
  [...new Set(versions.map(({ id }) => id))].sort((a, b) => a - b);

/** A schema cannot be brought under its id. The message is a part of a sentence. */
export class SchemaConflict extends Error {}

/** It remembers its results, so make a new one when either registry has changed. */
export class RegistryComparison {
  readonly source: RegistryState;
  readonly #target: RegistryState;
  readonly #byTopic: ReadonlyMap<string | null, readonly StoredVersion[]>;
  readonly #meanings = new Map<StoredVersion, Meaning>();
  /** What the planned imports add to the target, by subject. */
  #planned = new Map<string, readonly ImportCommand[]>();
  #lastOwnId = 0;

  constructor(source: RegistryState, target: RegistryState) {
    this.source = source;
    this.#target = target;
    this.#byTopic = Map.groupBy([...source.subjects.values()].flat(), topicNamedBy);
  }

  /** The versions of a topic's subjects in the source. Records may also use those that are soft-deleted. */
  versionsOf(topic: string): StoredVersion[] {
    return [topic, ...sourcesOfRetryTopic(topic)].flatMap((each) => this.#byTopic.get(each) ?? []);
  }

  /** Whether any id of the source is absent from the target, or is another schema there. */
  get differs(): boolean {
    return this.#byTopic.values().some((versions) => versions.some((each) => this.meaningOf(each) !== "same"));
  }

  meaningOf(stored: StoredVersion): Meaning {
    return this.#meanings.getOrInsertComputed(stored, () => this.#compare(stored, this.#ownerOf(stored)));
  }

  /** Which of these ids mean another schema in the target, as a part of a sentence; null if none does. */
  conflictIn(versions: readonly StoredVersion[]): string | null {
    const ids = idsOf(versions.filter((each) => this.meaningOf(each) === "other"));
    if (ids.length === 0) return null;
    return `this cluster's registry has ${ids.length === 1 ? "another schema" : "other schemas"} under its ${idsText(ids)}`;
  }

  /**
   * The imports that give the target these versions under their ids, in order. The subjects of topic `from` become
   * those of `to`. Later calls take it that the imports are made.
   * @throws SchemaConflict
   */
  plan(versions: readonly StoredVersion[], from: string, to: string): ImportCommand[] {
    const conflict = this.conflictIn(versions);
    if (conflict !== null) throw new SchemaConflict(conflict);
    const before = new Map(this.#planned);
    const imports: ImportCommand[] = [];
    try {
      for (const stored of versions) {
        const subject = movedSubject(stored, from, to);
        const has = this.#versionsIn(subject).some(({ id }) => id === stored.id);
        // Another topic's subject is changed only for an id that no subject has.
        const isNeeded = topicNamedBy(stored) === from || this.meaningOf(stored) === "absent";
        if (!has && isNeeded) this.#add(stored, subject, stored.id, imports);
      }
    } catch (cause) {
      this.#planned = before;
      throw cause;
    }
    return imports;
  }

  #ownerOf({ id, context }: StoredVersion): StoredVersion | undefined {
    return representative(this.#target.versionsOfId(id, context));
  }

  #compare(theirs: StoredVersion, ours: StoredVersion | undefined): Meaning {
    const whole = ours === undefined ? null : wholeOfStored(this.#target, ours);
    return meaningOf(wholeOfStored(this.source, theirs), whole, normalized);
  }

  #versionsIn(subject: string): readonly Pick<StoredVersion, "id" | "version">[] {
    return [...this.#target.versionsOf(subject), ...(this.#planned.get(subject) ?? [])];
  }

  /** A version keeps its number if that is free. `isReferenced`: the caller has checked that it is. */
  #add(stored: StoredVersion, subject: string, id: number, imports: ImportCommand[], isReferenced = false): void {
    const owner = id === stored.id ? this.#ownerOf(stored) : undefined;
    if (owner === undefined) this.#addReferences(stored, imports);
    const taken = this.#versionsIn(subject).map(({ version }) => version);
    const isFree = !taken.includes(stored.version) && this.#target.referrersOf({ ...stored, subject }).length === 0;
    const next = taken.reduce((most, each) => Math.max(most, each + 1), this.#target.nextVersion(subject));
    const version = isReferenced || isFree ? stored.version : next;
    const content = contentOf(owner ?? stored);
    const command = { type: "import", subject, version, id, content, deleted: stored.deleted } as const;
    this.#planned.set(subject, [...(this.#planned.get(subject) ?? []), command]);
    imports.push(command);
  }

  /** A reference names a subject and a version. They are part of the schema's GUID, so they cannot change. */
  #addReferences(referrer: StoredVersion, imports: ImportCommand[]): void {
    for (const { subject: name, version } of referrer.references) {
      const subject = qualified(name, referrer.context);
      const stored = this.source.version(subject, version);
      if (stored === undefined) continue;
      const ours = this.#target.version(subject, version);
      const planned = this.#planned.get(subject)?.find((each) => each.version === version);
      if (ours === undefined && planned === undefined) {
        // Records name only the referrer, so this version can do with another id.
        const id = this.meaningOf(stored) === "other" ? this.#newId(stored.context) : stored.id;
        this.#add(stored, subject, id, imports, true);
        continue;
      }
      const isSame = planned
        ? planned.id === stored.id || planned.content.schema === stored.schema
        : this.#compare(stored, ours) === "same";
      if (isSame) continue;
      throw new SchemaConflict(
        `its schema id ${referrer.id} refers to version ${version} of ${subject}, which is another schema in this cluster's registry`,
      );
    }
  }

  #newId(context: string): number {
    const highest = [this.source, this.#target].map(({ highestIds }) => highestIds.get(context) ?? 0);
    this.#lastOwnId = Math.max(this.#lastOwnId, ...highest) + 1;
    return this.#lastOwnId;
  }
}
