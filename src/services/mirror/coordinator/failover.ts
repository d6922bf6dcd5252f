/** A failover: makes the topics writable without the source, and says what that leaves behind. */

import { firstNames } from "../../../../base/text.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { isoTime } from "../../../common/json/iso-time.ts";
import { policyViolation } from "../context.ts";
import type { MirrorCommand, Promotion } from "../types.ts";
import { uncopiedKinds } from "./comparison.ts";
import { undoDemotion } from "./demotion.ts";
import { describeTopic, progressOf } from "./describe.ts";
import { finish } from "./finish.ts";
import type { Mirror, Survey } from "./mirror.ts";
import { selected } from "./pauses.ts";
import { TIMEOUT_MS } from "./promotion.ts";
import { applyRewinds, rewindProblem } from "./rewinds.ts";
import { abandonRollback, beginRollback, noPointText, rollbackReport } from "./rollback.ts";

/** `missing`: by topic, the records that the source was seen to have beyond the copy; null if that is unknown. */
export function failoverWarnings(
  mirror: Mirror,
  missing: ReadonlyMap<string, number | null>,
  isWhole: boolean,
  isConsistent = false,
): string[] {
  const warnings: string[] = [];
  const add = (names: readonly string[], sentence: (names: string) => string): void => {
    if (names.length > 0) warnings.push(sentence(firstNames(names)));
  };
  add(isWhole ? [...mirror.topicErrors.keys()] : [], (names) => `Not copied, or not with all partitions: ${names}.`);
  add(
    [...missing].flatMap(([topic, count]) => (count === 0 || isConsistent ? [] : topic)),
    (names) =>
      `Behind the source: ${names}. A transaction that also wrote to other partitions may be half visible, and a group may be past input whose output is missing.`,
  );
  add(
    [...mirror.deletedAtSource].filter((topic) => missing.has(topic)),
    (names) => `The source had deleted ${names}, or hidden it. The copy stays.`,
  );
  const settings = mirror.context.state.get("mirror", mirror.name)?.settings;
  if (!isWhole && (settings?.acls || settings?.users))
    warnings.push("The mirror still follows the source, also in who has access. A failover without --topics ends it.");
  const rewinds = rewindProblem(mirror, new Set(missing.keys()));
  if (rewinds !== null) warnings.push(`${rewinds} Stop them, and reset their offsets.`);
  const errors = [...mirror.errors].flatMap(([step, error]) => (step === "source" ? [] : error));
  // The warning about late starts suggests deleting a copy, which is wrong once the source is lost.
  const lasting = [...mirror.warnings].flatMap(([step, found]) => (step === "starts" ? [] : found));
  return [...warnings, ...errors, ...lasting];
}

/** The copies that are paused or failing. For those, it is unknown how much the source has beyond them. */
export function haltedCopies(
  mirror: Mirror,
  topics: readonly TopicImage[],
  survey: Survey,
): { readonly topics: ReadonlySet<string>; readonly warnings: string[] } {
  const row = mirror.context.state.get("mirror", mirror.name);
  const halted = (row === undefined ? [] : topics).flatMap((topic) => {
    const statuses = survey.get(topic.name) ?? [];
    const { state, pause, error } = describeTopic(mirror, topic, statuses);
    if (state !== "paused" && state !== "failed") return [];
    const { caughtUpMs } = progressOf(mirror, topic, statuses);
    const since = caughtUpMs === null ? "never complete" : `complete until ${isoTime(caughtUpMs)}`;
    const ofMirror = row?.lostHistory ? `The source lost its history: ${row.lostHistory}.` : "The mirror was paused.";
    const reason = state === "paused" ? (pause?.message ?? ofMirror) : (error as string);
    return { name: topic.name, state, caughtUpMs, since, reason: reason.replace(/^Partition \d+: /, "") };
  });
  halted.sort((a, b) => (a.caughtUpMs ?? 0) - (b.caughtUpMs ?? 0));
  const warnings = Array.from(
    Map.groupBy(halted, ({ reason }) => reason),
    ([reason, same]) =>
      `${same[0]?.state === "paused" ? "Paused" : "Failed"}: ${firstNames(same.map(({ name, since }) => `${name} (${since})`))}. ${reason}`,
  );
  return { topics: new Set(halted.map(({ name }) => name)), warnings };
}

