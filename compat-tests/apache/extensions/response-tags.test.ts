/** Our codecs know the own tagged fields, so only another reader can show that they can be skipped. */
import { expect, test } from "bun:test";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { BrokerHeartbeat } from "../../../protocol/generated/broker-heartbeat.ts";
import { DescribeCluster } from "../../../protocol/generated/describe-cluster.ts";
import { OffsetForLeaderEpoch } from "../../../protocol/generated/offset-for-leader-epoch.ts";
import { ownTags } from "../../../protocol/own/tags.ts";
import { RELEASE } from "../../../tests/harness/java.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { javaClass } from "../../../tests/harness/tools.ts";

const responses = {
  BrokerHeartbeatResponse: {
    message: BrokerHeartbeat,
    plain: { throttleTimeMs: 1, errorCode: 0, isCaughtUp: true, isFenced: false, shouldShutDown: true },
    own: { clusterTime: { earliestMs: 7, hasMajority: true, latestMs: 9 }, knowsPins: true },
  },
  DescribeClusterResponse: {
    message: DescribeCluster,
    plain: {
      ...{ throttleTimeMs: 1, errorCode: 0, errorMessage: null, endpointType: 1, clusterId: "c", controllerId: 1 },
      ...{ brokers: [], clusterAuthorizedOperations: 0 },
    },
    own: { machines: [1] },
  },
  OffsetForLeaderEpochResponse: {
    message: OffsetForLeaderEpoch,
    plain: { throttleTimeMs: 1, topics: [{ topic: "t", partitions: [] }] },
    own: { compaction: { tombstone: 1, marker: 2, cleanedTo: 3 } },
  },
};

function hexOf(message, response, version) {
  const to = new Writer();
  message.writeResponse(to, response, version);
  return Buffer.from(to.finishBytes()).toString("hex");
}

test.skipIf(!apacheAvailable())(
  "Apache Kafka skips every own tagged field of a response, in every version",
  async () => {
    const [inputs, expected] = [[], []];
    const declared = ownTags.filter(({ within }) => within.endsWith("Response"));
    for (const [name, tags] of Map.groupBy(declared, ({ within }) => within)) {
      const { message, plain, own } = responses[name];
      for (let version = message.versions[0]; version <= message.versions[1]; version++) {
        const skipped = version >= message.flexibleFrom ? tags.map(({ tag }) => tag) : [];
        inputs.push(`${message.key}:${version}:${hexOf(message, { ...plain, ...own }, version)}`);
        expected.push(`[${skipped.join(", ")}] 0 ${hexOf(message, plain, version)}`);
      }
    }
    const { stdout, stderr } = await javaClass(RELEASE, `${import.meta.dir}/UnknownTags.java`, inputs);
    expect(stdout.trim().split("\n"), stderr).toEqual(expected);
  },
  120_000,
);
