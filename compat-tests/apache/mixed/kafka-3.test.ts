/** Odradek takes over from Kafka 3.x in KRaft mode, and writes only what that release can read when it returns. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { clientOf } from "../../../tests/harness/load/kafkajs-load.ts";
import { LoadTool } from "../../../tests/harness/load/load.ts";
import { available, jars } from "../../../tests/harness/place.ts";
import { connect, newTopic, valuesOf } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import { Scenario } from "./scenario.ts";

setDefaultTimeout(600_000);

const RELEASES = ["3.3.2", "3.4.1", "3.5.2", "3.6.2", "3.7.2", "3.8.1", "3.9.1"];
const UNREADABLE = /Encountered .* fault|Error loading (offsets|transactions)|Unknown .* version/;
const complaintsOf = (node) => node.output.split("\n").filter((line) => UNREADABLE.test(line));

/** A topic, an aborted and a committed transaction, and the offsets of a member and of a transaction. */
async function use(node, topic) {
  const client = await connect(node.bootstrap);
  await newTopic(client, topic, 1, { "retention.ms": "987654321" });
  client.close();
  const consumer = clientOf(node).consumer({ groupId: "members", maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic });
  const fetched = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
  await consumer.run({ autoCommit: false, eachMessage: async () => {} });
  // Before its first fetch, kafkajs would take the commit as its position, find that out of range, and commit -1.
  await fetched;
  await consumer.commitOffsets([{ topic, partition: 0, offset: "3" }]);
  await consumer.disconnect();
  const producer = clientOf(node).producer({ transactionalId: "writer", maxInFlightRequests: 1 });
  await producer.connect();
  for (const end of ["abort", "commit"]) {
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: end }] });
    const topics = [{ topic, partitions: [{ partition: 0, offset: "3" }] }];
    if (end === "commit") await transaction.sendOffsets({ consumerGroupId: "transactional", topics });
    await transaction[end]();
  }
  await producer.disconnect();
}

async function expectUsed(node, topics) {
  const client = await connect(node.bootstrap);
  const admin = clientOf(node).admin();
  for (const topic of topics) {
    // The commit marker is written after the response to EndTxn.
    expect(await until(() => valuesOf(client, topic), { holds: ({ length }) => length > 0 })).toEqual(["commit"]);
    for (const groupId of ["members", "transactional"]) {
      const [{ partitions }] = await until(() => admin.fetchOffsets({ groupId, topics: [topic] }), {
        retries: () => true,
      });
      expect(partitions[0].offset, `${groupId} on ${topic}`).toBe("3");
    }
  }
  client.close();
  await admin.disconnect();
}

describe.skipIf(!available("Kafka 3.3 to 3.9", RELEASES.every(jars)))("Kafka 3 in KRaft mode", () => {
  test.each(RELEASES)("a node of %s goes to Odradek and back", async (release) => {
    // Both write snapshots of the metadata, which the other must read.
    const settings = {
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.min.isr": "1",
      "metadata.log.max.record.bytes.between.snapshots": "500",
    };
    await using cluster = await startCluster({ kind: "apache", nodes: 1, releases: [release], settings });
    const node = cluster.node(1);
    await use(node, "before");
    await expectUsed(node, ["before"]);
    await node.stop();
    await node.start("odradek");
    await expectUsed(node, ["before"]);
    await use(node, "between");
    await node.stop();
    await node.start("apache");
    await expectUsed(node, ["before", "between"]);
    await use(node, "after");
    expect(complaintsOf(node)).toEqual([]);
  });

  test("three nodes of 3.9 go to Odradek and back one by one, under load", async () => {
    const releases = Array(3).fill("3.9.1");
    const on = await Scenario.start(new LoadTool(), Array(3).fill("apache"), 3, { releases }, 100);
    await using _ = { [Symbol.asyncDispose]: () => on.dispose() };
    for (const kind of ["odradek", "apache"]) {
      for (const node of on.cluster.nodes) {
        await node.stop();
        await node.start(kind);
        await on.inSync();
        await on.progress();
      }
    }
    expect(await on.verdict()).toEqual([]);
    expect(on.cluster.nodes.flatMap(complaintsOf)).toEqual([]);
  });
});
