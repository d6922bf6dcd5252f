/** Dispatches an expired timer to its handler. A timer can outlive its group. */
import { unreachable } from "../../../base/assert.ts";
import type { ClassicGroup } from "./classic/group.ts";
import { expireSession } from "./classic/leave.ts";
import {
  completeJoin,
  endInitialDelay,
  expirePendingSyncs,
  prepareRebalance,
  scheduleSessionTimeout,
} from "./classic/rebalance.ts";
import { downgradeReason } from "./consumer/downgraded.ts";
import { expireMember } from "./consumer/leave.ts";
import { matchPatterns } from "./consumer/patterns.ts";
import type { OperationContext } from "./context.ts";
import { expireGroups } from "./delete.ts";
import type { ClassicTimerEvent, TimerEvent } from "./event.ts";
import { expireShareMember } from "./share/heartbeat.ts";
import type { GroupState } from "./state.ts";
import { fireStreams } from "./streams/fire.ts";

export function fireTimer(
  context: OperationContext,
  state: GroupState,
  event: Exclude<TimerEvent, { type: "deleteOffsets" }>,
): void {
  switch (event.type) {
    case "expireOffsets":
      expireGroups(context, state, event.pass);
      break;
    case "consumerPatterns": {
      const group = state.consumerGroups.get(event.groupId);
      if (group !== undefined) matchPatterns(context, group, event);
      break;
    }
    case "consumerSession":
    case "consumerRebalance": {
      const group = state.consumerGroups.get(event.groupId);
      if (group !== undefined) expireMember(context, group, event);
      break;
    }
    case "shareSession":
      expireShareMember(context, state, event.groupId, event.memberId);
      break;
    case "streamsSession":
    case "streamsRebalance":
    case "streamsDelay":
      fireStreams(context, state.streamsGroups.get(event.groupId), event);
      break;
    default: {
      const group = state.groups.get(event.groupId);
      if (group !== undefined) fireClassic(context, group, event);
    }
  }
}

function fireClassic(context: OperationContext, group: ClassicGroup, event: ClassicTimerEvent): void {
  switch (event.type) {
    case "downgraded":
      for (const { memberId, sessionTimeoutMs } of group.members.values()) {
        scheduleSessionTimeout(context, group, memberId, sessionTimeoutMs);
      }
      if (!event.isStable && group.canRebalance) prepareRebalance(context, group, downgradeReason);
      break;
    case "session":
      expireSession(context, group, event.memberId);
      break;
    case "join":
      completeJoin(context, group);
      break;
    case "initialJoin":
      endInitialDelay(context, group, event.delayMs, event.remainingMs);
      break;
    case "sync":
      expirePendingSyncs(context, group, event.generationId);
      break;
    default:
      unreachable(event);
  }
}
