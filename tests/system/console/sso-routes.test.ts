/** Single sign-on without a browser: every route of three nodes, for each kind of caller. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { basic, openTail, startHttpCluster, withUsers } from "../../harness/http.ts";
import { root } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { startMockWorker } from "../../integration/http/connect-worker.ts";
import { startProvider } from "./identity-provider.ts";

/** No request goes there: `signIn` stands in for the proxy. */
const CONSOLE = "https://kafka.example.org";
const admin = basic("admin");
const worker = startMockWorker();
let cluster = null;
let provider = null;
const callers = {};

/** Follows the redirects as a browser does, through another node at each step. */
async function signIn(user, { start = "/topics?q=a", at = [0, 1, 2], change = (url) => url } = {}) {
  const jar = new Map();
  const cookies = () => [...jar].map((pair) => pair.join("=")).join("; ");
  let [url, body, step] = [CONSOLE + start, undefined, 0];
  for (;;) {
    const isConsole = url.startsWith(`${CONSOLE}/`);
    if (!isConsole && !url.startsWith(provider.issuer)) throw new Error(`Redirected to ${url}`);
    const target = isConsole ? change(url.replace(CONSOLE, cluster.nodes[at[step++ % at.length]].httpUrl)) : url;
    const headers = { accept: "text/html", cookie: cookies() };
    const response = await fetch(target, { method: body ? "POST" : "GET", body, headers, redirect: "manual" });
    for (const header of response.headers.getSetCookie()) jar.set(...header.split(";")[0].split("="));
    const [location, text] = [response.headers.get("location"), await response.text()];
    body = !isConsole && location === null && response.ok ? `user=${user}` : undefined;
    if (location !== null) url = new URL(location, url).href;
    else if (body === undefined)
      return { url, status: response.status, text, headers: { cookie: cookies(), origin: CONSOLE } };
  }
}

beforeAll(async () => {
  provider = await startProvider(CONSOLE);
  const settings = {
    ...withUsers([]),
    "odradek.audit.enable": "true",
    "odradek.connect.urls": worker.url,
    "odradek.sso.console.url": CONSOLE,
    "odradek.sso.issuer.url": provider.issuer,
    "odradek.sso.allowed.principals": "User:*",
    "odradek.sso.client.id": "odradek",
    "odradek.sso.client.secret": "change-me",
    "odradek.sso.session.secret": "s".repeat(32),
    "odradek.sso.scopes": "profile,email",
    "odradek.sso.user.claim": "email",
  };
  // A session from the third node lasts a second.
  cluster = await startHttpCluster(3, settings, [{}, {}, { "odradek.sso.session.ms": "1000" }]);
  for (const preset of ["viewer", "operator"])
    await cluster.http[0]("POST /acls/preset", { principal: `Group:${preset}`, preset }, admin);
  await cluster.settled();
  callers.expired = (await signIn("operator.eve", { at: [2], start: "/auth/login?next=/healthz" })).headers;
  callers.viewer = (await signIn("viewer.vera", { at: [0, 1] })).headers;
  callers.operator = (await signIn("operator.olga", { at: [0, 1] })).headers;
  await until(async () => (await cluster.http[0]("GET /session", undefined, callers.expired)).status === 401);
});
afterAll(async () => {
  await cluster.stop();
  provider.stop();
  await worker.stop();
});

test("a sign-in passes through any nodes, and returns to its page and to no other site", async () => {
  const { url, status, headers } = await signIn("viewer.vera", { at: [2, 0, 1] });
  expect([url, status]).toEqual([`${CONSOLE}/topics?q=a`, 200]);
  const session = (await cluster.http[2]("GET /session", undefined, headers)).body;
  expect(session).toMatchObject({ principal: "User:vera@example.org", groups: ["Group:viewer"], isSignedIn: true });
  for (const next of ["//other.example", "https://kafka.example.org.other.example/", "javascript:1"]) {
    expect((await signIn("viewer.vera", { start: `/auth/login?next=${next}`, at: [0] })).url).toBe(`${CONSOLE}/`);
  }
});

