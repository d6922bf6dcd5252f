/** The health report travels in a tagged field, which a controller without this feature skips. */
import { expect, test } from "bun:test";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import { BrokerHeartbeat } from "../../../../protocol/generated/broker-heartbeat.ts";
import { allWell, parseHealth } from "../broker-health.ts";
import { HeartbeatWithHealth } from "./heartbeat-message.ts";

const DIRECTORY = "S7lkWmYJQbS8F3X3Ho0dCw";
const health = { directories: { [DIRECTORY]: "stalled" }, links: { 2: "unreachable" }, strained: [DIRECTORY] };

test.each([0, 1])("version %d keeps the report and Apache's own fields", (version) => {
  const offlineLogDirs = version === 0 ? [] : [DIRECTORY];
  const plain = { brokerId: 1, brokerEpoch: 7, currentMetadataOffset: 9, wantFence: false, wantShutDown: true };
  const request = { ...plain, offlineLogDirs, cordonedLogDirs: null };
  const to = new Writer();
  HeartbeatWithHealth.writeRequest(to, { ...request, health }, version);
  const bytes = to.finishBytes();
  expect(HeartbeatWithHealth.readRequest(new Reader(bytes), version)).toMatchObject({
    ...plain,
    offlineLogDirs,
    health,
  });
  expect(BrokerHeartbeat.readRequest(new Reader(bytes), version)).toMatchObject({ ...plain, offlineLogDirs });
});

test.each(["", "null", "[1]", '{"directories":{"x":"full"},"links":{"2":"later"},"strained":7}'])(
  "the report %j says nothing",
  (text) => expect(parseHealth(text)).toEqual({ ...allWell, epoch: -1 }),
);

test.each([undefined, { earliestMs: 7, latestMs: 9, hasMajority: true }])(
  "a response keeps the cluster's time %j",
  (clusterTime) => {
    const plain = { throttleTimeMs: 0, errorCode: 0, isCaughtUp: true, isFenced: false, shouldShutDown: true };
    const to = new Writer();
    HeartbeatWithHealth.writeResponse(to, { ...plain, clusterTime }, 1);
    const bytes = to.finishBytes();
    expect(HeartbeatWithHealth.readResponse(new Reader(bytes), 1)).toEqual({ ...plain, clusterTime });
    expect(BrokerHeartbeat.readResponse(new Reader(bytes), 1)).toMatchObject(plain);
  },
);

test("a request keeps the broker's time and its offline logs", () => {
  const own = { nowMs: 7, logs: [{ topicId: DIRECTORY, partition: 1, leaderEpoch: 2, log: "offline" }] };
  const plain = { brokerId: 1, brokerEpoch: 7, currentMetadataOffset: 9, offlineLogDirs: [], cordonedLogDirs: null };
  const to = new Writer();
  HeartbeatWithHealth.writeRequest(to, { ...plain, ...own }, 1);
  expect(HeartbeatWithHealth.readRequest(new Reader(to.finishBytes()), 1)).toMatchObject(own);
});
