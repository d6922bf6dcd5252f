/** Computed znodes beside stored ones. */
import { beforeEach, expect, test } from "bun:test";
import type { Link } from "../../../../base/ports.ts";
import type { ZooKeeperClient } from "../protocol/client.ts";
import { ZooKeeperError } from "../protocol/errors.ts";
import { bytes, codeOf, Fixture, node, settle } from "../testing/fixture.ts";

/** Owns the children of /topics but one, and keeps them in a map. */
class TopicMount {
  topics = new Map();
  callers = [];
  gate = Promise.resolve();
  owns = (path) => path.startsWith("/topics/") && path !== "/topics/stored";
  ownsBelow = (path) => path === "/" || path === "/topics";
  read = (path) => (this.topics.has(path) ? { data: this.topics.get(path) } : null);
  children = (path) => (path === "/topics" ? [...this.topics.keys()].map((key) => key.slice(8)) : []);

  async write({ op, path, data }, caller) {
    this.callers.push(caller);
    await this.gate;
    if (op === "create" && this.topics.has(path)) throw new ZooKeeperError("NODEEXISTS");
    if (op === "delete") this.topics.delete(path);
    else this.topics.set(path, data);
    this.changed();
  }

  subscribe(changed) {
    this.changed = changed;
    return () => {};
  }
}

let fixture: Fixture;
let mount: TopicMount;
let client: ZooKeeperClient;
let events: string[];
let links: Link[];
const read = (op, path, watch = false) => client.request(op, { path, watch });

beforeEach(async () => {
  fixture = new Fixture();
  mount = new TopicMount();
  const server = await fixture.start();
  await server.write("create", node("/topics"));
  server.serve(mount);
  ({ client, events, links } = await fixture.connect());
  await client.request("create2", node("/topics/t1", 0, bytes("one")));
});

test("computed and stored children are listed together", async () => {
  await client.request("create", node("/topics/stored"));
  expect(await read("getChildren2", "/topics")).toMatchObject({ children: ["stored", "t1"], stat: { numChildren: 2 } });
  expect(await read("getData", "/topics/t1")).toMatchObject({ data: bytes("one"), stat: { dataLength: 3 } });
  expect(mount.callers).toMatchObject([{ address: { host: "127.0.0.1" } }]);
});

test("a change fires exactly the watches that it affects, once", async () => {
  await Promise.all([read("getChildren", "/topics", true), read("getData", "/topics/t1", true)]);
  await codeOf(read("exists", "/topics/t2", true));
  mount.changed();
  await client.request("setData", { path: "/topics/t1", data: bytes("two"), version: -1 });
  expect(events.splice(0)).toEqual(["3 /topics/t1"]);
  await client.request("create", node("/topics/t2"));
  expect(events.splice(0)).toEqual(["1 /topics/t2", "4 /topics"]);
  await Promise.all([read("getChildren", "/topics/t1", true), read("exists", "/topics/t1", true)]);
  await client.request("delete", { path: "/topics/t1", version: -1 });
  expect(events).toEqual(["2 /topics/t1"]);
});

test("a client that reconnects is told of what may have changed", async () => {
  await Promise.all([read("getChildren", "/topics", true), read("getData", "/topics/t1", true)]);
  links[0].destroy();
  mount.topics.clear();
  await fixture.pass(200);
  expect(events).toEqual(["2 /topics/t1", "4 /topics"]);
});

test("later requests wait for a write to the mount", async () => {
  const gate = Promise.withResolvers();
  mount.gate = gate.promise;
  const all = [
    client.request("create", node("/topics/t2")),
    client.request("create", node("/next")),
    read("exists", "/topics/t2"),
  ];
  await settle();
  const other = await fixture.connect();
  expect(await codeOf(other.client.request("exists", { path: "/next", watch: false }))).toBe("NONODE");
  gate.resolve();
  expect(await Promise.all(all.map(codeOf))).toEqual(["OK", "OK", "OK"]);
});

test("what cannot be done with computed znodes is rejected", async () => {
  const codes = [
    client.request("create", node("/topics/t1")),
    client.request("delete", { path: "/topics", version: -1 }),
    client.request("create", node("/topics/t", 2)),
    client.request("multi", { parts: [{ op: "delete", path: "/topics/t1", version: -1 }] }),
    client.request("setACL", { ...node("/topics/t1"), version: -1 }),
  ];
  expect(await Promise.all(codes.map(codeOf))).toEqual(["NODEEXISTS", "NOTEMPTY", ...Array(3).fill("UNIMPLEMENTED")]);
});

test("a failure of the mount is logged and fails only its request", async () => {
  mount.read = () => {
    throw new TypeError("broken");
  };
  expect([await codeOf(read("getData", "/topics/t1")), await codeOf(read("getData", "/"))]).toEqual([
    "SYSTEMERROR",
    "OK",
  ]);
  expect(fixture.errors).toEqual([expect.stringContaining("broken")]);
});

test("persistent and recursive watches get each change once, of computed and stored znodes", async () => {
  await client.request("addWatch", { path: "/", mode: 1 });
  await client.request("addWatch", { path: "/topics", mode: 0 });
  await Promise.all([read("getChildren", "/topics", true), read("getData", "/topics/t1", true)]);
  mount.changed();
  await client.request("setData", { path: "/topics/t1", data: bytes("two"), version: -1 });
  await client.request("create", node("/topics/t2"));
  await client.request("create", node("/topics/stored"));
  await client.request("delete", { path: "/topics/t1", version: -1 });
  const withParent = ["1 /topics/t2", "1 /topics/stored", "2 /topics/t1"].flatMap((event) => [event, "4 /topics"]);
  expect(events).toEqual(["3 /topics/t1", ...withParent]);
  expect(await client.request("getAllChildrenNumber", { path: "/topics" })).toEqual({ count: 2 });
});

test("a recursive watch outlasts a reconnect, and its removal causes no event for other watches", async () => {
  await client.request("addWatch", { path: "/topics", mode: 1 });
  links[0].destroy();
  await fixture.pass(500);
  await client.request("create", node("/topics/t2"));
  await read("getData", "/topics/t1", true);
  await client.request("removeWatches", { path: "/topics", type: 5 });
  await client.request("create", node("/topics/t3"));
  expect(events).toEqual(["1 /topics/t2"]);
});
