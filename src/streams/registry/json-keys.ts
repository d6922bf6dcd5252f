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
 * The key with the members of `example`, or else of the first schema, in that order, and the others by name. Those
 * first members get their defaults if they are missing. Another member is left out if it has the default of the first
 * schema that declares it; null is the default of one that a later version has added without any.
 */
export function normalized(key: JsonValue, definitions: readonly Definition[], example?: JsonValue): JsonValue {
  if (Array.isArray(key)) {
    const items = definitions.map((definition) => keywordOf(definition, "items"));
    return key.map((item) => normalized(item, items, Array.isArray(example) ? example[0] : undefined));
  }
  if (!isObject(key)) return key;
  const all = definitions.map(propertiesOf);
  const usual = isObject(example) ? example : (all[0] ?? {});
  const result: JsonObject = {};
  for (const name of new Set([...Object.keys(usual), ...Object.keys(key).sort()])) {
    const declared = all.map((properties) => memberOf(properties, name));
    const declaredAt = declared.findIndex((each) => each !== undefined);
    const fallback = keywordOf(declared[declaredAt], "default");
    const member = Object.hasOwn(key, name) ? key[name] : fallback;
    const isImplied = isDeepStrictEqual(member, fallback === undefined && declaredAt > 0 ? null : fallback);
    if (member === undefined || (isImplied && !Object.hasOwn(usual, name))) continue;
    setMember(result, name, normalized(member, declared, isObject(example) ? memberOf(example, name) : undefined));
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
