/**
 * ShareFetch (key 78), v1-2: a member of a share group acquires records, and acknowledges earlier ones (KIP-932). v2
 * record limits (KIP-1206), lock renewal (KIP-1222). Errors in the order checked (KafkaApis.handleShareFetchRequest):
 * UNSUPPORTED_VERSION, INVALID_REQUEST, GROUP_AUTHORIZATION_FAILED; of the session SHARE_SESSION_NOT_FOUND,
 * INVALID_REQUEST, SHARE_SESSION_LIMIT_REACHED, INVALID_SHARE_SESSION_EPOCH; of a partition UNKNOWN_TOPIC_ID,
 * TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, those of its leader and of the share coordinator.
 * Acknowledgement errors have their own fields.
 */
import { NameMap } from "../../../base/name-map.ts";
import type { WithFileRanges } from "../../../protocol/bytes/file-range.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import {
  type ShareFetchResponse as DecodedResponse,
  ShareFetch as ShareFetchApi,
  type ShareFetchRequest,
} from "../../../protocol/generated/share-fetch.ts";
import { partitionOf } from "../metadata/image.ts";
import { UNKNOWN_PARTITIONS_MAX } from "../partition/fetch/sessions.ts";
import { ShareFetch, type ShareFetchResult, type ShareTarget } from "../share/partition/share-fetch.ts";
import { FINAL_EPOCH, type SessionPartition, type ShareContext } from "../share/sessions.ts";
import { type Api, api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { addEndpoint, currentLeader, needsCurrentLeader } from "./responses/leaders.ts";
import { forbidden, inHandler } from "./security/access.ts";
import { type Acknowledged, acknowledge, type Member, memberOf } from "./share/share-acknowledgements.ts";

const BATCH_OPTIMIZED = 0;
const RECORD_LIMIT = 1;

type ShareFetchResponse = WithFileRanges<DecodedResponse>;
type ShareFetchableTopicResponse = ShareFetchResponse["responses"][number];
type PartitionData = ShareFetchableTopicResponse["partitions"][number];

export const shareFetch: Api<ShareFetchRequest, ShareFetchResponse> = api<ShareFetchRequest, ShareFetchResponse>({
  message: ShareFetchApi,
  versions: [1, 2],
  listeners: ["broker"],
  access: [inHandler("GROUP", "READ"), inHandler("TOPIC", "READ")],
  errorResponse: (_, errorCode) => responseOf(errorCode),
  async handle(services, request, context) {
    const member = memberOf(services, request, context);
    if (request.isRenewAck && requestsRecords(request)) throw new KafkaError("INVALID_REQUEST");
    if (request.maxBytes < 0 || ![BATCH_OPTIMIZED, RECORD_LIMIT].includes(request.shareAcquireMode)) {
      throw new KafkaError("INVALID_REQUEST");
    }
    const acknowledges = request.topics.some(({ partitions }) =>
      partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
    );
    const session = await openSession(services, request, member, acknowledges, context);
    const acknowledging = acknowledges ? acknowledge(services, request, member, context) : [];
    const run = new FetchRun(services, request, context, session);
    const fetched = request.isRenewAck ? [] : await run.fetch(member);
    const response = run.respond(fetched);
    response.acquisitionLockTimeoutMs = services.config.group(member.groupId).get("share.record.lock.duration.ms");
    addAcknowledged(response, await acknowledging);
    if (request.shareSessionEpoch === FINAL_EPOCH) services.shareSessions.end(member);
    return response;
  },
});

/** A request that renews locks must not also fetch (KIP-1222). */
const requestsRecords = ({ maxBytes, minBytes, maxRecords, maxWaitMs }: ShareFetchRequest): boolean =>
  maxBytes !== 0 || minBytes !== 0 || maxRecords !== 0 || maxWaitMs !== 0;

/** SHARE_SESSION_LIMIT_REACHED is delayed by maxWaitMs, because the client retries immediately. */
async function openSession(
  { shareSessions, clock }: Services,
  request: ShareFetchRequest,
  member: Member,
  acknowledges: boolean,
  context: RequestContext,
): Promise<ShareContext> {
  const onClose = (run: () => void) => context.onClose(run);
  const fetched = request.topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex: partition }) => ({ topicId, partition })),
  );
  const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => ({ topicId, partition })),
  );
  const head = { ...member, epoch: request.shareSessionEpoch, acknowledges, onClose };
  try {
    return shareSessions.open(head, fetched, forgotten);
  } catch (failure) {
    if (!(failure instanceof KafkaError) || failure.error !== "SHARE_SESSION_LIMIT_REACHED") throw failure;
    await new Promise<void>((resolve) => {
      const cancel = clock.after(Math.max(0, request.maxWaitMs), () => {
        forget();
        resolve();
      });
      const forget = onClose(() => {
        cancel();
        resolve();
      });
    });
    throw failure;
  }
}

