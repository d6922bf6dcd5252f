/** Nodes that are down or fenced, the metadata quorum, and what could not be checked. */

import { capitalized, listed } from "../../../../base/text.ts";
import { explainClocksAmong, minutesText } from "../../../broker/lifecycle/health/clocks.ts";
import { explainVoters } from "../../../broker/lifecycle/health/voters.ts";
import { byMachine, indexBeside } from "../../../common/config/machines.ts";
import { majorityOf } from "../../balancer/cluster/quorum.ts";
import { FILES_CHECK, reportsIn, type StatusFacts } from "./facts.ts";
import { type Finding, procedureOf } from "./finding.ts";
import { type FindingCode, NOT_AFFECTED } from "./finding-table.ts";
import { workingVoters } from "./losses.ts";
import { downSinceMs, nodesIn } from "./node-states.ts";
import { asPublic, nodesText, problemOf, sentence, sortedIds } from "./wording.ts";

/** Their data opens, but only the previous release can be upgraded one node at a time. */
const UNSUPPORTED_PEERS = /^(0\.[1-9]\d*\.\d+|1\.0\.0-rc\.1)$/;

const WITHOUT_QUORUM =
  "The metadata quorum has no leader, so no partition gets a new leader or a smaller ISR, and no topic can be created.";

/** A stopped broker that this quorum has never registered may have been retired, so its notice ends by itself. */
const UNREGISTERED_NOTICE_MS = 86_400_000;

const subject = (ids: readonly number[], one: string, several: string): string =>
  `${capitalized(nodesText(ids))} ${ids.length === 1 ? one : several}`;

export function nodeRules(facts: StatusFacts): Finding[] {
  const stopped = stoppedNodes(facts);
  const down = nodesIn(facts, "down").filter((id) => !stopped.includes(id));
  const ofQuorum = quorumFindings(facts)
    .filter(({ code, nodes }) => code !== "voter-down" || !nodes?.some((id) => stopped.includes(id)))
    .map(asPublic);
  const symptoms = ofQuorum.filter(({ nodes }) => nodes?.some((id) => down.includes(id)));
  const clocks = explainClocksAmong(
    byMachine(facts.nodes).flatMap((own) => own.find(({ clock }) => clock)?.clock ?? []),
  );
  return [
    ...(stopped.length > 0 ? [stoppedFinding(stopped)] : []),
    ...(down.length > 0 ? [downFinding(facts, down, symptoms)] : []),
    ...nodesIn(facts, "fenced").map((id) => fencedFinding(facts, id)),
    ...ofQuorum.filter((each) => !symptoms.includes(each)),
    ...neverCaughtUpFindings(facts, stopped),
    ...clocks.map(problemOf),
    ...clockJumpFindings(facts),
  ].map(asPublic);
}

function clockJumpFindings({ nodes }: StatusFacts): Finding[] {
  const jumped = nodes.filter(({ report }) => (report?.heldJumpMs ?? 0) > 0);
  if (jumped.length === 0) return [];
  const ids = jumped.map(({ id }) => id);
  const distance = minutesText(Math.max(...jumped.map(({ report }) => report?.heldJumpMs ?? 0)));
  const message = `The clock of ${nodesText(ids)} has jumped ${distance} ahead. Retention and expiry follow it one day after the jump, or after a restart.`;
  return [{ code: "clock-jump", nodes: ids, message, fix: "If the clock is wrong, correct it before then." }];
}

/** The nodes that have left a stop notice, and have not returned. */
function stoppedNodes({ quorum, nodes, nowMs }: StatusFacts): number[] {
  const current = (quorum.stopNotices ?? []).filter(({ nodeId, timeMs }) => {
    const node = nodes.find(({ id }) => id === nodeId);
    return node === undefined ? nowMs - timeMs < UNREGISTERED_NOTICE_MS : node.report?.standing?.isServing !== true;
  });
  return sortedIds(current.map(({ nodeId }) => nodeId));
}

