/** Produce through the wire's codecs onto real logs in memory: every version, every error, waiting and retrying. */
import { expect, spyOn, test } from "bun:test";
import { SLICE_STEPS } from "../../../base/slices.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { code, errorName } from "../../../protocol/errors.ts";
import type { PartitionProduceResponse, ProduceRequest, ProduceResponse } from "../../../protocol/generated/produce.ts";
import { type BatchOptions, buildBatch, buildControlBatch } from "../../../protocol/records/builder.ts";
import { readRecords } from "../../../protocol/records/cursor.ts";
import { produce } from "./00-produce.ts";
import { ProduceRun } from "./produce/run.ts";
import { DataPlane } from "./testing/data-plane.ts";

const NOW = 1_700_000_000_000;
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

function batchOf(values: readonly string[], options: BatchOptions = {}): Uint8Array {
  return buildBatch(
    values.map((value) => ({ timestamp: NOW, key: bytesOf("k"), value: bytesOf(value) })),
    options,
  );
}

function request(
  records: Uint8Array | null,
  changes: Partial<ProduceRequest> = {},
  topicId = ZERO_UUID,
): ProduceRequest {
  return {
    transactionalId: null,
    acks: 1,
    timeoutMs: 1000,
    topicData: [{ name: "orders", topicId, partitionData: [{ index: 0, records }] }],
    ...changes,
  };
}

const only = (response: ProduceResponse): PartitionProduceResponse =>
  response.responses[0]?.partitionResponses[0] as PartitionProduceResponse;

async function planeWith(configs: Record<string, string> = {}): Promise<{ plane: DataPlane; id: string }> {
  const plane = await DataPlane.open();
  const id = await plane.createTopic("orders", 2, configs);
  return { plane, id };
}

async function error(plane: DataPlane, records: Uint8Array | null, changes: Partial<ProduceRequest> = {}, version = 9) {
  const result = only(await plane.call(produce, request(records, changes), version));
  return errorName(result.errorCode);
}

for (let version = 3; version <= 13; version++) {
  test(`v${version} appends and returns offsets`, async () => {
    const { plane, id } = await planeWith();
    const topicId = version === 13 ? id : ZERO_UUID;
    const first = only(await plane.call(produce, request(batchOf(["a", "b"]), {}, topicId), version));
    const second = only(await plane.call(produce, request(batchOf(["c"]), {}, topicId), version));
    expect([first.errorCode, first.baseOffset, first.logAppendTimeMs]).toEqual([0, 0, -1]);
    expect([second.errorCode, second.baseOffset]).toEqual([0, 2]);
    expect(first.logStartOffset).toBe(version >= 5 ? 0 : -1);
    const log = plane.replicas.get("orders", 0)?.log;
    const stored = log?.readCopy(0, 1000, 3, true) as Uint8Array;
    expect(readRecords(stored).map(({ offset }) => offset)).toEqual([0, 1]);
  });
}

/** Blocks fsyncs until the test releases them. */
function holdSyncs(plane: DataPlane): { readonly count: number; pass(): Promise<void> } {
  const held: (() => void)[] = [];
  let count = 0;
  plane.disk.gate = () => {
    count++;
    return new Promise((resolve) => held.push(resolve));
  };
  return {
    get count() {
      return count;
    },
    async pass() {
      while (held.length > 0) {
        for (const release of held.splice(0)) release();
        await plane.settle();
      }
    },
  };
}

test("acks=all responds only once the records are durable", async () => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  let hasResponded = false;
  const reply = plane.call(produce, request(batchOf(["a"]), { acks: -1 }), 12).then((response) => {
    hasResponded = true;
    return only(response);
  });
  await plane.settle();
  expect(hasResponded).toBe(false);
  expect(plane.replicas.get("orders", 0)?.highWatermark).toBe(0);
  await syncs.pass();
  expect((await reply).errorCode).toBe(0);
  expect(plane.replicas.get("orders", 0)?.highWatermark).toBe(1);
});

