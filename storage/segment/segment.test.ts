import { describe, expect, test } from "bun:test";
import { DiskError } from "../../base/ports.ts";
import { codecs } from "../../protocol/records/codecs.ts";
import { parseCheckpoint } from "../files/checkpoint.ts";
import { markedDirectoryName, offsetName, offsetOf, parseLogDirectoryName } from "../files/names.ts";
import type { Log } from "../log/log.ts";
import { append, batchAt, fixture, opened, settle } from "../testing/log-fixture.ts";
import { legacyMessageAt } from "../testing/special-batches.ts";

const roomy = { segmentBytes: 1 << 20, segmentIndexBytes: 1 << 16 };

describe("a new segment begins", () => {
  test("where a batch would exceed the size", async () => {
    const one = batchAt(0).length;
    const log = await opened(fixture({ ...roomy, segmentBytes: 3 * one }));
    for (let i = 0; i < 3; i++) append(log);
    expect(log.segmentCount).toBe(1);
    append(log);
    expect(log.segmentCount).toBe(2);
  });

  test("when the record timestamps have advanced by segment.ms, less the jitter", async () => {
    const made = fixture({ ...roomy, segmentMs: 1000, segmentJitterMs: 0 });
    const log = await opened(made);
    append(log, { timestamp: 5000 });
    made.clock.advance(10_000_000);
    append(log, { timestamp: 6000 });
    expect(log.segmentCount).toBe(1);
    append(log, { timestamp: 6001 });
    expect(log.segmentCount).toBe(2);
    const jittered = fixture({ ...roomy, segmentMs: 1000, segmentJitterMs: 900 });
    const other = await opened(jittered);
    append(other, { timestamp: 5000 });
    append(other, { timestamp: 6000 });
    expect(other.segmentCount).toBe(2);
  });

  test("by the wall clock where records have no time", async () => {
    const made = fixture({ ...roomy, segmentMs: 1000 });
    const log = await opened(made);
    append(log, { timestamp: -1 });
    made.clock.advance(1000);
    append(log, { timestamp: -1 });
    expect(log.segmentCount).toBe(1);
    made.clock.advance(1);
    append(log, { timestamp: -1 });
    expect(log.segmentCount).toBe(2);
  });

  test("when an index is full", async () => {
    const log = await opened(fixture({ ...roomy, segmentIndexBytes: 36, indexIntervalBytes: 1 }));
    // The time index has room for two entries and the one that closes the segment.
    for (let i = 0; i < 3; i++) append(log, { timestamp: 1000 + i });
    expect(log.segmentCount).toBe(1);
    append(log, { timestamp: 1003 });
    expect(log.segmentCount).toBe(2);
  });

  test("where offsets no longer fit relative to the base", async () => {
    const log = await opened(fixture(roomy));
    log.append(batchAt(0), "replication");
    log.append(batchAt(0x7fff_ffff), "replication");
    expect(log.segmentCount).toBe(1);
    log.append(batchAt(0x8000_0000), "replication");
    expect(log.segmentCount).toBe(2);
    expect(log.logEndOffset).toBe(0x8000_0001);
    expect(log.readCopy(5, 1, log.logEndOffset, true).length).toBeGreaterThan(0);
  });

  test("never for a batch that is larger than a segment", async () => {
    const log = await opened(fixture({ ...roomy, segmentBytes: 100 }));
    expect(() => append(log, { valueBytes: 200 })).toThrow("exceeds the segment size");
  });

  test("for each batch of a leader's that is larger than segments are now", async () => {
    const log = await opened(fixture({ ...roomy, segmentBytes: 100 }));
    for (let offset = 0; offset < 3; offset++) log.append(batchAt(offset, { valueBytes: 200 }), "replication");
    expect([log.segmentCount, log.logEndOffset]).toEqual([3, 3]);
    expect(log.readCopy(2, 1000, 3, true)).toEqual(batchAt(2, { valueBytes: 200 }));
  });
});

