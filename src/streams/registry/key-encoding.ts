/**
 * Gives each key one encoding, which no later schema version changes: that of the first schema that can express it.
 * With version 1 `{ id }`, and version 2 `{ id, region }` whose default is "eu":
 *
 *     { id: 7 }                  version 1
 *     { id: 7, region: "eu" }    version 1, with the same bytes
 *     { id: 7, region: "us" }    version 2
 */
import { type JsonValue, jsonText } from "../../common/schemas/codec/json-value.ts";
import { int32 } from "../bytes.ts";
import { definitionOf, normalized, withAddedDefaults } from "./json-keys.ts";
import type { ReaderSchema } from "./reader-schema.ts";
import type { SchemaVersion } from "./schema-version.ts";

const REMEMBERED_KEYS_MAX = 4_096;
const REMEMBERED_CHARACTERS_MAX = 256;

export class KeyEncoding {
  /** In the order in which they are tried. */
  readonly versions: readonly SchemaVersion[];
  readonly #definitions: readonly JsonValue[] | null;
  readonly #readers: readonly ReaderSchema[];
  readonly #example: JsonValue | undefined;
  /** By their text: keys that do not match the first schema, for which the search costs several exceptions. */
  readonly #searched = new Map<string, Uint8Array | null>();

  /**
   * `first` is the topic's own schema. The others are tried by id, so that a new one comes last. `example` is a key of
   * the topic's producers, which shows how they write JSON. `readers` are the application's own schemas, whose keys may
   * have renamed fields, or fields that no registered version has.
   */
  constructor(
    first: SchemaVersion,
    others: readonly SchemaVersion[],
    example?: JsonValue,
    readers: readonly ReaderSchema[] = [],
  ) {
    this.#readers = readers;
    this.#example = example;
    const isAlike = ({ schema }: SchemaVersion): boolean => schema.schemaType === first.schema.schemaType;
    const byId = new Map(others.filter(({ id }) => id !== first.id).map((each) => [each.id, each]));
    const sorted = [...byId.values()].sort((a, b) => Number(isAlike(b)) - Number(isAlike(a)) || a.id - b.id);
    this.versions = [first, ...sorted];
    this.#definitions = first.schema.schemaType === "JSON" ? this.versions.filter(isAlike).map(definitionOf) : null;
  }

  /** Null if no schema matches. */
  encode(given: JsonValue): Uint8Array | null {
    const key = this.#definitions === null ? given : normalized(given, this.#definitions, this.#example);
    const first = this.versions[0] as SchemaVersion;
    const known = this.#searched.size === 0 ? undefined : this.#searched.get(jsonText(key));
    if (known !== undefined) return known;
    const direct = first.encodeIfValid(key);
    if (direct !== null && (this.versions.length === 1 || !rounds(first, direct, key))) return direct;
    const bytes = this.#search(key) ?? direct;
    const text = jsonText(key);
    if (this.#searched.size >= REMEMBERED_KEYS_MAX) this.#searched.clear();
    if (text.length <= REMEMBERED_CHARACTERS_MAX) this.#searched.set(text, bytes && new Uint8Array(bytes));
    return bytes;
  }

  /** From the first schema that has all fields of the key, back to the first that needs none of those it lacks. */
  #search(key: JsonValue): Uint8Array | null {
    for (const [index, matching] of this.versions.entries()) {
      let bytes = matching.encodeIfValid(key);
      for (const reader of this.#readers) bytes ??= reader.encodeKey(key, matching);
      if (bytes === null || rounds(matching, bytes, key)) continue;
      let writer = matching;
      for (const earlier of this.versions.slice(0, index).reverse()) {
        const translated = earlier.translate(bytes, writer);
        if (translated !== null) [bytes, writer] = [translated, earlier];
      }
      return bytes;
    }
    return null;
  }
}

/**
 * For a key that is a value of one of the inputs, each given with its versions. An input with exactly the key's fields
 * goes first, because another may only happen to have those among its own.
 */
export function valueKeyEncoder(inputs: readonly (readonly SchemaVersion[])[]): (key: JsonValue) => Uint8Array | null {
  const choices = inputs
    .flatMap((versions) => (versions[0] === undefined ? [] : { first: versions[0], versions }))
    .sort((a, b) => a.first.id - b.first.id)
    .map(({ first, versions }) => ({ versions, encoding: new KeyEncoding(first, versions) }));
  return (key) => {
    let fallback: Uint8Array | null = null;
    for (const { versions, encoding } of choices) {
      const bytes = encoding.encode(key);
      if (bytes === null) continue;
      const stored = versions.find(({ id }) => id === int32(bytes, 1))?.decode(bytes);
      if (Object.keys(stored ?? {}).every((name) => Object.hasOwn(Object(key), name))) return bytes;
      fallback ??= bytes;
    }
    return fallback;
  };
}

/** Whether a number of the key has changed, as a double does in an earlier version's float. */
function rounds(version: SchemaVersion, bytes: Uint8Array, key: JsonValue): boolean {
  const differs = (given: unknown, stored: unknown): boolean => {
    if (typeof given === "number") return typeof stored === "number" && given !== stored;
    if (typeof given !== "object" || given === null || typeof stored !== "object" || stored === null) return false;
    return Object.entries(given).some(([name, member]) => differs(member, (stored as Record<string, unknown>)[name]));
  };
  return version.mayRound && differs(key, version.decode(bytes));
}

/** A stored key with the defaults that its encoding has left out. `later` are the versions after `writer`, in order. */
export function withLaterFields(stored: JsonValue, writer: SchemaVersion, later: readonly SchemaVersion[]): JsonValue {
  let key = stored;
  for (const version of later) {
    if (version.schema.schemaType !== writer.schema.schemaType) continue;
    if (version.schema.schemaType === "JSON") key = withAddedDefaults(key, definitionOf(writer), definitionOf(version));
    else {
      const bytes = version.encodeIfValid(key);
      if (bytes !== null) key = version.decode(bytes, "typed");
    }
  }
  return key;
}
