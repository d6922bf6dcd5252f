/** The memory budget, and what is checked before a body is read. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { limits } from "../../../src/common/http/limits.ts";
import { basic, openTail, rawConnection, startHttpCluster, withUsers } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

const MIB = 1 << 20;
const original = { ...limits };
const admin = basic("admin");
let cluster = null;
let node = null;
const call = (route, body) => cluster.http[0](route, body, admin);
beforeAll(async () => {
  cluster = await startHttpCluster(1, withUsers(["stranger"]));
  [node] = cluster.nodes;
  await call("POST /topics/zeros/records", { records: [{}] });
});
afterEach(() => Object.assign(limits, original));
afterAll(async () => {
  await cluster.stop();
  expect(cluster.errors).toEqual([]);
});

const head = (route, headers, user = "admin") =>
  [`${route} HTTP/1.1`, "Host: localhost", `Authorization: ${basic(user).authorization}`, ...headers, "", ""].join(
    "\r\n",
  );
const upload = (route, bytes, user?, ...more) =>
  head(route, ["Content-Type: application/json", `Content-Length: ${bytes}`, ...more], user);
const PRODUCE = "POST /api/v1/topics/t/records";
const small = () => call("POST /topics/t/records", { records: [{ value: "a" }] });

/** Whether a body of this size would be read now. */
async function hasRoomFor(bytes) {
  using connection = rawConnection(node);
  return (await connection.send(upload(PRODUCE, bytes, "admin", "Expect: 100-continue"))) === 100;
}

/** Large requests then have 8 MiB and a little, so that room for a full body means that nothing else is held. */
function lowerBudget() {
  limits.memoryBytes = limits.memoryForSmallRequestsBytes + limits.bodyBytes + 64_000;
}
const isAllFree = () => hasRoomFor(limits.bodyBytes);

test.each([
  [PRODUCE, 403],
  ["POST /topics/t", 403],
  ["POST /api/v1/topics", 403],
  ["POST /api/v1/topics/t/partitions", 403],
  ["PATCH /api/v1/topics/t/settings", 403],
  ["POST /api/v1/acls", 403],
  ["POST /api/v1/groups/g/reset-offsets", 403],
  ["DELETE /api/v1/topics/t", 403],
  ["POST /nothing", 404],
])("%s is refused before its body is sent", async (route, status) => {
  for (const expectation of [[], ["Expect: 100-continue"]]) {
    using connection = rawConnection(node);
    expect(await connection.send(upload(route, 500_000, "stranger", ...expectation))).toBe(status);
  }
});

test("a client that sends a refused body anyway gets its response, and keeps its connection", async () => {
  using connection = rawConnection(node);
  const body = `{"records":[{"value":[${"{},".repeat(2_000_000)}0.5]}]}`;
  expect(await connection.send(upload(PRODUCE, body.length, "stranger") + body)).toBe(403);
  expect(await connection.send(head("GET /api/v1/session", []))).toBe(200);
});

test("bodies count by the bytes that have arrived", async () => {
  using held = new DisposableStack();
  const open = (text) => {
    const connection = held.use(rawConnection(node));
    connection.socket.write(text);
    return connection;
  };
  for (let count = 0; count < 32; count++) open(`${upload(PRODUCE, limits.bodyBytes)}{`);
  const chunked = head(PRODUCE, ["Content-Type: application/json", "Transfer-Encoding: chunked"]);
  const clients = Array.from({ length: 32 }, () => open(`${chunked}c\r\n{"records":[\r\n`));
  expect(await hasRoomFor(limits.bodyBytes)).toBe(true);
  const statuses = await Promise.all(clients.map(({ send }) => send("4\r\n{}]}\r\n0\r\n\r\n")));
  expect(statuses).toEqual(new Array(32).fill(200));
});

test("a chunked body beyond the limit gets 413", async () => {
  using connection = rawConnection(node);
  const chunks = `100000\r\n${" ".repeat(MIB)}\r\n`.repeat(9);
  const chunked = head(PRODUCE, ["Content-Type: application/json", "Transfer-Encoding: chunked"]);
  expect(await connection.send(chunked + chunks)).toBe(413);
});

test("a stalled upload holds its bytes until it closes, and small requests go on", async () => {
  lowerBudget();
  await until(isAllFree);
  {
    using stalled = rawConnection(node);
    stalled.socket.write(upload(PRODUCE, 7 * MIB) + " ".repeat(7 * MIB - 1));
    await until(async () => !(await hasRoomFor(2 * MIB)));
    const refused = await call("POST /topics/t/records", { records: [{ value: "x".repeat(900_000) }] });
    expect([refused.status, refused.headers.get("retry-after")]).toEqual([429, "1"]);
    expect((await small()).status).toBe(200);
  }
  await until(isAllFree);
});

test("a response counts until its client has read it, and a read waits for that memory", async () => {
  const records = new Array(250).fill({ value: Buffer.alloc(20_000).toBase64() });
  expect((await call("POST /topics/zeros/records", { format: "base64", records })).status).toBe(200);
  lowerBudget();
  const path = "/topics/zeros/records?limit=1000";
  let waiting = null;
  {
    // As text, the 5 MB of zero bytes take 30 MB: more than the kernel buffers.
    using slow = rawConnection(node);
    slow.socket.once("data", () => slow.socket.pause());
    expect(await slow.send(head(`GET /api/v1${path}`, []))).toBe(200);
    limits.waitMs = 60_000;
    waiting = call(`GET ${path}`);
    expect((await small()).status).toBe(200);
    limits.waitMs = 200;
    expect((await call(`GET ${path}`)).status).toBe(429);
  }
  expect((await waiting).body.records).toHaveLength(251);
  await until(isAllFree);
});

test("a tail that lacks memory waits, and loses no record", async () => {
  await call("POST /topics/tailed/records", { records: [{ value: "first" }] });
  const tail = await openTail(node, "/topics/tailed/records?from=earliest", admin);
  expect((await tail.next()).data.value).toBe("first");
  // Enough for the fetch, but not for all of its records.
  Object.assign(limits, { memoryBytes: 450_000, memoryForSmallRequestsBytes: 0 });
  const records = Array.from({ length: 100 }, (_, n) => ({ value: String(n) }));
  for (let count = 0; count < 10; count++) {
    await until(async () => (await call("POST /topics/tailed/records", { records })).status === 200);
  }
  for (let offset = 1; offset <= 1_000; offset++) expect((await tail.next()).data.offset).toBe(offset);
  tail.close();
});

test("incomplete headers count, and a connection that they do not fit is closed", async () => {
  limits.memoryBytes = 100_000;
  using connection = rawConnection(node);
  expect(await connection.send(`GET /healthz HTTP/1.1\r\nLong: ${"x".repeat(60_000)}`)).toBeUndefined();
});

test("a flood of pipelined requests closes its connection", async () => {
  using connection = rawConnection(node);
  const tail = head("GET /api/v1/topics/zeros/records", ["Accept: text/event-stream"]);
  connection.socket.write(tail + "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(10_000));
  await until(() => connection.socket.closed);
  lowerBudget();
  await until(isAllFree);
});
