/**
 * ReadShareGroupStateSummary (key 87), v0-1: the group coordinator reads the start offset of a share partition
 * (KIP-932). v1 the count of completed records (KIP-1226). Between nodes only.
 * CLUSTER_AUTHORIZATION_FAILED for all; of each partition in the order checked (ShareCoordinatorShard):
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_REQUEST (a negative partition), UNKNOWN_TOPIC_OR_PARTITION.
 */
import { errorName } from "../../../protocol/errors.ts";
import { ReadShareGroupStateSummary } from "../../../protocol/generated/read-share-group-state-summary.ts";
import { SHARE_GROUP_STATE } from "../metadata/topic-names.ts";
import { failures, readSummary } from "../share/state/apis.ts";
import { api } from "./handler/api.ts";
import { onCluster, withoutDetail } from "./security/access.ts";

export const readShareGroupStateSummary = api({
  message: ReadShareGroupStateSummary,
  isFromNode: () => true,
  versions: [0, 1],
  listeners: ["broker"],
  coordinator: () => SHARE_GROUP_STATE,
  access: [withoutDetail(onCluster("CLUSTER_ACTION"))],
  errorResponse: (request, errorCode) => failures(readSummary, request, errorName(errorCode)),
  handle: ({ shareState }, request) => shareState.readSummary(request),
});
