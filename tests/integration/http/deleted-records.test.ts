/** What the HTTP API says before and after records are deleted or skipped, through every node of a cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Kafka, logLevel } from "../../../src/lib/client.ts";
import { openTail, rawConnection, startHttpCluster } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";
import { instance, valuesOf } from "./rest-consumer.ts";

let cluster = null;
let call = null;
beforeAll(async () => {
  cluster = await startHttpCluster(3);
  [call] = cluster.http;
});
afterAll(async () => {
  await cluster.stop();
  expect(cluster.errors).toEqual([]);
});

const numbers = (count) => Array.from({ length: count }, (_, n) => n);

/** Returns a consumer of the group with the topic's name. */
async function topicWith(name, count) {
  await call("POST /topics", { name, partitions: 1, replicationFactor: 3 });
  await cluster.settled();
  const records = numbers(count).map((n) => ({ value: String(n) }));
  await until(async () => (await call(`POST /topics/${name}/records`, { records })).status === 200);
  const own = await instance(call, name);
  await own("POST /assignments", { partitions: [{ topic: name, partition: 0 }] });
  return own;
}

test("a page, a tail and a search say how many records were deleted after their cursor", async () => {
  await topicWith("cursor", 10);
  const { cursor } = (await call("GET /topics/cursor/records?limit=2")).body;
  await call("POST /topics/cursor/purge", { partition: 0, beforeOffset: 7 });
  const deleted = [{ partition: 0, records: 5 }];
  const page = (await call(`GET /topics/cursor/records?cursor=${cursor}`)).body;
  expect([page.deleted, valuesOf(page.records)]).toEqual([deleted, ["7", "8", "9"]]);
  for (const query of [`cursor=${page.cursor}`, "from=earliest"])
    expect((await call(`GET /topics/cursor/records?${query}`)).body.deleted).toBeUndefined();
  const tail = await openTail(cluster.nodes[0], `/topics/cursor/records?cursor=${cursor}`);
  expect(await tail.next()).toEqual({ event: "deleted", data: deleted[0] });
  tail.close();
  const search = await fetch(`${cluster.nodes[0].httpUrl}/api/v1/topics/cursor/search?cursor=${cursor}`);
  expect(await search.text()).toContain('"deletedRecords":5');
});

test("a group whose offset is outside the log is behind by an unknown time", async () => {
  const own = await topicWith("emptied", 10);
  await own("POST /offsets", { offsets: [{ topic: "emptied", partition: 0, offset: 7 }] });
  expect((await call("GET /groups/emptied")).body.isMinimumAge).toBeUndefined();
  await call("POST /topics/emptied/purge", { partition: 0, beforeOffset: 9 });
  await until(async () => (await call("GET /groups/emptied")).body.isMinimumAge);
  await call("POST /topics/emptied/purge", { partition: 0, beforeOffset: 10 });
  expect((await call("GET /groups/emptied")).body).toMatchObject({
    lag: 2,
    lagSeconds: null,
    offsets: [{ offset: 8, startOffset: 10 }],
  });
  await own("POST /offsets", { offsets: [{ topic: "emptied", partition: 0, offset: 999 }] });
  const unknown = { lag: null, lagSeconds: null };
  expect((await call("GET /groups/emptied")).body).toMatchObject(unknown);
});

test("unread records with a timestamp in the future have no age", async () => {
  const own = await topicWith("ahead", 1);
  await own("POST /offsets", { offsets: [{ topic: "ahead", partition: 0, offset: 0 }] });
  await call("POST /topics/ahead/records", { records: [{ value: "x", timestamp: Date.now() + 1_800_000 }] });
  expect((await call("GET /groups/ahead")).body).toMatchObject({ lag: 1, lagSeconds: null });
});

