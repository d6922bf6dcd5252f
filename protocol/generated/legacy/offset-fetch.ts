// From kafka-clients 3.9.1: common/message/OffsetFetchRequest.json and common/message/OffsetFetchResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface OffsetFetchRequest {
  groupId: string;
  topics: OffsetFetchRequestTopic[];
}

export interface OffsetFetchRequestTopic {
  name: string;
  partitionIndexes: number[];
}

export function readOffsetFetchRequest(from: Reader, version: number): OffsetFetchRequest {
  const groupId = from.string();
  const topics: OffsetFetchRequestTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readOffsetFetchRequestTopic(from, version));
  return { groupId, topics };
}

export function writeOffsetFetchRequest(to: Writer, value: OffsetFetchRequest, version: number): void {
  to.string(value.groupId);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeOffsetFetchRequestTopic(to, each, version);
}

export function readOffsetFetchRequestTopic(from: Reader, _version: number): OffsetFetchRequestTopic {
  const name = from.string();
  const partitionIndexes: number[] = [];
  for (let left = from.arrayLength(4); left > 0; left--) partitionIndexes.push(from.int32());
  return { name, partitionIndexes };
}

export function writeOffsetFetchRequestTopic(to: Writer, value: OffsetFetchRequestTopic, _version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitionIndexes.length);
  for (const each of value.partitionIndexes) to.int32(each);
}

export interface OffsetFetchResponse {
  topics: OffsetFetchResponseTopic[];
}

export interface OffsetFetchResponseTopic {
  name: string;
  partitions: OffsetFetchResponsePartition[];
}

export interface OffsetFetchResponsePartition {
  partitionIndex: number;
  committedOffset: number;
  metadata: string | null;
  errorCode: number;
}

export function readOffsetFetchResponse(from: Reader, version: number): OffsetFetchResponse {
  const topics: OffsetFetchResponseTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readOffsetFetchResponseTopic(from, version));
  return { topics };
}

export function writeOffsetFetchResponse(to: Writer, value: OffsetFetchResponse, version: number): void {
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeOffsetFetchResponseTopic(to, each, version);
}

export function readOffsetFetchResponseTopic(from: Reader, version: number): OffsetFetchResponseTopic {
  const name = from.string();
  const partitions: OffsetFetchResponsePartition[] = [];
  for (let left = from.arrayLength(16); left > 0; left--) partitions.push(readOffsetFetchResponsePartition(from, version));
  return { name, partitions };
}

export function writeOffsetFetchResponseTopic(to: Writer, value: OffsetFetchResponseTopic, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeOffsetFetchResponsePartition(to, each, version);
}

export function readOffsetFetchResponsePartition(from: Reader, _version: number): OffsetFetchResponsePartition {
  const partitionIndex = from.int32();
  const committedOffset = from.int64();
  const metadata: string | null = from.nullableString();
  const errorCode = from.int16();
  return { partitionIndex, committedOffset, metadata, errorCode };
}

export function writeOffsetFetchResponsePartition(to: Writer, value: OffsetFetchResponsePartition, _version: number): void {
  to.int32(value.partitionIndex);
  to.int64(value.committedOffset);
  to.nullableString(value.metadata);
  to.int16(value.errorCode);
}

export const OffsetFetch: Message<OffsetFetchRequest, OffsetFetchResponse> = {
  key: 9,
  name: "OffsetFetch",
  versions: [0, 1],
  flexibleFrom: 6,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readOffsetFetchRequest,
  writeRequest: writeOffsetFetchRequest,
  readResponse: readOffsetFetchResponse,
  writeResponse: writeOffsetFetchResponse,
};
