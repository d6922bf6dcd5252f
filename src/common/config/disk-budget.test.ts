import { expect, test } from "bun:test";
import { parseBudget } from "./disk-budget.ts";

test.each([
  ["80%", { percent: 80 }],
  ["1.5 GB", { bytes: 1.5e9 }],
  ["512mib", { bytes: 512 << 20 }],
  ["2000000", { bytes: 2e6 }],
  ...["", "80", "0%", "101%", "-1", "5 parsecs", "99999999TB"].map((text) => [text, null]),
])("%j is %j", (text, expected) => expect(parseBudget(text)).toEqual(expected));
