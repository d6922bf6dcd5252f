/** Apache Kafka serves a log whose first segment Odradek has split. */
import { expect, onTestFinished, test } from "bun:test";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { logName } from "../../../storage/files/names.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { clientOf } from "../../../tests/harness/load/kafkajs-load.ts";
import { outputIn } from "../../../tests/harness/node-process.ts";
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

/** The files after a kill between the copy of a segment's second half and its truncation. */
function interruptSplit(path, offset) {
  const bytes = readFileSync(join(path, logName(0)));
  writeFileSync(join(path, `${logName(offset)}.swap`), bytes.subarray(bytes.length / 2));
  return bytes.length;
}

test.if(apacheAvailable())(
  "Apache serves an interrupted split, and after odradek recover it has each batch in one segment",
  async () => {
    const cluster = await startCluster({ nodes: 1 });
    onTestFinished(() => cluster.dispose());
    const [node] = cluster.nodes;
    const topics = ["recovered", "left"];
    const admin = clientOf(cluster).admin();
    const configEntries = [{ name: "segment.ms", value: "10000" }];
    await admin.createTopics({ topics: topics.map((topic) => ({ topic, numPartitions: 1, configEntries })) });
    const producer = clientOf(cluster).producer();
    await producer.connect();
    const nowMs = Date.now();
    for (const topic of topics) {
      // The last timestamp rolls the segment.
      for (const [n, ageMs] of [60_000, 60_000, 60_000, 60_000, 0].entries())
        await producer.send({ topic, messages: [{ value: `${n}`, timestamp: `${nowMs - ageMs}` }] });
    }
    await Promise.all([admin.disconnect(), producer.disconnect()]);
    await node.stop();
    const paths = topics.map((topic) => join(node.directory, `${topic}-0`));
    const sizeBytes = interruptSplit(paths[0], 2);
    expect(await outputIn(join(node.directory, ".."), "recover", node.directory)).toContain("of recovered-0");
    interruptSplit(paths[1], 2);
    for (const program of ["apache", "odradek"]) {
      await node.start(program);
      for (const topic of topics) {
        const read = `--topic ${topic} --partition 0 --offset earliest --max-messages 5 --timeout-ms 30000`;
        const { stdout } = await runCommand("console-consumer", [
          ...read.split(" "),
          "--bootstrap-server",
          cluster.bootstrap,
        ]);
        expect(stdout, `${topic} on ${program}`).toBe("0\n1\n2\n3\n4\n");
      }
      await node.stop();
      if (program === "apache")
        expect(paths.map((path) => statSync(join(path, logName(0))).size)).toEqual([sizeBytes / 2, sizeBytes]);
    }
  },
  300_000,
);
