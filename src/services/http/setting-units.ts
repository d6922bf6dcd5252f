/** Durations and sizes as people write them, such as `7d` or `10 GB`. The console uses this too, for its previews. */
import type { SettingUnit } from "./admin-types.ts";

type Factors = ReadonlyMap<string, bigint>;

const factorsOf = (entries: readonly (readonly [names: string, factor: number])[]): Factors =>
  new Map(entries.flatMap(([names, factor]) => names.split(" ").map((name) => [name, BigInt(factor)] as const)));

const durations = factorsOf([
  ["ms millisecond milliseconds", 1],
  ["s sec second seconds", 1_000],
  ["m min minute minutes", 60_000],
  ["h hr hour hours", 3_600_000],
  ["d day days", 86_400_000],
  ["w week weeks", 604_800_000],
]);

const sizes = factorsOf([
  ["b byte bytes", 1],
  ...["k", "m", "g", "t"].flatMap((prefix, index) => [
    [`${prefix}b`, 1_000 ** (index + 1)] as const,
    [`${prefix}ib`, 1_024 ** (index + 1)] as const,
  ]),
]);

const TEXT_LENGTH_MAX = 100;
const DECIMALS = 9;
const SCALE = 10n ** BigInt(DECIMALS);
const term = /(\d+)(?:\.(\d{1,9}))? *([a-z]+) */gy;

/** Of a setting with a numeric type, by Kafka's conventions for names. */
export function unitOf(name: string): SettingUnit | null {
  if (/\.ms(\.|$)/.test(name)) return "ms";
  if (/[.]bytes(\.|$)|(buffer|batch|receive)\.size$|throttled\.rate$/.test(name)) return "bytes";
  return (["seconds", "minutes", "hours"] as const).find((unit) => name.endsWith(`.${unit}`)) ?? null;
}

/**
 * The plain number that Kafka takes. A text that is one already, or is empty, stays as it is.
 * @throws RangeError with a sentence for the user
 */
export function plainValue(name: string, unit: SettingUnit, given: string): string {
  const isRate = unit === "bytes" && /rate$|throttle$/i.test(name);
  if (isRate && /[\db] *\/s *$/i.test(given)) return plainValue(name, unit, given.replace(/ *\/s *$/i, ""));
  const text = given.trim().toLowerCase();
  if (/^([+-]?\d+)?$/.test(text)) return given;
  if (/^(unlimited|forever)$/.test(text) && /retention\.(ms|bytes|minutes|hours)$/.test(name)) {
    if (!name.startsWith("offsets.")) return "-1";
  }
  const factors = unit === "bytes" ? sizes : durations;
  const terms = text.length > TEXT_LENGTH_MAX ? [] : [...text.matchAll(term)];
  const isWhole = terms.reduce((length, [whole]) => length + whole.length, 0) === text.length;
  if (!isWhole || terms.some(([, , , word = ""]) => !factors.has(word))) {
    const expected = unit === "bytes" ? "a size, such as 500 MB or 10 GiB" : "a duration, such as 30s, 1h 30min or 7d";
    throw new RangeError(`${name} must be a number of ${unit}, or ${expected}.`);
  }
  if (unit === "bytes" && /[KMGT]i?b/.test(given)) {
    throw new RangeError(`In ${name}, a small b could be bits or bytes: write a number of bytes, such as 10 MB.`);
  }
  // A retention of six months must not become one of six minutes.
  if (/M(?![A-Za-z])/.test(given)) {
    throw new RangeError(`In ${name}, M could be minutes or months: write min, or a number of days.`);
  }
  const scaled = terms.reduce(
    (sum, [, whole, fraction = "", word = ""]) =>
      sum + BigInt(whole + fraction.padEnd(DECIMALS, "0")) * (factors.get(word) as bigint),
    0n,
  );
  const divisor = SCALE * (factors.get(unit) as bigint);
  // A fraction of a byte does not matter. Rounding a time could turn 30min into 0 hours.
  if (unit !== "bytes" && scaled % divisor !== 0n) throw new RangeError(`${name} must be a whole number of ${unit}.`);
  return String(scaled / divisor);
}

/** The value as Kafka takes it. The broker judges one that is no number with a unit. @throws RangeError */
export function plainSettingValue(name: string, text: string): string {
  const unit = name.endsWith("_byte_rate") ? "bytes" : unitOf(name);
  return unit !== null && /^(\d[\d. ]*[a-z]|unlimited$|forever$)/i.test(text) ? plainValue(name, unit, text) : text;
}
