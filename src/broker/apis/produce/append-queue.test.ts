/** Produce on a connection whose batches are scanned by other threads. */
import { expect, test } from "bun:test";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { errorName } from "../../../../protocol/errors.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { scanBatch } from "../../../../protocol/records/scan.ts";
import { RequestUsage } from "../../quota/request-usage.ts";
import { produce } from "../00-produce.ts";
import { DataPlane } from "../testing/data-plane.ts";
import { AppendQueue } from "./append-queue.ts";

const batchOf = (options = {}, valueBytes = 10) =>
  buildBatch([{ timestamp: 1_700_000_000_000, key: null, value: new Uint8Array(valueBytes) }], options);

/** The scanner takes lz4 batches, and finishes each when the test says so. */
async function setUp() {
  const plane = await DataPlane.open();
  await plane.createTopic("orders", 1);
  const scans = [];
  const large = [];
  const scanLarge = (bytes, onTime) => {
    const { promise, resolve } = Promise.withResolvers();
    large.push((result = scanBatch(bytes, 1 << 30)) => {
      onTime?.(40);
      resolve(result);
    });
    return promise;
  };
  const scan = (bytes, onTime) => {
    if ((bytes[22] & 7) !== 3) return null;
    const { promise, resolve } = Promise.withResolvers();
    onTime?.(2);
    scans.push({ finish: () => resolve(scanBatch(bytes)), fail: () => resolve(null) });
    return promise;
  };
  const connect = (more = {}) => {
    const context = {
      ...plane.context(produce, 9),
      appendQueue: new AppendQueue({ scan, scanLarge, wants: () => true }),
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
  return { plane, scans, large, connect, endOffset: () => plane.replicas.get("orders", 0).logEndOffset };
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
  plane.verificationResult = () => verdict.promise;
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
  await plane.createTopic("gzipped", 1, { "compression.type": "gzip" });
  const send = connect();
  const offsets = [send(batchOf({ codec: "lz4" }))];
  for (let n = 0; n < 4; n++) offsets.push(send(batchOf({ codec: "zstd" }, 3 << 19), { name: "gzipped" }));
  await plane.clock.nextTurn();
  scans[0].finish();
  for (let tick = 0; tick < 200; tick++) await Promise.resolve();
  expect([endOffset(), plane.replicas.get("gzipped", 0).logEndOffset]).toEqual([1, 2]);
  await plane.clock.nextTurn(false);
  await plane.clock.run(1);
  expect(await Promise.all(offsets)).toEqual([0, 0, 1, 2, 3]);
});

test.each(["gzip", "zstd"])("a large %s batch waits for its thread, and only its connection waits", async (codec) => {
  const { plane, scans, large, connect } = await setUp();
  const send = connect();
  const offsets = [batchOf({ codec: "lz4" }), batchOf({ codec }, 3 << 20), batchOf({ codec }, 3 << 20)].map((each) =>
    send(each),
  );
  scans[0].finish();
  await plane.settle();
  expect([await connect()(batchOf({ codec })), large.length]).toEqual([1, 1]);
  large[0]();
  await plane.settle();
  expect(plane.replicas.validator.reworkedBytes).toBeLessThan(1 << 20);
  large[1](null); // the thread has failed
  expect(await Promise.all(offsets)).toEqual([0, 2, 3]);
});

test("the time of threads counts toward the request quota", async () => {
  const { plane, scans, large, connect } = await setUp();
  const worked = [];
  const quotas = { nowMs: () => 0, produced: () => 0, recordRequestTime: (_, ms) => worked.push(ms) && 0 };
  const usage = new RequestUsage(quotas, {}, 0, 0);
  const offset = connect({ usage })(batchOf({ codec: "lz4" }, 3 << 20));
  scans[0].finish();
  await plane.settle();
  large[0]();
  expect(await offset).toBe(0);
  usage.complete(0);
  expect(worked).toEqual([42]);
});

test("nothing is scanned for an unknown, denied or recompressing topic", async () => {
  const { plane, scans, connect } = await setUp();
  await plane.createTopic("gzipped", 1, { "compression.type": "gzip" });
  expect(await connect()(batchOf({ codec: "lz4" }), { name: "gzipped" })).toBe(0);
  expect(await connect()(batchOf({ codec: "lz4" }), { name: "other" })).toBe("UNKNOWN_TOPIC_OR_PARTITION");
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
