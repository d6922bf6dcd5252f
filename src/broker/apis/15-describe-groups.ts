/**
 * DescribeGroups (key 15), v0-6: state and members of classic groups. v3 authorized operations (KIP-430), v4 instance
 * ids (KIP-345), v5 flexible, v6 GROUP_ID_NOT_FOUND instead of the state Dead (KIP-1043).
 * Errors of a group: COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND.
 */

import { code } from "../../../protocol/errors.ts";
import {
  type DescribedGroup,
  DescribeGroups,
  type DescribeGroupsRequest,
  type DescribeGroupsResponse,
} from "../../../protocol/generated/describe-groups.ts";
import { describeError } from "../groups/describe.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { describeInSlices } from "./groups/describe-in-slices.ts";
import { limitRepeats } from "./groups/repeated-groups.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { inCoordinatorOrder } from "./responses/response-order.ts";
import { forbidden, inHandler, itself, only, without } from "./security/access.ts";
import { operationsOn } from "./security/authorized-operations.ts";

export const describeGroups = api({
  message: DescribeGroups,
  versions: [0, 6],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DESCRIBE")],
  errorResponse: (request, errorCode) => ({
    throttleTimeMs: 0,
    groups: request.groups.map((groupId) => describeError(groupId, errorCode)),
  }),
  handle: (services, request, context) =>
    authorized(services, request, context, ({ groups }) =>
      describeInSlices(
        services,
        context,
        groups,
        (some) => services.groups.describeGroups(some, context),
        inCoordinatorOrder,
      ),
    ),
  forward: authorized,
});

function authorized(
  services: Services,
  request: DescribeGroupsRequest,
  context: RequestContext,
  next: Next<DescribeGroupsRequest, DescribeGroupsResponse>,
): MaybePromise<DescribeGroupsResponse> {
  const groupIds = limitRepeats(request.groups);
  const denied = forbidden(services, context, "DESCRIBE", "GROUP", groupIds, itself);
  const errorCode = code("GROUP_AUTHORIZATION_FAILED");
  const rejected = only(groupIds, denied, itself).map((groupId) => describeError(groupId, errorCode));
  const withOperation = (group: DescribedGroup): DescribedGroup =>
    group.errorCode === 0
      ? { ...group, authorizedOperations: operationsOn(services, context, "GROUP", group.groupId) }
      : group;
  const withOperations = context.apiVersion >= 3 && request.includeAuthorizedOperations;
  return andThen(next({ ...request, groups: without(groupIds, denied, itself) }), ({ groups }) => ({
    throttleTimeMs: 0,
    groups: [...rejected, ...(withOperations ? groups.map(withOperation) : groups)],
  }));
}
