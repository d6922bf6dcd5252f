/** What a follower sends to its leader, and when, for each kind of response. */
import { describe, expect, test } from "bun:test";
import { code, type ErrorName } from "../../../../protocol/errors.ts";
import type { FetchRequest, PartitionData } from "../../../../protocol/generated/fetch.ts";
import { append, batchAt, opened, silent } from "../../../../storage/testing/log-fixture.ts";
import type { MetadataImage } from "../../metadata/image.ts";
import { rejectedPartition } from "../fetch/read.ts";
import type { LineageCheck, RemoteTier } from "../remote-tier.ts";
import { Replica } from "../replica.ts";
import type { ReplicationQuota } from "../replication-quota.ts";
import { LoneReplica, TOPIC_ID } from "../testing/lone-replica.ts";
import type { LeaderChannel } from "./fetcher-options.ts";
import { Fetchers } from "./fetchers.ts";

interface Sent extends PromiseWithResolvers<unknown> {
  readonly api: string;
  readonly request: FetchRequest;
}

const imageWith = (endpoint: object | null) =>
  ({
    brokers: new Map(endpoint === null ? [] : [[2, { endpoints: new Map([["PLAINTEXT", endpoint]]) }]]),
  }) as unknown as MetadataImage;
const image = imageWith({ host: "a", port: 1, securityProtocol: 0 });

/** Broker 1 follows partitions 0 and 1 of broker 2, in leader epoch 3. */
async function follower({ version = 17, waitMaxMs = 500, settings = {} } = {}) {
  const lone = await LoneReplica.open({ leader: 2, leaderEpoch: 3, isr: [2] }, settings);
  const { clock } = lone.made;
  const otherLog = await opened(lone.made, { path: "/data/orders-1", partition: 1 });
  const other = new Replica(otherLog, TOPIC_ID, 1, () => lone.rules, lone.shared);
  other.applyRole(lone.replica.role);
  const sent: Sent[] = [];
  const events: string[] = [];
  const quota = { excessMs: 0, bytes: 0, record: (bytes: number) => (quota.bytes += bytes) };
  const traffic = { replicationBytesIn: 0, reassignmentBytesIn: 0 };
  const channel = {
    send({ name }: { name: string }, request: FetchRequest | ((version: number) => FetchRequest)) {
      sent.push({
        ...Promise.withResolvers(),
        api: name,
        request: typeof request === "function" ? request(version) : request,
      });
      return sent.at(-1)?.promise;
    },
    reconnect: () => events.push("reconnect"),
    close: () => events.push("close"),
  };
  const limits = { minBytes: 1, responseMaxBytes: 900, partitionMaxBytes: 300, backoffMs: 1_000, timeoutMs: 30_000 };
  const fetchers = new Fetchers({
    nodeId: 1,
    brokerEpoch: () => 10,
    clock,
    logger: silent,
    traffic,
    listener: "PLAINTEXT",
    quota: quota as unknown as ReplicationQuota,
    settings: { ...limits, waitMaxMs },
    connect() {
      events.push("connect");
      return channel as unknown as LeaderChannel;
    },
  });
  const last = () => sent.at(-1) as Sent;
  const reply = (response: unknown, to = last()) => {
    to.resolve(response);
    return lone.settle();
  };
  return {
    lone,
    clock,
    log: lone.replica.log,
    other,
    fetchers,
    sent,
    events,
    quota,
    traffic,
    last,
    reply,
    follow(...replicas: Replica[]) {
      for (const replica of replicas.length > 0 ? replicas : [lone.replica]) fetchers.follow(replica, image);
      return lone.settle();
    },
    /** Responds for partition 0, or for none. */
    respond(data: (Partial<PartitionData> & { error?: ErrorName }) | null, to = last()) {
      const empty = { ...rejectedPartition(0, code(data?.error ?? "NONE")), highWatermark: 0, logStartOffset: 0 };
      const responses = data === null ? [] : [{ topicId: TOPIC_ID, partitions: [{ ...empty, ...data }] }];
      return reply({ errorCode: 0, sessionId: 7, responses }, to);
    },
    /** Responds to ListOffsets, and returns the timestamp that it asked for. */
    async listOffset(offset: number, error: ErrorName = "NONE") {
      const { topics } = last().request as unknown as { topics: [{ partitions: [{ timestamp: number }] }] };
      await reply({
        topics: [{ name: "orders", partitions: [{ partitionIndex: 0, errorCode: code(error), offset }] }],
      });
      return topics[0].partitions[0].timestamp;
    },
    named: () => last().request.topics.flatMap(({ partitions }) => partitions),
    forgotten: () => last().request.forgottenTopicsData.flatMap(({ partitions }) => partitions),
  };
}

