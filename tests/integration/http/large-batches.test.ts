/** Pages and tails of batches that hold many pages, as librdkafka writes them. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Reservation } from "../../../src/common/http/memory.ts";
import { Session } from "../../../src/services/http/kafka/session.ts";
import { Scanner } from "../../../src/services/http/records/scanner.ts";
import { openTail, startHttpCluster } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

let cluster = null;
let call = null;
beforeAll(async () => {
  cluster = await startHttpCluster(1);
  [call] = cluster.http;
});
afterAll(async () => {
  await cluster.stop();
  expect(cluster.errors).toEqual([]);
});

async function write(topic, partition, values, codec) {
  const all = values.map((value) => ({ timestamp: Date.now(), key: null, value: Buffer.from(value) }));
  const batch = { topic, partition, records: buildBatch(all, { codec }) };
  await until(async () => typeof (await Session.own(cluster.nodes[0].services, null).write([batch]))[0] === "number");
}

/** Returns the values of each partition. */
async function fill(topic, partitions, batches, mark = "") {
  await call("POST /topics", { name: topic, partitions });
  await cluster.settled();
  const written = Array.from({ length: partitions }, () => []);
  for (const { partition, count, codec } of batches) {
    const own = written[partition];
    const values = Array.from({ length: count }, (_, n) =>
      `${mark}${partition} "${own.length + n}" é`.padEnd(200, "x"),
    );
    await write(topic, partition, values, codec);
    own.push(...values);
  }
  return written;
}

const page = async (topic, query) => (await call(`GET /topics/${topic}/records?${query}`)).body;

test.each([1, 2, 3, 4])("readers that page side by side, and a tail, get each record once: seed %d", async (seed) => {
  const random = new Prng(seed);
  const pick = (items) => items[random.below(items.length)];
  const [topic, partitions] = [`paged-${seed}`, seed % 2 === 0 ? 3 : 1];
  const batches = Array.from({ length: 6 }, () => ({
    partition: random.below(partitions),
    count: pick([1, 30, 1_000, 1_500]),
    codec: pick(["none", "none", "lz4", "zstd", "gzip"]),
  }));
  const written = await fill(topic, partitions, batches);
  const byPartition = (records) =>
    written.map((_, id) => records.filter(({ partition }) => partition === id).map(({ value }) => value));
  const read = async (option) => {
    const records = [];
    for (let position = "from=earliest"; ;) {
      const query = `${position}&limit=${pick([7, 100, 250, 500])}${option}`;
      // As after a lost response.
      if (random.below(4) === 0) await page(topic, query);
      const body = await page(topic, query);
      records.push(...body.records);
      if (body.stopped === "end") return byPartition(records);
      position = `cursor=${body.cursor}`;
    }
  };
  for (const values of await Promise.all(["", "", "&decode=true", "&text=xx"].map(read)))
    expect(values).toEqual(written);

  const tail = await openTail(cluster.nodes[0], `/topics/${topic}/records?from=earliest`);
  const followed = [];
  while (followed.length < written.flat().length) followed.push((await tail.next()).data);
  tail.close();
  expect(byPartition(followed)).toEqual(written);
});

test.each(["none", "lz4"])("a batch with the codec %s is fetched once for all its pages", async (codec) => {
  const topic = `once-${codec}`;
  await fill(topic, 1, [{ partition: 0, count: 1_000, codec }]);
  const bytesOut = () => cluster.nodes[0].services.replicas.trafficOf(topic).bytesOut;
  let body = await page(topic, "from=earliest");
  const afterFirst = bytesOut();
  while (body.stopped !== "end") body = await page(topic, `cursor=${body.cursor}`);
  expect([afterFirst > 0, bytesOut()]).toEqual([true, afterFirst]);
});

test("a page has no record of an open batch that was purged, or whose topic was created again", async () => {
  const batches = [{ partition: 0, count: 1_000, codec: "none" }];
  await fill("reused", 1, batches, "old");
  const { cursor } = await page("reused", "from=earliest");
  await call("POST /topics/reused/purge", { partition: 0, beforeOffset: 500 });
  expect((await page("reused", `cursor=${cursor}`)).records[0].offset).toBe(500);
  await call("DELETE /topics/reused");
  await cluster.settled();
  const [written] = await fill("reused", 1, batches, "new");
  expect((await page("reused", "offset=600")).records[0].value).toBe(written[600]);
});

test("a page compares as many partitions by time if their batches are compressed", async () => {
  const scanned = [];
  for (const codec of ["none", "zstd"]) {
    const [topic, count] = [`wide-${codec}`, codec === "none" ? 10 : 4_500];
    await fill(
      topic,
      12,
      Array.from({ length: 12 }, (_, partition) => ({ partition, count, codec })),
    );
    scanned.push((await page(topic, "from=earliest&limit=10")).scannedRecords);
  }
  expect(scanned).toEqual([120, 120]);
});

test("tails that began to wait while memory was plentiful take small rounds once it is not", async () => {
  await fill("burst", 1, []);
  const { round } = Scanner.prototype;
  const sizes = [];
  let startedCount = 0;
  const spy = spyOn(Scanner.prototype, "round").mockImplementation(async function (...args) {
    startedCount++;
    const result = await round.apply(this, args);
    sizes.push(result.records.length);
    return result;
  });
  const hasPlenty = Object.getOwnPropertyDescriptor(Reservation.prototype, "hasPlenty");
  try {
    const tail = await openTail(cluster.nodes[0], "/topics/burst/records");
    await until(() => startedCount > sizes.length);
    Object.defineProperty(Reservation.prototype, "hasPlenty", { get: () => false });
    await write("burst", 0, new Array(4_000).fill("x".repeat(200)), "zstd");
    for (let offset = 0; offset < 4_000; offset++) expect((await tail.next()).data.offset).toBe(offset);
    tail.close();
  } finally {
    Object.defineProperty(Reservation.prototype, "hasPlenty", hasPlenty);
    spy.mockRestore();
  }
  expect(Math.max(...sizes)).toBeLessThan(2_000);
});
