/** Puts the partitions that are offline or out of sync under the finding that explains them. */
import type { Steps } from "../../../../base/slices.ts";
import { capitalized, counted, someOf } from "../../../../base/text.ts";
import type { Loss } from "../../../../protocol/own/messages/verdict.ts";
import { clientSymptoms } from "./client-rules.ts";
import type { ReplicaFacts, StatusFacts } from "./facts.ts";
import { type Finding, fixOf, severityOf } from "./finding.ts";
import { FINDINGS, NOT_AFFECTED } from "./finding-table.ts";
import { partitionSymptoms, type TroubledPartition, troubleOf } from "./partition-symptoms.ts";
import { asPublic, nodesText, sortedIds } from "./wording.ts";

const rankOf = ({ code }: Finding): number => FINDINGS[code].causeRank ?? 0;
const isOutage = (finding: Finding): boolean => severityOf(finding) === "outage";

const missingReplicas = ({ leader, replicas, isr }: ReplicaFacts): readonly number[] =>
  leader < 0 ? replicas : replicas.filter((id) => !isr.includes(id));

/** Returns the findings with their symptoms and effects, and one more for the partitions that none explains. */
export function* groupByCause(
  facts: StatusFacts,
  findings: readonly Finding[],
  losses: readonly Loss[],
): Steps<Finding[]> {
  const causes = findings.filter((each) => rankOf(each) > 0).sort((a, b) => rankOf(a) - rankOf(b));
  const byCause = new Map<Finding | undefined, TroubledPartition[]>(causes.map((cause) => [cause, []]));
  const unexplained = new Set<number>();
  const moving: string[] = [];
  for (const topic of facts.topics) {
    for (const [index, partition] of topic.partitions) {
      yield;
      if (partition.addingReplicas.length + partition.removingReplicas.length > 0)
        moving.push(`${topic.name}-${index}`);
      const trouble = troubleOf(partition, topic.minIsr);
      if (trouble === null) continue;
      const missing = missingReplicas(partition);
      const cause =
        causes.find(({ nodes }) => nodes?.some((id) => missing.includes(id))) ??
        causes.find(({ nodes }) => nodes?.includes(partition.leader));
      if (cause === undefined) for (const id of missing) unexplained.add(id);
      byCause.getOrInsertComputed(cause, () => []).push({ topic, index, partition, trouble });
    }
  }
  const grouped: Finding[] = [];
  for (const [cause = outOfSync(sortedIds(unexplained), findings), troubled] of byCause) {
    const { symptoms, effect } = yield* partitionSymptoms(facts, troubled);
    const stopsClients = symptoms.some(isOutage);
    const ownEffect = cause.effect ?? FINDINGS[cause.code].effect;
    grouped.push({
      ...cause,
      severity: stopsClients ? "outage" : cause.severity,
      effect: stopsClients && facts.quorum.hasLeader ? effect : (ownEffect ?? `${NOT_AFFECTED} ${margin(losses)}`),
      fix: cause.fix ?? (symptoms[0] && fixOf(symptoms[0])),
      symptoms: [...(cause.symptoms ?? []), ...symptoms],
    });
  }
  const others = findings.filter((each) => !causes.includes(each));
  return [...withClientSymptoms(facts, grouped), ...others, ...reassignmentNotes(moving)];
}

function withClientSymptoms(facts: StatusFacts, causes: readonly Finding[]): readonly Finding[] {
  const symptoms = clientSymptoms(facts);
  const cause = causes.find(isOutage) ?? causes[0];
  if (cause === undefined || symptoms.length === 0) return [...causes, ...symptoms];
  const effect = isOutage(cause) ? cause.effect : symptoms.map(({ message }) => message).join(" ");
  return causes.with(causes.indexOf(cause), { ...cause, effect, symptoms: [...(cause.symptoms ?? []), ...symptoms] });
}

function outOfSync(nodes: readonly number[], findings: readonly Finding[]): Finding {
  const message = `${capitalized(nodesText(nodes))} ${nodes.length === 1 ? "has" : "have"} replicas that are not in sync.`;
  const finding = asPublic({ code: "out-of-sync", nodes, message });
  const full = nodes.filter((id) =>
    findings.some((each) => each.code === "budget-reached" && each.nodes?.includes(id)),
  );
  if (full.length === 0) return finding;
  const fix = `Free space on ${nodesText(full)}, or raise the disk budget: from 105 % of it, these replicas cannot catch up.`;
  return { ...finding, fix };
}

function margin(losses: readonly Loss[]): string {
  const ofNodes = losses.filter(({ rack }) => rack === null);
  if (ofNodes.some(({ loses }) => loses.length > 0)) return "Another failure could lose data.";
  if (ofNodes.some(({ stops }) => stops.length > 0)) return "Another failure would stop writes.";
  return "There are enough replicas for another failure.";
}

function reassignmentNotes(moving: readonly string[]): Finding[] {
  const message = `The reassignment of ${counted(moving.length, "partition")} is in progress: ${someOf(moving)}.`;
  return moving.length === 0 ? [] : [{ code: "reassignment", message }];
}
