/** Sets groups back to the offsets that a backup has for them, in topics that exist. No topic is changed. */

import { firstNames } from "../../../../base/text.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { type GroupEntry, readOffsets } from "../../cluster-state/offsets.ts";
import { PROMOTION_EPOCHS } from "../../mirror/controller.ts";
import type { Archive } from "../archive/archive.ts";
import { type Manifest, timeText } from "../archive/format.ts";
import { BackupError } from "../errors.ts";
import type { Transfer } from "../transfer.ts";
import { groupsIn, restoreGroups } from "./cluster-state.ts";
import { findPoint } from "./plan.ts";
import { redeliveryNotice } from "./queues.ts";
import { isWanted, type Wanted } from "./selection.ts";

export interface OffsetsOptions extends Wanted {
  readonly client: Client;
  readonly archive: Archive;
  readonly transfer: Transfer;
  /** Null for all. */
  readonly groupIds: readonly string[] | null;
  readonly isDryRun: boolean;
  /** Receives what is about to be set, before anything is. */
  readonly onPlan?: (plan: OffsetsReport) => Promise<void>;
}

export interface OffsetChange {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  /** Null if the group has no offset there. */
  readonly before: number | null;
  readonly offset: number;
}

export interface OffsetsReport {
  /** Of the backup. */
  readonly groupsTime: string;
  readonly groups: readonly string[];
  /** They had members, so their offsets were not set. */
  readonly skippedGroups: readonly string[];
  readonly offsets: readonly OffsetChange[];
  readonly problems: readonly string[];
}

/** With the topics under their names in the cluster. */
function wantedGroups(backup: Manifest, options: OffsetsOptions): GroupEntry[] {
  return groupsIn(backup).flatMap(({ groupId, isShare, offsets: all }) => {
    const offsets = all
      .filter(({ topic }) => isWanted(topic, options))
      .map((each) => ({ ...each, topic: options.renames.get(each.topic) ?? each.topic }));
    return offsets.length > 0 && (options.groupIds?.includes(groupId) ?? true) ? { groupId, isShare, offsets } : [];
  });
}

/** Without a time: the last backup that has all the groups, so that a deleted group needs none. @throws BackupError */
async function findBackup(options: OffsetsOptions): Promise<Manifest> {
  const { archive, untilMs, groupIds, renames } = options;
  const hasGroups = (backup: Manifest): boolean =>
    wantedGroups(backup, options).length >= (new Set(groupIds).size || 1);
  const subject = groupIds === null ? "any group" : firstNames(groupIds);
  const { before } = await findPoint(
    archive,
    untilMs,
    hasGroups,
    `No backup has offsets of ${subject} for these topics.`,
  );
  if (before === null) throw new BackupError("--until is before the first backup, so there are no group offsets.");
  if (!hasGroups(before))
    throw new BackupError(`The backup of ${timeText(before.timeMs)} lacks offsets of ${subject} for these topics.`);
  const unknown = [...renames.keys()].find((name) => !before.topics.some((topic) => topic.name === name));
  if (unknown !== undefined) throw new BackupError(`--rename names ${unknown}, which the backup does not have.`);
  return before;
}

/** Leaves out the offsets that do not fit this cluster's partitions, and reports them. */
async function fitting(
  { client, transfer, renames }: OffsetsOptions,
  backup: Manifest,
  groups: readonly GroupEntry[],
  problems: string[],
): Promise<GroupEntry[]> {
  const live = new Map((await client.retry(() => client.metadata(null))).topics.map((topic) => [topic.name, topic]));
  const all = groups.flatMap(({ offsets }) => offsets);
  for (const { name, topicId } of backup.topics) {
    const now = live.get(renames.get(name) ?? name);
    if (now === undefined || now.topicId === topicId || !all.some(({ topic }) => topic === now.name)) continue;
    // Only a restore, or the promotion of a mirror, raises the leader epochs that far. Both keep the offsets.
    if (now.partitions.some(({ leaderEpoch }) => leaderEpoch >= PROMOTION_EPOCHS)) continue;
    transfer.events.notice(
      `Topic ${now.name} is not the one that was backed up. The offsets are right only if it has the same records at the same offsets.`,
    );
  }
  const existing = all.filter(({ topic, partition }) => partition < (live.get(topic)?.partitions.length ?? 0));
  const partitions = [...new Map(existing.map((each) => [partitionName(each), each])).values()];
  const [starts, ends] = await Promise.all(
    [offsetTimes.earliest, offsetTimes.latest].map((time) =>
      client.retry(async () => allOffsets(await listOffsets(client, partitions, time))),
    ),
  );
  const redelivery = redeliveryNotice(groups, (partition) => ends?.get(partition) ?? 0);
  if (redelivery !== null) transfer.events.notice(redelivery);
  return groups.flatMap(({ groupId, isShare, offsets: wanted }) => {
    const offsets = wanted.flatMap((each) => {
      const name = partitionName(each);
      const [start, end] = [starts?.get(name), ends?.get(name)];
      const subject = `Offset ${each.offset} of group ${groupId} in ${name}`;
      if (start === undefined || end === undefined)
        problems.push(`${subject} is not restored: the partition does not exist.`);
      else if (each.offset > end) problems.push(`${subject} is not restored: the partition ends at ${end}.`);
      else {
        // A consumer would otherwise follow auto.offset.reset, which by default skips to the end.
        if (each.offset < start) problems.push(`${subject} becomes ${start}: the records in between are deleted.`);
        return { ...each, offset: Math.max(each.offset, start) };
      }
      return [];
    });
    return offsets.length > 0 ? { groupId, isShare, offsets } : [];
  });
}

/** It can be repeated: each run sets the same offsets. @throws BackupError, StoreError, KafkaError, ClientError */
export async function restoreOffsets(options: OffsetsOptions): Promise<OffsetsReport> {
  const { client, transfer } = options;
  const backup = await findBackup(options);
  const problems: string[] = [];
  const groups = await fitting(options, backup, wantedGroups(backup, options), problems);
  const committed = new Map<string, Map<string, number>>();
  for (const { groupId, offsets } of await readOffsets(client, groups)) {
    committed.set(groupId, new Map(offsets.map((each) => [partitionName(each), each.offset])));
  }
  const reportOf = (skipped: ReadonlySet<string>): OffsetsReport => {
    const restored = groups.filter(({ groupId }) => !skipped.has(groupId));
    const offsets = restored.flatMap(({ groupId: group, offsets: own }) =>
      own.map(({ topic, partition, offset }) => {
        const before = committed.get(group)?.get(partitionName({ topic, partition })) ?? null;
        return { group, topic, partition, before, offset };
      }),
    );
    const ids = restored.map(({ groupId }) => groupId);
    return { groupsTime: timeText(backup.timeMs), groups: ids, skippedGroups: [...skipped].sort(), offsets, problems };
  };
  const plan = reportOf(new Set());
  await options.onPlan?.(plan);
  return options.isDryRun ? plan : reportOf(await restoreGroups(client, transfer, groups, problems));
}
