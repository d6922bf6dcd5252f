/** What a fetch gets from one partition, and when the partition may be skipped as idle. */
import { describe, expect, test } from "bun:test";
import { schedulerOf } from "../../../../base/scheduler.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { isFileRange } from "../../../../protocol/bytes/file-range.ts";
import { code, errorName, KafkaError } from "../../../../protocol/errors.ts";
import { buildControlBatch } from "../../../../protocol/records/builder.ts";
import { append, batchAt } from "../../../../storage/testing/log-fixture.ts";
import { OutputBudget } from "../../apis/handler/output-budget.ts";
import { readableBytes } from "../readable-bytes.ts";
import type { RemoteRecords, RemoteTier, RemoteWait } from "../remote-tier.ts";
import type { ReplicationQuota } from "../replication-quota.ts";
import { LoneReplica, TOPIC_ID } from "../testing/lone-replica.ts";
import type { FetchedPartition } from "./pass.ts";
import { type FetchLimits, hasNews, idleState, readTargets } from "./read.ts";
import type { FetchTarget } from "./sessions.ts";

const BATCH_BYTES = batchAt(0).length;

const targetOf = (changes: Partial<FetchTarget>): FetchTarget => ({
  topic: "orders",
  topicId: TOPIC_ID,
  partition: 0,
  fetchOffset: 0,
  maxBytes: 1 << 20,
  logStartOffset: 0,
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
  highWatermark: Number.POSITIVE_INFINITY,
  ...changes,
});

const limitsOf = (changes: Partial<FetchLimits>): FetchLimits => ({
  replicaId: -1,
  brokerEpoch: -1,
  brokerEpochRequired: true,
  isolation: "highWatermark",
  minBytes: 1,
  maxBytes: 1 << 20,
  leaderOnly: false,
  quota: { isExceeded: false } as ReplicationQuota,
  selector: null,
  delivery: "view",
  ...changes,
});

const follower = (replicaId: number) => ({ replicaId, brokerEpoch: 10 * replicaId, isolation: "logEnd" }) as const;

function read({ made, replica }: LoneReplica, targets: Partial<FetchTarget>[], limits = {}, isFirst = true) {
  const pass = readTargets(made.clock, targets.map(targetOf), limitsOf(limits), () => replica, false, isFirst);
  const data = pass.partitions[0] as FetchedPartition;
  const batches = pass.partitions.map(({ records }) => (records?.length ?? 0) / BATCH_BYTES);
  return { pass, data, batches, error: errorName(data.errorCode) };
}

/** Offsets 0 and 1 are committed, and 2 is not. */
async function leader(role = {}): Promise<LoneReplica> {
  const lone = await LoneReplica.open(role);
  await lone.commit(2);
  lone.produce();
  await lone.settle();
  return lone;
}

test.each<[Partial<FetchTarget>, Partial<FetchLimits>, string]>([
  [{ topicId: ZERO_UUID }, {}, "NONE"],
  [{ topicId: "another" }, {}, "INCONSISTENT_TOPIC_ID"],
  [{ currentLeaderEpoch: 1 }, {}, "UNKNOWN_LEADER_EPOCH"],
  [{ fetchOffset: 4 }, {}, "OFFSET_OUT_OF_RANGE"],
  [{ lastFetchedEpoch: 9 }, {}, "OFFSET_OUT_OF_RANGE"],
  [{}, follower(0), "NOT_LEADER_OR_FOLLOWER"],
  [{}, follower(1), "NOT_LEADER_OR_FOLLOWER"],
  [{ currentLeaderEpoch: 0 }, follower(4), "UNKNOWN_LEADER_EPOCH"],
  [{}, { ...follower(2), brokerEpoch: -1 }, "NOT_LEADER_OR_FOLLOWER"],
  [{}, { ...follower(2), brokerEpoch: -1, brokerEpochRequired: false }, "NONE"],
])("a fetch of %j with %j gets %s, and an error is sent at once", async (target, limits, expected) => {
  const { error, pass } = read(await leader(), [target], limits);
  expect<unknown>([error, pass.urgent]).toEqual([expected, expected !== "NONE"]);
});

