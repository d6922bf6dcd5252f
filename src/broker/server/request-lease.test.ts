import { expect, test } from "bun:test";
import type { Lease } from "../../../base/lease.ts";
import type { Link, LinkEvents, Net } from "../../../base/ports.ts";
import { exclusive, frameOf, joined, overlapping, settle, type Toy, toyServer } from "./testing/toy.ts";

const FOLLOWER = 9;

/** One connection whose reads the test supplies. Its requests wait until the test completes them. */
async function connected(settings = {}) {
  let accept!: (link: Link) => LinkEvents;
  const listen: Net["listen"] = async (_, accepting) => {
    accept = accepting;
    return { port: 1, close() {} };
  };
  const requests: { bytes: Uint8Array; lease: Lease; release(): void; respond(): Promise<void> }[] = [];
  const { server } = await toyServer({
    net: { listen } as Net,
    settings,
    handle: ({ number, bytes }, context) =>
      new Promise<Toy>((resolve) => {
        if (number === FOLLOWER) context.servesFollower();
        const respond = () => {
          resolve({ number, bytes: new Uint8Array(0) });
          return settle();
        };
        requests.push({ bytes, context, lease: context.lease, release: () => context.releaseRecords?.(), respond });
      }),
  });
  const address = { host: "127.0.0.1", port: 1 };
  const link = {
    local: address,
    remote: address,
    pause() {},
    resume() {},
    end() {},
    destroy() {},
    write: (bytes) => bytes.length,
    discard: ({ buffer }) => void (buffer as ArrayBuffer).transfer(0),
  };
  const connect = (own = {}) => accept({ ...link, ...own });
  const events = connect();
  const read = (...pieces: Uint8Array[]) => events.data(joined(pieces));
  return { server, connect, events, read, requests, lengths: () => requests.map(({ bytes }) => bytes.length) };
}

const produce = (size: number) => frameOf(overlapping, 1, new Uint8Array(size));

test("a read is freed when the last of its requests is released, in any order", async () => {
  const { read, requests, lengths } = await connected();
  read(produce(10_000), produce(2_000), produce(10_000));
  requests[2]?.release();
  requests[0]?.release();
  await requests[0]?.respond(); // a second release must not count
  expect(lengths()).toEqual([10_000, 2_000, 10_000]);
  requests[1]?.release();
  expect(lengths()).toEqual([0, 0, 0]);
});

test("a request that is not released is freed with its response", async () => {
  const { read, requests, lengths } = await connected();
  read(produce(10_000));
  await requests[0]?.respond();
  expect(lengths()).toEqual([0]);
});

test("a request that spans reads is freed apart from the others in them", async () => {
  const { read, requests, lengths } = await connected();
  const split = produce(3_000_000);
  read(produce(10_000), split.subarray(0, 9_000));
  read(split.subarray(9_000), produce(30_000));
  requests[1]?.release();
  expect(lengths()).toEqual([10_000, 0, 30_000]);
});

test("a read with another kind of request is kept, because its handler may keep a view", async () => {
  const { read, requests, lengths } = await connected();
  read(produce(10_000), frameOf(exclusive, 2, new Uint8Array(10_000)));
  await requests[0]?.respond();
  await requests[1]?.respond();
  expect(lengths()).toEqual([10_000, 10_000]);
});

test("a retained request keeps its bytes, and counts, beyond its response", async () => {
  const { server, read, requests, lengths } = await connected();
  read(produce(10_000));
  requests[0].lease.retain();
  await requests[0].respond();
  expect([lengths(), server.heldInputBytes > 10_000]).toEqual([[10_000], true]);
  requests[0].lease.release();
  expect([lengths(), server.heldInputBytes]).toEqual([[0], 0]);
  expect(() => requests[0].lease.retain()).toThrow("being handled");
});

test("a handler that outlives its connection keeps the bytes, and can still retain them", async () => {
  const { server, events, read, requests, lengths } = await connected();
  read(produce(10_000));
  events.closed();
  expect([lengths(), server.heldInputBytes]).toEqual([[10_000], 0]);
  requests[0].lease.retain();
  requests[0].release();
  expect(lengths()).toEqual([10_000]);
  requests[0].lease.release();
  expect([lengths(), server.heldInputBytes]).toEqual([[0], 0]);
});

test("a pooled buffer is not freed: it takes the next large request", async () => {
  const { read, requests } = await connected();
  const large = produce(900_000);
  for (const n of [0, 1]) {
    read(large.subarray(0, 500_000));
    read(large.subarray(500_000));
    await requests[n]?.respond();
  }
  expect(requests[1]?.bytes.buffer).toBe(requests[0]?.bytes.buffer as ArrayBuffer);
  expect(requests[1]?.bytes.length).toBe(900_000);
});

test.each([
  ["is freed when its handler releases it", true, 0],
  ["is kept if its handler does not release it", false, 3_000_000],
])("a request that is too large for the pool %s", async (_, releases, length) => {
  const { read, requests, lengths } = await connected();
  const large = frameOf(exclusive, 1, new Uint8Array(3_000_000).fill(7));
  for (let at = 0; at < large.length; at += 100_000) read(large.subarray(at, at + 100_000));
  expect(requests[0]?.bytes.every((byte) => byte === 7)).toBe(true);
  if (releases) requests[0]?.release();
  await requests[0]?.respond();
  expect(lengths()).toEqual([length]);
});

test("a large read is not lent to a log, but a large frame that was assembled is", async () => {
  const { read, requests } = await connected();
  const large = produce(200_000);
  read(large, large.subarray(0, 9_000));
  read(large.subarray(9_000));
  expect(requests.map(({ lease }) => lease !== undefined)).toEqual([false, true]);
});

test.each([
  ["a client", 1, true],
  ["not a follower, whose fetches release the memory", FOLLOWER, false],
])("over the limit, an incomplete request pauses %s", async (_, number, pauses) => {
  const { connect, read, requests } = await connected({ inputBytesMax: () => 10_000 });
  let isPaused = false;
  const other = connect({ pause: () => (isPaused = true), resume: () => (isPaused = false) });
  const fetch = frameOf(exclusive, number, new Uint8Array(100));
  other.data(fetch);
  await requests[0].respond();
  read(produce(20_000), produce(100), produce(100).subarray(0, 50));
  other.data(fetch.subarray(0, 50));
  expect(isPaused).toBe(pauses);
});

test("a response is encoded into the memory that its handler offers, but not once the connection has closed", async () => {
  const { events, read, requests } = await connected();
  read(produce(1), produce(1));
  const offered = [new Uint8Array(16), new Uint8Array(16)];
  for (const [n, { context }] of requests.entries()) context.encodeInto(offered[n]);
  await requests[0].respond();
  events.closed();
  await requests[1].respond();
  expect(offered.map((bytes) => bytes[3])).toEqual([12, 0]);
});
