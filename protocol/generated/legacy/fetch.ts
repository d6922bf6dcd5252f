// From kafka-clients 3.9.1: common/message/FetchRequest.json and common/message/FetchResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface FetchRequest {
  replicaId: number;
  maxWaitMs: number;
  minBytes: number;
  maxBytes: number;
  isolationLevel: number;
  topics: FetchTopic[];
}

export interface FetchTopic {
  topic: string;
  partitions: FetchPartition[];
}

export interface FetchPartition {
  partition: number;
  fetchOffset: number;
  partitionMaxBytes: number;
}

export function readFetchRequest(from: Reader, version: number): FetchRequest {
  const replicaId = from.int32();
  const maxWaitMs = from.int32();
  const minBytes = from.int32();
  const maxBytes = version <= 2 ? 2147483647 : from.int32();
  const isolationLevel = version <= 3 ? 0 : from.int8();
  const topics: FetchTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readFetchTopic(from, version));
  return { replicaId, maxWaitMs, minBytes, maxBytes, isolationLevel, topics };
}

export function writeFetchRequest(to: Writer, value: FetchRequest, version: number): void {
  to.int32(value.replicaId);
  to.int32(value.maxWaitMs);
  to.int32(value.minBytes);
  if (version >= 3) to.int32(value.maxBytes);
  if (version === 4) to.int8(value.isolationLevel);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeFetchTopic(to, each, version);
}

export function readFetchTopic(from: Reader, version: number): FetchTopic {
  const topic = from.string();
  const partitions: FetchPartition[] = [];
  for (let left = from.arrayLength(16); left > 0; left--) partitions.push(readFetchPartition(from, version));
  return { topic, partitions };
}

export function writeFetchTopic(to: Writer, value: FetchTopic, version: number): void {
  to.string(value.topic);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeFetchPartition(to, each, version);
}

export function readFetchPartition(from: Reader, _version: number): FetchPartition {
  const partition = from.int32();
  const fetchOffset = from.int64();
  const partitionMaxBytes = from.int32();
  return { partition, fetchOffset, partitionMaxBytes };
}

export function writeFetchPartition(to: Writer, value: FetchPartition, _version: number): void {
  to.int32(value.partition);
  to.int64(value.fetchOffset);
  to.int32(value.partitionMaxBytes);
}

export interface FetchResponse {
  throttleTimeMs: number;
  responses: FetchableTopicResponse[];
}

export interface FetchableTopicResponse {
  topic: string;
  partitions: PartitionData[];
}

export interface PartitionData {
  partitionIndex: number;
  errorCode: number;
  highWatermark: number;
  lastStableOffset: number;
  abortedTransactions: AbortedTransaction[] | null;
  records: Uint8Array | null;
}

export interface AbortedTransaction {
  producerId: number;
  firstOffset: number;
}

export function readFetchResponse(from: Reader, version: number): FetchResponse {
  const throttleTimeMs = version === 0 ? 0 : from.int32();
  const responses: FetchableTopicResponse[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) responses.push(readFetchableTopicResponse(from, version));
  return { throttleTimeMs, responses };
}

export function writeFetchResponse(to: Writer, value: FetchResponse, version: number): void {
  if (version >= 1) to.int32(value.throttleTimeMs);
  to.arrayLength(value.responses.length);
  for (const each of value.responses) writeFetchableTopicResponse(to, each, version);
}

export function readFetchableTopicResponse(from: Reader, version: number): FetchableTopicResponse {
  const topic = from.string();
  const partitions: PartitionData[] = [];
  for (let left = from.arrayLength(18); left > 0; left--) partitions.push(readPartitionData(from, version));
  return { topic, partitions };
}

export function writeFetchableTopicResponse(to: Writer, value: FetchableTopicResponse, version: number): void {
  to.string(value.topic);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writePartitionData(to, each, version);
}

export function readPartitionData(from: Reader, version: number): PartitionData {
  const partitionIndex = from.int32();
  const errorCode = from.int16();
  const highWatermark = from.int64();
  const lastStableOffset = version <= 3 ? -1 : from.int64();
  const abortedTransactionsCount = version <= 3 ? 0 : from.nullableArrayLength(16);
  const abortedTransactions: AbortedTransaction[] | null = abortedTransactionsCount < 0 ? null : [];
  for (let left = abortedTransactionsCount; left > 0; left--) abortedTransactions!.push(readAbortedTransaction(from, version));
  const records: Uint8Array | null = from.nullableBytes();
  return { partitionIndex, errorCode, highWatermark, lastStableOffset, abortedTransactions, records };
}

export function writePartitionData(to: Writer, value: PartitionData, version: number): void {
  to.int32(value.partitionIndex);
  to.int16(value.errorCode);
  to.int64(value.highWatermark);
  if (version === 4) to.int64(value.lastStableOffset);
  if (version === 4) {
    to.arrayLength(value.abortedTransactions?.length ?? -1);
    for (const each of value.abortedTransactions ?? []) writeAbortedTransaction(to, each, version);
  }
  to.nullableBytes(value.records);
}

export function readAbortedTransaction(from: Reader, _version: number): AbortedTransaction {
  const producerId = from.int64();
  const firstOffset = from.int64();
  return { producerId, firstOffset };
}

export function writeAbortedTransaction(to: Writer, value: AbortedTransaction, _version: number): void {
  to.int64(value.producerId);
  to.int64(value.firstOffset);
}

export const Fetch: Message<FetchRequest, FetchResponse> = {
  key: 1,
  name: "Fetch",
  versions: [0, 4],
  flexibleFrom: 12,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readFetchRequest,
  writeRequest: writeFetchRequest,
  readResponse: readFetchResponse,
  writeResponse: writeFetchResponse,
};
