/**
 * The one verdict on a cluster: a pure function from facts to findings. `odradek status`, `doctor`, the console, the
 * health route, the metrics and `safe-to-stop` all show its result (ADR 84).
 */
import type { Steps } from "../../../../base/slices.ts";
import { counted, listed } from "../../../../base/text.ts";
import type { ClusterVerdict, Loss, Severity } from "../../../../protocol/own/messages/verdict.ts";
import { applicationCoverage, applicationRules, backupRules, deliveryRules } from "./application-rules.ts";
import { detailRules, directoryRules } from "./broker-rules.ts";
import { groupByCause } from "./causes.ts";
import { settingRules } from "./client-rules.ts";
import { diskRules } from "./disk-rules.ts";
import type { Rule, StatusFacts } from "./facts.ts";
import { auditRules, faultRules, repairRules, restoreRules } from "./fault-rules.ts";
import { breaksCluster, completed, type Finding, isSilenced, withSilence } from "./finding.ts";
import { hostNamer, withHosts } from "./hosts.ts";
import { duplicateRules, splitQuorumRules } from "./identity-rules.ts";
import { leftoverRules } from "./leftover-rules.ts";
import { costsNothing, lossesOf } from "./losses.ts";
import { metadataRules } from "./metadata-rules.ts";
import { mirrorRules } from "./mirror-rules.ts";
import { nodeRules, uncheckedRules } from "./node-rules.ts";
import { nodeStatuses } from "./node-states.ts";
import { redundancyRules, temporaryRisks } from "./redundancy-rules.ts";
import { restartRules } from "./restart-rules.ts";
import { spaceRules } from "./space-rules.ts";
import { standbyRules } from "./standby-rules.ts";
import { tierRules } from "./tier-rules.ts";

const rules: readonly Rule[] = [
  splitQuorumRules,
  duplicateRules,
  nodeRules,
  diskRules,
  spaceRules,
  faultRules,
  settingRules,
  restartRules,
  metadataRules,
  repairRules,
  restoreRules,
  auditRules,
  tierRules,
  mirrorRules,
  standbyRules,
  applicationRules,
  backupRules,
  deliveryRules,
  directoryRules,
  ({ policyFindings }) => [...(policyFindings ?? [])],
  redundancyRules,
  leftoverRules,
  uncheckedRules,
  detailRules,
];

/** The worst comes first. */
export const severities: readonly Severity[] = ["outage", "problem", "risk", "unchecked", "note"];

export function* judge(facts: StatusFacts): Steps<ClusterVerdict> {
  const found: Finding[] = [];
  for (const rule of rules) {
    const result = rule(facts);
    found.push(...(Array.isArray(result) ? result : yield* result));
    yield;
  }
  const losses = yield* lossesOf(facts);
  const findings = yield* groupByCause(facts, found, losses);
  const nameHosts = hostNamer(facts.nodes);
  return conclude({
    clusterId: facts.clusterId,
    judgedBy: facts.judgedBy,
    timeMs: facts.nowMs,
    findings: [...findings, ...temporaryRisks(facts, findings, losses)].map((each) =>
      withSilence(withHosts(completed(each), nameHosts), facts),
    ),
    applications: applicationCoverage(facts),
    nodes: nodeStatuses(facts),
    losses,
    topics: facts.topics.length,
    partitions: facts.topics.reduce((sum, { partitions }) => sum + partitions.size, 0),
  });
}

/** Orders the findings, and sums them up. */
export function conclude(parts: Omit<ClusterVerdict, "state" | "summary" | "survivesAnyNode">): ClusterVerdict {
  const ordered = severities.flatMap((severity) => parts.findings.filter((each) => each.severity === severity));
  const [active, silenced] = [ordered.filter((each) => !isSilenced(each)), ordered.filter(isSilenced)];
  const findings = [...active, ...silenced];
  const count = (...wanted: Severity[]): number => active.filter(({ severity }) => wanted.includes(severity)).length;
  const [problems, risks, unchecked] = [count("outage", "problem"), count("risk"), count("unchecked")];
  const worst = active[0]?.severity ?? "note";
  // A silence does not make a cluster safer.
  const isIntact = !findings.some((each) => breaksCluster(each) || each.severity === "unchecked");
  const survivesAnyNode = isIntact && parts.losses.every((loss) => loss.rack !== null || costsNothing(loss));
  const counts = [
    ...(problems > 0 ? [counted(problems, "problem")] : []),
    ...(risks > 0 ? [counted(risks, "risk")] : []),
    ...(unchecked > 0 ? [`${counted(unchecked, "check")} that could not be made`] : []),
    ...(silenced.length > 0 ? [counted(silenced.length, "silenced finding")] : []),
  ];
  const brokers = parts.nodes.flatMap(({ id, roles }) => (roles.includes("broker") ? id : []));
  const seesAll = !active.some(({ code }) => code === "connector-unseen");
  const summary = [
    counts.length === 0
      ? `Nothing is wrong${seesAll ? "" : ", as far as the brokers can see"}.`
      : `Found ${listed(counts)}.`,
    ...(isIntact && problems === 0 ? [hostNamer(parts.nodes)(outlook(parts.losses, survivesAnyNode, brokers))] : []),
  ].join(" ");
  return { ...parts, findings, state: worst === "note" ? "ok" : worst, summary, survivesAnyNode };
}

function outlook(losses: readonly Loss[], survivesAnyNode: boolean, brokers: readonly number[]): string {
  if (brokers.length === 1) return "A single broker keeps one copy of the data.";
  const machines = losses.filter(({ rack }) => rack === null);
  const isAlone = brokers.length > 0 && machines.some(({ nodes }) => brokers.every((id) => nodes.includes(id)));
  if (isAlone && !survivesAnyNode) return "All brokers run on one machine, whose loss would lose the data.";
  const isShared = machines.some(({ nodes }) => nodes.length > 1);
  if (!survivesAnyNode) {
    const needed = machines.flatMap((loss) => (costsNothing(loss) ? [] : loss.nodes.slice(0, 1)));
    return `Clients work now, but would notice the loss of ${isShared ? "the machine of " : ""}node ${listed(needed, "or")}.`;
  }
  const survivesRacks = losses.some(({ rack }) => rack !== null) && losses.every(costsNothing);
  return `The cluster survives the loss of any ${isShared ? "machine" : "node"}${survivesRacks ? " or rack" : ""}.`;
}
