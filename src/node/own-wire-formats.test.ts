/** The bytes of Odradek's own APIs and tagged fields. Other releases read them, so they must not change. */

import { expect, test } from "bun:test";
import { Reader } from "../../protocol/bytes/reader.ts";
import { Writer } from "../../protocol/bytes/writer.ts";
import { DescribeCluster } from "../../protocol/generated/describe-cluster.ts";
import { ownApis } from "../../protocol/own/apis.ts";
import { AlterStatus, ReportBackup } from "../../protocol/own/messages/alter-status.ts";
import { CheckDirectory } from "../../protocol/own/messages/check-directory.ts";
import { ConnectTicket } from "../../protocol/own/messages/connect-ticket.ts";
import { CopyReplica } from "../../protocol/own/messages/copy-replica.ts";
import { DescribeEventLoop } from "../../protocol/own/messages/describe-event-loop.ts";
import { DescribeStatus } from "../../protocol/own/messages/describe-status.ts";
import { GiveUpLogs } from "../../protocol/own/messages/give-up-logs.ts";
import { AlterMirrorMetadata, AlterMirrors, DescribeMirrors, MirrorPeer } from "../../protocol/own/messages/mirrors.ts";
import { RelayHttp } from "../../protocol/own/messages/relay-http.ts";
import { RestoreTopics } from "../../protocol/own/messages/restore-topics.ts";
import { ReadRange, SalvageReplica } from "../../protocol/own/messages/salvage.ts";
import { WriteSchemas } from "../../protocol/own/messages/write-schemas.ts";
import { offsetForLeaderEpoch } from "../broker/apis/23-offset-for-leader-epoch.ts";
import { partitionsRecord } from "../broker/groups/share/records.ts";
import { HeartbeatWithHealth } from "../broker/metadata/controller/heartbeat-message.ts";
import { readRecord, writeRecord } from "../broker/metadata/records/serde.ts";
import { principalBytes, readPrincipal } from "../broker/security/forwarded-principal.ts";
import { readRecord as readTransaction, transactionRecord } from "../broker/txn/records.ts";
import { ExportScramKeys } from "../client/network/scram-keys.ts";
import { ReportAudit, WriteAudit } from "../common/audit/messages.ts";
import { DescribeMaskedTopic } from "../common/schemas/describe-masked-topic.ts";
import { DescribeActivity } from "../services/http/monitor/activity-api.ts";
import { DescribeHistory } from "../services/http/monitor/history-api.ts";
import { ScanPartition } from "../services/http/search/leader-api.ts";
import { DescribeLastReset, DescribeSpace } from "../services/space/apis.ts";
import { DescribeReaders } from "../services/space/describe-readers.ts";
import { PauseProducers } from "../services/space/pause-producers.ts";
import { DescribeNode } from "../services/status/node/describe-node.ts";
import { StatusPeer } from "../services/status/node/status-peer.ts";
import { ManageTrust, WriteTrust } from "../services/trust/messages.ts";
import { DescribeListenerRoute } from "./ingress.ts";

const ID = "S7lkWmYJQbS8F3X3Ho0dCw";
const bytes = Uint8Array.of(1, 2, 3);
const json = { errorCode: 3, text: "é" };
const error = { errorCode: 3, errorMessage: "no" };
const hex = (encoded) => Buffer.from(encoded).toString("hex");

function encode(message, half, value, version = 0) {
  const to = new Writer();
  message[`write${half}`](to, value, version);
  return to.finishBytes();
}

function roundTrip(message, half, value, version = 0) {
  const encoded = encode(message, half, value, version);
  const from = new Reader(encoded);
  expect(message[`read${half}`](from, version)).toEqual(value);
  expect(from.remaining).toBe(0);
  return hex(encoded);
}

