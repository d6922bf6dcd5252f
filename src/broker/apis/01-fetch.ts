/**
 * Fetch (key 1), v4-18 on broker listeners: reads records from many partitions, and waits for a minimum of bytes. v5
 * log start offset, v7 sessions (KIP-227), v9 leader epochs (KIP-320), v11 rack (KIP-392), v12 flexible and diverging
 * epochs (KIP-595), v13 topic ids (KIP-516), v15 replica state (KIP-903), v16 current leaders (KIP-951), v17 directory
 * ids, v18 the follower's high watermark (KIP-1166). Errors in the order checked (KafkaApis.handleFetchRequest,
 * ReplicaManager.readFromLog): of the session FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
 * FETCH_SESSION_TOPIC_ID_ERROR; of a partition UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR,
 * NOT_LEADER_OR_FOLLOWER, INCONSISTENT_TOPIC_ID, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, OFFSET_OUT_OF_RANGE,
 * OFFSET_MOVED_TO_TIERED_STORAGE.
 */

import { KafkaError } from "../../../protocol/errors.ts";
import { Fetch, type FetchRequest } from "../../../protocol/generated/fetch.ts";
import { ConsumerFetch, deniedTopics } from "./fetch/consumer-fetch.ts";
import { FollowerFetch, isProbe, respondToProbe } from "./fetch/follower-fetch.ts";
import { errorResponseFor, replicaOf, type SentFetch } from "./fetch/messages.ts";
import { api } from "./handler/api.ts";
import { checkTopicId } from "./handler/forwarding.ts";
import { atBroker, atController, inHandler, onCluster } from "./security/access.ts";

export const fetch = api<FetchRequest, SentFetch>({
  message: Fetch,
  versions: [4, 18],
  listeners: ["broker", "controller"],
  access: [
    atBroker(inHandler("TOPIC", "READ")),
    atBroker(inHandler("CLUSTER", "CLUSTER_ACTION")),
    atController(onCluster("CLUSTER_ACTION")),
  ],
  isFromNode: (request, version) => replicaOf(request, version) >= 0,
  errorResponse: (request, errorCode, _, version) => errorResponseFor(request, errorCode, version),
  handle(services, request, context) {
    // A controller's listener serves the metadata log, to the other nodes.
    if (context.listenerKind === "controller") return services.raft.fetch(request);
    if (replicaOf(request, context.apiVersion) < 0) return new ConsumerFetch(services, request, context).run();
    return isProbe(request) ? respondToProbe(services, context) : new FollowerFetch(services, request, context).run();
  },
  async forward(services, request, context, send) {
    // A follower's fetch, or one that continues a session, reads more than the topics that are checked here.
    const isPlain =
      request.replicaId < 0 &&
      request.replicaState.replicaId < 0 &&
      request.sessionEpoch === -1 &&
      request.sessionId === 0;
    if (!isPlain) throw new KafkaError("INVALID_REQUEST", "Only a consumer's fetch without a session is forwarded.");
    if (deniedTopics(services, context, request.topics).size > 0) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
    for (const { topic, topicId } of request.topics) checkTopicId(services.image(), topic, topicId);
    const response = await send(request);
    const partitions = response.responses.flatMap((topic) => topic.partitions);
    const bytes = partitions.reduce((sum, { records }) => sum + (records?.length ?? 0), 0);
    return (context.usage?.mayFetch(() => bytes, bytes) ?? true) ? response : { ...response, responses: [] };
  },
});
