/** TTL znodes through restarts and snapshots. The comparison with ZooKeeper covers their requests. */
import { expect, test } from "bun:test";
import { bytes, codeOf, Fixture, node } from "../testing/fixture.ts";
import { State } from "../tree/state.ts";

const withTtl = (path, ttl) => ({ op: "createTTL", ...node(path, 5), ttl });
const entry = (kind, request) => ({ kind, sessionId: 0, generation: 0, identities: [], request });

async function serve(fixture, extendedTypesEnabled) {
  const server = await fixture.start({ settings: { extendedTypesEnabled, containerCheckIntervalMs: 100 } });
  server.serve();
  return server;
}

test("the log replays alike, whatever extendedTypesEnabled is at the next start", async () => {
  const fixture = new Fixture();
  for (const isEnabled of [false, true]) {
    const server = await serve(fixture, isEnabled);
    const { client } = await fixture.connect();
    await client.request("multi", { parts: [withTtl(`/${isEnabled}`, 2000)] });
    expect(server.read("/false")).toBeNull();
    await client.close();
    await server.close();
  }
  const server = await serve(fixture, false);
  await fixture.pass(1500);
  expect(server.read("/true")).not.toBeNull();
  await fixture.pass(1000);
  expect(server.read("/true")).toBeNull();
});

test("a rejected TTL znode is logged once, with the setting", async () => {
  const fixture = new Fixture();
  await serve(fixture, false);
  const { client } = await fixture.connect();
  for (const path of ["/a", "/b"])
    expect(await codeOf(client.request("createTTL", withTtl(path, 1)))).toBe("UNIMPLEMENTED");
  expect(fixture.warnings).toEqual([expect.stringContaining("extendedTypesEnabled=true")]);
});

test("a snapshot keeps the TTL, and a write that overtakes the expiry keeps the znode", () => {
  const before = new State();
  before.apply(entry("ttlRequest", withTtl("/a", 100)), 1, 1000);
  const state = new State();
  state.restore(before.snapshot(), 1);
  expect([state.tree.expiredZnodes(1100), state.tree.expiredZnodes(1101)]).toEqual([[], ["/a"]]);
  state.apply(entry("request", { op: "setData", path: "/a", data: bytes("x"), version: -1 }), 2, 1102);
  expect(state.apply({ kind: "deleteExpired", path: "/a" }, 3, 1103).changes).toEqual([]);
  state.apply({ kind: "deleteExpired", path: "/a" }, 4, 1203);
  expect(state.tree.get("/a")).toBeUndefined();
});
