/**
 * DeleteTopics on the controller, by name and by id. As Kafka's ControllerApis.deleteTopics, apart from the order of
 * the results, which Kafka shuffles, and the protection of the topics that hold the state of our services.
 */
import { NameMap, NameSet } from "../../../../base/name-map.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { CLUSTER_NAME } from "../../../../protocol/acls.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type {
  DeletableTopicResult,
  DeleteTopicsRequest,
  DeleteTopicsResponse,
} from "../../../../protocol/generated/delete-topics.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import { isBeingRestored, stateInUse } from "../state-topics.ts";
import { checkUnprotected } from "../topic-policies.ts";
import { type ItemError, itemError, noError, thrownError } from "./item-error.ts";
import type { ControllerCall } from "./quorum-controller.ts";
import { atomicResult, type ControllerResult } from "./result.ts";
import { type ControllerState, RECORDS_PER_OPERATION_MAX } from "./state.ts";

const STRICT_QUOTA_SINCE_VERSION = 5;

export function deleteTopics(
  { image, settings }: ControllerState,
  request: DeleteTopicsRequest,
  { context, access, mutations }: ControllerCall,
): ControllerResult<DeleteTopicsResponse> {
  if (!settings.topicDeletionEnabled) {
    if (context.apiVersion < 3) {
      throw new KafkaError("INVALID_REQUEST", "This version does not support topic deletion.");
    }
    throw new KafkaError("TOPIC_DELETION_DISABLED");
  }
  const { names, ids, responses } = dedupeTopics(request);
  const denied = itemError("TOPIC_AUTHORIZATION_FAILED");
  const deletesAll = access.allows("DELETE", "CLUSTER", CLUSTER_NAME, true);
  const mayDescribe = (name: string) => deletesAll || access.allows("DESCRIBE", "TOPIC", name);
  const mayDelete = (name: string) => deletesAll || access.allows("DELETE", "TOPIC", name);
  /** Topic id to the name in the response. */
  const toDelete = new NameMap<string>();
  for (const id of ids.once) {
    const topic = image.topicsById.get(id);
    if (topic === undefined) responses.push(topicResult(null, id, itemError("UNKNOWN_TOPIC_ID")));
    else if (!mayDelete(topic.name))
      responses.push(topicResult(mayDescribe(topic.name) ? topic.name : null, id, denied));
    else toDelete.set(id, topic.name);
  }
  for (const name of names.once) {
    const topic = image.topicsByName.get(name);
    // A client without DESCRIBE must not learn whether the topic exists.
    if (!mayDescribe(name)) responses.push(topicResult(name, ZERO_UUID, denied));
    else if (topic === undefined) {
      responses.push(topicResult(name, ZERO_UUID, itemError("UNKNOWN_TOPIC_OR_PARTITION")));
    } else if (!mayDelete(name)) responses.push(topicResult(name, ZERO_UUID, denied));
    else if (ids.twice.has(topic.id) || toDelete.has(topic.id)) {
      toDelete.delete(topic.id);
      ids.twice.add(topic.id);
      const message = "The provided topic name maps to an ID that was already supplied.";
      responses.push(topicResult(name, topic.id, itemError("INVALID_REQUEST", message)));
    } else toDelete.set(topic.id, name);
  }
  const quota = mutations(STRICT_QUOTA_SINCE_VERSION);
  const records: MetadataRecord[] = [];
  for (const [topicId, name] of toDelete) {
    try {
      const inUse = stateInUse(image, name);
      if (inUse !== null) throw new KafkaError("POLICY_VIOLATION", inUse);
      // Such a topic has only a copy of records in a backup, and deleting it is the way to give up the restore.
      if (!isBeingRestored(image, name)) checkUnprotected(image, name);
      quota.record(image.topicsById.get(topicId)?.partitions.size ?? 0);
      if (records.length === RECORDS_PER_OPERATION_MAX) throw new KafkaError("UNKNOWN_SERVER_ERROR");
      records.push(record("RemoveTopicRecord", { topicId }));
      responses.push(topicResult(name, topicId, noError));
    } catch (error) {
      responses.push(topicResult(name, topicId, thrownError(error)));
    }
  }
  return atomicResult(records, { throttleTimeMs: quota.throttleTimeMs, responses });
}

interface Occurrences {
  readonly once: NameSet;
  readonly twice: NameSet;
}

/** Separates unique names and ids from duplicates, and returns errors for duplicate and malformed entries. */
function dedupeTopics({ topicNames, topics }: DeleteTopicsRequest) {
  const names: Occurrences = { once: new NameSet(), twice: new NameSet() };
  const ids: Occurrences = { once: new NameSet(), twice: new NameSet() };
  const responses: DeletableTopicResult[] = [];
  const reject = (name: string | null, id: string, message: string) =>
    responses.push(topicResult(name, id, itemError("INVALID_REQUEST", message)));
  for (const name of topicNames) countOccurrence(names, name);
  for (const { name, topicId } of topics) {
    if (name !== null && topicId !== ZERO_UUID) {
      reject(name, topicId, "You may not specify both topic name and topic id.");
    } else if (name !== null) countOccurrence(names, name);
    else if (topicId !== ZERO_UUID) countOccurrence(ids, topicId);
    else reject(null, ZERO_UUID, "Neither topic name nor id were specified.");
  }
  for (const name of names.twice) reject(name, ZERO_UUID, "Duplicate topic name.");
  for (const id of ids.twice) reject(null, id, "Duplicate topic id.");
  return { names, ids, responses };
}

function countOccurrence({ once, twice }: Occurrences, key: string): void {
  if (twice.has(key) || once.delete(key)) twice.add(key);
  else once.add(key);
}

function topicResult(name: string | null, topicId: string, error: ItemError): DeletableTopicResult {
  return { name, topicId, ...error };
}