test.each([
  [14, { replicaId: 1, replicaState: { replicaId: -1, replicaEpoch: -1 } }],
  [15, { replicaId: -1, replicaState: { replicaId: 1, replicaEpoch: 10 } }],
])("Fetch v%d names the follower in its own field", async (version, identity) => {
  const { follow, last, named } = await follower({ version });
  await follow();
  expect(last().request).toMatchObject({ ...identity, maxWaitMs: 500, maxBytes: 900, sessionId: 0, sessionEpoch: 0 });
  expect(named()).toMatchObject([
    { fetchOffset: 0, currentLeaderEpoch: 3, lastFetchedEpoch: -1, partitionMaxBytes: 300 },
  ]);
});

test("later requests name only the partitions that have changed", async () => {
  const { lone, other, follow, respond, named, last, traffic, quota } = await follower();
  await follow(lone.replica, other);
  await respond({ records: batchAt(0, { epoch: 2 }), highWatermark: 1 });
  expect(named()).toMatchObject([{ partition: 0, fetchOffset: 1, lastFetchedEpoch: 2, highWatermark: 1 }]);
  expect([last().request.sessionEpoch, traffic.replicationBytesIn, quota.bytes]).toEqual([1, batchAt(0).length, 0]);
  await respond(null);
  expect(named()).toEqual([]);
});

test("the lag is the furthest partition's distance to the high watermark", async () => {
  const { lone, other, follow, respond, fetchers } = await follower();
  await follow(lone.replica, other);
  expect([fetchers.maxLag, fetchers.minFetchRate]).toEqual([0, 0]);
  await respond({ records: batchAt(0, { epoch: 2 }), highWatermark: 8 });
  expect(fetchers.maxLag).toBe(7);
  expect(fetchers.minFetchRate).toBeGreaterThan(0);
});

test("a partition with a slow fsync is left out, and the others do not wait long for it", async () => {
  const { lone, other, clock, sent, follow, respond, forgotten, named, last } = await follower();
  await follow(lone.replica, other);
  const finishFsync = lone.holdFsyncs();
  await respond({ records: batchAt(0) });
  expect(sent).toHaveLength(1);
  await clock.run(20);
  expect([forgotten(), last().request.maxWaitMs]).toEqual([[0], 20]);
  await finishFsync();
  expect(sent).toHaveLength(2);
  await respond(null);
  expect([named(), forgotten(), last().request.maxWaitMs]).toMatchObject([[{ fetchOffset: 1 }], [], 500]);
});

test.each([
  [500, ["connect"]],
  [5_000, ["connect", "reconnect"]],
])("a new partition interrupts a fetch that waits %d ms, once: %j", async (waitMaxMs, expected) => {
  const { lone, other, fetchers, clock, sent, events, follow, respond } = await follower({ waitMaxMs });
  await follow();
  for (let n = 0; n < 2; n++) {
    await follow(other);
    void fetchers.unfollow(other);
  }
  await clock.run(300);
  expect([sent.map(({ api }) => api), events]).toEqual([["Fetch", "ApiVersions"], expected]);
  await respond(null, sent[0]);
  await follow(other);
  await lone.settle();
  expect(sent.map(({ api }) => api).slice(2)).toEqual(["Fetch", "ApiVersions"]);
});

test.each(["no response", "a session error", "a partition error"])(
  "after %s, the backoff grows and is reset",
  async (how) => {
    const { lone, clock, sent, follow, respond, reply, last } = await follower();
    await follow();
    const fail = async () => {
      const count = sent.length;
      if (how === "no response") last().reject(new Error("disconnected"));
      else if (how === "a session error")
        await reply({ errorCode: code("INVALID_FETCH_SESSION_EPOCH"), responses: [] });
      else await respond({ error: "NOT_LEADER_OR_FOLLOWER" });
      await lone.settle();
      let waitedMs = 0;
      for (; sent.length === count && waitedMs < 1_000; waitedMs += 10) await clock.run(10);
      return waitedMs;
    };
    expect([await fail(), await fail()]).toEqual([20, 40]);
    await respond({});
    expect(await fail()).toBe(20);
    expect(last().request.sessionEpoch === 0).toBe(how !== "a partition error");
  },
);

