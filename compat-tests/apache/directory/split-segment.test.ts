/** Apache Kafka serves a log whose first segment Odradek has split. */
import { expect, onTestFinished, test } from "bun:test";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { clientOf } from "../../../tests/harness/load/kafkajs-load.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { until } from "../../../tests/harness/wait.ts";

test.if(apacheAvailable())(
  "a split inside an aborted transaction keeps it aborted",
  async () => {
    const cluster = await startCluster({ nodes: 1, settings: { "odradek.disk.budget": "2MB" } });
    onTestFinished(() => cluster.dispose());
    const [node] = cluster.nodes;
    const admin = clientOf(cluster).admin();
    await admin.createTopics({ topics: [{ topic: "t", numPartitions: 1 }] });
    const producer = clientOf(cluster).producer({ transactionalId: "id" });
    await producer.connect();
    for (const outcome of ["abort", "commit"]) {
      const transaction = await producer.transaction();
      const messages = [{ key: outcome, value: Buffer.alloc(300_000) }];
      for (let n = 0; n < 3; n++) await transaction.send({ topic: "t", messages });
      await transaction[outcome]();
    }
    await admin.fetchTopicOffsets("t"); // kafkajs deletes only from topics whose metadata it has
    await admin.deleteTopicRecords({ topic: "t", partitions: [{ partition: 0, offset: "2" }] });
    await Promise.all([admin.disconnect(), producer.disconnect()]);
    await until(() => node.output.includes("Split a segment at offset 2"));
    await node.stop();
    await node.start("apache");
    const read = "--topic t --partition 0 --offset earliest --isolation-level read_committed --max-messages 3";
    const args = `${read} --property print.key=true --property print.value=false --bootstrap-server ${cluster.bootstrap}`;
    expect((await runCommand("console-consumer", args.split(" "))).stdout).toBe("commit\n".repeat(3));
  },
  300_000,
);
