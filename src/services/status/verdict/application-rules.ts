/** What applications notice although the brokers work: connectors, transactions, groups, compaction and backups. */
import { compareText } from "../../../../base/compare-text.ts";
import { NameMap } from "../../../../base/name-map.ts";
import { shellWord } from "../../../../base/shell-word.ts";
import { counted, someOf } from "../../../../base/text.ts";
import type { ClusterVerdict } from "../../../../protocol/own/messages/verdict.ts";
import { type ApplicationOverview, NO_WORKER } from "../../../broker/apis/handler/cluster-status.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type {
  BackupSchedule,
  ConnectGroups,
  ConnectUnit,
  HeldQueue,
  OpenTransactionFacts,
  PausedPartition,
  StalledGroup,
} from "./application-facts.ts";
import { type NodeFacts, reportsIn, type StatusFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";
import { nodesIn } from "./node-states.ts";
import { commandLine, sentence } from "./wording.ts";

/** Of each code. One more finding counts the rest. */
const NAMED_MAX = 50;
const NAME_LENGTH_MAX = 300;
const MARK_TEXT_LENGTH_MAX = 500;
/** As the alert OdradekConnectTaskStalled. */
const TASK_STALL_MS = 300_000;
/** A coordinator that loads, or a leader that moves, interrupts a check for a shorter time. */
const GAP_MS = 30_000;
/** The brokers' checks for one verdict end within this time of each other. */
const SAME_ROUND_MS = 1_000;
const BACKUP_GRACE_MS = { least: 60_000, ofIntervalMax: 6 * 3_600_000 };

/** Groups and connectors can have any name. */
const quoted = (name: string): string => JSON.stringify(name.slice(0, NAME_LENGTH_MAX));

/** For a command that is printed to be pasted. */
const isTypable = (name: string): boolean => name.length <= NAME_LENGTH_MAX && !/[`\p{C}]/u.test(name);

export function applicationCoverage(facts: StatusFacts): NonNullable<ClusterVerdict["applications"]> {
  const reports = facts.nodes.filter(({ isBroker, isFenced }) => isBroker && !isFenced).map(({ report }) => report);
  if (reports.some((report) => report !== null && report.standing === undefined)) return "unsupported";
  const isComplete = reports.every((report) => report?.applications !== undefined && !report.applications.gap);
  return isComplete && facts.policyFindings !== null ? "checked" : "unfinished";
}

interface ApplicationFacts extends Pick<StatusFacts, "nowMs" | "mayDescribe"> {
  readonly nodes: readonly Pick<NodeFacts, "id" | "report">[];
}

/**
 * A worker that is killed writes no last status. It is known to be gone only if every coordinator has listed its
 * members after that status was written, and the status was read again after they last changed: a worker that stops
 * cleanly writes one first. The id of a dedicated MirrorMaker 2 is no address, so it cannot be found.
 */
function orphanTest(lists: readonly ConnectGroups[]): (unit: ConnectUnit, readMs: number) => boolean {
  const read = new Set(lists.flatMap(({ partitions }) => partitions)).size;
  const workers = new Set(lists.flatMap((list) => list.workers));
  const isComplete = read > 0 && lists.every(({ partitionCount }) => partitionCount === read) && !workers.has(null);
  const listedMs = Math.min(...lists.map(({ timeMs }) => timeMs));
  const changedMs = Math.max(...lists.map(({ sinceMs }) => sinceMs));
  return ({ task, state, worker, timeMs = Infinity }, readMs) =>
    isComplete &&
    readMs > changedMs - SAME_ROUND_MS &&
    task === null &&
    state === "RUNNING" &&
    timeMs < listedMs &&
    /^[^/]+:\d+$/.test(worker) &&
    !workers.has(worker);
}

function judgeApplications(facts: ApplicationFacts) {
  const reports = reportsIn(facts).flatMap(({ broker, applications }) =>
    applications ? { ...applications, broker } : [],
  );
  const isVisible = ({ topic }: { readonly topic: string }): boolean => facts.mayDescribe("TOPIC", topic);
  const isOrphan = orphanTest(reports.flatMap(({ connectGroups }) => connectGroups ?? []));
  const units = reports.flatMap(({ connectUnits, connectGroups }) =>
    connectUnits.map((each) => (isOrphan(each, connectGroups?.timeMs ?? 0) ? { ...each, state: NO_WORKER } : each)),
  );
  const connectors = Map.groupBy(units.filter(isVisible), ({ topic, connector }) => `${topic} ${connector}`);
  const paused = reports
    .flatMap((report) => report.paused ?? [])
    .filter((each) => isVisible(each) && facts.mayDescribe("GROUP", each.group));
  // The pause is the cause of the stall.
  const ofConnectors = [...connectors.values()]
    .flatMap((same) => connectorFindings(same, facts.nowMs))
    .filter(({ code, subject }) => code !== "connector-stalled" || !paused.some((each) => each.connector === subject));
  // A paused sink stays in its group. A standalone worker publishes no status, so its sink may be paused too.
  const running = new Set(
    units.flatMap((each) => (each.task === null && each.state === "RUNNING" ? each.connector : [])),
  );
  for (const { subject = "" } of ofConnectors) running.delete(subject);
  const stalled = reports
    .flatMap((report) => report.stalled)
    .filter((each) => isVisible(each) && facts.mayDescribe("GROUP", each.group))
    .filter(({ connector }) => connector === undefined || running.has(connector))
    .filter(({ group }) => !paused.some((each) => each.group === group));
  const held = reports
    .flatMap((report) => report.heldQueues ?? [])
    .filter((each) => isVisible(each) && facts.mayDescribe("GROUP", each.group))
    .sort((a, b) => Number(b.blocksOthers) - Number(a.blocksOthers) || a.sinceMs - b.sinceMs);
  const queues = Array.from(Map.groupBy(held, ({ group }) => group).values(), (same) => ({
    ...(same[0] as HeldQueue),
    count: same.length,
  }));
  return { reports, isVisible, connectors, paused, ofConnectors, stalled, queues };
}

/** For the console, which has no rule of its own. */
export function applicationOverview(facts: ApplicationFacts): ApplicationOverview {
  const { connectors, stalled, queues } = judgeApplications(facts);
  return {
    stalls: new NameMap([...stalled, ...queues].map((each) => [each.group, each])),
    connectors: [...connectors.values()].flatMap((units) => {
      const own = units.find(({ task }) => task === null);
      if (own === undefined) return [];
      const state = units.some((each) => each.state === "FAILED") ? "FAILED" : own.state;
      return { statusTopic: own.topic, name: own.connector, state, worker: own.worker };
    }),
    missingBrokers: facts.nodes.flatMap(({ id, report }) => (report?.applications === undefined ? id : [])),
  };
}

export function applicationRules(facts: StatusFacts): Finding[] {
  const { reports, isVisible, paused, ofConnectors, stalled, queues } = judgeApplications(facts);
  const findings = [
    ...hangingFindings(reports.flatMap(({ hanging }) => hanging).filter(isVisible), facts),
    ...Array.from(Map.groupBy(paused, ({ group }) => group).values(), pausedFinding),
    ...ofConnectors,
    ...unseenFindings(facts),
    ...stalled.map((each) => stalledFinding(each, facts)),
    ...queues.map((each) => queueFinding(each, facts)),
    ...reports.flatMap(({ broker, uncleanable }) =>
      compactionFindings(broker, uncleanable.filter(isVisible).map(partitionName)),
    ),
  ];
  return [...[...Map.groupBy(findings, ({ code }) => code).values()].flatMap(oldest), ...gapFindings(facts)];
}

function oldest(alike: readonly Finding[]): Finding[] {
  const sorted = alike.toSorted((a, b) => (a.sinceMs ?? 0) - (b.sinceMs ?? 0) || compareText(a.message, b.message));
  const rest = sorted.splice(NAMED_MAX);
  if (rest[0] === undefined) return sorted;
  const names = someOf(rest.map(({ subject, nodes }) => quoted(subject ?? `${nodes}`)));
  return [
    ...sorted,
    { code: rest[0].code, message: `${rest[0].code} has ${counted(rest.length, "more case")}: ${names}.` },
  ];
}

export function hangingFindings(
  hanging: readonly OpenTransactionFacts[],
  facts: Pick<StatusFacts, "connection">,
): Finding[] {
  return hanging.map(({ topic, partition, producerId, startOffset }) => ({
    code: "hanging-transaction",
    subject: `${topic}-${partition}`,
    message: `Producer ${producerId} has an open transaction on ${topic}-${partition} that no coordinator lists.`,
    effect: `Consumers with read_committed stop at offset ${startOffset}, and so does compaction.`,
    fix: "Abort it, which discards its records. transaction.partition.verification.enable=true prevents new ones.",
    commands: [
      commandLine(facts, `transactions abort --topic ${topic} --partition ${partition} --start-offset ${startOffset}`),
    ],
  }));
}

function connectorFindings(units: readonly ConnectUnit[], nowMs: number): Finding[] {
  // Without a status of its own, the connector has been deleted.
  const own = units.find(({ task }) => task === null);
  if (own === undefined || own.state === "PAUSED" || own.state === "STOPPED") return [];
  const subject = own.connector;
  const name = `Connector ${quoted(subject)}`;
  const word = isTypable(subject) ? shellWord(subject) : "NAME";
  const details = ({ worker }: ConnectUnit): string =>
    `\`odradek connectors show ${word}\` on the machine of worker ${quoted(worker)} prints the cause.`;
  const findings: Finding[] = [];
  const failed = units.filter(({ state }) => state === "FAILED");
  const stalled = units.find(
    ({ state, stalledSinceMs = nowMs }) => state === "RUNNING" && nowMs - stalledSinceMs > TASK_STALL_MS,
  );
  if (own.state === NO_WORKER && failed.length === 0) {
    findings.push({
      code: "connector-without-worker",
      subject,
      message: `${name} has no worker: ${quoted(own.worker)} has left its group.`,
      fix: "Start that worker. Any other worker of its group takes over after scheduled.rebalance.max.delay.ms.",
    });
  } else if (failed[0] !== undefined) {
    findings.push({
      code: "connector-failed",
      subject,
      message: `${name} has ${failed.includes(own) ? "failed" : counted(failed.length, "failed task")}.`,
      effect: "What has failed copies nothing, and does not restart by itself.",
      fix: `${details(failed[0])} Remove the cause, and run \`odradek connectors restart ${word}\` there.`,
    });
  } else if (stalled !== undefined) {
    const message = `${name} makes no progress in task ${stalled.task}.`;
    findings.push({
      code: "connector-stalled",
      subject,
      message,
      sinceMs: stalled.stalledSinceMs,
      fix: details(stalled),
    });
  }
  const tables = [...new Set(units.flatMap(({ incompleteTables }) => incompleteTables))].sort();
  if (tables.length > 0) {
    findings.push({
      code: "copy-incomplete",
      subject,
      message: `${name} has an incomplete copy of ${someOf(tables.map(quoted), 3)}.`,
      effect: "Readers of the copy may get missing or outdated rows.",
      fix: `${details(own)} Follow the remedy that it names.`,
    });
  }
  return findings;
}

/** A standalone worker writes no status to Kafka, so only the groups of its sinks show that it exists. */
function unseenFindings(facts: StatusFacts): Finding[] {
  if (applicationCoverage(facts) !== "checked") return [];
  const reports = reportsIn(facts).flatMap(({ applications }) => applications ?? []);
  const seen = new Set(reports.flatMap(({ connectUnits }) => connectUnits.map(({ connector }) => connector)));
  const unseen = reports
    .flatMap(({ sinks = [] }) => sinks)
    .filter(({ group, connector }) => !seen.has(connector) && facts.mayDescribe("GROUP", group))
    .map(({ connector }) => quoted(connector));
  if (unseen.length === 0) return [];
  const finding: Finding = {
    code: "connector-unseen",
    message: `This check cannot see the worker of ${someOf([...new Set(unseen)].sort())}, which publishes no status.`,
    effect: "A failed task or an incomplete copy of a standalone worker is not reported here.",
    fix: "Run `odradek connectors list` on that worker's machine, or use a distributed worker.",
  };
  return [finding];
}

/** For the partitions of one group. The one that has waited longest is explained. */
function pausedFinding(partitions: readonly PausedPartition[]): Finding {
  const [first, ...others] = partitions.toSorted((a, b) => a.sinceMs - b.sinceMs) as [
    PausedPartition,
    ...PausedPartition[],
  ];
  const { group, connector, offset, sinceMs, cause, remedy } = first;
  const sink = connector === undefined ? `The sink of group ${quoted(group)}` : `Connector ${quoted(connector)}`;
  const more = others.length === 0 ? "" : `, and also in ${someOf(others.map(partitionName), 3)}`;
  const publicMessage = `${sink} has paused at offset ${offset} of ${partitionName(first)}${more}.`;
  // The commands of a fix are printed to be pasted, and this text comes from a client.
  const plain = (text: string): string => sentence(text.slice(0, MARK_TEXT_LENGTH_MAX).replace(/[`\p{C}]/gu, " "));
  return {
    code: "sink-paused",
    subject: connector ?? group,
    message: `${publicMessage} ${plain(cause)}`,
    publicMessage,
    sinceMs,
    fix: plain(remedy),
  };
}

/** The end of the message, by which a new coordinator recognizes a stall that was sent. */
export const stallText = (position: Pick<StalledGroup, "topic" | "partition" | "offset">): string =>
  `stays at offset ${position.offset} of ${partitionName(position)} while records wait.`;

function stalledFinding({ group, sinceMs, ...position }: StalledGroup, facts: StatusFacts): Finding {
  const command = commandLine(
    facts,
    `consumer-groups --describe --group ${isTypable(group) ? shellWord(group) : "NAME"}`,
  );
  return {
    code: "group-stalled",
    subject: group,
    message: `Group ${quoted(group)} has members, but ${stallText(position)}`,
    sinceMs,
    fix: `Check the log of that partition's consumer, which \`${command}\` names.`,
  };
}

function queueFinding(queue: HeldQueue & { readonly count: number }, facts: StatusFacts): Finding {
  const { group, offset, sinceMs, failures, blocksOthers, count } = queue;
  const job = `job at offset ${offset} of ${partitionName(queue)}`;
  const others = count > 1 ? ` So does one in ${counted(count - 1, "other partition")}.` : "";
  const limit = commandLine(
    facts,
    `configs --alter --group ${isTypable(group) ? shellWord(group) : "NAME"} --add-config share.delivery.count.limit=5`,
  );
  return {
    code: "queue-held-up",
    subject: group,
    message: `In share group ${quoted(group)}, the ${job} ${failures > 0 ? "keeps failing" : "stays unfinished"}.${others}`,
    effect: blocksOthers
      ? "The group gets no further jobs of that partition."
      : "That partition stops once the group is share.partition.max.record.locks (2,000) jobs ahead.",
    sinceMs,
    fix: `Read the workers' log, and fix the handler or have it call reject(). To set such jobs aside, give the group a dead-letter queue. To drop them for good, run \`${limit}\`.`,
  };
}

function compactionFindings(broker: number, names: readonly string[]): Finding[] {
  if (names.length === 0) return [];
  const finding: Finding = {
    code: "compaction-stopped",
    nodes: [broker],
    message: `Broker ${broker} has stopped compacting ${someOf(names)} after an error.`,
    effect: "Such a log grows, and keeps the old values of its keys.",
    fix: 'The broker\'s log has the cause, after "as uncleanable". Remove the cause, and restart the broker.',
  };
  return [finding];
}

function gapFindings(facts: StatusFacts): Finding[] {
  const reports = reportsIn({ nodes: facts.nodes.filter(({ isBroker }) => isBroker) });
  // A node that is missing, or that runs Apache Kafka, has a finding of its own.
  if (nodesIn(facts, "up").length < facts.nodes.length || applicationCoverage(facts) === "unsupported") return [];
  return reports.flatMap(({ broker, applications }): Finding[] => {
    const { gap } = applications ?? {};
    if (gap === undefined || gap.lastedMs < GAP_MS) return [];
    const message = `Broker ${broker} cannot check all transactions, groups and connectors: ${sentence(gap.reason)}`;
    return [{ code: "applications", nodes: [broker], message }];
  });
}

/** A frequent backup may fail once, and a nightly one may be six hours late. */
function overdueFromMs({ timeMs, intervalMs, durationMs }: BackupSchedule): number {
  const graceMs = BACKUP_GRACE_MS.least + Math.min(intervalMs, BACKUP_GRACE_MS.ofIntervalMax);
  return timeMs + intervalMs + graceMs + 2 * (durationMs ?? 0);
}

export function backupRules(facts: StatusFacts): Finding[] {
  const overdue = (facts.backups ?? []).filter((each) => facts.nowMs > overdueFromMs(each));
  return overdue.map(({ location, timeMs, durationMs }) => {
    const command = commandLine(facts, `backup --unschedule ${isTypable(location) ? shellWord(location) : "URL"}`);
    return {
      code: "backup-overdue",
      subject: location,
      message: `The scheduled backup to ${quoted(location)} is overdue: no ${durationMs === null ? "" : "further "}run has completed.`,
      sinceMs: timeMs,
      effect: "A restore would lack what was written since.",
      fix: `Check its timer or process, and its log. If it is no longer wanted, run \`${command}\`.`,
    };
  });
}

export function deliveryRules(facts: StatusFacts): Finding[] {
  return reportsIn(facts).flatMap(({ broker, deliveryFailures = [] }) =>
    deliveryFailures.map(
      ({ channel, reason, sinceMs }): Finding => ({
        code: "notifications-failing",
        subject: channel,
        message: `Node ${broker} cannot deliver to the ${channel} URL: ${sentence(reason)}`,
        sinceMs,
        fix: `Check the URL, and that the node can reach it. \`${commandLine(facts, "notifications test")}\` tries it now.`,
      }),
    ),
  );
}