describe("records are found by time", () => {
  test.each([...codecs])("in %s batches, as a scan finds them", async (codec) => {
    const made = fixture({ segmentBytes: 700, indexIntervalBytes: 150 });
    const log = await opened(made);
    const times: number[] = [];
    for (let i = 0; i < 40; i++) {
      const timestamp = 10_000 + ((i * 37) % 100) * 10; // neither ascending nor all different
      append(log, { count: 3, timestamp, codec });
      times.push(timestamp, timestamp + 1, timestamp + 2);
    }
    for (let target = 9_990; target < 11_010; target += 7) {
      const found = log.offsetForTimestamp(target);
      const offset = times.findIndex((timestamp) => timestamp >= target);
      if (offset < 0) expect(found).toBeNull();
      else expect(found).toEqual({ timestamp: times[offset] as number, offset, leaderEpoch: 0 });
    }
    const largest = Math.max(...times);
    expect(log.offsetOfMaxTimestamp()?.offset).toBe(times.indexOf(largest));
  });

  test("without scanning earlier batches with equal timestamps", async () => {
    const made = fixture({ segmentIndexBytes: 80_000 });
    const log = await opened(made);
    for (let day = 1; day <= 3; day++)
      for (let n = 0; n < 100; n++) append(log, { timestamp: day * 86_400_000, valueBytes: 9000 });
    const reads = () => (made.disk.counts.get("readInto") ?? 0) + (made.disk.counts.get("read") ?? 0);
    for (let day = 2; day <= 3; day++) {
      const before = reads();
      expect(log.offsetForTimestamp(day * 86_400_000)?.offset).toBe((day - 1) * 100);
      expect(reads() - before).toBeLessThan(20);
    }
  });

  test("including the max timestamp after a truncation and a restart", async () => {
    const made = fixture({ segmentBytes: 3_000, indexIntervalBytes: 250 });
    const times = Array.from({ length: 60 }, (_, n) => 10_000 + 10 * n - 25 * (n % 3));
    for (let end = times.length; end > 0; end -= 1) {
      const log = await opened(made);
      for (let n = log.logEndOffset; n < times.length; n++) append(log, { timestamp: times[n] as number });
      await log.truncateTo(end);
      const latest = times.indexOf(Math.max(...times.slice(0, end)));
      expect(log.offsetOfMaxTimestamp()?.offset).toBe(latest);
      await log.close();
      const again = await opened(made);
      expect(again.offsetOfMaxTimestamp()?.offset).toBe(latest);
      await again.close();
    }
  });

  test("without scanning the batches after the max timestamp, even after a restart", async () => {
    const made = fixture({ segmentIndexBytes: 80_000, retentionMs: 86_400_000 });
    const log = await opened(made);
    const day = made.clock.nowMs();
    for (let segment = 0; segment < 3; segment++) {
      append(log, { timestamp: day + 1000 });
      for (let n = 0; n < 100; n++) append(log, { timestamp: day + n, valueBytes: 9000 });
      log.roll();
    }
    for (let n = 0; n < 100; n++) append(log, { timestamp: day, valueBytes: 9000 });
    await log.close();
    const reads = () => (made.disk.counts.get("readInto") ?? 0) + (made.disk.counts.get("read") ?? 0);
    const cost = async (use: (log: Log) => unknown, expected: unknown) => {
      const again = await opened(made);
      again.updateHighWatermark(again.logEndOffset);
      const before = reads();
      expect(use(again)).toEqual(expected);
      again.takeOffline(new DiskError("read", "/data", "EIO"));
      return reads() - before;
    };
    expect(await cost((log) => log.offsetForTimestamp(day + 1001), null)).toBeLessThan(60);
    expect(await cost((log) => log.offsetOfMaxTimestamp()?.offset, 0)).toBeLessThan(60);
    expect(await cost((log) => log.applyRetention(day + 2000), 0)).toBeLessThan(60);
    expect(await cost((log) => append(log, { timestamp: day }).length, batchAt(0).length)).toBeLessThan(60);
  });

  test("in steps if many segments must be loaded after a restart", async () => {
    const made = fixture({ segmentIndexBytes: 80_000 });
    const log = await opened(made);
    for (let n = 0; n < 300; n++) {
      append(log, { timestamp: 1000 + n });
      log.roll();
    }
    append(log, { timestamp: 1 });
    await log.close();
    const again = await opened(made);
    const reads = () => (made.disk.counts.get("readInto") ?? 0) + (made.disk.counts.get("read") ?? 0);
    await made.clock.nextTurn();
    const learning = again.prepareTimestampLookup(Number.POSITIVE_INFINITY)?.();
    let isDone = false;
    void learning?.then(() => (isDone = true));
    let [before, turns] = [reads(), 0];
    for (; !isDone; turns++) {
      await made.clock.nextTurn();
      expect(reads() - before).toBeLessThan(100);
      before = reads();
    }
    expect(turns).toBeGreaterThan(20);
    expect(again.prepareTimestampLookup(Number.POSITIVE_INFINITY)).toBeNull();
    expect(again.offsetOfMaxTimestamp()?.offset).toBe(299);
    expect(reads() - before).toBeLessThan(10);
  });

  test("in steps if a corrupt time index forces a full scan", async () => {
    const made = fixture({ segmentIndexBytes: 80_000, segmentBytes: 1 << 30 });
    const log = await opened(made);
    for (let n = 0; n < 40; n++) append(log, { timestamp: 1000 + n, valueBytes: 100_000 });
    log.roll();
    await log.close();
    const flip = (file: string) => {
      const path = `/data/orders-0/00000000000000000000.${file}`;
      const bytes = made.disk.contentOf(path);
      bytes[bytes.length - 5] = (bytes[bytes.length - 5] as number) ^ 1;
      made.disk.plant(path, bytes);
    };
    flip("timeindex");
    const again = await opened(made);
    const { readInto } = made.disk;
    let bytesRead = 0;
    made.disk.readInto = (...args) => {
      const count = readInto.apply(made.disk, args);
      bytesRead += count;
      return count;
    };
    made.clock.turnEnd = (run) => made.clock.after(0, run); // a turn ends only when the loop below says so
    const perTurn: number[] = [];
    const learning = again.prepareTimestampLookup(1039)?.();
    for (let turn = 0; turn < 50; turn++) {
      await Promise.resolve().then(() => Promise.resolve());
      perTurn.push(bytesRead);
      bytesRead = 0;
      made.clock.advance(0);
    }
    await learning;
    expect(perTurn.reduce((sum, count) => sum + count)).toBeGreaterThan(4_000_000);
    expect(Math.max(...perTurn)).toBeLessThan(1_000_000);
    expect(again.offsetForTimestamp(1039)?.offset).toBe(39);
    expect(bytesRead).toBeLessThan(1_000_000);
    flip("log");
    const corrupt = await opened(made);
    await expect(Promise.all([corrupt.prepareTimestampLookup(1039)?.(), settle(made.clock)])).rejects.toThrow(
      "is corrupt at",
    );
  });

  test("not below the log start, and nothing is found in an empty log", async () => {
    const log = await opened(fixture(roomy));
    expect([log.offsetForTimestamp(0), log.offsetOfMaxTimestamp()]).toEqual([null, null]);
    for (let i = 0; i < 10; i++) append(log, { timestamp: 1000 + i });
    log.updateHighWatermark(10);
    log.advanceLogStart(5, "records deleted");
    expect(log.offsetForTimestamp(0)?.offset).toBe(5);
  });
});

