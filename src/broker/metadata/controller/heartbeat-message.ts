/** BrokerHeartbeat, with its own tagged fields (protocol/own/tags.ts) parsed into the controller's types. */

import {
  BrokerHeartbeat,
  type BrokerHeartbeatRequest,
  type BrokerHeartbeatResponse,
} from "../../../../protocol/generated/broker-heartbeat.ts";
import type { Message } from "../../../../protocol/message.ts";
import { type Conversion, convertRequest, convertResponse } from "../../../../protocol/own/convert.ts";
import { type HealthReport, parseHealth } from "../broker-health.ts";
import { type PinList, parsePins } from "../leader-pins.ts";
import type { LogReport } from "./log-reports.ts";
import type { ClusterTime } from "./node-clocks.ts";

/** A record of this size fits a ConfigRecord. It is enough for some hundred directories and links. */
const REPORT_BYTES_MAX = 32_000;

export interface HeartbeatRequest extends Omit<BrokerHeartbeatRequest, "health" | "logs" | "pins"> {
  /** Missing if all is well, unless another broker has a slow or stalled disk. */
  health?: HealthReport;
  /** Of some of the broker's partitions without a leader. Missing if it has none. */
  logs?: readonly LogReport[];
  /** Missing if the metadata has the current list. */
  pins?: PinList;
}

export interface HeartbeatResponse extends Omit<BrokerHeartbeatResponse, "clusterTime"> {
  /** Missing if the controller knows only one clock. */
  clusterTime?: ClusterTime;
}

const toJson = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

const requests: Conversion<BrokerHeartbeatRequest, HeartbeatRequest> = {
  fromWire({ health, logs, pins, ...rest }) {
    const request: HeartbeatRequest = rest;
    if (health !== undefined && health.length <= REPORT_BYTES_MAX) {
      const { directories, links, strained, peers } = parseHealth(new TextDecoder().decode(health));
      request.health = { directories, links, strained, peers };
    }
    if (logs !== undefined) request.logs = logs.map((report) => ({ ...report, log: report.log ?? "offline" }));
    if (pins !== undefined) request.pins = parsePins(new TextDecoder().decode(pins.subarray(0, REPORT_BYTES_MAX)));
    return request;
  },
  toWire: ({ health, logs, nowMs, pins, ...rest }) => ({
    ...rest,
    health: health && toJson(health),
    logs: logs?.map((report) => ({ ...report, log: report.log === "offline" ? null : report.log })),
    nowMs: nowMs && Math.floor(nowMs),
    pins: pins && toJson(pins),
  }),
};

const responses: Conversion<BrokerHeartbeatResponse, HeartbeatResponse> = {
  fromWire({ clusterTime: time, ...rest }) {
    return time === undefined
      ? rest
      : { ...rest, clusterTime: { ...time, latestMs: time.latestMs ?? time.earliestMs } };
  },
  toWire: ({ clusterTime: time, ...rest }) => ({
    ...rest,
    clusterTime: time && { ...time, earliestMs: Math.floor(time.earliestMs), latestMs: Math.floor(time.latestMs) },
  }),
};

export const HeartbeatWithHealth: Message<HeartbeatRequest, HeartbeatResponse> = convertResponse(
  convertRequest(BrokerHeartbeat, requests),
  responses,
);
