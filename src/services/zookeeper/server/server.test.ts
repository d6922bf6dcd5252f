/**
 * One server: sessions, containers, restarts and limits. compat-tests/apache/zookeeper covers the requests themselves.
 */
import { beforeEach, describe, expect, test } from "bun:test";
import { createModes } from "../protocol/messages.ts";
import { bytes, codeOf, Fixture, node, settle } from "../testing/fixture.ts";

let fixture: Fixture;
beforeEach(() => {
  fixture = new Fixture();
});

async function serve(settings = {}) {
  const server = await fixture.start({ settings });
  server.serve();
  return server;
}

describe("sessions", () => {
  test("an ephemeral znode lives while its client pings, and for one timeout after it has gone", async () => {
    const server = await serve();
    const { client } = await fixture.connect();
    await client.request("create", node("/e", createModes.EPHEMERAL));
    await fixture.pass(20_000);
    await client.request("ping", {});
    client.destroy();
    await fixture.pass(6000);
    expect(server.read("/e")).not.toBeNull();
    await fixture.pass(1500);
    expect(server.read("/e")).toBeNull();
  });

  test("a stall of the server expires no session", async () => {
    const server = await serve();
    const { client } = await fixture.connect();
    await client.request("create", node("/e", createModes.EPHEMERAL));
    const { clock } = fixture.ports;
    const ticksMs = clock.ticksMs.bind(clock);
    clock.ticksMs = () => ticksMs() + 60_000;
    await fixture.pass(10_000);
    expect([client.state, server.read("/e")?.stat.ephemeralOwner]).toEqual(["connected", client.sessionId]);
  });

  test.each([2, 1000])("sessions, ACLs and counters survive a restart (snapCount %d)", async (snapCount) => {
    const first = await serve({ snapCount });
    const { client, events } = await fixture.connect();
    await client.request("auth", { type: 0, scheme: "digest", credentials: bytes("alice:secret") });
    const acl = [{ perms: 31, scheme: "auth", id: "" }];
    await client.request("create", { ...node("/a", 0, bytes("x")), acl });
    for (let n = 0; n < 5; n++) await client.request("create", node("/a/n", createModes.EPHEMERAL_SEQUENTIAL));
    const before = await client.request("getChildren2", { path: "/a", watch: true });
    await first.close();
    const files = fixture.ports.disk.list("/znodes-1").map(({ name }) => name);
    expect(files.some((name) => name.endsWith(".checkpoint"))).toBe(snapCount === 2);
    await serve({ snapCount });
    await fixture.pass(500);
    expect(await client.request("getChildren2", { path: "/a", watch: false })).toEqual(before);
    expect(await client.request("create", node("/a/n", 2))).toEqual({ path: "/a/n0000000005" });
    expect(events).toEqual(["4 /a"]);
    const stranger = await fixture.connect();
    expect(await codeOf(stranger.client.request("getData", { path: "/a", watch: false }))).toBe("NOAUTH");
  });

  test("none is opened before `serve`, but `ruok` and local writes work", async () => {
    const server = await fixture.start();
    await server.write("create", node("/id"));
    expect((await fixture.raw(2181, bytes("ru"), bytes("ok\n"))).text).toBe("imok");
    expect((await fixture.raw(2181, bytes("srvr"))).text).toContain("not currently serving");
    const connecting = fixture.connect().catch((error) => error);
    await fixture.pass(10_000);
    expect(await connecting).toMatchObject({ code: "CONNECTIONLOSS", isListening: true });
  });
});

test("a container is deleted once it has lost its last child", async () => {
  const server = await serve({ containerCheckIntervalMs: 1000 });
  const { client, events } = await fixture.connect();
  for (const path of ["/unused", "/used", "/emptied"]) await client.request("createContainer", node(path, 4));
  for (const path of ["/used/a", "/emptied/a"]) await client.request("create", node(path));
  await client.request("delete", { path: "/emptied/a", version: -1 });
  await client.request("exists", { path: "/emptied", watch: true });
  await fixture.pass(1500);
  expect([server.read("/").children, events]).toEqual([["zookeeper", "unused", "used"], ["2 /emptied"]]);
});

