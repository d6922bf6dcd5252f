/**
 * StreamsGroupTopologyDescriptionUpdate (key 93), v0: a member sends a readable description of its topology (KIP-1331).
 * Apache passes it to a Java plugin and ships none. This broker responds as Apache does without one, and its heartbeat
 * responses never request a description.
 * Errors in the order checked: UNSUPPORTED_VERSION (no streams groups), GROUP_AUTHORIZATION_FAILED,
 * UNSUPPORTED_VERSION (no plugin).
 */
import { code, type ErrorName } from "../../../protocol/errors.ts";
import {
  StreamsGroupTopologyDescriptionUpdate,
  type StreamsGroupTopologyDescriptionUpdateResponse,
} from "../../../protocol/generated/streams-group-topology-description-update.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { servesStreamsGroups } from "./groups/streams-groups.ts";
import { api } from "./handler/api.ts";
import { allows, inHandler } from "./security/access.ts";

export const streamsGroupTopologyDescriptionUpdate = api({
  message: StreamsGroupTopologyDescriptionUpdate,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "READ")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: null }),
  handle(services, { groupId }, context) {
    if (!servesStreamsGroups(services)) return rejected("UNSUPPORTED_VERSION", null);
    if (!allows(services, context, "READ", "GROUP", groupId)) return rejected("GROUP_AUTHORIZATION_FAILED", null);
    return rejected("UNSUPPORTED_VERSION", "The broker has no streams group topology description plugin configured.");
  },
});

function rejected(error: ErrorName, errorMessage: string | null): StreamsGroupTopologyDescriptionUpdateResponse {
  return { throttleTimeMs: 0, errorCode: code(error), errorMessage };
}
