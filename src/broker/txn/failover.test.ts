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
  const statusAt = (nowMs) => {
    run(shard.fire("abortTimedOut", nowMs));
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
  expect([1_000, 61_000, 61_001].map(coordinator(log).statusAt)).toEqual(["Ongoing", "Ongoing", "PrepareAbort"]);
});