test("a consumer reads up to the high watermark, and a follower to the log end", async () => {
  const lone = await leader();
  expect(read(lone, [{}])).toMatchObject({ batches: [2], data: { highWatermark: 2, abortedTransactions: null } });
  expect(read(lone, [{}], follower(2), false).batches).toEqual([3]);
});

test("only the first partition with records may exceed the limits, and no consumer gets half a batch", async () => {
  const lone = await leader();
  expect(read(lone, [{ fetchOffset: 2 }, {}, {}], { maxBytes: 1 }).batches).toEqual([0, 1, 0]);
  expect(read(lone, [{ maxBytes: 1 }, { maxBytes: BATCH_BYTES - 1 }]).batches).toEqual([1, 0]);
  const { batches, pass } = read(lone, [{}, {}, {}], { maxBytes: 3 * BATCH_BYTES });
  expect([batches, pass.bytes, pass.rest]).toEqual([[2, 1, 0], 3 * BATCH_BYTES, null]);
});

test("the first pass of a follower's fetch counts as progress, and returns the high watermark that it causes", async () => {
  const lone = await leader({ isr: [1, 2] });
  expect(read(lone, [{ fetchOffset: 3 }], follower(2), false).data.highWatermark).toBe(2);
  expect(read(lone, [{ fetchOffset: 3 }], follower(2)).data.highWatermark).toBe(3);
});

test("read_committed ends before an open transaction, and lists aborted ones by their first offset", async () => {
  const lone = await LoneReplica.open({ leader: 2 });
  const { log } = lone.replica;
  const producer = (producerId: number) => ({ producerId, producerEpoch: 0, isTransactional: true });
  const begin = (id: number) =>
    log.append(batchAt(log.logEndOffset, { ...producer(id), baseSequence: 0 }), "replication");
  const abort = (id: number) => {
    const options = { ...producer(id), baseOffset: log.logEndOffset, partitionLeaderEpoch: 0 };
    log.append(buildControlBatch("ABORT", new Uint8Array(6), 0, options), "replication");
  };
  for (const step of [() => begin(7), () => begin(8), () => abort(8), () => abort(7), () => begin(9)]) step();
  log.updateHighWatermark(5);
  const abortedTransactions = [
    { producerId: 7, firstOffset: 0 },
    { producerId: 8, firstOffset: 1 },
  ];
  expect(read(lone, [{}], { isolation: "committed" }).data).toMatchObject({ lastStableOffset: 4, abortedTransactions });
  expect(read(lone, [{ fetchOffset: 4 }], { isolation: "committed" }).batches).toEqual([0]);
});

describe("divergence", () => {
  /** Epoch 1 has offsets 0 and 1. Epoch 3 begins at 5, after a compaction gap. */
  async function elected(): Promise<LoneReplica> {
    const lone = await LoneReplica.open({ leader: 2 });
    append(lone.replica.log, { epoch: 1, count: 2 });
    lone.replica.log.append(batchAt(5, { epoch: 3 }), "replication");
    lone.become({ leader: 1, leaderEpoch: 4 });
    await lone.commit(0);
    return lone;
  }

  test.each([
    [{ lastFetchedEpoch: 1, fetchOffset: 5 }, -1, -1],
    [{ lastFetchedEpoch: 1, fetchOffset: 6 }, 1, 5],
    [{ lastFetchedEpoch: 2, fetchOffset: 3 }, 1, 5],
    [{ lastFetchedEpoch: 1, fetchOffset: 4, highWatermark: 4 }, -1, -1],
    [{ lastFetchedEpoch: 1, fetchOffset: 4, highWatermark: 3 }, 1, 3],
    [{ lastFetchedEpoch: 1, fetchOffset: 4, highWatermark: 0 }, 1, 2],
    [{ lastFetchedEpoch: 3, fetchOffset: 7, highWatermark: 0 }, 3, 6],
  ])("of a follower at %j is at epoch %d, offset %d", async (target, epoch, endOffset) => {
    const lone = await elected();
    const { data, pass } = read(lone, [target], follower(2));
    const isDiverged = epoch !== -1;
    expect([data.divergingEpoch, pass.urgent, pass.bytes === 0]).toEqual([
      { epoch, endOffset },
      isDiverged,
      isDiverged,
    ]);
    expect(lone.replica.followers?.progressOf(2)?.endOffset).toBe(isDiverged ? 6 : target.fetchOffset);
  });

  test("of a consumer ignores the gap, and below the log start it is out of range", async () => {
    const lone = await elected();
    const target = { lastFetchedEpoch: 1, fetchOffset: 4, highWatermark: 0 };
    expect(read(lone, [target]).data.divergingEpoch.epoch).toBe(-1);
    lone.replica.logStart.deleteRecords(1);
    const errors = [0, 1].map((fetchOffset) => read(lone, [{ lastFetchedEpoch: 2, fetchOffset }]).error);
    expect(errors).toEqual(["OFFSET_OUT_OF_RANGE", "NONE"]);
  });
});

