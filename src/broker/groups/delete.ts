/** Group deletion: by DeleteGroups, or by expiration once a group has neither members nor offsets. */
import { code, type ErrorName } from "../../../protocol/errors.ts";
import type { DeletableGroupResult } from "../../../protocol/generated/delete-groups.ts";
import type { ShardRecord } from "../coordinator/outcome.ts";
import { groupTombstones as consumerTombstones } from "./consumer/records.ts";
import type { OperationContext } from "./context.ts";
import { expireOffsetsKey } from "./event.ts";
import { expireOffsets } from "./offsets/expiry.ts";
import { OVERDUE_GROUPS_MAX, OVERDUE_OFFSETS_MAX, OverdueGroups } from "./offsets/overdue.ts";
import { deleteAllOffsets } from "./offsets/remove.ts";
import { groupTombstone } from "./records.ts";
import { groupTombstones as shareTombstones } from "./share/records.ts";
import type { GroupState } from "./state.ts";
import { groupTombstones as streamsTombstones } from "./streams/records.ts";
import { cancelDelay } from "./streams/timers.ts";

/** Groups checked for expired offsets before yielding to the event loop. */
const groupsPerSlice = 20;
const tombstonesPerSlice = 128;
const lookupPollMs = 50;

export function deleteGroup(context: OperationContext, state: GroupState, groupId: string): DeletableGroupResult {
  const error = deletionError(state, groupId);
  if (error !== null) return { groupId, errorCode: code(error), errorMessage: null };
  deleteAllOffsets(context, state, groupId);
  deleteEmptyGroup(context, state, groupId);
  context.log.info(`Deleted group ${groupId}`);
  return { groupId, errorCode: 0, errorMessage: null };
}

function deletionError(state: GroupState, groupId: string): ErrorName | null {
  const { consumerGroups, shareGroups, streamsGroups } = state;
  const assigned = consumerGroups.get(groupId) ?? shareGroups.get(groupId) ?? streamsGroups.get(groupId);
  if (assigned !== undefined) return assigned.members.size === 0 ? null : "NON_EMPTY_GROUP";
  const group = state.groups.get(groupId);
  if (group === undefined || group.isIn("Dead")) return "GROUP_ID_NOT_FOUND";
  return group.isIn("Empty") ? null : "NON_EMPTY_GROUP";
}

/** Writes the tombstones of a group of any type. Its offsets are kept. */
export function deleteEmptyGroup(context: OperationContext, state: GroupState, groupId: string): void {
  for (const record of tombstonesOf(state, groupId)) context.draft.write(record);
  cancelDelay(context, groupId);
}

function tombstonesOf(state: GroupState, groupId: string): ShardRecord[] {
  if (state.consumerGroups.has(groupId)) return consumerTombstones(groupId);
  if (state.shareGroups.has(groupId)) return shareTombstones(groupId);
  return state.streamsGroups.has(groupId) ? streamsTombstones(groupId) : [groupTombstone(groupId)];
}

/** One check of all groups for expired offsets. */
export interface ExpiryPass {
  /** The groups left to check. */
  readonly groupIds: Iterator<string>;
  readonly overdue: OverdueGroups;
  readonly removed: number;
}

/** Checks one slice of the groups and schedules the next. A null `begun` starts a new pass. */
export function expireGroups(context: OperationContext, state: GroupState, begun: ExpiryPass | null): void {
  const pass = begun ?? { groupIds: idsOf(state), overdue: new OverdueGroups(), removed: 0 };
  const { groupIds, overdue } = pass;
  const resume = (afterMs: number, changes: Partial<ExpiryPass>): void =>
    context.draft.setTimer(expireOffsetsKey, afterMs, { type: "expireOffsets", pass: { ...pass, ...changes } });
  if (overdue.isLookingUp) {
    resume(lookupPollMs, {});
    return;
  }
  let next = groupIds.next();
  for (let checked = 1; next.done !== true; checked++) {
    const isShared = state.shareGroups.has(next.value); // its type changed since the pass started
    const hasNoOffsets = !isShared && expireOffsets(context, state, next.value, overdue);
    if (hasNoOffsets && deletionError(state, next.value) === null) deleteEmptyGroup(context, state, next.value);
    if (checked === groupsPerSlice || context.draft.recordsCount >= tombstonesPerSlice) break;
    next = groupIds.next();
  }
  const removed = pass.removed + context.draft.recordsCount;
  context.draft.splittable();
  if (next.done !== true) resume(0, { removed });
  else if (overdue.needsLookup) resume(lookupPollMs, { removed, groupIds: overdue.lookUp(context.lookUpOffsets) });
  else {
    if (removed > 0) context.log.info(`Removed ${removed} expired offsets and groups`);
    if (overdue.evicted > 0) {
      context.log.warn(
        `Expired the offsets of ${overdue.evicted} unused groups that have unread records: a partition of the ` +
          `offsets topic keeps only the ${OVERDUE_GROUPS_MAX} most recent such groups, or ${OVERDUE_OFFSETS_MAX} offsets`,
      );
    }
    scheduleExpiry(context);
  }
}

export function scheduleExpiry(context: OperationContext): void {
  const event = { type: "expireOffsets", pass: null } as const;
  context.draft.setTimer(expireOffsetsKey, context.settings.offsetsCheckIntervalMs, event);
}

/** Skips share groups: they have no committed offsets and never expire. */
function* idsOf({ groups, consumerGroups, streamsGroups }: GroupState): Generator<string> {
  yield* groups.keys();
  yield* consumerGroups.keys();
  yield* streamsGroups.keys();
}
