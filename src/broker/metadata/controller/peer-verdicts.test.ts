/** Which reports of a silent or slow broker move its partitions. Node 1 is the active controller. */
import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { applyRecords } from "../apply.ts";
import { allWell, healthOf, isKeptOutOfIsr, isPoorLeader, type NodeState } from "../broker-health.ts";
import type { BrokerRegistration, PartitionRegistration } from "../image.ts";
import { record } from "../records/record.ts";
import { clusterImage, controllerState, directoryOf } from "../testing/controller-fixture.ts";
import { newPartition } from "./assignments.ts";
import { stepAside } from "./step-aside.ts";

const topicId = directoryOf(7, 7);

function cluster({
  size = 3,
  further = [],
  isr = [3, 1, 2],
  minInsync = 1,
  ofBrokers = 1,
  hasLongTimeouts = false,
} = {}) {
  const brokers = clusterImage([...Array.from({ length: size }, (_, n) => n + 1), ...further].map((id) => ({ id })));
  const topic = [record("TopicRecord", { name: "t", topicId }), newPartition(brokers, topicId, 0, [3, 1, 2], isr)];
  const setting = { resourceType: configResourceTypes.broker, name: "min.insync.replicas", value: String(ofBrokers) };
  const ownSettings = ["1", "2"].map((resourceName) => record("ConfigRecord", { ...setting, resourceName }));
  let image = applyRecords(brokers, [...topic, ...ownSettings]);
  let state = controllerState(image, { hasLongTimeouts });
  const topicConfigs = { ...state.topicConfigs, effective: () => ({ value: minInsync, text: String(minInsync) }) };
  const partition = () => image.topicsById.get(topicId)?.partitions.get(0) as PartitionRegistration;
  return {
    image: () => image,
    partition,
    electController(): void {
      state = controllerState(image);
    },
    /** Returns the ISR after the heartbeat. */
    report(id: number, peers: Record<number, NodeState>, nowMs = 0): readonly number[] {
      state.heartbeats.reports.received(id, { ...allWell, peers }, nowMs);
      const broker = image.brokers.get(id) as BrokerRegistration;
      image = applyRecords(image, atOnce(stepAside({ ...state, image, topicConfigs }, broker)));
      return partition().isr;
    },
  };
}

test.each(["silent", "slow"] as const)("a %s leader is replaced once two brokers report it", (fault) => {
  const { report, partition, image } = cluster();
  expect(report(1, { 3: fault })).toEqual([3, 1, 2]);
  expect(report(2, { 3: fault })).toEqual([1, 2]);
  expect([partition().leader, healthOf(image(), 3).node]).toEqual([1, fault]);
});

test.each([{ isr: [3, 1] }, { minInsync: 3 }, { ofBrokers: 3 }, { size: 5 }, { hasLongTimeouts: true }])(
  "it stays with %j",
  (options) => {
    const { report } = cluster(options);
    report(1, { 3: "silent" });
    expect(report(2, { 3: "silent" })).toContain(3);
  },
);

test("an old report, or one of a broker that is suspected itself, does not count", () => {
  const { report } = cluster();
  report(1, { 3: "slow" });
  expect(report(2, { 3: "slow" }, 2_001)).toContain(3);
  expect(report(1, { 2: "slow", 3: "slow" }, 2_002)).toContain(3);
});

test("the controller believes that it is slow, but not that it is silent", () => {
  const { report } = cluster();
  report(2, { 1: "silent" });
  expect(report(3, { 1: "silent" })).toContain(1);
  report(2, { 1: "slow" });
  expect(report(3, { 1: "slow" })).not.toContain(1);
});

test("only its peers end a hold-off, also under a new controller; an ISR of one does not wait for that", () => {
  const { report, partition, image, electController } = cluster();
  const isKeptOut = (isr: number[]) => isKeptOutOfIsr(image(), { ...partition(), isr }, 3, 1);
  for (const id of [1, 2]) report(id, { 3: "silent" });
  electController();
  report(3, {});
  report(1, { 3: "recovering" });
  expect([isKeptOut([1, 2]), isKeptOut([1]), isPoorLeader(image(), partition(), 3)]).toEqual([true, false, true]);
  report(2, {});
  expect(healthOf(image(), 3)).toBe(allWell);
});

test("the majority is one of the other brokers: two of them suffice in a cluster of four", () => {
  const { report } = cluster({ size: 4 });
  report(1, { 3: "silent" });
  expect(report(2, { 3: "silent" })).toEqual([1, 2]);
});

test("a single report starts no hold-off, and one about an unregistered broker is ignored", () => {
  const { report, image } = cluster();
  report(1, { 3: "silent", 9: "silent" });
  expect(healthOf(image(), 3)).toBe(allWell);
});

test("the nodes of a machine have one vote", () => {
  const { report, image } = cluster({ further: [1001, 2001] });
  for (const id of [1, 1001, 2001]) report(id, { 3: "silent" });
  expect(healthOf(image(), 3).node).toBeUndefined();
  expect(report(2, { 3: "silent" })).toEqual([1, 2]);
});
