/** How long each broker's event loop has kept requests waiting, and which work blocked it. */
import type { EventLoopReport } from "../../../base/event-loop.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { DescribeConfigs } from "../../../protocol/generated/describe-configs.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { DescribeEventLoop, type DescribeEventLoopResponse } from "../../client/network/describe-event-loop.ts";
import { someOf } from "../status/verdict/wording.ts";
import type { Finding } from "./finding.ts";
import { producerIdFindings } from "./producer-ids.ts";

const STALL_SETTING = "odradek.event.loop.stall.ms";

export async function checkEventLoops(client: Client, brokerIds: readonly number[]): Promise<Finding[]> {
  const reports = await Promise.all(brokerIds.map((id) => selfReportOf(client, id)));
  return brokerIds.flatMap((id, index) => {
    const { report, producerIds } = reports[index] ?? {};
    return [...(report === undefined ? [] : [eventLoopFinding(id, report)]), ...producerIdFindings(id, producerIds)];
  });
}

/** Apache Kafka closes the connection at one of our APIs, so a broker is first asked for one of our settings. */
export async function isOdradek(client: Client, id: number): Promise<boolean> {
  const resources = [
    { resourceType: configResourceTypes.broker, resourceName: String(id), configurationKeys: [STALL_SETTING] },
  ];
  const request = { resources, includeSynonyms: false, includeDocumentation: false };
  const { results } = await client.send(id, DescribeConfigs, request);
  results.forEach(check);
  // Apache Kafka lists an unknown setting of its properties file, without a value.
  return results[0]?.configs.some(({ value }) => value !== null) ?? false;
}

export async function selfReportOf(client: Client, id: number): Promise<DescribeEventLoopResponse | undefined> {
  if (!(await isOdradek(client, id))) return undefined;
  const response = await client.send(id, DescribeEventLoop, null);
  check(response);
  return response;
}

export function eventLoopFinding(id: number, { p99Ms, maxMs, stalls }: EventLoopReport): Finding {
  const delay = `Broker ${id} has an event loop delay of ${Math.round(p99Ms)} ms (p99), at most ${Math.round(maxMs)} ms.`;
  if (stalls.length === 0) return { status: "ok", code: "event-loop", message: delay };
  const works = someOf(stalls.map(({ work, blockedMs }) => `${work} (${blockedMs} ms)`));
  return {
    status: "note",
    code: "event-loop-blocked",
    message: `${delay} In the last 5 minutes it was blocked by: ${works}.`,
    fix: "All requests to the broker wait meanwhile. Its log has the CPU time of each stall: if that is small, check its disks and swap; otherwise reduce that work or add brokers.",
  };
}
