/** The same seeded requests go to Apache ZooKeeper and to us. Responses and watch events must be equal. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { seedCount } from "../../../base/testing/long.ts";
import { ZooKeeperClient } from "../../../src/services/zookeeper/protocol/client.ts";
import { encode } from "../../../src/services/zookeeper/protocol/jute.ts";
import { ConnectRequest, OPEN_ACL, RequestHeader } from "../../../src/services/zookeeper/protocol/messages.ts";
import { digestIdentity } from "../../../src/services/zookeeper/tree/acl.ts";
import { available, jars } from "../../../tests/harness/place.ts";
import { until } from "../../../tests/harness/wait.ts";
import { commands, exchange, JARS, ports, startEnsemble } from "./servers.ts";

const CREDENTIALS = ["alice:secret", "bob:pass:word", null];
const STEPS = 500;

/** One server with a session for each of CREDENTIALS. */
class Side {
  sessions = [];
  zxids = new Map([[0, 0]]);
  owners = new Map([[0n, 0]]);

  constructor(port) {
    this.port = port;
  }

  async open(index) {
    const session = { events: [], link: null, isCut: false, onConnected() {} };
    const connect = (address, events) => {
      session.link = ports.net.connect(address, events);
      if (session.isCut) session.link.destroy();
      return session.link;
    };
    session.client = await ZooKeeperClient.connect({
      ports: { clock: ports.clock, net: { connect } },
      servers: [{ host: "127.0.0.1", port: this.port }],
      onEvent: (event) => session.events.push(event),
      onState: (state) => state === "connected" && session.onConnected(),
    });
    this.sessions[index] = session;
    this.owners.set(session.client.sessionId, this.owners.size);
    const credentials = CREDENTIALS[index] && Buffer.from(CREDENTIALS[index]);
    if (credentials) await session.client.request("auth", { type: 0, scheme: "digest", credentials });
  }

  request(index, { op, ...fields }) {
    return this.sessions[index].client.request(op, fields).catch((error) => error.code);
  }

  async step({ kind, index, requests }) {
    const session = this.sessions[index];
    const responses = [];
    if (kind === "reopen") {
      await session.client.close();
      await this.open(index);
    } else if (kind === "absence") {
      session.isCut = true;
      session.link.destroy();
      for (const request of requests) responses.push(await this.request((index + 1) % 3, request));
      session.isCut = false;
      await new Promise((resolve) => (session.onConnected = resolve));
    } else responses.push(...(await Promise.all(requests.map((request) => this.request(index, request)))));
    // The events of a change precede every later response.
    await Promise.all(this.sessions.map((_, each) => this.request(each, { op: "exists", path: "/", watch: false })));
    const events = this.sessions.map(({ events }) => events.splice(0).map((event) => JSON.stringify(event)));
    // A session's ephemeral znodes are deleted in no particular order.
    return { responses: this.comparable(responses), events: kind === "reopen" ? events.map((e) => e.sort()) : events };
  }

  /** Zxids and session ids are numbered as they appear; of times, only whether they are set counts. */
  comparable(responses) {
    const numbered = (zxid) => this.zxids.get(zxid) ?? this.zxids.set(zxid, this.zxids.size).get(zxid);
    const text = JSON.stringify(responses, (name, value) => {
      if (name.endsWith("zxid")) return numbered(value);
      if (name.endsWith("time")) return value > 0;
      if (name === "ephemeralOwner") return this.owners.get(value);
      if (name === "users") return value.map(({ scheme, id }) => `${scheme} ${id}`).sort();
      return name === "children" || name === "paths"
        ? value.toSorted()
        : value instanceof Uint8Array
          ? [...value].join()
          : value;
    });
    return JSON.parse(text);
  }
}

