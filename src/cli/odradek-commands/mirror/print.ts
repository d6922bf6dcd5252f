/** The text output of `odradek mirror`. */

import { firstNames, plural } from "../../../../base/text.ts";
import { differenceStates, isCancellable, pointText, switchText } from "../../../services/mirror/switch-text.ts";
import type {
  DryRun,
  MirrorDescription,
  Promotion,
  Recovery,
  StateDifference,
  TopicDescription,
} from "../../../services/mirror/types.ts";
import { formatTable } from "../../frame/text.ts";

function table<Row>(
  rows: readonly Row[],
  columns: Readonly<Record<string, (row: Row) => string | number | null>>,
): string[] {
  const specs = Object.entries(columns).map(([title, cell]) => ({
    title,
    cell,
    width: title.length,
    grows: true as const,
  }));
  return formatTable(specs, rows, "  ").map((line) => line.trimEnd());
}

const copied = ({ topics }: MirrorDescription): TopicDescription[] =>
  topics.filter(({ state }) => state !== "promoted");

function combined(values: readonly (number | null)[], combine: (a: number, b: number) => number): number | null {
  return values.reduce((a, b) => (a === null || b === null ? null : combine(a, b)), 0);
}

export function listLines(mirrors: readonly MirrorDescription[]): string[] {
  if (mirrors.length === 0) return ["This cluster has no mirrors."];
  return table(mirrors, {
    MIRROR: ({ name }) => name,
    STATE: ({ state }) => state,
    SOURCE: ({ bootstrapServers }) => bootstrapServers,
    TOPICS: ({ topics }) => topics.length,
    "NOT-COPYING": (mirror) => copied(mirror).filter(({ state }) => state !== "copying").length,
    "LAG-RECORDS": (mirror) =>
      combined(
        copied(mirror).map(({ lagRecords }) => lagRecords),
        (a, b) => a + b,
      ),
    "LAG-SECONDS": (mirror) =>
      combined(
        copied(mirror).map(({ lagSeconds }) => lagSeconds),
        Math.max,
      ),
  });
}

function problemLines(mirror: string, { topic, pause, error, partitions }: TopicDescription): string[] {
  const lines = error === null ? [] : [`ERROR ${topic}: ${error}`];
  for (const { partition, missedRecords } of partitions.filter((each) => each.missedRecords > 0)) {
    lines.push(
      `MISSED ${topic}-${partition}: the source deleted ${missedRecords} record${plural(missedRecords)} before the copy got there.`,
    );
  }
  if (pause === null || pause.reason === "operator") return lines;
  lines.push(`PAUSED ${topic} (${pause.reason}). ${pause.message}`);
  // No resume ends a wait for schemas. Its message has the remedies.
  if (pause.reason === "schemas") return lines;
  const lost = pause.partitions.filter(({ losesFrom, losesTo }) => losesTo > losesFrom);
  const otherwise = pause.reason === "removed" ? "deletes the topic" : "continues";
  const action = pause.partitions.some(({ recopies }) => recopies) ? "copies the topic again" : otherwise;
  const resume = `odradek mirror resume ${mirror} --topics '${topic.replaceAll(".", "\\.")}'`;
  return [
    ...lines,
    `  ${resume} --truncate ${action}, and removes ${lost.length === 0 ? "no records." : "from this cluster:"}`,
    ...lost.map(
      ({ partition, losesFrom, losesTo }) => `    partition ${partition}: offsets ${losesFrom} to ${losesTo - 1}`,
    ),
    ...(pause.reason === "expired" ? [`  ${resume} --force keeps them; deleted keys may then remain here.`] : []),
  ];
}

function differenceLines(differences: readonly StateDifference[] = []): string[] {
  if (differences.length === 0) return [];
  const effects = { missing: "copied", different: "replaced", extra: "deleted", unknown: "left" };
  return table(differences, {
    KIND: ({ kind }) => kind,
    DIFFERENCE: ({ state }) => differenceStates[state],
    EFFECT: ({ state, follows }) => (follows ? effects[state] : "left"),
    NAME: ({ name }) => name,
  });
}

function recoveryLines({ timeMs, undone, groups, unstartedGroups, problems }: Recovery): string[] {
  const unstarted = `WARN auto.offset.reset decides where these groups had no offset yet: ${firstNames(unstartedGroups)}.`;
  return [
    `Recovery point: ${new Date(timeMs).toISOString()}. ${undone.length === 0 ? "This cluster has no later commit." : "Later transactions are aborted, and their records set aside:"}`,
    ...undone.map(
      ({ topic, partition, from, to }) => `  ${topic}-${partition}: commits at offsets ${from} to ${to - 1}`,
    ),
    ...(groups.length === 0 ? [] : [`These groups continue at their offsets of that time: ${firstNames(groups)}.`]),
    ...(unstartedGroups.length === 0 ? [] : [unstarted]),
    ...problems.map((problem) => `NOT EXACT ${problem}`),
  ];
}

function choiceLines(consistent: DryRun["consistent"]): string[] {
  if (consistent === undefined) return [];
  const plain = "A failover with --plain keeps every copied commit, but transactions and group offsets may not match.";
  const exact =
    "obstacles" in consistent
      ? ["A failover with --consistent would be refused:", ...consistent.obstacles.map((each) => `  ${each}`)]
      : ["A failover with --consistent keeps all records outside transactions.", ...recoveryLines(consistent)];
  return [
    "",
    plain,
    ...exact,
    "Without either flag, the failover is consistent if the topics have transactions, and refused if the recovery point is out of date.",
    "",
  ];
}

