/** The forms in which people and scripts write a time. */
import { expect, test } from "bun:test";
import { timeOf } from "./time-option.ts";

const NOON = Date.UTC(2025, 0, 31, 12);

test.each([
  ["1738324800000", NOON],
  ["1738324800", NOON],
  ["@1738324800", NOON],
  ["1738324800.25", NOON + 250],
  ["2025-01-31T12:00:00Z", NOON],
  ["2025-01-31t12:00z", NOON],
  ["2025-01-31 12:00:00 UTC", NOON],
  ["2025-01-31T12:00GMT", NOON],
  ["2025-01-31T13:00:00+01:00", NOON],
  ["2025-01-31T13:00:00+0100", NOON],
  ["2025-01-31 13:00:00+01", NOON],
  ["2025-01-31 06:30:00 -0530", NOON],
  ["2025-01-31T12:00:00,250999999+00:00", NOON + 250],
  ["2025-01-31 UTC", NOON - 12 * 3_600_000],
  ["2025-01-31 12:00", new Date(2025, 0, 31, 12).getTime()],
  ["2025-01-31", new Date(2025, 0, 31).getTime()],
])("%s is understood", (text, ms) => expect(timeOf("until", text)).toBe(ms));

test.each([
  ["1738324800000000", "too many digits"],
  ["2025-01-31 12:00 CET", "whose zone is Z, UTC or an offset"],
  ["2025-01-31T12:00+1", "whose zone is Z, UTC or an offset"],
  ["2025-02-30", "takes a time such as"],
  ["2025-01-31T25:00Z", "takes a time such as"],
  ["20250131", "takes a time such as"],
  ["20250131120000", "takes a time such as"],
  ["202501311200", "takes a time such as"],
  ["yesterday", "takes a time such as"],
])("%s is rejected", (text, message) => expect(() => timeOf("until", text)).toThrow(message));
