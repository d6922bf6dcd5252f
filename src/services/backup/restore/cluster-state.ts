/** Restores what a backup keeps besides records. It only adds: nothing that the cluster has is changed or removed. */

import { KafkaError } from "../../../../protocol/errors.ts";
import { MIRROR_SETTING } from "../../../broker/config/rows/own-topic.ts";
import { topicConfigs } from "../../../broker/config/table.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { parseValue } from "../../../common/config/value.ts";
import { addAcls } from "../../cluster-state/acls.ts";
import { compareEntries, through } from "../../cluster-state/entries.ts";
import { type GroupEntry, readOffsets, writeOffsets } from "../../cluster-state/offsets.ts";
import { quotaKind } from "../../cluster-state/quotas.ts";
import type { Manifest } from "../archive/format.ts";
import { SMALL_REQUESTS, type Transfer } from "../transfer.ts";

/** They name the old cluster's brokers, or would keep all records on the disks. */
const OF_OLD_CLUSTER = /^remote\.log\.copy\.disable$|\.throttled\.replicas$/;
const OF_TIERING = /^(remote\.|local\.retention\.)/;

/** Null if a topic can have the setting. */
export function settingProblem(name: string, value: string): string | null {
  const row = topicConfigs.get(name);
  if (row === undefined) return `${name} is not a topic setting`;
  try {
    parseValue(row, value);
    return null;
  } catch {
    return `${name} cannot be ${JSON.stringify(value)}`;
  }
}

export function usableSettings(
  settings: Readonly<Record<string, string>>,
  hasTiering = false,
): {
  usable: Record<string, string>;
  skipped: string[];
} {
  const entries = Object.entries(settings).filter(([name]) => !name.startsWith(MIRROR_SETTING));
  const isUsable = ([name, value]: [string, string]): boolean =>
    !OF_OLD_CLUSTER.test(name) && (hasTiering || !OF_TIERING.test(name)) && settingProblem(name, value) === null;
  return {
    usable: Object.fromEntries(entries.filter(isUsable)),
    skipped: entries.filter((each) => !isUsable(each)).map(([name]) => name),
  };
}

/** By the partition's name in the backup: its topic in the cluster, and where its records end. */
export type RestoredEnds = ReadonlyMap<string, { readonly topic: string; readonly endOffset: number }>;

export const groupsIn = (backup: Manifest | null): GroupEntry[] => [
  ...(backup?.groups ?? []),
  ...(backup?.shareGroups ?? []).map((group) => ({ ...group, isShare: true })),
];

/** An offset beyond the restored records would skip new ones. */
export function restoredGroups(groups: readonly GroupEntry[], ends: RestoredEnds): GroupEntry[] {
  return groups.flatMap(({ groupId, isShare, offsets }) => {
    const own = offsets.flatMap((each) => {
      const end = ends.get(partitionName(each));
      return end === undefined ? [] : { ...each, topic: end.topic, offset: Math.min(each.offset, end.endOffset) };
    });
    return own.length === 0 ? [] : { groupId, isShare, offsets: own };
  });
}

/** Resolves with the ids of the groups whose offsets it cannot set, as when they have members. */
export async function restoreGroups(
  client: Client,
  transfer: Transfer,
  groups: readonly GroupEntry[],
  problems: string[],
): Promise<Set<string>> {
  const skipped = new Set<string>();
  await transfer.each(groups, SMALL_REQUESTS, async (group) => {
    const { groupId, isShare, offsets } = group;
    const obstacle = await writeOffsets(client, group).then(
      (isWritten) => (isWritten ? null : "has members"),
      // A cluster that does not serve share groups still gets its topics.
      (failure) => (isShare && failure instanceof KafkaError ? `got ${failure.error}` : Promise.reject(failure)),
    );
    if (obstacle === null) return;
    const wanted = offsets.map((each) => `${partitionName(each)} at ${each.offset}`).join(", ");
    problems.push(`Group ${groupId} ${obstacle}, so its offsets were not set: ${wanted}.`);
    skipped.add(groupId);
  });
  return skipped;
}

/**
 * Leaves out the offsets that a group has for `released` topics. An earlier run has set those, and the group may have
 * consumed since. One that is missing was skipped by that run, because the group had members.
 */
export async function withoutCommitted(
  client: Client,
  groups: readonly GroupEntry[],
  released: ReadonlySet<string>,
): Promise<GroupEntry[]> {
  if (released.size === 0) return [...groups];
  const existing = new Map((await readOffsets(client, groups)).map(({ groupId, offsets }) => [groupId, offsets]));
  return groups.flatMap(({ groupId, isShare, offsets: all }) => {
    const committed = new Set(existing.get(groupId)?.map(partitionName));
    const offsets = all.filter((each) => !released.has(each.topic) || !committed.has(partitionName(each)));
    return offsets.length > 0 ? { groupId, isShare, offsets } : [];
  });
}

export async function restoreAccess(client: Client, { acls, quotas }: Manifest, problems: string[]): Promise<void> {
  const changes = quotas.length === 0 ? [] : compareEntries(quotaKind, await quotaKind.read(client), quotas);
  await quotaKind.apply(
    through(client),
    changes.filter(({ own }) => own === undefined),
  );
  try {
    await addAcls(through(client), acls);
  } catch (failure) {
    if (!(failure instanceof KafkaError && failure.error === "SECURITY_DISABLED")) throw failure;
    problems.push(`The backup's ${acls.length} ACLs were not restored: this cluster has no authorizer.`);
  }
}