test("acks=all requests of one turn share an fsync, and later ones join the next", async () => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  const send = (value: string): Promise<ProduceResponse> =>
    plane.call(produce, request(batchOf([value]), { acks: -1 }), 12);
  const first = [send("a"), send("b"), send("c")];
  await plane.settle();
  const syncsOfFirst = syncs.count;
  const second = [send("d"), send("e")];
  await plane.settle();
  expect(syncs.count).toBe(syncsOfFirst);
  await syncs.pass();
  const offsets = (await Promise.all([...first, ...second])).map((response) => only(response).baseOffset);
  expect(offsets).toEqual([0, 1, 2, 3, 4]);
});

test("acks=all on a stalled disk returns REQUEST_TIMED_OUT, with its offset", async () => {
  const { plane } = await planeWith();
  plane.disk.gate = () => new Promise(() => {});
  const reply = plane.call(produce, request(batchOf(["a"]), { acks: -1, timeoutMs: 1500 }), 12);
  await plane.settle();
  plane.clock.advance(1500);
  const result = only(await reply);
  expect([errorName(result.errorCode), result.baseOffset]).toEqual(["REQUEST_TIMED_OUT", 0]);
});

test("acks=all with a zero timeout succeeds if it only waits for the local disk", async () => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  const reply = plane.call(produce, request(batchOf(["a"]), { acks: -1, timeoutMs: 0 }), 12);
  await plane.settle();
  plane.clock.advance(900);
  await syncs.pass();
  expect(only(await reply).errorCode).toBe(0);
});

test("records are fsynced soon even if no request waits for them", async () => {
  const { plane } = await planeWith();
  await plane.call(produce, request(batchOf(["a"])), 12);
  expect(plane.replicas.get("orders", 0)?.highWatermark).toBe(0);
  await plane.clock.run(5);
  await plane.settle();
  expect(plane.replicas.get("orders", 0)?.highWatermark).toBe(1);
});

test.each([0, 1])("acks=%d is delayed while the disk is 64 MiB behind", async (acks) => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  const value = "x".repeat(1_000_000);
  const send = (): Promise<unknown> => plane.send(produce, request(batchOf([value]), { acks }), 12);
  for (let i = 0; i < 67; i++) await send();
  let hasResponded = false;
  const late = send().then(() => (hasResponded = true));
  await plane.settle();
  expect(hasResponded).toBe(false);
  await syncs.pass();
  await late;
  expect(plane.replicas.pressure.relief()).toBe(null);
});

test("odradek.flush.before.ack=false acknowledges from the page cache", async () => {
  const plane = await DataPlane.open([["odradek.flush.before.ack", "false"]]);
  await plane.createTopic("orders");
  plane.disk.gate = () => new Promise(() => {});
  const reply = plane.call(produce, request(batchOf(["a"]), { acks: -1 }), 12);
  expect(only(await reply).errorCode).toBe(0);
  expect(plane.replicas.get("orders", 0)?.highWatermark).toBe(1);
});

test.each(["true", "false"])(
  "flush.messages=2: acks=1 responds after the fsync (odradek.flush.before.ack=%s)",
  async (flushBeforeAck) => {
    const plane = await DataPlane.open([["odradek.flush.before.ack", flushBeforeAck]]);
    await plane.createTopic("orders", 1, { "flush.messages": "2" });
    const syncs = holdSyncs(plane);
    expect(only(await plane.call(produce, request(batchOf(["a"])), 12)).errorCode).toBe(0);
    let response: ProduceResponse | null = null;
    void plane.call(produce, request(batchOf(["b"])), 12).then((reply) => {
      response = reply;
    });
    await plane.settle();
    expect([response, plane.replicas.get("orders", 0)?.log.logEndOffset]).toEqual([null, 2]);
    await syncs.pass();
    await plane.settle();
    expect(only(response as unknown as ProduceResponse).baseOffset).toBe(1);
    expect(plane.replicas.get("orders", 0)?.log.durableOffset).toBe(2);
  },
);

