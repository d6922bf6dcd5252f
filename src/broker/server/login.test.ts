import { describe, expect, test } from "bun:test";
import { MemoryNet } from "../../../base/testing/memory-net.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { code } from "../../../protocol/errors.ts";
import { readResponseHeader, requestFrame } from "../../../protocol/frame.ts";
import { ApiVersions } from "../../../protocol/generated/api-versions.ts";
import { SaslAuthenticate } from "../../../protocol/generated/sasl-authenticate.ts";
import { SaslHandshake } from "../../../protocol/generated/sasl-handshake.ts";
import type { Message } from "../../../protocol/message.ts";
import { plainServer } from "../../common/security/sasl/plain.ts";
import { scramServer } from "../../common/security/sasl/scram.ts";
import { saslHandshake } from "../apis/17-sasl-handshake.ts";
import { saslAuthenticate } from "../apis/36-sasl-authenticate.ts";
import { type AnyApi, api } from "../apis/handler/api.ts";
import { quotasOf } from "../quota/testing/quotas.ts";
import type { LoginRules } from "./login.ts";
import { exclusive, frameOf, overlapping, settle, ToyClient, toyApis, toyServer } from "./testing/toy.ts";

const host = "127.0.0.1";
/** Wall-clock time. */
const START_MS = 1_700_000_000_000;
const passwords = new Map([
  ["alice", "a"],
  ["bob", "b"],
]);

const rules: LoginRules = {
  mechanisms: ["PLAIN", "SCRAM-SHA-256"],
  begin: (mechanism) =>
    mechanism === "PLAIN"
      ? plainServer(passwords)
      : scramServer({ mechanism: "SCRAM-SHA-256", keysOf: () => undefined, nonce: "nonce", secret: "" }),
  sessionMs: () => 0,
  requestBytesMax: 2_000,
  failureDelayMs: 100,
};

const versions = api({
  message: ApiVersions,
  versions: [0, 4],
  listeners: ["broker"],
  access: [],
  errorResponse: (_, errorCode) => versionsResponse(errorCode),
  handle: () => versionsResponse(0),
});
const versionsResponse = (errorCode: number) => ({
  errorCode,
  apiKeys: [],
  throttleTimeMs: 0,
  supportedFeatures: [],
  finalizedFeatures: [],
  finalizedFeaturesEpoch: -1,
  zkMigrationReady: false,
});

/** A test SASL client. Each response is consumed when it is read. */
async function world(changed: Partial<LoginRules> = {}, quotas = quotasOf()) {
  const net = new MemoryNet();
  const served: string[] = [];
  const proofs: unknown[] = [];
  /** One entry per served request, including those before authentication. */
  const isHeld: boolean[] = [];
  const handle: (typeof versions)["handle"] = (_, __, { usage }) => {
    isHeld.push(usage != null);
    return versionsResponse(0);
  };
  const apis = new Map<number, AnyApi>([
    ...toyApis((request, { principal, authMethod }) => {
      served.push(`${principal} ${request.number}`);
      proofs.push(authMethod);
      return request;
    }),
    ...[{ ...versions, handle }, saslHandshake, saslAuthenticate].map((each): [number, AnyApi] => [
      each.message.key,
      each,
    ]),
  ]);
  const { clock, lines, port, server, services } = await toyServer({
    net,
    apis,
    handle: (request) => request,
    login: { ...rules, ...changed },
    quotas,
  });
  const client = new ToyClient(net, { host, port });
  let read = 0;
  const sendRequest = async <Q, R>(message: Message<Q, R>, version: number, request: Q): Promise<R | null> => {
    const sender = { correlationId: 1, clientId: null };
    await client.write(...requestFrame(message, request, version, sender));
    await settle();
    const from = new Reader(client.received.subarray(read));
    if (from.remaining === 0) return null;
    read += 4 + from.int32();
    readResponseHeader(from, message, version);
    return message.readResponse(from, version);
  };
  const handshake = (mechanism = "PLAIN", version = 1) => sendRequest(SaslHandshake, version, { mechanism });
  const sendToken = (text: string, version = 2) =>
    sendRequest(SaslAuthenticate, version, { authBytes: Buffer.from(text) });
  const produce = async (number: number) => {
    await client.write(frameOf(overlapping, number));
    await settle();
  };
  const counts = services.listenerCounts.get("PLAINTEXT");
  return { counts, client, clock, lines, served, proofs, isHeld, server, sendRequest, handshake, sendToken, produce };
}

