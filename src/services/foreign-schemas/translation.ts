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
  readonly version: number;
}

export const isDenied = (failure: unknown): boolean => statusOf(failure) === 403;

const withoutContext = (subject: string): string => subject.slice(contextPrefixOf(subject).length);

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
      // A new version would become the subject's latest, so a subject that is in use gets none without need.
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
  #subjectFor({ part, topic, schema: { subject } }: SchemaInUse): string {
    if (subject === undefined || /-(key|value)$/.test(subject)) return `${this.#topic}-${part}`;
    return withoutContext(movedSubject(subject, topic, this.#topic));
  }

  async #isInUse(subject: string): Promise<boolean> {
    if (this.changedSubjects.has(subject)) return false;
    return (await this.#registry.request("GET", `${subjectPath(subject)}/versions`).catch(nullIfMissing)) !== null;
  }

  /** The references come first, each under its own subject, where it may get another version than it had. */
  async #register(
    subject: string,
    { schemaType, schema, metadata, ruleSet, references: theirs = [] }: ExportedVersion,
    root: ExportedSchema,
    visited: Map<ExportedVersion, Found | null>,
  ): Promise<Found | null> {
    const references: SchemaReference[] = [];
    for (const reference of theirs) {
      const referenced = referencedBy(root, reference);
      if (referenced === undefined) throw new Error(`The file lacks the reference ${reference.name}`);
      const name = withoutContext(reference.subject);
      if (!visited.has(referenced)) {
        visited.set(referenced, null); // ends a cycle, which an edited file can have
        visited.set(referenced, await this.#register(name, referenced, root, visited));
      }
      const version = visited.get(referenced)?.version;
      if (version !== undefined) references.push({ name: reference.name, subject: name, version });
    }
    const isComplete = references.length === theirs.length;
    const body = { schemaType, schema, references, metadata, ruleSet };
    const lookUp = (): Promise<Found> => this.#registry.request("POST", subjectPath(subject), body);
    const existing = isComplete ? await lookUp().catch(nullIfMissing) : null;
    if (existing !== null) return existing;
    if (!this.#isDryRun) {
      if (!isComplete) throw new Error("Its references form a cycle");
      await this.#registry.request("POST", `${subjectPath(subject)}/versions`, body);
    }
    this.changedSubjects.add(subject);
    return this.#isDryRun ? null : lookUp();
  }
}
