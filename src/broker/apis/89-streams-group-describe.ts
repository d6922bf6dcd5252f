/**
 * StreamsGroupDescribe (key 89), v0-1: state, topology, members and tasks of streams groups (KIP-1071).
 * v1 the assignor's name (KIP-1357) and the topology description (KIP-1331), which is never stored: see key 93.
 * Errors of a group: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID,
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, TOPIC_AUTHORIZATION_FAILED.
 */

import { type ErrorName, errorName } from "../../../protocol/errors.ts";
import {
  type DescribedGroup,
  StreamsGroupDescribe,
  type StreamsGroupDescribeRequest,
  type StreamsGroupDescribeResponse,
} from "../../../protocol/generated/streams-group-describe.ts";
import { describeStreamsError } from "../groups/streams/describe.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { describeInSlices } from "./groups/describe-in-slices.ts";
import { limitRepeats } from "./groups/repeated-groups.ts";
import { servesStreamsGroups, topicsOf } from "./groups/streams-groups.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { allows, forbidden, inHandler, itself, only, without } from "./security/access.ts";
import { operationsOn } from "./security/authorized-operations.ts";

export const streamsGroupDescribe = api({
  message: StreamsGroupDescribe,
  versions: [0, 1],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DESCRIBE"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: (request, errorCode) => errorResponseOf(request, errorName(errorCode)),
  handle(services, request, context) {
    if (!servesStreamsGroups(services)) return errorResponseOf(request, "UNSUPPORTED_VERSION");
    return authorized(services, request, context, ({ groupIds, includeTopologyDescription }) =>
      describeInSlices(services, context, groupIds, (some) =>
        services.groups.streams.describe(some, includeTopologyDescription),
      ),
    );
  },
  forward: authorized,
});

function authorized(
  services: Services,
  request: StreamsGroupDescribeRequest,
  context: RequestContext,
  next: Next<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>,
): MaybePromise<StreamsGroupDescribeResponse> {
  const groupIds = limitRepeats(request.groupIds);
  const denied = forbidden(services, context, "DESCRIBE", "GROUP", groupIds, itself);
  const forbiddenGroups = only(groupIds, denied, itself).map((groupId) =>
    describeStreamsError(groupId, "GROUP_AUTHORIZATION_FAILED", null),
  );
  const mayDescribe = (topic: string) => allows(services, context, "DESCRIBE", "TOPIC", topic);
  const visible = (group: DescribedGroup): DescribedGroup => {
    if (group.errorCode !== 0) return group;
    if (!topicsOf(group.topology?.subtopologies ?? []).every(mayDescribe)) {
      const message = "The described group uses topics that the client is not authorized to describe.";
      return describeStreamsError(group.groupId, "TOPIC_AUTHORIZATION_FAILED", message);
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

function errorResponseOf({ groupIds }: StreamsGroupDescribeRequest, error: ErrorName): StreamsGroupDescribeResponse {
  return { throttleTimeMs: 0, groups: groupIds.map((groupId) => describeStreamsError(groupId, error, null)) };
}
