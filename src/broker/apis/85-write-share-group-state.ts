/**
 * WriteShareGroupState (key 85), v0-1: a partition's leader writes a share partition's delivery state (KIP-932). v1 the
 * count of completed records (KIP-1226). Between nodes only.
 * CLUSTER_AUTHORIZATION_FAILED for all; of each partition in the order checked (ShareCoordinatorShard):
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_REQUEST (a negative partition, or none that was initialized),
 * FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.
 */
import { errorName } from "../../../protocol/errors.ts";
import { WriteShareGroupState } from "../../../protocol/generated/write-share-group-state.ts";
import { SHARE_GROUP_STATE } from "../metadata/topic-names.ts";
import { failures, writeState } from "../share/state/apis.ts";
import { api } from "./handler/api.ts";
import { onCluster, withoutDetail } from "./security/access.ts";

export const writeShareGroupState = api({
  message: WriteShareGroupState,
  isFromNode: () => true,
  versions: [0, 1],
  listeners: ["broker"],
  coordinator: () => SHARE_GROUP_STATE,
  access: [withoutDetail(onCluster("CLUSTER_ACTION"))],
  errorResponse: (request, errorCode) => failures(writeState, request, errorName(errorCode)),
  handle: ({ shareState }, request) => shareState.write(request),
});