test.each<[string, (lone: LoneReplica) => void, number]>([
  ["the follower that is furthest", (lone) => lone.fetchBy(3, 3), 3],
  ["the first of two equal followers", () => {}, 2],
  ["the leader in the same rack", (lone) => lone.changeBroker(1, { rack: "near" }), -1],
  ["no fenced broker", (lone) => lone.changeBroker(2, { rack: "near", fenced: true }), 3],
  ["no broker in another rack", (lone) => lone.changeBroker(2, {}), 3],
  ["no unknown broker", (lone) => lone.brokers.delete(2), 3],
  ["no broker without the listener", (lone) => lone.changeBroker(2, { rack: "near", endpoints: new Map() }), 3],
  ["no follower that has deleted the offset", (lone) => lone.fetchBy(2, 3, 3), 3],
  ["a follower that starts at the offset", (lone) => lone.fetchBy(2, 3, 2), 2],
  ["no follower that lacks the offset", (lone) => [lone.fetchBy(2, 1), lone.fetchBy(3, 1)], -1],
  ["no follower outside the ISR", (lone) => lone.become({ isr: [1, 3] }), 3],
  ["the follower that it has reached", (lone) => lone.become({ leader: 2, leaderEpoch: 1 }), -1],
])("a consumer with a rack reads from %s", async (_, change, expected) => {
  const lone = await leader();
  for (const id of [2, 3]) lone.changeBroker(id, { rack: "near" });
  change(lone);
  const selector = { rack: "near", listener: "PLAINTEXT", broker: (id: number) => lone.brokers.get(id) };
  const { data, pass } = read(lone, [{ fetchOffset: 2 }], { selector });
  expect([data.preferredReadReplica, pass.urgent]).toEqual([expected, expected !== -1]);
  if (expected !== -1) expect(read(lone, [{ fetchOffset: 2, lastFetchedEpoch: 9 }], { selector }).error).toBe("NONE");
});

test.each([
  [follower(3), true, true, 0],
  [follower(3), false, true, 3],
  [follower(3), true, false, 3],
  [follower(2), true, true, 3],
  [{}, true, true, 2],
])(
  "%j with an exceeded quota (%p) on a throttled partition (%p) gets %d batches",
  async (who, isExceeded, is, count) => {
    const lone = await leader({ isr: [1, 2] });
    lone.configure({ isThrottled: (side) => is && side === "leader" });
    expect(read(lone, [{}], { ...who, quota: { isExceeded } }).batches).toEqual([count]);
  },
);

test("a consumer waits for the fsync of acknowledged records only when it has read all others", async () => {
  const lone = await LoneReplica.open({ replicas: [1], isr: [1] });
  await lone.commit(2);
  const waits = (target: Partial<FetchTarget>, isFirst = true) => {
    const { unsynced, hasBacklog } = read(lone, [target], {}, isFirst).pass;
    return [unsynced?.length ?? 0, hasBacklog];
  };
  expect(waits({})).toEqual([0, false]);
  lone.holdFsyncs();
  lone.produce(1);
  expect([waits({}), waits({ fetchOffset: 2 }), waits({ maxBytes: 1 }), waits({}, false)]).toEqual([
    [1, false],
    [1, false],
    [0, true],
    [0, false],
  ]);
});

