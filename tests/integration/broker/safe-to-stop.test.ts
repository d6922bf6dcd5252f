/** `odradek brokers safe-to-stop` against three nodes in this process. */
import { afterAll, expect, test } from "bun:test";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

const cluster = await startHttpCluster(3, { "odradek.http.listener": "", "min.insync.replicas": "2" });
const server = `127.0.0.1:${cluster.nodes[0].listeners.broker[0].port}`;
afterAll(() => cluster.stop());

function run(line) {
  const [word, ...args] = line.split(" ");
  return runCommand(word, [...args, "--bootstrap-server", server]);
}

test("a node is safe to stop only while the others keep the minimum ISR and the majority", async () => {
  await run("topics --create --topic orders --partitions 2 --replication-factor 3");
  await run("topics --create --topic single --replica-assignment 2");
  await cluster.settled();
  expect(await run("brokers safe-to-stop 1 --wait")).toEqual({
    exitCode: 0,
    stdout: "Node 1 is safe to stop.\n",
    stderr: "",
  });
  expect(await run("brokers safe-to-stop 2")).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining("single-0 would have 0 in-sync replicas, and needs 1. Its replication factor of 1"),
  });
  expect((await run("brokers safe-to-stop 2 --wait --timeout-seconds 0")).stderr).toMatch(
    /^Waiting: single-0 .* never allows a stop. `odradek cluster grow --topic single`/,
  );
  expect(await run("brokers safe-to-stop 9")).toMatchObject({
    exitCode: 1,
    stderr: "Error: The cluster has no node 9.\n",
  });

  await cluster.nodes[2].stop();
  await until(() => [1, 2].includes(cluster.nodes[0].services.controllerId()));
  // Until it is fenced, a stopped broker counts as unreachable, which is one more reason.
  await until(() => cluster.nodes.slice(0, 2).every(({ services }) => services.image().brokers.get(3).fenced));
  const { exitCode, stdout } = await run("brokers safe-to-stop 1 --json --wait --timeout-seconds 0");
  expect(exitCode).toBe(1);
  expect(JSON.parse(stdout).reasons.toSorted()).toEqual([
    "The quorum would have 1 of its 3 voters, and needs 2.",
    "orders-0 would have 1 in-sync replica, and needs 2.",
    "orders-1 would have 1 in-sync replica, and needs 2.",
  ]);
});

test("without a quorum it names that as the reason, and does not wait for the quorum's leader", async () => {
  await cluster.nodes[1].stop();
  await until(() => !cluster.nodes[0].services.reachesController());
  expect(await run("brokers safe-to-stop 1")).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining("Node 1 is not safe to stop.\nThe metadata quorum has no leader"),
  });
});
