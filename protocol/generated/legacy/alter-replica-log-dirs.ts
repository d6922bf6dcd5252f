// From kafka-clients 3.9.1: common/message/AlterReplicaLogDirsRequest.json and common/message/AlterReplicaLogDirsResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface AlterReplicaLogDirsRequest {
  dirs: AlterReplicaLogDir[];
}

export interface AlterReplicaLogDir {
  path: string;
  topics: AlterReplicaLogDirTopic[];
}

export interface AlterReplicaLogDirTopic {
  name: string;
  partitions: number[];
}

export function readAlterReplicaLogDirsRequest(from: Reader, version: number): AlterReplicaLogDirsRequest {
  const dirs: AlterReplicaLogDir[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) dirs.push(readAlterReplicaLogDir(from, version));
  return { dirs };
}

export function writeAlterReplicaLogDirsRequest(to: Writer, value: AlterReplicaLogDirsRequest, version: number): void {
  to.arrayLength(value.dirs.length);
  for (const each of value.dirs) writeAlterReplicaLogDir(to, each, version);
}

export function readAlterReplicaLogDir(from: Reader, version: number): AlterReplicaLogDir {
  const path = from.string();
  const topics: AlterReplicaLogDirTopic[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) topics.push(readAlterReplicaLogDirTopic(from, version));
  return { path, topics };
}

export function writeAlterReplicaLogDir(to: Writer, value: AlterReplicaLogDir, version: number): void {
  to.string(value.path);
  to.arrayLength(value.topics.length);
  for (const each of value.topics) writeAlterReplicaLogDirTopic(to, each, version);
}

export function readAlterReplicaLogDirTopic(from: Reader, _version: number): AlterReplicaLogDirTopic {
  const name = from.string();
  const partitions: number[] = [];
  for (let left = from.arrayLength(4); left > 0; left--) partitions.push(from.int32());
  return { name, partitions };
}

export function writeAlterReplicaLogDirTopic(to: Writer, value: AlterReplicaLogDirTopic, _version: number): void {
  to.string(value.name);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) to.int32(each);
}

export interface AlterReplicaLogDirsResponse {
  throttleTimeMs: number;
  results: AlterReplicaLogDirTopicResult[];
}

export interface AlterReplicaLogDirTopicResult {
  topicName: string;
  partitions: AlterReplicaLogDirPartitionResult[];
}

export interface AlterReplicaLogDirPartitionResult {
  partitionIndex: number;
  errorCode: number;
}

export function readAlterReplicaLogDirsResponse(from: Reader, version: number): AlterReplicaLogDirsResponse {
  const throttleTimeMs = from.int32();
  const results: AlterReplicaLogDirTopicResult[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) results.push(readAlterReplicaLogDirTopicResult(from, version));
  return { throttleTimeMs, results };
}

export function writeAlterReplicaLogDirsResponse(to: Writer, value: AlterReplicaLogDirsResponse, version: number): void {
  to.int32(value.throttleTimeMs);
  to.arrayLength(value.results.length);
  for (const each of value.results) writeAlterReplicaLogDirTopicResult(to, each, version);
}

export function readAlterReplicaLogDirTopicResult(from: Reader, version: number): AlterReplicaLogDirTopicResult {
  const topicName = from.string();
  const partitions: AlterReplicaLogDirPartitionResult[] = [];
  for (let left = from.arrayLength(6); left > 0; left--) partitions.push(readAlterReplicaLogDirPartitionResult(from, version));
  return { topicName, partitions };
}

export function writeAlterReplicaLogDirTopicResult(to: Writer, value: AlterReplicaLogDirTopicResult, version: number): void {
  to.string(value.topicName);
  to.arrayLength(value.partitions.length);
  for (const each of value.partitions) writeAlterReplicaLogDirPartitionResult(to, each, version);
}

export function readAlterReplicaLogDirPartitionResult(from: Reader, _version: number): AlterReplicaLogDirPartitionResult {
  const partitionIndex = from.int32();
  const errorCode = from.int16();
  return { partitionIndex, errorCode };
}

export function writeAlterReplicaLogDirPartitionResult(to: Writer, value: AlterReplicaLogDirPartitionResult, _version: number): void {
  to.int32(value.partitionIndex);
  to.int16(value.errorCode);
}

export const AlterReplicaLogDirs: Message<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse> = {
  key: 34,
  name: "AlterReplicaLogDirs",
  versions: [0, 1],
  flexibleFrom: 2,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readAlterReplicaLogDirsRequest,
  writeRequest: writeAlterReplicaLogDirsRequest,
  readResponse: readAlterReplicaLogDirsResponse,
  writeResponse: writeAlterReplicaLogDirsResponse,
};
