/**
 * DeleteShareGroupOffsets (key 92), v0: deletes an empty share group's offsets for some topics (KIP-932).
 * Errors in the order checked: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE,
 * INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP; of a topic:
 * TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, and those of the share coordinator.
 */
import { ZERO_UUID } from "../../../base/uuid.ts";
import { errors, KafkaError } from "../../../protocol/errors.ts";
import {
  DeleteShareGroupOffsets,
  type DeleteShareGroupOffsetsRequestTopic,
} from "../../../protocol/generated/delete-share-group-offsets.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api } from "./handler/api.ts";
import { allows, forbidden, inHandler, only, without } from "./security/access.ts";
import { errorFields, requireShareGroups } from "./share/share-groups.ts";

export const deleteShareGroupOffsets = api({
  message: DeleteShareGroupOffsets,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DELETE"), inHandler("TOPIC", "READ")],
  errorResponse: (_, errorCode, message) => ({ throttleTimeMs: 0, ...errorFields(errorCode, message), responses: [] }),
  async handle(services, { groupId, topics }, context) {
    requireShareGroups(services);
    if (!allows(services, context, "DELETE", "GROUP", groupId)) throw new KafkaError("GROUP_AUTHORIZATION_FAILED");
    const denied = forbidden(services, context, "READ", "TOPIC", topics, nameOf);
    const { code: errorCode, message: errorMessage } = errors.TOPIC_AUTHORIZATION_FAILED;
    const rejected = only(topics, denied, nameOf).map(({ topicName }) => {
      return { topicName, topicId: ZERO_UUID, errorCode, errorMessage };
    });
    const deleted = await services.groups.share.deleteOffsets({ groupId, topics: without(topics, denied, nameOf) });
    // A top-level error replaces the topics' errors.
    return deleted.errorCode === 0 ? { ...deleted, responses: [...rejected, ...deleted.responses] } : deleted;
  },
});

const nameOf = ({ topicName }: DeleteShareGroupOffsetsRequestTopic): string => topicName;
