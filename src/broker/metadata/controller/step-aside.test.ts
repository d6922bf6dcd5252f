/** Who takes over from a leader with a disk fault. */

import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { applyRecords } from "../apply.ts";
import { allWell, type BrokerHealth, type DiskFault, type HealthReport } from "../broker-health.ts";
import type { BrokerRegistration } from "../image.ts";
import { record } from "../records/record.ts";
import { clusterImage, controllerState, directoryOf } from "../testing/controller-fixture.ts";
import { newPartition } from "./assignments.ts";
import { stepAside } from "./step-aside.ts";

const topicId = directoryOf(7, 7);
const healthy: HealthReport = { directories: {}, links: {}, strained: [] };
const strained: HealthReport = { ...healthy, strained: [directoryOf(2)] };

/** The leader after broker 1 has reported the fault for this long, and broker 2 has sent `other`. */
function leaderAfter(fault: DiskFault, lastedMs: number, other: HealthReport): number | undefined {
  const brokers = clusterImage([{ id: 1 }, { id: 2 }]);
  const topic = record("TopicRecord", { name: "orders", topicId });
  const state = controllerState(applyRecords(brokers, [topic, newPartition(brokers, topicId, 0, [1, 2], [1, 2])]));
  const { reports } = state.heartbeats;
  const directories: BrokerHealth["directories"] = { [directoryOf(1)]: fault };
  reports.received(1, { ...healthy, directories }, 0);
  reports.received(2, other, 1);
  reports.received(1, { ...healthy, directories }, lastedMs);
  const records = atOnce(stepAside(state, brokers.brokers.get(1) as BrokerRegistration));
  return applyRecords(state.image, records).topicsById.get(topicId)?.partitions.get(0)?.leader;
}

test.each([
  ["slow", 60_000, 1],
  ["stalled", 1_000, 1],
  ["stalled", 10_000, 2],
  ["full", 1_000, 2],
] as const)("a broker that sends no report counts as strained: %s for %d ms", (fault, lastedMs, leader) => {
  expect(leaderAfter(fault, lastedMs, healthy)).toBe(2);
  expect(leaderAfter(fault, lastedMs, strained)).toBe(leader);
  expect(leaderAfter(fault, lastedMs, allWell)).toBe(leader);
});
