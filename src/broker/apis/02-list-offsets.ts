/**
 * ListOffsets (key 2), v1-11: the offset for a timestamp, or for a special value: -1 latest, -2 earliest, -3 the
 * largest timestamp (v7, KIP-734), -4 earliest local (v8, KIP-405), -5 latest tiered (v9, KIP-1005), -6 earliest
 * pending upload (v11, KIP-1023). v2 isolation level, v4 leader epoch, v6 flexible, v10 timeout for remote reads.
 * Without tiered storage -4 is -2, and -5 and -6 return -1. Errors in the order checked (ReplicaManager.fetchOffset):
 * INVALID_REQUEST for a duplicate partition, UNSUPPORTED_VERSION for a special value that the version lacks,
 * UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH,
 * OFFSET_NOT_AVAILABLE (LEADER_NOT_AVAILABLE before v5).
 */

import { NameMap, NameSet, type Names } from "../../../base/name-map.ts";
import { inParallelSlices } from "../../../base/parallel.ts";
import { atOnce, type Steps } from "../../../base/slices.ts";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import {
  ListOffsets,
  type ListOffsetsPartition,
  type ListOffsetsPartitionResponse,
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  type ListOffsetsTopic,
  type ListOffsetsTopicResponse,
} from "../../../protocol/generated/list-offsets.ts";
import type { TimestampedOffset } from "../../../storage/segment/log-read.ts";
import { errorNameOf } from "../partition/error-codes.ts";
import { visibleEnd } from "../partition/fetch/read.ts";
import { whenAcknowledgedVisible } from "../partition/leader/acknowledged.ts";
import { isRemote, type RemoteTier } from "../partition/remote-tier.ts";
import type { Replica } from "../partition/replica.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { forbidden, inHandler, only, without } from "./security/access.ts";

const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;

/** The version that introduced each special timestamp. */
const specialTimestampSince: ReadonlyMap<number, number> = new Map([
  [EARLIEST, 1],
  [LATEST, 1],
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11],
]);

const CONSUMER = -1;
const DEBUGGING = -2;
const READ_COMMITTED = 1;
const PARTITIONS_PER_STEP = 256;

export const listOffsets = api({
  message: ListOffsets,
  versions: [1, 11],
  listeners: ["broker"],
  access: [inHandler("TOPIC", "DESCRIBE")],
  errorResponse: (request, errorCode) => ({
    throttleTimeMs: 0,
    topics: errorTopics(request.topics, errorCode),
  }),
  handle: (services, request, context) =>
    authorized(services, request, context, (allowed) => lookUp(services, allowed, context)),
  forward: authorized,
});

function authorized(
  services: Services,
  request: ListOffsetsRequest,
  context: RequestContext,
  next: Next<ListOffsetsRequest, ListOffsetsResponse>,
): MaybePromise<ListOffsetsResponse> {
  const denied = forbidden(services, context, "DESCRIBE", "TOPIC", request.topics, nameOf);
  const rejected = errorTopics(only(request.topics, denied, nameOf), code("TOPIC_AUTHORIZATION_FAILED"));
  const found = next({ ...request, topics: without(request.topics, denied, nameOf) });
  return andThen(found, ({ topics }) => ({ throttleTimeMs: 0, topics: [...topics, ...rejected] }));
}

function lookUp(
  services: Services,
  request: ListOffsetsRequest,
  context: RequestContext,
): MaybePromise<ListOffsetsResponse> {
  const respond = (prepared: Prepared): MaybePromise<ListOffsetsResponse> => {
    const steps = responseOf(services, request, context.apiVersion, prepared);
    // During a pause, local retention could delete records that no remote search has covered.
    return searchesTieredLog(services, request) ? atOnce(steps) : respondInSlices(services.clock, context, steps);
  };
  const prepareAndRespond = () => {
    const preparations = preparationsFor(services, request);
    const prepared: Prepared = { failures: new Map(), remote: new Map() };
    return preparations.length === 0
      ? respond(prepared)
      : prepare(services, preparations, prepared).then(() => respond(prepared));
  };
  const syncs = whenAcknowledgedVisible(services.clock, readToHighWatermark(services, request));
  return syncs === null ? prepareAndRespond() : syncs.then(prepareAndRespond);
}

function searchesTieredLog({ replicas }: Services, { topics }: ListOffsetsRequest): boolean {
  return topics.some(({ name, partitions }) =>
    partitions.some(
      ({ timestamp, partitionIndex }) => timestamp >= 0 && Boolean(replicas.get(name, partitionIndex)?.tier),
    ),
  );
}

