import { expect, test } from "bun:test";
import * as v from "valibot";
import { configKey } from "../../broker/metadata/image.ts";
import { admit, applicationSchema } from "./admission.ts";

const partitions = new Map([[0, { replicas: [1, 2], isr: [], elr: [2], directories: [] }]]);
const cluster = {
  release: "0.9.0",
  state: { clusterId: "c", lastNodeId: 7, members: [1, 3].map((id) => ({ id, host: `kafka${id}`, port: 9092 })) },
  image: {
    brokers: new Map([1, 2, 3].map((id) => [id, { fenced: id > 1 }])),
    controllers: new Map(),
    configs: new Map([[configKey(2, "orders"), { values: new Map([["remote.storage.enable", "true"]]) }]]),
    topicsByName: new Map([["orders", { name: "orders", partitions }]]),
  },
};
const ofNode2 = { data: { clusterId: "c", nodeId: 2 } };

test.each([
  [{}, {}, 8],
  [{}, { release: "0.10.0" }, "the cluster runs 0.9.0"],
  [{}, { host: "kafka3" }, "invite --replace 3"],
  [{}, { hasTieredStorage: false }, "has tiered topics"],
  [{}, ofNode2, "belongs to node 2"],
  [{ replaces: 2 }, { data: { clusterId: "d", nodeId: 2 } }, "another cluster"],
  [{ replaces: 1 }, {}, "is running"],
  [{ replaces: 3 }, { host: "kafka3" }, 3],
  [{ replaces: 2 }, {}, "only complete copy of partitions of orders"],
  [{ replaces: 2 }, ofNode2, 2],
  [{ replaces: 2, acceptsDataLoss: true }, {}, 2],
])("the token %j with the machine %j: %p", (token, machine, expected) => {
  const application = { release: "0.9.3", host: "new", port: 9092, data: null, hasTieredStorage: true, ...machine };
  const decide = () => admit(cluster, { replaces: null, ...token }, application);
  if (typeof expected === "number") expect(decide()).toBe(expected);
  else expect(decide).toThrow(expected);
});

test.each([
  ["1.0.0-rc.1", "1.0.0", true],
  ["1.0.0", "1.0.0-rc.1", true],
  ["1.0.0-rc.1", "0.9.0", false],
  ["0.9.0", "1.0.0-rc.1", false],
  ["1.0.0-rc.1", "1.1.0-rc.1", false],
])("a candidate counts as its release: a cluster of %s admits a machine with %s: %p", (ours, release, isAdmitted) => {
  const machine = { secret: "s", release, host: "new", port: 9092, data: null, hasTieredStorage: true };
  const decide = () => admit({ ...cluster, release: ours }, { replaces: null }, v.parse(applicationSchema, machine));
  if (isAdmitted) expect(decide()).toBe(8);
  else expect(decide).toThrow(`has Odradek ${release}, and the cluster runs ${ours}`);
});

test("an application's words cannot carry other text into a log", () => {
  const isValid = (release) =>
    v.is(applicationSchema, { secret: "s", release, host: "kafka4", port: 9092, data: null });
  expect(["0.9.0", "0.9.0\nmore", "9".repeat(65)].map(isValid)).toEqual([true, false, false]);
});

test("a machine's further nodes take no id, and count when it is replaced", () => {
  const decide = (replaces, nodes, fenced, isr) => {
    const brokers = new Map([...cluster.image.brokers, [1003, { fenced }]]);
    const partitions = new Map([[0, { replicas: [1, 3, 1003], isr, elr: [], directories: [] }]]);
    const image = { ...cluster.image, brokers, topicsByName: new Map([["t", { name: "t", partitions }]]) };
    const machine = { release: "0.9.0", host: "new", port: 9092, data: null, hasTieredStorage: true, nodes };
    return admit({ ...cluster, image }, { replaces }, machine);
  };
  expect(decide(null, 1, false, [1])).toBe(8);
  expect(() => decide(3, 2, false, [1])).toThrow("is running");
  expect(() => decide(3, 1, true, [1])).toThrow("Give --nodes 2");
  expect(() => decide(3, 2, true, [3, 1003])).toThrow("only complete copy");
  expect(decide(3, 2, true, [1])).toBe(3);
});

test("a further node whose directory has survived loses nothing when the first node's is replaced", () => {
  const brokers = new Map([...cluster.image.brokers, [1003, { fenced: true, directories: ["old"] }]]);
  const partitions = new Map([[0, { replicas: [1003], isr: [], elr: [1003], directories: [] }]]);
  const image = { ...cluster.image, brokers, topicsByName: new Map([["t", { name: "t", partitions }]]) };
  brokers.set(3, { fenced: true, directories: ["first"] });
  const machine = { release: "0.9.0", host: "new", port: 9092, data: null, hasTieredStorage: true, nodes: 2 };
  const decide = (furtherDirectories) =>
    admit({ ...cluster, image }, { replaces: 3 }, { ...machine, furtherDirectories });
  expect(decide(["old"])).toBe(3);
  expect(() => decide(["formatted again"])).toThrow("only complete copy");
});

test.each([[["old"]], [[]]])(
  "a further node without its directory is refused like the first; registered: %j",
  (directories) => {
    const brokers = new Map([...cluster.image.brokers, [1003, { fenced: true, directories }]]);
    const partitions = new Map([[0, { replicas: [1003], isr: [], elr: [1003], directories: ["old"] }]]);
    const image = { ...cluster.image, brokers, topicsByName: new Map([["t", { name: "t", partitions }]]) };
    const data = { clusterId: "c", nodeId: 3 };
    const machine = { release: "0.9.0", host: "new", port: 9092, data, hasTieredStorage: true, nodes: 2 };
    const decide = (furtherDirectories) =>
      admit({ ...cluster, image }, { replaces: 3 }, { ...machine, furtherDirectories });
    expect(decide(["old"])).toBe(3);
    expect(() => decide([])).toThrow("Node 1003 has the only complete copy");
  },
);
