// From kafka-clients 3.9.1: common/message/OffsetCommitRequest.json and common/message/OffsetCommitResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface OffsetCommitRequest {
  groupId: string;
  generationIdOrMemberEpoch: number;
  memberId: string;
  retentionTimeMs: number;
  topics: OffsetCommitRequestTopic[];
}

export interface OffsetCommitRequestTopic {
  name: string;
  partitions: OffsetCommitRequestPartition[];
}

export interface OffsetCommitRequestPartition {
  partitionIndex: number;
  committedOffset: number;
  commitTimestamp: number;
  committedMetadata: string | null;
}

export function readOffsetCommitRequest(from: Reader, version: number): OffsetCommitRequest {
  const groupId = from.string();
  const generationIdOrMemberEpoch = version === 0 ? -1 : from.int32();
  const memberId = version === 0 ? "" : from.string();
  const retentionTimeMs = version <= 1 ? -1 : from.int64();
  const topics: OffsetCommitRequestTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readOffsetCommitRequestTopic(from, version));
  return { groupId, generationIdOrMemberEpoch, memberId, retentionTimeMs, topics };
}

export function writeOffsetCommitRequest(to: Writer, value: OffsetCommitRequest, version: number): void {
  to.string(value.groupId);
  if (version >= 1) to.int32(value.generationIdOrMemberEpoch);
  if (version >= 1) to.string(value.memberId);
  if (version === 2) to.int64(value.retentionTimeMs);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeOffsetCommitRequestTopic(to, each, version);
}

export function readOffsetCommitRequestTopic(from: Reader, version: number): OffsetCommitRequestTopic {
  const name = from.string();
  const partitions: OffsetCommitRequestPartition[] = [];
  for (let left = from.arrayLength(14); left > 0; left--) partitions.push(readOffsetCommitRequestPartition(from, version));
  return { name, partitions };
}

export function writeOffsetCommitRequestTopic(to: Writer, value: OffsetCommitRequestTopic, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeOffsetCommitRequestPartition(to, each, version);
}

export function readOffsetCommitRequestPartition(from: Reader, version: number): OffsetCommitRequestPartition {
  const partitionIndex = from.int32();
  const committedOffset = from.int64();
  const commitTimestamp = version === 0 ? -1 : version <= 1 ? from.int64() : -1;
  const committedMetadata: string | null = from.nullableString();
  return { partitionIndex, committedOffset, commitTimestamp, committedMetadata };
}

export function writeOffsetCommitRequestPartition(to: Writer, value: OffsetCommitRequestPartition, version: number): void {
  to.int32(value.partitionIndex);
  to.int64(value.committedOffset);
  if (version === 1) to.int64(value.commitTimestamp);
  if (version === 0 && value.commitTimestamp !== -1) to.unsupported("OffsetCommitRequestPartition.commitTimestamp", version);
  if (version === 2 && value.commitTimestamp !== -1) to.unsupported("OffsetCommitRequestPartition.commitTimestamp", version);
  to.nullableString(value.committedMetadata);
}

export interface OffsetCommitResponse {
  topics: OffsetCommitResponseTopic[];
}

export interface OffsetCommitResponseTopic {
  name: string;
  partitions: OffsetCommitResponsePartition[];
}

export interface OffsetCommitResponsePartition {
  partitionIndex: number;
  errorCode: number;
}

export function readOffsetCommitResponse(from: Reader, version: number): OffsetCommitResponse {
  const topics: OffsetCommitResponseTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readOffsetCommitResponseTopic(from, version));
  return { topics };
}

export function writeOffsetCommitResponse(to: Writer, value: OffsetCommitResponse, version: number): void {
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeOffsetCommitResponseTopic(to, each, version);
}

export function readOffsetCommitResponseTopic(from: Reader, version: number): OffsetCommitResponseTopic {
  const name = from.string();
  const partitions: OffsetCommitResponsePartition[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) partitions.push(readOffsetCommitResponsePartition(from, version));
  return { name, partitions };
}

export function writeOffsetCommitResponseTopic(to: Writer, value: OffsetCommitResponseTopic, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeOffsetCommitResponsePartition(to, each, version);
}

export function readOffsetCommitResponsePartition(from: Reader, _version: number): OffsetCommitResponsePartition {
  const partitionIndex = from.int32();
  const errorCode = from.int16();
  return { partitionIndex, errorCode };
}

export function writeOffsetCommitResponsePartition(to: Writer, value: OffsetCommitResponsePartition, _version: number): void {
  to.int32(value.partitionIndex);
  to.int16(value.errorCode);
}

export const OffsetCommit: Message<OffsetCommitRequest, OffsetCommitResponse> = {
  key: 8,
  name: "OffsetCommit",
  versions: [0, 2],
  flexibleFrom: 8,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readOffsetCommitRequest,
  writeRequest: writeOffsetCommitRequest,
  readResponse: readOffsetCommitResponse,
  writeResponse: writeOffsetCommitResponse,
};
