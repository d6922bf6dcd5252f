/** The controller's part in a recovery, from brokers that restart to the election. */
import { describe, expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import { BrokerHeartbeat } from "../../../../protocol/generated/broker-heartbeat.ts";
import { metadataRecords } from "../../../../protocol/generated/records/metadata-records.ts";
import { LogReporter } from "../../lifecycle/log-reporter.ts";
import { applyRecords } from "../apply.ts";
import { bootstrapFeatures, bootstrapRecords } from "../bootstrap.ts";
import { candidatesOf, comparisonFeatures } from "../candidates.ts";
import { changesBetween } from "../changes.ts";
import { emptyImage } from "../image.ts";
import { record } from "../records/record.ts";
import { readRecord, writeRecord } from "../records/serde.ts";
import { partitionRecord, snapshotRecords, targetOf } from "../snapshot.ts";
import { after, brokerRecord, call, controllerState, directoryOf } from "../testing/controller-fixture.ts";
import { fenceDeadBroker, heartbeat } from "./broker-heartbeat.ts";
import { assignReplicasToDirs } from "./directory-assignment.ts";
import { electLeaders } from "./elections.ts";
import { HeartbeatWithHealth } from "./heartbeat-message.ts";
import { hasInIsrOrElr, leaderUpdates } from "./leader-updates.ts";
import { result } from "./result.ts";

const topicId = "TTTTTTTTTTTTTTTTTTTTTA";
const endingAt = (endOffset: number) => ({ endOffset, highWatermark: 0, lastEpoch: 0, lastEpochStartOffset: 0 });
const minInsync = (value: string) =>
  record("ConfigRecord", { resourceType: 4, resourceName: "", name: "min.insync.replicas", value });

function registered(id: number, directories = [directoryOf(id)]) {
  const { value } = brokerRecord({ id, directories });
  const own = comparisonFeatures(true, 1).map(([name, { max }]) => ({
    name,
    minSupportedVersion: 0,
    maxSupportedVersion: max,
  }));
  return record("RegisterBrokerRecord", { ...value, features: [...value.features, ...own] }, 4);
}

/** A controller that has just become active. Broker 3 leads, and all replicas are in sync. */
class Cluster {
  constructor(level: number, partitions = 1) {
    const replicas = [1, 2, 3];
    const brokers = replicas.map((id) => registered(id));
    const topic = record("TopicRecord", { name: "orders", topicId });
    const image = applyRecords(emptyImage(), [
      ...bootstrapRecords(bootstrapFeatures(level)),
      ...brokers,
      minInsync("2"),
      topic,
    ]);
    const none = { removingReplicas: [], addingReplicas: [], elr: [], lastKnownElr: [], leaderRecoveryState: 0 };
    const directories = replicas.map((id) => directoryOf(id));
    const state = { ...none, replicas, directories, isr: replicas, leader: 3, leaderEpoch: 0, partitionEpoch: 0 };
    const all = Array.from({ length: partitions }, (_, n) => partitionRecord(topicId, n, state, targetOf(image)));
    this.state = controllerState(applyRecords(image, all));
  }
  get partition() {
    return this.state.image.topicsById.get(topicId).partitions.get(0);
  }
  apply(records) {
    this.state = after(
      this.state,
      result(
        records.map((each) => readRecord(writeRecord(each))),
        null,
      ),
    );
  }
  run(steps) {
    const decided = atOnce(steps);
    this.apply(decided.records);
    return decided;
  }
  restart(...ids: number[]) {
    for (const id of ids) this.apply(atOnce(leaderUpdates(this.state, { uncleanShutdown: id }, hasInIsrOrElr(id))));
  }
  fence(id: number) {
    this.run(fenceDeadBroker(this.state, id, 100 + id));
  }
  heartbeat(brokerId: number, logs = undefined, ticksMs = 0) {
    const flags = { wantFence: false, wantShutDown: false, offlineLogDirs: [], cordonedLogDirs: null };
    const request = { brokerId, brokerEpoch: 100 + brokerId, currentMetadataOffset: 1e6, ...flags };
    const to = new Writer();
    HeartbeatWithHealth.writeRequest(to, { ...request, logs }, 2);
    const bytes = to.finishBytes();
    expect(BrokerHeartbeat.readRequest(new Reader(bytes), 2)).toMatchObject(request);
    return this.run(
      heartbeat(this.state, HeartbeatWithHealth.readRequest(new Reader(bytes), 2), { ...call(), ticksMs }),
    );
  }
  report(id: number, endOffset: number, ticksMs = 0, leaderEpoch = this.partition.leaderEpoch) {
    return this.heartbeat(id, [{ topicId, partition: 0, leaderEpoch, log: endingAt(endOffset) }], ticksMs);
  }
}

describe.each([
  ["with ELR", 30],
  ["without ELR", 25],
])("%s", (_, level) => {
  test("two restarted replicas elect the longer log, without waiting for the third's session", () => {
    const cluster = new Cluster(level);
    cluster.restart(1, 2);
    cluster.report(1, 9);
    cluster.report(2, 10, 0, 0); // of an earlier leader epoch
    expect(cluster.partition.leader).toBe(-1);
    cluster.report(2, 10);
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2], formerIsr: [1, 3], leaderRecoveryState: 0 });
  });

  test("a replica that others may have committed without is no candidate, and the warning names the missing one", () => {
    const cluster = new Cluster(level);
    cluster.heartbeat(3);
    cluster.restart(1, 2);
    cluster.fence(3);
    cluster.report(1, 10);
    expect(cluster.report(2, 10).warnings).toEqual([]);
    expect(cluster.report(2, 10, 5_000).warnings).toEqual([expect.stringMatching(/wait for broker 3, .*: orders-0/)]);
    expect(cluster.report(2, 10, 7_000).warnings).toEqual([]);
    expect(cluster.partition.leader).toBe(-1);
  });

  test("in-sync replicas that were only slow to find the controller lead again, with their ISR", () => {
    const cluster = new Cluster(level);
    cluster.restart(1);
    cluster.report(2, 10);
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] });
    expect(candidatesOf(cluster.partition)).toEqual([2, 3]);
  });

  test("a requested unclean election takes the best running log, once all have reported", () => {
    const cluster = new Cluster(level);
    const elect = () => cluster.run(electLeaders(cluster.state, { electionType: 1, topicPartitions: null }));
    cluster.apply([minInsync("1")]);
    cluster.heartbeat(3);
    cluster.restart(1, 2);
    cluster.fence(3);
    cluster.report(1, 0);
    expect(elect().records).toEqual([]);
    cluster.report(2, 7);
    elect();
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2], leaderRecoveryState: 1, overruled: [1, 3] });
    cluster.fence(2);
    expect(cluster.partition.overruled).toEqual([1, 3]);
  });

  test("a broker that never reports delays an election only if it is a candidate", () => {
    const cluster = new Cluster(level);
    cluster.apply([minInsync("1")]);
    cluster.heartbeat(3);
    cluster.restart(1, 2, 3);
    cluster.report(3, 9);
    cluster.report(3, 9, 30_000);
    expect(cluster.partition.leader).toBe(-1);
    cluster.report(3, 9, 30_001);
    expect(cluster.partition).toMatchObject({ leader: 3, leaderRecoveryState: 0 });
  });

  test("the next leader epoch is above that of every log", () => {
    const cluster = new Cluster(level);
    cluster.restart(1, 2);
    cluster.restart(3);
    cluster.heartbeat(3);
    for (const id of [1, 2, 1]) {
      const log = { ...endingAt(9), lastEpoch: 7 };
      cluster.heartbeat(id, [{ topicId, partition: 0, leaderEpoch: cluster.partition.leaderEpoch, log }]);
    }
    expect(cluster.partition).toMatchObject({ leader: 1, leaderEpoch: 8 });
  });

  test("a lower min.insync.replicas ends the candidacies only if there is a leader to commit", () => {
    const [led, leaderless] = [new Cluster(level), new Cluster(level)];
    led.heartbeat(3);
    for (const cluster of [led, leaderless]) {
      cluster.restart(1, 2);
      cluster.apply([minInsync("1"), ...(level === 30 ? [record("ClearElrRecord", { topicName: "" })] : [])]);
    }
    expect([led, leaderless].map(({ partition }) => candidatesOf(partition))).toEqual([[3], [1, 2, 3]]);
  });

  test("a replica on a new disk is no candidate, even after a clean shutdown", () => {
    const cluster = new Cluster(level);
    for (const id of [1, 2, 3]) cluster.fence(id);
    cluster.apply([registered(3, [directoryOf(3, 1)])]);
    const directories = [{ id: directoryOf(3, 1), topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }] }];
    cluster.run(assignReplicasToDirs(cluster.state, { brokerId: 3, brokerEpoch: 103, directories }));
    cluster.report(3, 0);
    expect([cluster.partition.leader, candidatesOf(cluster.partition)]).toEqual([-1, [1, 2]]);
  });

  test("the candidates survive a snapshot, which Apache's definition of the record can read", () => {
    const cluster = new Cluster(level);
    cluster.restart(1, 2);
    const encoded = [...snapshotRecords(cluster.state.image)].map(writeRecord);
    const image = applyRecords(emptyImage(), encoded.map(readRecord));
    expect(image.topicsById.get(topicId).partitions.get(0)).toEqual({ ...cluster.partition, formerIsr: [1, 2] });
    for (const bytes of encoded) {
      const from = new Reader(bytes, 3);
      metadataRecords.get(bytes[1]).read(from, bytes[2]);
      expect(from.remaining).toBe(0);
    }
  });
});

test("20,000 partitions are elected from eleven heartbeats of each of two brokers", () => {
  const cluster = new Cluster(30, 20_000);
  cluster.restart(1, 2);
  let heartbeats = 0;
  for (const id of [1, 2]) {
    const reporter = new LogReporter(id, () => endingAt(id));
    expect(reporter.changed(changesBetween(emptyImage(), cluster.state.image))).toBe(true);
    do {
      cluster.heartbeat(id, reporter.next());
      heartbeats++;
    } while (reporter.isInPass);
  }
  const leaders = cluster.state.image.topicsById
    .get(topicId)
    .partitions.values()
    .map(({ leader }) => leader);
  expect([heartbeats, new Set(leaders)]).toEqual([22, new Set([2])]);
}, 60_000);
