/** What one replica commits, rejects and announces, as a leader and as a follower. */
import { describe, expect, test } from "bun:test";
import { DiskError } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { append, batchAt, opened } from "../../../storage/testing/log-fixture.ts";
import { whenAcknowledgedVisible } from "./leader/acknowledged.ts";
import type { PartitionRole } from "./role.ts";
import { errorOf, LoneReplica, park } from "./testing/lone-replica.ts";
import { PendingOffsets } from "./waiters.ts";

const alone = { replicas: [1], isr: [1] };

describe("the high watermark of a leader", () => {
  test("waits for its own fsync and for every follower in the ISR", async () => {
    const lone = await LoneReplica.open();
    const finishFsync = lone.holdFsyncs();
    const [first, second] = [lone.produce(), lone.produce()];
    lone.fetchBy(2, 2);
    lone.fetchBy(3, 1);
    await lone.settle();
    expect([lone.replica.highWatermark, first.outcome]).toEqual([0, "waiting"]);
    expect(lone.shared.pressure.relief()).not.toBeNull();
    await finishFsync();
    expect([lone.replica.highWatermark, first.outcome, second.outcome]).toEqual([1, "NONE", "waiting"]);
    expect(lone.shared.pressure.relief()).toBeNull();
  });

  test("needs no fsync without flush.before.ack, and wakes consumers at the end of the turn", async () => {
    const lone = await LoneReplica.open(alone);
    lone.flushesBeforeAck = false;
    lone.holdFsyncs();
    const consumer = park(lone.replica.fetches);
    lone.produce(1);
    expect([lone.replica.highWatermark, consumer.progresses]).toEqual([1, 0]);
    await lone.settle();
    expect([consumer.progresses, lone.replica.visibleBytes]).toEqual([1, batchAt(0).length]);
  });

  test.each([true, false])("does not keep followers from fetching (flush.before.ack: %p)", async (flushes) => {
    const lone = await LoneReplica.open();
    lone.flushesBeforeAck = flushes;
    lone.holdFsyncs();
    const follower = park(lone.replica.followerFetches);
    for (const expected of [1, 2]) {
      lone.produce();
      lone.produce();
      await lone.settle();
      expect(follower.progresses).toBe(expected);
    }
  });

  test("advances when the ISR shrinks, but not below min.insync.replicas", async () => {
    const lone = await LoneReplica.open();
    lone.configure({ minInsyncReplicas: 2 });
    const [first, second] = [lone.produce(), lone.produce()];
    await lone.settle();
    lone.fetchBy(2, 1);
    lone.become({ isr: [1, 2] });
    expect(first.outcome).toBe("NONE");
    expect(lone.replica.commitError).toBeNull();
    lone.become({ isr: [1] });
    expect([second.outcome, lone.replica.commitError]).toEqual(["waiting", "NOT_ENOUGH_REPLICAS_AFTER_APPEND"]);
    expect([errorOf(() => lone.produce(-1)), errorOf(() => lone.produce(1))]).toEqual(["NOT_ENOUGH_REPLICAS", null]);
  });

  test("is unknown to clients until it reaches the start of the epoch", async () => {
    const lone = await LoneReplica.open({ leader: 2 });
    append(lone.replica.log);
    const check = () => errorOf(() => lone.replica.checkHighWatermarkKnown());
    lone.become({ leader: 1, leaderEpoch: 1 });
    expect(check()).toBe("OFFSET_NOT_AVAILABLE");
    await lone.commit(0);
    expect([check(), lone.replica.log.epochs.latest]).toEqual([null, { epoch: 1, startOffset: 1 }]);
  });

  test("is announced to subscribers once for each move, until they cancel or the leadership ends", async () => {
    const lone = await LoneReplica.open();
    const events: unknown[] = [];
    const listener = (name: string) => ({
      committed: (offset: number) => events.push([name, offset]),
      lost: () => events.push([name, "lost"]),
    });
    lone.replica.follow(listener("kept"));
    lone.replica.follow(listener("cancelled"))();
    await lone.commit(1);
    await lone.commit(0);
    await lone.commit(2);
    lone.become({ leader: 2, leaderEpoch: 1 });
    lone.become({ leader: 3, leaderEpoch: 2 });
    expect(events).toEqual([
      ["kept", 1],
      ["kept", 3],
      ["kept", "lost"],
    ]);
  });
});