test("a failed fsync for flush.messages fails the request", async () => {
  const plane = await DataPlane.open([["odradek.flush.before.ack", "false"]]);
  await plane.createTopic("orders", 1, { "flush.messages": "1" });
  plane.disk.fault = (operation) => (operation === "sync" ? "EIO" : null);
  const { errorCode, baseOffset } = only(await plane.call(produce, request(batchOf(["a"])), 12));
  expect([errorName(errorCode), baseOffset]).toEqual(["KAFKA_STORAGE_ERROR", -1]); // as where the append itself fails
});

test("acks=0 gets no response; an error closes the connection", async () => {
  const { plane } = await planeWith();
  expect(await plane.send(produce, request(batchOf(["a"]), { acks: 0 }), 12)).toBe("no reply");
  expect(await plane.send(produce, request(Uint8Array.of(1), { acks: 0 }), 12)).toBe("closed");
  expect(await plane.send(produce, request(null, { acks: 0 }), 12)).toBe("closed");
});

test("a failed fsync returns KAFKA_STORAGE_ERROR, and takes the partition offline", async () => {
  const { plane } = await planeWith();
  plane.disk.fault = (operation) => (operation === "sync" ? "EIO" : null);
  expect(await error(plane, batchOf(["a"]), { acks: -1 })).toBe("KAFKA_STORAGE_ERROR");
  expect(await error(plane, batchOf(["a"]))).toBe("KAFKA_STORAGE_ERROR");
});

test("a full disk returns KAFKA_STORAGE_ERROR", async () => {
  const { plane } = await planeWith();
  plane.disk.fault = (operation) => (operation === "write" ? "ENOSPC" : null);
  expect(await error(plane, batchOf(["a"]))).toBe("KAFKA_STORAGE_ERROR");
});

test("a topic deleted under a waiting produce returns UNKNOWN_TOPIC_OR_PARTITION", async () => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  const reply = plane.call(produce, request(batchOf(["a"]), { acks: -1 }), 12);
  await plane.settle();
  const deleted = plane.deleteTopic("orders");
  expect(errorName(only(await reply).errorCode)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  await syncs.pass();
  await deleted;
});

test("a leader change returns NOT_LEADER_OR_FOLLOWER with the new leader", async () => {
  const { plane, id } = await planeWith();
  await plane.changePartition("orders", 0, { leader: 2, leaderEpoch: 1, replicas: [1, 2], isr: [1, 2] });
  const result = only(await plane.call(produce, request(batchOf(["a"]), {}, id), 13));
  expect(errorName(result.errorCode)).toBe("NOT_LEADER_OR_FOLLOWER");
  expect(result.currentLeader).toEqual({ leaderId: 2, leaderEpoch: 1 });
});

test("the only replica acknowledges its appends once they are durable, even if it is no longer the leader", async () => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  const reply = plane.call(produce, request(batchOf(["a"]), { acks: -1 }), 12);
  await plane.settle();
  await plane.changePartition("orders", 0, { leader: -1, leaderEpoch: 1 });
  expect(plane.replicas.get("orders", 0)?.highWatermark).toBe(0);
  await syncs.pass();
  const result = only(await reply);
  expect([errorName(result.errorCode), result.baseOffset]).toEqual(["NONE", 0]);
});

test("deleting a topic during the only replica's last fsync fails those records", async () => {
  const { plane } = await planeWith();
  const syncs = holdSyncs(plane);
  const replies = ["a", "b"].map((value) => plane.call(produce, request(batchOf([value]), { acks: -1 }), 12));
  await plane.settle();
  await plane.changePartition("orders", 0, { leader: -1, leaderEpoch: 1 }); // "a" is being synced, "b" would be next
  const deleted = plane.deleteTopic("orders");
  await plane.settle();
  await syncs.pass();
  await deleted;
  const errors = (await Promise.all(replies)).map((reply) => errorName(only(reply).errorCode));
  expect(errors).toEqual(["UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_OR_PARTITION"]);
});

