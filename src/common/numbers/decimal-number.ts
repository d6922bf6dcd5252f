/**
 * The decimals that applications see. big.js does the arithmetic, and is loaded for the first operation. Its own
 * numbers drop trailing zeros, but the scale is part of a Protobuf decimal's bytes, so a value is kept as its text.
 */
import type { Big, BigConstructor } from "big.js";
import { parseDecimal, plainText } from "./decimal.ts";
import { ExactNumber } from "./exact-number.ts";

/** A decimal, or its digits. A number stands for the digits with which it is printed. */
export type DecimalInput = Decimal | string | number | bigint;

/** `half-up` rounds a tie away from zero, and `half-even` to the even digit. `down` is towards zero. */
export type DecimalRounding = "down" | "half-up" | "half-even" | "up";

/** As for a decimal in a record. big.js would allocate a digit for each unit of an exponent. */
const DIGITS_MAX = 1_000;
const ROUNDING_MODES = { down: 0, "half-up": 1, "half-even": 2, up: 3 } as const;
const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

let library: BigConstructor | null = null;

/** A constructor of our own, so that the settings of the application's big.js do not apply. */
function big(): BigConstructor {
  library ??= (require("big.js") as BigConstructor)();
  return library;
}

function parsed(value: DecimalInput): { unscaled: bigint; scale: number } {
  const isInput = value instanceof ExactNumber || ["string", "number", "bigint"].includes(typeof value);
  const decimal = isInput ? parseDecimal(String(value), DIGITS_MAX) : null;
  if (decimal !== null) return decimal;
  throw new RangeError(`${String(value).slice(0, 40)} is not a decimal of at most ${DIGITS_MAX} digits.`);
}

const scaleOf = (value: DecimalInput): number => Math.max(0, parsed(value).scale);
const bigOf = (value: DecimalInput): Big => big()(plainText(parsed(value)));

function modeOf(scale: number, rounding: DecimalRounding): 0 | 1 | 2 | 3 {
  if (!Number.isInteger(scale) || scale < 0 || scale > DIGITS_MAX) {
    throw new RangeError(`The scale must be a number of digits from 0 to ${DIGITS_MAX}, but is ${scale}.`);
  }
  if (Object.hasOwn(ROUNDING_MODES, rounding)) return ROUNDING_MODES[rounding];
  throw new RangeError(`The rounding must be one of ${Object.keys(ROUNDING_MODES).join(", ")}, but is ${rounding}.`);
}

/** big.js keeps the sign of a zero. */
const withScale = (result: Big, scale: number): Decimal =>
  new Decimal((result.eq(0) ? result.abs() : result).toFixed(scale));

/** An exact decimal number with its scale, such as 12.50. It is immutable. Operators such as `+` and `<` throw. */
export class Decimal extends ExactNumber {
  /** Creates a decimal, as in `new Decimal("12.50")`. */
  constructor(value: DecimalInput) {
    super(typeof value === "string" && JSON_NUMBER.test(value) ? value : plainText(parsed(value)));
  }

  /** Returns the exact sum, with the larger of the two scales. */
  plus(other: DecimalInput): Decimal {
    return withScale(bigOf(this).plus(bigOf(other)), Math.max(scaleOf(this), scaleOf(other)));
  }

  /** Returns the exact difference, with the larger of the two scales. */
  minus(other: DecimalInput): Decimal {
    return withScale(bigOf(this).minus(bigOf(other)), Math.max(scaleOf(this), scaleOf(other)));
  }

  /** Returns the exact product, with the sum of the two scales. */
  times(other: DecimalInput): Decimal {
    return withScale(bigOf(this).times(bigOf(other)), scaleOf(this) + scaleOf(other));
  }

  /** Returns the quotient, rounded to `scale` digits after the point. The default rounding is `half-up`. */
  div(other: DecimalInput, scale: number, rounding: DecimalRounding = "half-up"): Decimal {
    big().RM = modeOf(scale, rounding);
    big().DP = scale;
    return withScale(bigOf(this).div(bigOf(other)), scale);
  }

  /** Returns the number with `scale` digits after the point. The default rounding is `half-up`. */
  round(scale: number, rounding: DecimalRounding = "half-up"): Decimal {
    return withScale(bigOf(this).round(scale, modeOf(scale, rounding)), scale);
  }

  /** Returns -1, 0 or 1 if this number is less than, equal to or greater than the other. 12.5 equals 12.50. */
  cmp(other: DecimalInput): -1 | 0 | 1 {
    return bigOf(this).cmp(bigOf(other));
  }

  /** Returns whether this number is equal to the other. */
  eq(other: DecimalInput): boolean {
    return this.cmp(other) === 0;
  }

  /** Returns whether this number is greater than the other. */
  gt(other: DecimalInput): boolean {
    return this.cmp(other) > 0;
  }

  /** Returns whether this number is greater than or equal to the other. */
  gte(other: DecimalInput): boolean {
    return this.cmp(other) >= 0;
  }

  /** Returns whether this number is less than the other. */
  lt(other: DecimalInput): boolean {
    return this.cmp(other) < 0;
  }

  /** Returns whether this number is less than or equal to the other. */
  lte(other: DecimalInput): boolean {
    return this.cmp(other) <= 0;
  }

  /** Returns the nearest double. */
  toNumber(): number {
    return Number(this.text);
  }

  /** Returns the digits, which `JSON.stringify` writes as a string. */
  toJSON(): string {
    return this.text;
  }

  /** @internal Otherwise `a + b` would round, or join two texts. */
  override valueOf(): never {
    throw new TypeError(
      `The Decimal ${this.text.slice(0, 40)} cannot be used with an operator: call plus(), minus(), times(), div(), eq(), gt() or lt(), or toNumber() to round it.`,
    );
  }
}