function* steps(seed, root) {
  const random = new Prng(seed);
  const pick = (...values) => values[random.below(values.length)];
  const rarely = (odds, rare, usual) => (random.below(odds) === 0 ? rare : usual);
  const name = () => pick("/a", "/b", "/é", rarely(3, "/a0000000001", "/a"));
  const invalid = () =>
    pick("a", "a/b", `${root}/`, `${root}//a`, `${root}/.`, `${root}/a/..`, `${root}/\u0001`, "/\0");
  const path = () => rarely(30, invalid(), root + name() + pick("", "", name(), rarely(4, name() + name(), "")));
  const readPath = () => rarely(6, root, path());
  const data = () => pick(null, new Uint8Array(0), random.bytes(3), random.bytes(20));
  const version = () => pick(-1, -1, -1, 0, 1, 2);
  const entry = () => ({
    perms: pick(31, 31, 30, 29, 27, 23, 15, 1, 16),
    ...pick(
      { scheme: "world", id: "anyone" },
      { scheme: "auth", id: "" },
      digestIdentity(Buffer.from(pick(CREDENTIALS[0], CREDENTIALS[1]))),
      rarely(3, { scheme: pick("world", "digest", "none"), id: pick("x", "x:", "a:b:c") }, OPEN_ACL[0]),
    ),
  });
  const acl = () => Array.from({ length: pick(0, 1, 1, 1, 2, 2, 3) }, entry);
  const create = () => {
    const op = pick("create", "create2", rarely(3, "createContainer", "create"));
    const flags = op === "createContainer" ? 4 : rarely(30, pick(4, 7, -1), pick(0, 0, 0, 0, 1, 1, rarely(3, 2, 0), 3));
    return { op, path: path(), data: data(), acl: rarely(5, acl(), OPEN_ACL), flags };
  };
  const createTtl = () => ({
    ...create(),
    op: "createTTL",
    flags: pick(5, 5, 6),
    ttl: rarely(5, pick(0, -1, 2 ** 40), pick(1000, 2 ** 40 - 1)),
  });
  const remove = () => ({ op: "delete", path: rarely(50, pick("/", "/zookeeper"), path()), version: version() });
  const setData = () => ({ op: "setData", path: path(), data: data(), version: version() });
  const check = () => ({ op: "check", path: path(), version: version() });
  const part = () => pick(create, rarely(3, createTtl, create), remove, setData, check)();
  const read = () => ({
    op: pick("exists", "getData", "getChildren", "getChildren2"),
    path: readPath(),
    watch: pick(true, false),
  });
  const other = () =>
    pick(
      { op: "multi", parts: Array.from({ length: pick(0, 1, 2, 2, 3) }, part) },
      { op: "multi", parts: [part(), part()] },
      { op: "setACL", path: path(), acl: pick(acl(), OPEN_ACL), version: version() },
      { op: "getACL", path: path() },
      { op: pick("checkWatches", "removeWatches"), path: readPath(), type: pick(1, 2, 3, 4, 5) },
      rarely(2, { op: "sync", path: root }, { op: "getACL", path: path() }),
    );
  const readPart = () => ({ op: pick("getData", "getChildren"), path: readPath(), watch: false });
  const newer = () =>
    pick(
      { op: "addWatch", path: readPath(), mode: rarely(20, 2, pick(0, 1)) },
      { op: pick("checkWatches", "removeWatches"), path: readPath(), type: pick(3, 4, 5) },
      { op: "multiRead", parts: Array.from({ length: pick(1, 2, 3) }, readPart) },
      { op: "getAllChildrenNumber", path: readPath() },
      pick({ op: "getEphemerals", prefix: pick("", "/", " ", root, path()) }, { op: "whoAmI" }),
      rarely(10, pick({ ...create(), op: "create", flags: 5 }, { ...createTtl(), flags: 0, ttl: 5 }), createTtl()),
    );
  const request = () => pick(create, create, remove, remove, setData, read, read, read, other, other, newer, newer)();
  yield { kind: "pipeline", index: 0, requests: [{ op: "create", path: root, data: null, acl: OPEN_ACL, flags: 0 }] };
  for (let step = 0; step < STEPS; step++) {
    const kind = rarely(50, pick("reopen", "absence"), "pipeline");
    const length = kind === "absence" ? 20 : pick(1, 1, 2, 8);
    const index = pick(0, 1, 2);
    const requests = Array.from({ length }, request);
    // Until a setACL has committed, ZooKeeper checks later writes against the old ACL; we always use the new one.
    while (requests.length > 0) {
      const end = kind === "pipeline" ? requests.findIndex(({ op }) => op === "setACL") + 1 : 0;
      yield { kind, index, requests: requests.splice(0, end || requests.length) };
    }
  }
}

