// From kafka-clients: common/message/BrokerHeartbeatRequest.json and common/message/BrokerHeartbeatResponse.json. Do not edit: npm run generate.
import type { Reader } from "../bytes/reader.ts";
import type { Writer } from "../bytes/writer.ts";
import type { Message } from "../message.ts";
import * as own from "../own/values.ts";

export interface BrokerHeartbeatRequest {
  brokerId: number;
  brokerEpoch: number;
  currentMetadataOffset: number;
  wantFence: boolean;
  wantShutDown: boolean;
  offlineLogDirs: string[];
  cordonedLogDirs: string[] | null;
  /** Odradek's own. */
  health?: Uint8Array | undefined;
  /** Odradek's own. */
  logs?: ReadonlyArray<{ topicId: string, partition: number, leaderEpoch: number, log: { endOffset: number, lastEpoch: number, lastEpochStartOffset: number, highWatermark: number } | null }> | undefined;
  /** Odradek's own. */
  nowMs?: number | undefined;
  /** Odradek's own. */
  pins?: Uint8Array | undefined;
}

export function readBrokerHeartbeatRequest(from: Reader, version: number): BrokerHeartbeatRequest {
  const brokerId = from.int32();
  const brokerEpoch = from.int64();
  const currentMetadataOffset = from.int64();
  const wantFence = from.bool();
  const wantShutDown = from.bool();
  let offlineLogDirs: string[] = [];
  let cordonedLogDirs: string[] | null = null;
  let health: BrokerHeartbeatRequest["health"];
  let logs: BrokerHeartbeatRequest["logs"];
  let nowMs: BrokerHeartbeatRequest["nowMs"];
  let pins: BrokerHeartbeatRequest["pins"];
  for (let tags = from.unsignedVarint(); tags > 0; tags--) {
    const tag = from.unsignedVarint();
    const size = from.unsignedVarint();
    switch (tag) {
      case 0: {
        if (!(version >= 1)) { from.skip(size); break; }
        offlineLogDirs = [];
        for (let left = from.compactArrayLength(16); left > 0; left--) offlineLogDirs.push(from.uuid());
        break;
      }
      case 1: {
        if (!(version === 2)) { from.skip(size); break; }
        const count = from.compactNullableArrayLength(16);
        cordonedLogDirs = count < 0 ? null : [];
        for (let left = count; left > 0; left--) cordonedLogDirs!.push(from.uuid());
        break;
      }
      case 20000: {
        health = own.readField(from, size, (from) => from.raw(from.remaining));
        break;
      }
      case 20001: {
        logs = own.readField(from, size, (from) => own.readRepeated(from, 2000, () => ({ topicId: from.uuid(), partition: from.int32(), leaderEpoch: from.int32(), log: from.bool() ? ({ endOffset: from.int64(), lastEpoch: from.int32(), lastEpochStartOffset: from.int64(), highWatermark: from.int64() }) : null })));
        break;
      }
      case 20002: {
        nowMs = own.readField(from, size, (from) => from.int64());
        break;
      }
      case 20003: {
        pins = own.readField(from, size, (from) => from.raw(from.remaining));
        break;
      }
      default: from.skip(size);
    }
  }
  const value: BrokerHeartbeatRequest = { brokerId, brokerEpoch, currentMetadataOffset, wantFence, wantShutDown, offlineLogDirs, cordonedLogDirs };
  if (health !== undefined) value.health = health;
  if (logs !== undefined) value.logs = logs;
  if (nowMs !== undefined) value.nowMs = nowMs;
  if (pins !== undefined) value.pins = pins;
  return value;
}