describe("SASL authentication", () => {
  test("later requests are served as the authenticated user", async () => {
    const { sendRequest, handshake, sendToken, produce, served, client } = await world();
    const software = { clientSoftwareName: "a", clientSoftwareVersion: "1" };
    expect(await sendRequest(ApiVersions, 4, software)).toMatchObject({ errorCode: 0 });
    expect(await handshake()).toEqual({ errorCode: 0, mechanisms: ["PLAIN", "SCRAM-SHA-256"] });
    expect(await sendToken("\0alice\0a")).toMatchObject({ errorCode: 0, errorMessage: "", sessionLifetimeMs: 0 });
    await produce(1);
    expect(served).toEqual(["User:alice 1"]);
    expect(client.isClosed).toBe(false);
  });

  test("no quota applies to an unauthenticated client", async () => {
    const { sendRequest, handshake, sendToken, isHeld } = await world(
      {},
      quotasOf([{ user: null }, { request_percentage: 1 }]),
    );
    const software = { clientSoftwareName: "a", clientSoftwareVersion: "1" };
    await sendRequest(ApiVersions, 4, software);
    await handshake();
    await sendToken("\0alice\0a");
    await sendRequest(ApiVersions, 4, software);
    expect(isHeld).toEqual([false, true]);
  });

  test("an unexpected request closes the connection, and is logged once", async () => {
    const { produce, served, client, lines } = await world();
    await produce(1);
    await client.whenClosed;
    expect(served).toEqual([]);
    expect(lines.join()).toContain("unexpected request with API key 0 before the SASL handshake");
  });

  test("a failure response is delayed and followed by a close, and later requests are ignored", async () => {
    const { handshake, sendToken, produce, served, client, clock, lines } = await world();
    await handshake();
    expect(await sendToken("\0alice\0secret-b")).toBe(null);
    await produce(1);
    clock.advance(99);
    await settle();
    expect(client.isClosed).toBe(false);
    const before = client.received.length;
    clock.advance(1);
    await client.whenClosed;
    const from = new Reader(client.received.subarray(before + 4));
    readResponseHeader(from, SaslAuthenticate, 2);
    const message = "Authentication failed: Invalid username or password";
    expect(SaslAuthenticate.readResponse(from, 2)).toMatchObject({ errorCode: 58, errorMessage: message });
    expect(served).toEqual([]);
    expect(lines.join()).not.toContain("secret");
  });

  test("a client that disconnects during the failure delay leaves no state behind", async () => {
    const { handshake, sendToken, client, server } = await world();
    await handshake();
    await sendToken("\0alice\0b");
    client.link.destroy();
    await settle();
    expect(server.connectionCount).toBe(0);
  });

  test("a raw token that looks like a Produce request is treated as a token", async () => {
    const { handshake, client, clock } = await world();
    await handshake("PLAIN", 0);
    await client.write(Uint8Array.of(0, 0, 0, 4, 0, 0, 97, 97));
    await settle();
    clock.advance(100);
    await client.whenClosed;
  });

  test("an oversized SASL message closes the connection, but later requests may be larger", async () => {
    const large = await world();
    await large.client.write(frameOf(exclusive, 1, new Uint8Array(2_000)));
    await large.client.whenClosed;
    const { handshake, sendToken, client, served } = await world();
    await handshake();
    await sendToken("\0alice\0a");
    await client.write(frameOf(exclusive, 1, new Uint8Array(2_000)));
    await settle();
    expect(served).toEqual(["User:alice 1"]);
  });
});

describe("a listener counts", () => {
  const outcomes = ({ counts }) => [
    [counts.authentications, counts.authenticationsWithoutReauth, counts.failedAuthentications],
    [counts.reauthentications, counts.failedReauthentications, counts.expired],
  ];

  test.each([
    ["an authentication", "\0alice\0a", 1, [1, 0, 0]],
    ["a client that cannot re-authenticate", "\0alice\0a", 0, [1, 1, 0]],
    ["a wrong password", "\0alice\0b", 1, [0, 0, 1]],
  ])("%s", async (_, token, version, expected) => {
    const login = await world();
    await login.handshake();
    await login.sendToken(token, version);
    expect(outcomes(login)).toEqual([expected, [0, 0, 0]]);
  });

  test.each([
    ["a re-authentication and its time", "\0alice\0a", [1, 0, 0], 40],
    ["a failed re-authentication", "\0bob\0b", [0, 1, 0], 0],
    ["an expired session", null, [0, 0, 1], 0],
  ])("%s", async (_, token, expected, tookMs) => {
    const login = await world({ sessionMs: () => 5_000 });
    await login.handshake();
    await login.sendToken("\0alice\0a");
    await login.clock.run(5_001);
    if (token === null) await login.produce(1);
    else {
      await login.handshake();
      await login.clock.run(40);
      await login.sendToken(token);
    }
    expect(outcomes(login)).toEqual([[1, 0, 0], expected]);
    expect(login.counts.reauthenticationMs.max(login.clock.ticksMs())).toBe(tookMs);
    await login.clock.run(100);
    expect([login.counts.opened, login.counts.closed]).toEqual([1, tookMs === 0 ? 1 : 0]);
  });
});

