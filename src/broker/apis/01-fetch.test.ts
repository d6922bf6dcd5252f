/** Fetch through the wire's codecs over real logs in memory: limits, long polls, sessions, epochs, errors. */
import { expect, test } from "bun:test";
import { schedulerOf } from "../../../base/scheduler.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { isFileRange } from "../../../protocol/bytes/file-range.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { errorName } from "../../../protocol/errors.ts";
import type { FetchPartition, FetchRequest, FetchResponse, PartitionData } from "../../../protocol/generated/fetch.ts";
import * as batch from "../../../protocol/records/batch.ts";
import { buildBatch, buildControlBatch } from "../../../protocol/records/builder.ts";
import { forEachBatch } from "../../../protocol/records/cursor.ts";
import { consumerFetch, consumerPartition as partition } from "../../../protocol/testing/consumer-fetch.ts";
import { fetch } from "./01-fetch.ts";
import { OutputBudget, SMALL_RESPONSE_BYTES } from "./handler/output-budget.ts";
import { DataPlane } from "./testing/data-plane.ts";

const NOW = 1_700_000_000_000;

const request = (
  partitions: FetchPartition[],
  changes: Partial<FetchRequest> = {},
  topicId = ZERO_UUID,
): FetchRequest => consumerFetch({ topic: "orders", topicId }, partitions, changes);

/** Appends one batch of `count` records of `size` bytes each, and makes it visible. */
async function append(plane: DataPlane, index: number, count = 1, size = 10): Promise<number> {
  const value = new Uint8Array(size).fill(0x61);
  const records = buildBatch(Array.from({ length: count }, () => ({ timestamp: NOW, key: null, value })));
  const replica = plane.replicas.get("orders", index);
  replica?.append(records, 1, "client");
  replica?.wantCommit();
  await plane.settle();
  return records.length;
}

async function planeWith(partitions = 2): Promise<{ plane: DataPlane; id: string }> {
  const plane = await DataPlane.open();
  const id = await plane.createTopic("orders", partitions);
  return { plane, id };
}

const partitionsOf = (response: FetchResponse): PartitionData[] =>
  response.responses.flatMap(({ partitions }) => partitions);

function offsetsIn(data: PartitionData | undefined): number[] {
  const offsets: number[] = [];
  const bytes = data?.records ?? new Uint8Array(0);
  forEachBatch(bytes, (at) => offsets.push(batch.baseOffset(bytes, at)));
  return offsets;
}

for (let version = 4; version <= 18; version++) {
  test(`v${version} returns what was appended`, async () => {
    const { plane, id } = await planeWith();
    await append(plane, 0, 3);
    await append(plane, 0, 2);
    const response = await plane.call(fetch, request([partition(0, 0)], {}, version >= 13 ? id : ZERO_UUID), version);
    const [data] = partitionsOf(response);
    expect(offsetsIn(data)).toEqual([0, 3]);
    expect([data?.errorCode, data?.highWatermark, data?.lastStableOffset]).toEqual([0, 5, 5]);
    expect(data?.abortedTransactions).toBe(null);
    const [topic] = response.responses;
    expect(version >= 13 ? topic?.topicId : topic?.topic).toBe(version >= 13 ? id : "orders");
  });
}

test("records are seen only once they are durable", async () => {
  const { plane } = await planeWith();
  let release = (): void => {};
  const held = new Promise<void>((resolve) => (release = resolve));
  plane.disk.gate = () => held;
  await append(plane, 0);
  const waiting = plane.call(fetch, request([partition(0, 0)]), 12);
  plane.clock.advance(1_000); // as long as a fetch waits for the fsync of acknowledged records
  const before = await waiting;
  expect(partitionsOf(before)[0]).toMatchObject({ errorCode: 0, highWatermark: 0 });
  expect(offsetsIn(partitionsOf(before)[0])).toEqual([]);
  release();
  await plane.settle();
  expect(offsetsIn(partitionsOf(await plane.call(fetch, request([partition(0, 0)]), 12))[0])).toEqual([0]);
});

