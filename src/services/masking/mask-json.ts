/** Masks the members of a decoded key or value. Where a path is ambiguous, it hides more rather than less. No I/O. */
import type { MaskedField } from "../../broker/config/policies/masking-rule.ts";
import {
  isNumber,
  isObject,
  type JsonObject,
  type JsonValue,
  jsonText,
  setMember,
} from "../../common/schemas/codec/json-value.ts";

/** Of a fixed length, so that it does not tell the length of what it hides. */
export const STARS = "****";

/** The rest of a field's path, below the member that is being looked at. */
export interface PathRest {
  readonly field: MaskedField;
  readonly names: readonly string[];
  /** The path has named that member, not matched it by a wildcard. */
  readonly isNamed: boolean;
}

/** `card_number` is also `cardNumber`, as in Protobuf's JSON, and `CARD_NUMBER`, as in some databases. */
export const comparable = (name: string): string => name.toLowerCase().replace(/[_-]/g, "");

export const restOf = (field: MaskedField): PathRest => ({
  field,
  names: field.path.split(".").slice(1).map(comparable),
  isNamed: false,
});

/** Undefined if the value is removed. */
export function maskJson(value: JsonValue, rests: readonly PathRest[]): JsonValue | undefined {
  if (rests.length === 0) return value;
  const ending = rests.flatMap(({ field, names }) => (names.length === 0 ? field : []));
  const deeper = rests.filter(({ names }) => names.length > 0);
  const masked = maskMembers(value, deeper);
  return ending.length === 0 ? masked : hide(masked, ending);
}

/** Of several actions for one field, the one that shows least counts. */
export function hide(value: JsonValue, fields: readonly MaskedField[]): JsonValue | undefined {
  if (fields.some(({ remove }) => remove)) return undefined;
  const replacement = fields.find(({ replace }) => replace !== undefined)?.replace;
  return replacement ?? lastCharacters(value, Math.min(...fields.map(({ keepLast = 0 }) => keepLast)));
}

function lastCharacters(value: JsonValue, count: number): JsonValue {
  if (Array.isArray(value)) return value.map((each) => lastCharacters(each, count));
  const text = typeof value === "string" ? value : isNumber(value) ? jsonText(value) : "";
  const tail = [...text.slice(-2 * count - 2)];
  // A value that is no longer than the kept part would be shown whole.
  return tail.length > count ? STARS + tail.slice(-count).join("") : STARS;
}

function maskMembers(value: JsonValue, rests: readonly PathRest[]): JsonValue {
  if (rests.length === 0) return value;
  if (Array.isArray(value)) return value.map((each) => maskMembers(each, rests));
  if (!isObject(value)) {
    // The path expects an object here. This may be the field in an older form, or JSON within a string.
    return (typeof value === "string" || isNumber(value)) && rests.some(({ isNamed }) => isNamed) ? STARS : value;
  }
  const result: JsonObject = {};
  for (const [name, member] of Object.entries(value)) {
    const masked = maskJson(member, below(rests, name));
    if (masked !== undefined) setMember(result, name, masked);
  }
  return result;
}

/** A name with dots, as in a flattened record, counts both as one name and as several. */
function below(rests: readonly PathRest[], name: string): PathRest[] {
  const whole = comparable(name);
  const asOne = step(rests, whole);
  return whole.includes(".") ? distinct([...asOne, ...whole.split(".").reduce(step, [...rests])]) : asOne;
}

function step(rests: readonly PathRest[], name: string): PathRest[] {
  const advance = ({ field, names }: PathRest): PathRest[] => {
    const [first, ...others] = names;
    if (first === undefined) return [{ field, names, isNamed: false }]; // a part of a name with dots has matched
    if (first === "**") return [{ field, names, isNamed: false }, ...advance({ field, names: others, isNamed: false })];
    return first === name || first === "*" ? [{ field, names: others, isNamed: first !== "*" }] : [];
  };
  return distinct(rests.flatMap(advance));
}

/** Without this, each level would multiply the rests of a path with several `**`. */
function distinct(rests: PathRest[]): PathRest[] {
  const isSame = (a: PathRest, b: PathRest): boolean =>
    a.field === b.field && a.names.length === b.names.length && a.isNamed === b.isNamed;
  return rests.filter((rest, index) => rests.findIndex((other) => isSame(rest, other)) === index);
}