describe("a record that was acknowledged with acks=1", () => {
  test("makes reads wait for its fsync", async () => {
    const lone = await LoneReplica.open(alone);
    const finishFsync = lone.holdFsyncs();
    const wait = () => whenAcknowledgedVisible(lone.made.clock, [undefined, lone.replica]);
    lone.produce(-1);
    expect(wait()).toBeNull();
    lone.produce(1);
    const visible = wait();
    await lone.settle();
    expect([lone.replica.highWatermarkAfterFsync, Bun.peek.status(visible)]).toEqual([2, "pending"]);
    await finishFsync();
    expect([Bun.peek.status(visible), wait()]).toEqual(["fulfilled", null]);
  });

  test("makes no read wait for followers, nor after the leader has changed", async () => {
    const lone = await LoneReplica.open({ replicas: [1, 2], isr: [1, 2] });
    lone.holdFsyncs();
    lone.produce(1);
    expect([lone.replica.hasUnsyncedAcks, lone.replica.highWatermarkAfterFsync]).toEqual([false, 0]);
    lone.fetchBy(2, 1);
    expect(lone.replica.hasUnsyncedAcks).toBe(true);
    lone.become({ leader: 2, leaderEpoch: 1 });
    lone.become({ leader: 1, leaderEpoch: 2, isr: [1] });
    expect(lone.replica.hasUnsyncedAcks).toBe(false);
  });
});

describe("a change of role", () => {
  test("to follower fails the waiting produces, wakes fetches, and ends appends", async () => {
    const lone = await LoneReplica.open();
    const { replica } = lone;
    expect(replica.append(batchAt(0), 1, "client")).toEqual({ firstOffset: 0, lastOffset: 0, logAppendTimeMs: -1 });
    const [produce, consumer, follower] = [lone.produce(), park(replica.fetches), park(replica.followerFetches)];
    lone.become({ leader: 2, leaderEpoch: 1 });
    expect([produce.outcome, consumer.isWoken, follower.isWoken]).toEqual(["NOT_LEADER_OR_FOLLOWER", true, true]);
    expect([replica.isFollower, replica.unavailable, replica.followers]).toEqual([
      true,
      "NOT_LEADER_OR_FOLLOWER",
      null,
    ]);
    expect(errorOf(() => lone.produce())).toBe("NOT_LEADER_OR_FOLLOWER");
  });

  test.each<[Partial<PartitionRole>, number, string]>([
    [{ isr: [1] }, 1, "NONE"],
    [{ isr: [], elr: [1] }, 1, "NONE"],
    [{ isr: [1] }, 2, "NOT_LEADER_OR_FOLLOWER"],
    [{ isr: [1], elr: [2] }, 1, "NOT_LEADER_OR_FOLLOWER"],
    [{ isr: [] }, 1, "NOT_LEADER_OR_FOLLOWER"],
  ])("to no leader, with %j and min ISR %d, gives a waiting produce %s", async (role, minInsyncReplicas, outcome) => {
    const lone = await LoneReplica.open();
    lone.configure({ minInsyncReplicas });
    const produce = lone.produce();
    lone.become({ leader: -1, leaderEpoch: 1, ...role });
    await lone.settle();
    expect<string>(produce.outcome).toBe(outcome);
  });

  test("with an older partition epoch is ignored", async () => {
    const lone = await LoneReplica.open({ partitionEpoch: 5 });
    lone.become({ leader: 2, partitionEpoch: 4 });
    expect([lone.replica.isLeader, lone.replica.isFollower, lone.replica.unavailable]).toEqual([true, false, null]);
  });

  test("keeps the followers' progress in the next epoch, but not after a skipped one", async () => {
    const lone = await LoneReplica.open({ leaderEpoch: 3 });
    const { replica } = lone;
    const state = () => [replica.leadsSince, replica.leadsAloneSince, replica.followers?.progressOf(2)?.endOffset];
    await lone.commit(1);
    const consumer = park(replica.fetches);
    lone.become({ leaderEpoch: 4 });
    expect([...state(), consumer.isWoken, replica.epochStartOffset]).toEqual([3, 3, 1, true, 1]);
    lone.become({ leaderEpoch: 6 });
    expect(state()).toEqual([3, 6, -1]);
    lone.become({ leader: 2, leaderEpoch: 7 });
    expect(state()).toEqual([3, 6, undefined]);
  });

  test("wakes parked followers only if one of them could join the ISR", async () => {
    const lone = await LoneReplica.open();
    const [consumer, follower] = [park(lone.replica.fetches), park(lone.replica.followerFetches)];
    lone.become({});
    expect(follower.isWoken).toBe(false);
    lone.become({ isr: [1, 2] });
    expect([follower.isWoken, consumer.isWoken]).toEqual([true, false]);
  });

  test("from replayed metadata does not remove the log's later epochs", async () => {
    const lone = await LoneReplica.open({ leader: 2 });
    append(lone.replica.log, { epoch: 5 });
    for (const leaderEpoch of [3, 5]) lone.become({ leader: 1, leaderEpoch });
    expect(lone.replica.log.epochs.entries()).toEqual([{ epoch: 5, startOffset: 0 }]);
  });
});

