import { expect, test } from "bun:test";
import { generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { unwind } from "../../../base/cleanup.ts";
import type { HttpQuestion } from "../../../base/ports.ts";
import { Prng } from "../../../base/prng.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import type { Services } from "../apis/handler/services.ts";
import { LiveConfig } from "../config/live.ts";
import { parseStatic } from "../config/static.ts";
import { interBrokerLogin } from "../internode/peer-sasl.ts";
import { loginRules } from "./listener-sasl.ts";

const ours = "org.apache.kafka.common.security.oauthbearer";
const own = (name: string) => `listener.name.sasl_plaintext.oauthbearer.${name}`;
const file = {
  listeners: "SASL_PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
  "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  "security.inter.broker.protocol": "SASL_PLAINTEXT",
  "sasl.enabled.mechanisms": "OAUTHBEARER",
  [own("sasl.jaas.config")]: `${ours}.OAuthBearerLoginModule required;`,
  [own("sasl.server.callback.handler.class")]: `${ours}.OAuthBearerValidatorCallbackHandler`,
  "sasl.oauthbearer.jwks.endpoint.url": "https://identity.example.org/keys",
  "sasl.oauthbearer.allow.unverified.audience": "true",
  "sasl.oauthbearer.allow.unverified.issuer": "true",
};

type Given = Record<string, string | undefined>;
const configWith = (changed: Given) => {
  const given = Object.entries({ ...file, ...changed }).filter(
    (each): each is [string, string] => each[1] !== undefined,
  );
  return new LiveConfig(parseStatic({ file: new Map(given), workingDirectory: "/" }), { warn: () => {} });
};

const NOW_S = 1_700_000_000;
const keyPair = (kid: string) => {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return { kid, privateKey, jwk: { ...publicKey.export({ format: "jwk" }), kid } };
};
const [first, second] = [keyPair("first"), keyPair("second")];
const keySet = (...pairs: readonly (typeof first)[]) => JSON.stringify({ keys: pairs.map(({ jwk }) => jwk) });

type Claims = Readonly<Record<string, unknown>>;
const encoded = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");
function tokenOf(claims: Claims = {}, by: { kid: string; privateKey: KeyObject } = first): string {
  const signed = `${encoded({ alg: "ES256", kid: by.kid })}.${encoded({ sub: "alice", iat: NOW_S, exp: NOW_S + 60, ...claims })}`;
  const key = { key: by.privateKey, dsaEncoding: "ieee-p1363" } as const;
  return `${signed}.${sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
}

/** Takes the identity provider's responses. The last one repeats; null means no response. */
function listener(changed: Given = {}, responses: (string | null)[] = [keySet(first)], cleanup?: AsyncDisposableStack) {
  const clock = new FakeClock(NOW_S * 1000);
  const requests: string[] = [];
  const warnings: string[] = [];
  let hangs = false;
  const ask = async ({ url }: { url: string }) => {
    requests.push(url);
    if (hangs) await new Promise(() => {});
    const response = responses.length > 1 ? responses.shift() : responses[0];
    if (typeof response !== "string") throw new Error("ECONNREFUSED");
    return response;
  };
  const logger = { warn: (line: string) => void warnings.push(line), debug: () => {} };
  const ports = { clock, random: new Prng(1), net: { ask }, logger } as unknown as Parameters<typeof loginRules>[2];
  const rules = loginRules(configWith(changed), {} as Services, ports, cleanup)("SASL_PLAINTEXT");
  if (rules === undefined) throw new Error("the listener has no SASL rules");
  /** The user, or "rejected". */
  const logIn = async (token: string) => {
    const text = `n,,\x01auth=Bearer ${token}\x01\x01`;
    const step = await rules.begin("OAUTHBEARER")(new Uint8Array(Buffer.from(text)));
    return step.type === "authenticated" ? step.user : "rejected";
  };
  const hang = () => {
    hangs = true;
  };
  return { clock, requests, warnings, logIn, hang, rules };
}

test.each<[string, Given, Claims, string]>([
  ["a good one", {}, {}, "alice"],
  ["an expired one, within the skew", {}, { exp: NOW_S - 29, iat: 1 }, "alice"],
  ["an expired one", {}, { exp: NOW_S - 30, iat: 1 }, "rejected"],
  [
    "an expired one, with less skew",
    { "sasl.oauthbearer.clock.skew.seconds": "5" },
    { exp: NOW_S - 6, iat: 1 },
    "rejected",
  ],
  ["one for any audience", {}, { aud: "kafka" }, "alice"],
  ["one for the audience", { "sasl.oauthbearer.expected.audience": "a,kafka" }, { aud: ["b", "kafka"] }, "alice"],
  ["one for another audience", { "sasl.oauthbearer.expected.audience": "kafka" }, { aud: "b" }, "rejected"],
  ["one of the issuer", { "sasl.oauthbearer.expected.issuer": "us" }, { iss: "us" }, "alice"],
  ["one of another issuer", { "sasl.oauthbearer.expected.issuer": "us" }, { iss: "them" }, "rejected"],
  [
    "one with its user elsewhere",
    { "sasl.oauthbearer.sub.claim.name": "email" },
    { email: "a@b.example" },
    "a@b.example",
  ],
  ["one with a blank scope", {}, { scope: "" }, "rejected"],
  ["one with a blank scope that is none", { "sasl.oauthbearer.scope.claim.name": "scp" }, { scope: "" }, "alice"],
  [
    "one under Apache's validator by its name",
    { "sasl.oauthbearer.jwt.validator.class": `${ours}.BrokerJwtValidator` },
    {},
    "alice",
  ],
  ["one judged by a listener's own rules", { [own("sasl.oauthbearer.expected.issuer")]: "us" }, {}, "rejected"],
])("a token: %s", async (_, changed, claims, expected) => {
  expect(await listener(changed).logIn(tokenOf(claims))).toBe(expected);
});

test.each(["audience", "issuer"])("a node does not start without an expected %s", (what) => {
  const unset = { [`sasl.oauthbearer.allow.unverified.${what}`]: undefined };
  expect(() => configWith(unset)).toThrow(`needs sasl.oauthbearer.expected.${what}`);
  expect(() => configWith({ ...unset, [own(`sasl.oauthbearer.expected.${what}`)]: "a" })).not.toThrow();
});

test("an unknown key id triggers a JWKS fetch, at most once a second", async () => {
  const { clock, requests, logIn } = listener({}, [keySet(first), keySet(first, second)]);
  expect(await logIn(tokenOf())).toBe("alice");
  clock.advance(1_000);
  expect(await logIn(tokenOf({}, second))).toBe("alice");
  expect(requests.length).toBe(2);
  const invented = tokenOf({}, { ...first, kid: "invented" });
  expect(await Promise.all([logIn(invented), logIn(invented)])).toEqual(["rejected", "rejected"]);
  expect(requests.length).toBe(2);
  clock.advance(1_000);
  expect(await Promise.all([logIn(invented), logIn(invented)])).toEqual(["rejected", "rejected"]);
  expect(requests.length).toBe(3);
});

test("old keys are refreshed, and a removed key is no longer valid", async () => {
  const refresh = { "sasl.oauthbearer.jwks.endpoint.refresh.ms": "20000" };
  const { clock, logIn } = listener(refresh, [keySet(first), keySet(second)]);
  clock.advance(19_999);
  expect(await logIn(tokenOf())).toBe("alice");
  clock.advance(1);
  expect(await logIn(tokenOf())).toBe("rejected");
});

test("keys are refreshed without a login, so that an outage does not bring back a withdrawn one", async () => {
  const cleanup = new AsyncDisposableStack();
  const refresh = { "sasl.oauthbearer.jwks.endpoint.refresh.ms": "20000" };
  const { clock, logIn, requests } = listener(refresh, [keySet(first), null, keySet(second), null], cleanup);
  const pass = async (seconds: number) => {
    for (let n = 0; n < seconds; n++) {
      await new Promise(setImmediate);
      clock.advance(1_000);
    }
  };
  await pass(240);
  const claims = { exp: NOW_S + 9_000 };
  expect([await logIn(tokenOf(claims)), await logIn(tokenOf(claims, second))]).toEqual(["rejected", "alice"]);
  await unwind(cleanup);
  const count = requests.length;
  await pass(60);
  expect(requests.length).toBe(count);
});

test.each<[Given, Claims, string]>([
  [
    { "sasl.oauthbearer.expected.audience": "kafka" },
    { aud: "account" },
    'aud claim is "account", but sasl.oauthbearer.expected.audience is kafka',
  ],
  [
    { "sasl.oauthbearer.expected.issuer": "us" },
    {},
    "iss claim is missing, but sasl.oauthbearer.expected.issuer is us",
  ],
  [{}, { exp: 2, iat: 1 }, "has expired"],
])("a rejected token has its reason: %j %j", async (changed, claims, reason) => {
  const step = await listener(changed).rules.begin("OAUTHBEARER")(
    Buffer.from(`n,,\x01auth=Bearer ${tokenOf(claims)}\x01\x01`),
  );
  expect(step).toMatchObject({ type: "challenge", rejection: expect.stringContaining(reason) });
});

test("cached keys stay valid while the provider hangs", async () => {
  const { clock, logIn, hang } = listener();
  expect(await logIn(tokenOf({ exp: NOW_S + 9_000 }))).toBe("alice");
  hang();
  clock.advance(3_600_000);
  const late = logIn(tokenOf({ exp: NOW_S + 9_000 }));
  for (let n = 0; n < 10; n++) await Promise.resolve();
  clock.advance(1_000);
  expect(await late).toBe("alice");
});

test("an oversized token is rejected without being parsed", async () => {
  const { clock, requests, logIn } = listener();
  await logIn(tokenOf());
  clock.advance(3_600_000); // any other token would trigger a fetch
  expect(await logIn(`${Buffer.from("[".repeat(50_000)).toString("base64url")}.e30.e30`)).toBe("rejected");
  expect(requests.length).toBe(1);
});

test("requests to an unresponsive provider back off", async () => {
  const backoff = {
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms": "100",
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": "300",
  };
  const { clock, requests, warnings, logIn } = listener(backoff, [null, null, null, null, keySet(first)]);
  const atMs: number[] = [];
  for (let ms = 0; ms <= 1_000; ms += 50, clock.advance(50)) {
    const before = requests.length;
    const outcome = await logIn(tokenOf());
    if (requests.length > before || ms === 0) atMs.push(ms);
    expect(outcome).toBe(requests.length < 5 ? "rejected" : "alice");
  }
  expect(atMs).toEqual([0, 100, 300, 600, 900]);
  expect(warnings[0]).toContain("ECONNREFUSED; OAUTHBEARER authentication fails until it loads");
});

test.each<[string, Given, string]>([
  [
    "Apache's default, which verifies nothing",
    { [own("sasl.server.callback.handler.class")]: undefined },
    "signatures would not be verified",
  ],
  ["no keys", { "sasl.oauthbearer.jwks.endpoint.url": undefined }, "is missing"],
  ["an address of another kind", { "sasl.oauthbearer.jwks.endpoint.url": "ftp://a.example/" }, "http, https or file"],
  ["another class", { [own("sasl.oauthbearer.jwt.validator.class")]: "com.example.Mine" }, "could not be found"],
])("startup fails with %s", (_, changed, message) => {
  expect(() => configWith(changed)).toThrow(message);
});

const asNode = {
  "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
  "sasl.login.callback.handler.class": `${ours}.OAuthBearerLoginCallbackHandler`,
  "sasl.oauthbearer.token.endpoint.url": "https://identity.example.org/token",
  "sasl.oauthbearer.client.credentials.client.id": "node",
  "sasl.oauthbearer.client.credentials.client.secret": "hush",
};

/** This node as a SASL client of another node, with the given identity provider response. */
function node(changed: Given, respond: () => string | Promise<string>) {
  const clock = new FakeClock(NOW_S * 1000);
  const requests: HttpQuestion[] = [];
  const ask = async (request: HttpQuestion) => {
    requests.push(request);
    return respond();
  };
  const disk = new MemoryDisk(() => clock.nowMs());
  const ports = { clock, disk, random: new Prng(1), net: { ask } } as unknown as Parameters<typeof interBrokerLogin>[1];
  const login = interBrokerLogin(configWith({ ...asNode, ...changed }), ports);
  const firstToken = async () => {
    const { first: begin } = login?.().exchange ?? {};
    if (typeof begin !== "function") throw new Error("the login does not request a token");
    return Buffer.from(await begin())
      .toString()
      .split("\x01")[1]
      ?.slice("auth=Bearer ".length);
  };
  return { clock, disk, requests, firstToken };
}

test("a node sends its client id and secret to the provider, and caches the token for most of its lifetime", async () => {
  const tokens = [tokenOf({ exp: NOW_S + 100 }), tokenOf({ exp: NOW_S + 200 })];
  const responses = tokens.map((token) => JSON.stringify({ access_token: token }));
  const changed = {
    "sasl.oauthbearer.scope": "a b",
    "sasl.login.connect.timeout.ms": "300",
    "sasl.login.read.timeout.ms": "50",
    "sasl.login.refresh.window.factor": "0.5",
  };
  const { clock, requests, firstToken } = node(changed, () => responses.shift() ?? "");
  expect(await Promise.all([firstToken(), firstToken()])).toEqual([tokens[0], tokens[0]]);
  const { url, body, headers, timeoutMs } = requests[0] as HttpQuestion;
  expect([url, body, timeoutMs]).toEqual([
    "https://identity.example.org/token",
    "grant_type=client_credentials&scope=a+b",
    350,
  ]);
  expect(headers?.authorization).toBe(`Basic ${btoa("node:hush")}`);
  clock.advance(49_999);
  expect(await firstToken()).toBe(tokens[0]);
  clock.advance(1);
  expect([await firstToken(), await firstToken()]).toEqual(tokens); // the refresh does not block
  expect(requests.length).toBe(2);
});

test("a node uses its valid token while the provider is unresponsive", async () => {
  const good = JSON.stringify({ access_token: tokenOf({ exp: NOW_S + 100 }) });
  const { clock, requests, firstToken } = node({}, () =>
    requests.length === 1 ? good : new Promise<string>(() => {}),
  );
  const token = await firstToken();
  clock.advance(90_000);
  expect([await firstToken(), await firstToken()]).toEqual([token, token]);
  expect(requests.length).toBe(2);
});

test("a provider that rejects a node is retried once a second", async () => {
  const { clock, requests, firstToken } = node({}, () => '{"error":"hush"}');
  for (let n = 0; n < 20; n++) {
    await expect(firstToken()).rejects.toThrow("the response has no JWT with an exp claim");
    clock.advance(100);
  }
  expect(requests.length).toBe(2);
});

test("a valid token is used while the provider issues no new one", async () => {
  const responses = [JSON.stringify({ access_token: tokenOf({ exp: NOW_S + 100 }) })];
  const { clock, firstToken } = node({}, () => responses.shift() ?? '{"error":"hush"}');
  const token = await firstToken();
  clock.advance(99_999);
  expect(await firstToken()).toBe(token);
  clock.advance(1);
  await expect(firstToken()).rejects.toThrow("the response has no JWT with an exp claim");
});

test("a token file is reread for each authentication", async () => {
  const { disk, firstToken } = node({ "sasl.oauthbearer.token.endpoint.url": "file:///etc/token" }, () => "");
  disk.makeDirectory("/etc");
  for (const text of ["a.b.c\n", "d.e.f\n"]) {
    const file = disk.open("/etc/token");
    disk.write(file, 0, [new Uint8Array(Buffer.from(text))]);
    disk.close(file);
    expect(await firstToken()).toBe(text.trim());
  }
});

test.each<[string, Given, string]>([
  [
    "Apache's default, which signs nothing",
    { "sasl.login.callback.handler.class": undefined },
    "creates unsigned tokens",
  ],
  ["no secret", { "sasl.oauthbearer.client.credentials.client.secret": undefined }, "are needed for"],
  ["an assertion in place of a secret", { [own("sasl.oauthbearer.assertion.file")]: "/a" }, "is not supported"],
])("a node with %s does not authenticate", async (_, changed, message) => {
  const authenticate = async () => node(changed, () => "").firstToken();
  await expect(authenticate()).rejects.toThrow(message);
});
