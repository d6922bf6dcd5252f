// From kafka-clients 3.9.1: common/message/ProduceRequest.json and common/message/ProduceResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface ProduceRequest {
  transactionalId: string | null;
  acks: number;
  timeoutMs: number;
  topicData: TopicProduceData[];
}

export interface TopicProduceData {
  name: string;
  partitionData: PartitionProduceData[];
}

export interface PartitionProduceData {
  index: number;
  records: Uint8Array | null;
}

export function readProduceRequest(from: Reader, version: number): ProduceRequest {
  const transactionalId: string | null = version <= 2 ? null : from.nullableString();
  const acks = from.int16();
  const timeoutMs = from.int32();
  const topicData: TopicProduceData[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topicData.push(readTopicProduceData(from, version));
  return { transactionalId, acks, timeoutMs, topicData };
}

export function writeProduceRequest(to: Writer, value: ProduceRequest, version: number): void {
  if (version === 3) to.nullableString(value.transactionalId);
  if (version <= 2 && value.transactionalId !== null) to.unsupported("ProduceRequest.transactionalId", version);
  to.int16(value.acks);
  to.int32(value.timeoutMs);
  to.arrayLength(value.topicData.length);
  for (const each of value.topicData) writeTopicProduceData(to, each, version);
}

export function readTopicProduceData(from: Reader, version: number): TopicProduceData {
  const name = from.string();
  const partitionData: PartitionProduceData[] = [];
  for (let left = from.arrayLength(8); left > 0; left--) partitionData.push(readPartitionProduceData(from, version));
  return { name, partitionData };
}

export function writeTopicProduceData(to: Writer, value: TopicProduceData, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitionData.length);
  for (const each of value.partitionData) writePartitionProduceData(to, each, version);
}

export function readPartitionProduceData(from: Reader, _version: number): PartitionProduceData {
  const index = from.int32();
  const records: Uint8Array | null = from.nullableBytes();
  return { index, records };
}

export function writePartitionProduceData(to: Writer, value: PartitionProduceData, _version: number): void {
  to.int32(value.index);
  to.nullableBytes(value.records);
}

export interface ProduceResponse {
  responses: TopicProduceResponse[];
  throttleTimeMs: number;
}

export interface TopicProduceResponse {
  name: string;
  partitionResponses: PartitionProduceResponse[];
}

export interface PartitionProduceResponse {
  index: number;
  errorCode: number;
  baseOffset: number;
  logAppendTimeMs: number;
}

export function readProduceResponse(from: Reader, version: number): ProduceResponse {
  const responses: TopicProduceResponse[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) responses.push(readTopicProduceResponse(from, version));
  const throttleTimeMs = version === 0 ? 0 : from.int32();
  return { responses, throttleTimeMs };
}

export function writeProduceResponse(to: Writer, value: ProduceResponse, version: number): void {
  to.arrayLength(value.responses.length);
  for (const each of value.responses) writeTopicProduceResponse(to, each, version);
  if (version >= 1) to.int32(value.throttleTimeMs);
}

export function readTopicProduceResponse(from: Reader, version: number): TopicProduceResponse {
  const name = from.string();
  const partitionResponses: PartitionProduceResponse[] = [];
  for (let left = from.arrayLength(14); left > 0; left--) partitionResponses.push(readPartitionProduceResponse(from, version));
  return { name, partitionResponses };
}

export function writeTopicProduceResponse(to: Writer, value: TopicProduceResponse, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitionResponses.length);
  for (const each of value.partitionResponses) writePartitionProduceResponse(to, each, version);
}

export function readPartitionProduceResponse(from: Reader, version: number): PartitionProduceResponse {
  const index = from.int32();
  const errorCode = from.int16();
  const baseOffset = from.int64();
  const logAppendTimeMs = version <= 1 ? -1 : from.int64();
  return { index, errorCode, baseOffset, logAppendTimeMs };
}

export function writePartitionProduceResponse(to: Writer, value: PartitionProduceResponse, version: number): void {
  to.int32(value.index);
  to.int16(value.errorCode);
  to.int64(value.baseOffset);
  if (version >= 2) to.int64(value.logAppendTimeMs);
}

export const Produce: Message<ProduceRequest, ProduceResponse> = {
  key: 0,
  name: "Produce",
  versions: [0, 3],
  flexibleFrom: 9,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readProduceRequest,
  writeRequest: writeProduceRequest,
  readResponse: readProduceResponse,
  writeResponse: writeProduceResponse,
};
