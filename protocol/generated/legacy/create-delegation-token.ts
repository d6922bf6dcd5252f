// From kafka-clients 3.9.1: common/message/CreateDelegationTokenRequest.json and common/message/CreateDelegationTokenResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface CreateDelegationTokenRequest {
  renewers: CreatableRenewers[];
  maxLifetimeMs: number;
}

export interface CreatableRenewers {
  principalType: string;
  principalName: string;
}

export function readCreateDelegationTokenRequest(from: Reader, version: number): CreateDelegationTokenRequest {
  const renewers: CreatableRenewers[] = [];
  for (let left = from.arrayLength(4); left > 0; left--) renewers.push(readCreatableRenewers(from, version));
  const maxLifetimeMs = from.int64();
  return { renewers, maxLifetimeMs };
}

export function writeCreateDelegationTokenRequest(to: Writer, value: CreateDelegationTokenRequest, version: number): void {
  to.arrayLength(value.renewers.length);
  for (const each of value.renewers) writeCreatableRenewers(to, each, version);
  to.int64(value.maxLifetimeMs);
}

export function readCreatableRenewers(from: Reader, _version: number): CreatableRenewers {
  const principalType = from.string();
  const principalName = from.string();
  return { principalType, principalName };
}

export function writeCreatableRenewers(to: Writer, value: CreatableRenewers, _version: number): void {
  to.string(value.principalType);
  to.string(value.principalName);
}

export interface CreateDelegationTokenResponse {
  errorCode: number;
  principalType: string;
  principalName: string;
  issueTimestampMs: number;
  expiryTimestampMs: number;
  maxTimestampMs: number;
  tokenId: string;
  hmac: Uint8Array;
  throttleTimeMs: number;
}

export function readCreateDelegationTokenResponse(from: Reader, _version: number): CreateDelegationTokenResponse {
  const errorCode = from.int16();
  const principalType = from.string();
  const principalName = from.string();
  const issueTimestampMs = from.int64();
  const expiryTimestampMs = from.int64();
  const maxTimestampMs = from.int64();
  const tokenId = from.string();
  const hmac = from.bytes();
  const throttleTimeMs = from.int32();
  return { errorCode, principalType, principalName, issueTimestampMs, expiryTimestampMs, maxTimestampMs, tokenId, hmac, throttleTimeMs };
}

export function writeCreateDelegationTokenResponse(to: Writer, value: CreateDelegationTokenResponse, _version: number): void {
  to.int16(value.errorCode);
  to.string(value.principalType);
  to.string(value.principalName);
  to.int64(value.issueTimestampMs);
  to.int64(value.expiryTimestampMs);
  to.int64(value.maxTimestampMs);
  to.string(value.tokenId);
  to.bytes(value.hmac);
  to.int32(value.throttleTimeMs);
}

export const CreateDelegationToken: Message<CreateDelegationTokenRequest, CreateDelegationTokenResponse> = {
  key: 38,
  name: "CreateDelegationToken",
  versions: [0, 1],
  flexibleFrom: 2,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readCreateDelegationTokenRequest,
  writeRequest: writeCreateDelegationTokenRequest,
  readResponse: readCreateDelegationTokenResponse,
  writeResponse: writeCreateDelegationTokenResponse,
};