function stoppedFinding(nodes: readonly number[]): Finding {
  return {
    code: "quorum-lacks-metadata",
    nodes,
    message: `${subject(nodes, "has", "have")} stopped, because the quorum lacks metadata that was committed. The other controllers may have started on empty or old disks.`,
    fix: "Keep the stopped node's disk, and stop the producers. If the other controllers have the wrong disks, put the right ones back; if theirs are lost, see Lost controller majority in docs/recovery.md. Only to give up the stopped node's metadata, as after such a recovery, run `odradek controllers replace --discard-metadata` there.",
  };
}

/** The leader knows only who has caught up in its own epoch. For the time before, a registration shows it. */
function neverCaughtUpFindings({ quorum }: StatusFacts, stopped: readonly number[]): Finding[] {
  const nodes = (quorum.progress?.currentVoters ?? [])
    .filter(({ replicaId, lastCaughtUpTimestamp }) => lastCaughtUpTimestamp < 0 && !stopped.includes(replicaId))
    .map(({ replicaId }) => replicaId)
    .filter((id) => quorum.unregistered?.includes(id));
  if (nodes.length === 0) return [];
  const finding: Finding = {
    code: "voter-never-caught-up",
    nodes: sortedIds(nodes),
    message: `${subject(nodes, "is a voter, but has", "are voters, but have")} never caught up with the metadata log. If another voter loses its disk, the empty voters can take the cluster for a new one.`,
    fix: `Start ${nodesText(nodes)} before the cluster gets data that matters.`,
  };
  return [finding];
}

function downFinding(facts: StatusFacts, nodes: number[], symptoms: Finding[]): Finding {
  const times = facts.nodes.flatMap((node) => (nodes.includes(node.id) ? (downSinceMs(facts, node) ?? []) : []));
  const { hasLeader } = facts.quorum;
  return {
    severity: hasLeader ? "problem" : "outage",
    code: "node-down",
    nodes,
    message: `${subject(nodes, "is", "are")} down.`,
    sinceMs: times.length === nodes.length ? Math.max(...times) : undefined,
    effect: hasLeader ? undefined : `${WITHOUT_QUORUM} Writes that need a replica on a missing node fail.`,
    ...adviceForDown(facts, nodes),
    symptoms,
  };
}

/** `controllers recover` leaves the former voters registered as controllers, and skips many epochs. */
function adviceForDown(facts: StatusFacts, nodes: readonly number[]): Pick<Finding, "fix" | "manual"> {
  const former = nodes.filter((id) => facts.quorum.possiblyRecoveredWithout?.includes(id));
  // Starting a further node would start the former voter on its machine too.
  const others = nodes.filter((id) => !former.includes(id) && !former.includes(firstBeside(facts, id)));
  const start = `Start ${nodesText(others)}. If ${others.length === 1 ? "it" : "one"} runs or does not start, its log says why. If its disk is lost, ${lostDiskAdvice(facts, others)}.`;
  if (former.length === 0) return { fix: start };
  const warning = `${subject(former, "has", "have")} no vote in this quorum. Do not start a controller that \`odradek controllers recover\` has removed: with its old metadata it could form a second quorum. Replace it, as the manual says. Start only one that has joined since the recovery.`;
  return { fix: others.length === 0 ? warning : `${warning} ${start}`, manual: procedureOf("split-quorum") };
}

/** The id of the first node on the machine of a further node, and otherwise the node's own. */
function firstBeside(facts: StatusFacts, id: number): number {
  const machine = byMachine(facts.nodes).find((nodes) => nodes.some((node) => node.id === id)) ?? [];
  return Math.min(id, ...machine.flatMap((node) => (indexBeside(node.id, id) ? node.id : [])));
}