test.each([
  [-1, true, "NOT_LEADER_OR_FOLLOWER"],
  [-1, false, null],
  [4, false, "FENCED_LEADER_EPOCH"],
  [5, false, null],
  [6, false, "UNKNOWN_LEADER_EPOCH"],
] as const)("a follower in epoch 5 gives a request with epoch %d (leader only: %p) %p", async (epoch, only, error) => {
  const { replica } = await LoneReplica.open({ leader: 2, leaderEpoch: 5 });
  expect(errorOf(() => replica.check(epoch, only))).toBe(error);
});

test("a follower's watermarks follow the leader's, within its own durable log, and never go back", async () => {
  const lone = await LoneReplica.open({ leader: 2 });
  const { replica } = lone;
  const { log } = replica;
  const consumer = park(replica.fetches);
  append(log, { count: 3 });
  await log.sync();
  append(log);
  replica.onLeaderFetchResponse(9, 1);
  expect([log.highWatermark, log.logStartOffset, consumer.progresses]).toEqual([3, 1, 1]);
  replica.onLeaderFetchResponse(2, 9);
  expect([log.highWatermark, log.logStartOffset]).toEqual([3, 3]);
  await log.sync();
  replica.synced();
  lone.become({ leader: 1, leaderEpoch: 1 });
  replica.onLeaderFetchResponse(4, 0);
  expect(log.highWatermark).toBe(3);
});

test("a failed fsync takes the replica offline for good", async () => {
  const lone = await LoneReplica.open(alone);
  const { replica, made } = lone;
  lone.produce(1);
  await lone.settle();
  made.disk.fault = (operation) => (operation === "sync" ? "EIO" : null);
  const [produce, consumer] = [lone.produce(), park(replica.fetches)];
  await lone.settle();
  expect([produce.outcome, consumer.isWoken]).toEqual(["KAFKA_STORAGE_ERROR", true]);
  expect(errorOf(() => lone.produce(1))).toBe("KAFKA_STORAGE_ERROR");
  lone.become({ leaderEpoch: 1 });
  expect([replica.isLeader, replica.isFollower, replica.unavailable]).toEqual([false, false, "KAFKA_STORAGE_ERROR"]);
  expect([errorOf(() => replica.check(-1, false)), replica.highWatermark]).toEqual(["KAFKA_STORAGE_ERROR", 1]);
});

