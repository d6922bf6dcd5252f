/**
 * Handles the acknowledgements of ShareAcknowledge and ShareFetch, as KafkaApis.handleAcknowledgements does. Errors of
 * a partition in the order checked: UNKNOWN_TOPIC_ID, INVALID_REQUEST for malformed batches,
 * TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, then those of the leader: UNKNOWN_TOPIC_OR_PARTITION if no
 * member has fetched, INVALID_RECORD_STATE, INVALID_REQUEST, and those of the share coordinator.
 */

import { NameMap } from "../../../../base/name-map.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import { acknowledgeTypes } from "../../../../protocol/share-acknowledge-types.ts";
import { SHARE_VERSION } from "../../metadata/features.ts";
import { featureLevel, partitionOf } from "../../metadata/image.ts";
import type { Acknowledgement } from "../../share/partition/acknowledge.ts";
import type { RequestContext } from "../handler/api.ts";
import type { Services } from "../handler/services.ts";
import { allows, forbidden } from "../security/access.ts";

const MEMBER_ID_LENGTH_MAX = 36;
const RENEW = 4;

interface ShareRequest {
  readonly groupId: string | null;
  readonly memberId: string | null;
}

export interface AcknowledgeRequest {
  readonly isRenewAck: boolean;
  readonly topics: readonly {
    readonly topicId: string;
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly acknowledgementBatches: readonly Acknowledgement[];
    }[];
  }[];
}

export interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

/** @throws UNSUPPORTED_VERSION, INVALID_REQUEST, GROUP_AUTHORIZATION_FAILED */
export function memberOf(services: Services, { groupId, memberId }: ShareRequest, context: RequestContext): Member {
  if (featureLevel(services.image(), SHARE_VERSION) < 1) throw new KafkaError("UNSUPPORTED_VERSION");
  if (groupId === null) throw new KafkaError("INVALID_REQUEST");
  if (!allows(services, context, "READ", "GROUP", groupId)) throw new KafkaError("GROUP_AUTHORIZATION_FAILED");
  if (memberId === null || memberId === "" || memberId.length > MEMBER_ID_LENGTH_MAX) {
    throw new KafkaError("INVALID_REQUEST");
  }
  return { groupId, memberId };
}

/** The result for one partition. */
export interface Acknowledged {
  readonly topicId: string;
  /** Null where no topic has the id. */
  readonly topic: string | null;
  readonly partition: number;
  readonly error: ErrorName;
  readonly message: string | null;
}

interface PartitionAcks extends Pick<Acknowledged, "topicId" | "topic" | "partition"> {
  readonly batches: readonly Acknowledgement[];
}

/** Resolves when all acknowledgements are written. */
export function acknowledge(
  services: Services,
  request: AcknowledgeRequest,
  member: Member,
  context: RequestContext,
): Promise<Acknowledged[]> {
  const image = services.image();
  const acks = acksOf(request, (topicId) => image.topicsById.get(topicId)?.name ?? null);
  const denied = forbidden(services, context, "READ", "TOPIC", acks, ({ topic }) => topic);
  const mayRenew = context.apiVersion >= 2;
  const errorOf = ({ topic, partition, batches }: PartitionAcks): ErrorName | null => {
    if (topic === null) return "UNKNOWN_TOPIC_ID";
    if (!areValid(batches, mayRenew, request.isRenewAck)) return "INVALID_REQUEST";
    if (denied.has(topic)) return "TOPIC_AUTHORIZATION_FAILED";
    return partitionOf(image, topic, partition) === undefined ? "UNKNOWN_TOPIC_OR_PARTITION" : null;
  };
  const rejected: Acknowledged[] = [];
  const taken: Promise<Acknowledged>[] = [];
  const empty: Acknowledged[] = [];
  for (const each of acks) {
    const error = errorOf(each);
    if (error !== null) rejected.push(resultOf(each, error));
    else if (each.batches.length === 0) empty.push(resultOf(each, "NONE"));
    else taken.push(acknowledgeOne(services, member, each));
  }
  // As in Kafka, a partition without batches gets a result only if another partition was acknowledged.
  return Promise.all(taken).then((results) => (results.length === 0 ? rejected : [...results, ...rejected, ...empty]));
}

/** Never rejects, so the request still waits for its other partitions. */
async function acknowledgeOne(services: Services, member: Member, acks: PartitionAcks): Promise<Acknowledged> {
  try {
    const led = services.sharePartitions.get(member.groupId, acks);
    if (led === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
    await led.acknowledge(member.memberId, acks.batches);
    services.sharePartitions.countAcknowledged(acks.batches);
    return resultOf(acks, "NONE");
  } catch (cause) {
    if (cause instanceof KafkaError) return resultOf(acks, cause.error, cause.message);
    services.logger.error(`Acknowledgement for share group ${member.groupId} failed: ${cause}`);
    return resultOf(acks, "UNKNOWN_SERVER_ERROR");
  }
}

const resultOf = ({ topicId, topic, partition }: PartitionAcks, error: ErrorName, message: string | null = null) => ({
  topicId,
  topic,
  partition,
  error,
  message,
});

/** If a partition is repeated, its last entry wins. */
function acksOf({ topics }: AcknowledgeRequest, nameOf: (topicId: string) => string | null): PartitionAcks[] {
  const acks = new NameMap<PartitionAcks>();
  for (const { topicId, partitions } of topics) {
    const topic = nameOf(topicId);
    for (const { partitionIndex: partition, acknowledgementBatches: batches } of partitions) {
      acks.set(`${partition}:${topicId}`, { topicId, topic, partition, batches });
    }
  }
  return [...acks.values()];
}

/** The batches must ascend, and each must have one type, or one per offset. */
function areValid(batches: readonly Acknowledgement[], mayRenew: boolean, isRenewAck: boolean): boolean {
  let previousLast = -1;
  return batches.every(({ firstOffset, lastOffset, acknowledgeTypes: types }) => {
    const isInOrder = firstOffset <= lastOffset && firstOffset >= previousLast;
    previousLast = lastOffset;
    const isCounted = types.length === 1 || (types.length > 1 && lastOffset - firstOffset === types.length - 1);
    const typeMax = mayRenew && isRenewAck ? RENEW : RENEW - 1;
    return (
      isInOrder &&
      isCounted &&
      types.every(
        (type) =>
          (type >= 0 && type <= typeMax) || type === acknowledgeTypes.giveBack || type === acknowledgeTypes.fail,
      )
    );
  });
}