/** The partitions for which the response depends on the high watermark. */
function readToHighWatermark({ replicas }: Services, request: ListOffsetsRequest): (Replica | undefined)[] {
  if (request.replicaId !== CONSUMER) return [];
  return request.topics.flatMap(({ name, partitions }) =>
    partitions.filter((each) => each.timestamp !== EARLIEST).map((each) => replicas.get(name, each.partitionIndex)),
  );
}

interface Prepared {
  /** Errors from preparing a lookup. */
  readonly failures: Map<ListOffsetsPartition, unknown>;
  /** What lookups by timestamp found in the remote tier. */
  readonly remote: Map<ListOffsetsPartition, TimestampedOffset | null>;
}

function* responseOf(
  { replicas }: Services,
  request: ListOffsetsRequest,
  version: number,
  { failures, remote }: Prepared,
): Steps<ListOffsetsResponse> {
  const duplicates = yield* duplicatePartitions(request);
  const topics: ListOffsetsTopicResponse[] = [];
  let visited = 0;
  for (const { name, partitions } of request.topics) {
    const seen = new NameSet<number>();
    const results: ListOffsetsPartitionResponse[] = [];
    for (const partition of partitions) {
      if (++visited % PARTITIONS_PER_STEP === 0) yield;
      const { partitionIndex: index } = partition;
      if (seen.has(index)) continue;
      seen.add(index);
      const replicaOf = () => {
        if (failures.has(partition)) throw failures.get(partition);
        return replicas.online(name, index);
      };
      if (duplicates.get(name)?.has(index)) results.push(unknown(index, "INVALID_REQUEST"));
      else if (!isServed(partition.timestamp, version)) results.push(unknown(index, "UNSUPPORTED_VERSION"));
      else results.push(resultOrError(replicaOf, request, partition, version, remote.get(partition) ?? null));
    }
    topics.push({ name, partitions: results });
  }
  return { throttleTimeMs: 0, topics };
}

/** What must be loaded before a lookup by timestamp: the max timestamps of local segments, or remote batches. */
interface Preparation {
  readonly partition: ListOffsetsPartition;
  readonly run: (() => Promise<void>) | null;
  readonly searchRemote: (() => Promise<TimestampedOffset | null>) | null;
}

function preparationsFor(
  { replicas, config }: Services,
  { topics, replicaId, timeoutMs }: ListOffsetsRequest,
): Preparation[] {
  const preparations: Preparation[] = [];
  for (const { name, partitions } of topics) {
    for (const partition of partitions) {
      const { partitionIndex, timestamp, currentLeaderEpoch } = partition;
      if (timestamp < 0 && timestamp !== MAX_TIMESTAMP) continue;
      try {
        const replica = replicas.online(name, partitionIndex);
        replica.check(currentLeaderEpoch, replicaId !== DEBUGGING);
        const run = replica.log.prepareTimestampLookup(
          timestamp === MAX_TIMESTAMP ? Number.POSITIVE_INFINITY : timestamp,
        );
        const tier = isRemote(replica, replica.log.logStartOffset) ? replica.tier : null;
        const waitMs = timeoutMs > 0 ? timeoutMs : config.get("remote.list.offsets.request.timeout.ms");
        const searchRemote = tier === null ? null : () => searchTier(tier, replica, timestamp, waitMs);
        if (run !== null || searchRemote !== null) preparations.push({ partition, run, searchRemote });
      } catch {
        // `resultOrError` reports the error.
      }
    }
  }
  return preparations;
}

/** Null leaves the lookup to the local log. */
async function searchTier(
  tier: RemoteTier,
  replica: Replica,
  timestamp: number,
  waitMs: number,
): Promise<TimestampedOffset | null> {
  if (timestamp !== MAX_TIMESTAMP) return tier.offsetForTimestamp(replica, timestamp, waitMs);
  const largest = tier.maxTimestamp(replica);
  const isLocal = largest <= (replica.log.offsetOfMaxTimestamp()?.timestamp ?? -1);
  return isLocal ? null : tier.offsetForTimestamp(replica, largest, waitMs);
}

/**
 * Local logs are loaded one at a time, so that they do not block other requests. The remote searches run last, so they
 * cover whatever local retention has deleted in the meantime.
 */
async function prepare(
  { clock }: Services,
  preparations: readonly Preparation[],
  { failures, remote }: Prepared,
): Promise<void> {
  await inParallelSlices(preparations, 1, clock, async ({ partition, run }) => {
    await run?.().catch((cause) => failures.set(partition, cause));
  });
  await Promise.all(
    preparations.map(({ partition, searchRemote }) =>
      searchRemote?.().then(
        (match) => remote.set(partition, match),
        (cause) => failures.set(partition, cause),
      ),
    ),
  );
}