test("too few in-sync replicas reject acks=all only", async () => {
  const { plane } = await planeWith({ "min.insync.replicas": "2" });
  await plane.changePartition("orders", 0, { replicas: [1, 2], isr: [1] });
  expect(await error(plane, batchOf(["a"]), { acks: -1 })).toBe("NOT_ENOUGH_REPLICAS");
  expect(await error(plane, batchOf(["a"]))).toBe("NONE");
});

test("an idempotent retry gets its first offset again and is not appended", async () => {
  const { plane } = await planeWith();
  const send = (sequence: number, epoch = 0): Uint8Array =>
    batchOf(["a", "b"], { producerId: 50, producerEpoch: epoch, baseSequence: sequence });
  const offset = async (records: Uint8Array): Promise<[string, number]> => {
    const result = only(await plane.call(produce, request(records, { acks: -1 }), 12));
    return [errorName(result.errorCode), result.baseOffset];
  };
  expect(await offset(send(0))).toEqual(["NONE", 0]);
  expect(await offset(send(2))).toEqual(["NONE", 2]);
  expect(await offset(send(0))).toEqual(["NONE", 0]);
  expect(await offset(send(2))).toEqual(["NONE", 2]);
  expect(plane.replicas.get("orders", 0)?.log.logEndOffset).toBe(4);
  expect((await offset(send(9)))[0]).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect((await offset(send(4, 1)))[0]).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect(await offset(send(0, 1))).toEqual(["NONE", 4]);
  expect((await offset(send(4, 0)))[0]).toBe("INVALID_PRODUCER_EPOCH");
});

test.each([
  ["no batch at all", new Uint8Array(0), "INVALID_RECORD"],
  ["a truncated batch", batchOf(["a"]).subarray(0, 40), "INVALID_RECORD"],
  ["a flipped byte", flipped(), "CORRUPT_MESSAGE"],
  ["bytes that are not a batch", new Uint8Array(100).fill(0x11), "CORRUPT_MESSAGE"],
  ["control records", buildControlBatch("COMMIT", new Uint8Array(6), NOW), "INVALID_RECORD"],
] as const)("rejected: %s", async (_, records, expected) => {
  const { plane } = await planeWith();
  expect(await error(plane, records.slice())).toBe(expected);
  expect(plane.replicas.get("orders", 0)?.log.logEndOffset).toBe(0);
});

function flipped(): Uint8Array {
  const records = batchOf(["a"]);
  records[66] = (records[66] as number) ^ 1;
  return records;
}

test("an impossible batch size fails the whole request, and nothing is appended", async () => {
  const { plane } = await planeWith();
  const topicData = [
    {
      name: "orders",
      topicId: ZERO_UUID,
      partitionData: [
        { index: 0, records: batchOf(["a"]) },
        { index: 1, records: new Uint8Array(100) },
      ],
    },
  ];
  const response = await plane.call(produce, request(null, { topicData }), 9);
  const errors = response.responses[0]?.partitionResponses.map(({ errorCode }) => errorName(errorCode));
  expect(errors).toEqual(["CORRUPT_MESSAGE", "CORRUPT_MESSAGE"]);
  expect(plane.replicas.get("orders", 0)?.log.logEndOffset).toBe(0);
});

