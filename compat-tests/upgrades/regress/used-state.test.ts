import { expect, test } from "bun:test";
import { deleteRecords } from "../../../src/client/admin/leaders.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { connect, newTopic, recordOf, write } from "../../../tests/harness/topics.ts";
import { countKept, inEachPartition, PARTITIONS, PRODUCTS } from "./used-state.ts";
import { regressionsIn } from "./verdict.ts";

test("a release that deletes records which were there before the day is worse", async () => {
  await using cluster = await startCluster({ nodes: 1, inProcess: true });
  const client = await connect(cluster.bootstrap);
  using _ = { [Symbol.dispose]: () => client.close() };
  const topics = ["archive", "visits", "products"];
  const records = ["a", "b", "b"].map((key) => recordOf("old", key));
  for (const topic of topics) await newTopic(client, topic, topic === "archive" ? PARTITIONS : 1);
  await inEachPartition((partition) => write(client, "archive", records, partition));
  await write(client, "visits", records);
  await write(
    client,
    "products",
    Array.from({ length: PRODUCTS }, (_, n) => recordOf("old", `${n}`)),
  );
  const day = async () => ({ counts: { day: await countKept(client) }, notes: [], failure: null });

  const before = await day();
  expect(before.counts.day).toEqual({ keptArchive: 9, keptVisits: 3, lostKeys: 0 });
  expect(regressionsIn([[before, await day()]])).toEqual([]);

  for (const topic of topics) await deleteRecords(client, [{ topic, partition: 0, offset: 1 }]);
  expect(regressionsIn([[before, await day()]])).toEqual([
    "day: keys lost in the compacted topic",
    "day: records kept in the purged topic",
    "day: records kept at the retention time",
  ]);
});
