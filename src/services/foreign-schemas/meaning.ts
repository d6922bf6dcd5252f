/**
 * Decides what a schema id of another cluster means in this one, for imports, restores and mirrors. A record names
 * only an id, and each registry gives out its own, so the same bytes can decode to other values without an error. The
 * console runs this too.
 */
import type { Dependency } from "../../common/schemas/schema.ts";

/** All that decides how bytes are decoded. */
export interface WholeSchema {
  readonly schemaType: string;
  readonly schema: string;
  /** Every direct and indirect reference, each after those that it uses. */
  readonly dependencies: readonly Dependency[];
}

/** `absent`: the id is free here, so a later registration can give it any meaning. */
export type Meaning = "same" | "absent" | "other";

/**
 * `ours` is what this cluster's registry has under the id of `theirs`. Registries print one schema in different ways;
 * without `normalized`, two spellings count as two schemas.
 */
export function meaningOf(
  theirs: WholeSchema,
  ours: WholeSchema | null,
  normalized?: (schema: WholeSchema) => string,
): Meaning {
  if (ours === null) return "absent";
  if (theirs.schemaType !== ours.schemaType) return "other";
  const haveSame = (textOf: (schema: WholeSchema) => string): boolean =>
    textsOf(theirs, textOf) === textsOf(ours, textOf);
  return haveSame(({ schema }) => schema) || (normalized !== undefined && haveSame(normalized)) ? "same" : "other";
}

function textsOf(whole: WholeSchema, textOf: (schema: WholeSchema) => string): string {
  const { schemaType, dependencies } = whole;
  const referenced = dependencies.map(({ name, schema }, index) =>
    JSON.stringify([name, textOf({ schemaType, schema, dependencies: dependencies.slice(0, index) })]),
  );
  return JSON.stringify([textOf(whole), referenced.sort()]);
}

/** `:.staging:orders-value` is the subject `orders-value` in a context. */
export const contextPrefixOf = (subject: string): string => /^:\.[^:]*:/.exec(subject)?.[0] ?? "";

export interface SubjectVersion {
  readonly subject: string;
  readonly schema: string;
}

/** `imported.HASH` is where an import puts a schema that the topic's own subject cannot take. */
const TOPIC_SUFFIX = /^(key|value|imported\.[\da-f]+)$/;

/**
 * The topic of TOPIC-key, TOPIC-value or TOPIC-RECORD; null for other subjects, such as `logs-archive` with a record of
 * another name. A record's name has no hyphen.
 */
export function topicNamedBy({ subject, schema }: SubjectVersion): string | null {
  const [, topic, suffix] = /^(.+)-([^-]+)$/s.exec(subject.slice(contextPrefixOf(subject).length)) ?? [];
  if (topic === undefined || suffix === undefined) return null;
  return TOPIC_SUFFIX.test(suffix) || recordNamesIn(schema).includes(withoutNamespace(suffix)) ? topic : null;
}

const withoutNamespace = (name: string): string => name.slice(name.lastIndexOf(".") + 1);

/** An Avro schema's name, a JSON Schema's title, or the messages of a Protobuf file. */
function recordNamesIn(schema: string): string[] {
  try {
    const roots = [JSON.parse(schema)].flat();
    const names = roots.flatMap((root) => [root, root?.name, root?.title]);
    return names.filter((name) => typeof name === "string").map(withoutNamespace);
  } catch {
    return Array.from(schema.matchAll(/\bmessage\s+(\w+)/g), ([, name]) => name as string);
  }
}

/** The subject that goes with the records of topic `from` to topic `to`. One that names no such topic stays. */
export function movedSubject({ subject, schema }: SubjectVersion, from: string, to: string): string {
  if (topicNamedBy({ subject, schema }) !== from) return subject;
  const prefix = contextPrefixOf(subject);
  return prefix + to + subject.slice(prefix.length + from.length);
}
