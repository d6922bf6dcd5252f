/**
 * Keys with a JSON Schema. Their encoding is their text, so unlike in Avro and Protobuf, the schema fixes neither the
 * order of the members nor what a missing one stands for. These functions do, by the schemas' `properties`.
 */
import { isDeepStrictEqual } from "node:util";
import {
  isObject,
  type JsonObject,
  type JsonValue,
  memberOf,
  parseJson,
  setMember,
} from "../../common/schemas/codec/json-value.ts";
import type { SchemaVersion } from "./schema-version.ts";

type Definition = JsonValue | undefined;

const parsed = new WeakMap<SchemaVersion, JsonValue>();

export function definitionOf(version: SchemaVersion): JsonValue {
  if (!parsed.has(version)) parsed.set(version, parseJson(version.schema.schema));
  return parsed.get(version) as JsonValue;
}

const keywordOf = (definition: Definition, name: string): Definition =>
  isObject(definition) ? memberOf(definition, name) : undefined;

function propertiesOf(definition: Definition): JsonObject {
  const properties = keywordOf(definition, "properties");
  return isObject(properties) ? properties : {};
}

/**
 * The key with its members in the order of the first schema, and the others by name. One of those others is left out
 * if it is null without a default, or has the default of the first later schema that declares it.
 */
export function normalized(key: JsonValue, definitions: readonly Definition[]): JsonValue {
  const itemsOf = (definition: Definition): Definition => keywordOf(definition, "items");
  if (Array.isArray(key)) return key.map((item) => normalized(item, definitions.map(itemsOf)));
  if (!isObject(key)) return key;
  const all = definitions.map(propertiesOf);
  const first = all[0] ?? {};
  const result: JsonObject = {};
  for (const name of new Set([...Object.keys(first), ...Object.keys(key).sort()])) {
    const member = memberOf(key, name);
    if (member === undefined) continue;
    const declared = all.map((properties) => memberOf(properties, name));
    const added = Object.hasOwn(first, name) ? undefined : declared.find((each) => each !== undefined);
    if (added !== undefined && isDeepStrictEqual(member, keywordOf(added, "default") ?? null)) continue;
    setMember(result, name, normalized(member, declared));
  }
  return result;
}

/** The key with the defaults of the members that `later` has added to `earlier`. */
export function withAddedDefaults(key: JsonValue, earlier: Definition, later: Definition): JsonValue {
  if (!isObject(key)) return key;
  const result = { ...key };
  for (const [name, declared] of Object.entries(propertiesOf(later))) {
    const [member, before] = [memberOf(key, name), memberOf(propertiesOf(earlier), name)];
    const added = before === undefined ? keywordOf(declared, "default") : undefined;
    if (member !== undefined) setMember(result, name, withAddedDefaults(member, before, declared));
    else if (added !== undefined) setMember(result, name, added);
  }
  return result;
}
