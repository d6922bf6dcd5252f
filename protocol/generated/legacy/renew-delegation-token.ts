// From kafka-clients 3.9.1: common/message/RenewDelegationTokenRequest.json and common/message/RenewDelegationTokenResponse.json. Do not edit: npm run generate.
import type { Reader } from "../../bytes/reader.ts";
import type { Writer } from "../../bytes/writer.ts";
import type { Message } from "../../message.ts";

export interface RenewDelegationTokenRequest {
  hmac: Uint8Array;
  renewPeriodMs: number;
}

export function readRenewDelegationTokenRequest(from: Reader, _version: number): RenewDelegationTokenRequest {
  const hmac = from.bytes();
  const renewPeriodMs = from.int64();
  return { hmac, renewPeriodMs };
}

export function writeRenewDelegationTokenRequest(to: Writer, value: RenewDelegationTokenRequest, _version: number): void {
  to.bytes(value.hmac);
  to.int64(value.renewPeriodMs);
}

export interface RenewDelegationTokenResponse {
  errorCode: number;
  expiryTimestampMs: number;
  throttleTimeMs: number;
}

export function readRenewDelegationTokenResponse(from: Reader, _version: number): RenewDelegationTokenResponse {
  const errorCode = from.int16();
  const expiryTimestampMs = from.int64();
  const throttleTimeMs = from.int32();
  return { errorCode, expiryTimestampMs, throttleTimeMs };
}

export function writeRenewDelegationTokenResponse(to: Writer, value: RenewDelegationTokenResponse, _version: number): void {
  to.int16(value.errorCode);
  to.int64(value.expiryTimestampMs);
  to.int32(value.throttleTimeMs);
}

export const RenewDelegationToken: Message<RenewDelegationTokenRequest, RenewDelegationTokenResponse> = {
  key: 39,
  name: "RenewDelegationToken",
  versions: [0, 1],
  flexibleFrom: 2,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: readRenewDelegationTokenRequest,
  writeRequest: writeRenewDelegationTokenRequest,
  readResponse: readRenewDelegationTokenResponse,
  writeResponse: writeRenewDelegationTokenResponse,
};
