/**
 * ShareGroupHeartbeat (key 76), v1: a member of a share group joins, renews its session, receives its assignment or
 * leaves (KIP-932).
 * Errors in the order checked: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST (the member id),
 * TOPIC_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE, INVALID_REQUEST, NOT_COORDINATOR,
 * COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { ShareGroupHeartbeat } from "../../../protocol/generated/share-group-heartbeat.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api } from "./handler/api.ts";
import { allows, inHandler } from "./security/access.ts";
import { requireShareGroups } from "./share/share-groups.ts";

/** A UUID as Java writes it. */
const MEMBER_ID_LENGTH_MAX = 36;

export const shareGroupHeartbeat = api({
  message: ShareGroupHeartbeat,
  versions: [1, 1],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "READ"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: (_, errorCode) => ({
    throttleTimeMs: 0,
    errorCode,
    errorMessage: null,
    memberId: null,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: null,
  }),
  handle(services, request, context) {
    const { groupId, memberId, subscribedTopicNames } = request;
    requireShareGroups(services);
    if (!allows(services, context, "READ", "GROUP", groupId)) throw new KafkaError("GROUP_AUTHORIZATION_FAILED");
    if (memberId === "" || memberId.length > MEMBER_ID_LENGTH_MAX) throw new KafkaError("INVALID_REQUEST");
    const mayDescribe = (topic: string) => allows(services, context, "DESCRIBE", "TOPIC", topic);
    if (subscribedTopicNames?.every(mayDescribe) === false) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
    return services.groups.share.heartbeat(request, context);
  },
});
