/** Node 1 is the only survivor of three combined nodes. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../../../base/testing/memory-disk.ts";
import { RECOVERY_POINTS_FILE } from "../../../../storage/files/checkpoint.ts";
import { bootstrapRecords } from "../../metadata/bootstrap.ts";
import { newPartition } from "../../metadata/controller/assignments.ts";
import { record } from "../../metadata/records/record.ts";
import { writeRecord } from "../../metadata/records/serde.ts";
import { brokerRecord, clusterImage, directoryOf } from "../../metadata/testing/controller-fixture.ts";
import { encodeEntries } from "../../raft/driver/batches.ts";
import { bytes, controllerAt, path } from "../../raft/testing/raft-fixture.ts";
import { readStoredMetadata } from "./metadata-files.ts";
import { executeRecovery, planRecovery } from "./quorum-recovery.ts";

const topicId = directoryOf(7, 7);
const brokers = [{ id: 1 }, { id: 2 }, { id: 3 }];
const config = {
  nodeId: 1,
  metadataLogDir: "/data",
  isController: true,
  controllerListenerNames: ["CONTROLLER"],
  advertisedControllerListeners: [controllerAt(9093)],
  quorumVoters: brokers.map(({ id }) => ({ id, ...controllerAt(9092 + id) })),
};

/** The log has a partition with `committedIsr`, and then an uncommitted change to `latestIsr`. */
function survivor(committedIsr: number[], latestIsr = committedIsr, replicas = [1, 2, 3]) {
  const all = [...new Set([1, 2, 3, ...replicas])].map((id) => ({ id }));
  const withIsr = (isr: number[]) => newPartition(clusterImage(all), topicId, 0, replicas, isr);
  const topic = record("TopicRecord", { name: "orders", topicId });
  const committed = [...bootstrapRecords(), ...all.map(brokerRecord), topic, withIsr(committedIsr)];
  const batch = (records, offset) => encodeEntries({ records: records.map(writeRecord) }, offset, 1, 0);
  const log = Buffer.concat([batch(committed, 0), batch([withIsr(latestIsr)], committed.length)]);
  const disk = MemoryDisk.holding([
    ["/data/meta.properties", bytes(`version=1\nnode.id=1\ncluster.id=c\ndirectory.id=${directoryOf(1)}\n`)],
    [`/data/${RECOVERY_POINTS_FILE}`, bytes(`0\n1\n__cluster_metadata 0 ${committed.length}\n`)],
    [`${path}/00000000000000000000.log`, new Uint8Array(log)],
  ]);
  disk.crash("all");
  return { disk, clock: new FakeClock(), random: new Prng(1) };
}

const partitionIn = (image) => image.topicsById.get(topicId).partitions.get(0);

test.each([
  ["the lost brokers leave the ISR", [2, 1, 3], [], { leader: 1, isr: [1] }, []],
  ["a broker that is kept stays the leader", [2, 1, 3], [2], { leader: 2, isr: [2, 1] }, []],
  ["a partition without a surviving ISR member is named", [2, 3], [], { leader: 2, isr: [2, 3] }, ["orders-0"]],
])("%s", (_, isr, kept, expected, endangered) => {
  const plan = planRecovery(survivor(isr), config, kept);
  expect(partitionIn(plan.recovered)).toMatchObject({ ...expected, leaderEpoch: 1_000, partitionEpoch: 1_000 });
  expect(plan.endangered).toEqual(endangered);
});

test.each([
  ["is not a controller", { isController: false }],
  ["holds no metadata", { metadataLogDir: "/other" }],
  ["is not the directory of node 2", { nodeId: 2 }],
])("a recovery is rejected: %s", (message, change) => {
  expect(() => planRecovery(survivor([1]), { ...config, ...change })).toThrow(message);
});

test("a recovery that is repeated after a power loss at any operation still knows the committed ISR", async () => {
  for (let allowed = 0, isDone = false; !isDone; allowed++) {
    const ports = survivor([1, 2, 3], [2, 3]);
    const { disk } = ports;
    const plan = planRecovery(ports, config);
    let operations = 0;
    disk.fault = () => (operations++ < allowed ? null : "EIO");
    await executeRecovery(ports, plan).catch((error) => expect(error.code).toBe("EIO"));
    isDone = operations <= allowed;
    disk.fault = () => null;
    disk.crash("none");
    await executeRecovery(ports, planRecovery(ports, config));
    const { image, voters } = readStoredMetadata(disk, "/data");
    expect([allowed, partitionIn(image).isr, voters?.map(({ id }) => id)]).toEqual([allowed, [1], [1]]);
  }
});

test.each([
  [[], [2, 3, 1002, 1003], { leader: 1001, isr: [1001] }],
  [[2], [3, 1003], { leader: 1002, isr: [1002, 1001] }],
])("a lost voter takes its machine's further nodes with it; kept: %j", (kept, lost, expected) => {
  const lane = [1002, 1001, 1003];
  const plan = planRecovery(survivor(lane, lane, lane), config, kept);
  expect([plan.lostBrokers, partitionIn(plan.recovered)]).toMatchObject([lost, expected]);
});