export function dryRunLines({ differences, obstacles, warnings, consistent }: DryRun): string[] {
  return [
    ...(differences.length === 0 ? ["The two clusters have the same state."] : [...differenceLines(differences), ""]),
    ...obstacles.map((obstacle) => `ERROR ${obstacle}`),
    ...warnings.map((warning) => `WARN ${warning}`),
    ...choiceLines(consistent),
    `Nothing was changed.${obstacles.length === 0 ? "" : " The switch is refused if these errors stay."}`,
  ];
}

function missingSchemaLines({ name, topics }: MirrorDescription): string[] {
  const lacking = topics.filter(({ missingSchemaIds, pause }) => missingSchemaIds && pause?.reason !== "schemas");
  if (lacking.length === 0) return [];
  const names = firstNames(lacking.map(({ topic }) => topic));
  return [
    `WARN This cluster's registry lacks schema ids of ${names}. To copy them: odradek mirror copy-schemas ${name}`,
  ];
}

export function descriptionLines(mirror: MirrorDescription): string[] {
  const { name, state, bootstrapServers, sourceClusterId, settings, topics } = mirror;
  const throttle = settings.throttle === 0 ? "none" : `${settings.throttle} bytes/s per broker`;
  const extras = [
    settings.users && "  Users: copied",
    settings.quotas && "  Quotas: copied",
    settings.policies && "  Policies: copied",
    settings.otherRegistry && "  Schema ids: not compared",
    settings.onGap === "pause" && "  On a gap: pause",
    settings.deleteDelayMs && `  Deletions: after ${settings.deleteDelayMs} ms`,
  ];
  const cancel = mirror.switch && isCancellable(mirror.switch) ? ` To cancel it: odradek mirror cancel ${name}` : "";
  const problems = [
    ...(mirror.switch ? [`SWITCH ${switchText(mirror.switch)}${cancel}`] : []),
    ...mirror.errors.map((error) => `ERROR ${error}`),
    ...mirror.warnings.map((warning) => `WARN ${warning}`),
    ...topics.flatMap((topic) => problemLines(name, topic)),
    ...missingSchemaLines(mirror),
  ];
  const rows = table(topics, {
    TOPIC: ({ topic }) => topic,
    STATE: (topic) => topic.state,
    PARTITIONS: ({ partitions }) => partitions.length || null,
    "LAG-RECORDS": ({ lagRecords }) => lagRecords,
    "LAG-SECONDS": ({ lagSeconds }) => lagSeconds,
  });
  return [
    `Mirror ${name} is ${state}. Source: ${bootstrapServers} (cluster ${sourceClusterId})`,
    `Topics: ${settings.topics}  Groups: ${settings.groups}  ACLs: ${settings.acls ? "copied" : "not copied"}  Throttle: ${throttle}${extras.filter(Boolean).join("")}`,
    ...(mirror.recoveryPoint ? [`Recovery point: ${pointText(mirror.recoveryPoint)}`] : []),
    ...(topics.length === 0 ? [] : ["", ...rows]),
    ...(mirror.differences?.length ? ["", ...differenceLines(mirror.differences)] : []),
    ...(problems.length === 0 ? [] : ["", ...problems]),
  ];
}

export function promotionLines(
  { name, topics, warnings, differences, recovery }: Promotion,
  action: "switch" | "promote" | "failover" | "delete",
): string[] {
  if (topics.length === 0 && action === "delete") return [];
  const rows = table(topics, {
    TOPIC: ({ topic }) => topic,
    "MISSING-RECORDS": ({ missingRecords }) =>
      missingRecords === 0 && (action === "failover" || action === "delete")
        ? "none seen"
        : (missingRecords ?? "unknown"),
    "ABORTED-TRANSACTIONS": ({ abortedTransactions }) => abortedTransactions,
    "SOURCE-LAST-SEEN": ({ sourceSeenMs }) => (sourceSeenMs === null ? "never" : new Date(sourceSeenMs).toISOString()),
  });
  const missing = topics.flatMap(({ topic, partitions }) =>
    partitions.flatMap(({ partition, endOffset, sourceEndOffset }) =>
      sourceEndOffset !== null && sourceEndOffset > endOffset
        ? `MISSING ${topic}-${partition}: offsets ${endOffset} to ${sourceEndOffset - 1}`
        : [],
    ),
  );
  const later = action === "promote" ? "" : " What the source accepted after it was last seen is missing too.";
  const mirroredBack = `The old one is read-only, and its mirror ${name} copies from here.`;
  return [
    ...(topics.length === 0 ? [] : [...rows, ""]),
    ...(differences?.length ? [...differenceLines(differences), ""] : []),
    ...missing,
    ...(recovery ? recoveryLines(recovery) : []),
    ...warnings.map((warning) => `WARN ${warning}`),
    action === "switch"
      ? `This cluster is the primary.${warnings.length === 0 ? ` ${mirroredBack}` : ""}`
      : `Made ${topics.length} topic${plural(topics.length)} writable.${later}`,
  ];
}
