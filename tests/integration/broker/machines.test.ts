/** `status` and `cluster grow` agree on which nodes share a machine. */
import { expect, test } from "bun:test";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { startCluster } from "../../harness/cluster.ts";

const atHost = (host) => ({ host, prefix: [] });

test.each([
  ["the host", 4, { sites: ["127.0.0.2", "127.0.0.2", "127.0.0.2", "127.0.0.3"].map(atHost) }, [[1, 2, 3], [4]]],
  ["the setting", 3, { settings: { "odradek.machine": "kafka1" } }, [[1, 2, 3]]],
])("nodes 1, 2 and 3 are one machine by %s", async (_, nodes, options, machines) => {
  await using cluster = await startCluster({ nodes, inProcess: true, ...options });
  const run = (word, ...args) => runCommand(word, [...args, "--bootstrap-server", cluster.bootstrap]);
  const { losses } = JSON.parse((await run("status", "--json")).stdout);
  expect(losses.map((loss) => loss.nodes)).toEqual(machines);
  expect((await run("cluster", "grow")).stderr).toContain(`the running nodes are on ${machines.length}.`);
});