test.each(["view", "read", "allocated"])(
  "large records are delivered as %s, and held until the release",
  async (how) => {
    const lone = await LoneReplica.open({ replicas: [1], isr: [1] });
    await lone.commit(1, { valueBytes: 100_000 });
    const stored = lone.replica.log.readCopy(0, 1 << 20, 1, true);
    const limits =
      how === "allocated" ? { delivery: "copy", allocate: (size: number) => new Uint8Array(size) } : { delivery: how };
    const { pass, data } = read(lone, [{}], limits);
    const records = data.records as Uint8Array;
    expect([records.length, pass.prepared(), isFileRange(records)]).toEqual([stored.length, null, how === "read"]);
    if (how !== "read") expect(Buffer.compare(records, stored)).toBe(0);
    const truncated = lone.replica.log.truncateTo(0);
    await lone.settle();
    if (how !== "allocated") expect(Bun.peek.status(truncated)).toBe("pending");
    pass.release();
    await lone.settle();
    expect(Bun.peek.status(truncated)).toBe("fulfilled");
  },
);

test("cold pages are loaded first, and the pass that follows has the records", async () => {
  const { made, replica } = await leader();
  replica.log.roll();
  made.disk.cached = () => false;
  await made.clock.run(60_000);
  append(replica.log, { valueBytes: 1 << 20 });
  replica.log.roll();
  const pass = readTargets(
    made.clock,
    [targetOf({ fetchOffset: 3 })],
    limitsOf(follower(2)),
    () => replica,
    true,
    false,
  );
  expect(pass.prepared()).toBeInstanceOf(Promise);
  expect(pass.bytes).toBeGreaterThan(1 << 20);
});

describe("below the local log start offset", () => {
  async function tiered(response: RemoteRecords | RemoteWait | null): Promise<LoneReplica> {
    const lone = await LoneReplica.open({ leader: 2 }, { tiering: "copy" });
    await lone.replica.log.truncateFullyAndStartAt(5, 0);
    if (response !== null) lone.shared.tier = { read: () => response } as unknown as RemoteTier;
    lone.become({ leader: 1, leaderEpoch: 1 });
    return lone;
  }

  test("a follower is sent on, and without a tier the offset is out of range", async () => {
    const { error, pass } = read(await tiered({ records: batchAt(0), aborted: [] }), [{}], follower(2));
    expect([error, pass.urgent]).toEqual(["OFFSET_MOVED_TO_TIERED_STORAGE", true]);
    expect(read(await tiered(null), [{}]).error).toBe("OFFSET_OUT_OF_RANGE");
  });

  test.each([true, false])("a consumer gets the tier's records at once (read_committed: %p)", async (isCommitted) => {
    let releases = 0;
    const aborted = [{ producerId: 7, firstOffset: 0, lastOffset: 1, lastStableOffset: 2 }];
    const records = batchAt(0);
    const lone = await tiered({ records, aborted, release: () => void releases++ });
    const { data, pass } = read(lone, [{}], isCommitted ? { isolation: "committed", delivery: "copy" } : {});
    expect([data.records, pass.urgent, data.records !== records]).toEqual([batchAt(0), true, isCommitted]);
    expect(data.abortedTransactions).toEqual(isCommitted ? [{ producerId: 7, firstOffset: 0 }] : null);
    pass.release();
    pass.release();
    expect(releases).toBe(1);
    expect(read(lone, [{ fetchOffset: 5 }]).batches).toEqual([0]);
  });

  test.each([
    [8, 256 << 20],
    [30, 64 << 20],
  ])("%d consumers of 50 partitions all get records, within %d bytes", async (consumers, limit) => {
    const lone = await tiered({ records: batchAt(0), aborted: [] });
    const block = new Uint8Array(1 << 20);
    lone.replica.tier.read = (_, { maxBytes }) => ({ records: block.subarray(0, maxBytes), aborted: [] });
    const output = new OutputBudget(schedulerOf(lone.made.clock), () => limit);
    let heldBytes = 0;
    for (let n = 0; n < consumers; n++) {
      const { pass } = read(lone, Array(50).fill({}), { output, maxBytes: 50 << 20 });
      await lone.settle();
      expect(pass.bytes).toBeGreaterThan(100_000);
      heldBytes += pass.bytes;
    }
    expect(heldBytes).toBeLessThan(limit);
  });

  test.each(["NONE", "KAFKA_STORAGE_ERROR"] as const)(
    "a consumer waits for a load whose result is %s",
    async (name) => {
      const lone = await tiered({ ready: Promise.resolve(), error: name === "NONE" ? null : new KafkaError(name) });
      const { error, pass, data } = read(lone, [{}]);
      expect([error, pass.urgent, pass.remoteWaits?.size, data.abortedTransactions]).toEqual([name, false, 1, null]);
    },
  );
});

