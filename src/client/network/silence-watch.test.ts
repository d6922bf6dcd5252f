import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { MemoryNet } from "../../../base/testing/memory-net.ts";
import { Heartbeat } from "../../../protocol/generated/heartbeat.ts";
import { Channel } from "./channel.ts";
import { SilenceWatch } from "./silence-watch.ts";
import { FakePeer } from "./testing/fake-peer.ts";

/** A channel to a peer that never responds to heartbeats. While `network.isCut`, new connections get no reply. */
async function open() {
  const memory = new MemoryNet();
  const clock = new FakeClock();
  const peer = await FakePeer.listen(memory, [Heartbeat]);
  const network = { isCut: false, connects: 0, handshakeMs: 0 };
  const connect = (address, events) => {
    network.connects++;
    const withHandshake = (link) => {
      const told = events(link);
      const opened = () => {
        told.handshakeStarted?.();
        clock.after(network.handshakeMs, told.opened);
      };
      return { ...told, opened };
    };
    if (network.isCut) return { destroy() {} };
    return memory.connect(address, network.handshakeMs > 0 ? withHandshake : events);
  };
  const address = { host: "127.0.0.1", port: peer.port };
  const settings = { probesWhenSilent: true };
  const channel = new Channel({ net: { connect }, clock, random: new Prng(1), address, clientId: "b", settings });
  const failures = [];
  const send = (options = {}) => {
    const request = { groupId: "g", generationId: 1, memberId: "m", groupInstanceId: null };
    channel.send(Heartbeat, request, null, options).catch(({ message }) => failures.push(message));
  };
  return { channel, network, failures, send, run: (ms) => clock.run(ms, 10) };
}

test("a connection that is still silent after an outage is replaced", async () => {
  const { network, failures, send, run } = await open();
  send();
  await run(100);
  network.isCut = true;
  await run(14_000);
  expect(failures).toEqual([]);
  network.isCut = false;
  await run(600);
  expect(failures).toEqual([expect.stringContaining("no response since a network outage")]);
});

test("a connection attempt that began during an outage is repeated, and its requests wait", async () => {
  const { channel, network, failures, send, run } = await open();
  network.isCut = true;
  send();
  await run(7_200);
  network.isCut = false;
  await run(600);
  expect([channel.state, failures]).toEqual(["ready", []]);
});

test("a slow peer keeps its connection, and a closed channel stops probing", async () => {
  const { channel, network, failures, send, run } = await open();
  send();
  await run(14_000);
  expect([channel.state, failures]).toEqual(["ready", []]);
  channel.close();
  const { connects } = network;
  await run(2_000);
  expect(network.connects).toBe(connects);
});

test("long polls of the usual length cause no probes", async () => {
  const { network, send, run } = await open();
  send({ waitMs: 500 });
  await run(900);
  expect(network.connects).toBe(1);
});

test("an outage within a longer poll is noticed: the response may have been sent during it", async () => {
  const { network, failures, send, run } = await open();
  send({ waitMs: 9_000 });
  await run(1_600);
  network.isCut = true;
  await run(2_100);
  network.isCut = false;
  await run(600);
  expect(failures).toHaveLength(1);
});

test("the slow TLS handshakes of an overloaded peer are no outage", async () => {
  const { channel, network, failures, send, run } = await open();
  network.handshakeMs = 900;
  send();
  await run(1_000);
  expect(channel.state).toBe("ready");
  await run(5_000);
  network.handshakeMs = 100;
  await run(2_000);
  expect([channel.state, failures]).toEqual(["ready", []]);
});

test("four prompt responses a second let no timer fire", async () => {
  const clock = new FakeClock();
  const after = clock.after.bind(clock);
  let fired = 0;
  clock.after = (ms, fire) => after(ms, () => fire(fired++));
  const watch = new SilenceWatch(new MemoryNet(), clock, { host: "127.0.0.1", port: 1 }, () => {});
  for (let n = 0; n < 20; n++) {
    watch.expect(0);
    watch.rest();
    clock.advance(250);
  }
  expect(fired).toBe(0);
});
