/**
 * ShareGroupDescribe (key 77), v1: state, members and assignments of share groups (KIP-932).
 * Errors of a group: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID,
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, TOPIC_AUTHORIZATION_FAILED.
 */

import { distinct } from "../../../base/name-map.ts";
import { errorName } from "../../../protocol/errors.ts";
import {
  type DescribedGroup,
  ShareGroupDescribe,
  type ShareGroupDescribeRequest,
  type ShareGroupDescribeResponse,
} from "../../../protocol/generated/share-group-describe.ts";
import { describeShareError } from "../groups/share/describe.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { describeInSlices } from "./groups/describe-in-slices.ts";
import { limitRepeats } from "./groups/repeated-groups.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { allows, forbidden, inHandler, itself, only, without } from "./security/access.ts";
import { operationsOn } from "./security/authorized-operations.ts";
import { requireShareGroups } from "./share/share-groups.ts";

export const shareGroupDescribe = api({
  message: ShareGroupDescribe,
  versions: [1, 1],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DESCRIBE"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: ({ groupIds }, errorCode) => ({
    throttleTimeMs: 0,
    groups: groupIds.map((groupId) => describeShareError(groupId, errorName(errorCode), null)),
  }),
  handle(services, request, context) {
    requireShareGroups(services);
    return authorized(services, request, context, ({ groupIds }) =>
      describeInSlices(services, context, groupIds, (some) => services.groups.share.describe(some)),
    );
  },
  forward: authorized,
});

function authorized(
  services: Services,
  request: ShareGroupDescribeRequest,
  context: RequestContext,
  next: Next<ShareGroupDescribeRequest, ShareGroupDescribeResponse>,
): MaybePromise<ShareGroupDescribeResponse> {
  const groupIds = limitRepeats(request.groupIds);
  const denied = forbidden(services, context, "DESCRIBE", "GROUP", groupIds, itself);
  const forbiddenGroups = only(groupIds, denied, itself).map((groupId) =>
    describeShareError(groupId, "GROUP_AUTHORIZATION_FAILED", null),
  );
  const mayDescribe = (topic: string) => allows(services, context, "DESCRIBE", "TOPIC", topic);
  const visible = (group: DescribedGroup): DescribedGroup => {
    if (group.errorCode !== 0) return group;
    if (!topicsOf(group).every(mayDescribe)) {
      const message = "The group has described topic(s) that the client is not authorized to describe.";
      return describeShareError(group.groupId, "TOPIC_AUTHORIZATION_FAILED", message);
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

/** The distinct topics of the members' assignments. */
const topicsOf = ({ members }: DescribedGroup): string[] =>
  distinct(members.flatMap(({ assignment }) => assignment.topicPartitions.map(({ topicName }) => topicName)));
