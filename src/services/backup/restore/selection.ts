/** Decides which topics a restore writes and under which names, and recognizes those of a run that was interrupted. */
import { createHash } from "node:crypto";
import { firstNames } from "../../../../base/text.ts";
import { MIRROR_SETTING, MIRROR_STOPPED_SETTING, RESTORE_PREFIX } from "../../../broker/config/rows/own-topic.ts";
import { topicNameProblem } from "../../../broker/metadata/topic-names.ts";
import { listTopics } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import type { Pattern } from "../../../common/regex/patterns.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import type { Archive } from "../archive/archive.ts";
import { type Manifest, timeText } from "../archive/format.ts";
import { lossesOf, totalLossText } from "../archive/losses.ts";
import { isTopicDenied, readSettings } from "../copy/cluster-state.ts";
import { BackupError } from "../errors.ts";
import { restoredTimeMs, type UnfinishedTopic, unfinishedAmong, wholeBackupText } from "../unfinished.ts";
import { findPoint, type RestorePoint, topicsAt } from "./plan.ts";

export interface Wanted {
  /** Null for all topics, with the ACLs and quotas. */
  readonly topics: Pattern | null;
  readonly exclude?: Pattern | null;
  readonly untilMs: number | undefined;
  readonly renames: ReadonlyMap<string, string>;
  readonly hasUsers?: boolean;
  readonly hasDynamicSettings?: boolean;
}

/** How far an earlier run of the same restore has got with a topic. */
export type Stage = "absent" | "copying" | "stopped" | "released";

export interface Selection {
  readonly point: RestorePoint;
  /** `restore:TIME:HASH`. Only a run that writes the same records has the same. */
  readonly owner: string;
  /** By the topic's name in the backup. */
  readonly topics: ReadonlyMap<string, { readonly target: string; readonly stage: Stage }>;
  /** The cluster has topics besides its own and those of this restore. */
  readonly hasOtherTopics: boolean;
  /** Wanted topics that the backup lacks, because they were being restored. */
  readonly lacking: readonly UnfinishedTopic[];
}

type Existing = ReadonlyMap<string, Readonly<Record<string, string>>>;

/** Changes when a release restores other records from the same backups, so that it continues no earlier run. */
const PLAN_VERSION = 2;

export const isWanted = (name: string, { topics, exclude }: Wanted): boolean =>
  (topics?.matches(name) ?? true) && !exclude?.matches(name);

/** @throws BackupError if a topic exists, or a name is invalid */
export async function select(client: Client, archive: Archive, wanted: Wanted): Promise<Selection> {
  const live = await listTopics(client);
  const existing = await readSettings(
    client,
    live.map(({ name }) => name),
  );
  const selectAt = async (point: RestorePoint): Promise<Selection> => {
    const isUnlisted = !existing.has(SCHEMAS_TOPIC) && topicsAt(point).some(({ name }) => name === SCHEMAS_TOPIC);
    // A principal that may not describe `_schemas` cannot restore it either.
    const isHidden = isUnlisted && (await isTopicDenied(client, SCHEMAS_TOPIC));
    const selection = selectionAt(point, wanted, isHidden ? new Map([...existing, [SCHEMAS_TOPIC, {}]]) : existing);
    const targets = new Set(Array.from(selection.topics.values(), ({ target }) => target));
    const hasOtherTopics = live.some(
      ({ name }) => !name.startsWith("__") && name !== SCHEMAS_TOPIC && !targets.has(name),
    );
    return { ...selection, hasOtherTopics };
  };
  const hasMatch = ({ topics }: Manifest): boolean =>
    wanted.topics === null ||
    topics.some(({ name, settings }) => isWanted(name, wanted) && restoredTimeMs(settings) === null);
  const owners = new Set([...existing.values()].map((settings) => settings[MIRROR_SETTING] ?? ""));
  // An interrupted restore of the latest backup goes on with that one, although there are newer ones by now.
  for (const owner of [...owners].filter((each) => each.startsWith(RESTORE_PREFIX))) {
    const timeMs = Number(owner.split(":")[1]);
    if (!(timeMs <= (wanted.untilMs ?? Infinity))) continue;
    const point = await findPoint(archive, timeMs, hasMatch);
    if (ownerOf(point, wanted) === owner) return selectAt(point);
  }
  const point = await findPoint(archive, wanted.untilMs, hasMatch);
  const isLast = point.timeMs < (wanted.untilMs ?? Infinity);
  if (point.before !== null && (isLast || topicsAt(point).length === 0)) await checkNotEmptied(archive, point.before);
  return selectAt(point);
}

