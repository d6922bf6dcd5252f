/**
 * Heartbeat (key 12), v0-4: renews the session of a classic group's member. v3 static members (KIP-345), v4 flexible.
 * Errors in the order checked (GroupMetadataManager.classicGroupHeartbeat): COORDINATOR_NOT_AVAILABLE,
 * INVALID_GROUP_ID, NOT_COORDINATOR, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS.
 */
import { Heartbeat } from "../../../protocol/generated/heartbeat.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api } from "./handler/api.ts";
import { onGroup } from "./security/access.ts";

export const heartbeat = api({
  message: Heartbeat,
  versions: [0, 4],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [onGroup("READ")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  handle: ({ groups }, request, context) => groups.heartbeat(request, context),
  forward: (_services, request, _context, send) => send(request),
});
