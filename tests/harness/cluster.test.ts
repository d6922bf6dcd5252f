import { expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { lineLogger } from "../../src/common/runtime/logger.ts";
import { type ClusterNode, startCluster } from "./cluster.ts";
import { unexpectedErrors } from "./node-checks.ts";

test("a node in this process restarts with new settings, rejects signals, and leaves nothing", async () => {
  let node: ClusterNode;
  {
    await using cluster = await startCluster({ nodes: 1, inProcess: true });
    node = cluster.node(1);
    node.configure({ "num.partitions": "7", "offsets.topic.num.partitions": undefined });
    await node.restart();
    const { config } = node.broker.services;
    expect([config.get("num.partitions"), config.get("offsets.topic.num.partitions")]).toEqual([7, 50]);
    expect(node.output.match(/Kafka Server started/g)).toHaveLength(2);
    await expect(node.kill()).rejects.toThrow("cannot receive SIGKILL");
    expect(() => node.pause()).toThrow("cannot receive SIGSTOP");
  }
  expect([node.isRunning, existsSync(node.directory)]).toEqual([false, false]);
});

test("an error of an earlier run and a corrupt file fail the test, until it declares what the failure prints", async () => {
  const startFaulty = async () => {
    const cluster = await startCluster({ nodes: 1, inProcess: true });
    const node = cluster.node(1);
    node.broker.services.logger.error(`Failed (on purpose) in ${node.directory}/t-0 at ${node.bootstrap}`);
    await node.restart();
    await node.stop();
    writeFileSync(`${node.directory}/recovery-point-offset-checkpoint`, "garbage");
    return cluster;
  };
  const undeclared = await startFaulty();
  const { message } = await undeclared.dispose().catch((error) => error);
  expect(message).toMatch(/^Node 1 logged an error: Failed.*verify rejects: \S+recovery-point-offset-checkpoint/s);
  expect(existsSync(undeclared.node(1).directory)).toBe(false);

  await using declared = await startFaulty();
  for (const [, method, pattern] of message.matchAll(/cluster\.(\w+)\(\/(.*)\/\)$/gm))
    declared[method](RegExp(pattern));
});

test.each(["text", "json"])("errors are found in a log in the format %s", (format) => {
  const lines = [];
  const logger = lineLogger("info", new FakeClock(), (line) => lines.push(line));
  logger.setFormat(format);
  logger.warn("A warning about an error [x] ");
  logger.error("Log directory /data of node 1 is slow: its fsyncs often take more than half a second");
  logger.error("Declared");
  logger.child("raft").error("Undeclared\nits stack");
  expect(unexpectedErrors("Node 1", lines.join(""), [/^Declared/])).toEqual([
    expect.stringMatching(/^Node 1 logged an error: Undeclared\s+its stack\n/),
  ]);
});