export function writeBrokerHeartbeatRequest(to: Writer, value: BrokerHeartbeatRequest, version: number): void {
  to.int32(value.brokerId);
  to.int64(value.brokerEpoch);
  to.int64(value.currentMetadataOffset);
  to.bool(value.wantFence);
  to.bool(value.wantShutDown);
  if (version === 0 && value.offlineLogDirs.length !== 0) to.unsupported("BrokerHeartbeatRequest.offlineLogDirs", version);
  if (version <= 1 && value.cordonedLogDirs !== null) to.unsupported("BrokerHeartbeatRequest.cordonedLogDirs", version);
  const hasOfflineLogDirs = version >= 1 && value.offlineLogDirs.length !== 0;
  const hasCordonedLogDirs = version === 2 && value.cordonedLogDirs !== null;
  to.unsignedVarint((hasOfflineLogDirs ? 1 : 0) + (hasCordonedLogDirs ? 1 : 0) + (value.health !== undefined ? 1 : 0) + (value.logs !== undefined ? 1 : 0) + (value.nowMs !== undefined ? 1 : 0) + (value.pins !== undefined ? 1 : 0));
  if (hasOfflineLogDirs) {
    const mark = to.openTag(0);
    to.compactArrayLength(value.offlineLogDirs.length);
    for (const each of value.offlineLogDirs) to.uuid(each);
    to.closeTag(mark);
  }
  if (hasCordonedLogDirs) {
    const mark = to.openTag(1);
    to.compactArrayLength(value.cordonedLogDirs?.length ?? -1);
    for (const each of value.cordonedLogDirs ?? []) to.uuid(each);
    to.closeTag(mark);
  }
  if (value.health !== undefined) {
    const mark = to.openTag(20000);
    to.raw(value.health);
    to.closeTag(mark);
  }
  if (value.logs !== undefined) {
    const mark = to.openTag(20001);
    for (const each of value.logs) {
      to.uuid(each.topicId);
      to.int32(each.partition);
      to.int32(each.leaderEpoch);
      to.bool(each.log !== null);
      if (each.log !== null) {
        to.int64(each.log.endOffset);
        to.int32(each.log.lastEpoch);
        to.int64(each.log.lastEpochStartOffset);
        to.int64(each.log.highWatermark);
      }
    }
    to.closeTag(mark);
  }
  if (value.nowMs !== undefined) {
    const mark = to.openTag(20002);
    to.int64(value.nowMs);
    to.closeTag(mark);
  }
  if (value.pins !== undefined) {
    const mark = to.openTag(20003);
    to.raw(value.pins);
    to.closeTag(mark);
  }
}

export interface BrokerHeartbeatResponse {
  throttleTimeMs: number;
  errorCode: number;
  isCaughtUp: boolean;
  isFenced: boolean;
  shouldShutDown: boolean;
  /** Odradek's own. */
  clusterTime?: { earliestMs: number, hasMajority: boolean, latestMs: number | null } | undefined;
  /** Odradek's own. */
  knowsPins?: boolean | undefined;
}

export function readBrokerHeartbeatResponse(from: Reader, _version: number): BrokerHeartbeatResponse {
  const throttleTimeMs = from.int32();
  const errorCode = from.int16();
  const isCaughtUp = from.bool();
  const isFenced = from.bool();
  const shouldShutDown = from.bool();
  let clusterTime: BrokerHeartbeatResponse["clusterTime"];
  let knowsPins: BrokerHeartbeatResponse["knowsPins"];
  for (let tags = from.unsignedVarint(); tags > 0; tags--) {
    const tag = from.unsignedVarint();
    const size = from.unsignedVarint();
    switch (tag) {
      case 20002: {
        clusterTime = own.readField(from, size, (from) => ({ earliestMs: from.int64(), hasMajority: from.bool(), latestMs: from.remaining > 0 ? from.int64() : null }));
        break;
      }
      case 20003: {
        knowsPins = own.readField(from, size, () => true);
        break;
      }
      default: from.skip(size);
    }
  }
  const value: BrokerHeartbeatResponse = { throttleTimeMs, errorCode, isCaughtUp, isFenced, shouldShutDown };
  if (clusterTime !== undefined) value.clusterTime = clusterTime;
  if (knowsPins !== undefined) value.knowsPins = knowsPins;
  return value;
}

export function writeBrokerHeartbeatResponse(to: Writer, value: BrokerHeartbeatResponse, _version: number): void {
  to.int32(value.throttleTimeMs);
  to.int16(value.errorCode);
  to.bool(value.isCaughtUp);
  to.bool(value.isFenced);
  to.bool(value.shouldShutDown);
  to.unsignedVarint((value.clusterTime !== undefined ? 1 : 0) + (value.knowsPins === true ? 1 : 0));
  if (value.clusterTime !== undefined) {
    const mark = to.openTag(20002);
    to.int64(value.clusterTime.earliestMs);
    to.bool(value.clusterTime.hasMajority);
    if (value.clusterTime.latestMs !== null) {
      to.int64(value.clusterTime.latestMs);
    }
    to.closeTag(mark);
  }
  if (value.knowsPins === true) {
    const mark = to.openTag(20003);
    to.closeTag(mark);
  }
}

export const BrokerHeartbeat: Message<BrokerHeartbeatRequest, BrokerHeartbeatResponse> = {
  key: 63,
  name: "BrokerHeartbeat",
  versions: [0, 2],
  flexibleFrom: 0,
  latestVersionUnstable: false,
  listeners: ["controller"],
  readRequest: readBrokerHeartbeatRequest,
  writeRequest: writeBrokerHeartbeatRequest,
  readResponse: readBrokerHeartbeatResponse,
  writeResponse: writeBrokerHeartbeatResponse,
};
