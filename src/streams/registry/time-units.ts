/**
 * A value is written by the names of its fields. That changes a time which is a number in one unit, such as the bigint
 * of a `timestamp-micros`, if the other schema has that field in another unit.
 */
import { type AvroType, branchName } from "../../common/schemas/avro/types.ts";
import type { AvroCodec } from "../../common/schemas/codec/avro-codec.ts";
import { AvroResolver } from "../../common/schemas/codec/avro-resolver.ts";
import { timeScaleOf } from "../../common/schemas/codec/avro-times.ts";
import { isDateType } from "../../common/schemas/codec/avro-types.ts";
import { FIRST_MESSAGE } from "../../common/schemas/codec/framing.ts";
import type { JsonObject, JsonValue } from "../../common/schemas/codec/json-value.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import { codecOf } from "../../common/schemas/codec/schema-codec.ts";
import type { RegisteredSchema } from "../../common/schemas/codec/schema-source.ts";

/** @throws PayloadError */
export type ConvertUnits = (value: JsonValue) => JsonValue;

const resolver = new AvroResolver(false, "typed");

export const avroTypeOf = (schema: RegisteredSchema): AvroType | null =>
  schema.schemaType === "AVRO" ? (codecOf(schema).at(FIRST_MESSAGE) as AvroCodec).root : null;

export function typesIn(root: AvroType | null): AvroType[] {
  const types = new Set(root === null ? [] : [root]);
  for (const type of types) {
    if (type.kind === "record") for (const field of type.fields) types.add(field.type);
    else if (type.kind === "union") for (const branch of type.branches) types.add(branch);
    else if (type.kind === "array") types.add(type.items);
    else if (type.kind === "map") types.add(type.values);
  }
  return [...types];
}

/** Whether fields of the same name have different units. In the typed style, a Date has its own. */
export function haveOtherUnits(from: RegisteredSchema, to: RegisteredSchema, style: "plain" | "typed"): boolean {
  const [source, target] = [avroTypeOf(from), avroTypeOf(to)];
  return source !== null && target !== null && differInUnits(source, target, { style, targets: new Map() });
}

/** For typed values. Null if they need no conversion. */
export function unitConverter(from: RegisteredSchema, to: RegisteredSchema): ConvertUnits | null {
  if (!haveOtherUnits(from, to, "typed")) return null;
  const [source, target] = [avroTypeOf(from) as AvroType, avroTypeOf(to) as AvroType];
  // The application may convert a record into one of another name.
  const named = source.kind === "record" && target.kind === "record" ? { ...source, name: target.name } : source;
  return (value) => {
    try {
      return resolver.resolve(value, named, target);
    } catch (cause) {
      if (!(cause instanceof PayloadError)) throw cause;
      throw new PayloadError(`it was read with schema id ${from.id}, whose times have other units: ${cause.message}`);
    }
  };
}

/** By a type of the schema that is written: the types that its value may have been read as, with other units. */
export type OtherUnits = ReadonlyMap<AvroType, readonly AvroType[]>;

/**
 * The application may take a record out of another, or put it into one. So a record is compared with those of its name
 * at any depth, or with all if none has its name.
 */
export function otherUnitsOf(inputs: readonly RegisteredSchema[], output: RegisteredSchema): OtherUnits {
  const [roots, root] = [inputs.flatMap((each) => avroTypeOf(each) ?? []), avroTypeOf(output)];
  const records = roots.flatMap(typesIn).filter((type) => type.kind === "record");
  const found = new Map<AvroType, AvroType[]>();
  for (const to of typesIn(root)) {
    const named = to.kind === "record" ? records.filter(({ name }) => name === to.name) : [];
    const candidates = [
      ...(to === root ? roots : []),
      ...(to.kind === "record" && named.length === 0 ? records : named),
    ];
    const others = candidates.filter((from) => differInUnits(from, to, { style: "typed", targets: new Map() }));
    if (others.length > 0) found.set(to, others);
  }
  return found;
}

