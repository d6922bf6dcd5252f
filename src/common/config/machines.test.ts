import { expect, test } from "bun:test";
import { idsOfMember, lanesOf, machinesOf } from "./machines.ts";

const at = (hosts, ...ids) => ids.map((id) => ({ id, hosts: hosts.split(",") }));
const named = (machine, nodes) => nodes.map((node) => ({ ...node, machine }));

test("a member has the ids that follow from its first, up to the limit", () => {
  expect(idsOfMember(2, [2002, 1, 2, 1001, 1002, 16_002])).toEqual([2, 1002, 2002]);
  expect(idsOfMember(1002, [2, 2002])).toEqual([1002, 2002]);
});

test.each([
  ["nodes with one host fail together", [...at("a", 12, 11), ...at("b", 21)], [11, 11, 21]],
  ["whatever their ids", [...at("a", 1, 2, 3), ...at("b", 1001)], [1, 1, 1, 1001]],
  ["a host's case and a loopback address do not count", [...at("A,localhost", 1), ...at("a", 2)], [1, 1]],
  ["the registered name counts", [...named("x", at("a", 1)), ...named("x", at("b", 2))], [1, 1]],
  ["also behind one router", [...named("x", at("router", 1)), ...named("y", at("router", 2))], [1, 2]],
  ["a node without one joins that of its hosts", [...named("a", at("a,public", 1)), ...at("public,a", 2)], [1, 1]],
  ["on one loopback address each node stands for a machine", at("localhost", 1, 2, 1001), [1, 2, 1]],
  ["also during an upgrade", [...named("127.0.0.1", at("localhost", 1)), ...at("localhost", 2, 1001)], [1, 2, 1]],
  ["several loopback addresses are machines", [...at("127.0.0.1", 1, 2), ...at("127.0.0.2", 3)], [1, 1, 3]],
])("%s", (_, nodes, expected) => expect(nodes.map(({ id }) => machinesOf(nodes)(id))).toEqual(expected));

test("a lane has the brokers with the same place on their machines", () => {
  const on = (machine, ...ids) => ids.map((id) => ({ id, machine }));
  const lanes = lanesOf([...on(11, 12, 11), ...on(21, 21, 22, 23)]);
  expect(Object.fromEntries(lanes)).toEqual({ 11: 0, 12: 1, 21: 0, 22: 1, 23: 2 });
  expect([...lanesOf(on(1, 1, 2)).values()]).toEqual([0, 0]);
});
