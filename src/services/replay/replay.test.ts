import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { expiringCount, newTally, replay } from "./replay.ts";

const options = { keepsPartitions: false, keepsTimestamps: false, includesUncommitted: false };

test("whatever ends a replay, its tally says what the topic has, and the order holds", async () => {
  const endings = new Set();
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Prng(seed);
    const records = Array.from({ length: random.below(4_000) }, (_, n) => ({
      key: null,
      value: `${n}`,
      headers: [],
      isCommitted: random.below(10) > 0,
    }));
    const [stored, cancel, tally] = [[], new AbortController(), newTally()];
    const produce = async (chunk) => {
      const fault = ["lost", "rejected", "cancelled", "partly"][random.below(12)];
      const count = ["lost", "rejected", "partly"].includes(fault) ? random.below(chunk.length) : chunk.length;
      stored.push(...chunk.slice(0, count).map(({ value }) => value));
      endings.add(fault);
      if (fault === "cancelled") cancel.abort();
      if (fault === "lost") throw new Error("No response.");
      if (fault === "partly") return chunk.map((_, at) => (at < count >> 1 ? null : new Error("Timed out.")));
      return chunk.map((_, at) => (at < count ? null : "Too large."));
    };
    const target = {
      name: "t",
      partitions: 1,
      signal: cancel.signal,
      setStatus() {},
      produce,
      cleanupPolicy: async () => "delete",
    };
    const failure = await replay(target, records, options, tally).catch((cause) => cause);
    const wanted = records.filter(({ isCommitted }) => isCommitted).map(({ value }) => value);
    expect(stored).toEqual(failure === undefined ? wanted : wanted.slice(0, stored.length));
    expect(stored.length).toBeWithin(tally.stored, tally.stored + tally.unknown + 1);
    if (failure !== undefined) expect(failure.message).toContain(`${tally.stored.toLocaleString("en-US")} of `);
  }
  expect(endings.size).toBe(5);
});

test.each([
  [{ "retention.ms": "86400000" }, 2],
  [{ "retention.ms": "-1" }, 0],
  [{ "retention.ms": "1", "cleanup.policy": "compact" }, 0],
  [{ "retention.ms": "1", "message.timestamp.type": "LogAppendTime" }, 0],
])("with %j, %d records would expire", (configs, count) => {
  const hoursAgo = (hours) => ({ timestamp: 1e12 - hours * 3_600_000 });
  const records = [hoursAgo(48), hoursAgo(23.5), hoursAgo(22), {}];
  expect(expiringCount(records, { "cleanup.policy": "delete", ...configs }, 1e12)).toBe(count);
});

test("the later parts of a replay put a key where the topic had it before the first", async () => {
  const bytes = (text) => new TextEncoder().encode(text);
  const topic = [{ key: bytes("old"), partition: 2 }];
  let searches = 0;
  const search = async (_query, _signal, onRecord) => {
    searches++;
    // As if the older records were beyond the limit of the search.
    for (const { key, partition } of topic.slice(-2).reverse()) onRecord({ key: key.toBase64(), partition });
    return topic.length <= 2;
  };
  const produce = async (chunk) => chunk.map((record) => void topic.push(record) ?? null);
  const target = { name: "t", partitions: 3, signal: new AbortController().signal, setStatus() {}, search, produce };
  const [inParts, tally] = [{ ...options, keyMemory: { newest: null } }, newTally()];
  const part = (...keys) => keys.map((key) => ({ key: bytes(key), value: null, headers: [], isCommitted: true }));
  await replay(target, part("a", "b"), inParts, tally, false);
  await replay(target, part("old", "a"), inParts, tally, true);
  expect(topic.map(({ partition }) => partition)).toEqual([2, undefined, undefined, 2, undefined]);
  expect([searches, tally.unsearchedKeys]).toEqual([1, 0]);
});
