/** A fetch session skips idle partitions: what that saves, and that the client misses nothing. */
import { expect, spyOn, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { errorName } from "../../../../protocol/errors.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { consumerFetch, consumerPartition } from "../../../../protocol/testing/consumer-fetch.ts";
import { fetch } from "../01-fetch.ts";
import { DataPlane } from "../testing/data-plane.ts";

const partitionsOf = (response) => response.responses.flatMap(({ partitions }) => partitions);

function append(plane, partition) {
  const replica = plane.replicas.get("orders", partition);
  replica.append(buildBatch([{ timestamp: plane.clock.nowMs(), key: null, value: null }]), 1, "client");
}

/** A consumer whose session has all partitions, at offset 0. */
async function subscribed(count: number) {
  const plane = await DataPlane.open();
  await plane.createTopic("orders", count);
  const session = { sessionId: 0, sessionEpoch: 0 };
  const next = async (partitions = [], more = {}) => {
    const request = consumerFetch({ topic: "orders" }, partitions, { ...session, ...more });
    session.sessionEpoch++;
    const response = await plane.call(fetch, request, 12);
    session.sessionId = response.sessionId;
    return partitionsOf(response);
  };
  const first = await next(Array.from({ length: count }, (_, n) => consumerPartition(n, 0)));
  return { plane, next, first };
}

test("a consumer's fetches read only the partition that has records", async () => {
  const { plane, next } = await subscribed(50);
  const reads = spyOn(plane.replicas, "online");
  for (let offset = 0; offset < 3; offset++) {
    const parked = next(offset === 0 ? [] : [consumerPartition(7, offset)], { maxWaitMs: 9_000 });
    await plane.settle();
    append(plane, 7);
    expect(await parked).toMatchObject([{ partitionIndex: 7, highWatermark: offset + 1 }]);
  }
  expect(new Set(reads.mock.calls.map(([, partition]) => partition))).toEqual(new Set([7]));
});

test.each([
  ["a deleted topic", (plane) => plane.deleteTopic("orders"), /UNKNOWN_TOPIC_OR_PARTITION/],
  ["a removed replica", (plane) => plane.changePartition("orders", 0, { replicas: [9], leader: 9 }), /NOT_LEADER/],
])("%s ends a fetch that waits on idle partitions", async (_, change, error) => {
  const { plane, next } = await subscribed(1);
  const parked = next([], { maxWaitMs: 9_000 });
  await change(plane);
  expect(errorName((await parked)[0].errorCode)).toMatch(error);
});

test("a fetch whose session is closed while it waits still gets its records", async () => {
  const { plane, next } = await subscribed(2);
  const parked = next([], { maxWaitMs: 9_000 });
  await next([], { sessionEpoch: -1 });
  append(plane, 1);
  expect(await parked).toMatchObject([{ partitionIndex: 1, highWatermark: 1 }]);
});

test("idle partitions are authorized again when the ACLs change", async () => {
  const { plane, next } = await subscribed(2);
  plane.services.authorizer = { allows: () => false };
  plane.image = { ...plane.image, acls: plane.image.acls.with("id", {}) };
  const errors = (await next()).map(({ errorCode }) => errorName(errorCode));
  expect(errors).toEqual(["TOPIC_AUTHORIZATION_FAILED", "TOPIC_AUTHORIZATION_FAILED"]);
});

test.each([1, 2, 3])("a session returns everything that a sessionless fetch would (seed %d)", async (seed) => {
  const count = 6;
  const random = new Prng(seed);
  const { plane, next, first: known } = await subscribed(count);
  const positions = known.map((_, n) => consumerPartition(n, 0));
  const summary = ({ errorCode, highWatermark, logStartOffset, records }) => {
    return [errorCode, highWatermark, logStartOffset, records?.length ?? 0];
  };
  for (let step = 0; step < 200; step++) {
    const n = random.below(count);
    const { log, leaderEpoch } = plane.replicas.get("orders", n);
    const named = [];
    const action = random.below(6);
    if (action === 0) append(plane, n);
    else if (action === 1) log.advanceLogStart(log.highWatermark, "retention time");
    else if (action === 2) await plane.changePartition("orders", n, { leaderEpoch: leaderEpoch + 1 });
    else {
      positions[n] = consumerPartition(n, log.highWatermark, { currentLeaderEpoch: leaderEpoch });
      named.push(positions[n]);
    }
    for (const [i, each] of known.entries()) known[i] = { ...each, records: null };
    for (const each of await next(named)) known[each.partitionIndex] = each;
    const whole = await plane.call(fetch, consumerFetch({ topic: "orders" }, positions), 12);
    expect(known.map(summary)).toEqual(partitionsOf(whole).map(summary));
  }
});

test("a long read pauses, and a partition that changes meanwhile does not become idle", async () => {
  const { plane, next } = await subscribed(4);
  const backlog = plane.replicas.get("orders", 1);
  backlog.append(
    buildBatch([{ timestamp: plane.clock.nowMs(), key: null, value: new Uint8Array(300_000) }]),
    1,
    "client",
  );
  backlog.wantCommit();
  await plane.settle();
  let ticksMs = plane.clock.ticksMs();
  const slow = spyOn(plane.clock, "ticksMs").mockImplementation(() => (ticksMs += 5));
  const reads = spyOn(plane.replicas, "online");
  const response = next([0, 1, 2, 3].map((n) => consumerPartition(n, 0)));
  expect(reads.mock.calls.map(([, partition]) => partition)).toEqual([0, 1, 2]);
  plane.replicas.get("orders", 0).stop("KAFKA_STORAGE_ERROR");
  expect(await response).toMatchObject([{ partitionIndex: 1 }]);
  slow.mockRestore();
  expect(await next([consumerPartition(1, 1)])).toMatchObject([{ partitionIndex: 0, highWatermark: -1 }]);
});

/** The steps of a turn, divided by those of a woken fetch. */
const WAKES_A_TURN = 64;

test("fetches that one record wakes are completed one slice per turn", async () => {
  const plane = await DataPlane.open();
  await plane.createTopic("orders", 1);
  const request = consumerFetch({ topic: "orders" }, [consumerPartition(0, 0)], { maxWaitMs: 9_000 });
  const parked = Array.from({ length: 3 * WAKES_A_TURN + 1 }, () => plane.call(fetch, request, 12));
  await plane.clock.nextTurn();
  const reads = spyOn(plane.replicas, "online");
  append(plane, 0);
  const readsOfTurns = [];
  while (reads.mock.calls.length < parked.length) {
    const before = reads.mock.calls.length;
    await plane.clock.nextTurn();
    readsOfTurns.push(reads.mock.calls.length - before);
  }
  expect(readsOfTurns.filter((count) => count > 0)).toEqual([WAKES_A_TURN, WAKES_A_TURN, WAKES_A_TURN, 1]);
  for (const response of await Promise.all(parked)) expect(partitionsOf(response)[0].highWatermark).toBe(1);
});
