/** Restores what a backup keeps besides records. It only adds: nothing that the cluster has is changed or removed. */

import { rankOf } from "../../../../protocol/acl-presets.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { AlterClientQuotas } from "../../../../protocol/generated/alter-client-quotas.ts";
import { MIRROR_SETTING } from "../../../broker/config/rows/own-topic.ts";
import { topicConfigs } from "../../../broker/config/table.ts";
import { createAcls } from "../../../client/admin/acls.ts";
import { askAny } from "../../../client/admin/cluster.ts";
import { alterOffsets } from "../../../client/admin/groups.ts";
import { committedOffsetsOf } from "../../../client/admin/many-groups.ts";
import { readQuotas } from "../../../client/admin/quotas.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { parseValue } from "../../../common/config/value.ts";
import type { GroupState, Manifest, Quota } from "../archive/format.ts";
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

/** An offset beyond the restored records would skip new ones. */
export function restoredGroups(groups: readonly GroupState[], ends: RestoredEnds): GroupState[] {
  return groups.flatMap(({ groupId, offsets }) => {
    const own = offsets.flatMap((each) => {
      const end = ends.get(partitionName(each));
      return end === undefined ? [] : { ...each, topic: end.topic, offset: Math.min(each.offset, end.endOffset) };
    });
    return own.length === 0 ? [] : { groupId, offsets: own };
  });
}

/** Resolves with the ids of the groups that have members, whose offsets it cannot set. */
export async function restoreGroups(
  client: Client,
  transfer: Transfer,
  groups: readonly GroupState[],
  problems: string[],
): Promise<Set<string>> {
  const skipped = new Set<string>();
  await transfer.each(groups, SMALL_REQUESTS, ({ groupId, offsets }) =>
    alterOffsets(client, groupId, offsets).catch((failure) => {
      if (!(failure instanceof KafkaError && failure.error === "UNKNOWN_MEMBER_ID")) throw failure;
      const wanted = offsets.map((each) => `${partitionName(each)} at ${each.offset}`).join(", ");
      problems.push(`Group ${groupId} has members, so its offsets were not set: ${wanted}.`);
      skipped.add(groupId);
    }),
  );
  return skipped;
}

/**
 * Leaves out the offsets that a group has for `released` topics. An earlier run has set those, and the group may have
 * consumed since. One that is missing was skipped by that run, because the group had members.
 */
export async function withoutCommitted(
  client: Client,
  groups: readonly GroupState[],
  released: ReadonlySet<string>,
): Promise<GroupState[]> {
  if (released.size === 0) return [...groups];
  const existing = await committedOffsetsOf(
    client,
    groups.map(({ groupId }) => groupId),
  );
  return groups.flatMap(({ groupId, offsets: all }) => {
    const committed = new Set(existing.get(groupId)?.map(partitionName));
    const offsets = all.filter((each) => !released.has(each.topic) || !committed.has(partitionName(each)));
    return offsets.length > 0 ? { groupId, offsets } : [];
  });
}

export async function restoreAccess(client: Client, { acls, quotas }: Manifest, problems: string[]): Promise<void> {
  const entityKey = ({ entity }: Quota): string =>
    JSON.stringify(entity.map((each) => [each.entityType, each.entityName]).sort());
  const existing = new Set(quotas.length === 0 ? [] : (await readQuotas(client)).map(entityKey));
  for (const { entity, values } of quotas.filter((each) => !existing.has(entityKey(each)))) {
    const entries = [{ entity, ops: values.map((each) => ({ ...each, remove: false })) }];
    (await askAny(client, AlterClientQuotas, { entries, validateOnly: false })).entries.forEach(check);
  }
  // What restricts comes first, so that no state in between allows more than the backup's.
  const ordered = acls.toSorted((a, b) => rankOf(a) - rankOf(b));
  const batches = Map.groupBy(ordered, (each) =>
    JSON.stringify([each.permissionType, each.resourceType, each.patternType, each.resourceName]),
  );
  try {
    for (const entries of batches.values()) await createAcls(client, entries[0] as (typeof acls)[number], entries);
  } catch (failure) {
    if (!(failure instanceof KafkaError && failure.error === "SECURITY_DISABLED")) throw failure;
    problems.push(`The backup's ${acls.length} ACLs were not restored: this cluster has no authorizer.`);
  }
}
