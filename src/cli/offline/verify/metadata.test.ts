/** `odradek verify` while the voters (KIP-853) or a partition's replicas change. */
import { expect, test } from "bun:test";
import { MemoryDisk } from "../../../../base/testing/memory-disk.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { RecordCursor } from "../../../../protocol/records/cursor.ts";
import { replaceFile } from "../../../../storage/files/checkpoint.ts";
import { VerifyReport } from "../../../../storage/verify/report.ts";
import { record } from "../../../broker/metadata/records/record.ts";
import { writeRecord } from "../../../broker/metadata/records/serde.ts";
import { electionText, writeElection } from "../../../broker/raft/driver/quorum-store.ts";
import { encodeSnapshot } from "../../../broker/raft/driver/snapshot.ts";
import { supportedKraftVersions } from "../../../broker/raft/voters.ts";
import { KnownMetadata, verifyMetadata } from "./metadata.ts";

const LOG = "/data/__cluster_metadata-0";
const directoryOf = (id: number) => `Directory000${id}AAAAAAAAA`;

/** Nodes 1 and 2 vote, node 3 is a controller that was one or will be one. */
async function findings(leaderId: number, votedFor: number | null, directory?: string): Promise<string[]> {
  const disk = new MemoryDisk();
  disk.makeDirectory(LOG);
  const voters = [1, 2].map((id) => ({
    id,
    directoryId: directoryOf(id),
    endpoints: [{ name: "CONTROLLER", host: "localhost", port: 9093 }],
    kraftVersions: supportedKraftVersions,
  }));
  const third = {
    controllerId: 3,
    incarnationId: directoryOf(3),
    zkMigrationReady: false,
    endPoints: [],
    features: [],
  };
  const records = [writeRecord(record("RegisterControllerRecord", third))];
  const content = { epoch: 4, lastContainedLogTimeMs: 0, kraftVersion: 1, voters, records, nowMs: 0 };
  await replaceFile(
    disk,
    `${LOG}/00000000000000000009-0000000004.checkpoint`,
    Buffer.concat([...encodeSnapshot(content)]),
  );
  const vote = votedFor === null ? null : { id: votedFor, directoryId: directory ?? directoryOf(votedFor) };
  const path = `${LOG}/quorum-state`;
  await writeElection(disk, path, electionText({ epoch: 5, leaderId, votedFor: vote }, 1, []));
  const report = new VerifyReport();
  const checkpoints = { clean: true, recoveryPoints: null, logStarts: null, highWatermarks: null, cleaned: null };
  await verifyMetadata({ disk, report, path: "/data", checkpoints, breathe: async () => {} });
  return report.findings.flatMap((found) => (found.path === path ? [found.message] : []));
}

test.each([
  ["a voter leads", 2, null, []],
  ["who was taken out leads until that is committed", 3, null, []],
  ["the vote was for one who was taken out", 3, 3, []],
  ["a node that nobody knows leads", 7, null, ["leader 7 is not a voter"]],
  [
    "the vote is for a node that nobody knows",
    2,
    7,
    [`the vote is for node 7 with directory ${directoryOf(7)}, which is not a voter`],
  ],
] as const)("%s", async (_, leaderId, votedFor, expected) => {
  expect(await findings(leaderId, votedFor)).toEqual([...expected]);
});

test("a voter that had read no voters yet noted its vote without a directory", async () => {
  expect(await findings(2, 1, ZERO_UUID)).toEqual([]);
  expect(await findings(2, 7, ZERO_UUID)).toEqual([
    `the vote is for node 7 with directory ${ZERO_UUID}, which is not a voter`,
  ]);
});

test("a topic that a reassignment has given a second replica may have uncommitted records", () => {
  const known = new KnownMetadata();
  const take = (type, value) => {
    const cursor = new RecordCursor();
    cursor.open(buildBatch([{ timestamp: 0, key: null, value: writeRecord(record(type, value)) }]), 0);
    cursor.next();
    expect(known.take(cursor, false, true)).toBeNull();
  };
  const topicId = directoryOf(1);
  take("TopicRecord", { name: "orders", topicId });
  expect(known.isAlone("orders")).toBe(true);
  const unchanged = { isr: null, leader: -2, leaderRecoveryState: -1, removingReplicas: null, directories: null };
  const change = { partitionId: 0, topicId, replicas: [1, 2], addingReplicas: [2] };
  take("PartitionChangeRecord", { ...unchanged, ...change, eligibleLeaderReplicas: null, lastKnownElr: null });
  expect(known.isAlone("orders")).toBe(false);
});
