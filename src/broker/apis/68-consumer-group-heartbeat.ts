/**
 * ConsumerGroupHeartbeat (key 68), v0-1: a member of a consumer group joins, renews its session, receives its
 * assignment or leaves (KIP-848). v1 subscriptions by pattern, and client-generated member ids (KIP-1082).
 * Errors in the order checked: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED,
 * COORDINATOR_NOT_AVAILABLE, INVALID_REQUEST, UNSUPPORTED_ASSIGNOR, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS,
 * GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID,
 * FENCED_MEMBER_EPOCH, INVALID_REGULAR_EXPRESSION.
 */
import { code } from "../../../protocol/errors.ts";
import {
  ConsumerGroupHeartbeat,
  type ConsumerGroupHeartbeatResponse,
} from "../../../protocol/generated/consumer-group-heartbeat.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { servesConsumerGroups } from "./groups/consumer-groups.ts";
import { api } from "./handler/api.ts";
import { allows, inHandler } from "./security/access.ts";

export const consumerGroupHeartbeat = api({
  message: ConsumerGroupHeartbeat,
  versions: [0, 1],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "READ"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: (_, errorCode) => errorResponseOf(errorCode),
  handle(services, request, context) {
    if (!servesConsumerGroups(services)) return errorResponseOf(code("UNSUPPORTED_VERSION"));
    if (!allows(services, context, "READ", "GROUP", request.groupId)) {
      return errorResponseOf(code("GROUP_AUTHORIZATION_FAILED"));
    }
    const mayDescribe = (topic: string) => allows(services, context, "DESCRIBE", "TOPIC", topic);
    if (request.subscribedTopicNames?.every(mayDescribe) === false) {
      return errorResponseOf(code("TOPIC_AUTHORIZATION_FAILED"));
    }
    return services.groups.consumerGroupHeartbeat(request, context, mayDescribe);
  },
});

const errorResponseOf = (errorCode: number): ConsumerGroupHeartbeatResponse => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage: null,
  memberId: null,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  assignment: null,
});
