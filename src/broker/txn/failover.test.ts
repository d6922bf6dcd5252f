/** What a transaction coordinator makes of the records that its predecessor wrote. */
import { expect, test } from "bun:test";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { TransactionLogValue } from "../../../protocol/generated/records/transaction/transaction-log-value.ts";
import { TransactionShard } from "./shard.ts";

function coordinator(log) {
  const settings = { transactionVersion: 2, timeoutCheckIntervalMs: 1_000 };
  const shard = new TransactionShard(settings, { info() {} });
  for (const record of log) shard.apply(record);
  const run = ({ records, reply }) => {
    for (const record of records) shard.apply(record);
    log.push(...records);
    return reply;
  };
  const init = (expected) =>
    run(shard.initProducer({ transactionalId: "t", timeoutMs: 60_000, freshProducerId: 7, expected }, 0));
  const begin = (producer, nowMs) =>
    run(shard.addPartitions({ ...producer, partitions: new Map([["orders", new Set([0])]]), version: 2 }, nowMs));
  const statusAt = (nowMs, expiryMs = nowMs) => {
    run(shard.fire("abortTimedOut", nowMs, expiryMs));
    return shard.state.transactions.get("t").status;
  };
  return { init, begin, statusAt };
}

test("a repeated InitProducerId gets the epoch that the previous coordinator gave it", () => {
  const log = [];
  const first = coordinator(log).init(null);
  expect(coordinator(log).init(first).producerEpoch).toBe(1);
  expect(coordinator(log).init(first).producerEpoch).toBe(1);
  const asApache = new Reader(log.at(-1).value, 2);
  expect([TransactionLogValue.read(asApache, 1).producerEpoch, asApache.remaining]).toEqual([1, 0]);
  coordinator(log).init(null);
  expect(() => coordinator(log).init(first)).toThrow(expect.objectContaining({ error: "PRODUCER_FENCED" }));
});

test("a transaction that began under a clock that was ahead times out", () => {
  const log = [];
  const ahead = coordinator(log);
  ahead.begin(ahead.init(null), 30 * 86_400_000);
  const { statusAt } = coordinator(log);
  expect([1_000, 61_000, 61_001].map((ms) => statusAt(ms))).toEqual(["Ongoing", "Ongoing", "PrepareAbort"]);
});

test("while two clocks are a day apart, a transaction times out neither early nor a day late", () => {
  const { init, begin, statusAt } = coordinator([]);
  begin({ transactionalId: "t", ...init(null) }, 86_400_000);
  const statuses = Array.from({ length: 62 }, (_, n) => statusAt(2 * 86_400_000 + 1_000 * n, 1_000 * n));
  expect(statuses).toEqual([...Array(61).fill("Ongoing"), "PrepareAbort"]);
});