describe("a session with a lifetime (KIP-368)", () => {
  const limited = { sessionMs: () => 5_000 };

  async function loggedIn() {
    const all = await world(limited);
    await all.handshake();
    expect(await all.sendToken("\0alice\0a")).toMatchObject({ sessionLifetimeMs: 5_000 });
    return all;
  }

  test("is closed by the first request after it expires", async () => {
    const { produce, served, client, clock } = await loggedIn();
    clock.advance(5_000);
    await produce(1);
    clock.advance(1);
    expect(client.isClosed).toBe(false);
    await produce(2);
    await client.whenClosed;
    expect(served).toEqual(["User:alice 1"]);
  });

  /** The token "delegationToken" authenticates as a delegation token that is valid for three seconds. */
  const begin = () => (token: Uint8Array) => {
    const step = { type: "authenticated", user: "alice", token } as const;
    const isByToken = Buffer.from(token).toString() === "delegationToken";
    return isByToken ? { ...step, isByToken, expiresAtMs: START_MS + 3_000 } : step;
  };

  test.each([
    ["delegationToken", 3_000],
    ["credentials", 5_000],
  ])(
    "lasts as long as its %s allow, and requests report the authentication method",
    async (said, sessionLifetimeMs) => {
      const { clock, handshake, sendToken, produce, proofs, client } = await world({ ...limited, begin });
      await handshake();
      expect(await sendToken(said)).toMatchObject({ sessionLifetimeMs });
      clock.advance(sessionLifetimeMs);
      await produce(1);
      clock.advance(1);
      await produce(2);
      await client.whenClosed;
      expect(proofs).toEqual([said]);
    },
  );

  test("started with a delegation token continues with the same user's next credentials", async () => {
    const { clock, handshake, sendToken, produce, proofs } = await world({ ...limited, begin });
    for (const said of ["delegationToken", "credentials"]) {
      clock.advance(1_000);
      await handshake();
      await sendToken(said);
    }
    await produce(1);
    expect(proofs).toEqual(["credentials"]);
  });

  test("re-authenticates as the same user, even after it has expired", async () => {
    const { handshake, sendToken, produce, served, clock } = await loggedIn();
    clock.advance(6_000);
    expect(await handshake()).toMatchObject({ errorCode: 0 });
    expect(await sendToken("\0alice\0a")).toMatchObject({ errorCode: 0, sessionLifetimeMs: 5_000 });
    clock.advance(4_000);
    await produce(1);
    expect(served).toEqual(["User:alice 1"]);
  });

  test("cannot re-authenticate twice within a second", async () => {
    const { handshake, sendToken } = await loggedIn();
    await handshake();
    await sendToken("\0alice\0a");
    expect(await handshake()).toMatchObject({ errorCode: code("ILLEGAL_SASL_STATE") });
  });

  test.each([
    [
      "another user",
      "PLAIN",
      "\0bob\0b",
      "Cannot change principals during re-authentication from User.alice: User.bob",
    ],
    ["a wrong password", "PLAIN", "\0alice\0b", "Authentication failed: Invalid username or password"],
    ["another mechanism", "SCRAM-SHA-256", "n,,n=alice,r=a", null],
  ])("ends with %s", async (_, mechanism, token, message) => {
    const { handshake, sendToken, client, clock } = await loggedIn();
    expect(await handshake(mechanism)).toMatchObject({ errorCode: 0 });
    const before = client.received.length;
    await sendToken(token);
    clock.advance(100);
    await client.whenClosed;
    const response = Buffer.from(client.received.subarray(before)).toString();
    if (message === null) expect(response).toBe("");
    else expect(response).toContain(message);
  });
});
