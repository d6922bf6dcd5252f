/**
 * Keys are compared by the names of their fields, so `{ id: 7 }` and `{ customer: 7 }` would have two aggregates. An
 * Avro alias, or the number of a Protobuf field, shows that they are one key. Only the application can say which of the
 * names its functions expect, so it stops if one store or repartition topic gets both.
 */
import type { AvroType } from "../../common/schemas/avro/types.ts";
import type { ProtobufCodec } from "../../common/schemas/codec/protobuf-codec.ts";
import { codecOf } from "../../common/schemas/codec/schema-codec.ts";
import type { RegisteredSchema } from "../../common/schemas/codec/schema-source.ts";
import type { ProtobufMessage } from "../../common/schemas/protobuf/types.ts";
import { int32 } from "../bytes.ts";
import { StreamsError } from "../errors.ts";
import type { KeyEncoding } from "./key-encoding.ts";
import type { SchemaVersion } from "./schema-version.ts";
import { avroTypeOf } from "./time-units.ts";
import type { TopicSchemas } from "./topic-schemas.ts";

export type KeyEncoder = Pick<KeyEncoding, "encode">;

/**
 * The result throws StreamsError for a key that the topic also has under another name of a field. `used` has the
 * versions of the topic's keys so far, by id, and the result adds to it.
 */
export function refusingRenamed(
  encoding: KeyEncoding,
  topics: TopicSchemas,
  used: Map<number, SchemaVersion>,
): KeyEncoder {
  const first = encoding.versions[0] as SchemaVersion;
  const check = (earlier: SchemaVersion, later: SchemaVersion): void => {
    const problem = avroProblem(earlier, later, first, topics) ?? protobufProblem(earlier, later, topics);
    if (problem !== null) throw new StreamsError(problem);
  };
  return {
    encode(key) {
      const bytes = encoding.encode(key);
      if (bytes === null || used.has(int32(bytes, 1))) return bytes;
      const version = encoding.versions.find(({ id }) => id === int32(bytes, 1)) as SchemaVersion;
      // The first version was in use when the application began, so its stores may have keys that the topic has lost.
      for (const earlier of [first, ...used.values()]) check(earlier, version);
      for (const later of used.values()) check(version, later);
      used.set(version.id, version);
      return bytes;
    },
  };
}

const describe = (renaming: string, earlier: SchemaVersion, later: SchemaVersion): string =>
  `Schema id ${later.id} renames the key's field ${renaming}, so its keys would not equal those of schema id ${earlier.id}.`;

function avroProblem(
  earlier: SchemaVersion,
  later: SchemaVersion,
  first: SchemaVersion,
  topics: TopicSchemas,
): string | null {
  const renaming = renamingBetween(earlier.schema, later.schema);
  const readers = topics.relatives().flatMap((each) => each.reader ?? []);
  if (renaming === null || readers.some(({ schema }) => renamingBetween(earlier.schema, schema) !== null)) return null;
  // With the option, every key is stored in the first version. So far, the earlier keys were stored in their own.
  const reset = earlier.id === first.id ? "" : " Then reset the application.";
  return (
    `${describe(renaming, earlier, later)} Give the serde of the keys the later schema as its \`schema\` option, ` +
    `which converts the earlier keys.${reset}`
  );
}

/** Unrelated topics often each have a `message Key`, so only two versions of one input's subject count. */
function protobufProblem(earlier: SchemaVersion, later: SchemaVersion, topics: TopicSchemas): string | null {
  const [from, to] = [messageTypeOf(earlier), messageTypeOf(later)];
  if (from === null || to === null) return null;
  const isInOrder = (versions: readonly SchemaVersion[]): boolean => {
    const ids = versions.map(({ id }) => id);
    return ids.includes(earlier.id) && ids.indexOf(earlier.id) < ids.indexOf(later.id);
  };
  const subjects = topics.relatives().flatMap((each) => Array.from(each.inputs, (one) => each.versionsOf([one])));
  const renaming = subjects.some(isInOrder) ? renamingByNumber(from, to, new Set()) : null;
  if (renaming === null) return null;
  return `${describe(renaming, earlier, later)} Give all keys the earlier name with selectKey, and reset the application.`;
}

const messageTypeOf = ({ schema, name }: SchemaVersion): ProtobufMessage | null =>
  schema.schemaType === "PROTOBUF" && name !== null ? (codecOf(schema) as ProtobufCodec).messageType(name) : null;

/** As `renamingBetween`, for a field that has kept its number. */
function renamingByNumber(from: ProtobufMessage, to: ProtobufMessage, compared: Set<string>): string | null {
  if (from.fullName !== to.fullName || compared.has(from.fullName)) return null;
  compared.add(from.fullName);
  for (const { name, number, type } of to.fields) {
    const former = from.fields.find((each) => each.number === number);
    if (former === undefined) continue;
    if (former.name !== name) return `${former.name} to ${name}`;
    if (typeof type === "string" || typeof former.type === "string") continue;
    if (type.kind !== "message" || former.type.kind !== "message") continue;
    const nested = renamingByNumber(former.type, type, compared);
    if (nested !== null) return nested;
  }
  return null;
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
