/** Asks each broker what only it knows: its disks, its links to other brokers, its clock and its clients. */

import { type ClockReading, clockReading } from "../../broker/lifecycle/health/clocks.ts";
import type { Explanation } from "../../broker/lifecycle/health/faults.ts";
import type { Client } from "../../client/client.ts";
import type { DescribeEventLoopResponse } from "../../client/network/describe-event-loop.ts";
import { selfReportOf } from "./event-loop.ts";
import { type Finding, isRequestFailure, problem } from "./finding.ts";

export interface BrokerReport extends Omit<DescribeEventLoopResponse, "errorCode"> {
  readonly broker: number;
  readonly clock?: ClockReading | undefined;
}

/** A broker that does not respond is left out, because other checks report that. */
export function askForFaults(client: Client, brokerIds: readonly number[]): Promise<BrokerReport[]> {
  const { clock } = client.ports;
  const ask = async (broker: number): Promise<BrokerReport> => {
    try {
      const sentMs = clock.nowMs();
      const { nowMs, ...report } = (await selfReportOf(client, broker)) ?? {};
      const reading = nowMs === undefined ? undefined : clockReading(broker, nowMs, sentMs, clock.nowMs());
      return { ...report, broker, clock: reading };
    } catch (failure) {
      if (isRequestFailure(failure)) return { broker };
      throw failure;
    }
  };
  return Promise.all(brokerIds.map(ask));
}

export function findingOf({ code, message, fix }: Explanation): Finding {
  return problem(code, `${message}.`, fix);
}

/** `found` are the findings of the verdict, which has the problems of auditing. */
export function auditFindings(nodes: readonly BrokerReport[], found: readonly Finding[]): Finding[] {
  if (!nodes.some(({ audit }) => audit) || found.some(({ code }) => /^(audit-|no-report)/.test(code))) return [];
  return [{ status: "ok", code: "audit", message: "Every broker's audit events reach the audit log." }];
}

/** One note for each feature, however many brokers run without it. */
export function turnedOffFindings(nodes: readonly BrokerReport[]): Finding[] {
  const messages = new Set(nodes.flatMap(({ turnedOff = [] }) => turnedOff));
  return Array.from(messages, (message) => ({ status: "note", code: "turned-off", message }));
}

/** One note for each setting, with the brokers whose files have it. */
export function overriddenFindings(nodes: readonly BrokerReport[]): Finding[] {
  const all = nodes.flatMap(({ broker, overridden = [] }) => overridden.map((each) => ({ ...each, broker })));
  return Array.from(
    Map.groupBy(all, ({ message }) => message),
    ([message, same]) => ({
      status: "note",
      code: "setting-overridden",
      message: `On broker ${same.map(({ broker }) => broker).join(", ")}, ${message}.`,
      fix: `To apply it: ${same[0]?.command}`,
    }),
  );
}
