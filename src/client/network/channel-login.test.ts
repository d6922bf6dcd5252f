/** Slow authentications, whose connection may close before they continue. */
import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { MemoryNet } from "../../../base/testing/memory-net.ts";
import { Heartbeat } from "../../../protocol/generated/heartbeat.ts";
import { SaslAuthenticate } from "../../../protocol/generated/sasl-authenticate.ts";
import { SaslHandshake } from "../../../protocol/generated/sasl-handshake.ts";
import { Channel } from "./channel.ts";
import type { PeerLogin } from "./login.ts";
import { FakePeer } from "./testing/fake-peer.ts";

const beat = { groupId: "g", generationId: 1, memberId: "m", groupInstanceId: null };
const token = (text: string) => new Uint8Array(Buffer.from(text));
const settle = async () => {
  for (let i = 0; i < 30; i++) await Promise.resolve();
};

/** Each exchange has two tokens. The test decides when the second is ready. */
async function open() {
  const net = new MemoryNet();
  const clock = new FakeClock();
  const peer = await FakePeer.listen(net, [Heartbeat, SaslHandshake, SaslAuthenticate]);
  const hashed: (() => void)[] = [];
  const failures: string[] = [];
  const login = (): PeerLogin => {
    const number = hashed.length;
    const { promise, resolve } = Promise.withResolvers<void>();
    hashed.push(resolve);
    let isLast = false;
    const next = async () => {
      if (isLast) return null;
      isLast = true;
      await promise;
      return token(`second of ${number}`);
    };
    return { mechanism: "SCRAM-SHA-256", exchange: { first: token(`first of ${number}`), next } };
  };
  const events = { failed: (reason: string) => failures.push(reason) };
  const address = { host: "127.0.0.1", port: peer.port };
  const channel = new Channel({ net, clock, random: new Prng(1), clientId: "node", address, login, events });
  /** Responds to the next request, and returns what it was. */
  const answers = async (count: number, sessionLifetimeMs = 0): Promise<string> => {
    const asked = (await peer.waitForRequests(count))[count - 1];
    if (asked?.name === "SaslHandshake") asked.respond({ errorCode: 0, mechanisms: [] });
    else
      asked?.respond({ errorCode: 0, errorMessage: null, authBytes: token(""), sessionLifetimeMs, throttleTimeMs: 0 });
    return asked?.name === "SaslAuthenticate" ? Buffer.from(asked.request.authBytes).toString() : `${asked?.name}`;
  };
  return { channel, clock, peer, hashed, failures, answers };
}

test("an authentication whose connection has closed sends nothing on the next connection", async () => {
  const { channel, clock, peer, hashed, failures, answers } = await open();
  channel.send(Heartbeat, beat).catch(() => {});
  expect([await answers(1), await answers(2)]).toEqual(["SaslHandshake", "first of 0"]);
  await settle();
  peer.links[0]?.destroy();
  await settle();
  const second = channel.send(Heartbeat, beat);
  second.catch(() => {});
  clock.advance(100);
  await peer.waitForRequests(3);
  hashed[0]?.();
  await settle();
  expect([await answers(3), await answers(4)]).toEqual(["SaslHandshake", "first of 1"]);
  hashed[1]?.();
  expect([await answers(5), await answers(6)]).toEqual(["second of 1", "Heartbeat"]);
  expect((await second).errorCode).toBe(0);
  expect(failures).toEqual(["connection closed"]);
});

/** Authenticates for 10 s. The last response takes `delayMs`, and one request follows it. */
async function openSession(delayMs: number) {
  const opened = await open();
  const { channel, clock, peer, hashed, answers } = opened;
  const first = channel.send(Heartbeat, beat);
  await answers(1);
  await answers(2);
  hashed[0]?.();
  await peer.waitForRequests(3);
  clock.advance(delayMs);
  await answers(3, 10_000);
  expect(await answers(4)).toBe("Heartbeat");
  await first;
  return opened;
}

test("after a pause of the process, no request is sent before the re-authentication, although its timer is late", async () => {
  const { channel, clock, answers } = await openSession(0);
  clock.ticksMs = () => 11_000;
  channel.send(Heartbeat, beat).catch(() => {});
  expect(await answers(5)).toBe("SaslHandshake");
});

test("a session's lifetime includes the time that its last response took to arrive", async () => {
  const { channel, clock, answers } = await openSession(3_000);
  clock.advance(7_000);
  channel.send(Heartbeat, beat).catch(() => {});
  expect(await answers(5)).toBe("SaslHandshake");
});

test("a session is used even if the authentication took nearly as long as its lifetime", async () => {
  const { channel, clock, answers } = await openSession(9_600);
  clock.advance(4_000);
  channel.send(Heartbeat, beat).catch(() => {});
  expect(await answers(5)).toBe("Heartbeat");
});
