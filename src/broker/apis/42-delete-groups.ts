/**
 * DeleteGroups (key 42), v0-3: deletes empty groups and their offsets. v2 flexible, v3 an error message for each group,
 * which Apache fills only for its topology description plugin.
 * Errors of a group: COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND,
 * NON_EMPTY_GROUP.
 */

import { hashMapOrder } from "../../../base/java-hash.ts";
import { distinct } from "../../../base/name-map.ts";
import { code } from "../../../protocol/errors.ts";
import {
  DeleteGroups,
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
} from "../../../protocol/generated/delete-groups.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { inCoordinatorOrder } from "./responses/response-order.ts";
import { forbidden, inHandler, itself, without } from "./security/access.ts";

export const deleteGroups = api({
  message: DeleteGroups,
  versions: [0, 3],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DELETE")],
  errorResponse: (request, errorCode) => ({
    throttleTimeMs: 0,
    results: request.groupsNames.map((groupId) => ({ groupId, errorCode, errorMessage: null })),
  }),
  handle: (services, request, context) =>
    authorized(services, request, context, ({ groupsNames }) => {
      const deleted = services.groups.deleteGroups(inCoordinatorOrder(services, groupsNames, hashMapOrder));
      return andThen(deleted, (results) => ({ throttleTimeMs: 0, results }));
    }),
  forward: authorized,
});

function authorized(
  services: Services,
  request: DeleteGroupsRequest,
  context: RequestContext,
  next: Next<DeleteGroupsRequest, DeleteGroupsResponse>,
): MaybePromise<DeleteGroupsResponse> {
  const names = distinct(request.groupsNames);
  const denied = forbidden(services, context, "DELETE", "GROUP", names, itself);
  const rejected = [...denied].map((groupId) => ({
    groupId,
    errorCode: code("GROUP_AUTHORIZATION_FAILED"),
    errorMessage: null,
  }));
  const deleted = next({ groupsNames: without(names, denied, itself) });
  return andThen(deleted, ({ results }) => ({ throttleTimeMs: 0, results: [...results, ...rejected] }));
}
