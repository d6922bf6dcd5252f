/** Recognizes what an application's values may hold besides JSON. A test runner can create them in another realm. */

const DATE_MS_MAX = 8.64e15;
export const DAY_MS = 86_400_000;

const tagOf = (value: unknown): string => Object.prototype.toString.call(value);

export const isDate = (value: unknown): value is Date => value instanceof Date || tagOf(value) === "[object Date]";

export const isBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array || (ArrayBuffer.isView(value) && tagOf(value) === "[object Uint8Array]");

/** Whether its own properties are all that it holds, unlike those of an array, a Date or a Map. */
export const isPropertyBag = (value: object): boolean =>
  Object.getPrototypeOf(value) === Object.prototype || tagOf(value) === "[object Object]";

/** Such as `Map`. */
export const builtInNameOf = (value: object): string => tagOf(value).slice("[object ".length, -1);

/** Null beyond the range of a Date. */
export const dateAt = (ms: number): Date | null => (Math.abs(ms) <= DATE_MS_MAX ? new Date(ms) : null);

export const uuidText = (hex: string): string => hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

/**
 * About the length of the value's JSON, if it is only what `JSON.parse` returns, so that `JSON.stringify` loses nothing
 * of it. Otherwise Infinity: also for -0, and for numbers of 2^53 and more, whose digits would look exact.
 */
export function plainJsonSize(value: unknown, depthLeft: number): number {
  if (typeof value === "string") return value.length;
  if (typeof value === "number") return (value === 0 ? 1 / value > 0 : Math.abs(value) < 2 ** 53) ? 4 : Infinity;
  if (typeof value === "boolean" || value === null) return 4;
  if (typeof value !== "object" || depthLeft === 0) return Infinity;
  let size = 2;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length && size < Infinity; at++) size += 1 + plainJsonSize(value[at], depthLeft - 1);
    return size;
  }
  if (value.constructor !== Object) return Infinity;
  for (const name in value) {
    const member = (value as Record<string, unknown>)[name];
    size += name.length + 4 + (typeof member === "string" ? member.length : plainJsonSize(member, depthLeft - 1));
    if (size === Infinity) break;
  }
  return size;
}