test("the first batch is returned whole regardless of the limits, which then apply", async () => {
  const { plane } = await planeWith();
  const size = await append(plane, 0, 1, 5000);
  await append(plane, 0, 1, 5000);
  await append(plane, 1, 1, 5000);
  const small = { partitionMaxBytes: 10 };
  const both = await plane.call(fetch, request([partition(0, 0, small), partition(1, 0, small)]), 12);
  expect(partitionsOf(both).map((data) => data.records?.length)).toEqual([size, 0]);
  const total = await plane.call(fetch, request([partition(0, 0), partition(1, 0)], { maxBytes: size + 100 }), 12);
  expect(partitionsOf(total).map((data) => data.records?.length)).toEqual([size + 100, 0]);
});

test("large reads are sent as views, and released after the response", async () => {
  const { plane } = await planeWith();
  const size = await append(plane, 0, 1, 100_000);
  const response = (await fetch.handle(plane.services, request([partition(0, 0)]), {
    ...plane.context(fetch, 12),
    delivery: "view",
  })) as FetchResponse;
  const records = partitionsOf(response)[0]?.records as Uint8Array;
  expect(records.length).toBe(size);
  expect(batch.isValid(records, 0)).toBe(true);
  plane.sent();
  expect(batch.isValid(records, 0)).toBe(false); // the memory disk poisons what was released
});

test("small reads and their encoded response are in leased memory, until the response is sent", async () => {
  const { plane } = await planeWith();
  for (const index of [0, 1]) await append(plane, index, 1, 3_000);
  const lent = new Set();
  const pool = {
    take: (length) => [...lent.add(new Uint8Array(length).fill(0xee))].at(-1),
    giveBack: (bytes) => lent.delete(bytes),
  };
  const offered = [];
  const context = { ...plane.context(fetch, 12), delivery: "view", pool, encodeInto: (memory) => offered.push(memory) };
  const both = request([partition(0, 0), partition(1, 0)]);
  const response = await fetch.handle(plane.services, both, context);
  const [leased, plain] = [Writer.into(offered[0]), new Writer()].map((to) => {
    fetch.message.writeResponse(to, response, 12);
    return to.finishBytes();
  });
  expect(leased).toEqual(plain);
  const records = partitionsOf(response).map((each) => each.records);
  expect(records.map((bytes) => batch.isValid(bytes, 0))).toEqual([true, true]);
  for (const { buffer } of [leased, ...records]) expect([...lent].some((block) => block.buffer === buffer)).toBe(true);
  plane.sent();
  expect(lent.size).toBe(0);
  void fetch.handle(plane.services, { ...both, minBytes: 1 << 20, maxWaitMs: 500 }, context);
  expect(lent.size).toBe(0); // a fetch that waits holds none
});

test("a fetch reports the whole buffers that it has leased, which are several times its records", async () => {
  const { plane } = await planeWith();
  for (const index of [0, 1]) await append(plane, index, 1, 5_000);
  let lentBytes = 0;
  const take = (length) => {
    const buffer = new ArrayBuffer(2 ** Math.ceil(Math.log2(length)));
    lentBytes += buffer.byteLength;
    return new Uint8Array(buffer, 0, length);
  };
  const reported = [];
  const holdsLeased = (bytes) => reported.push(bytes);
  const context = { ...plane.context(fetch, 12), delivery: "view", pool: { take, giveBack() {} }, holdsLeased };
  await fetch.handle(plane.services, request([partition(0, 0), partition(1, 0)]), context);
  expect(lentBytes).toBeGreaterThan(20_000);
  expect(reported).toEqual([lentBytes]);
});

