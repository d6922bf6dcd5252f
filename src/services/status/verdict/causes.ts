/** Puts the partitions that are offline or out of sync under the finding that explains them. */
import type { Steps } from "../../../../base/slices.ts";
import type { Loss, StatusFinding } from "../../../client/network/verdict.ts";
import { clientSymptoms } from "./client-rules.ts";
import type { ReplicaFacts, StatusFacts } from "./facts.ts";
import { partitionSymptoms, type TroubledPartition, troubleOf } from "./partition-symptoms.ts";
import { asPublic, capitalized, counted, NOT_AFFECTED, nodesText, someOf, sortedIds } from "./wording.ts";

/** The findings that take a node's replicas out of service. An earlier one explains a partition first. */
const CAUSES = [
  "node-down",
  "node-fenced",
  "disk-offline",
  "disk-full",
  "disk-stalled",
  "disk-slow",
  "node-certificate-expired",
  "broker-login-stale",
  "new-connections-fail",
  "broker-unreachable",
];

const missingReplicas = ({ leader, replicas, isr }: ReplicaFacts): readonly number[] =>
  leader < 0 ? replicas : replicas.filter((id) => !isr.includes(id));

/** Returns the findings with their symptoms and effects, and one more for the partitions that none explains. */
export function* groupByCause(
  facts: StatusFacts,
  findings: readonly StatusFinding[],
  losses: readonly Loss[],
): Steps<StatusFinding[]> {
  const causes = CAUSES.flatMap((code) => findings.filter((each) => each.code === code));
  const byCause = new Map<StatusFinding | undefined, TroubledPartition[]>(causes.map((cause) => [cause, []]));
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
  const grouped: StatusFinding[] = [];
  for (const [cause = outOfSync(sortedIds(unexplained)), troubled] of byCause) {
    const { symptoms, effect } = yield* partitionSymptoms(facts, troubled);
    const isOutage = symptoms.some(({ severity }) => severity === "outage");
    grouped.push({
      ...cause,
      severity: isOutage ? "outage" : cause.severity,
      effect: isOutage && facts.quorum.hasLeader ? effect : (cause.effect ?? `${NOT_AFFECTED} ${margin(losses)}`),
      fix: cause.fix ?? symptoms[0]?.fix,
      symptoms: [...(cause.symptoms ?? []), ...symptoms],
    });
  }
  const others = findings.filter((each) => !causes.includes(each));
  return [...withClientSymptoms(facts, grouped), ...others, ...reassignmentNotes(moving)];
}

function withClientSymptoms(facts: StatusFacts, causes: readonly StatusFinding[]): readonly StatusFinding[] {
  const symptoms = clientSymptoms(facts);
  const cause = causes.find(({ severity }) => severity === "outage") ?? causes[0];
  if (cause === undefined || symptoms.length === 0) return [...causes, ...symptoms];
  const effect = cause.severity === "outage" ? cause.effect : symptoms.map(({ message }) => message).join(" ");
  return causes.with(causes.indexOf(cause), { ...cause, effect, symptoms: [...(cause.symptoms ?? []), ...symptoms] });
}

function outOfSync(nodes: readonly number[]): StatusFinding {
  const message = `${capitalized(nodesText(nodes))} ${nodes.length === 1 ? "has" : "have"} replicas that are not in sync.`;
  return asPublic({ severity: "problem", code: "out-of-sync", nodes, message });
}

function margin(losses: readonly Loss[]): string {
  const ofNodes = losses.filter(({ rack }) => rack === null);
  if (ofNodes.some(({ loses }) => loses.length > 0)) return "Another failure could lose data.";
  if (ofNodes.some(({ stops }) => stops.length > 0)) return "Another failure would stop writes.";
  return "There are enough replicas for another failure.";
}

function reassignmentNotes(moving: readonly string[]): StatusFinding[] {
  const message = `The reassignment of ${counted(moving.length, "partition")} is in progress: ${someOf(moving)}.`;
  return moving.length === 0 ? [] : [{ severity: "note", code: "reassignment", message }];
}
