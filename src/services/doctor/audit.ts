/** Whether every broker's audit events reach the audit topic. */
import type { Client } from "../../client/client.ts";
import { AUDIT_TOPIC } from "../../common/audit/event.ts";
import { type AuditStatus, auditProblems } from "../../common/audit/status.ts";
import { selfReportOf } from "./event-loop.ts";
import { type Finding, problem } from "./finding.ts";

const fixes = {
  "audit-stuck": `Give ${AUDIT_TOPIC} a leader, enough in-sync replicas and disk space. It is created only when offsets.topic.replication.factor brokers are up. An event is dropped after five minutes.`,
  "audit-lost":
    "The broker's log still names each change and its user. This is reported for a day after the last loss, or until the broker restarts.",
} as const;

export async function checkAudit(client: Client, brokerIds: readonly number[]): Promise<Finding[]> {
  const reports = await Promise.all(brokerIds.map((id) => selfReportOf(client, id)));
  return auditFindings(new Map(brokerIds.map((id, index) => [id, reports[index]?.audit])));
}

/** A status is null with auditing off, and undefined for a broker of Apache Kafka or of an earlier release. */
export function auditFindings(statuses: ReadonlyMap<number, AuditStatus | null | undefined>): Finding[] {
  if (![...statuses.values()].some(Boolean)) return [];
  const findings = [...statuses].flatMap(([id, status]): Finding[] => {
    if (status === undefined) {
      return [{ status: "note", code: "audit-unknown", message: `Broker ${id} does not say whether it is audited.` }];
    }
    if (status === null) {
      const message = `Broker ${id} records no audit events, although other brokers do.`;
      return [problem("audit-off", message, "Set odradek.audit.enable=true on every node.")];
    }
    return auditProblems(id, status).map(({ code, message, cause }) =>
      problem(code, `${message}: ${cause.replace(/\.$/, "")}.`, fixes[code]),
    );
  });
  if (findings.length > 0) return findings;
  return [{ status: "ok", code: "audit", message: "Every broker's audit events reach the audit log." }];
}
