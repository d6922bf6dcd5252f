/**
 * InitializeShareGroupState (key 83), v0: the group coordinator sets or resets the start offset of a share partition
 * (KIP-932). Between nodes only.
 * CLUSTER_AUTHORIZATION_FAILED for all; of each partition in the order checked (ShareCoordinatorShard):
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_REQUEST (a negative partition), FENCED_STATE_EPOCH,
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
import { errorName } from "../../../protocol/errors.ts";
import { InitializeShareGroupState } from "../../../protocol/generated/initialize-share-group-state.ts";
import { SHARE_GROUP_STATE } from "../metadata/topic-names.ts";
import { failures, initializeState } from "../share/state/apis.ts";
import { api } from "./handler/api.ts";
import { onCluster, withoutDetail } from "./security/access.ts";

export const initializeShareGroupState = api({
  message: InitializeShareGroupState,
  isFromNode: () => true,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => SHARE_GROUP_STATE,
  access: [withoutDetail(onCluster("CLUSTER_ACTION"))],
  errorResponse: (request, errorCode) => failures(initializeState, request, errorName(errorCode)),
  handle: ({ shareState }, request) => shareState.initialize(request),
});
