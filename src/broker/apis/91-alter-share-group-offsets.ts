/**
 * AlterShareGroupOffsets (key 91), v0: sets the start offsets of an empty share group (KIP-932).
 * Errors in the order checked: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE,
 * INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND (another kind of group),
 * NON_EMPTY_GROUP; of a partition: TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, and those of the share
 * coordinator.
 */

import { ZERO_UUID } from "../../../base/uuid.ts";
import { errors, KafkaError } from "../../../protocol/errors.ts";
import {
  AlterShareGroupOffsets,
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsRequestTopic,
  type AlterShareGroupOffsetsResponse,
  type AlterShareGroupOffsetsResponseTopic,
} from "../../../protocol/generated/alter-share-group-offsets.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { resetShareGroup } from "./groups/offset-resets.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { allows, forbidden, inHandler } from "./security/access.ts";
import { errorFields, requireShareGroups } from "./share/share-groups.ts";

export const alterShareGroupOffsets = api({
  message: AlterShareGroupOffsets,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "READ"), inHandler("TOPIC", "READ")],
  errorResponse: (_, errorCode, message) => ({ throttleTimeMs: 0, ...errorFields(errorCode, message), responses: [] }),
  handle(services, request, context) {
    requireShareGroups(services);
    return authorized(services, request, context, (allowed) => resetShareGroup(services, allowed, context));
  },
  forward: authorized,
});

function authorized(
  services: Services,
  request: AlterShareGroupOffsetsRequest,
  context: RequestContext,
  next: Next<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>,
): MaybePromise<AlterShareGroupOffsetsResponse> {
  const { groupId, topics } = request;
  if (!allows(services, context, "READ", "GROUP", groupId)) throw new KafkaError("GROUP_AUTHORIZATION_FAILED");
  const denied = forbidden(services, context, "READ", "TOPIC", topics, ({ topicName }) => topicName);
  const { topicsByName } = services.image();
  const isAlterable = ({ topicName }: AlterShareGroupOffsetsRequestTopic) =>
    !denied.has(topicName) && topicsByName.has(topicName);
  const rejected = topics
    .filter((topic) => !isAlterable(topic))
    .map((topic): AlterShareGroupOffsetsResponseTopic => {
      const isDenied = denied.has(topic.topicName);
      const error = errors[isDenied ? "TOPIC_AUTHORIZATION_FAILED" : "UNKNOWN_TOPIC_OR_PARTITION"];
      return {
        topicName: topic.topicName,
        topicId: topicsByName.get(topic.topicName)?.id ?? ZERO_UUID,
        partitions: topic.partitions.map(({ partitionIndex }) => {
          return { partitionIndex, errorCode: error.code, errorMessage: error.message };
        }),
      };
    });
  return andThen(next({ groupId, topics: topics.filter(isAlterable) }), (altered) => withRejected(altered, rejected));
}

/** A top-level error replaces the partitions' errors. */
function withRejected(
  altered: AlterShareGroupOffsetsResponse,
  rejected: readonly AlterShareGroupOffsetsResponseTopic[],
): AlterShareGroupOffsetsResponse {
  return altered.errorCode === 0 ? { ...altered, responses: [...rejected, ...altered.responses] } : altered;
}