test.each([
  [alone, 1],
  [{ isr: [1, 2] }, 0],
])("at a clean shutdown, the leader of %j commits up to %d", async (role, highWatermark) => {
  const { replica } = await LoneReplica.open(role);
  append(replica.log);
  await replica.settle();
  expect(replica.highWatermark).toBe(highWatermark);
});

test("a replica that has moved to another log commits through that log", async () => {
  const lone = await LoneReplica.open(alone);
  const copy = await opened(lone.made, { path: "/data/copy-0" });
  for (const log of [lone.replica.log, copy]) append(log);
  lone.replica.moveTo(copy);
  await lone.settle();
  expect([copy.highWatermark, copy.durableOffset]).toEqual([1, 1]);
  const { count } = lone.replica.changes;
  copy.advanceLogStart(1, "records deleted");
  expect(lone.replica.changes.count).toBeGreaterThan(count);
});

describe("appends", () => {
  test("of a retried batch return the first offsets", async () => {
    const { replica } = await LoneReplica.open(alone);
    const send = () => replica.append(batchAt(0, { producerId: 7, producerEpoch: 0, baseSequence: 0 }), -1, "client");
    expect([send().firstOffset, send().firstOffset, replica.logEndOffset]).toEqual([0, 0, 1]);
  });

  test("are limited to the size of a segment", async () => {
    const lone = await LoneReplica.open(alone);
    lone.configure({ segmentBytes: batchAt(0).length });
    expect(errorOf(() => lone.produce())).toBeNull();
    expect(errorOf(() => lone.produce(-1, { count: 2 }))).toBe("RECORD_LIST_TOO_LARGE");
  });

  test.each<[string, string, (lone: LoneReplica) => void]>([
    ["NOT_ENOUGH_REPLICAS", "a smaller ISR", (lone) => lone.become({ isr: [1] })],
    [
      "NOT_ENOUGH_REPLICAS",
      "a smaller ISR in the controller's response",
      (lone) => lone.replica.isrChanged({ ...lone.replica.role, isr: [1] }),
    ],
    ["POLICY_VIOLATION", "a mirror's start", (lone) => lone.configure({ mirror: "east" })],
    ["MESSAGE_TOO_LARGE", "a lower size limit", (lone) => lone.configure({ maxMessageBytes: 10 })],
  ])("get %s at once after %s", async (error, _, change) => {
    const lone = await LoneReplica.open({ leaderEpoch: 4, isr: [1, 2] });
    lone.configure({ minInsyncReplicas: 2 });
    const next = () => lone.replica.append(batchAt(0), -1, "client").firstOffset;
    expect([next(), next()]).toEqual([0, 1]);
    expect(lone.replica.log.epochs.entries()).toEqual([{ epoch: 4, startOffset: 0 }]);
    change(lone);
    expect(errorOf(next)).toBe(error);
  });
});

test("a mirror topic has only the source's records and epochs", async () => {
  const lone = await LoneReplica.open({ ...alone, leader: -1 });
  const { replica } = lone;
  lone.configure({ mirror: "east" });
  lone.become({ leader: 1, leaderEpoch: 5 });
  expect(errorOf(() => lone.produce())).toBe("POLICY_VIOLATION");
  expect(replica.append(batchAt(0), -1, "coordinator").firstOffset).toBe(-1);
  expect(replica.endOfEpoch(5)).toEqual({ epoch: 5, endOffset: 0 });
  replica.mirrored(append(replica.log, { epoch: 2 }).length);
  await lone.settle();
  expect([replica.highWatermark, replica.log.epochs.entries()]).toEqual([1, [{ epoch: 2, startOffset: 0 }]]);
  expect([5, 6].map((epoch) => replica.endOfEpoch(epoch).epoch)).toEqual([2, -1]);
  lone.become({ leaderEpoch: 6 });
  const consumer = park(replica.fetches);
  await replica.log.truncateTo(0);
  replica.mirrorMoved();
  expect([consumer.isWoken, errorOf(() => replica.checkHighWatermarkKnown())]).toEqual([true, null]);
});

