/** A client over its quota gets its response immediately, and is then muted for the throttle time (KIP-219). */
import { describe, expect, test } from "bun:test";
import { MemoryNet } from "../../../base/testing/memory-net.ts";
import { noReply } from "../apis/handler/api.ts";
import { quotasOf } from "../quota/testing/quotas.ts";
import type { ServerSettings } from "./settings.ts";
import {
  exclusive,
  frameOf,
  overlapping,
  settle,
  type Toy,
  ToyClient,
  type ToyHandler,
  toyServer,
} from "./testing/toy.ts";

const host = "127.0.0.1";
const frame = (number: number, message = overlapping) => frameOf(message, number);
/** Each of these requests costs its client ten seconds. */
const quotas = quotasOf([{ "client-id": "toy" }, { producer_byte_rate: (frame(1).length - 4) / 20 }]);
const numbers = (client: ToyClient) => client.replies().map(({ number }) => number);

async function muting(respond: (request: Toy) => ReturnType<ToyHandler>, settings: Partial<ServerSettings> = {}) {
  const net = new MemoryNet();
  const started: number[] = [];
  const handle: ToyHandler = (request, { usage }) => {
    started.push(request.number);
    usage?.produced();
    return respond(request);
  };
  const { port, clock, server, services } = await toyServer({ net, handle, quotas, settings });
  const connect = () => new ToyClient(net, { host, port });
  return { started, clock, server, services, connect, client: connect() };
}

describe("a client over its quota", () => {
  test("gets its response immediately, and later requests are read after the throttle time", async () => {
    const { started, clock, client, server } = await muting((request) => request);
    await client.write(frame(1));
    await settle();
    expect(numbers(client)).toEqual([1]);
    await client.write(frame(2), frame(3, exclusive));
    await clock.run(9_999);
    expect([started, server.heldInputBytes]).toEqual([[1], 0]);
    await clock.run(1);
    expect([started, numbers(client)]).toEqual([
      [1, 2],
      [1, 2],
    ]);
  });

  test("shows the quota that has muted it, until the throttle time is over", async () => {
    const { clock, client, services } = await muting((request) => request);
    const causes = () => Array.from(services.connections, ({ throttledBy }) => throttledBy);
    await client.write(frame(1));
    await clock.run(9_999);
    expect(causes()).toEqual(["Produce"]);
    await clock.run(1);
    expect(causes()).toEqual([null]);
  });

  test("is also muted after a request without a response, or with an asynchronous one", async () => {
    for (const respond of [() => noReply, async (request: Toy) => request]) {
      const { started, clock, client } = await muting(respond as (request: Toy) => ReturnType<ToyHandler>);
      await client.write(frame(1));
      await settle();
      await client.write(frame(2));
      await clock.run(9_999);
      expect(started).toEqual([1]);
      await clock.run(1);
      expect(started).toEqual([1, 2]);
    }
  });

  test("blocks no other connection with a partial request", async () => {
    const { clock, connect, client } = await muting((request) => request, { inputBytesMax: () => 1 });
    const [first, second, third] = [frame(1), frame(2), frame(3)];
    await client.write(Buffer.concat([first, second.subarray(0, 9)]));
    await settle();
    const other = connect();
    for (const piece of [third.subarray(0, 9), third.subarray(9)]) {
      await other.write(piece);
      await settle();
    }
    expect([numbers(client), numbers(other)]).toEqual([[1], [3]]);
    await client.write(second.subarray(9));
    await clock.run(10_000);
    expect(numbers(client)).toEqual([1, 2]);
  });

  test("leaves no timer behind if it disconnects while muted", async () => {
    const { clock, client, server } = await muting((request) => request);
    const before = clock.pendingTimers;
    await client.write(frame(1));
    await settle();
    expect(clock.pendingTimers).toBe(before + 1);
    client.link.destroy();
    await settle();
    expect([clock.pendingTimers, server.connectionCount]).toEqual([before, 0]);
  });
});

describe("an address over its connection rate", () => {
  test("has its next connection closed unread after a delay", async () => {
    const net = new MemoryNet();
    const started: number[] = [];
    const handle: ToyHandler = (request) => {
      started.push(request.number);
      return request;
    };
    const rate = quotasOf([{ ip: null }, { connection_creation_rate: 0.1 }]);
    const { port, clock, server } = await toyServer({ net, handle, quotas: rate });
    const clients = [1, 2].map(() => new ToyClient(net, { host, port }));
    for (const [n, client] of clients.entries()) await client.write(frame(n));
    await clock.run(999);
    expect([started, clients.map(({ isClosed }) => isClosed), server.connectionCount]).toEqual([
      [0],
      [false, false],
      1,
    ]);
    await clock.run(1);
    expect([started, clients.map(({ isClosed }) => isClosed)]).toEqual([[0], [false, true]]);
  });
});
