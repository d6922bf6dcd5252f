import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority } from "../../../common/security/testing/certificates.ts";
import { startBroker } from "../../../test-broker/kit/index.ts";
import { ConfigError, RetriableError } from "../../api/errors.ts";
import { startTestWorker } from "../../testing/test-worker.ts";
import { recordsOf, startSink, validated } from "../sink-support/testing/sink.ts";
import connector from "./connector.ts";

const cleanups = [];
afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));

const status = (code, headers = {}, text = "") => new Response(text, { status: code, headers });
const values = (...list) =>
  recordsOf(
    "t",
    list.map((value) => ({ value })),
  );

function serve(respond = () => status(200), tls = undefined) {
  const requests = [];
  async function fetch(request) {
    const { method, headers } = request;
    const path = request.url.slice(server.url.origin.length);
    requests.push({ method, path, headers: Object.fromEntries(headers), body: await request.text() });
    return respond(requests.at(-1), requests.length);
  }
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch, tls });
  cleanups.push(() => void server.stop(true));
  return { url: server.url.origin, requests, bodies: () => requests.map(({ body }) => body) };
}

async function start(respond, settings = {}, path = "/") {
  const server = serve(respond);
  const raw = { "http.api.url": server.url + path, "errors.tolerance": "all", ...settings };
  return { ...server, ...(await startSink(connector, raw)) };
}

test("sends batches of JSON in order, limited by count and by size", async () => {
  const settings = { "request.body.format": "json", "batch.max.size": "3", "batch.max.bytes": "30" };
  const sink = await start(undefined, { ...settings, "request.method": "put" });
  await sink.deliver(values(1, "a\n", null, { b: true }, 2n ** 63n - 1n, "x".repeat(30), 5));
  expect(sink.bodies()).toEqual(['[1,"a\\n",{"b":true}]', "[9223372036854775807]", `["${"x".repeat(30)}"]`, "[5]"]);
  expect(sink.requests[0]).toMatchObject({ method: "PUT", headers: { "content-type": "application/json" } });
});

test("sends text and bytes as they are, between a prefix and a suffix", async () => {
  const settings = { "batch.max.size": "9", "batch.prefix": "<", "batch.suffix": ">", "batch.separator": "\\n" };
  const sink = await start(undefined, settings);
  await sink.deliver(values("é", Buffer.from("b"), { c: 1 }));
  expect(sink.bodies()).toEqual(['<é\nb\n{"c":1}>']);
});

test("a record's text stays text in the URL and in a header", async () => {
  const settings = { headers: `X-Key: \${key}|X-Url: http://a:1`, "batch.max.size": "9" };
  const sink = await start(undefined, settings, `/\${topic}/\${key}?q=\${a.b}`);
  const keys = ["../x?y#z", "a\r\nX-Evil: é%", "..", ".", "", null, "\ud800", "k".repeat(9000)];
  const records = keys.map((key) => ({ key, value: { a: { b: "1&c=$&" } } }));
  await sink.deliver(recordsOf("t", records));
  expect(sink.requests.map(({ path, headers }) => [path, headers["x-key"], headers["x-url"]])).toEqual([
    ["/t/..%2Fx%3Fy%23z?q=1%26c%3D%24%26", "../x?y#z", "http://a:1"],
    ["/t/a%0D%0AX-Evil%3A%20%C3%A9%25?q=1%26c%3D%24%26", "a%0D%0AX-Evil: %C3%A9%25", "http://a:1"],
  ]);
  expect(sink.seen.rejected.map(({ offset }) => offset)).toEqual([2, 3, 4, 5, 6, 7]);
});

test("a tombstone can be a DELETE, for which 404 is success, or an error", async () => {
  const sink = await start(() => status(404), { "behavior.on.null.values": "delete" }, `/\${key}`);
  await sink.deliver(recordsOf("t", [{ key: 7 }, { key: 8, value: "x" }]));
  expect(sink.requests.map(({ method, path }) => `${method} ${path}`)).toEqual(["DELETE /7", "POST /8"]);
  expect(sink.seen.rejected.map(({ offset }) => offset)).toEqual([1]);
  const failing = await start(undefined, { "behavior.on.null.values": "fail" });
  await failing.deliver(values(null));
  expect(failing.seen.rejected[0].message).toContain("null");
});

