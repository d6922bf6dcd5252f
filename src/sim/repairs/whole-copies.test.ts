/** What a whole copy, or a truncation, may cost: disk space, an electable log, and directories that are set aside. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { batchAt } from "../../../storage/testing/log-fixture.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { Writer } from "../mirror/writer.ts";
import { filesOf } from "./model.ts";
import { ReplicaPair } from "./pair.ts";

function scenario(name, configs, brokerIds, history) {
  const run = () => {
    const pair = new ReplicaPair();
    pair.run(configs, async () => history(pair, await new Writer(pair.client).init(), ...pair.machines), brokerIds);
  };
  test(name, run, NO_TEST_TIMEOUT);
}

const repairsOf = ({ services }) => services.replicas.repairs;
const unclean = { "cleanup.policy": "compact", "unclean.leader.election.enable": "true", "min.insync.replicas": "1" };

scenario(
  "an unclean election takes the former log, not its copy",
  unclean,
  [1, 2],
  async (pair, writer, leader, follower) => {
    for (let n = 0; n < 300; n++) await writer.send("t", 0, [[`key ${n}`, "old"]]);
    await follower.stop();
    await writer.send("t", 0, [["other", null]]);
    // The copy passes the former log's end with its first batch, and has only one key then.
    for (let n = 0; n < 300; n++) await writer.send("t", 0, [[`key ${n}`, "new"]]);
    await pair.compact(leader);
    follower.start();
    await pair.until(() => pair.replica(follower)?.logEndOffset > 302);
    leader.node.end("process");
    await pair.until(() => pair.replica(follower)?.isLeader && repairsOf(follower).unfinished.length === 0);
    expect(pair.keys(follower).length).toBe(300);
    expect(filesOf(follower, /\.committed_.*\.log\.kept$/).length).toBe(1); // the copy has newer records
  },
);

/** Leaves that many bytes for copies, above the reserve and the headroom. Other files take 100 MB. */
function shrinkDisk({ node: { disk } }, freeBytes) {
  const ownBytes = disk.usedBytes.bind(disk);
  disk.usedBytes = () => ownBytes() + 100e6;
  disk.options = { ...disk.options, capacityBytes: Math.ceil((disk.usedBytes() + freeBytes) / 0.93) };
}

async function fill(writer, topic, partition, batches) {
  for (let n = 0; n < batches; n++) await writer.send(topic, partition, [[`key ${n}`, "v".repeat(50_000)]]);
}

const wasFull = ({ lines }) => lines.some((line) => line.includes("is full"));

scenario("copies that do not fit together take turns", {}, [1, 2], async (pair, writer, _, follower) => {
  const partitions = [0, 1, 2, 3, 4, 5];
  const assignments = partitions.map((partitionIndex) => ({ partitionIndex, brokerIds: [1, 2, 3] }));
  await createTopic(pair.client, { name: "many", numPartitions: -1, replicationFactor: -1, assignments, configs: [] });
  for (const partition of partitions) await fill(writer, "many", partition, 20);
  shrinkDisk(follower, 2_600_000);
  const { replicas } = follower.services;
  for (const partition of partitions) replicas.repairs.request(replicas.get("many", partition), "request");
  let most = 0;
  await pair.until(() => {
    most = Math.max(most, replicas.directories[0].replaced.all.length);
    return replicas.repairs.history.completed.request === partitions.length;
  });
  expect([most, wasFull(pair)]).toEqual([2, false]);
});

for (const brokerIds of [
  [1, 2],
  [1, 2, 3],
]) {
  const name = `with ${brokerIds.length} replicas, a log that does not fit twice ${brokerIds.length === 2 ? "waits" : "is copied"}`;
  scenario(name, { "internal.segment.bytes": "300000" }, brokerIds, async (pair, writer, _, follower) => {
    await fill(writer, "t", 0, 80);
    shrinkDisk(follower, 1_500_000);
    repairsOf(follower).request(pair.replica(follower), "request");
    await pair.world.sleep(20_000);
    const waitsFor = repairsOf(follower).unfinished.map((each) => each.waitsFor);
    expect(waitsFor).toEqual(brokerIds.length === 2 ? ["3 MiB more free disk space"] : []);
    expect([pair.keys(follower).length, pair.replica(follower).role.isr.length, wasFull(pair)]).toEqual([
      80,
      brokerIds.length,
      false,
    ]);
  });
}

for (const [how, kept] of [
  ["a clean restart", 0],
  ["a crash", 1],
]) {
  scenario(
    `after ${how}, a leader's unreplicated records leave ${kept} directories`,
    {},
    [1, 2, 3],
    async (pair, writer, leader, next) => {
      await writer.send("t", 0, [["a", "v"]]);
      const others = pair.machines.slice(1).map((each) => [each.services.replicas, pair.replica(each)]);
      for (const [{ fetchers }, replica] of others) await fetchers.hold(replica);
      pair.replica(leader).append(batchAt(0, { timestamp: 0 }), -1, "client");
      await pair.checkpoint(leader);
      await leader.stop(how === "a crash");
      for (const [replicas, replica] of others) replicas.resumeFetching(replica);
      await writer.send("t", 0, [["b", "v"]]);
      leader.start();
      await pair.until(() => pair.replica(next).role.isr.length === 3);
      expect([pair.keys(leader), filesOf(leader, /unconfirmed_/).length]).toEqual([["a", "b"], kept]);
    },
  );
}

scenario("a log without epochs sets aside what it truncates", {}, [1, 2], async (pair, writer, _, follower) => {
  await fill(writer, "t", 0, 3);
  const { replicas } = follower.services;
  const replica = pair.replica(follower);
  await replicas.fetchers.hold(replica);
  replica.log.epochs.clear(); // as in the message formats before Kafka 0.11
  replica.log.updateHighWatermark(1);
  replicas.resumeFetching(replica);
  await pair.world.sleep(2_000);
  expect([filesOf(follower, /unconfirmed_1_3_/).length, replica.logEndOffset]).toEqual([1, 3]);
});