const framed = (...parts) => {
  const body = Buffer.concat(parts);
  return Buffer.concat([Buffer.from(body.length.toString(16).padStart(8, "0"), "hex"), body]);
};

const connectFrame = (fields) => {
  const usual = { protocolVersion: 0, lastZxidSeen: 0, timeoutMs: 10_000, sessionId: 0n, readOnly: false };
  return framed(encode(ConnectRequest, { ...usual, password: new Uint8Array(16), ...fields }));
};

describe.skipIf(!available("ZooKeeper's jars", jars(JARS) !== null))("ZooKeeper 3.9 and Odradek", () => {
  const ensembles = [];
  const servers = [];
  const both = (flag) => [commands.apache().toSpliced(1, 0, `-D${flag}`), commands.odradek()];
  beforeAll(async () => {
    // Each server would delete empty containers every minute, by its own clock. Apache's reads a system property.
    const noContainerCheck = "znode.container.checkIntervalMs=86400000";
    const settings = ["4lw.commands.whitelist=*", "forceSync=no", "extendedTypesEnabled=true", noContainerCheck];
    for (const command of both(noContainerCheck)) {
      ensembles.push(await startEnsemble(command, 1, settings));
      servers.push(ensembles.at(-1).servers[0]);
    }
  }, 300_000);
  afterAll(() => Promise.all(ensembles.map((ensemble) => ensemble.dispose())));

  const onBoth = async (run) => {
    const [apache, ours] = await Promise.all(servers.map(({ port }) => run(port)));
    expect(ours).toEqual(apache);
    return ours;
  };

  const withSide = async (port, run) => {
    const side = new Side(port);
    await side.open(0);
    return run(side).finally(() => side.sessions[0].client.close());
  };

  test("have the same built-in znodes", async () => {
    // Not the root, to which the endpoint adds Kafka's znodes.
    const paths = ["/zookeeper", "/zookeeper/config", "/zookeeper/quota"];
    const requests = paths.flatMap((path) => ["getData", "getChildren2", "getACL"].map((op) => ({ op, path })));
    await onBoth((port) => withSide(port, (side) => side.step({ index: 0, requests })));
  });

  test("give the same responses and watch events", async () => {
    const seen = new Set();
    for (let seed = 1; seed <= seedCount(4, 20); seed++) {
      const sides = servers.map(({ port }) => new Side(port));
      for (const side of sides) for (const index of [0, 1, 2]) await side.open(index);
      for (const step of steps(seed, `/seed${seed}`)) {
        const [apache, ours] = await Promise.all(sides.map((side) => side.step(step)));
        if (!Bun.deepEquals(ours, apache)) console.log(`seed ${seed}:`, JSON.stringify(step));
        expect(ours).toEqual(apache);
        for (const response of ours.responses) if (typeof response === "string") seen.add(response);
        for (const event of ours.events.flat()) seen.add(`${step.kind} ${JSON.parse(event).type}`);
      }
      for (const side of sides) for (const { client } of side.sessions) await client.close();
    }
    const errors =
      "BADARGUMENTS BADVERSION INVALIDACL NOAUTH NOCHILDRENFOREPHEMERALS NODEEXISTS NONODE NOTEMPTY NOWATCHER";
    const events = [1, 2, 3, 4].flatMap((type) => [`pipeline ${type}`, `absence ${type}`]);
    expect([...errors.split(" "), ...events, "reopen 2"].filter((each) => !seen.has(each))).toEqual([]);
  }, 600_000);

  test("negotiate the same session timeouts", async () => {
    for (const sessionTimeoutMs of [2_000, 10_000, 1_000_000]) {
      await onBoth(async (port) => {
        const client = await ZooKeeperClient.connect({
          ports,
          servers: [{ host: "127.0.0.1", port }],
          sessionTimeoutMs,
        });
        await client.close();
        return client.sessionTimeoutMs;
      });
    }
  });

  test("report an unknown session, and a wrong password, as expired", async () => {
    const expired = await onBoth((port) => exchange(port, connectFrame({ sessionId: 0x7777_0000_0000_0001n })));
    const stolen = await onBoth((port) =>
      withSide(port, (side) => exchange(port, connectFrame({ sessionId: side.sessions[0].client.sessionId }))),
    );
    expect([expired.length, stolen]).toEqual([41, expired]);
  });

  test("close the connection of a client from the future, and after garbage or an oversized frame", async () => {
    const oversized = Buffer.from("00100000", "hex");
    const short = framed(encode(RequestHeader, { xid: 1, opcode: 1 }));
    for (const bytes of [connectFrame({ lastZxidSeen: 2 ** 50 }), "GET / HTTP/1.1\r\n\r\n", oversized, short]) {
      expect(await onBoth((port) => exchange(port, bytes))).toHaveLength(0);
    }
  });

  test("reject an unknown authentication scheme", async () => {
    const auth = { op: "auth", type: 0, scheme: "none", credentials: Buffer.from("a:b") };
    expect(await onBoth((port) => withSide(port, (side) => side.request(0, auth)))).toBe("AUTHFAILED");
  });

  const withTtl = (path, ttl) => ({ op: "createTTL", path, data: null, acl: OPEN_ACL, flags: 5, ttl });
  const onNewServers = async (settings, run) => {
    const quickCheck = "znode.container.checkIntervalMs=100";
    for (const command of both(quickCheck)) {
      const ensemble = await startEnsemble(command, 1, [quickCheck, ...settings]);
      await withSide(ensemble.servers[0].port, run).finally(ensemble.dispose);
    }
  };

  test(
    "reject TTL znodes by default",
    () => onNewServers([], async (side) => expect(await side.request(0, withTtl("/ttl", 1000))).toBe("UNIMPLEMENTED")),
    120_000,
  );

  test(
    "delete a TTL znode once its time has passed and it has no children",
    () =>
      onNewServers(["extendedTypesEnabled=true"], async (side) => {
        await side.request(0, { op: "addWatch", path: "/", mode: 1 });
        const parts = [withTtl("/a", 1), withTtl("/a/child", 500), withTtl("/b", 1), withTtl("/b/child", 3_600_000)];
        await side.request(0, { op: "multi", parts });
        const deleted = () => side.sessions[0].events.filter(({ type }) => type === 2).map(({ path }) => path);
        await until(() => deleted().includes("/a"));
        expect(deleted()).toEqual(["/a/child", "/a"]);
      }),
    120_000,
  );

  test("respond to four-letter words in the same form", async () => {
    const text = async (port, word) => String(await exchange(port, word));
    expect(await onBoth((port) => text(port, "ruok"))).toBe("imok");
    expect(await onBoth((port) => text(port, "isro"))).toBe("rw");
    await onBoth(async (port) =>
      (await text(port, "srvr")).replace(/-\w+, built.*/, "").replace(/ (0x\w+|[\d./]+)$/gm, ""),
    );
    for (const word of ["mntr", "conf", "envi"]) {
      const [apache, ours] = await Promise.all(
        servers.map(async ({ port }) => (await text(port, word)).match(/^[\w.]+/gm)),
      );
      expect(apache).toEqual(expect.arrayContaining(ours));
    }
  });
});