test("a tombstone pauses its partition, unless a setting says what it does", async () => {
  const sink = await start(undefined, { "errors.tolerance": "none" });
  await sink.deliver(values("a", null, "b"));
  await sink.deliver([]);
  expect(sink.bodies()).toEqual(["a"]);
  expect(sink.seen.warning).toMatch(/paused at offset 1.*behavior.on.null.values=delete/);
  const ignoring = await start(undefined, { "errors.tolerance": "none", "behavior.on.null.values": "ignore" });
  await ignoring.deliver(values("a", null, "b"));
  expect([ignoring.bodies(), ignoring.seen.warning]).toEqual([["a", "b"], null]);
});

test("a retry backs off, obeys Retry-After up to the limit, and does not repeat earlier requests", async () => {
  const farAway = new Date(Date.now() + 86_400_000).toUTCString();
  const failures = [[500], [503, "nonsense"], [429, "7"], [429, farAway], [503, "9".repeat(400)]];
  const respond = (_, n) => {
    const [code = 204, after] = failures[n - 2] ?? [];
    return status(code, after ? { "retry-after": after } : {});
  };
  const sink = await start(respond, { "retry.backoff.ms": "100" });
  const [first, second, ...rest] = await sink.deliver(values("a", "b", "c"));
  expect(first).toBeWithin(80, 101);
  expect(second).toBeWithin(160, 201);
  expect(rest).toEqual([7000, 60_000, 60_000]);
  expect(sink.bodies().join("")).toBe("abbbbbbc");
  expect(sink.seen).toMatchObject({ rejected: [], warning: null });
});

test("only the bad record of a batch becomes a dead letter, also across a retry", async () => {
  const respond = ({ body }, n) =>
    n === 4 ? status(503) : body.includes("!") ? status(422, {}, "no\nway") : status(200);
  const sink = await start(respond, { "batch.max.size": "4" });
  await sink.deliver(values("a", "b", "!", "d"));
  expect(sink.bodies()).toEqual(["a,b,!,d", "a,b", "!,d", "!", "!", "d"]);
  expect(sink.seen.rejected).toEqual([{ offset: 2, message: `POST to ${sink.url}: status 422: no way` }]);
});

test("a rebalance during a retry repeats no request", async () => {
  const sink = await start((_, n) => status(n === 2 ? 503 : 200));
  const [a, b] = values("a", "b");
  await expect(sink.task.put([a, ...recordsOf("revoked", [{ value: "x" }]), b])).rejects.toThrow("503");
  sink.task.close([{ topic: "revoked", partition: 0 }]);
  await sink.task.put([a, b]);
  expect(sink.bodies()).toEqual(["a", "x", "b"]);
});

test("in a worker, a retry waits and a rejected record reaches the dead-letter topic", async () => {
  const server = serve(({ body }, n) => status(n === 1 ? 503 : body === "bad" ? 400 : 200));
  const broker = await startBroker();
  const worker = await startTestWorker({ brokers: broker.brokers });
  cleanups.push(() => worker.close().finally(() => broker.stop()));
  await broker.createTopic({ name: "t", partitions: 1 });
  await broker.seed("t", ["a", "bad", "c"]);
  const sink = await worker.run("http", {
    "connector.class": connector.className,
    topics: "t",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "http.api.url": server.url,
    "retry.backoff.ms": "1",
    "errors.tolerance": "all",
    "errors.deadletterqueue.topic.name": "dead",
    "errors.deadletterqueue.topic.replication.factor": "1",
  });
  await sink.until(() => server.requests.length === 4);
  await sink.until(async () => (await broker.read("dead")).length > 0);
  expect(server.bodies()).toEqual(["a", "a", "bad", "c"]);
  expect((await broker.read("dead")).map(({ value }) => value)).toEqual(["bad"]);
}, 120_000);

test.each([401, 403, 404, 429, 503])("a lasting %d fails the task, and makes no dead letters", async (code) => {
  const sink = await start(() => status(code), { "max.retries": "2" });
  await expect(sink.deliver(values("a"))).rejects.toThrow(`status ${code}`);
  expect([sink.requests.length, sink.seen.rejected]).toEqual([code >= 429 ? 3 : 1, []]);
});

test.each([401, 503])("without a written limit, the task outlasts a %d", async (code) => {
  let failures = 20;
  const sink = await start(() => status(failures-- > 0 ? code : 200));
  expect([(await sink.deliver(values("a"))).length, sink.seen.rejected, sink.seen.warning]).toEqual([20, [], null]);
});

