import { expect, test } from "bun:test";
import { resolveBroker } from "./live.ts";
import { beginWithOneReplica } from "./replication-defaults.ts";
import { parseStatic } from "./static.ts";

const names = ["default.replication.factor", "offsets.topic.replication.factor", "transaction.state.log.min.isr"];

function resolved(given) {
  const settings = new Map([...parseStatic({ file: null, workingDirectory: "/" }).originals, ...Object.entries(given)]);
  for (const name of names) if (!(name in given)) settings.delete(name);
  beginWithOneReplica(settings);
  return names.map((name) => resolveBroker(settings).get(name).value);
}

test("internal topics begin with one replica only in a cluster that grows", () => {
  expect(resolved({})).toEqual([1, 3, 2]);
  expect(resolved({ "odradek.balancer.growth.enable": "true" })).toEqual([1, 1, 1]);
});

test("the floor raises the defaults, and lowers none", () => {
  const grown = { "odradek.balancer.growth.enable": "true", "odradek.default.replication.factor.min": "3" };
  expect(resolved(grown)).toEqual([3, 3, 2]);
  expect(resolved({ ...grown, "default.replication.factor": "5" })).toEqual([5, 3, 2]);
});