test.each([
  ["a refusal", "", (url) => url, 502],
  ["another attempt's state", "viewer.vera", (url) => url.replace("state=", "state=x"), 403],
  ["a wrong code", "viewer.vera", (url) => url.replace("code=", "code=x"), 502],
])("%s gives no session", async (_, user, change, expected) => {
  const { status, text, headers } = await signIn(user, { change });
  expect([status, text]).toEqual([expected, expect.stringContaining("Not signed in")]);
  expect((await cluster.http[0]("GET /session", undefined, headers)).status).toBe(401);
});

test("a change needs the console's origin; scripts keep Basic; a browser is asked for a password only on request", async () => {
  const create = async (headers) => (await cluster.http[0]("POST /topics", { name: "forged" }, headers)).status;
  const { cookie } = callers.operator;
  expect([
    await create({ cookie }),
    await create({ cookie, origin: "https://other.example" }),
    await create(admin),
  ]).toEqual([403, 403, 201]);
  const challenge = async (route, headers) =>
    (await cluster.http[0](route, undefined, headers)).headers.get("www-authenticate");
  expect(await challenge("GET /topics", { "sec-fetch-site": "same-origin" })).toBeNull();
  expect(await challenge("GET /topics", {})).toStartWith("Basic");
  expect(await challenge("GET //?login=password", { accept: "text/html", "sec-fetch-site": "none" })).toStartWith(
    "Basic",
  );
});

test("signing out, or an operator, ends a user's sessions and tails on every node", async () => {
  await cluster.http[0]("POST /topics", { name: "tailed" }, admin);
  const statuses = (headers) =>
    Promise.all(cluster.http.map(async (call) => (await call("GET /session", undefined, headers)).status));
  for (const [node, call] of cluster.http.entries()) {
    await cluster.settled();
    const { headers } = await signIn("operator.otto", { at: [0] });
    expect(await statuses(headers)).toEqual([200, 200, 200]);
    const tail = await openTail(cluster.nodes[1], "/topics/tailed/records", headers);
    const ended = await (node === 0
      ? call("DELETE /users/otto@example.org/sessions", undefined, callers.operator)
      : call("DELETE /session", undefined, headers));
    expect([ended.status, (await call("GET /session", undefined, headers)).status]).toEqual([204, 401]);
    await cluster.settled();
    expect([await statuses(headers), await statuses(callers.operator)]).toEqual([
      [401, 401, 401],
      [200, 200, 200],
    ]);
    expect(await tail.next()).toMatchObject({ event: "failure", data: { error: "SASL_AUTHENTICATION_FAILED" } });
  }
});

const routes = [...readFileSync(join(root, "docs/generated/http-routes.md"), "utf8").matchAll(/^\| `(\w+ \S+)` \|/gm)]
  .map(([, route]) => route)
  .filter((route) => !/ \/(auth\/|healthz|readyz)|DELETE \/api\/v1\/session$/.test(route));

/** They only ask. */
const noChange = [
  "POST /api/v1/topics/{topic}/records/validate",
  "POST /subjects/{subject}",
  "POST /compatibility/subjects/{subject}/versions",
  "POST /compatibility/subjects/{subject}/versions/{version}",
];
/** REST Proxy's traffic does not take a session. */
const isProxyTraffic = (route) => /^POST (\/topics|.*\/v3)\/| \/consumers\//.test(route);
const isChange = (route) => !route.startsWith("GET") && !isProxyTraffic(route) && !noChange.includes(route);
/** A viewer has no Read or Write. */
const movesRecords = (route) => /\/(records|search)$/.test(route);

