import { expect, test } from "bun:test";
import type { Link } from "../../../base/ports.ts";
import { MemoryNet } from "../../../base/testing/memory-net.ts";
import { Gate } from "./gate.ts";
import { settle, ToyClient } from "./testing/toy.ts";

test("a held link is handed to its owner, which may pause it immediately", async () => {
  const net = new MemoryNet();
  const gate = new Gate(net, 1);
  const received: number[] = [];
  const served: Link[] = [];
  const { port } = await gate.listen({ host: "127.0.0.1", port: 0 }, (link) => {
    served.push(link);
    link.pause();
    return { data: (bytes) => void received.push(...bytes), drain() {}, closed() {} };
  });
  net.connect({ host: "127.0.0.1", port }, (link) => ({
    opened: () => void link.write(Uint8Array.of(1, 2)),
    data() {},
    drain() {},
    closed() {},
  }));
  await settle();
  expect(served).toEqual([]);
  gate.open();
  await settle();
  expect([served.length, received]).toEqual([1, []]);
  served[0]?.resume();
  await settle();
  expect(received).toEqual([1, 2]);
});

test("over a listener's limit the oldest held links are closed, and closed links do not count", async () => {
  const net = new MemoryNet();
  const gate = new Gate(net, 2);
  const served: string[] = [];
  const listen = (name: string) =>
    gate.listen({ host: "127.0.0.1", port: 0, name }, () => {
      served.push(name);
      return { data() {}, drain() {}, closed() {} };
    });
  const [clients, nodes] = [await listen("CLIENTS"), await listen("CONTROLLER")];
  const connect = async ({ port }: { port: number }): Promise<ToyClient> => {
    const client = new ToyClient(net, { host: "127.0.0.1", port });
    await client.opened;
    return client;
  };
  const node = await connect(nodes);
  const all = [await connect(clients), await connect(clients), await connect(clients)] as const;
  await settle();
  expect([node, ...all].map(({ isClosed }) => isClosed)).toEqual([false, true, false, false]);
  all[2].link.destroy();
  await settle();
  const last = await connect(clients);
  await settle();
  expect([all[1].isClosed, last.isClosed]).toEqual([false, false]);
  gate.open("CONTROLLER");
  expect(served).toEqual(["CONTROLLER"]);
  gate.open();
  expect(served).toEqual(["CONTROLLER", "CLIENTS", "CLIENTS"]);
});

test("a listener behind a load balancer closes early connections instead of holding them", async () => {
  const net = new MemoryNet();
  const gate = new Gate(net, 10);
  const events: string[] = [];
  const { port } = await gate.listen({ host: "127.0.0.1", port: 0, closesEarly: true }, () => {
    events.push("served");
    return { data() {}, drain() {}, closed() {} };
  });
  for (const _ of ["early", "late"]) {
    net.connect({ host: "127.0.0.1", port }, () => ({
      opened() {},
      data() {},
      drain() {},
      closed: () => void events.push("closed"),
    }));
    await settle();
    gate.open();
  }
  expect(events).toEqual(["closed", "served"]);
});

test("a link whose first bytes get an early response is closed, and any other loses no byte", async () => {
  const net = new MemoryNet();
  const gate = new Gate(net, 2);
  gate.respondEarly = ([first]) => (first === 7 ? Uint8Array.of(8) : null);
  const [served, responses] = [[], []];
  const into = (all) => ({ data: (bytes) => void all.push(...bytes), drain() {}, closed: () => all.push("closed") });
  const { port } = await gate.listen({ host: "127.0.0.1", port: 0 }, () => into(served));
  const [, client] = [7, 1].map((byte) =>
    net.connect({ host: "127.0.0.1", port }, (link) => ({
      ...into(responses),
      opened: () => link.write(Uint8Array.of(byte)),
    })),
  );
  await settle();
  client.write(Uint8Array.of(2));
  await settle();
  expect([served, responses]).toEqual([[], [8, "closed"]]);
  gate.open();
  await settle();
  expect(served).toEqual([1, 2]);
});