test("pipelined writes share an fsync, and each read sees exactly the writes before it", async () => {
  await serve();
  const { client } = await fixture.connect();
  await client.request("create", node("/a"));
  const syncsBefore = fixture.ports.disk.counts.get("sync");
  const reads = Array.from({ length: 1500 }, () => {
    void client.request("setData", { path: "/a", data: null, version: -1 });
    return client.request("exists", { path: "/a", watch: false });
  });
  expect((await Promise.all(reads)).map(({ stat }) => stat.version)).toEqual(reads.map((_, at) => at + 1));
  expect(fixture.ports.disk.counts.get("sync") - syncsBefore).toBeWithin(1, 20);
});

test("an ensemble forms although each server's own line has a wildcard address", async () => {
  const { net } = fixture.ports;
  const connect = net.connect.bind(net);
  net.connect = (address, events) => connect(address.host === "0.0.0.0" ? { ...address, port: 1 } : address, events);
  const start = (serverId) => {
    const members = [1, 2, 3].map((id) => ({ id, host: id === serverId ? "0.0.0.0" : `zk${id}`, port: 2880 + id }));
    return fixture.start({ serverId, members });
  };
  const servers = await Promise.all([1, 2, 3].map(start));
  await fixture.pass(5000);
  expect(servers.map(({ mode }) => mode).sort()).toEqual(["follower", "follower", "leader"]);
});

describe("the data directory", () => {
  test("is refused with another set of servers", async () => {
    await (await serve()).close();
    const members = [1, 2, 3].map((id) => ({ id, host: "127.0.0.1", port: 2880 + id }));
    await expect(fixture.start({ members })).rejects.toThrow(
      "servers=standalone, but the configuration has servers=1,2,3",
    );
  });

  test("is refused if records that were synced before a clean shutdown are corrupt", async () => {
    const server = await serve();
    for (const path of ["/a", "/b", "/c"]) await server.write("create", node(path));
    await server.close();
    const { disk } = fixture.ports;
    const file = disk.open(`/znodes-1/${"0".repeat(20)}.log`);
    disk.write(file, 200, [bytes("corrupt")]);
    disk.close(file);
    await expect(serve()).rejects.toThrow(/znodes-1/);
  });
});

