/**
 * LeaveGroup (key 13), v0-5: members leave a classic group. v3 several of them, static ones by instance id (KIP-345),
 * v4 flexible, v5 reason (KIP-800).
 * Errors in the order checked (GroupMetadataManager.classicGroupLeave): COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID,
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS; of a member UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
 */
import {
  LeaveGroup,
  type LeaveGroupRequest,
  type LeaveGroupResponse,
} from "../../../protocol/generated/leave-group.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api } from "./handler/api.ts";
import { onGroup } from "./security/access.ts";

export const leaveGroup = api({
  message: LeaveGroup,
  versions: [0, 5],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [onGroup("READ")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, members: [] }),
  handle({ groups }, request, context) {
    const { apiVersion } = context;
    const left = groups.leaveGroup(apiVersion >= 3 ? request : ofMany(request), context);
    if (apiVersion >= 3) return left;
    return left instanceof Promise ? left.then(ofOne) : ofOne(left);
  },
  forward: (_services, request, _context, send) => send(request),
});

/** Before v3 a request has one member, whose error becomes the top-level error. */
function ofMany(request: LeaveGroupRequest): LeaveGroupRequest {
  return { ...request, members: [{ memberId: request.memberId, groupInstanceId: null, reason: null }] };
}

function ofOne({ throttleTimeMs, errorCode, members }: LeaveGroupResponse): LeaveGroupResponse {
  return { throttleTimeMs, errorCode: errorCode !== 0 ? errorCode : (members[0]?.errorCode ?? 0), members: [] };
}
