/** The states that a heartbeat moves a broker between. brokers.test.ts has their effects on partitions. */
import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { after, call, controllerState } from "../testing/controller-fixture.ts";
import { ordersImage } from "../testing/one-partition.ts";
import { fenceDeadBroker, fenceStaleBroker, heartbeat } from "./broker-heartbeat.ts";
import { describeChanges } from "./change-log.ts";

/** Broker 1 leads, 2 follows, and 3 is fenced. */
const cluster = () => controllerState(ordersImage({ isr: [1, 2] }, { fenced: [3], reportsLogs: false }));

function send(state, brokerId: number, more = {}) {
  const epochs = { brokerId, brokerEpoch: 100 + brokerId, currentMetadataOffset: 100 + brokerId };
  return atOnce(heartbeat(state, { ...epochs, offlineLogDirs: [], cordonedLogDirs: null, ...more }, call()));
}

test.each([
  [1, {}, false, false, ""],
  [1, { wantFence: true }, true, false, "Fenced broker 1"],
  [1, { wantFence: true, wantShutDown: true }, true, true, "Fenced broker 1"],
  [1, { wantShutDown: true }, false, false, "Broker 1 entered controlled shutdown"],
  [2, { wantShutDown: true }, true, true, "Fenced broker 2"],
  [3, {}, false, false, "Unfenced broker 3"],
  [3, { wantFence: true }, true, false, ""],
  [3, { wantShutDown: true }, true, true, "Fenced broker 3"],
])("broker %d with %j is fenced: %p; may stop: %p", (id, wishes, isFenced, shouldShutDown, logged) => {
  const state = cluster();
  const decided = send(state, id, wishes);
  expect(decided.reply).toMatchObject({ isFenced, shouldShutDown, isCaughtUp: true });
  const [line] = atOnce(describeChanges(decided.records, state.image, after(state, decided).image, 9));
  expect(line?.text.split(":")[0] ?? "").toBe(logged);
});

test("only a fenced broker that wants to run is starting", () => {
  const state = cluster();
  const isStarting = (id: number, wishes = {}) => {
    send(state, id, wishes);
    return state.heartbeats.isStarting(id);
  };
  expect([isStarting(2), isStarting(3), isStarting(3, { wantShutDown: true })]).toEqual([false, true, false]);
});

test("a fenced broker is not fenced again when its session ends", () => {
  const state = cluster();
  state.heartbeats.contact(3, -1, "starting");
  expect(atOnce(fenceStaleBroker(state, 9_000))).toMatchObject({ records: [], reply: true });
  expect(atOnce(fenceDeadBroker(state, 3, 103)).records).toEqual([]);
});

test("a broker that sends its time gets the cluster's, once the controller knows two clocks", () => {
  const state = cluster();
  const times = [send(state, 1, { nowMs: 5 }), send(state, 2, { nowMs: 5 }), send(state, 2)];
  expect(times.map(({ reply }) => reply.clusterTime)).toEqual([
    undefined,
    { earliestMs: 0, latestMs: 5, hasMajority: true },
    undefined,
  ]);
});