/** Fetches one large batch on a connection that takes this delivery. */
async function fetchWith(delivery, { size = 100_000, canSend = true, replicaId = -1 } = {}) {
  const { plane } = await planeWith();
  await plane.configure("orders", { "max.message.bytes": `${2 * size}` });
  await plane.changePartition("orders", 0, { replicas: [plane.replicas.get("orders", 0).role.leader, 7] });
  await append(plane, 0, 1, size);
  const sent = [];
  if (canSend) plane.disk.sendFile = (_, ...range) => sent.push(range);
  const context = { ...plane.context(fetch, 12), delivery };
  const response = await fetch.handle(plane.services, request([partition(0, 0)], { replicaId }), context);
  const [{ records }] = partitionsOf(response);
  return { records, sent };
}

test.each(["read", "sendFile"])("a connection with the delivery %s gets a range of the file", async (delivery) => {
  const { records, sent } = await fetchWith(delivery);
  const bytes = new Uint8Array(records.length);
  records.readInto(0, bytes);
  expect(batch.isValid(bytes, 0)).toBe(true);
  records.sendTo?.(7, 100, 200);
  expect(sent).toEqual(delivery === "read" ? [] : [[100, 200, 7]]);
});

test.each([
  ["the disk has no sendfile", { canSend: false }],
  ["it is a follower's, whose records may be truncated", { replicaId: 7 }],
])("a socket gets a view if %s", async (_, options) => {
  const { records } = await fetchWith("sendFile", options);
  expect([isFileRange(records), batch.isValid(records, 0)]).toEqual([false, true]);
});

test.each([10_000, 40_000])("a response of many %d-byte batches keeps only half of the open files", async (size) => {
  const plane = await DataPlane.open([], undefined, 16);
  await plane.createTopic("orders", 40);
  const partitions = Array.from({ length: 40 }, (_, n) => partition(n, 0));
  for (const each of partitions) await append(plane, each.partition, 1, size);
  for (const _ of ["first", "after its release"]) {
    const context = { ...plane.context(fetch, 12), delivery: "read" };
    const response = await fetch.handle(plane.services, request(partitions, { maxBytes: 50 << 20 }), context);
    const copies = partitionsOf(response).filter(({ records }) => !isFileRange(records));
    expect([40 - copies.length, copies.filter(({ records }) => batch.isValid(records, 0)).length]).toEqual([8, 32]);
    plane.sent();
  }
});

test.each([100, 100_000])("%d cold bytes are loaded before they are sent", async (size) => {
  const { plane } = await planeWith();
  const length = await append(plane, 0, 1, size);
  let loaded = false;
  plane.disk.cached = () => loaded;
  const { load } = plane.disk;
  plane.disk.load = async (file) => {
    await load.call(plane.disk, file);
    loaded = true;
  };
  const [data] = partitionsOf(await plane.call(fetch, request([partition(0, 0)]), 12));
  expect([loaded, data?.records?.length]).toEqual([true, length]);
  expect(batch.isValid(data?.records as Uint8Array, 0)).toBe(true);
});

test.each([
  [5, "NOT_LEADER_OR_FOLLOWER"],
  [6, "KAFKA_STORAGE_ERROR"],
] as const)("a disk error while loading them is reported in v%d as %s", async (version, error) => {
  const { plane } = await planeWith();
  await append(plane, 0);
  await append(plane, 1);
  plane.disk.cached = () => false;
  plane.disk.fault = (operation, path) =>
    (operation === "load" || operation === "read" || operation === "view") && path.includes("orders-0/") ? "EIO" : null;
  const response = await plane.call(fetch, request([partition(1, 0), partition(0, 0)]), version);
  const errors = partitionsOf(response).map(({ errorCode }) => errorName(errorCode));
  expect(errors[1]).toBe(error);
});

test("a long poll completes with the append that reaches its minimum", async () => {
  const { plane } = await planeWith();
  const reply = plane.call(fetch, request([partition(0, 0), partition(1, 0)], { maxWaitMs: 500, minBytes: 150 }), 12);
  let hasResponded = false;
  void reply.then(() => (hasResponded = true));
  await append(plane, 0);
  expect(hasResponded).toBe(false);
  await append(plane, 1);
  expect(hasResponded).toBe(true);
  expect(partitionsOf(await reply).map(offsetsIn)).toEqual([[0], [0]]);
  expect(plane.clock.pendingTimers).toBe(0);
});

