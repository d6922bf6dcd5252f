/** Members with an instance id: they keep their tasks over a restart that is shorter than the session timeout. */
import { NameMap } from "../../../../base/name-map.ts";
import { STATIC_LEAVE_EPOCH } from "../modern/requests.ts";
import { fencedInstance, unknownInstance, unreleasedInstance } from "../require.ts";
import type { GroupChange } from "./change.ts";
import { type StreamsGroup, taskKey } from "./group.ts";
import { type Metadata, type StreamsMember, sameMetadata } from "./member.ts";
import { noTasks, nothingOwned, type OwnedTasks, sameOwned, type Tasks } from "./tasks.ts";
import { cancelTimers } from "./timers.ts";

export function staticMember({ members }: StreamsGroup, instanceId: string | null): StreamsMember | undefined {
  if (instanceId === null) return undefined;
  for (const member of members.values()) if (member.metadata.instanceId === instanceId) return member;
  return undefined;
}

/** @throws KafkaError UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
export function requireInstance(group: StreamsGroup, instanceId: string, memberId: string): StreamsMember {
  const member = group.members.get(memberId);
  if (member?.metadata.instanceId === instanceId) return member;
  const owner = staticMember(group, instanceId);
  throw owner === undefined ? unknownInstance(instanceId) : fencedInstance(instanceId, memberId, owner.memberId);
}

/** The new member takes over the tasks of `before`. @throws KafkaError UNRELEASED_INSTANCE_ID. */
export function replaceStatic(change: GroupChange, before: StreamsMember, memberId: string): StreamsMember {
  const { group, context } = change;
  if (before.epoch !== STATIC_LEAVE_EPOCH)
    throw unreleasedInstance(before.metadata.instanceId, memberId, before.memberId);
  context.log.info(
    `[GroupId ${group.groupId}] Static member ${memberId} replaces ${before.memberId}, which has the same instance id`,
  );
  change.remove(before.memberId);
  cancelTimers(context, group.groupId, before.memberId);
  const member = change.describe({ ...before, memberId, epoch: 0, previousEpoch: 0 }, before.metadata);
  change.target(memberId, group.targets.get(before.memberId) ?? noTasks);
  change.advance(member);
  return member;
}

/**
 * A member that rejoins from another process gives up the tasks that other members of that process have, in any role,
 * because the threads of a process share a state directory. It runs no task while it joins, so it has none to revoke.
 */
export function moveToProcess(change: GroupChange, member: StreamsMember, processId: string): StreamsMember {
  if (processId === member.metadata.processId) return member;
  const { active, copies } = change.group;
  const isFree = (subtopologyId: string, partition: number): boolean => {
    const key = taskKey(subtopologyId, partition);
    return active.get(key) !== processId && copies.get(key)?.has(processId) !== true;
  };
  const freeCopies = (tasks: Tasks): Tasks =>
    withoutEmpty(Array.from(tasks, ([id, partitions]) => [id, new Set([...partitions].filter((p) => isFree(id, p)))]));
  const freeOf = (tasks: OwnedTasks): OwnedTasks => ({
    active: withoutEmpty(
      Array.from(tasks.active, ([id, epochs]) => [id, new Map([...epochs].filter(([p]) => isFree(id, p)))]),
    ),
    standby: freeCopies(tasks.standby),
    warmup: freeCopies(tasks.warmup),
  });
  const moved = { ...member, owned: freeOf(member.owned), revoking: freeOf(member.revoking) };
  if (sameOwned(moved.owned, member.owned) && sameOwned(moved.revoking, member.revoking)) return member;
  change.advance(moved);
  return moved;
}

function withoutEmpty<Partitions extends { readonly size: number }>(
  entries: readonly (readonly [subtopologyId: string, Partitions])[],
): ReadonlyMap<string, Partitions> {
  return new NameMap(entries.filter(([, partitions]) => partitions.size > 0));
}

/** The member after a temporary leave. Its successor starts at epoch 0, and so do its tasks. */
export function afterTemporaryLeave(member: StreamsMember): StreamsMember {
  const active = new NameMap(
    Array.from(member.owned.active, ([subtopologyId, partitions]) => [
      subtopologyId,
      new Map(Array.from(partitions.keys(), (partition) => [partition, 0])),
    ]),
  );
  return { ...member, epoch: STATIC_LEAVE_EPOCH, owned: { ...member.owned, active }, revoking: nothingOwned };
}

/** A static member that restarts with another host, client id or endpoint causes no rebalance. */
export function affectsAssignment(
  before: Metadata,
  { topologyEpoch, rackId, clientTags, processId }: Metadata,
): boolean {
  return !sameMetadata(before, { ...before, topologyEpoch, rackId, clientTags, processId });
}