test("one invalid partition does not affect the others", async () => {
  const { plane } = await planeWith();
  const partition = (index: number, records: Uint8Array) => ({ index, records });
  const topicData = [
    {
      name: "orders",
      topicId: ZERO_UUID,
      partitionData: [partition(0, batchOf(["a"])), partition(1, flipped()), partition(7, batchOf(["a"]))],
    },
    { name: "__proto__", topicId: ZERO_UUID, partitionData: [partition(0, batchOf(["a"]))] },
  ];
  const response = await plane.call(produce, request(null, { acks: -1, topicData }), 9);
  const errors = response.responses.flatMap(({ partitionResponses }) =>
    partitionResponses.map(({ errorCode }) => errorName(errorCode)),
  );
  expect(errors).toEqual(["NONE", "CORRUPT_MESSAGE", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_OR_PARTITION"]);
});

test("unknown ids, unknown acks, internal topics, transactions", async () => {
  const { plane } = await planeWith();
  await plane.createTopic("__consumer_offsets");
  const byId = only(await plane.call(produce, request(batchOf(["a"]), {}, plane.newId()), 13));
  expect(errorName(byId.errorCode)).toBe("UNKNOWN_TOPIC_ID");
  expect(await error(plane, batchOf(["a"]), { acks: 2 })).toBe("INVALID_REQUIRED_ACKS");
  const internal = { ...request(batchOf(["a"])).topicData[0], name: "__consumer_offsets" };
  expect(await error(plane, null, { topicData: [internal as never] })).toBe("INVALID_TOPIC_EXCEPTION");
  const transactional = batchOf(["a"], { isTransactional: true, producerId: 1, producerEpoch: 0, baseSequence: 0 });
  expect(await error(plane, transactional)).toBe("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  expect(await error(plane, transactional, { transactionalId: "t" })).toBe("NONE");
});

test("a topic's current size and timestamp limits apply", async () => {
  const { plane } = await planeWith();
  await plane.configure("orders", { "max.message.bytes": "60" });
  expect(await error(plane, batchOf(["a"]))).toBe("MESSAGE_TOO_LARGE");
  await plane.configure("orders", { "message.timestamp.after.max.ms": "10" });
  plane.clock.jumpWall(-60_000);
  const late = only(await plane.call(produce, request(batchOf(["a", "b"])), 9));
  expect(errorName(late.errorCode)).toBe("INVALID_TIMESTAMP");
  expect(late.recordErrors.map(({ batchIndex }) => batchIndex)).toEqual([0, 1]);
  expect(late.errorMessage).toContain("timestamp");
  await plane.configure("orders", { "message.timestamp.type": "LogAppendTime" });
  expect(only(await plane.call(produce, request(batchOf(["a"])), 9)).logAppendTimeMs).toBe(NOW - 60_000);
  await plane.configure("orders", { "cleanup.policy": "compact" });
  const keyless = buildBatch([{ timestamp: NOW - 60_000, key: null, value: bytesOf("v") }]);
  expect(await error(plane, keyless)).toBe("INVALID_RECORD");
});

test("zstd before v7 is rejected with an error that the client supports", async () => {
  const { plane } = await planeWith();
  expect(await error(plane, batchOf(["a"], { codec: "zstd" }), {}, 6)).toBe("UNSUPPORTED_COMPRESSION_TYPE");
  expect(await error(plane, batchOf(["a"], { codec: "zstd" }), {}, 7)).toBe("NONE");
});

test("null records fail the whole request, as in Apache", async () => {
  const { plane } = await planeWith();
  expect(await error(plane, null)).toBe("UNKNOWN_SERVER_ERROR");
  expect(code("UNKNOWN_SERVER_ERROR")).toBe(-1);
});

test("only the last entry of a repeated partition is appended", async () => {
  const { plane } = await planeWith();
  const twice = [
    { name: "orders", topicId: ZERO_UUID, partitionData: [{ index: 0, records: batchOf(["a", "b"]) }] },
    {
      name: "orders",
      topicId: ZERO_UUID,
      partitionData: [
        { index: 1, records: batchOf(["x"]) },
        { index: 0, records: batchOf(["c"]) },
        { index: 0, records: batchOf(["d", "e", "f"]) },
      ],
    },
  ];
  const { responses } = await plane.call(produce, request(null, { topicData: twice }), 9);
  expect(responses.map(({ name }) => name)).toEqual(["orders"]);
  const results = responses[0]?.partitionResponses.map(({ index, errorCode, baseOffset }) => [
    index,
    errorCode,
    baseOffset,
  ]);
  expect(results).toEqual([
    [0, 0, 0],
    [1, 0, 0],
  ]);
  expect(plane.replicas.get("orders", 0)?.log.logEndOffset).toBe(3);
});

test("a directory that fails under one partition fails the others of the same request at once", async () => {
  const { plane } = await planeWith();
  plane.disk.fault = (operation, path) => (operation === "write" && path.includes("orders-1") ? "EIO" : null);
  const partitionData = [0, 1].map((index) => ({ index, records: batchOf(["a"]) }));
  const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
  let completed: ProduceResponse | null = null;
  void plane.call(produce, request(null, { acks: -1, topicData }), 9).then((response) => {
    completed = response;
  });
  await plane.settle();
  const codes = (completed as ProduceResponse | null)?.responses[0]?.partitionResponses.map(
    ({ errorCode }) => errorCode,
  );
  expect(codes?.map(errorName)).toEqual(["KAFKA_STORAGE_ERROR", "KAFKA_STORAGE_ERROR"]);
});

test("records for a deleted topic are not appended to its successor of the same name", async () => {
  const { plane, id } = await planeWith();
  const before = plane.image;
  await plane.deleteTopic("orders");
  await plane.createTopic("orders");
  plane.image = before; // requests see the new image once all that is in it has been applied
  const result = only(await plane.call(produce, request(batchOf(["late"]), {}, id), 13));
  expect([errorName(result.errorCode), result.logStartOffset]).toEqual(["UNKNOWN_TOPIC_ID", -1]);
  expect(plane.replicas.get("orders", 0)?.logEndOffset).toBe(0);
});

test("a topic id that appears during transaction verification was not authorized, and stays unknown", async () => {
  const { plane, id } = await planeWith();
  const later = await plane.createTopic("later");
  const withBoth = plane.image;
  await plane.deleteTopic("later");
  const said = Promise.withResolvers<"NONE">();
  plane.verificationResult = () => said.promise;
  const transactional = batchOf(["a"], { isTransactional: true, producerId: 1, producerEpoch: 0, baseSequence: 0 });
  const topicData = [
    { name: "", topicId: id, partitionData: [{ index: 0, records: transactional }] },
    { name: "", topicId: later, partitionData: [{ index: 0, records: batchOf(["b"]) }] },
  ];
  const pending = plane.call(produce, request(null, { transactionalId: "t", topicData }), 13);
  while (plane.verifications.length === 0) await Promise.resolve();
  await plane.restore(withBoth);
  said.resolve("NONE");
  const errors = (await pending).responses.map(({ partitionResponses }) =>
    errorName(partitionResponses[0]?.errorCode ?? 0),
  );
  expect(errors).toEqual(["NONE", "UNKNOWN_TOPIC_ID"]);
});

test("large decompressions are spread over turns in request order, and the next request waits", async () => {
  const plane = await DataPlane.open();
  await plane.createTopic("orders", 5);
  const small = batchOf(["x".repeat(3 << 20)], { codec: "zstd" });
  const partitionData = [0, 1, 2, 3, 4].map((index) => ({ index, records: small.slice() }));
  const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
  let isHeld = false;
  const holdNext = () => {
    isHeld = true;
    return () => {
      isHeld = false;
    };
  };
  const releasedAt: unknown[] = [];
  const context = { ...plane.context(produce, 9), holdNext, releaseRecords: () => void releasedAt.push(appended()) };
  await plane.clock.nextTurn();
  const pending = produce.handle(plane.services, request(null, { topicData }), context);
  const appended = () => partitionData.map(({ index }) => plane.replicas.get("orders", index)?.logEndOffset);
  const turns = [[...appended(), isHeld]];
  for (let turn = 0; turn < 2; turn++) {
    await plane.clock.nextTurn();
    turns.push([...appended(), isHeld]);
  }
  await plane.clock.nextTurn(false);
  expect(turns).toEqual([
    [1, 1, 0, 0, 0, true],
    [1, 1, 1, 1, 0, true],
    [1, 1, 1, 1, 1, false],
  ]);
  const { responses } = (await pending) as ProduceResponse;
  expect(responses[0]?.partitionResponses.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0, 0, 0]);
  expect(releasedAt).toEqual([[1, 1, 1, 1, 1]]);
});

test("a request for more partitions than fit into a slice is appended in several turns", async () => {
  const plane = await DataPlane.open();
  const count = SLICE_STEPS + 100;
  await plane.createTopic("orders", count);
  const partitionData = Array.from({ length: count }, (_, index) => ({ index, records: batchOf(["a"]) }));
  const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
  const appended = () => [...plane.replicas.all()].filter(({ log }) => log.logEndOffset === 1).length;
  const response = plane.call(produce, request(null, { topicData }), 9);
  const inFirstTurn = appended();
  await plane.clock.run(10, 1);
  expect((await response).responses[0]?.partitionResponses.filter(({ errorCode }) => errorCode === 0)).toHaveLength(
    count,
  );
  expect([inFirstTurn > 0 && inFirstTurn < count, appended()]).toEqual([true, count]);
});

test("slow appends end the turn after a few partitions", async () => {
  const plane = await DataPlane.open();
  const count = 200;
  await plane.createTopic("orders", count);
  const partitionData = Array.from({ length: count }, (_, index) => ({ index, records: batchOf(["a"]) }));
  const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
  const appended = () => [...plane.replicas.all()].filter(({ log }) => log.logEndOffset === 1).length;
  const slowClock = spyOn(plane.clock, "ticksMs").mockImplementation(() => 0.2 * appended());
  const response = plane.call(produce, request(null, { topicData }), 9);
  expect(appended()).toBeWithin(1, 32);
  slowClock.mockRestore();
  await plane.clock.run(10, 1);
  await response;
  expect(appended()).toBe(count);
});

test("a batch that another leader replaced between two slices is not acknowledged", async () => {
  const plane = await DataPlane.open();
  const count = 100;
  await plane.createTopic("orders", count);
  const partitionData = Array.from({ length: count }, (_, index) => ({ index, records: batchOf(["lost"]) }));
  const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
  const replica = plane.replicas.online("orders", 0);
  await plane.changePartition("orders", 0, { replicas: [1, 2], isr: [1, 2] });
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  using _pause = spyOn(ProduceRun.prototype, "pause").mockReturnValueOnce(resumed);
  let slowMs = 0;
  const slowClock = spyOn(plane.clock, "ticksMs").mockImplementation(() => (slowMs += 10));
  const response = plane.call(produce, request(null, { topicData, acks: -1 }), 9);
  slowClock.mockRestore();
  expect([replica.logEndOffset, plane.replicas.online("orders", count - 1).logEndOffset]).toEqual([1, 0]);
  await plane.changePartition("orders", 0, { leader: 2, leaderEpoch: 1 });
  await Promise.all([replica.log.truncateTo(0), plane.clock.run(10, 1)]);
  await plane.changePartition("orders", 0, { leader: 1, leaderEpoch: 2, isr: [1] });
  replica.append(batchOf(["other"]), 1, "client");
  await plane.clock.run(10, 1);
  // The request is still paused, and this node leads again, with another record committed at the batch's offset.
  expect([Bun.peek.status(response), replica.isLeader, replica.highWatermark]).toEqual(["pending", true, 1]);
  resume();
  await plane.clock.run(100, 1);
  expect(errorName(only(await response).errorCode)).toBe("NOT_LEADER_OR_FOLLOWER");
});
