// From kafka-clients 3.9.1: common/message/OffsetForLeaderEpochRequest.json and common/message/OffsetForLeaderEpochResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface OffsetForLeaderEpochRequest {
  topics: OffsetForLeaderTopic[];
}

export interface OffsetForLeaderTopic {
  topic: string;
  partitions: OffsetForLeaderPartition[];
}

export interface OffsetForLeaderPartition {
  partition: number;
  currentLeaderEpoch: number;
  leaderEpoch: number;
}

export function readOffsetForLeaderEpochRequest(from: Reader, version: number): OffsetForLeaderEpochRequest {
  const topics: OffsetForLeaderTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readOffsetForLeaderTopic(from, version));
  return { topics };
}

export function writeOffsetForLeaderEpochRequest(to: Writer, value: OffsetForLeaderEpochRequest, version: number): void {
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeOffsetForLeaderTopic(to, each, version);
}

export function readOffsetForLeaderTopic(from: Reader, version: number): OffsetForLeaderTopic {
  const topic = from.string();
  const partitions: OffsetForLeaderPartition[] = [];
  for (let left = from.arrayLength(8); left > 0; left--) partitions.push(readOffsetForLeaderPartition(from, version));
  return { topic, partitions };
}

export function writeOffsetForLeaderTopic(to: Writer, value: OffsetForLeaderTopic, version: number): void {
  to.string(value.topic);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeOffsetForLeaderPartition(to, each, version);
}

export function readOffsetForLeaderPartition(from: Reader, version: number): OffsetForLeaderPartition {
  const partition = from.int32();
  const currentLeaderEpoch = version <= 1 ? -1 : from.int32();
  const leaderEpoch = from.int32();
  return { partition, currentLeaderEpoch, leaderEpoch };
}

export function writeOffsetForLeaderPartition(to: Writer, value: OffsetForLeaderPartition, version: number): void {
  to.int32(value.partition);
  if (version === 2) to.int32(value.currentLeaderEpoch);
  to.int32(value.leaderEpoch);
}

export interface OffsetForLeaderEpochResponse {
  throttleTimeMs: number;
  topics: OffsetForLeaderTopicResult[];
}

export interface OffsetForLeaderTopicResult {
  topic: string;
  partitions: EpochEndOffset[];
}

export interface EpochEndOffset {
  errorCode: number;
  partition: number;
  leaderEpoch: number;
  endOffset: number;
}

export function readOffsetForLeaderEpochResponse(from: Reader, version: number): OffsetForLeaderEpochResponse {
  const throttleTimeMs = version <= 1 ? 0 : from.int32();
  const topics: OffsetForLeaderTopicResult[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readOffsetForLeaderTopicResult(from, version));
  return { throttleTimeMs, topics };
}

export function writeOffsetForLeaderEpochResponse(to: Writer, value: OffsetForLeaderEpochResponse, version: number): void {
  if (version === 2) to.int32(value.throttleTimeMs);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeOffsetForLeaderTopicResult(to, each, version);
}

export function readOffsetForLeaderTopicResult(from: Reader, version: number): OffsetForLeaderTopicResult {
  const topic = from.string();
  const partitions: EpochEndOffset[] = [];
  for (let left = from.arrayLength(14); left > 0; left--) partitions.push(readEpochEndOffset(from, version));
  return { topic, partitions };
}

export function writeOffsetForLeaderTopicResult(to: Writer, value: OffsetForLeaderTopicResult, version: number): void {
  to.string(value.topic);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeEpochEndOffset(to, each, version);
}

export function readEpochEndOffset(from: Reader, version: number): EpochEndOffset {
  const errorCode = from.int16();
  const partition = from.int32();
  const leaderEpoch = version === 0 ? -1 : from.int32();
  const endOffset = from.int64();
  return { errorCode, partition, leaderEpoch, endOffset };
}

export function writeEpochEndOffset(to: Writer, value: EpochEndOffset, version: number): void {
  to.int16(value.errorCode);
  to.int32(value.partition);
  if (version >= 1) to.int32(value.leaderEpoch);
  to.int64(value.endOffset);
}

export const OffsetForLeaderEpoch: Message<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse> = {
  key: 23,
  name: "OffsetForLeaderEpoch",
  versions: [0, 2],
  flexibleFrom: 4,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readOffsetForLeaderEpochRequest,
  writeRequest: writeOffsetForLeaderEpochRequest,
  readResponse: readOffsetForLeaderEpochResponse,
  writeResponse: writeOffsetForLeaderEpochResponse,
};
