// From kafka-clients 3.9.1: common/message/DescribeDelegationTokenRequest.json and common/message/DescribeDelegationTokenResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface DescribeDelegationTokenRequest {
  owners: DescribeDelegationTokenOwner[] | null;
}

export interface DescribeDelegationTokenOwner {
  principalType: string;
  principalName: string;
}

export function readDescribeDelegationTokenRequest(from: Reader, version: number): DescribeDelegationTokenRequest {
  const ownersCount = from.nullableArrayLength(4);
  const owners: DescribeDelegationTokenOwner[] | null = ownersCount < 0 ? null : [];
  for (let left = ownersCount; left > 0; left--) owners!.push(readDescribeDelegationTokenOwner(from, version));
  return { owners };
}

export function writeDescribeDelegationTokenRequest(to: Writer, value: DescribeDelegationTokenRequest, version: number): void {
  to.arrayLength(value.owners?.length ?? -1);
  for (const each of value.owners ?? []) writeDescribeDelegationTokenOwner(to, each, version);
}

export function readDescribeDelegationTokenOwner(from: Reader, _version: number): DescribeDelegationTokenOwner {
  const principalType = from.string();
  const principalName = from.string();
  return { principalType, principalName };
}

export function writeDescribeDelegationTokenOwner(to: Writer, value: DescribeDelegationTokenOwner, _version: number): void {
  to.string(value.principalType);
  to.string(value.principalName);
}

export interface DescribeDelegationTokenResponse {
  errorCode: number;
  tokens: DescribedDelegationToken[];
  throttleTimeMs: number;
}

export interface DescribedDelegationToken {
  principalType: string;
  principalName: string;
  issueTimestamp: number;
  expiryTimestamp: number;
  maxTimestamp: number;
  tokenId: string;
  hmac: Uint8Array;
  renewers: DescribedDelegationTokenRenewer[];
}

export interface DescribedDelegationTokenRenewer {
  principalType: string;
  principalName: string;
}

export function readDescribeDelegationTokenResponse(from: Reader, version: number): DescribeDelegationTokenResponse {
  const errorCode = from.int16();
  const tokens: DescribedDelegationToken[] = [];
  for (let left = from.arrayLength(38); left > 0; left--) tokens.push(readDescribedDelegationToken(from, version));
  const throttleTimeMs = from.int32();
  return { errorCode, tokens, throttleTimeMs };
}

export function writeDescribeDelegationTokenResponse(to: Writer, value: DescribeDelegationTokenResponse, version: number): void {
  to.int16(value.errorCode);
  to.arrayLength(value.tokens.length);
  for (const each of value.tokens) writeDescribedDelegationToken(to, each, version);
  to.int32(value.throttleTimeMs);
}

export function readDescribedDelegationToken(from: Reader, version: number): DescribedDelegationToken {
  const principalType = from.string();
  const principalName = from.string();
  const issueTimestamp = from.int64();
  const expiryTimestamp = from.int64();
  const maxTimestamp = from.int64();
  const tokenId = from.string();
  const hmac = from.bytes();
  const renewers: DescribedDelegationTokenRenewer[] = [];
  for (let left = from.arrayLength(4); left > 0; left--) renewers.push(readDescribedDelegationTokenRenewer(from, version));
  return { principalType, principalName, issueTimestamp, expiryTimestamp, maxTimestamp, tokenId, hmac, renewers };
}

export function writeDescribedDelegationToken(to: Writer, value: DescribedDelegationToken, version: number): void {
  to.string(value.principalType);
  to.string(value.principalName);
  to.int64(value.issueTimestamp);
  to.int64(value.expiryTimestamp);
  to.int64(value.maxTimestamp);
  to.string(value.tokenId);
  to.bytes(value.hmac);
  to.arrayLength(value.renewers.length);
  for (const each of value.renewers) writeDescribedDelegationTokenRenewer(to, each, version);
}

export function readDescribedDelegationTokenRenewer(from: Reader, _version: number): DescribedDelegationTokenRenewer {
  const principalType = from.string();
  const principalName = from.string();
  return { principalType, principalName };
}

export function writeDescribedDelegationTokenRenewer(to: Writer, value: DescribedDelegationTokenRenewer, _version: number): void {
  to.string(value.principalType);
  to.string(value.principalName);
}

export const DescribeDelegationToken: Message<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse> = {
  key: 41,
  name: "DescribeDelegationToken",
  versions: [0, 1],
  flexibleFrom: 2,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readDescribeDelegationTokenRequest,
  writeRequest: writeDescribeDelegationTokenRequest,
  readResponse: readDescribeDelegationTokenResponse,
  writeResponse: writeDescribeDelegationTokenResponse,
};