test("a long poll without records times out", async () => {
  const { plane } = await planeWith();
  const reply = plane.call(fetch, request([partition(0, 0)], { maxWaitMs: 500 }), 12);
  await plane.settle();
  plane.clock.advance(499);
  let hasResponded = false;
  void reply.then(() => (hasResponded = true));
  await plane.settle();
  expect(hasResponded).toBe(false);
  plane.clock.advance(1);
  expect(partitionsOf(await reply)[0]).toMatchObject({ errorCode: 0, highWatermark: 0 });
});

test("a long poll ends with leadership, with the topic, and with its connection", async () => {
  const { plane } = await planeWith();
  const poll = (): Promise<FetchResponse> =>
    plane.call(fetch, request([partition(0, 0)], { maxWaitMs: 60_000, minBytes: 1_000_000 }), 12);
  const moved = poll();
  await plane.settle();
  await plane.changePartition("orders", 0, { leader: 2, leaderEpoch: 1, replicas: [1, 2], isr: [1, 2] });
  expect(partitionsOf(await moved)[0]?.errorCode).toBe(0); // v11+: also a follower may serve
  const deleted = poll();
  await plane.settle();
  await plane.deleteTopic("orders");
  expect(errorName(partitionsOf(await deleted)[0]?.errorCode ?? 0)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  await plane.createTopic("orders");
  const gone = poll();
  await plane.settle();
  for (const close of plane.closing.splice(0)) close();
  await gone;
  expect(plane.replicas.get("orders", 0)?.fetches.isEmpty).toBe(true);
});

test("the end of a transaction completes a read_committed poll with all that it makes visible", async () => {
  const { plane } = await planeWith();
  const replica = plane.replicas.get("orders", 0);
  const producer = { producerId: 7, producerEpoch: 0 };
  const value = new Uint8Array(5_000);
  const options = { ...producer, baseSequence: 0, isTransactional: true };
  replica?.append(buildBatch([{ timestamp: NOW, key: null, value }], options), 1, "client");
  replica?.wantCommit();
  await plane.settle();
  const poll = request([partition(0, 0)], { maxWaitMs: 60_000, minBytes: 1_000, isolationLevel: 1 });
  let completed: FetchResponse | null = null;
  void plane.call(fetch, poll, 12).then((response) => {
    completed = response;
  });
  await plane.settle();
  expect(completed).toBeNull();
  replica?.append(buildControlBatch("COMMIT", new Uint8Array(6), NOW, producer), 1, "coordinator");
  replica?.wantCommit();
  await plane.settle();
  expect(completed).not.toBeNull();
  expect(offsetsIn(partitionsOf(completed as unknown as FetchResponse)[0])).toEqual([0, 1]);
});

test("bytes beyond the first read count, so a response is not delayed at the end of a segment", async () => {
  const { plane } = await planeWith();
  await append(plane, 0);
  plane.replicas.get("orders", 0)?.log.roll();
  await append(plane, 0, 1, 2000);
  const poll = request([partition(0, 0)], { maxWaitMs: 60_000, minBytes: 1000 });
  expect(offsetsIn(partitionsOf(await plane.call(fetch, poll, 12))[0])).toEqual([0]);
});

test("read_committed gets a list of aborted transactions, empty without any; read_uncommitted gets null", async () => {
  const { plane } = await planeWith();
  await append(plane, 0);
  const read = async (isolationLevel: number): Promise<PartitionData | undefined> =>
    partitionsOf(await plane.call(fetch, request([partition(0, 0)], { isolationLevel }), 12))[0];
  expect((await read(1))?.abortedTransactions).toEqual([]);
  expect((await read(0))?.abortedTransactions).toBe(null);
});

test("aborted transactions are listed by first offset, also where one lies within another", async () => {
  const { plane } = await planeWith();
  const replica = plane.replicas.get("orders", 0);
  for (const producerId of [7, 8]) {
    const options = { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true };
    replica.append(buildBatch([{ timestamp: NOW, key: null, value: null }], options), 1, "client");
  }
  for (const producerId of [8, 7]) {
    const marker = buildControlBatch("ABORT", new Uint8Array(6), NOW, { producerId, producerEpoch: 0 });
    replica.append(marker, -1, "coordinator");
  }
  replica.wantCommit();
  await plane.settle();
  const [data] = partitionsOf(await plane.call(fetch, request([partition(0, 0)], { isolationLevel: 1 }), 12));
  expect(data.abortedTransactions).toEqual([
    { producerId: 7, firstOffset: 0 },
    { producerId: 8, firstOffset: 1 },
  ]);
});

test.each([
  ["beyond the end", { fetchOffset: 9 }, "OFFSET_OUT_OF_RANGE"],
  ["negative", { fetchOffset: -1 }, "OFFSET_OUT_OF_RANGE"],
  ["an old leader epoch", { currentLeaderEpoch: 3 }, "FENCED_LEADER_EPOCH"],
  ["a future leader epoch", { currentLeaderEpoch: 5 }, "UNKNOWN_LEADER_EPOCH"],
  ["the leader epoch", { currentLeaderEpoch: 4 }, "NONE"],
  ["the end", { fetchOffset: 1 }, "NONE"],
] as const)("fetch offset or epoch: %s", async (_, changes, expected) => {
  const { plane } = await planeWith();
  await plane.changePartition("orders", 0, { leaderEpoch: 4 });
  await append(plane, 0);
  const response = await plane.call(fetch, request([partition(0, 0, changes)], { maxWaitMs: 0 }), 12);
  const [data] = partitionsOf(response);
  expect(errorName(data?.errorCode ?? 0)).toBe(expected);
  if (expected !== "NONE") expect(data).toMatchObject({ highWatermark: -1, lastStableOffset: -1, logStartOffset: -1 });
});

test.each([1, 2])("after a pause, an offset beyond the end resets no consumer (leader %i)", async (leader) => {
  const { plane } = await planeWith();
  await append(plane, 0);
  await plane.changePartition("orders", 0, { leader, leaderEpoch: 1, replicas: [1, 2], isr: [1, 2] });
  const errorAt = async (offset, mayLackMetadata) => {
    plane.services.health = { ...plane.services.health, mayLackMetadata };
    const response = await plane.call(fetch, request([partition(0, offset)], { maxWaitMs: 0 }), 11);
    return errorName(partitionsOf(response)[0].errorCode);
  };
  expect([await errorAt(1, true), await errorAt(2, true)]).toEqual(["NONE", "NOT_LEADER_OR_FOLLOWER"]);
  expect(await errorAt(2, false)).toBe("OFFSET_OUT_OF_RANGE");
});

test("a fetch with a diverging epoch gets the point of divergence, and no records", async () => {
  const { plane } = await planeWith();
  await append(plane, 0, 2);
  await plane.changePartition("orders", 0, { leaderEpoch: 5 });
  await append(plane, 0, 2);
  const diverging = async (fetchOffset: number, lastFetchedEpoch: number): Promise<PartitionData | undefined> =>
    partitionsOf(await plane.call(fetch, request([partition(0, fetchOffset, { lastFetchedEpoch })]), 12))[0];
  expect((await diverging(2, 0))?.divergingEpoch).toEqual({ epoch: -1, endOffset: -1 });
  expect((await diverging(3, 0))?.divergingEpoch).toEqual({ epoch: 0, endOffset: 2 });
  expect((await diverging(3, 3))?.divergingEpoch).toEqual({ epoch: 0, endOffset: 2 });
  expect((await diverging(3, 3))?.records?.length).toBe(0);
});

test("a follower with a stale high watermark keeps the records that the leader has only in the remote tier", async () => {
  const { plane, id } = await planeWith();
  const { log, role } = plane.replicas.get("orders", 0);
  await append(plane, 0, 2);
  await plane.changePartition("orders", 0, { leaderEpoch: 5, replicas: [role.leader, 7] });
  log.roll();
  await append(plane, 0, 2);
  log.tiered.applyLocalRetention({ retentionBytes: 1, retentionMs: -1 }, 2, NOW);
  expect([log.logStartOffset, log.localLogStartOffset]).toEqual([0, 2]);
  const target = partition(0, 2, { lastFetchedEpoch: 0, highWatermark: 0 });
  const follower = { replicaState: { replicaId: 7, replicaEpoch: 1 }, maxWaitMs: 0 };
  const [data] = partitionsOf(await plane.call(fetch, request([target], follower, id), 18));
  expect(data).toMatchObject({ errorCode: 0, divergingEpoch: { epoch: -1, endOffset: -1 } });
  expect(offsetsIn(data)).toEqual([2]);
});

test("below the log start is out of range after records were deleted", async () => {
  const { plane } = await planeWith();
  await append(plane, 0, 5);
  plane.replicas.get("orders", 0)?.logStart.deleteRecords(3);
  const at = async (offset: number): Promise<PartitionData | undefined> =>
    partitionsOf(await plane.call(fetch, request([partition(0, offset)]), 12))[0];
  expect(errorName((await at(2))?.errorCode ?? 0)).toBe("OFFSET_OUT_OF_RANGE");
  expect(await at(3)).toMatchObject({ errorCode: 0, logStartOffset: 3 });
});

test("unknown topics, ids, partitions and followers", async () => {
  const { plane, id } = await planeWith();
  const errors = async (fetchRequest: FetchRequest, version: number): Promise<string[]> =>
    partitionsOf(await plane.call(fetch, fetchRequest, version)).map(({ errorCode }) => errorName(errorCode));
  expect(await errors(request([partition(7, 0)]), 12)).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
  expect(await errors(request([partition(0, 0)], {}, plane.newId()), 13)).toEqual(["UNKNOWN_TOPIC_ID"]);
  expect(await errors(request([partition(7, 0)], {}, id), 13)).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
  expect(await errors(request([partition(0, 0)], { replicaId: 5 }), 12)).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
  const withEpoch = request([partition(0, 0, { currentLeaderEpoch: 0 })], { replicaId: 5 });
  expect(await errors(withEpoch, 12)).toEqual(["UNKNOWN_LEADER_EPOCH"]);
});

test("before v11 only the leader serves a fetch, and from v16 the error names the leader", async () => {
  const { plane, id } = await planeWith();
  await plane.changePartition("orders", 0, { leader: 2, leaderEpoch: 9, replicas: [1, 2], isr: [1, 2] });
  const old = partitionsOf(await plane.call(fetch, request([partition(0, 0)]), 10))[0];
  expect(errorName(old?.errorCode ?? 0)).toBe("NOT_LEADER_OR_FOLLOWER");
  const fenced = request([partition(0, 0, { currentLeaderEpoch: 1 })], {}, id);
  const data = partitionsOf(await plane.call(fetch, fenced, 16))[0];
  expect(errorName(data?.errorCode ?? 0)).toBe("FENCED_LEADER_EPOCH");
  expect(data?.currentLeader).toEqual({ leaderId: 2, leaderEpoch: 9 });
});

test("a session returns only changes, and can be updated and closed", async () => {
  const { plane, id } = await planeWith();
  await append(plane, 0);
  const opened = await plane.call(fetch, request([partition(0, 0), partition(1, 0)], { sessionEpoch: 0 }, id), 13);
  expect(opened.sessionId).toBeGreaterThan(0);
  expect(partitionsOf(opened).length).toBe(2);
  const { sessionId } = opened;
  const next = (epoch: number, changes: Partial<FetchRequest> = {}, parts: FetchPartition[] = []) =>
    plane.call(fetch, request(parts, { sessionId, sessionEpoch: epoch, ...changes }, id), 13);
  expect(partitionsOf(await next(1, {}, [partition(0, 1)]))).toEqual([]);
  await append(plane, 1);
  expect(partitionsOf(await next(2)).map((data) => data.partitionIndex)).toEqual([1]);
  const forgotten = { forgottenTopicsData: [{ topic: "", topicId: id, partitions: [1] }] };
  expect(partitionsOf(await next(3, forgotten))).toEqual([]);
  expect(errorName((await next(3)).errorCode)).toBe("INVALID_FETCH_SESSION_EPOCH");
  const byName = await plane.call(fetch, request([], { sessionId, sessionEpoch: 4 }), 12);
  expect(errorName(byName.errorCode)).toBe("FETCH_SESSION_TOPIC_ID_ERROR");
  expect((await next(-1)).sessionId).toBe(0);
  expect(errorName((await next(4)).errorCode)).toBe("FETCH_SESSION_ID_NOT_FOUND");
});

test("a long poll with a thousand unknown partitions does not wait", async () => {
  const { plane } = await planeWith();
  const unknown = Array.from({ length: 1001 }, (_, i) => partition(10 + i, 0));
  const wanted = request([partition(0, 0), ...unknown], { maxWaitMs: 0x7fff_ffff });
  let partitionCount = 0;
  void plane.call(fetch, wanted, 12).then((response) => {
    partitionCount = partitionsOf(response).length;
  });
  await plane.settle();
  expect(partitionCount).toBe(1002);
});

test("no session keeps more than a thousand unknown partitions", async () => {
  const { plane, id } = await planeWith();
  const unknown = (count: number) => Array.from({ length: count }, (_, i) => partition(10 + i, 0));
  const fetchInSession = async (sessionId: number, sessionEpoch: number, partitions: FetchPartition[]) => {
    const response = await plane.call(fetch, request(partitions, { sessionId, sessionEpoch }, id), 13);
    return {
      id: response.sessionId,
      partitionCount: partitionsOf(response).length,
      error: errorName(response.errorCode),
    };
  };
  expect(await fetchInSession(0, 0, [partition(0, 0), ...unknown(1001)])).toEqual({
    id: 0,
    partitionCount: 1002,
    error: "NONE",
  });

  const session = (await fetchInSession(0, 0, [partition(0, 0), ...unknown(1000)])).id;
  expect(session).toBeGreaterThan(0);
  expect(await fetchInSession(session, 1, [])).toEqual({ id: session, partitionCount: 1000, error: "NONE" });
  // One more closes the session, so the client sends a full request next.
  expect(await fetchInSession(session, 2, [partition(5, 0)])).toEqual({ id: 0, partitionCount: 1001, error: "NONE" });
  expect((await fetchInSession(session, 3, [])).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
});

test("without response memory, a backlog comes in small responses, and only a large batch waits", async () => {
  const { plane } = await planeWith();
  for (let n = 0; n < 20; n++) await append(plane, 0, 1, 5_000);
  const largeBytes = await append(plane, 1, 1, 100_000);
  const output = new OutputBudget(schedulerOf(plane.clock), () => 1 << 20);
  output.changed(1.2 * 2 ** 20);
  const sizeOf = async (index) => {
    const asked = request([partition(index, 0)], { minBytes: 50_000, maxWaitMs: 500 });
    const response = await fetch.handle(plane.services, asked, { ...plane.context(fetch, 12), output });
    return partitionsOf(response)[0].records.length;
  };
  const large = sizeOf(1);
  expect([await sizeOf(0), output.waitingCount]).toEqual([SMALL_RESPONSE_BYTES, 1]);
  output.changed(-output.heldBytes);
  await plane.settle();
  expect(await large).toBe(largeBytes);
});
