/**
 * The text of `Serdes.Json`. Other programs read a topic, so it has plain JSON. Only the application reads its stores
 * and repartition topics, and must get back what it has put in, so a value that JSON lacks has its type written there:
 *
 *     { total: new Decimal("12.50") }    {"total":"12.50"}    $odradek:{"total":{"$odradek:decimal":"12.50"}}
 *
 * Such a text begins with the tag, so that a reader of plain JSON fails, and does not take the value for an object.
 * A member of the user's own whose name begins with that tag gets the tag a second time.
 */
import type { JsonDialect } from "../common/json/cursor.ts";
import { Decimal } from "../common/numbers/decimal-number.ts";
import { builtInNameOf, isBytes, isDate, isPropertyBag } from "../common/schemas/codec/typed-values.ts";

const TAG = "$odradek:";
const REVIVERS = new Map<string, (text: string) => unknown>([
  [`${TAG}bigint`, BigInt],
  [`${TAG}bytes`, (text) => Buffer.from(text, "base64")],
  [`${TAG}date`, (text) => new Date(text)],
  [`${TAG}decimal`, (text) => new Decimal(text)],
]);
/** A deeper value takes the slower way, on which `JSON.stringify` reports a cycle. */
const QUICK_DEPTH_MAX = 64;
const EXACT_DEPTH_MAX = 1_000;

/** Of the applications in this process. A serde is told only the name of a topic. */
const internalTopics = new Set<string>();

export function declareInternalTopics(topics: readonly string[]): void {
  for (const topic of topics) internalTopics.add(topic);
}

const isInternal = (topic: string): boolean => internalTopics.has(topic);

/** A key never has its types written: its bytes must equal those of the same key in other topics. @throws TypeError */
export function jsonTextOf(value: unknown, topic: string, isKey: boolean): string | undefined {
  if (!needsReplacer(value, QUICK_DEPTH_MAX)) {
    const plain: string | undefined = JSON.stringify(value);
    if (!plain?.includes(TAG)) return plain;
  }
  const isOwn = isInternal(topic);
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name: string, converted: unknown) {
    const given = this[name];
    rejectLossy(name, isDate(given) ? given : converted);
    if (isOwn && !isKey) return tagged(given) ?? escaped(converted);
    if (isOwn) rejectInKey(name, given);
    if (typeof converted !== "bigint") return isBytes(given) ? Buffer.from(given).toString("base64") : converted;
    return JSON.rawJSON(String(converted));
  });
  return isOwn && !isKey && text?.includes(`"${TAG}`) ? TAG + text : text;
}

/** `JSON.stringify` takes three times as long with a replacer. */
function needsReplacer(value: unknown, depthLeft: number): boolean {
  if (typeof value === "number") return !Number.isFinite(value);
  if (typeof value !== "object" || value === null) return typeof value === "bigint";
  if (depthLeft === 0) return true;
  if (Array.isArray(value)) return value.some((item) => needsReplacer(item, depthLeft - 1));
  if ("toJSON" in value || (value.constructor !== Object && !isPropertyBag(value))) return true;
  for (const name in value) {
    const member = (value as Record<string, unknown>)[name];
    if (typeof member !== "string" && needsReplacer(member, depthLeft - 1)) return true;
  }
  return false;
}

function tagged(value: unknown): object | null {
  if (typeof value === "bigint") return { [`${TAG}bigint`]: String(value) };
  if (value instanceof Decimal) return { [`${TAG}decimal`]: value.text };
  if (isBytes(value)) return { [`${TAG}bytes`]: Buffer.from(value).toString("base64") };
  return isDate(value) ? { [`${TAG}date`]: value.toISOString() } : null;
}

