/** Checks the objects that an application passes: a wrong value is an error, and an unknown name a warning. */
import { similar } from "../../common/config/spelling.ts";
import { KafkaJSNonRetriableError } from "./errors.ts";

export interface Rule {
  readonly expected: string;
  accepts(value: unknown): boolean;
  /** Turns another way to write a value, such as a number as text, into the one that `accepts` takes. */
  convert?(value: unknown): unknown;
}

/** One for each field of the type. */
export type Rules<Options> = { readonly [Name in keyof Options]-?: Rule };

export const INT32_MAX = 0x7fff_ffff;

export const rule = (expected: string, accepts: Rule["accepts"], convert?: Rule["convert"]): Rule => ({
  expected,
  accepts,
  ...(convert && { convert }),
});

/** Forms and environment variables give numbers as text, which kafkajs takes too. */
export const fromNumeral = (value: unknown): unknown =>
  typeof value === "string" && /^\s*-?(\d+(\.\d+)?(e\d+)?|Infinity)\s*$/.test(value) ? Number(value) : value;

/** The text "false" stays an error: kafkajs takes it for true, which its writer cannot have meant. */
export function fromFlag(value: unknown): unknown {
  if (value === "true" || value === "1" || value === 1) return true;
  return value === "" || value === 0 ? false : value;
}

const integer = (min: number, convert = fromNumeral): Rule =>
  rule(
    `an integer from ${min} to ${INT32_MAX}`,
    (value) => Number.isInteger(value) && (value as number) >= min && (value as number) <= INT32_MAX,
    convert,
  );

function fromAmount(given: unknown): unknown {
  const value = fromNumeral(given);
  return typeof value === "number" ? Math.min(Math.ceil(value), INT32_MAX) : value;
}

export const is = {
  boolean: rule("a boolean", (value) => typeof value === "boolean", fromFlag),
  string: rule("a string", (value) => typeof value === "string"),
  name: rule("a string that is not empty", (value) => typeof value === "string" && value !== ""),
  function: rule("a function", (value) => typeof value === "function"),
  object: rule("an object", (value) => typeof value === "object" && value !== null),
  array: rule("an array", Array.isArray),
  signal: rule("an AbortSignal", (value) => typeof (value as AbortSignal).addEventListener === "function"),
  number: rule("a number that is not negative", (value) => typeof value === "number" && value >= 0, fromNumeral),
  integer: (min: number): Rule => integer(min),
  /** A time, a size or a limit. A fraction is rounded up, and a value beyond the range is its maximum. */
  amount: (min: number): Rule => integer(min, fromAmount),
  oneOf: (...choices: readonly unknown[]): Rule =>
    rule(`one of ${choices.join(", ")}`, (value) => choices.includes(value), fromNumeral),
} as const;

/**
 * Returns the value, converted by its rule.
 * @throws KafkaJSNonRetriableError. The message never has a string's content, which may be a secret.
 */
export function expect<Value>(name: string, given: Value, { expected, accepts, convert }: Rule): Value {
  const value = convert === undefined ? given : convert(given);
  if (value !== undefined && value !== null && accepts(value)) return value as Value;
  const isShown = value === undefined || value === null || typeof value === "number" || typeof value === "boolean";
  const kind = Array.isArray(value) ? "array" : typeof value;
  throw new KafkaJSNonRetriableError(
    `Invalid ${name}: it must be ${expected}, but is ${isShown ? value : `this ${kind}`}.`,
  );
}

/**
 * Returns the known options, converted by their rules. Null and undefined count as not given, and so do "" and false
 * where they are no valid value. @throws KafkaJSNonRetriableError
 */
export function checkOptions<Options extends object>(
  subject: string,
  options: Options,
  rules: Rules<Options>,
  warn: (message: string) => void,
): Options {
  expect(`options of ${subject}`, options, is.object);
  for (const name in options) {
    if (Object.hasOwn(rules, name) || options[name] === undefined || options[name] === null) continue;
    const near = similar(name, Object.keys(rules));
    warn(`Ignoring the unknown option ${name} of ${subject}${near === undefined ? "" : `; did you mean ${near}?`}`);
  }
  const checked = {} as Options;
  for (const name in rules) {
    const value = options[name];
    if (value === undefined || value === null) continue;
    const own = rules[name];
    if ((value === "" || value === false) && !own.accepts(own.convert?.(value) ?? value)) continue;
    checked[name] = expect(`option ${name} of ${subject}`, value, own);
  }
  return checked;
}

/** An offset as the interface has it: a string of digits, a number or a bigint. @throws KafkaJSNonRetriableError */
export function parseOffset(offset: unknown, min = 0): number {
  const value = /^-?\d+$/.test(String(offset)) ? Number(offset) : Number.NaN;
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new KafkaJSNonRetriableError(
    `Invalid offset ${String(offset)}: it must be an integer from ${min} to 2^53 - 1.`,
  );
}

const partitionRule = is.integer(0);

/** @throws KafkaJSNonRetriableError */
export const parsePartition = (partition: number): number => expect("partition", partition, partitionRule);

/** Returns a copy whose partition is a number. @throws KafkaJSNonRetriableError */
export function checkTopicPartition<Item extends { readonly topic: string; readonly partition: number }>(
  item: Item,
): Item {
  return { ...item, topic: expect("topic", item.topic, is.name), partition: parsePartition(item.partition) };
}