async function readAndReset(own) {
  const connection = rawConnection(cluster.nodes[0]);
  await connection.send(`GET ${own.path}/records?timeout=5000 HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  connection.socket.resetAndDestroy();
  await until(() => connection.socket.closed);
  await call("GET //healthz");
}

test("a REST Proxy consumer gets the records of a response again whose connection was reset", async () => {
  const own = await topicWith("cut", 200);
  await readAndReset(own);
  expect(valuesOf((await own("GET /records?timeout=1000")).body)).toEqual(numbers(200));
});

test("a REST Proxy consumer advances although every connection is reset", async () => {
  const own = await topicWith("always", 5);
  for (let n = 0; n < 4; n++) await readAndReset(own);
  expect((await own("GET /records?timeout=50")).body).toEqual([]);
});

test("every node previews a retention, and undoes a reset", async () => {
  const own = await topicWith("undo", 10);
  await own("POST /offsets", { offsets: [{ topic: "undo", partition: 0, offset: 3 }] });
  const reset = (through, to) => through("POST /groups/undo/reset-offsets", { to });
  expect((await reset(call, "previous")).body.message).toContain("knows of no reset");
  for (const through of cluster.http) {
    const preview = async (query) => (await through(`GET /topics/undo/retention-preview?${query}`)).body;
    expect(await preview("retentionMs=3600000")).toEqual({ records: 0, bytes: 0, groups: [], hasAllGroups: true });
    const bytes = 3 * cluster.nodes[0].services.replicas.get("undo", 0).log.sizeBytes;
    expect(await preview("retentionBytes=0")).toMatchObject({
      records: 10,
      bytes,
      groups: [{ id: "undo", records: 6 }],
    });
    await reset(call, "latest");
    expect((await reset(through, "previous")).body.offsets).toMatchObject([{ previous: 10, offset: 4 }]);
    expect((await through("GET /brokers/2/space")).body.items).toMatchObject([{ limitedBy: "disk" }]);
  }
  expect((await call("GET /brokers/9/space")).status).toBe(404);
});

test("a retention's preview counts nothing for a group in a partition where it has no offset", async () => {
  await call("POST /topics", { name: "partial", partitions: 2, replicationFactor: 3 });
  await cluster.settled();
  for (const partition of [0, 1]) {
    const records = numbers(5).map((n) => ({ value: String(n), partition }));
    await until(async () => (await call("POST /topics/partial/records", { records })).status === 200);
  }
  const own = await instance(call, "partial");
  await own("POST /offsets", { offsets: [{ topic: "partial", partition: 0, offset: 2 }] });
  const { body } = await call("GET /topics/partial/retention-preview?retentionBytes=0");
  expect(body).toMatchObject({ records: 10, groups: [{ id: "partial", records: 2 }] });
});

test("the records that a share group has acknowledged are in neither its age nor the warnings of retention", async () => {
  await call("POST /topics", { name: "jobs", partitions: 1 });
  const send = (timestamp, count) =>
    until(async () => {
      const records = numbers(count).map((n) => ({ value: String(n), timestamp }));
      return (await call("POST /topics/jobs/records", { records })).status === 200;
    });
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`],
    logLevel: logLevel.NOTHING,
  });
  await using worker = kafka.shareConsumer({ groupId: "workers" });
  await worker.subscribe({ topics: ["jobs"] });
  await worker.run({ eachMessage() {} });
  const group = async () => (await call("GET /groups/workers")).body;
  await until(async () => (await group()).offsets?.[0]?.offset === 0);
  await send(Date.now() - 86_400_000, 50);
  await until(async () => (await group()).lag === 0);
  await worker.disconnect();
  await send(Date.now(), 1);

  const { lag, lagSeconds, offsets } = await group();
  expect([lag, offsets[0].offset < 50, lagSeconds < 3_600]).toEqual([1, true, true]);
  const preview = async (query) => (await call(`GET /topics/jobs/retention-preview?${query}`)).body;
  expect(await preview("retentionMs=3600000")).toMatchObject({ records: 50, groups: [] });
  expect(await preview("retentionBytes=0")).toMatchObject({ records: 51, groups: [{ id: "workers", records: 1 }] });
});
