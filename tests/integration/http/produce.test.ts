/** A success status means that every valid record is stored, and an invalid record fails alone. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startHttpCluster } from "../../harness/http.ts";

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

let topicCount = 0;
async function create(settings = {}, partitions = 1) {
  const name = `topic-${topicCount++}`;
  expect((await call("POST /topics", { name, partitions, settings })).status).toBe(201);
  return name;
}
const proxyType = (format) => ({ "content-type": `application/vnd.kafka.${format}.v2+json` });
const proxy = (topic, body, format = "json") => call(`POST //topics/${topic}`, body, proxyType(format));
const stored = async (topic) => (await call(`GET /topics/${topic}/records?limit=1000`)).body.records;
const countIn = async (topic) => (await call(`GET /topics/${topic}`)).body.records;

test("a long line in a log shipper's flush fails alone", async () => {
  const topic = await create();
  const lines = Array.from({ length: 301 }, (_, n) => ({ value: { n, log: n === 7 ? "y".repeat(1_200_000) : "ok" } }));
  const { status, body } = await proxy(topic, { records: lines });
  expect(status).toBe(200);
  expect(body.offsets[7]).toMatchObject({
    offset: null,
    error_code: 50002,
    error: expect.stringContaining("records/7"),
  });
  expect(body.offsets.toSpliced(7, 1).map(({ offset }) => offset)).toEqual([...Array(300).keys()]);
  expect((await stored(topic)).map(({ value }) => JSON.parse(value))).toEqual(
    lines.toSpliced(7, 1).map(({ value }) => value),
  );
});

const good = '{"key":"YQ==","value":"Yg=="}';
const latin1 = (text) => new Blob([Buffer.from(text, "latin1")]);
test.each([
  ["too large only with its overhead", { "max.message.bytes": "500" }, "json", `{"value":"${"x".repeat(490)}"}`],
  [
    "larger than a segment",
    { "max.message.bytes": "5000000", "segment.bytes": "1048576" },
    "json",
    `{"value":"${"x".repeat(2e6)}"}`,
  ],
  ["without a key in a compacted topic", { "cleanup.policy": "compact" }, "json", '{"value":1}'],
  ["for a partition that does not exist", {}, "json", '{"partition":5}'],
  ["for a negative partition", {}, "json", '{"partition":-1}'],
  ["that is no object", {}, "json", "null"],
  ["nested a million levels deep", {}, "json", `{"value":${"[".repeat(1e6)}${"]".repeat(1e6)}}`],
  ["with an endless number", {}, "json", `{"value":0.${"3".repeat(5_000)}}`],
  ["that is not UTF-8", {}, "json", '{"value":{"log":"caf\xe9"}}'],
  ["that is not base64", {}, "base64", '{"value":"*"}'],
  ["that is no string", {}, "base64", '{"value":{}}'],
])("a record %s fails alone on both routes", async (_, settings, format, bad) => {
  const topic = await create(settings);
  const records = `"records":[${good},${bad},${good}]`;
  const proxied = await call(`POST //topics/${topic}`, "", proxyType(format === "json" ? format : "binary"), {
    body: latin1(`{${records}}`),
  });
  expect(proxied).toMatchObject({
    status: 200,
    body: { offsets: [{ offset: 0 }, { error_code: 50002 }, { offset: 1 }] },
  });
  const own = await call(
    `POST /topics/${topic}/records`,
    "",
    {},
    { body: latin1(`{${records},"format":"${format}"}`) },
  );
  const failed = { message: expect.stringContaining("body/records/1") };
  expect(own).toMatchObject({ status: 207, body: { offsets: [{ offset: 2 }, failed, { offset: 3 }] } });
  expect(await countIn(topic)).toBe(4);
});

test("a timestamp out of range, an unknown field and a bad header fail alone", async () => {
  const topic = await create({ "message.timestamp.before.max.ms": "600000" });
  const bad = [{ timestamp: 1 }, { timestamp: Date.now() + 1e9 }, { vaule: "a" }, { headers: [{ key: 1 }] }];
  const { status, body } = await call(`POST /topics/${topic}/records`, { records: bad.flatMap((each) => [each, {}]) });
  expect(status).toBe(207);
  expect(body.offsets.map(({ offset, error }) => offset ?? error)).toEqual([
    "INVALID_TIMESTAMP",
    0,
    "INVALID_TIMESTAMP",
    1,
    "INVALID_REQUEST",
    2,
    "INVALID_REQUEST",
    3,
  ]);
});

test("an old timestamp fails alone while the node waits for a second clock", async () => {
  const waiting = await startHttpCluster(1);
  try {
    const [send] = waiting.http;
    await send("POST /topics", { name: "t", partitions: 1, settings: { "message.timestamp.before.max.ms": "600000" } });
    const { clusterClock } = waiting.nodes[0].services;
    clusterClock.expectOtherClocks();
    const { body } = await send("POST /topics/t/records", { records: [{}, { timestamp: 1_000_000 }, {}] });
    expect(body.offsets.map(({ offset, error }) => offset ?? error)).toEqual([0, "INVALID_TIMESTAMP", 1]);
    // The leader would reject the record too, but its message does not name the setting.
    expect(body.offsets[1].message).toContain("message.timestamp.before.max.ms");
    expect(clusterClock.isAwaited).toBe(true);
  } finally {
    await waiting.stop();
  }
});

test("REST Proxy's route drops no member that it does not know", async () => {
  const topic = await create();
  const bad = [
    { key: "k", vaule: 1 },
    { value: 1, headers: [] },
    { value: 1, timestamp: 5 },
  ];
  const { body } = await proxy(topic, { records: [...bad, { value: 1 }], value_schema_id: null });
  expect(body.offsets.map(({ offset, error }) => offset ?? error.split(": ").at(-1))).toEqual([
    "vaule",
    "headers",
    "timestamp",
    0,
  ]);
  for (const name of ["partition", "format", "value_schemaid"]) {
    expect(await proxy(topic, { records: [{ value: 1 }], [name]: 1 })).toMatchObject({
      status: 400,
      body: { message: expect.stringContaining(name) },
    });
  }
  expect(await countIn(topic)).toBe(1);
});

test("a batch that the leader rejects is split until its records fit", async () => {
  // Random bytes grow when the leader compresses them, and with them a batch that just fitted.
  const topic = await create({ "max.message.bytes": "2000", "compression.type": "snappy" });
  const records = Array.from({ length: 6 }, () => ({ value: crypto.getRandomValues(Buffer.alloc(1_925)).toBase64() }));
  const small = { value: "YQ==" };
  const { status, body } = await proxy(topic, { records: records.flatMap((each) => [small, each]) }, "binary");
  expect(status).toBe(200);
  expect(body.offsets.map(({ offset, error_code }) => offset ?? error_code)).toEqual(
    records.flatMap((_, index) => [index, 50002]),
  );
});

test("100,000 records over many partitions keep their order, with every second one invalid", async () => {
  const topic = await create({ "cleanup.policy": "compact" }, 120);
  const records = Array.from({ length: 100_000 }, (_, n) => (n % 2 === 0 ? { key: n } : {}));
  const { status, body } = await proxy(topic, { records });
  const next = new Array(120).fill(0);
  const isRight = ({ partition, offset, error_code }, n) =>
    n % 2 === 0 ? offset === next[partition]++ : error_code === 50002;
  expect([status, body.offsets.length, body.offsets.every(isRight)]).toEqual([200, 100_000, true]);
  expect(await countIn(topic)).toBe(50_000);
});

test("JSON is stored as REST Proxy stores it, and read back as stored", async () => {
  const topic = await create();
  const record =
    '{"key": {"shop":"b", "3":2.0}, "value": {"sum":10.50, "by":{"404":1,"200":1e2}, "a":1, "a":"\\u00e9\\/"}}';
  await proxy(topic, `{"records":[${record}]}`);
  await call(`POST /topics/${topic}/records`, `{"format":"json","records":[${record}]}`);
  const bytes = { key: '{"shop":"b","3":2.0}', value: '{"sum":10.5,"by":{"404":1,"200":100.0},"a":"é/"}' };
  expect(await stored(topic)).toMatchObject([bytes, bytes]);
  expect((await call(`GET /topics/${topic}/records?format=json`)).text).toContain(
    `"key":${bytes.key},"keyEncoding":"json","value":${bytes.value},`,
  );
});

test("long values are read back whole in every format", async () => {
  const topic = await create();
  const value = JSON.stringify({ text: 'é€😀"\0'.repeat(20_000) }, null, 1);
  await call(`POST /topics/${topic}/records`, { records: [{ value }] });
  const read = async (format) => (await call(`GET /topics/${topic}/records?format=${format}`)).body.records[0].value;
  expect(await read("text")).toBe(value);
  expect(await read("json")).toEqual(JSON.parse(value));
  expect(await read("base64")).toBe(Buffer.from(value).toString("base64"));
});

test("a client that asks for JSON never gets the console's page", async () => {
  for (const accept of ["application/json", "application/vnd.kafka.v2+json", "application/json, text/plain, */*"]) {
    for (const path of ["topics/absent", "topics/absent/partitions", "topics/absent/other", "groups/absent"]) {
      expect(await call(`GET //${path}`, undefined, { accept })).toMatchObject({
        status: 404,
        body: { error: expect.any(String) },
      });
    }
  }
  expect((await call("GET //topics/absent", undefined, { accept: "text/html,*/*" })).text).toContain("<html");
});