const onlyJson = [
  ScanPartition,
  DescribeMirrors,
  AlterMirrors,
  MirrorPeer,
  AlterMirrorMetadata,
  ManageTrust,
  WriteTrust,
];
const samples = [
  ...onlyJson.map((message) => [message, json]),
  [DescribeHistory, { groupId: "g" }],
  [DescribeEventLoop, null],
  [WriteSchemas, { command: "{}" }],
  [DescribeActivity, { of: "clients", names: ["a", "b"] }],
  [DescribeActivity, { of: null, names: [] }],
  [RestoreTopics, { command: "{}", records: bytes }],
  [ExportScramKeys, null],
  [WriteAudit, [json], error],
  [ReportAudit, [json], error],
  [DescribeMaskedTopic, { topic: "t", schemaKey: 7, copy: "c" }],
  [DescribeMaskedTopic, { topic: "t" }],
  [
    RelayHttp,
    {
      service: "s",
      method: "GET",
      url: "/",
      headers: { accept: "a", "content-type": "b", host: "c", "x-forwarded-proto": "d" },
      body: bytes,
    },
    { ...json, body: bytes },
  ],
  [DescribeListenerRoute, "SSL", { ...error, host: null, port: 9, key: bytes }],
  [ConnectTicket, { request: "GET /", ticket: "t" }],
  [CheckDirectory, { user: "u", timeoutMs: 5 }],
  [CheckDirectory, { user: null, timeoutMs: 5 }],
  [CopyReplica, { topic: "t", partition: 1 }, { errorCode: 3 }],
  [GiveUpLogs, { logs: null }],
  [
    ReadRange,
    { topicId: ID, partition: 1, offset: 2, endOffset: 3 },
    { errorCode: 3, isDamaged: true, lacksUpTo: 4, lastExpiredOffset: 5, records: bytes },
  ],
  [SalvageReplica, { topic: "t", partition: 1, execute: true }],
  [DescribeSpace, { topic: "t", retentionMs: 1, retentionBytes: 2 }],
  [DescribeLastReset, "g"],
  [DescribeReaders, { topicIds: [ID], offsetsPartitions: [1] }],
  [PauseProducers, [[ID, 1]]],
  [DescribeNode, { wantsReport: true, isFresh: false, waitMs: 5 }],
  [DescribeStatus, { isFresh: true, waitMs: 5, connection: "c" }],
  [StatusPeer, { action: "standing" }],
  [AlterStatus, { action: "test" }],
  [ReportBackup, { location: "/b", intervalMs: 5, durationMs: null }],
];

test("malformed and oversized requests are rejected without being quoted", () => {
  const read = (message, encoded) => () => message.readRequest(new Reader(encoded), 0);
  const tooLarge = (message, request) => read(message, encode(message, "Request", request));
  expect(read(ScanPartition, encode(WriteSchemas, "Request", { command: "secret" }))).toThrow(/^invalid JSON$/);
  expect(tooLarge(AlterMirrors, "x".repeat(8 << 20))).toThrow("more than 8388608 bytes");
  expect(tooLarge(DescribeActivity, { of: null, names: Array(1001).fill("g") })).toThrow("more than 1000 names");
});

test("own APIs", () => {
  expect(new Set(samples.map(([{ name }]) => name))).toEqual(new Set(ownApis.map(({ name }) => name)));
  const lines = samples.map(([message, request, response = json]) => {
    const { key, name, versions, flexibleFrom, listeners } = message;
    const halves = [roundTrip(message, "Request", request), roundTrip(message, "Response", response)];
    return [key, name, versions, flexibleFrom, listeners, ...halves].join(" ");
  });
  expect(lines).toMatchSnapshot();
});

test("the tagged fields of BrokerHeartbeat", () => {
  const replica = { topicId: ID, partition: 1, leaderEpoch: 2 };
  const log = { endOffset: 9, lastEpoch: 2, lastEpochStartOffset: 4, highWatermark: 8 };
  const request = {
    ...{ brokerId: 1, brokerEpoch: 7, currentMetadataOffset: 9, wantFence: false, wantShutDown: true },
    ...{ offlineLogDirs: [ID], cordonedLogDirs: null },
    health: { directories: { [ID]: "stalled" }, links: {}, strained: [] },
    logs: [log, "offline"].map((each) => ({ ...replica, log: each })),
    nowMs: 1234,
    pins: { epoch: -1, version: 2, topics: "all" },
  };
  const plain = { throttleTimeMs: 0, errorCode: 0, isCaughtUp: true, isFenced: false, shouldShutDown: true };
  const response = { ...plain, clusterTime: { earliestMs: 7, hasMajority: true, latestMs: 9 }, knowsPins: true };
  expect(roundTrip(HeartbeatWithHealth, "Request", request, 1)).toMatchSnapshot();
  expect(roundTrip(HeartbeatWithHealth, "Response", response, 1)).toMatchSnapshot();

  const ofRelease08 = new Reader(Buffer.from("00000000000001000101a29c0109000000000000000701", "hex"));
  const clusterTime = { earliestMs: 7, hasMajority: true, latestMs: 7 };
  expect(HeartbeatWithHealth.readResponse(ofRelease08, 1)).toEqual({ ...plain, clusterTime });
});