const oldMessage = (offset: number, magic: 0 | 1, timestamp: number, value: string): Uint8Array =>
  legacyMessageAt(offset, { magic, key: null, value, timestamp });

test.each([1.8e18, 2 ** 63])(
  "a timestamp that no number holds exactly (%d) is found after a restart",
  async (timestamp) => {
    const made = fixture({ indexIntervalBytes: 0 });
    const log = await opened(made);
    for (const each of [5, 6, timestamp]) append(log, { timestamp: each });
    await log.close();
    const again = await opened(made);
    expect(again.offsetOfMaxTimestamp()).toEqual({ timestamp, offset: 2, leaderEpoch: 0 });
    expect(again.offsetForTimestamp(timestamp)?.offset).toBe(2);
  },
);

test("messages of magic 0 and 1 are recovered, read and found by time beside batches", async () => {
  const made = fixture({ indexIntervalBytes: 50 });
  const old = Array.from({ length: 12 }, (_, n) => oldMessage(n, n < 6 ? 0 : 1, 1000 + n, `old ${n}`));
  const torn = oldMessage(12, 1, 2000, "torn").slice(0, 30);
  made.disk.makeDirectory("/data/orders-0");
  const content = new Uint8Array([...old.flatMap((message) => [...message]), ...torn]);
  made.disk.plant("/data/orders-0/00000000000000000000.log", content);
  const log = await opened(made, { cleanShutdown: false });
  expect(log.logEndOffset).toBe(12);
  append(log, { timestamp: 5000, epoch: 3 });
  for (const [offset, message] of old.entries()) expect(log.readCopy(offset, 1, 13, true)).toEqual(message);
  expect(log.offsetForTimestamp(1008)).toEqual({ timestamp: 1008, offset: 8, leaderEpoch: null });
  expect(log.offsetForTimestamp(1100)?.offset).toBe(12);
  expect(log.epochs.entries()).toEqual([{ epoch: 3, startOffset: 12 }]);
});

