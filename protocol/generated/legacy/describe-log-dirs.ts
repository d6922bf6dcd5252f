// From kafka-clients 3.9.1: common/message/DescribeLogDirsRequest.json and common/message/DescribeLogDirsResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface DescribeLogDirsRequest {
  topics: DescribableLogDirTopic[] | null;
}

export interface DescribableLogDirTopic {
  topic: string;
  partitions: number[];
}

export function readDescribeLogDirsRequest(from: Reader, version: number): DescribeLogDirsRequest {
  const topicsCount = from.nullableArrayLength(6);
  const topics: DescribableLogDirTopic[] | null = topicsCount < 0 ? null : [];
  for (let left = topicsCount; left > 0; left--) topics!.push(readDescribableLogDirTopic(from, version));
  return { topics };
}

export function writeDescribeLogDirsRequest(to: Writer, value: DescribeLogDirsRequest, version: number): void {
  to.arrayLength(value.topics?.length ?? -1);
  for (const each of value.topics ?? []) writeDescribableLogDirTopic(to, each, version);
}

export function readDescribableLogDirTopic(from: Reader, _version: number): DescribableLogDirTopic {
  const topic = from.string();
  const partitions: number[] = [];
  for (let left = from.arrayLength(4); left > 0; left--) partitions.push(from.int32());
  return { topic, partitions };
}

export function writeDescribableLogDirTopic(to: Writer, value: DescribableLogDirTopic, _version: number): void {
  to.string(value.topic);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) to.int32(each);
}

export interface DescribeLogDirsResponse {
  throttleTimeMs: number;
  results: DescribeLogDirsResult[];
}

export interface DescribeLogDirsResult {
  errorCode: number;
  logDir: string;
  topics: DescribeLogDirsTopic[];
}

export interface DescribeLogDirsTopic {
  name: string;
  partitions: DescribeLogDirsPartition[];
}

export interface DescribeLogDirsPartition {
  partitionIndex: number;
  partitionSize: number;
  offsetLag: number;
  isFutureKey: boolean;
}

export function readDescribeLogDirsResponse(from: Reader, version: number): DescribeLogDirsResponse {
  const throttleTimeMs = from.int32();
  const results: DescribeLogDirsResult[] = [];
  for (let left = from.arrayLength(8); left > 0; left--) results.push(readDescribeLogDirsResult(from, version));
  return { throttleTimeMs, results };
}

export function writeDescribeLogDirsResponse(to: Writer, value: DescribeLogDirsResponse, version: number): void {
  to.int32(value.throttleTimeMs);
  to.arrayLength(value.results.length);
  for (const each of value.results) writeDescribeLogDirsResult(to, each, version);
}

export function readDescribeLogDirsResult(from: Reader, version: number): DescribeLogDirsResult {
  const errorCode = from.int16();
  const logDir = from.string();
  const topics: DescribeLogDirsTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readDescribeLogDirsTopic(from, version));
  return { errorCode, logDir, topics };
}

export function writeDescribeLogDirsResult(to: Writer, value: DescribeLogDirsResult, version: number): void {
  to.int16(value.errorCode);
  to.string(value.logDir);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeDescribeLogDirsTopic(to, each, version);
}

export function readDescribeLogDirsTopic(from: Reader, version: number): DescribeLogDirsTopic {
  const name = from.string();
  const partitions: DescribeLogDirsPartition[] = [];
  for (let left = from.arrayLength(21); left > 0; left--) partitions.push(readDescribeLogDirsPartition(from, version));
  return { name, partitions };
}

export function writeDescribeLogDirsTopic(to: Writer, value: DescribeLogDirsTopic, version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeDescribeLogDirsPartition(to, each, version);
}

export function readDescribeLogDirsPartition(from: Reader, _version: number): DescribeLogDirsPartition {
  const partitionIndex = from.int32();
  const partitionSize = from.int64();
  const offsetLag = from.int64();
  const isFutureKey = from.bool();
  return { partitionIndex, partitionSize, offsetLag, isFutureKey };
}

export function writeDescribeLogDirsPartition(to: Writer, value: DescribeLogDirsPartition, _version: number): void {
  to.int32(value.partitionIndex);
  to.int64(value.partitionSize);
  to.int64(value.offsetLag);
  to.bool(value.isFutureKey);
}

export const DescribeLogDirs: Message<DescribeLogDirsRequest, DescribeLogDirsResponse> = {
  key: 35,
  name: "DescribeLogDirs",
  versions: [0, 1],
  flexibleFrom: 2,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readDescribeLogDirsRequest,
  writeRequest: writeDescribeLogDirsRequest,
  readResponse: readDescribeLogDirsResponse,
  writeResponse: writeDescribeLogDirsResponse,
};