test("a lasting 500 makes dead letters, and behavior.on.error=log drops", async () => {
  const sink = await start(() => status(500), { "max.retries": "1" });
  await sink.deliver(values("a", "b"));
  expect([sink.bodies().join(""), sink.seen.rejected.length]).toEqual(["aabb", 2]);
  const dropping = await start(() => status(403), { "behavior.on.error": "log" });
  await dropping.deliver(values("a"));
  expect(dropping.seen.logs).toEqual([expect.stringContaining("Dropping offset 0 of t-0")]);
});

test("a request times out, and a stop drops no record", async () => {
  const hang = () => new Promise(() => {});
  const sink = await start(hang, { "http.request.timeout.ms": "20" });
  await expect(sink.task.put(values("a"))).rejects.toThrow("no response in 20 ms");
  const abort = () => stopped.abort.abort() ?? hang();
  const stopped = await start(abort, { "max.retries": "0", "behavior.on.error": "ignore" });
  await expect(stopped.task.put(values("a"))).rejects.toBeInstanceOf(RetriableError);
});

test("an endless response is not read to its end, and an error shows no secret", async () => {
  const respond = ({ headers }) => {
    const start = (controller) => controller.enqueue(Buffer.from(`${headers.authorization} k3y-value `.repeat(9000)));
    return new Response(new ReadableStream({ start }), { status: 400 });
  };
  const settings = { "auth.type": "basic", "connection.user": "u", "connection.password": "pässword" };
  const more = { headers: "X-Api-Key: k3y-value", "http.request.timeout.ms": "9999999" };
  const sink = await start(respond, { ...settings, ...more }, "/?token=url-token");
  await sink.deliver(values("a"));
  expect(sink.requests[0].headers.authorization).toBe("Basic dTpww6Rzc3dvcmQ=");
  expect(sink.seen.rejected[0].message).toStartWith(`POST to ${sink.url}: status 400: Basic [hidden] [hidden] Basic`);
  expect(sink.seen.rejected[0].message.length).toBeLessThan(700);
});

test("only a redirect that keeps the method and the origin is followed", async () => {
  const other = serve();
  for (const [code, location, count] of [
    [301, "/b", 1],
    [302, "/b", 1],
    [303, "/b", 1],
    [307, other.url, 1],
    [308, "/", 6],
  ]) {
    const sink = await start(({ path }) => (path === "/" ? status(code, { location }) : status(200)));
    await expect(sink.deliver(values("a"))).rejects.toThrow(`status ${code}`);
    expect(sink.requests.length).toBe(count);
  }
  expect(other.requests).toEqual([]);
  const sink = await start(({ path }) => (path === "/" ? status(307, { location: "/b" }) : status(200)));
  await sink.deliver(values("a"));
  expect(sink.requests[1]).toMatchObject({ method: "POST", path: "/b", body: "a" });
});

test("an OAuth token is reused, and renewed when it is rejected", async () => {
  const issuer = serve((_, n) => (n < 3 ? Response.json({ access_token: `token${n}` }) : status(400)));
  const oauth = { "oauth2.token.url": issuer.url, "oauth2.client.id": "id", "oauth2.client.secret": "secret" };
  const sink = await start((_, n) => status(n === 3 || n === 5 ? 401 : 200), { "auth.type": "OAUTH2", ...oauth });
  await sink.deliver(values("a", "b", "c"));
  expect(sink.requests.map(({ headers }) => headers.authorization.at(-1)).join("")).toBe("1112");
  expect(issuer.requests[0]).toMatchObject({
    body: "grant_type=client_credentials",
    headers: { authorization: `Basic ${btoa("id:secret")}` },
  });
  await expect(sink.deliver(values("d"))).rejects.toThrow(`Token request to ${issuer.url}: status 400`);
});

test("a server's certificate is verified, against the given CA if there is one", async () => {
  const authority = new Authority();
  const issued = authority.issue({ subject: [{ shortName: "CN", value: "api" }], hosts: ["127.0.0.1"] });
  const server = serve(undefined, { cert: issued.certificate, key: issued.key });
  const folder = mkdtempSync(join(tmpdir(), "http-sink-"));
  cleanups.push(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "ca.pem"), authority.certificate);
  const settings = { "http.api.url": server.url, "max.retries": "0" };
  await expect((await startSink(connector, settings)).deliver(values("a"))).rejects.toThrow("UNABLE_TO_VERIFY");
  const trusting = await startSink(connector, { ...settings, "https.ssl.truststore.location": join(folder, "ca.pem") });
  await trusting.deliver(values("b"));
  expect(server.bodies()).toEqual(["b"]);
});

