/**
 * Where a decoded object comes from, and what follows from that when it is written. One Protobuf file may have an `Order`
 * and a `Cancellation` with the same fields, so the fields alone do not say what a value is.
 */
import { isObject, type JsonValue } from "../../common/schemas/codec/json-value.ts";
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
}

class Returning {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass then adds its private field to this object.
    return object;
  }
}

/** A private field is as invisible as an entry of a WeakMap, and costs a tenth. A copy of the object lacks it. */
class WithOrigin extends Returning {
  readonly #origin: Origin;

  constructor(object: object, origin: Origin) {
    super(object);
    this.#origin = origin;
  }

  static of(object: object): Origin | undefined {
    return #origin in object ? object.#origin : undefined;
  }
}

/** The value must have just been decoded. */
export function withOrigin(value: JsonValue, origin: Origin): JsonValue {
  return typeof value === "object" && value !== null ? (new WithOrigin(value, origin) as unknown as JsonValue) : value;
}

export const originOf = (value: JsonValue): Origin | undefined =>
  typeof value === "object" && value !== null ? WithOrigin.of(value) : undefined;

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
    `It was read as ${name}, which schema id ${version.id} does not have. To write it as ${version.name}, pass a copy of it.`,
  );
}

/**
 * An object without an origin is written as the file's first message. That is wrong for a copy of another message that
 * the application has read. `read` has the names of those. @throws TypeError if the value may be either
 */
export function refuseAmbiguous(value: JsonValue, version: SchemaVersion, read: ReadonlySet<string>): void {
  for (const name of read) {
    const other = name === version.name ? null : version.withMessage(name);
    const bytes = isObject(value) ? (other?.encodeIfValid(value) ?? null) : null;
    if (other === null || bytes === null) continue;
    // A copy has all fields that decoding gives.
    if (Object.keys(other.decode(bytes) as object).some((field) => !Object.hasOwn(value as object, field))) continue;
    throw new TypeError(
      `It has the fields of ${name}, but would be written as ${version.name}, the first message of schema id ${version.id}. ` +
        "Pass `message` to the serde, or change the decoded object instead of copying it.",
    );
  }
}
