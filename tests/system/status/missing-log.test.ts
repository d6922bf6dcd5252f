/** A partition's directory is removed after a kill. */
import { expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { startCluster } from "../../harness/cluster.ts";
import { connect, newTopic, valuesOf, write } from "../../harness/topics.ts";
import { operatorOf } from "./support.ts";

test("status names the directory and a command, which gives it up once", async () => {
  await using cluster = await startCluster({ nodes: 1, settings: { "odradek.lost.directory.ids": "*" } });
  cluster.expectErrors(/orders-0 is offline: its log is missing/);
  const node = cluster.node(1);
  const operator = operatorOf(`--bootstrap-server ${node.bootstrap}`);
  const client = await connect(cluster.bootstrap);
  using _ = { [Symbol.dispose]: () => client.close() };
  await newTopic(client, "orders");
  for (const value of ["first", "second"]) {
    await write(client, "orders", [value]);
    expect(await valuesOf(client, "orders")).toEqual([value]);
    await node.kill();
    rmSync(`${node.directory}/orders-0`, { recursive: true });
    await node.restart();
    const { message, fix } = await operator.untilFinding("log-missing");
    expect(message).toContain(`${node.directory}/orders-0`);
    expect(fix).toContain("odradek replicas give-up --broker 1");
    expect((await operator.run("replicas give-up --broker 1")).stdout).toMatch(/orders-0 is missing.*--execute/s);
    const { exitCode, stdout } = await operator.run("replicas give-up --broker 1 --execute");
    expect([exitCode, stdout]).toEqual([0, expect.stringContaining("Broker 1 has started 1 log empty.")]);
    await operator.untilSound();
  }
});
