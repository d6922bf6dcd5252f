/**
 * ConsumerGroupDescribe (key 69), v0-1: state, members and assignments of consumer groups (KIP-848). v1 the member
 * type.
 * Errors of a group: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR,
 * COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, TOPIC_AUTHORIZATION_FAILED.
 */

import { NameSet } from "../../../base/name-map.ts";
import { type ErrorName, errorName } from "../../../protocol/errors.ts";
import {
  ConsumerGroupDescribe,
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  type DescribedGroup,
} from "../../../protocol/generated/consumer-group-describe.ts";
import { describeConsumerError } from "../groups/consumer/describe.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { servesConsumerGroups } from "./groups/consumer-groups.ts";
import { describeInSlices } from "./groups/describe-in-slices.ts";
import { limitRepeats } from "./groups/repeated-groups.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { allows, forbidden, inHandler, itself, only, without } from "./security/access.ts";
import { operationsOn } from "./security/authorized-operations.ts";

export const consumerGroupDescribe = api({
  message: ConsumerGroupDescribe,
  versions: [0, 1],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DESCRIBE"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: (request, errorCode) => errorResponseOf(request, errorName(errorCode)),
  handle(services, request, context) {
    if (!servesConsumerGroups(services)) return errorResponseOf(request, "UNSUPPORTED_VERSION");
    return authorized(services, request, context, ({ groupIds }) =>
      describeInSlices(services, context, groupIds, (some) => services.groups.describeConsumerGroups(some)),
    );
  },
  forward: authorized,
});

function authorized(
  services: Services,
  request: ConsumerGroupDescribeRequest,
  context: RequestContext,
  next: Next<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>,
): MaybePromise<ConsumerGroupDescribeResponse> {
  const groupIds = limitRepeats(request.groupIds);
  const denied = forbidden(services, context, "DESCRIBE", "GROUP", groupIds, itself);
  const forbiddenGroups = only(groupIds, denied, itself).map((groupId) =>
    describeConsumerError(groupId, "GROUP_AUTHORIZATION_FAILED", null),
  );
  const mayDescribe = (topic: string) => allows(services, context, "DESCRIBE", "TOPIC", topic);
  const visible = (group: DescribedGroup): DescribedGroup => {
    if (group.errorCode !== 0) return group;
    if (!topicsOf(group).every(mayDescribe)) {
      const message = "The group has described topic(s) that the client is not authorized to describe.";
      return describeConsumerError(group.groupId, "TOPIC_AUTHORIZATION_FAILED", message);
    }
    if (!request.includeAuthorizedOperations) return group;
    return { ...group, authorizedOperations: operationsOn(services, context, "GROUP", group.groupId) };
  };
  const described = next({ ...request, groupIds: without(groupIds, denied, itself) });
  return andThen(described, ({ groups }) => ({
    throttleTimeMs: 0,
    groups: [...forbiddenGroups, ...groups.map(visible)],
  }));
}

function errorResponseOf({ groupIds }: ConsumerGroupDescribeRequest, error: ErrorName): ConsumerGroupDescribeResponse {
  return { throttleTimeMs: 0, groups: groupIds.map((groupId) => describeConsumerError(groupId, error, null)) };
}

/** The distinct topics of the members' current and target assignments. */
function topicsOf({ members }: DescribedGroup): string[] {
  const names = new NameSet();
  for (const { assignment, targetAssignment } of members) {
    for (const { topicName } of assignment.topicPartitions) names.add(topicName);
    for (const { topicName } of targetAssignment.topicPartitions) names.add(topicName);
  }
  return [...names];
}