const acl = {
  resourceType: "TOPIC",
  resourceName: "x",
  patternType: "LITERAL",
  principal: "User:x",
  host: "*",
  operation: "READ",
  permission: "ALLOW",
};
/** Valid enough to reach the handler, on things that do not exist. */
const inputs = {
  "POST /api/v1/acls": acl,
  "DELETE /api/v1/acls": `?${new URLSearchParams(acl)}`,
  "GET /api/v1/acls/check": "?principal=User:x&operation=READ&resourceType=TOPIC&resourceName=x",
  "POST /api/v1/acls/preset": { principal: "User:x", preset: "consumer" },
  "POST /api/v1/balance": { sampleSeconds: 0 },
  "GET /api/v1/balance/plan": "?sampleSeconds=0",
  "POST /api/v1/connectors": { name: "made" },
  "PUT /api/v1/connectors/{connector}/config": { config: {} },
  "POST /api/v1/groups/{group}/reset-offsets": { to: "earliest" },
  "POST /api/v1/mirrors": { name: "m", topics: "x" },
  "POST /api/v1/mirrors/{mirror}/switch": { reverse: { properties: {} } },
  "PATCH /api/v1/quotas": { entity: { user: "x" }, values: { producer_byte_rate: 1000 } },
  "POST /api/v1/topics": { name: "made" },
  "POST /api/v1/topics/{topic}/partitions": { count: 2 },
  "POST /api/v1/topics/{topic}/replication-factor": { replicationFactor: 1 },
  "PUT /api/v1/users/{user}": { mechanism: "SCRAM-SHA-256", password: "x" },
};

function send(node, route, headers) {
  const [method, pattern] = route.split(" ");
  const input = inputs[route];
  const path = pattern
    .replace("{cluster}", cluster.nodes[0].clusterId)
    .replace(/\{(id|broker|version|partition)\}/g, "99")
    .replace(/\{\w+\}|\*/g, route === "DELETE /api/v1/topics/{topic}" ? "doomed" : "none");
  const body = method === "GET" || method === "DELETE" ? undefined : (input ?? {});
  return cluster.http[node](`${method} /${path}${typeof input === "string" ? input : ""}`, body, headers);
}

test.each([0, 1, 2])("every route of node %d, as anonymous, expired, viewer and operator", async (node) => {
  await cluster.http[node]("POST /topics", { name: "doomed" }, admin);
  await cluster.settled();
  const wrong = [];
  for (const route of routes) {
    const statuses = [];
    for (const headers of [{}, callers.expired, callers.viewer, callers.operator])
      statuses.push((await send(node, route, headers)).status);
    const seen = statuses.map((status) => (status === 401 || status === 403 ? status : "passes"));
    const ofViewer = isChange(route) || movesRecords(route) ? 403 : "passes";
    const expected = isProxyTraffic(route) ? [401, 401, 403, 403] : [401, 401, ofViewer, "passes"];
    if (!Bun.deepEquals(seen, expected)) wrong.push(`${route}: ${statuses}`);
  }
  expect(routes.length).toBeGreaterThan(100);
  expect(wrong).toEqual([]);
});

test("every route that changes something has left an audit event, as has signing in", async () => {
  const call = cluster.http[0];
  const filter = encodeURIComponent('"principal":"User:olga@example.org"');
  await call("DELETE /users/last/sessions", undefined, callers.operator);
  const events = await until(async () => {
    const { records } = (
      await call(`GET /topics/__odradek_audit/records?from=earliest&limit=1000&value=${filter}`, undefined, admin)
    ).body;
    return records.some(({ value }) => value.includes('"last"')) && records.map(({ value }) => JSON.parse(value));
  });
  const actions = new Set(
    events.filter(({ category }) => category === "change").map(({ action }) => action.replace(/:(\w+)/g, "{$1}")),
  );
  expect([...actions].sort()).toEqual(routes.filter(isChange).sort());
  expect(events.filter(({ verb }) => !/^[A-Z]\w+$/.test(verb))).toEqual([]);
  expect(events[0]).toMatchObject({ category: "login", details: "OpenID Connect", result: "OK" });
});
