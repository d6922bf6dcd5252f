/**
 * ReadShareGroupState (key 84), v0: a partition's leader reads a share partition's delivery state, and fences earlier
 * leaders (KIP-932). Between nodes only.
 * CLUSTER_AUTHORIZATION_FAILED for all; of each partition in the order checked (ShareCoordinatorShard):
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_REQUEST (a negative partition, or none that was initialized),
 * FENCED_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.
 */
import { errorName } from "../../../protocol/errors.ts";
import { ReadShareGroupState } from "../../../protocol/generated/read-share-group-state.ts";
import { SHARE_GROUP_STATE } from "../metadata/topic-names.ts";
import { failures, readState } from "../share/state/apis.ts";
import { api } from "./handler/api.ts";
import { onCluster, withoutDetail } from "./security/access.ts";

export const readShareGroupState = api({
  message: ReadShareGroupState,
  isFromNode: () => true,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => SHARE_GROUP_STATE,
  access: [withoutDetail(onCluster("CLUSTER_ACTION"))],
  errorResponse: (request, errorCode) => failures(readState, request, errorName(errorCode)),
  handle: ({ shareState }, request) => shareState.read(request),
});
