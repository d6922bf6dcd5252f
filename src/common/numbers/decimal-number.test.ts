import { expect, test } from "bun:test";
import { Decimal } from "./decimal-number.ts";

const total = new Decimal("12.50");

test.each([
  [() => total.plus(7.25), "19.75"],
  [() => total.plus("7.5"), "20.00"],
  [() => new Decimal(0.1).plus(0.2), "0.3"],
  [() => new Decimal(2n ** 64n).minus(new Decimal("0.001")), "18446744073709551615.999"],
  [() => total.minus(total), "0.00"],
  [() => total.times("0.19"), "2.3750"],
  [() => total.times("0.19").round(2), "2.38"],
  [() => total.round(0, "half-even"), "12"],
  [() => new Decimal("-0.001").round(2), "0.00"],
  [() => total.div(3, 4), "4.1667"],
  [() => total.div(3, 2, "down"), "4.16"],
  [() => new Decimal("12E3").plus(1), "12001"],
  [() => new Decimal("+.5"), "0.5"],
])("%p is %s", (compute, text) => expect(String(compute())).toBe(text));

test("it prints its digits, and compares by value", () => {
  expect([JSON.stringify({ total }), `${total}`, total.toNumber()]).toEqual(['{"total":"12.50"}', "12.50", 12.5]);
  expect([total.cmp(12.5), total.cmp("12.500000000000000001"), total.cmp(12n)]).toEqual([0, -1, 1]);
});

test.each([
  [() => total + 7.25, "call plus()"],
  [() => total < 20, "cannot be used with an operator"],
  [() => new Decimal("12,50"), "12,50 is not a decimal"],
  [() => total.plus(Number.NaN), "NaN is not a decimal"],
  [() => total.plus([1]), "is not a decimal"],
  [() => new Decimal("1E2000000000").plus(1), "at most 1000 digits"],
  [() => total.div(3), "The scale must be"],
  [() => total.div(0, 2), "Division by zero"],
  [() => total.round(1, "nearest"), "The rounding must be"],
])("%p throws", (compute, message) => expect(compute).toThrow(message));

test("comparisons ignore the scale", () => {
  const compared = (other) => ["eq", "gt", "gte", "lt", "lte"].filter((name) => new Decimal("12.50")[name](other));
  expect([12.5, "12.49", 13n].map(compared)).toEqual([
    ["eq", "gte", "lte"],
    ["gt", "gte"],
    ["lt", "lte"],
  ]);
});
