/**
 * AlterPartitionReassignments (45) and ListPartitionReassignments (46), from KIP-455. partition-change.ts completes a
 * reassignment once the new replicas are in the ISR. As ReplicationControlManager.alterPartitionReassignments.
 */
import { eachFew, type Steps } from "../../../../base/slices.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  ReassignablePartition,
} from "../../../../protocol/generated/alter-partition-reassignments.ts";
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
  OngoingTopicReassignment,
} from "../../../../protocol/generated/list-partition-reassignments.ts";
import type { PartitionRegistration, TopicImage } from "../image.ts";
import type { MetadataRecord } from "../records/record.ts";
import { validateAssignment } from "./assignments.ts";
import { type ItemError, noError, thrownError } from "./item-error.ts";
import { electionOf } from "./leader-updates.ts";
import { baseChange, type PartitionChange, partitionChange } from "./partition-change.ts";
import { checkReassignment } from "./policy-checks.ts";
import {
  beginReassignment,
  isReassigning,
  replicationFactorAfter,
  revertedReassignment,
} from "./reassignment-replicas.ts";
import { atomicResult, type ControllerResult, result } from "./result.ts";
import { type ControllerState, RECORDS_PER_OPERATION_MAX } from "./state.ts";

/** Errors, per partition: those of `alter`. */
export function alterReassignments(
  state: ControllerState,
  request: AlterPartitionReassignmentsRequest,
): ControllerResult<AlterPartitionReassignmentsResponse> {
  const records: MetadataRecord[] = [];
  const tryAlter = (topicName: string, partition: ReassignablePartition): ItemError => {
    try {
      const change = alter(state, topicName, partition, request.allowReplicationFactorChange);
      if (records.length === RECORDS_PER_OPERATION_MAX) throw new KafkaError("UNKNOWN_SERVER_ERROR");
      if (change !== null) records.push(change);
      return noError;
    } catch (error) {
      return thrownError(error);
    }
  };
  const responses = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => {
      return { partitionIndex: partition.partitionIndex, ...tryAlter(name, partition) };
    }),
  }));
  // Kafka responds to an empty request with the response's default values.
  const isEmpty = request.topics.length === 0;
  return atomicResult(records, {
    throttleTimeMs: 0,
    allowReplicationFactorChange: isEmpty || request.allowReplicationFactorChange,
    errorCode: code("NONE"),
    errorMessage: isEmpty ? "" : null,
    responses,
  });
}

/**
 * Null replicas cancel the reassignment.
 * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION, NO_REASSIGNMENT_IN_PROGRESS, INVALID_REPLICA_ASSIGNMENT,
 * INVALID_REPLICATION_FACTOR, POLICY_VIOLATION
 */
function alter(
  state: ControllerState,
  topicName: string,
  { partitionIndex, replicas }: ReassignablePartition,
  mayChangeFactor: boolean,
): MetadataRecord | null {
  const topic = state.image.topicsByName.get(topicName);
  if (topic === undefined) {
    throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `Unable to find a topic named ${topicName}.`);
  }
  const partition = topic.partitions.get(partitionIndex);
  if (partition === undefined) {
    throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `Unable to find partition ${topicName}:${partitionIndex}.`);
  }
  const base = baseChange(state, topic, partitionIndex, partition);
  if (replicas === null) {
    // If one reassignment has replaced another, cancelling keeps the new replicas of the first. It never leaves fewer.
    const kept = partition.replicas.length - partition.addingReplicas.length;
    if (kept > replicationFactorAfter(partition)) checkReassignment(state, topic, partition, kept);
    return cancelled(state, topicName, base);
  }
  validateAssignment(state.image, replicas, null);
  if (!mayChangeFactor) validateFactor(partition, replicas.length);
  checkReassignment(state, topic, partition, replicas.length);
  const move = beginReassignment(partition.replicas, replicas);
  // Of a reassignment in progress, keep only the adding replicas that are still targets. Apache Kafka also waits for
  // replicas that it is now removing, and removes those that should stay, so a reassignment back to the original
  // replicas never completes there.
  const stillAdding = partition.addingReplicas.filter((id) => replicas.includes(id));
  const assignment = move.addingReplicas.length > 0 ? move : { ...move, addingReplicas: stillAdding };
  return partitionChange({ ...base, assignment });
}

function cancelled(
  { image, topicConfigs }: ControllerState,
  topicName: string,
  base: PartitionChange,
): MetadataRecord | null {
  if (!isReassigning(base.partition)) throw new KafkaError("NO_REASSIGNMENT_IN_PROGRESS");
  const { replicas, isr, unclean } = revertedReassignment(base.partition);
  const election = electionOf(topicConfigs, image, topicName, base.partition);
  if (unclean && election !== "unclean") {
    throw new KafkaError(
      "INVALID_REPLICA_ASSIGNMENT",
      `Unable to revert partition assignment for ${topicName}:${base.partitionId} because it would require an unclean ` +
        "leader election.",
    );
  }
  return partitionChange({
    ...base,
    election,
    isr: unclean && base.comparesLogs ? [] : isr,
    assignment: { replicas, addingReplicas: [], removingReplicas: [] },
  });
}

function validateFactor(partition: PartitionRegistration, wanted: number): void {
  const factor = replicationFactorAfter(partition);
  if (factor === wanted) return;
  const message = `The replication factor is changed from ${factor} to ${wanted}`;
  throw new KafkaError("INVALID_REPLICATION_FACTOR", message);
}

/** Null topics lists all. Partitions that do not exist or are not being reassigned are omitted. */
export function* listReassignments(
  { image }: Pick<ControllerState, "image">,
  { topics }: ListPartitionReassignmentsRequest,
): Steps<ControllerResult<ListPartitionReassignmentsResponse>> {
  const ongoing: OngoingTopicReassignment[] = [];
  const collect = (topic: TopicImage | undefined, partitions: Iterable<number>) => {
    const moving = topic === undefined ? null : reassignmentsOf(topic, partitions);
    if (moving !== null && moving.partitions.length > 0) ongoing.push(moving);
  };
  if (topics === null) yield* eachFew(image.topicsByName.values(), (topic) => collect(topic, topic.partitions.keys()));
  else for (const { name, partitionIndexes } of topics) collect(image.topicsByName.get(name), partitionIndexes);
  return result([], { throttleTimeMs: 0, errorCode: code("NONE"), errorMessage: null, topics: ongoing });
}

function reassignmentsOf(topic: TopicImage, partitions: Iterable<number>): OngoingTopicReassignment {
  const moving: OngoingTopicReassignment = { name: topic.name, partitions: [] };
  for (const partitionIndex of partitions) {
    const partition = topic.partitions.get(partitionIndex);
    if (partition === undefined) continue;
    const { replicas, addingReplicas, removingReplicas } = partition;
    if (!isReassigning(partition)) continue;
    moving.partitions.push({
      partitionIndex,
      replicas: [...replicas],
      addingReplicas: [...addingReplicas],
      removingReplicas: [...removingReplicas],
    });
  }
  return moving;
}
