// From kafka-clients 3.9.1: common/message/ListOffsetsRequest.json and common/message/ListOffsetsResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface ListOffsetsRequest {
  replicaId: number;
  topics: ListOffsetsTopic[];
}

export interface ListOffsetsTopic {
  name: string;
  partitions: ListOffsetsPartition[];
}

export interface ListOffsetsPartition {
  partitionIndex: number;
  timestamp: number;
  maxNumOffsets: number;
}

export function readListOffsetsRequest(from: Reader, version: number): ListOffsetsRequest {
  const replicaId = from.int32();
  const topics: ListOffsetsTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readListOffsetsTopic(from, version));
  return { replicaId, topics };
}

export function writeListOffsetsRequest(to: Writer, value: ListOffsetsRequest, version: number): void {
  to.int32(value.replicaId);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeListOffsetsTopic(to, each, version);
}

export function readListOffsetsTopic(from: Reader, version: number): ListOffsetsTopic {
  const name = from.string();
  const partitions: ListOffsetsPartition[] = [];
  for (let left = from.arrayLength(12); left > 0; left--) partitions.push(readListOffsetsPartition(from, version));
  return { name, partitions };
}

export function writeListOffsetsTopic(to: Writer, value: ListOffsetsTopic, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeListOffsetsPartition(to, each, version);
}

export function readListOffsetsPartition(from: Reader, version: number): ListOffsetsPartition {
  const partitionIndex = from.int32();
  const timestamp = from.roundedInt64();
  const maxNumOffsets = version === 0 ? from.int32() : 1;
  return { partitionIndex, timestamp, maxNumOffsets };
}

export function writeListOffsetsPartition(to: Writer, value: ListOffsetsPartition, version: number): void {
  to.int32(value.partitionIndex);
  to.int64(value.timestamp);
  if (version === 0) to.int32(value.maxNumOffsets);
  if (version === 1 && value.maxNumOffsets !== 1) to.unsupported("ListOffsetsPartition.maxNumOffsets", version);
}

export interface ListOffsetsResponse {
  topics: ListOffsetsTopicResponse[];
}

export interface ListOffsetsTopicResponse {
  name: string;
  partitions: ListOffsetsPartitionResponse[];
}

export interface ListOffsetsPartitionResponse {
  partitionIndex: number;
  errorCode: number;
  oldStyleOffsets: number[];
  timestamp: number;
  offset: number;
}

export function readListOffsetsResponse(from: Reader, version: number): ListOffsetsResponse {
  const topics: ListOffsetsTopicResponse[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readListOffsetsTopicResponse(from, version));
  return { topics };
}

export function writeListOffsetsResponse(to: Writer, value: ListOffsetsResponse, version: number): void {
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeListOffsetsTopicResponse(to, each, version);
}

export function readListOffsetsTopicResponse(from: Reader, version: number): ListOffsetsTopicResponse {
  const name = from.string();
  const partitions: ListOffsetsPartitionResponse[] = [];
  for (let left = from.arrayLength(10); left > 0; left--) partitions.push(readListOffsetsPartitionResponse(from, version));
  return { name, partitions };
}

export function writeListOffsetsTopicResponse(to: Writer, value: ListOffsetsTopicResponse, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeListOffsetsPartitionResponse(to, each, version);
}

export function readListOffsetsPartitionResponse(from: Reader, version: number): ListOffsetsPartitionResponse {
  const partitionIndex = from.int32();
  const errorCode = from.int16();
  const oldStyleOffsets: number[] = [];
  for (let left = version === 0 ? from.arrayLength(8) : 0; left > 0; left--) oldStyleOffsets.push(from.int64());
  const timestamp = version === 0 ? -1 : from.int64();
  const offset = version === 0 ? -1 : from.int64();
  return { partitionIndex, errorCode, oldStyleOffsets, timestamp, offset };
}

export function writeListOffsetsPartitionResponse(to: Writer, value: ListOffsetsPartitionResponse, version: number): void {
  to.int32(value.partitionIndex);
  to.int16(value.errorCode);
  if (version === 0) {
    to.arrayLength(value.oldStyleOffsets.length);
    for (const each of value.oldStyleOffsets) to.int64(each);
  }
  if (version === 1) to.int64(value.timestamp);
  if (version === 1) to.int64(value.offset);
}

export const ListOffsets: Message<ListOffsetsRequest, ListOffsetsResponse> = {
  key: 2,
  name: "ListOffsets",
  versions: [0, 1],
  flexibleFrom: 6,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readListOffsetsRequest,
  writeRequest: writeListOffsetsRequest,
  readResponse: readListOffsetsResponse,
  writeResponse: writeListOffsetsResponse,
};
