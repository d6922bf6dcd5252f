import { expect, test } from "bun:test";
import { TransactionLimit } from "./transaction-limit.ts";

test("after a lost transaction, the limit grows only with full transactions that were quick", () => {
  const limit = new TransactionLimit(10_000);
  limit.lostWithRejections();
  const after = (records, commitMs) => {
    limit.committed(records, commitMs);
    return limit.records;
  };
  expect([after(0, 1), after(1, 100), after(2, 2_000)]).toEqual([1, 2, 2]);
});
