/** Produce on a connection whose batches are scanned by other threads. */
import { expect, test } from "bun:test";
import { ZERO_UUID } from "../../base/uuid.ts";
import { errorName } from "../../protocol/errors.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { scanBatch } from "../../protocol/records/scan.ts";
import { produce } from "./00-produce.ts";
import { AppendQueue } from "./append-queue.ts";
import { DataPlane } from "./testing/data-plane.ts";

const batchOf = (options = {}, valueBytes = 10) =>
  buildBatch([{ timestamp: 1_700_000_000_000, key: null, value: new Uint8Array(valueBytes) }], options);

/** The scanner takes lz4 batches, and finishes each when the test says so. */
async function setUp() {
  const plane = await DataPlane.open();
  await plane.createTopic("orders", 1);
  const scans = [];
  const scan = (bytes) => {
    if ((bytes[22] & 7) !== 3) return null;
    const { promise, resolve } = Promise.withResolvers();
    scans.push({ finish: () => resolve(scanBatch(bytes)), fail: () => resolve(null) });
    return promise;
  };
  const connect = (more = {}) => {
    const context = {
      ...plane.context(produce, 9),
      appendQueue: new AppendQueue({ scan, wants: () => true }),
      ...more,
    };
    return async (records, { name = "orders", transactionalId = null } = {}) => {
      const topicData = [{ name, topicId: ZERO_UUID, partitionData: [{ index: 0, records }] }];
      const request = { transactionalId, acks: 1, timeoutMs: 1000, topicData };
      const { responses } = await produce.handle(plane.services, request, context);
      const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
      return errorCode === 0 ? baseOffset : errorName(errorCode);
    };
  };
  return { plane, scans, connect, endOffset: () => plane.replicas.get("orders", 0).logEndOffset };
}

test("a connection's batches are appended in request order, and other connections do not wait", async () => {
  const { plane, scans, connect } = await setUp();
  const send = connect();
  const offsets = [send(batchOf({ codec: "lz4" })), send(batchOf()), send(batchOf({ codec: "lz4" }))];
  scans[1].finish();
  await plane.settle();
  expect(await connect()(batchOf())).toBe(0);
  scans[0].finish();
  expect(await Promise.all(offsets)).toEqual([1, 2, 3]);
  expect(plane.replicas.validator.reworkedBytes).toBe(0);
});

test("without a result from the thread, the batch is validated on the event loop", async () => {
  const { scans, connect } = await setUp();
  const send = connect();
  const corrupt = batchOf({ codec: "lz4" }).with(-6, 0xff);
  const results = [send(corrupt), send(batchOf({ codec: "lz4" }))];
  for (const { fail } of scans) fail();
  expect(await Promise.all(results)).toEqual(["CORRUPT_MESSAGE", 0]);
});

test("a request that waits for its transaction's verification is not overtaken", async () => {
  const { plane, scans, connect, endOffset } = await setUp();
  const verdict = Promise.withResolvers();
  plane.coordinatorSays = () => verdict.promise;
  const send = connect();
  const producer = { isTransactional: true, producerId: 1, producerEpoch: 0, baseSequence: 0 };
  const offsets = [send(batchOf({ codec: "lz4", ...producer }), { transactionalId: "t" }), send(batchOf())];
  scans[0].finish();
  await plane.settle();
  expect(endOffset()).toBe(0);
  verdict.resolve("NONE");
  expect(await Promise.all(offsets)).toEqual([0, 1]);
});

test("queued requests that decompress to megabytes on the event loop are spread over turns", async () => {
  const { plane, scans, connect, endOffset } = await setUp();
  const send = connect();
  const offsets = [send(batchOf({ codec: "lz4" }))];
  for (let n = 0; n < 4; n++) offsets.push(send(batchOf({ codec: "zstd" }, 3 << 20)));
  scans[0].finish();
  for (let tick = 0; tick < 200; tick++) await Promise.resolve();
  expect(endOffset()).toBe(3);
  await plane.clock.run(1);
  expect(await Promise.all(offsets)).toEqual([0, 1, 2, 3, 4]);
});

test("nothing is scanned for an unknown, denied or recompressing topic, or while quotas are set", async () => {
  const { plane, scans, connect } = await setUp();
  await plane.createTopic("gzipped", 1, { "compression.type": "gzip" });
  expect(await connect()(batchOf({ codec: "lz4" }), { name: "gzipped" })).toBe(0);
  expect(await connect()(batchOf({ codec: "lz4" }), { name: "other" })).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  expect(await connect({ usage: { produced() {} } })(batchOf({ codec: "lz4" }))).toBe(0);
  plane.services.authorizer = { allows: () => false };
  expect(await connect()(batchOf({ codec: "lz4" }))).toBe("TOPIC_AUTHORIZATION_FAILED");
  expect(scans).toEqual([]);
});

test("an append that throws does not stop the queue", async () => {
  const queue = new AppendQueue({ scan: () => null });
  const results = [queue.run(() => Promise.reject(new Error("failed"))), queue.run(async () => {})];
  expect((await Promise.allSettled(results)).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
  expect(queue.isEmpty).toBe(true);
});
