/** A broker's own registry as the source of the codecs' schemas. */

import type { SchemaAccess, SchemaReader, SchemaVersion } from "../../../broker/apis/handler/schema-registry.ts";
import { sourcesOfRetryTopic } from "../../../client/retry-topic-names.ts";
import { UnusableSchemaError } from "../../../common/schemas/codec/payload-error.ts";
import type { RegisteredSchema, SchemaSource } from "../../../common/schemas/codec/schema-source.ts";
import { SchemaError } from "../../../common/schemas/schema.ts";
import { splitSubject } from "../subjects.ts";

/** Of the schemas whose codecs are kept. A codec takes some tens of times the size of its schema's text. */
const CACHED_CHARACTERS_MAX = 4 << 20;
/** Counted for each schema besides its text. */
const ENTRY_CHARACTERS = 1_000;

interface Cached {
  readonly schema: RegisteredSchema;
  readonly characters: number;
  /** The value of `moves` when it was last put at the end. */
  movedAt: number;
}

/** Evicted from the start. A schema that is used in the older half moves to the end. */
const cached = new Map<SchemaVersion, Cached>();
let cachedCharacters = 0;
let moves = 0;

/** Returns the same object, and so the same codec, while the version is in use. @throws UnusableSchemaError */
export function registeredSchemaOf(reader: SchemaReader, version: SchemaVersion): RegisteredSchema {
  let entry = cached.get(version);
  if (entry === undefined) {
    const { id, schemaType, schema } = version;
    const dependencies = dependenciesOf(reader, version);
    const characters = dependencies.reduce((sum, each) => sum + each.schema.length, ENTRY_CHARACTERS + schema.length);
    entry = { schema: { id, schemaType, schema, dependencies }, characters, movedAt: Number.NEGATIVE_INFINITY };
    cachedCharacters += characters;
    for (const [oldest, { characters }] of cached) {
      if (cachedCharacters <= CACHED_CHARACTERS_MAX) break;
      cached.delete(oldest);
      cachedCharacters -= characters;
    }
  }
  // Not at each use: moving one key again and again is slow in a large native map (base/name-map.ts).
  if (moves - entry.movedAt >= cached.size / 2) {
    entry.movedAt = ++moves;
    cached.delete(version);
    cached.set(version, entry);
  }
  return entry.schema;
}

function dependenciesOf(reader: SchemaReader, version: SchemaVersion): RegisteredSchema["dependencies"] {
  try {
    return reader.dependenciesOf(version);
  } catch (cause) {
    throw cause instanceof SchemaError ? new UnusableSchemaError(cause.message) : cause;
  }
}

/**
 * A record names an id but no context, and each context has ids of its own. If the id stands for different schemas, the
 * topic's subjects decide. Empty if they do not: the wrong schema would show one field under the name of another.
 */
function versionsInTopic(reader: SchemaReader, id: number, topic: string): readonly SchemaVersion[] {
  const all = reader.contextNames.flatMap((context) => reader.versionsOfId(id, context));
  // Equal texts can refer to subjects that differ between the contexts.
  const textOf = (version: SchemaVersion): string => JSON.stringify(registeredSchemaOf(reader, version));
  const agree = ([first, ...others]: readonly SchemaVersion[]): boolean =>
    first === undefined || others.every((each) => each.context === first.context || textOf(each) === textOf(first));
  if (agree(all)) return all;
  const topics = [topic, ...sourcesOfRetryTopic(topic)];
  // TOPIC-key, TOPIC-value or TOPIC-RECORD. The name of a record has no hyphen.
  const own = all.filter(({ subject }) => topics.includes(splitSubject(subject).name.replace(/-[^-]+$/, "")));
  return agree(own) ? all.filter(({ context }) => own.some((each) => each.context === context)) : [];
}

/** The records that a source decodes. */
export interface DecodedTopic {
  readonly topic: string;
  /** Waits for the latest registrations even if the id is known, because another context may just have got it. */
  readonly mustBeCurrent?: boolean;
}

/** A version that `mayRead` rejects counts as not registered. The lookups reject with a KafkaError without a leader. */
export function nodeSchemaSource(
  access: Pick<SchemaAccess, "reader" | "open">,
  mayRead: (version: SchemaVersion) => boolean = () => true,
  decoded?: DecodedTopic,
): SchemaSource {
  const lookUp = async (find: (reader: SchemaReader) => readonly SchemaVersion[], mustBeCurrent = false) => {
    const reader = access.reader ?? (await access.open());
    if (mustBeCurrent || !reader.isLoaded || find(reader).length === 0) await reader.catchUp();
    const version = find(reader).find(mayRead);
    return version === undefined ? null : registeredSchemaOf(reader, version);
  };
  return {
    find: (key) =>
      lookUp((reader) => {
        if (typeof key !== "number") return reader.versionsOfGuid(key);
        return decoded === undefined ? reader.versionsOfId(key) : versionsInTopic(reader, key, decoded.topic);
      }, decoded?.mustBeCurrent),
    version: (subject, wanted) =>
      lookUp((reader) => {
        const live = reader.versionsOf(subject).filter(({ deleted }) => !deleted);
        return wanted === "latest" ? live.slice(-1) : live.filter(({ version }) => version === wanted);
      }, wanted === "latest"),
  };
}