class FetchRun {
  private readonly services: Services;
  private readonly request: ShareFetchRequest;
  private readonly context: RequestContext;
  private readonly session: ShareContext;
  private fetching: ShareFetch | null = null;

  constructor(services: Services, request: ShareFetchRequest, context: RequestContext, session: ShareContext) {
    this.services = services;
    this.request = request;
    this.context = context;
    this.session = session;
  }

  async fetch({ groupId, memberId }: Member): Promise<readonly PartitionResult[]> {
    const { services, request, context } = this;
    const { rejected, targets } = this.sorted();
    if (targets.length === 0) return rejected;
    const quotaBytesMax = context.usage?.fetchBytesMax ?? Infinity;
    const maxBytes = Math.min(request.maxBytes, services.config.get("fetch.max.bytes"), quotaBytesMax);
    this.fetching = new ShareFetch(
      {
        groupId,
        memberId,
        // a wait would keep all those results in memory
        maxWaitMs: rejected.length > UNKNOWN_PARTITIONS_MAX ? 0 : request.maxWaitMs,
        minBytes: Math.min(request.minBytes, maxBytes),
        maxBytes,
        recordsMax: request.maxRecords,
        batchSize: request.batchSize,
        isRecordLimit: request.shareAcquireMode === RECORD_LIMIT,
        // As in Fetch, the long polls that continue a session are exempt.
        seesAcknowledged: request.maxWaitMs <= 0 || request.shareSessionEpoch === 0,
        targets,
      },
      {
        clock: services.clock,
        partitions: services.sharePartitions,
        onClose: (run) => context.onClose(run),
        isOver: this.session.isOver,
      },
    );
    return [...(await this.fetching.run()).map((each) => this.toPartitionResult(each)), ...rejected];
  }

  private sorted(): { rejected: PartitionResult[]; targets: ShareTarget[] } {
    const image = this.services.image();
    const rejected: PartitionResult[] = [];
    const targets: ShareTarget[] = [];
    const named = this.session.partitions.map(({ topicId, partition }) => {
      return { topicId, partition, topic: image.topicsById.get(topicId)?.name ?? null };
    });
    const denied = forbidden(this.services, this.context, "READ", "TOPIC", named, ({ topic }) => topic);
    for (const { topicId, partition, topic } of named) {
      const reject = (error: Parameters<typeof code>[0]) =>
        rejected.push({ topicId, topic, data: partitionData(partition, code(error)) });
      if (topic === null) reject("UNKNOWN_TOPIC_ID");
      else if (denied.has(topic)) reject("TOPIC_AUTHORIZATION_FAILED");
      else if (partitionOf(image, topic, partition) === undefined) reject("UNKNOWN_TOPIC_OR_PARTITION");
      else targets.push({ topicId, partition, topic });
    }
    return { rejected, targets };
  }

  private toPartitionResult({ target, errorCode, acquired, records }: ShareFetchResult): PartitionResult {
    const { bytes, source } = records;
    const data = partitionData(target.partition, errorCode);
    data.records = this.context.delivery === "read" ? (source ?? bytes) : bytes;
    data.acquiredRecords = [...acquired];
    return { topicId: target.topicId, topic: target.topic, data };
  }

