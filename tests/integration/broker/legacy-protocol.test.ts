/**
 * The API versions that Kafka 4.0 removed, where compat-tests/clients/legacy/oracle.test.ts has no answer from Apache.
 */
import { afterEach, expect, test } from "bun:test";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { code } from "../../../protocol/errors.ts";
import { AlterClientQuotas } from "../../../protocol/generated/alter-client-quotas.ts";
import { ApiVersions } from "../../../protocol/generated/api-versions.ts";
import { Fetch } from "../../../protocol/generated/legacy/fetch.ts";
import { OffsetCommit } from "../../../protocol/generated/legacy/offset-commit.ts";
import { OffsetFetch } from "../../../protocol/generated/legacy/offset-fetch.ts";
import { Produce } from "../../../protocol/generated/legacy/produce.ts";
import { offsetCommit } from "../../../src/broker/apis/08-offset-commit.ts";
import { invokeAs } from "../../../src/broker/apis/handler/local-call.ts";
import type { Services } from "../../../src/broker/apis/handler/services.ts";
import { SET_BYTES_MAX } from "../../../src/broker/apis/legacy/down-convert.ts";
import { legacyOffsetCommit } from "../../../src/broker/apis/legacy/offsets.ts";
import "../../../src/node/legacy-protocol.ts"; // the fake clock does not wait for a module to load
import { startBroker } from "../../../src/node/broker.ts";
import { createTopic, produce, record } from "./support/admin.ts";
import { fetchRequest, messageSet, messagesIn, produceRequest } from "./support/legacy.ts";
import { MemoryNode } from "./support/memory-node.ts";
import { TransactionalClient } from "./support/transactional-client.ts";

let node: MemoryNode;
let services: Services;
afterEach(() => node.stop());

async function start(settings: Record<string, string> = { "odradek.legacy.protocol.enable": "true" }, partitions = 1) {
  const attach = async (_: unknown, given: Services) => {
    services = given;
  };
  node = await MemoryNode.start(settings, undefined, (options) => startBroker({ ...options, attach }));
  await createTopic(node, "t", {}, partitions);
}

async function fetch(version: number, offset: number, maxBytes?: number, maxWaitMs?: number) {
  const response = await node.call(Fetch, version, fetchRequest("t", offset, maxBytes, maxWaitMs));
  return response.responses[0].partitions[0].records;
}

async function oldestFetch() {
  const request = { clientSoftwareName: "", clientSoftwareVersion: "", clusterId: null, nodeId: -1 };
  return (await node.call(ApiVersions, 0, request)).apiKeys.find(({ apiKey }) => apiKey === Fetch.key)?.minVersion;
}

test("by default the versions are not advertised, and the log names the client and the setting", async () => {
  await start({});
  expect(await oldestFetch()).toBe(4);
  await expect(fetch(3, 0)).rejects.toThrow("closed the connection");
  expect(node.lines.join("\n")).toContain(
    "version 3 of Fetch is not supported: Kafka 4.0 removed it. " +
      'Upgrade client "test", or set odradek.legacy.protocol.enable=true',
  );
});

test("with the setting they are served, and counted in the request metrics", async () => {
  await start();
  services.requestMetrics.turnOn();
  expect(await oldestFetch()).toBe(0);
  await node.call(Produce, 1, produceRequest("t", messageSet(0, "snappy", ["a", "b"])));
  await node.call(Produce, 1, produceRequest("missing", messageSet(0, "none", ["c"])));
  expect(messagesIn(await fetch(0, 0)).map(({ value }) => value)).toEqual(["a", "b"]);
  const metrics = services.requestMetrics.byName.get("Produce");
  expect(metrics?.requests[1]).toBe(2);
  expect(services.replicas.traffic).toMatchObject({ produceConversions: 2, fetchConversions: 2 });
  expect(Object.fromEntries(metrics?.namedErrors ?? [])).toEqual({ NONE: 1, UNKNOWN_TOPIC_OR_PARTITION: 1 });
});

test("quotas throttle old producers and consumers", async () => {
  await start();
  const ops = ["producer_byte_rate", "consumer_byte_rate"].map((key) => ({ key, value: 1_000, remove: false }));
  const entries = [{ entity: [{ entityType: "client-id", entityName: "test" }], ops }];
  await node.call(AlterClientQuotas, 1, { entries, validateOnly: false });
  const produced = await node.call(Produce, 2, produceRequest("t", messageSet(1, "none", ["x".repeat(50_000)])));
  expect(produced.throttleTimeMs).toBeGreaterThan(0);
  expect((await node.call(Fetch, 2, fetchRequest("t", 0))).throttleTimeMs).toBeGreaterThan(0);
});

test("a fetch at a transaction marker waits for the next record", async () => {
  await start();
  const client = new TransactionalClient(node, "id");
  await client.begin();
  await client.add("t");
  await client.produce("t");
  await client.end(true);
  await node.clock.runUntil(async () => (await client.stableOffset("t")) === 2, 10);
  const beforeMs = node.clock.nowMs();
  expect(await fetch(3, 1, 1_000, 500)).toHaveLength(0);
  expect(node.clock.nowMs() - beforeMs).toBeGreaterThanOrEqual(500);
  await produce(node, "t");
  expect(messagesIn(await fetch(3, 1, 80)).map(({ offset }) => offset)).toEqual([2]);
});

