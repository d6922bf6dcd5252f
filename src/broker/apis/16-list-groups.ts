/**
 * ListGroups (key 16), v0-5: the groups that this node coordinates. v3 flexible, v4 states (KIP-518), v5 types
 * (KIP-848).
 * Errors: COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS.
 */

import type { Steps } from "../../../base/slices.ts";
import { CLUSTER_NAME } from "../../../protocol/acls.ts";
import {
  ListGroups,
  type ListGroupsRequest,
  type ListGroupsResponse,
  writeListedGroup,
} from "../../../protocol/generated/list-groups.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { filterAndEncode, withEncodedArray } from "./responses/large-arrays.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { allows, inHandler } from "./security/access.ts";

export const listGroups = api({
  message: withEncodedArray(ListGroups, "groups"),
  versions: [0, 5],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("CLUSTER", "DESCRIBE"), inHandler("GROUP", "DESCRIBE")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, groups: [] }),
  handle: (services, request, context) =>
    authorized(services, request, context, (allowed) => services.groups.listGroups(allowed)),
  forward: authorized,
});

function authorized(
  services: Services,
  request: ListGroupsRequest,
  context: RequestContext,
  next: Next<ListGroupsRequest, ListGroupsResponse>,
): MaybePromise<ListGroupsResponse> {
  const seesAll = allows(services, context, "DESCRIBE", "CLUSTER", CLUSTER_NAME, true);
  function* steps(listed: ListGroupsResponse): Steps<ListGroupsResponse> {
    const groups = yield* filterAndEncode(
      listed.groups,
      ({ groupId }) => seesAll || allows(services, context, "DESCRIBE", "GROUP", groupId, true),
      (to, group) => writeListedGroup(to, group, context.apiVersion),
    );
    return { ...listed, groups };
  }
  return andThen(next(request), (listed) => respondInSlices(services.clock, context, steps(listed)));
}
