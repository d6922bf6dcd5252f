/** Runs Apache Kafka on a node's directory, and compares what it does to each extension with the declaration. */
import { expect } from "bun:test";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { connect, newTopic, readPartition, recordOf, write } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import { imageIn, inventoryOf, metadataFiles, snapshotIn } from "./inventory.ts";

/** Snapshots, retention and compaction take place within seconds. */
export const hurried = {
  "metadata.log.max.snapshot.interval.ms": "2000",
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "300",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.dedupe.buffer.size": "4000000",
};

/** The extensions that have made the trip. */
export const covered = new Set();

export async function clientOf({ bootstrap, properties }) {
  const client = await connect(bootstrap, properties);
  return Object.assign(client, { [Symbol.dispose]: () => client.close() });
}

export async function command({ bootstrap }, line) {
  const [name, ...args] = line.split(" ");
  const { exitCode, stdout, stderr } = await runCommand(name, [...args, "--bootstrap-server", bootstrap]);
  expect(exitCode, `${line}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** Creates the topics that `retainAndCompact` works on. */
export async function prepare(client) {
  await newTopic(client, "expiring", 1, { "retention.ms": "1" });
  const eager = { "segment.ms": "100", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "0" };
  await newTopic(client, "table", 1, { "cleanup.policy": "compact", ...eager });
  await write(client, "table", [recordOf("stays", "cold"), recordOf(null, "deleted")]);
  await retainAndCompact(client);
}

export async function retainAndCompact(client) {
  const expiring = await write(client, "expiring", ["old"]);
  const outdated = await write(client, "table", [recordOf("old", "hot")]);
  await until(async () => {
    await write(client, "table", [recordOf("new", "hot")]);
    const { records } = await readPartition(client, "table");
    expect(records[0].value).toBe("stays");
    return records[1].offset > outdated;
  }, 200);
  const retries = (error) => error.error === "OFFSET_OUT_OF_RANGE";
  await until(async () => (await readPartition(client, "expiring")).start > expiring, { retries, intervalMs: 200 });
}

/** Resolves when the running node has a snapshot of all its present metadata. */
export async function nextSnapshot({ directory }) {
  const { offset } = imageIn(directory).provenance;
  await until(() => Number.parseInt(metadataFiles(directory, ".checkpoint").at(-1), 10) > offset, 200);
}

/** The node must be stopped, and is stopped afterwards. `meanwhile` gets a client of Apache Kafka. */
export async function throughApache(node, meanwhile = async (_client) => {}) {
  const { directory } = node;
  const before = inventoryOf(directory);
  await node.start("apache");
  {
    using client = await clientOf(node);
    await retainAndCompact(client);
    await meanwhile(client);
  }
  await nextSnapshot(node);
  await node.stop();

  const [left, loaded] = [inventoryOf(directory, snapshotIn(directory)), inventoryOf(directory)];
  const fates = [...before].map(([extension, occurrences]) => {
    // The settings of a topic that was deleted meanwhile must not return, which its test checks.
    const expected = occurrences.filter((each) => !each.startsWith("recreated "));
    const isIn = (inventory) => expected.every((each) => inventory.get(extension)?.includes(each));
    if (left.has(extension)) return [extension.name, isIn(left) ? "kept" : `changed to ${left.get(extension)}`];
    return [extension.name, isIn(loaded) ? "restored" : "dropped"];
  });
  expect(fates).toEqual([...before.keys()].map(({ name, fate }) => [name, fate]));
  for (const extension of before.keys()) covered.add(extension);
}
