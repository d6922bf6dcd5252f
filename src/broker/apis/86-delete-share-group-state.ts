/**
 * DeleteShareGroupState (key 86), v0: the group coordinator deletes a share partition's delivery state (KIP-932).
 * Between nodes only.
 * CLUSTER_AUTHORIZATION_FAILED for all; of each partition in the order checked (ShareCoordinatorShard):
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_REQUEST (a negative partition), UNKNOWN_TOPIC_OR_PARTITION.
 */
import { errorName } from "../../../protocol/errors.ts";
import { DeleteShareGroupState } from "../../../protocol/generated/delete-share-group-state.ts";
import { SHARE_GROUP_STATE } from "../metadata/topic-names.ts";
import { deleteState, failures } from "../share/state/apis.ts";
import { api } from "./handler/api.ts";
import { onCluster, withoutDetail } from "./security/access.ts";

export const deleteShareGroupState = api({
  message: DeleteShareGroupState,
  isFromNode: () => true,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => SHARE_GROUP_STATE,
  access: [withoutDetail(onCluster("CLUSTER_ACTION"))],
  errorResponse: (request, errorCode) => failures(deleteState, request, errorName(errorCode)),
  handle: ({ shareState }, request) => shareState.delete(request),
});