/** The last backup of a cluster that has lost everything is not the one that the operator means. @throws BackupError */
async function checkNotEmptied(archive: Archive, backup: Manifest): Promise<void> {
  const loss = (await lossesOf(archive, backup)).find(({ isTotal }) => isTotal);
  if (loss === undefined) return;
  const afterward =
    backup.topics.length === 0 ? "" : ` For the cluster as it was afterward, add --until ${timeText(backup.timeMs)}.`;
  throw new BackupError(`${totalLossText(loss)}: add --until ${timeText(loss.lastGoodMs)} to restore it.${afterward}`);
}

function namesAt(point: RestorePoint, wanted: Wanted): string[] {
  return topicsAt(point)
    .map(({ name }) => name)
    .filter((name) => isWanted(name, wanted))
    .sort();
}

function ownerOf(point: RestorePoint, wanted: Wanted): string {
  const targets = namesAt(point, wanted).map((name) => [name, wanted.renames.get(name) ?? name]);
  const facts = JSON.stringify([PLAN_VERSION, point.before?.writer, point.after?.writer, wanted.untilMs, targets]);
  return `${RESTORE_PREFIX}${point.timeMs}:${createHash("sha256").update(facts).digest("hex").slice(0, 16)}`;
}

function selectionAt(
  point: RestorePoint,
  wanted: Wanted,
  existing: Existing,
): Pick<Selection, "point" | "owner" | "topics" | "lacking"> {
  const { renames } = wanted;
  const owner = ownerOf(point, wanted);
  const names = namesAt(point, wanted);
  const lacking = (point.before?.beingRestored ?? []).filter(
    ({ name }) => isWanted(name, wanted) && !names.includes(name),
  );
  if (names.length === 0 && lacking.length > 0)
    throw new BackupError(`At ${timeText(point.timeMs)}, ${wholeBackupText(lacking)}.`);
  if (names.length === 0 && wanted.topics !== null)
    throw new BackupError(`No topic matches --topics as of ${timeText(point.timeMs)}.`);
  const wantsMore = wanted.hasUsers || wanted.hasDynamicSettings;
  if (names.length === 0 && topicsAt(point).length > 0 && !wantsMore)
    throw new BackupError("--exclude matches every topic.");
  for (const [name, target] of renames) {
    if (!names.includes(name))
      throw new BackupError(`--rename names ${name}, which is not among the topics to restore.`);
    const problem = target.startsWith("__")
      ? "Names that begin with __ are the cluster's own"
      : topicNameProblem(target);
    if (problem !== null) throw new BackupError(`Cannot rename ${name}. ${problem}.`);
  }
  const isOwned = (target: string): boolean => existing.get(target)?.[MIRROR_SETTING] === owner;
  const hasSchemas =
    topicsAt(point).some(({ name }) => name === SCHEMAS_TOPIC) && !wanted.exclude?.matches(SCHEMAS_TOPIC);
  if (hasSchemas && !names.includes(SCHEMAS_TOPIC) && (!existing.has(SCHEMAS_TOPIC) || isOwned(SCHEMAS_TOPIC)))
    names.push(SCHEMAS_TOPIC);
  const partial = unfinishedAmong(topicsAt(point).filter(({ name }) => names.includes(name)));
  if (partial.length > 0) throw new BackupError(`At ${timeText(point.timeMs)}, ${wholeBackupText(partial)}.`);
  const targets = names.map((name) => renames.get(name) ?? name);
  const twice = [...Map.groupBy(targets, (each) => each)].find(([, same]) => same.length > 1);
  if (twice !== undefined) throw new BackupError(`Two topics would be restored as ${twice[0]}.`);
  const isStopped = (target: string): boolean =>
    isOwned(target) && existing.get(target)?.[MIRROR_STOPPED_SETTING] === "true";
  // Topics are stopped only when all exist, and released only when all are stopped.
  const isReleasing = targets.some(isOwned) && targets.filter(isOwned).every(isStopped);
  const stageOf = (target: string): Stage | null => {
    const settings = existing.get(target);
    if (settings === undefined) return "absent";
    if (isOwned(target)) return isStopped(target) ? "stopped" : "copying";
    return isReleasing && settings[MIRROR_SETTING] === undefined ? "released" : null;
  };
  const taken = targets.filter((target) => stageOf(target) === null);
  const unfinished = taken.filter((target) => existing.get(target)?.[MIRROR_SETTING]?.startsWith(RESTORE_PREFIX));
  if (unfinished.length > 0) {
    throw new BackupError(
      `A restore with other options has not finished ${firstNames(unfinished)}. Repeat that command, or delete these topics.`,
    );
  }
  if (taken.length > 0) {
    throw new BackupError(
      `These topics exist: ${firstNames(taken)}. Leave them out with --exclude, restore them with --rename, or delete them.`,
    );
  }
  const topics = new Map(
    names.map((name, n) => [name, { target: targets[n] as string, stage: stageOf(targets[n] as string) as Stage }]),
  );
  return { point, owner, topics, lacking };
}
