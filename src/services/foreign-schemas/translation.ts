/** Finds or registers the schemas of an export in the target's registry. The console runs this too. */
import type { SchemaReference } from "../../common/schemas/references.ts";
import {
  type ExportedSchema,
  type ExportedVersion,
  fetchSchema,
  keyText,
  nullIfMissing,
  type RecordPart,
  type RegistryApi,
  referencedBy,
  type SchemaKey,
  statusOf,
  subjectPath,
  wholeOf,
} from "./exported-schema.ts";
import { contextPrefixOf, type Meaning, meaningOf, movedSubject } from "./meaning.ts";

/** A schema as the records of an export use it. */
export interface SchemaInUse {
  readonly key: SchemaKey;
  readonly part: RecordPart;
  /** The topic that was exported. */
  readonly topic: string;
  readonly schema: ExportedSchema;
}

interface Found {
  readonly id: number;
  readonly guid?: string;
  readonly subject: string;
  readonly version: number;
}

export const isDenied = (failure: unknown): boolean => statusOf(failure) === 403;

const withoutContext = (subject: string): string => subject.slice(contextPrefixOf(subject).length);

/** Tells the subjects of imported schemas apart. After a collision, two schemas would only share a subject. */
const hashOf = (text: string): string =>
  (Array.from(text).reduce((hash, each) => (Math.imul(hash, 31) + each.charCodeAt(0)) | 0, 0) >>> 0).toString(16);

export class SchemaTranslation {
  /** The subjects that have got a version, or in a dry run would get one. */
  readonly changedSubjects = new Set<string>();
  readonly #registry: RegistryApi;
  readonly #topic: string;
  readonly #isDryRun: boolean;

  constructor(registry: RegistryApi, topic: string, isDryRun: boolean) {
    this.#registry = registry;
    this.#topic = topic;
    this.#isDryRun = isDryRun;
  }

  /**
   * The id or GUID to write. Null if the user may neither register the schema nor see that its id is taken, and in a
   * dry run for a schema that is not registered yet.
   * @throws Error if the records would be read with another schema, or with none
   */
  async keyFor(use: SchemaInUse): Promise<SchemaKey | null> {
    const { key, schema } = use;
    const subject = this.#subjectFor(use);
    const theirs = wholeOf(schema);
    const meaning: Meaning | null = await fetchSchema(this.#registry, key, subject).then(
      (ours) => meaningOf(theirs, ours && wholeOf(ours)),
      (failure) => (isDenied(failure) ? null : Promise.reject(failure)),
    );
    try {
      if (meaning === "same" && (await this.#isInUse(subject))) return key;
      const found = await this.#register(subject, schema, schema, new Map());
      if (meaning === "same") return key;
      return found && (typeof key === "number" ? found.id : (found.guid ?? found.id));
    } catch (cause) {
      if (meaning === "same") return key;
      if (meaning !== "other" && isDenied(cause)) return null;
      const here = meaning === "other" ? "is another schema here" : "is not known here";
      const remedy =
        statusOf(cause) === 409 ? " Send the records to another topic, or change the subject's compatibility." : "";
      const reason = (cause as Error).message.replace(/\.?$/, ".");
      throw new Error(
        `The file's ${keyText(key)} ${here}, and cannot be registered for ${subject}: ${reason}${remedy}`,
        {
          cause,
        },
      );
    }
  }

  /** The target topic's subject under the same name strategy. A subject that is a record's name stays. */
  #subjectFor({ part, topic, schema: { subject, schema } }: SchemaInUse): string {
    if (subject === undefined || /-(key|value)$/.test(subject)) return `${this.#topic}-${part}`;
    return withoutContext(movedSubject({ subject, schema }, topic, this.#topic));
  }

  async #isInUse(subject: string): Promise<boolean> {
    if (this.changedSubjects.has(subject)) return false;
    return (await this.#registry.request("GET", `${subjectPath(subject)}/versions`).catch(nullIfMissing)) !== null;
  }

  /**
   * The references come first, where they may get other versions than they had. A new version would become the latest,
   * which producers write with, so a subject that is in use gets none: the schema gets a subject of its own.
   */
  async #register(
    subject: string,
    exported: ExportedVersion,
    root: ExportedSchema,
    visited: Map<ExportedVersion, Found | null>,
  ): Promise<Found | null> {
    const { schemaType, schema, metadata, ruleSet, references: theirs = [] } = exported;
    const references: SchemaReference[] = [];
    for (const reference of theirs) {
      const referenced = referencedBy(root, reference);
      if (referenced === undefined) throw new Error(`The file lacks the reference ${reference.name}`);
      const name = withoutContext(reference.subject);
      if (!visited.has(referenced)) {
        visited.set(referenced, null); // ends a cycle, which an edited file can have
        visited.set(referenced, await this.#register(name, referenced, root, visited));
      }
      const found = visited.get(referenced);
      if (found) references.push({ name: reference.name, subject: found.subject, version: found.version });
    }
    const isComplete = references.length === theirs.length;
    const body = { schemaType, schema, references, metadata, ruleSet };
    if (!isComplete && !this.#isDryRun) throw new Error("Its references form a cycle");
    const lookUp = async (name: string): Promise<Found | null> =>
      isComplete ? this.#registry.request<Found>("POST", subjectPath(name), body).catch(nullIfMissing) : null;
    const add = async (name: string): Promise<Found | null> => {
      if (!this.#isDryRun) await this.#registry.request("POST", `${subjectPath(name)}/versions`, body);
      this.changedSubjects.add(name);
      return this.#isDryRun ? null : this.#registry.request<Found>("POST", subjectPath(name), body);
    };
    const existing = await lookUp(subject);
    if (existing !== null) return existing;
    if (!(await this.#isInUse(subject))) {
      try {
        return await add(subject);
      } catch (cause) {
        // Two versions of a valid history can be incompatible without those between them, which no record has used.
        if (statusOf(cause) !== 409) throw cause;
      }
    } else if (exported === root && isComplete) await this.#requireCompatible(subject, body);
    const own = `${this.#topic}-imported.${hashOf(JSON.stringify(body))}`;
    return (await lookUp(own)) ?? add(own);
  }

  /** The topic's readers expect what its subject would accept. */
  async #requireCompatible(subject: string, body: object): Promise<void> {
    const path = `/compatibility${subjectPath(subject)}/versions?verbose=true`;
    const result = await this.#registry.request<{ is_compatible: boolean; messages?: string[] }>("POST", path, body);
    if (result.is_compatible) return;
    const reason = ["It is incompatible with that subject", ...(result.messages ?? []).slice(0, 1)].join(": ");
    throw Object.assign(new Error(reason), { status: 409 });
  }
}