test("the log syncs by itself after flush.messages records or flush.ms", async () => {
  const made = fixture({ ...roomy, flushMessages: 3 });
  const log = await opened(made);
  append(log, { count: 2 });
  expect(log.durableOffset).toBe(0);
  append(log);
  for (let i = 0; i < 20; i++) await Promise.resolve();
  expect(log.durableOffset).toBe(3);
  const timed = fixture({ ...roomy, flushMs: 500 });
  const other = await opened(timed);
  append(other);
  await timed.clock.run(499);
  expect(other.durableOffset).toBe(0);
  await timed.clock.run(1);
  expect(other.durableOffset).toBe(1);
});

describe("names", () => {
  test("of files carry 20 digits", () => {
    expect(offsetName(368_769)).toBe("00000000000000368769");
    expect(["00000000000000000012.log", "leader-epoch-checkpoint", "x.log"].map(offsetOf)).toEqual([12, null, null]);
  });

  test.each([
    ["orders-0", { topic: "orders", partition: 0, kind: "current" }],
    ["a-b.c-17", { topic: "a-b.c", partition: 17, kind: "current" }],
    ["orders-3.0a1b2c3d-delete", { topic: "orders", partition: 3, kind: "delete" }],
    ["a.b-3.0a1b2c3d-stray", { topic: "a.b", partition: 3, kind: "stray" }],
    ["orders-3.0a1b2c3d-future", { topic: "orders", partition: 3, kind: "future" }],
    ["orders-delete-0", { topic: "orders-delete", partition: 0, kind: "current" }],
    ["orders", null],
    ["-0", null],
    ["orders-x", null],
    ["lost+found", null],
  ] as const)("of directories: %s", (name, parsed) => {
    expect(parseLogDirectoryName(name)).toEqual(parsed);
  });

  test("of deleted directories stay within 255 bytes", () => {
    const name = markedDirectoryName("t".repeat(249), 12, "0123456789abcdef0123456789abcdef", "-delete");
    expect(name.length).toBe(255);
    expect(parseLogDirectoryName(name)).toMatchObject({ partition: 12, kind: "delete" });
  });
});

test.each([
  ["", []],
  ["0\n0\n", []],
  ["0\n1\norders 0 7\n", [["orders", "0", "7"]]],
  ["0\n2\norders 0 7\n", "expected 2 entries but found 1"],
  ["0\n1\norders 0\n", "line 3 is malformed"],
  ["0\n1\norders 0 7", "the last line is incomplete"],
  ["0\n", "the last line is incomplete"],
  ["1\n0\n", "unsupported version 1"],
] as const)("a checkpoint %j", (text, parsed) => {
  expect(parseCheckpoint(text, 3)).toEqual(parsed as never);
});
