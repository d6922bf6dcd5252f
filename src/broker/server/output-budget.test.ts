/** The node's limit on responses that clients have not read. */
import { expect, test } from "bun:test";
import { MemoryNet } from "../../../base/testing/memory-net.ts";
import { api } from "../apis/handler/api.ts";
import { RequestMetrics } from "../apis/handler/request-metrics.ts";
import { exclusive, frameOf, overlapping, settle, ToyClient, toyMessage, toyServer } from "./testing/toy.ts";

const fetch = toyMessage(1, "Fetch");
const RESPONSE_BYTES = 100_000;
const FOLLOWER = 1_000;

async function limited(leasedBytes = 0) {
  const net = new MemoryNet({ windowBytes: 1_000 });
  const started = [];
  let output = null;
  const handle = (_, { number }, context) => {
    started.push(number);
    output = context.output;
    context.holdsLeased?.(leasedBytes);
    if (number === FOLLOWER) context.servesFollower();
    return { number, bytes: new Uint8Array(context.apiName === "Produce" ? 0 : RESPONSE_BYTES) };
  };
  const common = { versions: [1, 9], listeners: ["broker"], access: [], errorResponse: () => null, handle };
  const apis = new Map([overlapping, fetch, exclusive].map((message) => [message.key, api({ message, ...common })]));
  const server = await toyServer({ net, apis, settings: { outputBytesMax: () => 1.8 * RESPONSE_BYTES } });
  const ask = async (message, number, isReading = true) => {
    const client = new ToyClient(net, { host: "127.0.0.1", port: server.port });
    await settle();
    if (!isReading) client.link.pause();
    await client.write(frameOf(message, number));
    await settle();
    return client;
  };
  return { ...server, started, ask, held: () => output.heldBytes };
}

test("far over the limit, fetches wait in order, while producers, followers and Metadata are served", async () => {
  const { ask, started, held } = await limited();
  const follower = await ask(fetch, FOLLOWER);
  await follower.until(RESPONSE_BYTES);
  const slow = [];
  for (const number of [1, 2, 3, 4, 5]) slow.push(await ask(fetch, number, false));
  await follower.write(frameOf(fetch, 6));
  await follower.until(2 * RESPONSE_BYTES);
  await ask(overlapping, 7);
  await (await ask(exclusive, 8)).until(RESPONSE_BYTES);
  expect(started).toEqual([FOLLOWER, 1, 2, 3, 6, 7, 8]);
  slow[0].link.resume();
  await slow[0].until(RESPONSE_BYTES);
  await settle();
  expect(started.slice(7)).toEqual([4]);
  for (const client of slow) client.link.destroy();
  await settle();
  expect(held()).toBe(0);
});

test("a request that waits for memory is in the queue, and its wait is part of its total time", async () => {
  const { ask, clock, services } = await limited();
  Object.assign(services, { clock, requestMetrics: new RequestMetrics() });
  const queued = () => Array.from(services.connections, (each) => [each.queuedRequests, each.queuedResponses].join());
  const slow = [];
  for (const number of [1, 2, 3]) slow.push(await ask(fetch, number, false));
  const waiting = await ask(fetch, 4);
  expect(queued()).toEqual(["0,1", "0,1", "0,1", "1,0"]);
  await clock.run(30);
  slow[0].link.resume();
  await waiting.until(RESPONSE_BYTES);
  await settle();
  expect(queued()).toEqual(["0,0", "0,1", "0,1", "0,0"]);
  const { queueMs, totalMs } = services.requestMetrics.byName.get("Fetch");
  expect([queueMs.quantiles([0.5, 1]), totalMs.quantiles([0.5, 1])]).toEqual([
    [0, 30],
    [30, 30],
  ]);
});

test("an unread response counts with all the memory that it has leased", async () => {
  const { ask, held } = await limited(3 * RESPONSE_BYTES);
  const slow = await ask(fetch, 1, false);
  expect(held()).toBe(3 * RESPONSE_BYTES);
  slow.link.destroy();
  await settle();
  expect(held()).toBe(0);
});

test("over twice the limit, admin requests wait too", async () => {
  const { ask, started } = await limited();
  for (const number of [1, 2, 3, 4, 5, 6, 7]) await ask(exclusive, number, false);
  expect(started).toEqual([1, 2, 3, 4]);
});

test("a client that does not read is disconnected only while others wait for its memory", async () => {
  const { ask, clock, lines, started } = await limited();
  for (const number of [1, 2, 3]) await ask(fetch, number, false);
  await clock.run(60_000, 1_000);
  expect(lines).toEqual([]);
  await ask(fetch, 4);
  await clock.run(5_000, 1_000);
  await settle();
  expect(started).toEqual([1, 2, 3, 4]);
  expect(lines).toEqual([expect.stringContaining("has not read its response for 20 s")]);
});

test("a client that reads slowly is not disconnected, although others wait", async () => {
  const { ask, clock, lines, started } = await limited();
  const slow = [];
  for (const number of [1, 2, 3]) slow.push(await ask(fetch, number, false));
  await ask(fetch, 4);
  for (let step = 0; step < 6; step++) {
    for (const client of slow) {
      const before = client.received.length;
      client.link.resume();
      await client.until(before + 1);
      client.link.pause();
    }
    await clock.run(10_000, 1_000);
  }
  expect([started, lines]).toEqual([[1, 2, 3], []]);
});