function lostDiskAdvice(facts: StatusFacts, [first = -1]: readonly number[]): string {
  if (!facts.quorum.hasLeader) return "see Lost controller majority in docs/recovery.md";
  const takesInvitations = reportsIn(facts).some(({ certificateLifetimeMs }) => certificateLifetimeMs !== undefined);
  if (takesInvitations && firstBeside(facts, first) !== first)
    return "run `odradek nodes COUNT` on its machine with the present count, which gives it an empty directory";
  if (takesInvitations) return `replace it with \`odradek invite --replace ${first}\`, which cannot be undone`;
  return "see Replace a dead broker in docs/nodes.md";
}

function fencedFinding(facts: StatusFacts, id: number): Finding {
  const { report, failure, fencedSinceMs } = facts.nodes.find((node) => node.id === id) ?? {};
  const common = { code: "node-fenced", nodes: [id], sinceMs: fencedSinceMs } as const;
  return failure !== undefined || report?.hasController === false
    ? {
        ...common,
        message: `Node ${id} runs, but is fenced: it does not reach the active controller.`,
        fix: "Check its certificate, its credentials and its network. Its log names the connection that fails.",
      }
    : {
        ...common,
        message: `Node ${id} runs, but is fenced: it is starting or shutting down.`,
        fix: "Wait for it. Its log shows how far it is.",
      };
}

function quorumFindings(facts: StatusFacts): Finding[] {
  const { hasLeader, voters, progress } = facts.quorum;
  if (!hasLeader) {
    const needs = ` It needs ${majorityOf(voters.length)} of the voters ${listed(sortedIds(voters))}.`;
    const finding: Finding = {
      code: "no-controller",
      nodes: voters,
      message: `${WITHOUT_QUORUM}${voters.length > 0 ? needs : ""}`,
      fix: "Start a majority of the controllers, and check that the brokers reach them at controller.quorum.bootstrap.servers or controller.quorum.voters.",
    };
    return [finding];
  }
  if (progress === null) return [];
  return explainVoters(progress, workingVoters(facts)).map((each) => ({
    ...problemOf(each),
    effect: NOT_AFFECTED,
  }));
}

export function uncheckedRules(facts: StatusFacts): Finding[] {
  const unchecked = (code: FindingCode, message: string, fix?: string, nodes?: number[]): Finding => ({
    code,
    message,
    fix,
    nodes,
  });
  const reports = reportsIn(facts);
  const findings = facts.gaps.map((gap) => unchecked(gap.code, `Cannot check ${gap.subject}: ${sentence(gap.reason)}`));
  const silent = nodesIn(facts, "unreachable");
  if (silent.length > 0) {
    const reason = facts.nodes.find(({ id }) => id === silent[0])?.failure?.reason ?? "no response in time";
    const message = `Cannot check the disks, certificates and files of ${nodesText(silent)}: ${sentence(reason)}`;
    findings.push(unchecked("no-report", message, undefined, silent));
  }
  const foreign = reports.filter(({ release }) => release === undefined).map(({ broker }) => broker);
  if (foreign.length > 0) {
    const message = `Cannot check what a restart would show. ${subject(foreign, "runs", "run")} Apache Kafka, or Odradek 0.8 or earlier${facts.judgedBy === null ? ", or this user may not describe the cluster" : ""}.`;
    findings.push(unchecked("other-release", message, undefined, foreign));
  }
  const outdated = reports.filter(({ release = "" }) => UNSUPPORTED_PEERS.test(release)).map(({ broker }) => broker);
  if (outdated.length > 0) {
    const message = `${subject(outdated, "runs", "run")} a release before 1.0.0-rc.2, which must not run beside this one.`;
    findings.push({
      code: "earlier-release",
      nodes: outdated,
      message,
      fix: "Stop all nodes, upgrade them, and start them.",
    });
  }
  for (const { broker, unfinished = [] } of reports) {
    if (unfinished.length === 0) continue;
    const message = `Node ${broker} has not finished checking ${listed(unfinished)}.`;
    const unsafeToStop = unfinished.includes(FILES_CHECK) ? [broker] : undefined;
    findings.push({ ...unchecked("check-unfinished", message, "Look again shortly.", [broker]), unsafeToStop });
  }
  return findings;
}
