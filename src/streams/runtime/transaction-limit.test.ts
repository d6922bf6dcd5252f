import { expect, test } from "bun:test";
import { TransactionLimit } from "./transaction-limit.ts";

test("after a lost transaction, the limit grows only with full transactions that were quick", () => {
  const limit = new TransactionLimit(10_000);
  limit.lost();
  const after = (records, durationMs) => {
    limit.committed(records, durationMs);
    return limit.records;
  };
  expect([after(0, 1), after(1, 100), after(2, 2_000)]).toEqual([1, 2, 2]);
});

test.each([
  [50_000, /fenced 5 times without getting past offset 7, .* session timeout.* mapValuesAsync/],
  [10, /longer than transaction.timeout.ms \(10000\) to write/],
])("the fifth slow transaction from one position stops, with %d ms in functions", (processingMs, message) => {
  const limit = new TransactionLimit(10_000);
  const fenced = (position, durationMs) => limit.fenced({ positions: [position], durationMs, processingMs }, null);
  for (let attempt = 0; attempt < 4; attempt++) fenced("offset 7", 50_000);
  for (let attempt = 0; attempt < 9; attempt++) {
    fenced("offset 7", 9_000);
    fenced(`offset ${10 + attempt}`, 50_000);
  }
  expect(() => fenced("offset 7", 50_000)).toThrow(message);
});