test.each<[string, Partial<FetchTarget>, Partial<FetchLimits>, Partial<FetchedPartition>, boolean]>([
  ["a consumer at the end", {}, {}, {}, true],
  ["a follower at the end", {}, follower(2), {}, true],
  ["a follower that knows the high watermark", { highWatermark: 2 }, follower(2), {}, true],
  ["a follower that does not know it", { highWatermark: 1 }, follower(2), {}, false],
  ["a follower with a new log start offset", { logStartOffset: 1 }, follower(2), {}, false],
  ["a follower outside the ISR", {}, follower(3), {}, false],
  ["a consumer before the end", { fetchOffset: 1 }, {}, {}, false],
  ["an error", {}, {}, { errorCode: code("FENCED_LEADER_EPOCH") }, false],
  ["a redirection", {}, {}, { preferredReadReplica: 2 }, false],
  ["a divergence", {}, {}, { divergingEpoch: { epoch: 0, endOffset: 0 } }, false],
  ["a read from before a change", {}, {}, { changeCount: 0 }, false],
])("%s (%j, %j, %j) is idle: %p", async (_, position, limits, changes, isIdle) => {
  const lone = await LoneReplica.open({ isr: [1, 2] });
  await lone.commit(2);
  lone.fetchBy(3, 2);
  const target = targetOf({ fetchOffset: 2, ...position });
  const state = () => {
    const data = { ...read(lone, [target], limits, false).data, ...changes };
    return idleState(lone.replica, { target, data }, limitsOf(limits));
  };
  expect(state() !== null).toBe(isIdle);
  if (isIdle) expect(state()?.follower?.nodeId).toBe(limits.replicaId as number);
  lone.produce();
  expect(state()).toBeNull();
});

test("a partition under the disk budget is idle for a consumer, whose position stays noted", async () => {
  const lone = await LoneReplica.open({ isr: [1, 2] });
  await lone.commit(2);
  const consumers = lone.replica.watchConsumers();
  const origin = { connectionId: "1", clientId: "a", clientHost: "::1", clientPort: 1, onClose: () => () => {} };
  const target = targetOf({ fetchOffset: 2 });
  const { data } = read(lone, [target], { origin });
  expect(idleState(lone.replica, { target, data }, limitsOf({ origin }))?.consumer?.offset).toBe(2);
  expect(consumers.current()).toHaveLength(1);
});

test("a high watermark is news to a follower only as far as its log reaches", () => {
  const news = (highWatermark: number, fetchOffset: number) =>
    hasNews(highWatermark, targetOf({ fetchOffset, highWatermark: 5 }));
  expect([news(6, 6), news(6, 5), news(5, 6)]).toEqual([true, false, false]);
});

test("a log that cannot be read completes the parked fetches instead of throwing", async () => {
  const { replica } = await leader();
  expect(readableBytes(replica, 1, 3)).toBe(2 * BATCH_BYTES);
  replica.log.bytesBetween = () => {
    throw new KafkaError("CORRUPT_MESSAGE");
  };
  expect(readableBytes(replica, 1, 3)).toBe(0x7fff_ffff);
});

test("broker 0 is a follower like any other, and no consumer", async () => {
  const lone = await LoneReplica.open({ replicas: [1, 0], isr: [1] });
  await lone.commit(2);
  lone.configure({ isThrottled: () => true });
  expect(read(lone, [{}], { ...follower(0), quota: { isExceeded: true } }).batches).toEqual([0]);
  const { data } = read(lone, [{ fetchOffset: 2 }], follower(0));
  expect(lone.replica.followers?.progressOf(0)?.endOffset).toBe(2);
  const current = { ...data, changeCount: lone.replica.changes.count };
  expect(
    idleState(lone.replica, { target: targetOf({ fetchOffset: 2 }), data: current }, limitsOf(follower(0))),
  ).toBeNull();
});
