/** Groups that go: by DeleteGroups, or because neither members nor offsets are left. */
import { code, type ErrorName } from "../../protocol/errors.ts";
import type { DeletableGroupResult } from "../../protocol/generated/delete-groups.ts";
import type { ShardRecord } from "../coordinator/outcome.ts";
import { groupTombstones as consumerTombstones } from "./consumer/records.ts";
import { expireOffsetsKey } from "./event.ts";
import { deleteAllOffsets, expireOffsets } from "./offsets/remove.ts";
import { groupTombstone } from "./records.ts";
import { groupTombstones as shareTombstones } from "./share/records.ts";
import type { GroupState } from "./state.ts";
import { groupTombstones as streamsTombstones } from "./streams/records.ts";
import { cancelDelay } from "./streams/timers.ts";
import type { Turn } from "./turn.ts";

/** How many groups are looked at for expired offsets before other work of the node has its turn. */
const groupsPerSlice = 100;

export function deleteGroup(turn: Turn, state: GroupState, groupId: string): DeletableGroupResult {
  const refused = undeletable(state, groupId);
  if (refused !== null) return { groupId, errorCode: code(refused), errorMessage: null };
  deleteAllOffsets(turn, state, groupId);
  endEmptyGroup(turn, state, groupId);
  turn.log.info(`Deleted group ${groupId}`);
  return { groupId, errorCode: 0, errorMessage: null };
}

function undeletable(state: GroupState, groupId: string): ErrorName | null {
  const { consumerGroups, shareGroups, streamsGroups } = state;
  const assigned = consumerGroups.get(groupId) ?? shareGroups.get(groupId) ?? streamsGroups.get(groupId);
  if (assigned !== undefined) return assigned.members.size === 0 ? null : "NON_EMPTY_GROUP";
  const group = state.groups.get(groupId);
  if (group === undefined || group.isIn("Dead")) return "GROUP_ID_NOT_FOUND";
  return group.isIn("Empty") ? null : "NON_EMPTY_GROUP";
}

/** Of whatever kind it is. Its offsets stay. */
export function endEmptyGroup(turn: Turn, state: GroupState, groupId: string): void {
  for (const record of tombstonesOf(state, groupId)) turn.draft.write(record);
  cancelDelay(turn, groupId);
}

function tombstonesOf(state: GroupState, groupId: string): ShardRecord[] {
  if (state.consumerGroups.has(groupId)) return consumerTombstones(groupId);
  if (state.shareGroups.has(groupId)) return shareTombstones(groupId);
  return state.streamsGroups.has(groupId) ? streamsTombstones(groupId) : [groupTombstone(groupId)];
}

/** Of some of the groups, and sets the timer for the next; `groupIds` null: from the beginning. */
export function expireGroups(turn: Turn, state: GroupState, groupIds: Iterator<string> | null): void {
  const left = groupIds ?? idsOf(state);
  let next = left.next();
  for (let looked = 1; next.done !== true; looked++) {
    const isShared = state.shareGroups.has(next.value); // since the look began
    const isBare = !isShared && expireOffsets(turn, state, next.value);
    if (isBare && undeletable(state, next.value) === null) endEmptyGroup(turn, state, next.value);
    if (looked === groupsPerSlice) break;
    next = left.next();
  }
  if (turn.draft.recordsCount > 0) turn.log.info(`Removed ${turn.draft.recordsCount} expired offsets and groups`);
  turn.draft.splittable();
  if (next.done === true) scheduleExpiry(turn);
  else turn.draft.setTimer(expireOffsetsKey, 0, { type: "expireOffsets", groupIds: left });
}

export function scheduleExpiry(turn: Turn): void {
  const event = { type: "expireOffsets", groupIds: null } as const;
  turn.draft.setTimer(expireOffsetsKey, turn.settings.offsetsCheckIntervalMs, event);
}

/** Share groups have no offsets here, and stay until somebody deletes them. */
function* idsOf({ groups, consumerGroups, streamsGroups }: GroupState): Generator<string> {
  yield* groups.keys();
  yield* consumerGroups.keys();
  yield* streamsGroups.keys();
}
