/**
 * BrokerHeartbeat with more tagged fields: the broker's health report as JSON (ADR 46), log ends, clocks and leader
 * pins.
 */

import { type OwnTag, readOwnTag, writeWithOwnTags } from "../../../../protocol/bytes/own-tags.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import {
  BrokerHeartbeat,
  type BrokerHeartbeatRequest,
  type BrokerHeartbeatResponse,
} from "../../../../protocol/generated/broker-heartbeat.ts";
import type { Message } from "../../../../protocol/message.ts";
import { type HealthReport, parseHealth } from "../broker-health.ts";
import { type PinList, parsePins } from "../leader-pins.ts";
import { LOG_REPORTS_MAX, type LogReport } from "./log-reports.ts";
import type { ClusterTime } from "./node-clocks.ts";

const HEALTH_TAG = 20_000;
const LOGS_TAG = 20_001;
const TIME_TAG = 20_002;
const PINS_TAG = 20_003;
/** The throttle time, the error code and three flags. */
const UNTAGGED_RESPONSE_BYTES = 9;
/** The broker id, its epoch, the metadata offset and two flags. The tagged fields follow. */
const UNTAGGED_BYTES = 22;
/** A record of this size fits a ConfigRecord. It is enough for some hundred directories and links. */
const REPORT_BYTES_MAX = 32_000;

export interface HeartbeatRequest extends BrokerHeartbeatRequest {
  /** Missing if all is well, unless another broker has a slow or stalled disk. */
  health?: HealthReport;
  /** Of some of the broker's partitions without a leader. Missing if it has none. */
  logs?: readonly LogReport[];
  /** The broker's wall clock. */
  nowMs?: number;
  /** Missing if the metadata has the current list. */
  pins?: PinList;
}

export interface HeartbeatResponse extends BrokerHeartbeatResponse {
  /** Missing if the controller knows only one clock. */
  clusterTime?: ClusterTime;
  /** Set if the request had pins. Controllers of Apache Kafka and of earlier releases ignore those. */
  knowsPins?: boolean;
}

export const HeartbeatWithHealth: Message<HeartbeatRequest, HeartbeatResponse> = {
  ...BrokerHeartbeat,
  readRequest(from, version) {
    const body = from.raw(from.remaining);
    const request: HeartbeatRequest = BrokerHeartbeat.readRequest(new Reader(body), version);
    const health = readOwnTag(body, UNTAGGED_BYTES, HEALTH_TAG);
    if (health !== null && health.length <= REPORT_BYTES_MAX) {
      const { directories, links, strained, peers } = parseHealth(new TextDecoder().decode(health));
      request.health = { directories, links, strained, peers };
    }
    const logs = readOwnTag(body, UNTAGGED_BYTES, LOGS_TAG);
    if (logs !== null) request.logs = readLogReports(new Reader(logs));
    const time = readOwnTag(body, UNTAGGED_BYTES, TIME_TAG);
    if (time !== null) request.nowMs = new Reader(time).int64();
    const pins = readOwnTag(body, UNTAGGED_BYTES, PINS_TAG);
    if (pins !== null) request.pins = parsePins(new TextDecoder().decode(pins.subarray(0, REPORT_BYTES_MAX)));
    return request;
  },
  writeRequest(to, request, version) {
    const { health, logs, nowMs, pins } = request;
    const tags: OwnTag[] = [];
    if (health !== undefined) tags.push([HEALTH_TAG, new TextEncoder().encode(JSON.stringify(health))]);
    if (logs !== undefined) tags.push([LOGS_TAG, encodeLogReports(logs)]);
    if (nowMs !== undefined) tags.push(timeTag(nowMs));
    if (pins !== undefined) tags.push([PINS_TAG, new TextEncoder().encode(JSON.stringify(pins))]);
    if (tags.length === 0) return BrokerHeartbeat.writeRequest(to, request, version);
    const plain = new Writer();
    BrokerHeartbeat.writeRequest(plain, request, version);
    writeWithOwnTags(to, plain.finishBytes(), UNTAGGED_BYTES, tags);
  },
  readResponse(from, version) {
    const body = from.raw(from.remaining);
    const response: HeartbeatResponse = BrokerHeartbeat.readResponse(new Reader(body), version);
    if (readOwnTag(body, UNTAGGED_RESPONSE_BYTES, PINS_TAG) !== null) response.knowsPins = true;
    const time = readOwnTag(body, UNTAGGED_RESPONSE_BYTES, TIME_TAG);
    if (time !== null) response.clusterTime = readClusterTime(new Reader(time));
    return response;
  },
  writeResponse(to, response, version) {
    const { clusterTime, knowsPins } = response;
    const tags: OwnTag[] = [];
    if (clusterTime !== undefined) tags.push(clusterTimeTag(clusterTime));
    if (knowsPins === true) tags.push([PINS_TAG, new Uint8Array(0)]);
    if (tags.length === 0) return BrokerHeartbeat.writeResponse(to, response, version);
    const plain = new Writer();
    BrokerHeartbeat.writeResponse(plain, response, version);
    writeWithOwnTags(to, plain.finishBytes(), UNTAGGED_RESPONSE_BYTES, tags);
  },
};

function timeTag(ms: number): OwnTag {
  const to = new Writer(16);
  to.int64(Math.floor(ms));
  return [TIME_TAG, to.finishBytes()];
}

/** Release 0.8 reads and writes only the first two fields. */
function clusterTimeTag({ earliestMs, hasMajority, latestMs }: ClusterTime): OwnTag {
  const to = new Writer(32);
  to.int64(Math.floor(earliestMs));
  to.bool(hasMajority);
  to.int64(Math.floor(latestMs));
  return [TIME_TAG, to.finishBytes()];
}

function readClusterTime(from: Reader): ClusterTime {
  const [earliestMs, hasMajority] = [from.int64(), from.bool()];
  return { earliestMs, hasMajority, latestMs: from.remaining > 0 ? from.int64() : earliestMs };
}

function encodeLogReports(reports: readonly LogReport[]): Uint8Array {
  const to = new Writer();
  for (const { topicId, partition, leaderEpoch, log } of reports) {
    to.uuid(topicId);
    to.int32(partition);
    to.int32(leaderEpoch);
    to.bool(log !== "offline");
    if (log === "offline") continue;
    to.int64(log.endOffset);
    to.int32(log.lastEpoch);
    to.int64(log.lastEpochStartOffset);
    to.int64(log.highWatermark);
  }
  return to.finishBytes();
}

function readLogReports(from: Reader): LogReport[] {
  const reports: LogReport[] = [];
  while (from.remaining > 0 && reports.length < LOG_REPORTS_MAX) {
    const key = { topicId: from.uuid(), partition: from.int32(), leaderEpoch: from.int32() };
    const log = from.bool()
      ? {
          endOffset: from.int64(),
          lastEpoch: from.int32(),
          lastEpochStartOffset: from.int64(),
          highWatermark: from.int64(),
        }
      : "offline";
    reports.push({ ...key, log });
  }
  return reports;
}