test("a partition at a transaction marker is served while another partition has records", async () => {
  await start(undefined, 2);
  const client = new TransactionalClient(node, "id");
  await client.begin();
  await client.add("t");
  await client.produce("t");
  await client.end(true);
  await node.clock.runUntil(async () => (await client.stableOffset("t")) === 2, 10);
  for (const partition of [0, 1]) await produce(node, "t", { records: [record(node, 100)], partition });
  // The marker and the next batch do not fit into one read, as at the end of a segment.
  const partitions = [1, 0].map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: 200 }));
  const response = await node.call(Fetch, 3, { ...fetchRequest("t", 0), topics: [{ topic: "t", partitions }] });
  const offsets = response.responses[0].partitions.map(({ records }) =>
    messagesIn(records).map(({ offset }) => offset),
  );
  expect(offsets).toEqual([[2], [0]]);
});

test("a batch that decompresses to much is converted in parts", async () => {
  await start();
  const records = Array.from({ length: 12 }, () => record(node, SET_BYTES_MAX / 8));
  await produce(node, "t", { records, batch: { codec: "gzip" } });
  await produce(node, "t");
  const offsets = async (from: number) => messagesIn(await fetch(3, from)).map(({ offset }) => offset);
  expect(await offsets(0)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect(await offsets(8)).toEqual([8, 9, 10, 11, 12]);
});

test("a response is bounded whatever the client asks for, and no partition starves", async () => {
  await start(undefined, 2);
  for (let i = 0; i < 20; i++) await produce(node, "t", { records: [record(node, 1_000_000)], partition: i % 2 });
  const partitions = [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 0x7fff_ffff }));
  const served = new Set<number>();
  for (let i = 0; i < 20 && served.size < 2; i++) {
    const response = await node.call(Fetch, 0, { ...fetchRequest("t", 0), topics: [{ topic: "t", partitions }] });
    const answers = response.responses[0].partitions;
    expect(answers.reduce((sum, { records }) => sum + (records?.length ?? 0), 0)).toBeLessThanOrEqual(8 << 20);
    for (const { partitionIndex, records } of answers) if (records?.length) served.add(partitionIndex);
  }
  expect(served.size).toBe(2);
});

test("OffsetCommit v0 needs no FindCoordinator, and later versions read its offsets", async () => {
  await start();
  const partitions = [{ partitionIndex: 0, committedOffset: 7, commitTimestamp: -1, committedMetadata: "m" }];
  const topics = ["t", "missing"].map((name) => ({ name, partitions }));
  const request = { groupId: "g", generationIdOrMemberEpoch: -1, memberId: "", retentionTimeMs: -1, topics };
  const committed = await node.call(OffsetCommit, 0, request);
  expect(Object.fromEntries(committed.topics.map((each) => [each.name, each.partitions[0].errorCode]))).toEqual({
    t: 0,
    missing: code("UNKNOWN_TOPIC_OR_PARTITION"),
  });
  for (const version of [0, 1]) {
    const fetched = await node.call(OffsetFetch, version, {
      groupId: "g",
      topics: [{ name: "t", partitionIndexes: [0] }],
    });
    expect(fetched.topics[0].partitions).toEqual([
      { partitionIndex: 0, committedOffset: 7, metadata: "m", errorCode: 0 },
    ]);
  }
});

test("OffsetCommit v0 relays to the coordinator only what the client may commit", async () => {
  await start();
  for (const name of ["secret", "__consumer_offsets"]) await createTopic(node, name);
  const relayed: string[] = [];
  const api = legacyOffsetCommit(offsetCommit, async (_, __, request) => {
    relayed.push(...request.topics.map(({ name }) => name));
    return offsetCommit.errorResponse(request, 0, null, 2);
  });
  const elsewhere = {
    ...services,
    nodeId: 2,
    authorizer: { allows: (_asker, _operation, _type, name) => name !== "secret" },
    groups: {
      partitionFor: () => 0,
      commitOffsets: (request) => offsetCommit.errorResponse(request, code("NOT_COORDINATOR"), null, 2),
    },
  };
  const topics = ["t", "secret"].map((name) => ({ name, topicId: ZERO_UUID, partitions: [{ partitionIndex: 0 }] }));
  const caller = { principal: "User:alice", clientHost: "127.0.0.1", listener: "PLAINTEXT", clientId: "" };
  const errors = (groupId: string) =>
    invokeAs(
      elsewhere,
      api,
      { groupId, topics },
      caller,
      (response) => response.topics.map(({ partitions }) => partitions[0].errorCode),
      { version: 0 },
    );
  expect(await errors("secret")).toEqual([code("GROUP_AUTHORIZATION_FAILED"), code("GROUP_AUTHORIZATION_FAILED")]);
  expect(await errors("g")).toEqual([code("TOPIC_AUTHORIZATION_FAILED"), 0]);
  expect(relayed).toEqual(["t"]);
});

test("OffsetCommit v0 is repeated while the coordinator does not know a topic that this broker knows", async () => {
  await start();
  await createTopic(node, "__consumer_offsets");
  const relayedErrors = [code("UNKNOWN_TOPIC_OR_PARTITION"), 0];
  const api = legacyOffsetCommit(offsetCommit, async (_, __, request) =>
    offsetCommit.errorResponse(request, relayedErrors.shift(), null, 2),
  );
  const commitOffsets = (request) => offsetCommit.errorResponse(request, code("NOT_COORDINATOR"), null, 2);
  const elsewhere = { ...services, nodeId: 2, groups: { partitionFor: () => 0, commitOffsets } };
  const topics = [{ name: "t", topicId: ZERO_UUID, partitions: [{ partitionIndex: 0 }] }];
  const caller = { principal: "User:alice", clientHost: "127.0.0.1", listener: "PLAINTEXT", clientId: "" };
  const errorOf = (response) => response.topics[0].partitions[0].errorCode;
  expect(await node.until(invokeAs(elsewhere, api, { groupId: "g", topics }, caller, errorOf, { version: 0 }))).toBe(0);
});