/** The key would come back with a string there, and state that was stored under another form of it would be missed. */
function rejectInKey(name: string, value: unknown): void {
  if (typeof value !== "object" || tagged(value) === null) return;
  const [kind, remedy] = isDate(value)
    ? ["a Date", "getTime() or toISOString()"]
    : isBytes(value)
      ? ["bytes", 'toString("base64")']
      : ["a Decimal", "toString()"];
  const former =
    value instanceof Decimal ? ' Up to 1.0.0-rc.2, a decoded decimal was stored as { text: "12.50" }.' : "";
  throw new TypeError(
    `A JSON key cannot have ${kind}${name === "" ? "" : ` (field ${name})`}. Convert it, as with ${remedy}, to the ` +
      `form that the stored keys have.${former}`,
  );
}

function escaped(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return renamed(value, (name) => TAG + name);
}

/** Renames the members whose names begin with the tag. */
function renamed(value: object, rename: (name: string) => string): object {
  if (!Object.keys(value).some((name) => name.startsWith(TAG))) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name.startsWith(TAG) ? rename(name) : name, member]),
  );
}

/** JSON.stringify would write these as `{}` or `null`, and a store would lose them without an error. */
function rejectLossy(name: string, value: unknown): void {
  let found: string | null = null;
  if (typeof value === "number" && !Number.isFinite(value)) found = String(value);
  else if (value instanceof Map || value instanceof Set || value instanceof Promise)
    found = `a ${builtInNameOf(value)}`;
  else if (isDate(value) && Number.isNaN(value.getTime())) found = "an invalid Date";
  if (found !== null) throw new TypeError(`JSON cannot represent ${found}${name === "" ? "" : ` (field ${name})`}.`);
}

/** An integer beyond 2^53 is a bigint. */
export function parseJsonText(text: string, topic: string): unknown {
  const hasTypes = text.startsWith(TAG) && isInternal(topic);
  const json = hasTypes ? text.slice(TAG.length) : text;
  let value: unknown = JSON.parse(json);
  if (hasHugeNumber(value, QUICK_DEPTH_MAX) && /\d{16}/.test(json)) value = parseExactly(json, isInternal(topic));
  return hasTypes ? revived(value) : value;
}

/** Also true for a value that is too deep to tell. */
function hasHugeNumber(value: unknown, depthLeft: number): boolean {
  if (typeof value === "number") return Math.abs(value) >= 2 ** 53;
  if (typeof value !== "object" || value === null) return false;
  if (depthLeft === 0) return true;
  if (Array.isArray(value)) return value.some((item) => hasHugeNumber(item, depthLeft - 1));
  for (const name in value) {
    const member = (value as Record<string, unknown>)[name];
    if (typeof member !== "string" && hasHugeNumber(member, depthLeft - 1)) return true;
  }
  return false;
}

/** The text has passed `JSON.parse`. */
const dialect: JsonDialect = {
  depthMax: EXACT_DEPTH_MAX,
  tooDeep: () =>
    new RangeError(`JSON with an integer beyond 2^53 may be nested at most ${EXACT_DEPTH_MAX} levels deep.`),
  invalid: (what) => new SyntaxError(`Invalid JSON: expected ${what}.`),
};

/** In an internal topic, the digits with which JavaScript prints a double were that double. */
function parseExactly(text: string, mayHaveDoubles: boolean): unknown {
  const { JsonCursor }: typeof import("../common/json/cursor.ts") = require("../common/json/cursor.js");
  return new JsonCursor(text, dialect).read<unknown, object>({
    object: () => ({}),
    set: (object, name, value) =>
      Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true }),
    number(cursor) {
      const token = cursor.numberText();
      const number = Number(token);
      const isDouble = Number.isSafeInteger(number) || (mayHaveDoubles && String(number) === token);
      return isDouble || !/^-?\d+$/.test(token) ? number : BigInt(token);
    },
  });
}

function revived(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  const members = value as Record<string, unknown>;
  const names = Object.keys(members);
  const revive = names.length === 1 ? REVIVERS.get(names[0] as string) : undefined;
  if (revive !== undefined) return revive(members[names[0] as string] as string);
  for (const name of names) members[name] = revived(members[name]);
  return renamed(value, (name) => (name.startsWith(TAG + TAG) ? name.slice(TAG.length) : name));
}
