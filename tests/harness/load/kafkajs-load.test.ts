import { expect, spyOn, test } from "bun:test";
import { appendFileSync } from "node:fs";
import { createTopics, withAdmin } from "../admin.ts";
import { startCluster } from "../cluster.ts";
import { until } from "../wait.ts";
import { clientOf, KafkajsConsumer } from "./kafkajs-load.ts";

test("the consumer goes on after the only broker went away during its search for the coordinator", async () => {
  // There is no coordinator while the offsets topic cannot be created.
  const cluster = await startCluster({
    kind: "odradek",
    nodes: 1,
    settings: { "offsets.topic.replication.factor": "2" },
  });
  const target = { bootstrap: cluster.bootstrap, topic: "orders", partitions: 1 };
  const consumer = new KafkajsConsumer(target, "readers");
  try {
    const node = cluster.node(1);
    await withAdmin(clientOf(target), (admin) => createTopics(admin, [{ topic: "orders" }]));
    const producer = clientOf(target).producer();
    await producer.connect();
    await producer.send({ topic: "orders", messages: [{ value: "one" }] });
    await producer.disconnect();
    const started = consumer.start();
    const closed = Object.assign(new Error("Closed connection"), { retriable: true });
    const restart = spyOn(consumer, "start").mockRejectedValueOnce(closed);
    await until(() => node.output.includes("__consumer_offsets"));
    await node.kill();
    await started;
    appendFileSync(node.file, "offsets.topic.replication.factor=1\n");
    await node.start();
    await consumer.hasSeen(["one"]);
    expect([...consumer.values]).toEqual([["one", 1]]);
    expect(restart.mock.calls.length).toBeGreaterThan(1);
  } finally {
    await consumer.stop();
    await cluster.dispose();
  }
}, 120_000);