  respond(results: readonly PartitionResult[]): ShareFetchResponse {
    const { context, session, fetching } = this;
    const response = responseOf(0);
    const { usage } = context;
    const isWithinQuota =
      usage == null || usage.mayFetch(() => sizeOf(results, context.apiVersion), recordBytesOf(results));
    if (session.isOutdated()) response.errorCode = code("INVALID_SHARE_SESSION_EPOCH");
    if (!isWithinQuota || response.errorCode !== 0) {
      fetching?.giveBack();
      return response;
    }
    fetching?.sending(context);
    context.afterSent(() => fetching?.release());
    const { trafficOf } = this.services.replicas;
    const sent = results.filter(({ topicId, data }) => session.mustSend(...sessionUpdateOf(topicId, data)));
    for (const { topic, data } of sent) {
      if (topic === null) continue;
      if (data.records.length > 0) trafficOf(topic).fetched(data.records.length);
      if (needsCurrentLeader(data.errorCode)) this.addCurrentLeader(response, topic, data);
    }
    response.responses = byTopic(sent);
    return response;
  }

  private addCurrentLeader({ nodeEndpoints }: ShareFetchResponse, topic: string, data: PartitionData): void {
    const { replicas, image } = this.services;
    data.currentLeader = currentLeader(replicas, image(), topic, data.partitionIndex);
    addEndpoint(nodeEndpoints, image(), data.currentLeader.leaderId, this.context.listener);
  }
}

interface PartitionResult {
  readonly topicId: string;
  readonly topic: string | null;
  readonly data: PartitionData;
}

const sessionUpdateOf = (topicId: string, { partitionIndex: partition, errorCode, records }: PartitionData) =>
  [{ topicId, partition } satisfies SessionPartition, { errorCode, hasRecords: records.length > 0 }] as const;

function byTopic(results: readonly PartitionResult[]): ShareFetchableTopicResponse[] {
  const topics = new NameMap<ShareFetchableTopicResponse>();
  for (const { topicId, data } of results) {
    const topic = topics.get(topicId) ?? { topicId, partitions: [] };
    topics.set(topicId, topic);
    topic.partitions.push(data);
  }
  return [...topics.values()];
}

/** Merges the acknowledgement results into the partitions' fetch results. */
function addAcknowledged(response: ShareFetchResponse, acknowledged: readonly Acknowledged[]): void {
  const topics = new NameMap(response.responses.map((topic) => [topic.topicId, topic]));
  const results = new NameMap<PartitionData>();
  for (const { topicId, partitions } of response.responses) {
    for (const each of partitions) results.set(`${each.partitionIndex}:${topicId}`, each);
  }
  for (const { topicId, partition, error, message } of acknowledged) {
    let data = results.get(`${partition}:${topicId}`);
    if (data === undefined) {
      data = partitionData(partition, 0);
      const topic = topics.get(topicId) ?? { topicId, partitions: [] };
      if (!topics.has(topicId)) response.responses.push(topic);
      topics.set(topicId, topic);
      topic.partitions.push(data);
    }
    data.acknowledgeErrorCode = code(error);
    data.acknowledgeErrorMessage = message;
  }
}

const recordBytesOf = (results: readonly PartitionResult[]): number =>
  results.reduce((sum, { data }) => sum + data.records.length, 0);

/** The size that Kafka charges to the quota: the body plus four bytes. */
function sizeOf(results: readonly PartitionResult[], version: number): number {
  const to = new Writer();
  shareFetch.message.writeResponse(to, { ...responseOf(0), responses: byTopic(results) }, version);
  return 4 + to.length;
}

const partitionData = (partitionIndex: number, errorCode: number): PartitionData => ({
  partitionIndex,
  errorCode,
  errorMessage: null,
  acknowledgeErrorCode: 0,
  acknowledgeErrorMessage: null,
  currentLeader: { leaderId: 0, leaderEpoch: 0 },
  records: new Uint8Array(0),
  acquiredRecords: [],
});

const responseOf = (errorCode: number): ShareFetchResponse => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage: null,
  acquisitionLockTimeoutMs: 0,
  responses: [],
  nodeEndpoints: [],
});