const nameOf = ({ name }: ListOffsetsTopic): string => name;

const isServed = (timestamp: number, version: number): boolean =>
  timestamp >= 0 || (specialTimestampSince.get(timestamp) ?? Number.POSITIVE_INFINITY) <= version;

/** By topic, the partitions that the request names more than once. */
function* duplicatePartitions(request: ListOffsetsRequest): Steps<ReadonlyMap<string, Names<number>>> {
  let visited = 0;
  const seen = new NameMap<NameSet<number>>();
  const duplicates = new NameMap<NameSet<number>>();
  for (const { name, partitions } of request.topics) {
    const ofTopic = seen.get(name) ?? new NameSet<number>();
    seen.set(name, ofTopic);
    for (const { partitionIndex } of partitions) {
      if (++visited % PARTITIONS_PER_STEP === 0) yield;
      if (!ofTopic.has(partitionIndex)) ofTopic.add(partitionIndex);
      else duplicates.set(name, (duplicates.get(name) ?? new NameSet<number>()).add(partitionIndex));
    }
  }
  return duplicates;
}

function resultOrError(
  replicaOf: () => Replica,
  request: ListOffsetsRequest,
  partition: ListOffsetsPartition,
  version: number,
  remote: TimestampedOffset | null,
): ListOffsetsPartitionResponse {
  try {
    const replica = replicaOf();
    replica.check(partition.currentLeaderEpoch, request.replicaId !== DEBUGGING);
    return lookUpPartition(replica, request, partition, remote);
  } catch (cause) {
    const name = errorNameOf(cause);
    const old = name === "OFFSET_NOT_AVAILABLE" && version < 5;
    return unknown(partition.partitionIndex, old ? "LEADER_NOT_AVAILABLE" : name);
  }
}

function lookUpPartition(
  replica: Replica,
  { replicaId, isolationLevel }: ListOffsetsRequest,
  { partitionIndex, timestamp }: ListOffsetsPartition,
  remote: TimestampedOffset | null,
): ListOffsetsPartitionResponse {
  const { log } = replica;
  const ofClient = replicaId === CONSUMER;
  const isolation = !ofClient ? "logEnd" : isolationLevel === READ_COMMITTED ? "committed" : "highWatermark";
  const end = visibleEnd(replica, isolation);
  const at = (offset: number) => found(partitionIndex, -1, offset, log.epochs.epochFor(offset) ?? -1);
  switch (timestamp) {
    case LATEST:
      if (ofClient) replica.checkHighWatermarkKnown();
      return found(partitionIndex, -1, end, replica.leaderEpoch);
    case EARLIEST:
      return at(log.logStartOffset);
    case EARLIEST_LOCAL:
      return at(log.localLogStartOffset);
    case LATEST_TIERED:
      return at(replica.tier?.lastCopiedOffset(replica) ?? -1);
    case EARLIEST_PENDING_UPLOAD: {
      if (replica.tier === null) return at(-1);
      const withoutUploads = isRemote(replica, log.logStartOffset) ? -1 : log.logStartOffset;
      return at(replica.tier.copiedEndOffset(replica) ?? withoutUploads);
    }
  }
  const match: TimestampedOffset | null =
    remote ?? (timestamp === MAX_TIMESTAMP ? log.offsetOfMaxTimestamp() : log.offsetForTimestamp(timestamp));
  if (match !== null && match.offset < end) {
    return found(partitionIndex, match.timestamp, match.offset, match.leaderEpoch ?? -1);
  }
  if (ofClient) replica.checkHighWatermarkKnown();
  return unknown(partitionIndex, "NONE");
}

const found = (
  partitionIndex: number,
  timestamp: number,
  offset: number,
  leaderEpoch: number,
): ListOffsetsPartitionResponse => ({ partitionIndex, errorCode: 0, timestamp, offset, leaderEpoch });

const unknown = (partitionIndex: number, error: ErrorName): ListOffsetsPartitionResponse => ({
  partitionIndex,
  errorCode: code(error),
  timestamp: -1,
  offset: -1,
  leaderEpoch: -1,
});

function errorTopics(topics: readonly ListOffsetsTopic[], errorCode: number): ListOffsetsTopicResponse[] {
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({ ...unknown(partitionIndex, "NONE"), errorCode })),
  }));
}
