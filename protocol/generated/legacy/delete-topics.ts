// From kafka-clients 3.9.1: common/message/DeleteTopicsRequest.json and common/message/DeleteTopicsResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface DeleteTopicsRequest {
  topicNames: string[];
  timeoutMs: number;
}

export function readDeleteTopicsRequest(from: Reader, _version: number): DeleteTopicsRequest {
  const topicNames: string[] = [];
  for (let left = from.arrayLength(2); left > 0; left--) topicNames.push(from.string());
  const timeoutMs = from.int32();
  return { topicNames, timeoutMs };
}

export function writeDeleteTopicsRequest(to: Writer, value: DeleteTopicsRequest, _version: number): void {
  to.arrayLength(value.topicNames.length);
  for (const each of value.topicNames) to.string(each);
  to.int32(value.timeoutMs);
}

export interface DeleteTopicsResponse {
  throttleTimeMs: number;
  responses: DeletableTopicResult[];
}

export interface DeletableTopicResult {
  name: string;
  errorCode: number;
}

export function readDeleteTopicsResponse(from: Reader, version: number): DeleteTopicsResponse {
  const throttleTimeMs = version === 0 ? 0 : from.int32();
  const responses: DeletableTopicResult[] = [];
  for (let left = from.arrayLength(4); left > 0; left--) responses.push(readDeletableTopicResult(from, version));
  return { throttleTimeMs, responses };
}

export function writeDeleteTopicsResponse(to: Writer, value: DeleteTopicsResponse, version: number): void {
  if (version === 1) to.int32(value.throttleTimeMs);
  to.arrayLength(value.responses.length);
  for (const each of value.responses) writeDeletableTopicResult(to, each, version);
}

export function readDeletableTopicResult(from: Reader, _version: number): DeletableTopicResult {
  const name = from.string();
  const errorCode = from.int16();
  return { name, errorCode };
}

export function writeDeletableTopicResult(to: Writer, value: DeletableTopicResult, _version: number): void {
  to.string(value.name);
  to.int16(value.errorCode);
}

export const DeleteTopics: Message<DeleteTopicsRequest, DeleteTopicsResponse> = {
  key: 20,
  name: "DeleteTopics",
  versions: [0, 1],
  flexibleFrom: 4,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readDeleteTopicsRequest,
  writeRequest: writeDeleteTopicsRequest,
  readResponse: readDeleteTopicsResponse,
  writeResponse: writeDeleteTopicsResponse,
};