test.each<[string, (lone: LoneReplica) => unknown]>([
  ["an append", (lone) => lone.produce()],
  ["a mirror's append", (lone) => lone.replica.mirrored(1)],
  ["a mirror's truncation", (lone) => lone.replica.mirrorMoved()],
  ["a metadata update", (lone) => lone.become({})],
  ["a new ISR", (lone) => lone.replica.isrChanged(lone.replica.role)],
  ["a follower's new log start offset", (lone) => lone.fetchBy(2, 1, 1)],
  ["a deletion of records", (lone) => lone.replica.logStart.deleteRecords(1)],
  ["the partition's end", (lone) => lone.replica.stop("UNKNOWN_TOPIC_OR_PARTITION")],
])("idle fetch sessions learn of %s, and not of a repeated fetch", async (_, change) => {
  const lone = await LoneReplica.open();
  await lone.commit(1);
  let changes = 0;
  lone.replica.changes.add({ partitionChanged: () => void changes++ });
  lone.fetchBy(2, 1);
  expect(changes).toBe(0);
  change(lone);
  expect(changes).toBe(1);
});

describe("DeleteRecords", () => {
  test.each([
    [{}, -1, 2],
    [{}, 0, 0],
    [{}, 2, 2],
    [{}, 3, "OFFSET_OUT_OF_RANGE"],
    [{}, -2, "OFFSET_OUT_OF_RANGE"],
    [{ compacted: true }, 1, 1],
    [{ deletes: false }, 1, 1],
    [{ compacted: true, deletes: false }, 1, "POLICY_VIOLATION"],
  ])("with the rules %j up to %d gives %p", async (rules, offset, expected) => {
    const lone = await LoneReplica.open();
    await lone.commit(2);
    lone.produce();
    lone.configure(rules);
    const consumer = park(lone.replica.fetches);
    const error = errorOf(() => lone.replica.logStart.deleteRecords(offset));
    expect<unknown>(error ?? lone.replica.log.logStartOffset).toBe(expected);
    expect(consumer.isWoken).toBe(lone.replica.log.logStartOffset > 0);
  });

  test.each<[string, (lone: LoneReplica) => void, string | null]>([
    ["has deleted too", (lone) => lone.fetchBy(3, 2, 1), null],
    ["is fenced", (lone) => [lone.changeBroker(3, { fenced: true }), lone.become({ isr: [1, 2] })], null],
    ["becomes the leader", (lone) => lone.become({ leader: 3, leaderEpoch: 1 }), "NOT_LEADER_OR_FOLLOWER"],
  ])("ends when the last follower %s", async (_, change, expected) => {
    const lone = await LoneReplica.open();
    const { logStart } = lone.replica;
    await lone.commit(2);
    const outcomes: unknown[] = [];
    const pending = new PendingOffsets(lone.made.clock, 1_000, () => {});
    pending.waitFor(logStart.deletions, logStart.deleteRecords(1), (error) => outcomes.push(error));
    await logStart.persist();
    lone.fetchBy(2, 2, 1);
    expect([outcomes, logStart.lowWatermark]).toEqual([[], 0]);
    change(lone);
    expect(outcomes).toEqual([expected]);
    expect(errorOf(() => logStart.deleteRecords(1))).toBe(expected as never);
  });

  test("does not succeed without the followers while a leader waits for its last fsync", async () => {
    const lone = await LoneReplica.open();
    const { logStart, log } = lone.replica;
    await lone.commit(2);
    const [outcome, fsync] = [Promise.withResolvers(), Promise.withResolvers()];
    const pending = new PendingOffsets(lone.made.clock, 1_000, () => {});
    pending.waitFor(logStart.deletions, logStart.deleteRecords(1), outcome.resolve);
    await logStart.persist();
    log.sync = () => fsync.promise;
    lone.become({ leader: -1, leaderEpoch: 1, isr: [1] });
    await logStart.persist();
    fsync.resolve();
    expect(await outcome.promise).toBe("NOT_LEADER_OR_FOLLOWER");
  });
});

