/**
 * Where a decoded object comes from, and what follows from that when it is written. One Protobuf file may have an `Order`
 * and a `Cancellation` with the same fields, so the fields alone do not say what a value is.
 */
import { hiddenMember } from "../../common/schemas/codec/hidden-member.ts";
import type { JsonValue } from "../../common/schemas/codec/json-value.ts";
import type { SchemaVersion } from "./schema-version.ts";

export interface Origin {
  /** The `url` option of the serde that has read it. The version's id means nothing in another registry. */
  readonly url: string;
  /** For the message that it was written as. */
  readonly version: SchemaVersion;
  /** It has the fields of the serde's `schema` option, and not those of the version. */
  readonly isResolved: boolean;
  /** The type that the serde's `schema` or `message` option names; null without either. */
  readonly declared: string | null;
  /** It is a Protobuf message other than the one that the serde writes by default. */
  readonly isOtherMessage: boolean;
  /** It is a key from a store or an internal topic, which have every key as the serde's own message. */
  readonly isStoredKey: boolean;
}

const origins = hiddenMember<Origin>();
/** Unlike the hidden member, a spread copies it. Only a value whose copies would change their type has it. */
const COPIED_ORIGIN = Symbol("odradek.origin");

/** `console.log` prints a symbol property, but no private field. An origin's URL may have a password. */
class CopiedOrigin {
  readonly #origin: Origin;

  constructor(origin: Origin) {
    this.#origin = origin;
  }

  get origin(): Origin {
    return this.#origin;
  }
}

type Copyable = { [COPIED_ORIGIN]?: CopiedOrigin };

/** The value must have just been decoded. */
export function withOrigin(value: JsonValue, origin: Origin): JsonValue {
  if (typeof value !== "object" || value === null) return value;
  origins.set(value, origin);
  if (origin.isOtherMessage) (value as Copyable)[COPIED_ORIGIN] = new CopiedOrigin(origin);
  return value;
}

export const originOf: (value: JsonValue) => Origin | undefined = origins.get;

/** Of a value that was copied with a spread, and perhaps changed. */
export const copiedOriginOf = (value: JsonValue): Origin | undefined =>
  (value as Copyable | null)?.[COPIED_ORIGIN]?.origin;

export interface Destination {
  readonly url: string;
  /** What the serde writes by default. */
  readonly version: SchemaVersion;
  /** The serde has a `message` option. */
  readonly namesMessage: boolean;
  /** The topic takes the schemas of the application's input. */
  readonly followsInput: boolean;
}

/**
 * For a value of another type than the destination's default: the versions that keep its type, the best first. There
 * are none if the application has asked for a conversion by the names of the fields, with a serde of another schema.
 * @throws TypeError if the value would become another message of its own file
 */
export function versionsKeepingType(origin: Origin, destination: Destination): SchemaVersion[] {
  const { version } = destination;
  const { name } = origin.version;
  if (name === null || name === version.name) return [];
  // Avro's versions may differ in their namespaces.
  if (version.schema.schemaType === "AVRO" && name.split(".").at(-1) === version.name?.split(".").at(-1)) return [];
  // A serde for orders that has read a cancellation, and one with the same options that writes it.
  const isPassedOn = origin.declared !== null && origin.declared === version.name;
  if (destination.namesMessage && !isPassedOn) return [];
  const isProtobuf = origin.version.schema.schemaType === "PROTOBUF";
  const own = isProtobuf ? version.withMessage(name) : null;
  const takesOwnId = (isPassedOn || destination.followsInput) && origin.url === destination.url && !origin.isResolved;
  if (own !== null || takesOwnId) return [...(own === null ? [] : [own]), ...(takesOwnId ? [origin.version] : [])];
  if (!isPassedOn && !(isProtobuf && version.name !== null && origin.version.withMessage(version.name) !== null))
    return [];
  throw new TypeError(
    `It was read as ${name}, which schema id ${version.id} does not have. To write it as ${version.name}, pass an object of your own, or a serde with that \`message\`.`,
  );
}
