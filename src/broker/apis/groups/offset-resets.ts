/** Logs and remembers the offsets that a reset replaces, whichever tool sends it. */
import { NameMap, NameSet } from "../../../../base/name-map.ts";
import type {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "../../../../protocol/generated/alter-share-group-offsets.ts";
import type { OffsetCommitRequest, OffsetCommitResponse } from "../../../../protocol/generated/offset-commit.ts";
import { MIRROR_SETTING } from "../../config/rows/own-topic.ts";
import type { RequestContext } from "../handler/api.ts";
import { andThen, type MaybePromise } from "../handler/forwarding.ts";
import type { Services } from "../handler/services.ts";

const OFFSETS_PER_LINE = 100;

interface PartitionFields {
  readonly partitionIndex: number;
  readonly committedOffset?: number;
  readonly startOffset?: number;
  readonly errorCode?: number;
}

/** The shape that the requests and responses of both kinds of group share. */
type TopicList = readonly {
  readonly name?: string;
  readonly topicName?: string;
  readonly partitions: readonly PartitionFields[];
}[];

export function commitOrReset(
  services: Services,
  request: OffsetCommitRequest,
  context: RequestContext,
): MaybePromise<OffsetCommitResponse> {
  const { groups, clock, config } = services;
  const { groupId, topics } = request;
  const isReset =
    request.generationIdOrMemberEpoch < 0 &&
    topics.some(({ name }) => config.topic(name).get(MIRROR_SETTING) === null) && // mirrors copy offsets regularly
    groups.resets.mayBeReset(groupId, context.clientId ?? "", clock.ticksMs());
  if (!isReset) return groups.commitOffsets(request, context);
  const fetched = groups.fetchOffsets({ groupId, memberId: null, memberEpoch: -1, topics: null }, false, context);
  return andThen(groups.commitOffsets(request, context), (response) =>
    andThen(fetched, (before) => {
      noteReset(services, context, groupId, { before: before.topics, wanted: topics, results: response.topics });
      return response;
    }),
  );
}

export async function resetShareGroup(
  services: Services,
  request: AlterShareGroupOffsetsRequest,
  context: RequestContext,
): Promise<AlterShareGroupOffsetsResponse> {
  const { groupId, topics } = request;
  const before = await services.groups.share.describeOffsets({ groupId, topics: null });
  const response = await services.groups.share.alterOffsets(request);
  noteReset(services, context, groupId, { before: before.topics, wanted: topics, results: response.responses });
  return response;
}

/** Without the partitions that have an error. */
function partitionsIn(topics: TopicList): { key: string; topic: string; partition: number; offset: number }[] {
  return topics.flatMap(({ name, topicName: topic = name ?? "", partitions }) =>
    partitions
      .filter(({ errorCode = 0 }) => errorCode === 0)
      .map(({ partitionIndex: partition, committedOffset, startOffset }) => {
        return { key: `${topic},${partition}`, topic, partition, offset: committedOffset ?? startOffset ?? -1 };
      }),
  );
}

function noteReset(
  { groups, logger, image }: Services,
  { principal }: RequestContext,
  groupId: string,
  lists: Record<"before" | "wanted" | "results", TopicList>,
): void {
  const before = new NameMap<number>();
  for (const { key, offset } of partitionsIn(lists.before)) before.set(key, offset);
  const accepted = new NameSet(partitionsIn(lists.results).map(({ key }) => key));
  const offsets = partitionsIn(lists.wanted).flatMap(({ key, ...wanted }) => {
    const previous = before.get(key) ?? -1;
    const topicId = image().topicsByName.get(wanted.topic)?.id;
    before.delete(key); // a request may repeat a partition
    const isChanged = accepted.has(key) && previous >= 0 && previous !== wanted.offset;
    return isChanged && topicId !== undefined ? [{ ...wanted, topicId, previous }] : [];
  });
  if (offsets.length === 0) return;
  groups.resets.last.set(groupId, { offsets });
  const rows = offsets.map(({ topic, partition, previous }) => `${topic},${partition},${previous}`);
  for (let at = 0; at < rows.length; at += OFFSETS_PER_LINE) {
    const former = rows.slice(at, at + OFFSETS_PER_LINE).join(" ");
    logger.info(
      `${principal} set offsets of group ${groupId} from outside the group. The former offsets were: ${former}`,
    );
  }
}