test("a fenced partition is no longer fetched, and its idle fetcher is closed", async () => {
  const { fetchers, clock, sent, events, follow, respond } = await follower();
  await follow();
  fetchers.closeIdle();
  expect(events).toEqual(["connect"]);
  await respond({ error: "FENCED_LEADER_EPOCH" });
  await clock.run(2_000, 500);
  fetchers.closeIdle();
  fetchers.closeIdle();
  expect([sent.length, events]).toEqual([1, ["connect", "close"]]);
});

test.each([
  ["NONE", true],
  ["NOT_LEADER_OR_FOLLOWER", false],
] as const)(
  "a response with %s for a removed partition is dropped; a new session follows: %p",
  async (error, isNew) => {
    const { lone, log, other, fetchers, follow, respond, last } = await follower();
    await follow(lone.replica, other);
    expect(fetchers.unfollow(lone.replica)).toBeNull();
    await respond({ error, records: batchAt(0) });
    expect([log.logEndOffset, last().request.sessionEpoch === 0]).toEqual([0, isNew]);
  },
);

test.each([
  ["behind and outside the ISR", 9, [2], true],
  ["caught up", 1, [2], false],
  ["in the ISR", 9, [1, 2], false],
])("a throttled replica that is %s waits for the quota: %j %j %p", async (_, highWatermark, isr, waits) => {
  const { lone, clock, quota, sent, follow, respond } = await follower();
  lone.configure({ isThrottled: (side) => side === "follower" });
  lone.become({ isr });
  await follow();
  quota.excessMs = 100;
  await respond({ records: batchAt(0), highWatermark });
  quota.excessMs = 0;
  await clock.run(99);
  expect([sent.length, quota.bytes]).toEqual([waits ? 1 : 2, batchAt(0).length]);
  await clock.run(1);
  expect(sent).toHaveLength(2);
});

test("a new log start offset is reported as soon as it is durable", async () => {
  const { lone, follow, respond, named, last } = await follower();
  await follow();
  await respond({ records: batchAt(0, { count: 2 }), highWatermark: 2, logStartOffset: 1 });
  expect([named()[0]?.logStartOffset, last().request.maxWaitMs]).toEqual([0, 20]);
  await lone.settle();
  await respond(null);
  expect([named()[0]?.logStartOffset, last().request.maxWaitMs]).toEqual([1, 500]);
});

test.each([
  [-1, 1],
  [2, 2],
])("a log of leader epoch %d with one uncommitted record is fetched from %d, durably", async (epoch, fetchOffset) => {
  const { log, follow, named } = await follower();
  for (let n = 0; n < 2; n++) append(log, { epoch });
  log.updateHighWatermark(1);
  await follow();
  expect([named()[0]?.fetchOffset, log.durableOffset]).toEqual([fetchOffset, fetchOffset]);
});

test("a diverging epoch truncates the log, and idle consumers learn of it", async () => {
  const { lone, log, follow, respond, named } = await follower();
  for (let n = 0; n < 2; n++) append(log);
  await follow();
  const { count } = lone.replica.changes;
  await respond({ divergingEpoch: { epoch: 0, endOffset: 0 } });
  await lone.settle();
  expect([named()[0]?.fetchOffset, lone.replica.changes.count > count]).toEqual([0, true]);
});

