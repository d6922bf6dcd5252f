/**
 * Keys are compared by the names of their fields, so `{ id: 7 }` and `{ customer: 7 }` would have two aggregates. An
 * Avro alias shows that they are one key. Only a `schema` option can say which of the names the application's functions
 * expect, so without one the application stops.
 */
import type { AvroType } from "../../common/schemas/avro/types.ts";
import type { RegisteredSchema } from "../../common/schemas/codec/schema-source.ts";
import { int32 } from "../bytes.ts";
import { StreamsError } from "../errors.ts";
import type { KeyEncoding } from "./key-encoding.ts";
import type { SchemaVersion } from "./schema-version.ts";
import { avroTypeOf } from "./time-units.ts";
import type { TopicSchemas } from "./topic-schemas.ts";

export type KeyEncoder = Pick<KeyEncoding, "encode">;

/** The result throws StreamsError for a key that the application also has under another name of a field. */
export function refusingRenamed(encoding: KeyEncoding, topics: TopicSchemas): KeyEncoder {
  const { versions } = encoding;
  const seen = topics.seenKeyVersions();
  const readers = topics.relatives().flatMap((each) => each.reader ?? []);
  const problems = new Map<number, string>();
  const note = (id: number, earlier: SchemaVersion, later: SchemaVersion): void => {
    const renaming = renamingBetween(earlier.schema, later.schema);
    if (renaming === null || readers.some(({ schema }) => renamingBetween(earlier.schema, schema) !== null)) return;
    // With the option, every key is stored in the first version. So far, the earlier keys were stored in their own.
    const reset = earlier.id === versions[0]?.id ? "" : " Then reset the application.";
    problems.set(
      id,
      `Schema id ${later.id} renames the key's field ${renaming}, so its keys would not equal those of schema id ` +
        `${earlier.id}. Give the serde of the keys the later schema as its \`schema\` option, which converts the ` +
        `earlier keys.${reset}`,
    );
  };
  for (const version of versions) {
    // The first version was in use when the application began, so its stores may have keys that the topic has lost.
    for (const earlier of [versions[0] as SchemaVersion, ...seen]) note(version.id, earlier, version);
    for (const later of seen) note(version.id, version, later);
  }
  if (problems.size === 0) return encoding;
  return {
    encode(key) {
      const bytes = encoding.encode(key);
      const problem = bytes === null ? undefined : problems.get(int32(bytes, 1));
      if (problem !== undefined) throw new StreamsError(problem);
      return bytes;
    },
  };
}

/** Such as "id to customer". Null if no alias of `later` renames a field of `earlier`. */
function renamingBetween(earlier: RegisteredSchema, later: RegisteredSchema): string | null {
  const [from, to] = [avroTypeOf(earlier), avroTypeOf(later)];
  return from === null || to === null || from === to ? null : renamingIn(from, to, new Map());
}

function renamingIn(from: AvroType, to: AvroType, compared: Map<AvroType, Set<AvroType>>): string | null {
  const targets = compared.getOrInsertComputed(from, () => new Set());
  if (targets.has(to)) return null;
  targets.add(to);
  const firstOf = (found: readonly (string | null)[]): string | null => found.find((each) => each !== null) ?? null;
  if (from.kind === "union") return firstOf(from.branches.map((branch) => renamingIn(branch, to, compared)));
  if (to.kind === "union") return firstOf(to.branches.map((branch) => renamingIn(from, branch, compared)));
  if (from.kind === "array" && to.kind === "array") return renamingIn(from.items, to.items, compared);
  if (from.kind === "map" && to.kind === "map") return renamingIn(from.values, to.values, compared);
  if (from.kind !== "record" || to.kind !== "record") return null;
  if (from.fullName !== to.fullName && !to.aliases.includes(from.fullName)) return null;
  const types = new Map(from.fields.map(({ name, type }) => [name, type]));
  return firstOf(
    to.fields.map(({ name, type, aliases }) => {
      const sameName = types.get(name);
      if (sameName !== undefined) return renamingIn(sameName, type, compared);
      const former = aliases.find((alias) => types.has(alias));
      return former === undefined ? null : `${former} to ${name}`;
    }),
  );
}
