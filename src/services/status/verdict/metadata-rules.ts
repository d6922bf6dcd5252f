/** Whether all nodes have the same metadata. */
import { leaderTimeMs, SILENT_MS } from "../../../broker/lifecycle/health/voters.ts";
import type { StatusFinding } from "../../../client/network/verdict.ts";
import { reportsIn, type StatusFacts } from "./facts.ts";
import { nodesIn } from "./node-states.ts";
import { asPublic, capitalized, listed, nodesText, sortedIds } from "./wording.ts";

const BEHIND_MS = 30_000;

export const metadataRules = (facts: StatusFacts): StatusFinding[] =>
  [...differences(facts), ...laggards(facts)].map(asPublic);

/** Two nodes are compared only at an offset that both digests cover, so a change on its way is no difference. */
function differences(facts: StatusFacts): StatusFinding[] {
  const all = reportsIn(facts).flatMap(({ broker, digests = [] }) => digests.map((each) => ({ ...each, broker })));
  const deviating = all.filter((own) => {
    const comparable = all.filter(
      ({ part, fromOffset, toOffset }) => part === own.part && fromOffset <= own.toOffset && own.fromOffset <= toOffset,
    );
    return 2 * comparable.filter(({ hash }) => hash === own.hash).length <= comparable.length;
  });
  if (deviating.length === 0) return [];
  const nodes = sortedIds(deviating.map(({ broker }) => broker));
  const parts = listed([...new Set(deviating.map(({ part }) => part))]);
  const finding: StatusFinding = {
    severity: "problem",
    code: "metadata-differs",
    nodes,
    message: `The ${parts} of ${nodesText(nodes)} differ from another node's, at the same offset of the metadata log.`,
    effect: "What a client may do depends on the node that it reaches.",
    fix: "See A node has other metadata in docs/status.md.",
  };
  return [finding];
}

function laggards(facts: StatusFacts): StatusFinding[] {
  const { progress } = facts.quorum;
  const nowMs = progress && leaderTimeMs(progress);
  if (progress === null || nowMs === null) return [];
  const up = nodesIn(facts, "up");
  return [...progress.currentVoters, ...progress.observers]
    .filter(({ replicaId, lastFetchTimestamp }) => up.includes(replicaId) && nowMs - lastFetchTimestamp <= SILENT_MS)
    .filter(({ lastCaughtUpTimestamp: caughtUpMs }) => caughtUpMs >= 0 && nowMs - caughtUpMs > BEHIND_MS)
    .map(({ replicaId, lastCaughtUpTimestamp }) => ({
      severity: "problem",
      code: "metadata-behind",
      nodes: [replicaId],
      message: `${capitalized(nodesText([replicaId]))} does not catch up with the metadata log.`,
      sinceMs: lastCaughtUpTimestamp,
      effect: "Its clients get outdated leaders, settings and ACLs.",
      fix: "Check its log, and the disk of its metadata log.",
    }));
}