describe("after OFFSET_OUT_OF_RANGE, a follower with offsets 0 and 1", () => {
  async function outOfRange() {
    const world = await follower();
    for (let n = 0; n < 2; n++) append(world.log);
    await world.follow();
    await world.respond({ error: "OFFSET_OUT_OF_RANGE" });
    return world;
  }

  test.each([
    [[1], 0, 1],
    [[2, 0], 0, 2],
    [[9, 2], 0, 2],
    [[9, 3], 3, 3],
  ])("whose leader has the latest and earliest offsets %j keeps %d to %d", async (offsets, start, end) => {
    const { lone, log, clock, listOffset, named, last } = await outOfRange();
    for (const [n, offset] of offsets.entries()) expect(await listOffset(offset)).toBe(-1 - n);
    await clock.run(100, 10);
    await lone.settle();
    expect([log.logStartOffset, log.logEndOffset, last().api]).toEqual([start, end, "Fetch"]);
    expect(named().map(({ fetchOffset }) => fetchOffset)).toEqual(end === 2 ? [] : [end]);
  });

  test.each(["an error", "no partition", "a new leader"])("keeps its log after %s", async (cause) => {
    const { lone, log, fetchers, listOffset, reply } = await outOfRange();
    if (cause === "a new leader") void fetchers.unfollow(lone.replica);
    if (cause === "no partition") await reply({ topics: [] });
    else await listOffset(0, cause === "an error" ? "NOT_LEADER_OR_FOLLOWER" : "NONE");
    await lone.settle();
    expect(log.logEndOffset).toBe(2);
  });
});

test.each([
  [5, 1, { leaderEpoch: 2, endOffset: 5 }, [[4, true]]],
  [5, 1, { leaderEpoch: 2, endOffset: 4 }, [[4, false]]],
  [5, 1, { leaderEpoch: 1, endOffset: 5 }, [[4, false]]],
  [5, 5, null, []],
])("a leader whose local log starts at %d, its whole log at %d, with %j: %j", async (local, start, end, expected) => {
  const { lone, log, follow, respond, reply, listOffset } = await follower({ settings: { tiering: "copy" } });
  const lineage: unknown[] = [];
  const started: unknown[] = [];
  log.tiered.startAfter = async (history) => void started.push(history);
  lone.shared.tier = {
    async historyAt(_: Replica, offset: number, isInLeaderLog: LineageCheck) {
      lineage.push([offset, await isInLeaderLog(2, offset)]);
      return { endOffset: offset + 1 };
    },
  } as unknown as RemoteTier;
  await follow();
  await respond({ error: "OFFSET_MOVED_TO_TIERED_STORAGE" });
  expect([await listOffset(local), await listOffset(start)]).toEqual([-4, -2]);
  if (end !== null) await reply({ topics: [{ partitions: [{ errorCode: 0, ...end }] }] });
  expect([lineage, started]).toEqual([expected, end === null ? [] : [{ logStartOffset: start, endOffset: local }]]);
});

test.each([
  [{ host: "a", port: 1, securityProtocol: 0 }, ["connect"]],
  [{ host: "b", port: 1, securityProtocol: 0 }, ["connect", "close", "connect"]],
  [{ host: "a", port: 2, securityProtocol: 0 }, ["connect", "close", "connect"]],
  [{ host: "a", port: 1, securityProtocol: 1 }, ["connect", "close", "connect"]],
])("a leader that registers %j causes %j", async (endpoint, expected) => {
  const { lone, other, fetchers, events, follow, named } = await follower();
  await follow(lone.replica, other);
  void fetchers.unfollow(other);
  await fetchers.brokersChanged(imageWith(endpoint));
  await lone.settle();
  expect(events).toEqual(expected);
  if (expected.length > 1) expect(named()).toMatchObject([{ partition: 0 }]);
});

test("replicas wait for a leader without an endpoint, unless they are removed meanwhile", async () => {
  const { lone, other, fetchers, sent, follow, named } = await follower();
  await follow(lone.replica, other);
  await fetchers.brokersChanged(imageWith(null));
  void fetchers.unfollow(other);
  for (let n = 0; n < 2; n++) await fetchers.brokersChanged(image);
  await lone.settle();
  expect([sent.length, named()]).toMatchObject([2, [{ partition: 0 }]]);
});

test("a held replica is fetched again after the last release", async () => {
  const { lone, fetchers, sent, follow } = await follower();
  for (let n = 0; n < 2; n++) await fetchers.hold(lone.replica);
  for (const expected of [0, 1]) {
    fetchers.release(lone.replica);
    await follow();
    expect(sent).toHaveLength(expected);
  }
});

test("nothing is appended or sent after close", async () => {
  const { log, fetchers, clock, sent, events, follow, respond } = await follower();
  await follow();
  await fetchers.close();
  await respond({ records: batchAt(0) });
  expect([log.logEndOffset, sent.length, events, clock.pendingTimers]).toEqual([0, 1, ["connect", "close"], 0]);
});