test("idle fetch sessions learn of a follower's new high watermark", async () => {
  const { replica } = await LoneReplica.open({ leader: 2 });
  append(replica.log);
  await replica.log.sync();
  const { count } = replica.changes;
  replica.onLeaderFetchResponse(1, 0);
  expect(replica.changes.count).toBeGreaterThan(count);
});

test.each([new DiskError("sync", "/data", "EIO"), new KafkaError("KAFKA_STORAGE_ERROR")])(
  "a shutdown goes on, and commits nothing, if the last fsync fails with %p",
  async (failure) => {
    const { replica } = await LoneReplica.open(alone);
    append(replica.log);
    replica.log.sync = () => Promise.reject(failure);
    await replica.settle();
    expect(replica.highWatermark).toBe(0);
  },
);

test("a leader that loses its registration within an epoch fails its waiting produces and wakes fetches", async () => {
  const lone = await LoneReplica.open();
  const [produce, consumer] = [lone.produce(), park(lone.replica.fetches)];
  lone.become({ leader: -1 });
  await lone.settle();
  expect([produce.outcome, consumer.isWoken]).toEqual(["NOT_LEADER_OR_FOLLOWER", true]);
});

test("a fenced replica that can be elected holds a deletion back, and none joins the ISR without it", async () => {
  const lone = await LoneReplica.open();
  const { logStart, followers } = lone.replica;
  await lone.commit(2);
  lone.changeBroker(3, { fenced: true });
  lone.become({ isr: [1, 2], elr: [3] });
  logStart.deleteRecords(1);
  await logStart.persist();
  lone.fetchBy(2, 2, 1);
  expect(logStart.lowWatermark).toBe(0);
  lone.changeBroker(3, { fenced: false });
  lone.fetchBy(3, 2, 0);
  expect(followers.proposedIsr).toBeNull();
  lone.fetchBy(3, 2, 1);
  expect([logStart.lowWatermark, followers.proposedIsr]).toEqual([1, [1, 2, 3]]);
});

test("a leader keeps the tombstones ahead of a follower that began empty, for ten minutes after its last fetch", async () => {
  const lone = await LoneReplica.open();
  await lone.commit(2);
  expect(lone.replica.keepsTombstonesFrom()).toBe(Infinity);
  lone.become({ isr: [1, 2] });
  lone.fetchBy(3, 1);
  expect(lone.replica.keepsTombstonesFrom()).toBe(Infinity);
  lone.fetchBy(3, 0);
  lone.fetchBy(3, 1);
  await lone.made.clock.run(590_000, 10_000);
  expect(lone.replica.keepsTombstonesFrom()).toBe(1);
  await lone.made.clock.run(20_000, 10_000);
  expect(lone.replica.keepsTombstonesFrom()).toBe(Infinity);
});

test("a log that never had a record waits for a producer's first batch, but not for ever", async () => {
  const { replica, made } = await LoneReplica.open(alone);
  const send = (producerId: number, baseSequence: number) =>
    errorOf(() => replica.append(batchAt(0, { producerId, producerEpoch: 0, baseSequence }), 1, "client"));
  const retry = "NOT_ENOUGH_REPLICAS";
  expect([send(9, 5), send(7, 1), send(7, 1), send(7, 0), send(7, 1)]).toEqual([retry, retry, retry, null, null]);
  expect([send(8, 5), send(9, 5)]).toEqual([null, retry]);
  await made.clock.run(3_000, 1_000);
  expect([send(9, 6), send(9, 5), send(9, 6)]).toEqual([retry, null, null]);
});
