/** What the real Apache Kafka does with the own APIs, and with the own tagged fields of requests. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { code } from "../../../protocol/errors.ts";
import { requestFrame } from "../../../protocol/frame.ts";
import { BrokerHeartbeat } from "../../../protocol/generated/broker-heartbeat.ts";
import { DescribeCluster } from "../../../protocol/generated/describe-cluster.ts";
import { DescribeQuorum } from "../../../protocol/generated/describe-quorum.ts";
import { Envelope } from "../../../protocol/generated/envelope.ts";
import { OffsetForLeaderEpoch } from "../../../protocol/generated/offset-for-leader-epoch.ts";
import { ownApis } from "../../../protocol/own/apis.ts";
import { ownTags } from "../../../protocol/own/tags.ts";
import { principalBytes } from "../../../src/broker/security/forwarded-principal.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { Wire } from "../../../tests/harness/wire.ts";

const values = {
  health: Buffer.from("{}"),
  logs: [{ topicId: "S7lkWmYJQbS8F3X3Ho0dCw", partition: 0, leaderEpoch: 0, log: null }],
  nowMs: 1,
  pins: Buffer.from("{}"),
  wantsLease: true,
  wantsMachines: true,
  tokenGroups: ["Group:a"],
};
/** round-trip.test.ts has these. */
const storedRecords = [
  "PartitionRecord",
  "PartitionChangeRecord",
  "TransactionLogValue",
  "ShareGroupStatePartitionMetadataValue",
];

describe.skipIf(!apacheAvailable())("Apache Kafka", () => {
  let cluster = null;
  beforeAll(async () => {
    cluster = await startCluster({ kind: "apache", nodes: 1 });
  }, 240_000);
  afterAll(() => cluster?.dispose());

  async function exchange(listener, message, version, request) {
    const wire = await Wire.open(listener === "broker" ? cluster.bootstrap : cluster.node(1).controller);
    return wire.exchange(message, version, request).finally(() => wire.close());
  }

  const senders = {
    async BrokerHeartbeatRequest(own) {
      const request = {
        brokerId: 9,
        brokerEpoch: 1,
        currentMetadataOffset: 0,
        offlineLogDirs: [],
        cordonedLogDirs: null,
      };
      const { response } = await exchange("controller", BrokerHeartbeat, 1, { ...request, ...own });
      expect(response.errorCode).toBe(code("STALE_BROKER_EPOCH"));
      return response;
    },
    async OffsetForLeaderEpochRequest(own) {
      const topics = [{ topic: "t", partitions: [{ partition: 0, currentLeaderEpoch: 0, leaderEpoch: 0 }] }];
      const { response } = await exchange("broker", OffsetForLeaderEpoch, 4, { replicaId: 9, topics, ...own });
      expect(response.topics).toHaveLength(1);
      return response;
    },
    async DescribeClusterRequest(own) {
      const request = { includeClusterAuthorizedOperations: false, endpointType: 1, includeFencedBrokers: true };
      const { response } = await exchange("broker", DescribeCluster, 2, { ...request, ...own });
      expect(response.brokers).toHaveLength(1);
      return response;
    },
    async DefaultPrincipalData(own) {
      const inner = requestFrame(DescribeQuorum, { topics: [] }, 0, { correlationId: 1, clientId: "" });
      const { response } = await exchange("controller", Envelope, 0, {
        requestData: Buffer.concat(inner).subarray(4),
        requestPrincipal: principalBytes({ principal: "User:a", ...own }),
        clientHostAddress: Uint8Array.of(127, 0, 0, 1),
      });
      expect(response.errorCode).toBe(0);
      return response;
    },
  };

  const sent = ownTags.filter(({ within }) => !within.endsWith("Response") && !storedRecords.includes(within));
  test.each(sent)("responds to $within with $name as it does without", async ({ within, name }) => {
    expect(values).toHaveProperty(name);
    expect(await senders[within]({ [name]: values[name] })).toEqual(await senders[within]({}));
  });

  test.each(ownApis)("closes the connection on $name", async ({ key, listeners }) => {
    const message = { key, flexibleFrom: 1, writeRequest() {} };
    for (const listener of listeners) expect(await exchange(listener, message, 0, null)).toEqual({ closed: true });
  });
});