/** Whether the value, or a record in it, has a time whose unit is ambiguous. */
export function hasAmbiguousPart(value: unknown, to: AvroType, others: OtherUnits): boolean {
  if (others.get(to)?.some((from) => hasAmbiguousTime(value, from, to))) return true;
  if (typeof value !== "object" || value === null) return false;
  const members = value as JsonObject;
  const has = (part: unknown, type: AvroType): boolean => hasAmbiguousPart(part, type, others);
  if (to.kind === "union") return to.branches.some((branch) => has(members[branchName(branch)] ?? value, branch));
  if (to.kind === "array") return Array.isArray(value) && value.some((item) => has(item, to.items));
  if (to.kind === "map") return Object.values(value).some((item) => has(item, to.values));
  return to.kind === "record" && to.fields.some(({ name, type }) => has(members[name], type));
}

/**
 * Whether a value has a number, of the type that `from` is decoded to, where the two schemas have times in different
 * units. It could then be in either.
 */
function hasAmbiguousTime(value: unknown, from: AvroType, to: AvroType): boolean {
  if (from.kind === "union" || to.kind === "union") {
    const branchesOf = (type: AvroType): readonly AvroType[] => (type.kind === "union" ? type.branches : [type]);
    const contentOf = (branch: AvroType): unknown => (value as JsonObject | null)?.[branchName(branch)] ?? value;
    return branchesOf(from).some((a) => branchesOf(to).some((b) => hasAmbiguousTime(contentOf(a), a, b)));
  }
  if (from.kind === "int" || from.kind === "long") {
    const mayBeDecoded = from.kind === "int" ? typeof value === "number" : typeof value === "bigint";
    return mayBeDecoded && differInUnits(from, to, { style: "typed", targets: new Map() });
  }
  if (typeof value !== "object" || value === null) return false;
  if (from.kind === "array" && to.kind === "array")
    return Object.values(value).some((item) => hasAmbiguousTime(item, from.items, to.items));
  if (from.kind === "map" && to.kind === "map")
    return Object.values(value).some((item) => hasAmbiguousTime(item, from.values, to.values));
  if (from.kind !== "record" || to.kind !== "record") return false;
  return from.fields.some(({ name, type }) =>
    to.fields.some((other) => other.name === name && hasAmbiguousTime((value as JsonObject)[name], type, other.type)),
  );
}

interface Walk {
  readonly style: "plain" | "typed";
  /** The pairs that it has compared. */
  readonly targets: Map<AvroType, Set<AvroType>>;
}

function differInUnits(from: AvroType, to: AvroType, seen: Walk): boolean {
  const targets = seen.targets.getOrInsertComputed(from, () => new Set());
  if (targets.has(to)) return false;
  targets.add(to);
  if (from.kind === "union") return from.branches.some((branch) => differInUnits(branch, to, seen));
  if (to.kind === "union") {
    // A value takes the branch of its own type, if there is one.
    const own = to.branches.filter(({ kind }) => kind === from.kind);
    return (own.length > 0 ? own : to.branches).some((branch) => differInUnits(from, branch, seen));
  }
  if (from.kind === "array" && to.kind === "array") return differInUnits(from.items, to.items, seen);
  if (from.kind === "map" && to.kind === "map") return differInUnits(from.values, to.values, seen);
  if (from.kind === "record" && to.kind === "record") {
    const types = new Map(to.fields.map(({ name, type }) => [name, type]));
    return from.fields.some(
      ({ name, type }) => types.has(name) && differInUnits(type, types.get(name) as AvroType, seen),
    );
  }
  if (seen.style === "typed" && isDateType(from)) return false;
  const [a, b] = [timeScaleOf(from), timeScaleOf(to)];
  return a !== null && b !== null && (a.since !== b.since || a.nanos !== b.nanos);
}