test("the tagged fields of OffsetForLeaderEpoch", () => {
  const { message } = offsetForLeaderEpoch;
  const request = { replicaId: 2, topics: [{ topic: "t", partitions: [] }], wantsLease: true };
  const response = { throttleTimeMs: 0, topics: [], compaction: { tombstone: 1, marker: 2, cleanedTo: 3 } };
  expect([
    roundTrip(message, "Request", request, 4),
    roundTrip(message, "Response", response, 4),
    hex(encode(message, "Request", request, 3)),
    hex(encode(message, "Request", { ...request, wantsLease: false }, 4)),
  ]).toMatchSnapshot();
});

test("the tagged fields of DescribeCluster", () => {
  const request = { includeClusterAuthorizedOperations: false, endpointType: 1, includeFencedBrokers: true };
  const response = { throttleTimeMs: 0, errorCode: 0, errorMessage: null, endpointType: 1, clusterId: "c" };
  const nodes = { controllerId: 1, brokers: [], clusterAuthorizedOperations: 0, machines: [1, 1] };
  expect([
    roundTrip(DescribeCluster, "Request", { ...request, wantsMachines: true }, 2),
    roundTrip(DescribeCluster, "Response", { ...response, ...nodes }, 2),
  ]).toMatchSnapshot();
});

test.each(["PartitionRecord", "PartitionChangeRecord"])("the tagged field of %s", (type) => {
  const value = {
    ...{ partitionId: 1, topicId: ID, replicas: [1], isr: [1], removingReplicas: [], addingReplicas: [], leader: 1 },
    ...{ leaderRecoveryState: 1, directories: [ID], eligibleLeaderReplicas: [2], lastKnownElr: null },
    ...(type === "PartitionRecord" && { leaderEpoch: 2, partitionEpoch: 3 }),
    formerReplicas: { formerIsr: [2, 3], overruled: [4] },
  };
  const encoded = writeRecord({ type, version: 2, value });
  expect(readRecord(encoded).value).toEqual(value);
  expect(hex(encoded)).toMatchSnapshot();
});

test.each(["PartitionRecord", "PartitionChangeRecord"])("the first election in a %s", (type) => {
  const value = {
    ...{ partitionId: 1, topicId: ID, replicas: [1], isr: [1], removingReplicas: [], addingReplicas: [], leader: -1 },
    ...{ leaderRecoveryState: 0, directories: [ID], eligibleLeaderReplicas: null, lastKnownElr: null },
    ...(type === "PartitionRecord" && { leaderEpoch: 2, partitionEpoch: 3 }),
    firstElection: 2,
  };
  const encoded = writeRecord({ type, version: 2, value });
  expect(readRecord(encoded).value).toEqual(value);
  expect(hex(encoded)).toMatchSnapshot();
});

test("the tagged field of a share group's partitions", () => {
  const partitions = { initializing: new Map(), initialized: new Map(), deleting: new Set() };
  const stored = (formerTopics) => hex(partitionsRecord("g", { ...partitions, formerTopics }, String).value);
  expect([stored([]), stored(["t"])]).toEqual(["000001010100", "000001010101a09c0103020274"]);
});

test("the tagged field of a forwarded principal", () => {
  for (const tokenGroups of [undefined, [], ["a", "b"]]) {
    const principal = { principal: "User:u", authMethod: "credentials", tokenGroups };
    expect(readPrincipal(principalBytes(principal))).toEqual(principal);
    expect(hex(principalBytes(principal))).toMatchSnapshot();
  }
});

test.each([
  ["Empty", 2, 4],
  ["Ongoing", 2, -1],
  ["Empty", 0, -1],
])("the tagged field of a transaction that is %s, at version %d", (status, version, readEpoch) => {
  const producer = { producerId: 1, producerEpoch: 5, previousProducerId: 0, nextProducerId: -1, lastProducerEpoch: 4 };
  const rest = { transactionalId: "t", timeoutMs: 9, partitions: new Map(), startedMs: 1, updatedMs: 2 };
  const { key, value } = transactionRecord({ ...producer, ...rest, status, version }, version);
  expect(readTransaction(key, value).transaction.lastProducerEpoch).toBe(readEpoch);
  expect(hex(value)).toMatchSnapshot();
});