test("a pipe as the truststore is rejected, and not waited for", async () => {
  const folder = mkdtempSync(join(tmpdir(), "odradek-http-sink-"));
  const pipe = join(folder, "ca.pem");
  expect(Bun.spawnSync(["mkfifo", pipe]).exitCode).toBe(0);
  const started = startSink(connector, { "http.api.url": "https://127.0.0.1/", "https.ssl.truststore.location": pipe });
  await expect(started.finally(() => rmSync(folder, { recursive: true }))).rejects.toThrow("must be a readable file");
});

test.each([
  ["http.api.url", "file:///x"],
  ["http.api.url", `http://\${key}/`],
  ["http.api.url", `http://127.0.0.1\${key}`],
  ["http.api.url", "http://u:p@127.0.0.1/"],
  ["headers", "no colon"],
  ["headers", "A: b\nC: d"],
  ["headers", "Content-Length: 1"],
  ["auth.type", "BASIC"],
  ["retry.on.status.codes", "500-400"],
  ["regex.patterns", "a"],
  ["ssl.enabled", "true"],
  ["https.ssl.truststore.certificates", "-----BEGIN CERTIFICATE-----"],
  ["https.ssl.enabled.protocols", "TLSv1.3"],
  ["https.ssl.cipher.suites", "TLS_AES_256_GCM_SHA384"],
])("%s=%j is rejected", async (name, value) => {
  const raw = { "http.api.url": "http://127.0.0.1/", [name]: value };
  await expect(validated(connector, raw)).rejects.toBeInstanceOf(ConfigError);
});

test("a rejected record pauses its partition until the server takes it, and the others go on", async () => {
  let isRepaired = false;
  const taken = [];
  const { url } = serve(({ body }) =>
    body.includes("bad") && !isRepaired ? status(422, {}, "no") : taken.push(body) && status(200),
  );
  await using broker = await startBroker({ topics: [{ name: "t", partitions: 2 }] });
  const seed = (partition, ...list) =>
    broker.seed(
      "t",
      list.map((value) => ({ partition, value })),
    );
  await seed(0, "a", "bad", "b");
  const worker = await startTestWorker({
    brokers: broker.brokers,
    properties: { "value.converter": "StringConverter" },
  });
  try {
    const config = { "connector.class": connector.className, topics: "t", "http.api.url": url, "batch.max.size": "9" };
    const sink = await worker.run("paused", { ...config, "errors.retry.delay.max.ms": "100" });
    await sink.until(() => sink.progress().warning);
    await seed(0, "c");
    await seed(1, "other");
    await sink.until(() => taken.includes("other") && sink.progress().lag === 3);
    expect([taken, sink.progress().warning]).toEqual([
      ["a", "other"],
      expect.stringMatching(/offset 1 of t-0.*422: no/),
    ]);
    isRepaired = true;
    await sink.until(() => sink.progress().lag === 0);
    expect([taken.join(), sink.progress().warning]).toEqual(["a,other,bad,b,c", null]);
  } finally {
    await worker.close();
  }
}, 200_000);

test("a task that stops in the middle of its records ends its request, and the next sends only the others", async () => {
  const stopping = Promise.withResolvers();
  const { url, bodies } = serve(({ body }) => (body === "b" ? stopping.promise : status(200)));
  await using broker = await startBroker({ topics: [{ name: "t" }] });
  await broker.seed("t", ["a", "b", "c"]);
  const worker = await startTestWorker({
    brokers: broker.brokers,
    properties: { "value.converter": "StringConverter" },
  });
  try {
    const config = { "connector.class": connector.className, topics: "t", "http.api.url": url };
    const first = await worker.run("stopped", config);
    await first.until(() => bodies().includes("b"));
    const stopped = first.stop();
    stopping.resolve(status(200));
    await stopped;
    await (await worker.run("stopped", config)).until(() => bodies().includes("c"));
    expect(bodies()).toEqual(["a", "b", "c"]);
  } finally {
    await worker.close();
  }
}, 200_000);

test("a batch that keeps getting a 500 has one series of retries, and pauses at its bad record", async () => {
  const settings = { "errors.tolerance": "none", "batch.max.size": "8", "max.retries": "2" };
  const sink = await start(({ body }) => status(body.includes("x") ? 500 : 200), settings);
  expect(await sink.deliver(values(..."abcdexgh"))).toHaveLength(2);
  expect([sink.bodies().filter((body) => !body.includes("x")), sink.seen.warning]).toEqual([
    ["a,b,c,d", "e"],
    expect.stringContaining("paused at offset 5"),
  ]);
});
