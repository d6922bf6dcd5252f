/**
 * DescribeShareGroupOffsets (key 90), v0-1: the start offsets of share groups (KIP-932). v1 their lag (KIP-1226).
 * Errors of a group: UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR; of a
 * partition: TOPIC_AUTHORIZATION_FAILED, and those of its leader. A group, a topic or a partition without offsets is
 * not an error.
 */

import { ZERO_UUID } from "../../../base/uuid.ts";
import { type ErrorName, errors } from "../../../protocol/errors.ts";
import {
  DescribeShareGroupOffsets,
  type DescribeShareGroupOffsetsRequestGroup,
  type DescribeShareGroupOffsetsRequestTopic,
  type DescribeShareGroupOffsetsResponseGroup,
  type DescribeShareGroupOffsetsResponseTopic,
} from "../../../protocol/generated/describe-share-group-offsets.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { allows, forbidden, inHandler, only, without } from "./security/access.ts";
import { errorFields, servesShareGroups } from "./share/share-groups.ts";

type Described = DescribeShareGroupOffsetsResponseGroup;
type Describe = Next<DescribeShareGroupOffsetsRequestGroup, Described>;

export const describeShareGroupOffsets = api({
  message: DescribeShareGroupOffsets,
  versions: [0, 1],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [inHandler("GROUP", "DESCRIBE"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: ({ groups }, errorCode, message) => ({
    throttleTimeMs: 0,
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], ...errorFields(errorCode, message) })),
  }),
  async handle(services, request, context) {
    const next: Describe = (allowed) => services.groups.share.describeOffsets(allowed);
    const described = request.groups.map(async (group) =>
      servesShareGroups(services) ? authorized(services, group, context, next) : bare(group, "UNSUPPORTED_VERSION"),
    );
    return { throttleTimeMs: 0, groups: await Promise.all(described) };
  },
  async forward(services, request, context, send) {
    const next: Describe = async (allowed) =>
      (await send({ groups: [allowed] })).groups[0] ?? bare(allowed, "UNKNOWN_SERVER_ERROR");
    const described = request.groups.map((group) => authorized(services, group, context, next));
    return { throttleTimeMs: 0, groups: await Promise.all(described) };
  },
});

function bare({ groupId }: DescribeShareGroupOffsetsRequestGroup, error: ErrorName): Described {
  return { groupId, topics: [], errorCode: errors[error].code, errorMessage: null };
}

async function authorized(
  services: Services,
  group: DescribeShareGroupOffsetsRequestGroup,
  context: RequestContext,
  next: Describe,
): Promise<Described> {
  const { groupId, topics } = group;
  if (!allows(services, context, "DESCRIBE", "GROUP", groupId)) return bare(group, "GROUP_AUTHORIZATION_FAILED");
  const nameOf = ({ topicName }: { readonly topicName: string }): string => topicName;
  if (topics === null) {
    const described = await next(group);
    const denied = forbidden(services, context, "DESCRIBE", "TOPIC", described.topics, nameOf);
    return { ...described, topics: without(described.topics, denied, nameOf) };
  }
  if (topics.length === 0) return bare(group, "NONE");
  const denied = forbidden(services, context, "DESCRIBE", "TOPIC", topics, nameOf);
  const allowed = without(topics, denied, nameOf);
  const described = await next({ groupId, topics: allowed });
  if (described.errorCode !== 0) return described;
  return { ...described, topics: [...described.topics, ...only(topics, denied, nameOf).map(forbiddenTopic)] };
}

function forbiddenTopic(topic: DescribeShareGroupOffsetsRequestTopic): DescribeShareGroupOffsetsResponseTopic {
  const { code: errorCode, message: errorMessage } = errors.TOPIC_AUTHORIZATION_FAILED;
  return {
    topicName: topic.topicName,
    topicId: ZERO_UUID,
    partitions: topic.partitions.map((partitionIndex) => {
      return { partitionIndex, startOffset: -1, leaderEpoch: 0, lag: -1, errorCode, errorMessage };
    }),
  };
}