/** The copies that transactions have written to. */
async function transactionalTopics(mirror: Mirror, topics: readonly TopicImage[]): Promise<string[]> {
  const written = await mirror.askLeaders<string>(topics, { request: "transactional", mirror: mirror.name });
  const names = new Set(written.map(([, topic]) => topic));
  return topics.flatMap(({ name }) => (names.has(name) ? name : []));
}

/** What a failover does if the operator has not chosen. @throws POLICY_VIOLATION */
async function needsRollback(mirror: Mirror, topics: readonly TopicImage[], isWhole: boolean): Promise<boolean> {
  if (mirror.rollback !== undefined) return true;
  const written = await transactionalTopics(mirror, topics);
  if (written.length === 0 || isWhole) return written.length > 0;
  throw policyViolation(
    `Transactions have written to ${firstNames(written)}, and only a failover of the whole mirror keeps them whole. Leave out --topics, or accept half a transaction with --plain.`,
  );
}

/** Nothing shows which groups commit their offsets in transactions. So where there are any, it names all groups. */
export async function inexactWarnings(
  mirror: Mirror,
  topics: readonly TopicImage[],
  survey: Survey,
): Promise<string[]> {
  const { context, name } = mirror;
  const written = await transactionalTopics(mirror, topics);
  const groups = [...context.state.all("group", name).keys()].sort();
  if (groups.length === 0 || written.length === 0) return [];
  const { timeMs, problem } = mirror.points.status(survey);
  const alternative =
    timeMs === null
      ? `needs a recovery point. ${noPointText(problem)}`
      : `goes to the recovery point of ${isoTime(timeMs)}.`;
  return [
    `After a plain failover, these groups may repeat or skip work: ${groups.join(", ")}. That includes exactly-once applications. The exact alternative, failover --consistent, ${alternative}`,
  ];
}

/** `isForced`: it also gives up a consistent failover that has changed logs already. */
export async function failOver(
  mirror: Mirror,
  command: Omit<Extract<MirrorCommand, { action: "failover" }>, "action">,
  isForced = false,
): Promise<Promotion> {
  const { timeoutMs = TIMEOUT_MS } = command;
  const isWhole = command.topics === undefined;
  const chosen: TopicImage[] = selected(mirror, command.topics);
  const isAbandoned = isForced && mirror.rollback?.stage === "undoing";
  if (command.consistent ?? (await needsRollback(mirror, chosen, isWhole)))
    await beginRollback(mirror, timeoutMs, command.consistent === true);
  else if (isAbandoned || mirror.rollback?.stage === "keeping") await abandonRollback(mirror);
  const survey = await mirror.survey();
  const halted = haltedCopies(mirror, chosen, survey);
  const inexact = mirror.rollback === undefined ? await inexactWarnings(mirror, chosen, survey) : [];
  if (isAbandoned) inexact.push("A consistent failover was given up halfway. Some records may only be set aside.");
  const demoted = isWhole ? await undoDemotion(mirror) : [];
  if (mirror.rollback?.stage !== "done") await applyRewinds(mirror).catch(() => {}); // a warning names those left
  const promoted = await finish(mirror, chosen, timeoutMs);
  const missing = new Map(promoted.map(({ topic, missingRecords }) => [topic, missingRecords]));
  const recovery = rollbackReport(mirror);
  const reported = promoted.map((each) =>
    each.missingRecords === 0 && halted.topics.has(each.topic) ? { ...each, missingRecords: null } : each,
  );
  return {
    name: mirror.name,
    topics: [...demoted, ...reported],
    warnings: [...failoverWarnings(mirror, missing, isWhole, recovery !== null), ...halted.warnings, ...inexact],
    ...(recovery && { recovery }),
    differences: promoted.length === 0 ? [] : uncopiedKinds(mirror),
  };
}
