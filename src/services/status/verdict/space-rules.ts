/** Logs that are heading for their disk's size or their budget, and records that are deleted before they are read. */

import { shellWord } from "../../../../base/shell-word.ts";
import { counted } from "../../../../base/text.ts";
import type { BlockedBudget, SpaceOutlook, UnreadRecords } from "../../../../protocol/own/messages/space-report.ts";
import { deletedText, expiringText, needsWarning, outlookText, visibleOutlook } from "../../space/warnings.ts";
import { reportsIn, type StatusFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";
import { commandLine, sentence } from "./wording.ts";

/** From this share of the limit on, the size at which the logs level off is worth a note. */
const NOTED_SHARE = 0.5;
/** Of each code. The metrics have all groups. */
const GROUP_FINDINGS_MAX = 5;

export function spaceRules(facts: StatusFacts): Finding[] {
  const reports = reportsIn(facts);
  const outlooks = reports.flatMap(({ broker, space }) =>
    (space?.outlooks ?? []).flatMap(
      (each) => outlookFinding(facts, broker, visibleOutlook(each, facts.mayDescribe)) ?? [],
    ),
  );
  const unread = reports
    .flatMap(({ space }) => space?.unread ?? [])
    .filter(({ group, topic }) => facts.mayDescribe("GROUP", group) && facts.mayDescribe("TOPIC", topic));
  const failure = reports.find(({ space }) => space?.failure)?.space?.failure;
  const unchecked: Finding[] = failure
    ? [
        {
          code: "unread-unchecked",
          message: `Cannot check for records that are deleted unread: ${sentence(failure)}`,
        },
      ]
    : [];
  return [...outlooks, ...unreadFindings(unread), ...unchecked];
}

function outlookFinding(facts: StatusFacts, node: number, outlook: SpaceOutlook): Finding | null {
  const { logBytes, limitBytes, limitedBy, levelBytes, blocked } = outlook;
  const about = { nodes: [node], message: outlookText(node, outlook) };
  const isFull = logBytes >= limitBytes;
  // A full disk has a finding of its own. This one adds what takes the space.
  if (!needsWarning(outlook) || (isFull && limitedBy === "disk")) {
    const isNoted = Math.max(logBytes, levelBytes ?? 0) > limitBytes * NOTED_SHARE;
    return isNoted ? { code: "disk-forecast", ...about } : null;
  }
  if (limitedBy === "disk")
    return {
      code: "disk-filling",
      ...about,
      fix: "Lower the retention of these topics, or add disk space.",
    };
  const { fix, commands } = budgetAdvice(facts, blocked);
  const raise = commandLine(
    facts,
    "configs --alter --entity-type brokers --entity-default --add-config odradek.disk.budget=SIZE",
  );
  return {
    code: isFull ? "budget-reached" : "budget-filling",
    ...about,
    effect: "At the budget, writes fail until space is freed. No unread record is deleted for it.",
    fix: `${fix} Or raise the budget: ${raise}.`,
    commands,
  };
}

function budgetAdvice(facts: StatusFacts, blocked: BlockedBudget | null): Pick<Finding, "fix" | "commands"> {
  const [holder, fetcher] = [blocked?.holders[0], blocked?.fetchers?.[0]];
  if (fetcher !== undefined && fetcher.bytes > (holder?.bytes ?? 0))
    return {
      fix: `Let client ${fetcher.client} read on, or stop it. If it has left these partitions, as after a rebalance or a leader change, wait: it counts for five minutes after its last fetch of them.`,
    };
  if (holder?.state === "stopped")
    return {
      fix: `Group ${holder.group} has no members. Start its consumers, or speed them up if they use assign(). Delete the group only if no application uses it.`,
      commands: [commandLine(facts, `consumer-groups --delete --group=${shellWord(holder.group)}`)],
    };
  if (holder?.state === "uncommitted")
    return { fix: `Let the consumers of group ${holder.group} commit, or stop or restart them.` };
  if (holder !== undefined) return { fix: `Start or speed up the consumers of group ${holder.group}.` };
  if (blocked?.failure || blocked?.unknownBytes) return { fix: "Wait until the readers are known." };
  return {
    fix: "Lower the retention of these topics. If a group reads them, odradek.disk.budget.min.age.ms lets the budget delete their read records.",
  };
}

/** Each leader reports its own partitions, so the counts of a group and topic are added up. */
function unreadFindings(reported: readonly UnreadRecords[]): Finding[] {
  const totals = Array.from(Map.groupBy(reported, ({ topic, group }) => `${topic} ${group}`).values(), (parts) =>
    parts.reduce((a, b) => ({
      group: a.group,
      topic: a.topic,
      expiring: a.expiring + b.expiring,
      deleted: a.deleted + b.deleted,
      isBelowStart: a.isBelowStart || b.isBelowStart,
    })),
  );
  const largest = (kind: "deleted" | "expiring", findingOf: (records: UnreadRecords) => Finding): Finding[] => {
    const all = totals
      .filter((each) => each[kind] > 0)
      .sort((a, b) => Number(b.isBelowStart) - Number(a.isBelowStart) || b[kind] - a[kind]);
    const findings = all.slice(0, GROUP_FINDINGS_MAX).map(findingOf);
    if (all.length === findings.length) return findings;
    const message = `The metric odradek_group_unread_${kind}_records has ${counted(all.length - findings.length, "more case")}.`;
    return [...findings, { severity: "note", code: `unread-${kind}`, message }];
  };
  return [...largest("deleted", deletedFinding), ...largest("expiring", expiringFinding)];
}

function deletedFinding(records: UnreadRecords): Finding {
  const about = { code: "unread-deleted", subject: records.group, message: deletedText(records) } as const;
  if (!records.isBelowStart)
    return { severity: "note", ...about, effect: "Its offsets have since moved past the gap." };
  return {
    ...about,
    effect:
      "A consumer that reaches the gap with auto.offset.reset=latest also skips the records that are left. The offsets are checked once a minute.",
    fix: "Reset the group's offsets with --shift-by 0, which moves them to the oldest records left; a share group goes there by itself. Or delete the group if it is no longer used.",
  };
}

function expiringFinding(records: UnreadRecords): Finding {
  return {
    code: "unread-expiring",
    subject: records.group,
    message: expiringText(records),
    effect: "This is as of the last check. The offsets are checked once a minute.",
    fix: "Start or speed up its consumers, or raise the topic's retention. Or delete the group if it is no longer used.",
  };
}