describe("limits", () => {
  test("an unknown opcode is UNIMPLEMENTED, and the session goes on", async () => {
    await serve();
    const { client, links } = await fixture.connect();
    const response = codeOf(client.request("sync", { path: "/" }));
    const write = links[0].write.bind(links[0]);
    links[0].write = (frame) => {
      links[0].write = write;
      return write(frame.with(11, 16)); // reconfig
    };
    expect([await response, await codeOf(client.request("sync", { path: "/" }))]).toEqual(["UNIMPLEMENTED", "OK"]);
    expect(fixture.warnings).toEqual([expect.stringContaining("requested reconfig, which this server does not")]);
  });

  test("a read-only multi of more than 16 MiB is rejected", async () => {
    await serve();
    const { client } = await fixture.connect();
    await client.request("create", node("/large", 0, new Uint8Array(1_000_000)));
    const parts = Array(17).fill({ op: "getData", path: "/large", watch: false });
    expect(await codeOf(client.request("multiRead", { parts }))).toBe("MARSHALLINGERROR");
  });

  test("a request over jute.maxbuffer closes the connection", async () => {
    const server = await serve({ maxFrameBytes: 1024 });
    const { client } = await fixture.connect();
    expect(await codeOf(client.request("create", node("/a", 0, new Uint8Array(1024))))).toBe("CONNECTIONLOSS");
    expect([server.read("/a"), fixture.warnings]).toEqual([null, [expect.stringContaining("jute.maxbuffer")]]);
  });

  test("a request that malformed UTF-8 makes too large for the log closes only its own connection", async () => {
    const server = await serve({ maxFrameBytes: 4 << 20 });
    const [{ client, links }, other] = [await fixture.connect(), await fixture.connect()];
    const write = links[0].write.bind(links[0]);
    links[0].write = (chunk) => write(chunk.length > 1000 ? Uint8Array.from(chunk).fill(0xff, 100, -100) : chunk);
    const malformed = codeOf(client.request("create", node(`/${"~".repeat(3 << 20)}`)));
    let isClosed = false;
    void malformed.then(() => {
      isClosed = true;
    });
    const others = [];
    while (!isClosed) {
      others.push(codeOf(other.client.request("sync", { path: "/" })));
      await settle();
    }
    expect([await malformed, ...new Set(await Promise.all(others))]).toEqual(["CONNECTIONLOSS", "OK"]);
    expect(fixture.warnings).toEqual([expect.stringContaining("malformed UTF-8")]);
    await other.client.request("create", node("/largest", 0, new Uint8Array((4 << 20) - 100)));
    expect(server.read("/largest")).not.toBeNull();
  });

  test.each([
    [{ maxClientConnections: 2 }, "maxClientCnxns is 2"],
    [{ maxConnections: 2 }, "maxCnxns is 2"],
    [{ maxSessions: 2 }, "2 sessions are open"],
  ])("%j refuses a third client until one has left", async (settings, warning) => {
    await serve(settings);
    const connected = [];
    for (let n = 0; n < 3; n++) void fixture.connect().then(({ client }) => connected.push(client));
    await fixture.pass(500);
    expect([connected.length, fixture.warnings[0]]).toEqual([2, expect.stringContaining(warning)]);
    await connected[0].close();
    await fixture.pass(500);
    expect(connected).toHaveLength(3);
  });

  test("a connection that sends no connect request is closed", async () => {
    await serve();
    const idle = await fixture.raw(2181, Uint8Array.of(0, 0));
    await fixture.pass(10_500);
    expect(idle.isClosed).toBe(true);
  });

  test.each([[{ maxConnectionWatches: 3 }], [{ maxWatches: 3 }]])("%j closes the connection", async (settings) => {
    await serve(settings);
    const { client } = await fixture.connect();
    const watch = (path) => codeOf(client.request("exists", { path, watch: true }));
    const codes = [await watch("/a"), await watch("/a"), await watch(`/${"b".repeat(300)}`), await watch("/c")];
    expect(codes).toEqual(["NONODE", "NONODE", "NONODE", "CONNECTIONLOSS"]);
    expect(fixture.warnings).toEqual([expect.stringContaining("more than 3 watches")]);
    expect((await fixture.raw(2181, bytes("mntr"))).text).toContain("zk_watch_count\t0");
  });

  async function slowReader() {
    await serve();
    const { client, links } = await fixture.connect();
    await client.request("create", node("/large", 0, new Uint8Array(1_000_000)));
    links[0].pause();
    const read = () =>
      Array.from({ length: 80 }, () => codeOf(client.request("getData", { path: "/large", watch: false })));
    return { client, link: links[0], read };
  }

  test("a slow reader's requests wait until it reads again", async () => {
    const { link, read } = await slowReader();
    const responses = read();
    await settle();
    expect((await fixture.raw(2181, bytes("srvr"))).text).toContain("Sent: 4\n");
    link.resume();
    expect(new Set(await Promise.all(responses))).toEqual(new Set(["OK"]));
  });

  test("a slow reader is disconnected if its reads cannot wait, because a write follows them", async () => {
    const { client, read } = await slowReader();
    const write = () => codeOf(client.request("sync", { path: "/" }));
    expect((await Promise.all([write(), ...read(), write()])).at(-1)).toBe("CONNECTIONLOSS");
    expect(fixture.warnings).toEqual([expect.stringContaining("bytes are unread")]);
  });

  test("a seventeenth identity fails", async () => {
    await serve();
    const { client } = await fixture.connect();
    const add = (n) => codeOf(client.request("auth", { type: 0, scheme: "digest", credentials: bytes(`u${n}:p`) }));
    for (let n = 0; n < 32; n++) expect(await add(n % 16)).toBe("OK");
    expect(await add(16)).toBe("AUTHFAILED");
  });

  test("a four-letter word must be in the whitelist", async () => {
    await serve({ fourLetterWords: [] });
    expect((await fixture.raw(2181, bytes("ruok"))).text).toContain("not in the whitelist");
    expect((await fixture.raw(2181, bytes("srvr"))).text).toContain("Mode: standalone");
  });
});
