/** BrokerHeartbeat with two more tagged fields: the broker's health report as JSON (ADR 46), and log ends. */
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import {
  BrokerHeartbeat,
  type BrokerHeartbeatRequest,
  type BrokerHeartbeatResponse,
} from "../../../../protocol/generated/broker-heartbeat.ts";
import type { Message } from "../../../../protocol/message.ts";
import { type HealthReport, parseHealth } from "../broker-health.ts";
import { type OwnTag, readOwnTag, writeWithOwnTags } from "../own-tags.ts";
import { LOG_REPORTS_MAX, type LogReport } from "./log-reports.ts";

const HEALTH_TAG = 20_000;
const LOGS_TAG = 20_001;
/** The broker id, its epoch, the metadata offset and two flags. The tagged fields follow. */
const UNTAGGED_BYTES = 22;
/** A record of this size fits a ConfigRecord. It is enough for some hundred directories and links. */
const REPORT_BYTES_MAX = 32_000;

export interface HeartbeatRequest extends BrokerHeartbeatRequest {
  /** Missing if all is well, unless another broker has a slow or stalled disk. */
  health?: HealthReport;
  /** Of some of the broker's partitions without a leader. Missing if it has none. */
  logs?: readonly LogReport[];
}

export const HeartbeatWithHealth: Message<HeartbeatRequest, BrokerHeartbeatResponse> = {
  ...BrokerHeartbeat,
  readRequest(from, version) {
    const body = from.raw(from.remaining);
    const request: HeartbeatRequest = BrokerHeartbeat.readRequest(new Reader(body), version);
    const health = readOwnTag(body, UNTAGGED_BYTES, HEALTH_TAG);
    if (health !== null && health.length <= REPORT_BYTES_MAX) {
      const { directories, links, strained } = parseHealth(new TextDecoder().decode(health));
      request.health = { directories, links, strained };
    }
    const logs = readOwnTag(body, UNTAGGED_BYTES, LOGS_TAG);
    if (logs !== null) request.logs = readLogReports(new Reader(logs));
    return request;
  },
  writeRequest(to, request, version) {
    const { health, logs } = request;
    const tags: OwnTag[] = [];
    if (health !== undefined) tags.push([HEALTH_TAG, new TextEncoder().encode(JSON.stringify(health))]);
    if (logs !== undefined) tags.push([LOGS_TAG, encodeLogReports(logs)]);
    if (tags.length === 0) return BrokerHeartbeat.writeRequest(to, request, version);
    const plain = new Writer();
    BrokerHeartbeat.writeRequest(plain, request, version);
    writeWithOwnTags(to, plain.finishBytes(), UNTAGGED_BYTES, tags);
  },
};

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
