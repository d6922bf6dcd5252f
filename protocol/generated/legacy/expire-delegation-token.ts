// From kafka-clients 3.9.1: common/message/ExpireDelegationTokenRequest.json and common/message/ExpireDelegationTokenResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface ExpireDelegationTokenRequest {
  hmac: Uint8Array;
  expiryTimePeriodMs: number;
}

export function readExpireDelegationTokenRequest(from: Reader, _version: number): ExpireDelegationTokenRequest {
  const hmac = from.bytes();
  const expiryTimePeriodMs = from.int64();
  return { hmac, expiryTimePeriodMs };
}

export function writeExpireDelegationTokenRequest(to: Writer, value: ExpireDelegationTokenRequest, _version: number): void {
  to.bytes(value.hmac);
  to.int64(value.expiryTimePeriodMs);
}

export interface ExpireDelegationTokenResponse {
  errorCode: number;
  expiryTimestampMs: number;
  throttleTimeMs: number;
}

export function readExpireDelegationTokenResponse(from: Reader, _version: number): ExpireDelegationTokenResponse {
  const errorCode = from.int16();
  const expiryTimestampMs = from.int64();
  const throttleTimeMs = from.int32();
  return { errorCode, expiryTimestampMs, throttleTimeMs };
}

export function writeExpireDelegationTokenResponse(to: Writer, value: ExpireDelegationTokenResponse, _version: number): void {
  to.int16(value.errorCode);
  to.int64(value.expiryTimestampMs);
  to.int32(value.throttleTimeMs);
}

export const ExpireDelegationToken: Message<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse> = {
  key: 40,
  name: "ExpireDelegationToken",
  versions: [0, 1],
  flexibleFrom: 2,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readExpireDelegationTokenRequest,
  writeRequest: writeExpireDelegationTokenRequest,
  readResponse: readExpireDelegationTokenResponse,
  writeResponse: writeExpireDelegationTokenResponse,
};
