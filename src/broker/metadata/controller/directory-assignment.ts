/**
 * AssignReplicasToDirs (73): a broker reports the log directory of each of its replicas (KIP-858). As Kafka's
 * ReplicationControlManager.handleAssignReplicasToDirs.
 */
import type { Steps } from "../../../../base/slices.ts";
import { code, type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from "../../../../protocol/generated/assign-replicas-to-dirs.ts";
import { supports } from "../features.ts";
import {
  type BrokerRegistration,
  hasOnlineDirectory,
  LOST_DIRECTORY,
  NO_LEADER,
  type PartitionRegistration,
  type TopicImage,
} from "../image.ts";
import type { MetadataRecord } from "../records/record.ts";
import { checkEpoch } from "./broker-heartbeat.ts";
import { isReserved } from "./brokers.ts";
import { leaderUpdates } from "./leader-updates.ts";
import { baseChange, type PartitionChange, partitionChange } from "./partition-change.ts";
import { type ControllerResult, result } from "./result.ts";
import { type ControllerState, isActive } from "./state.ts";

interface Assigning {
  readonly state: ControllerState;
  readonly broker: BrokerRegistration;
  readonly directoryId: string;
  /** The directory is offline, so its replicas cannot lead. */
  readonly offline: boolean;
  readonly records: MetadataRecord[];
  readonly lost: Set<PartitionRegistration>;
}

/** Errors: UNSUPPORTED_VERSION, STALE_BROKER_EPOCH; per partition as in `assign`. */
export function* assignReplicasToDirs(
  state: ControllerState,
  { brokerId, brokerEpoch, directories }: AssignReplicasToDirsRequest,
): Steps<ControllerResult<AssignReplicasToDirsResponse>> {
  if (!supports.directoryAssignment(state.image.features.metadataVersion ?? 0)) {
    throw new KafkaError("UNSUPPORTED_VERSION", "Directory assignment is not supported yet.");
  }
  const broker = checkEpoch(state.image, brokerId, brokerEpoch);
  const records: MetadataRecord[] = [];
  const lost = new Set<PartitionRegistration>();
  const results = directories.map(({ id, topics }) => {
    const assigning = {
      state,
      broker,
      directoryId: id,
      offline: !hasOnlineDirectory(broker, id),
      records,
      lost,
    };
    return {
      id,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partitionIndex }) => {
          const error = assign(assigning, state.image.topicsById.get(topicId), partitionIndex);
          return { partitionIndex, errorCode: code(error) };
        }),
      })),
    };
  });
  if (lost.size > 0) {
    records.push(...(yield* leaderUpdates(state, { remove: brokerId }, (partition) => lost.has(partition))));
  }
  return result(records, { throttleTimeMs: 0, errorCode: code("NONE"), directories: results });
}

function assign(assigning: Assigning, topic: TopicImage | undefined, partitionId: number): ErrorName {
  const { state, broker, directoryId, offline, records, lost } = assigning;
  const brokerId = broker.id;
  if (topic === undefined) return "UNKNOWN_TOPIC_ID";
  const partition = topic.partitions.get(partitionId);
  if (partition === undefined) return "UNKNOWN_TOPIC_OR_PARTITION";
  const replica = partition.replicas.indexOf(brokerId);
  if (replica < 0) return "NOT_LEADER_OR_FOLLOWER";
  const before = partition.directories[replica] as string;
  const base = baseChange(state, topic, partitionId, partition);
  // A log that was missing is created again, empty, once another replica leads.
  const isRebuilt = base.comparesLogs && before === LOST_DIRECTORY && partition.leader !== NO_LEADER && !offline;
  const hasLostDisk = lostDisk(broker, before) || isRebuilt;
  // If the only replica lost its disk, no election can recover the data. It restarts empty, as in Apache Kafka.
  const restartsEmpty = hasLostDisk && partition.replicas.length === 1;
  // The broker may be unfenced already, so no later event would trigger the election promptly.
  const isBack = (before === LOST_DIRECTORY || restartsEmpty) && !offline;
  const change = partitionChange({
    ...base,
    ...(hasLostDisk && base.comparesLogs ? distrusted(partition, brokerId) : {}),
    acceptable: (id) => (isBack && id === brokerId ? isActive(state.image, id) : base.acceptable(id)),
    directories: partition.directories.with(replica, directoryId),
    hasLostDisk: hasLostDisk && !restartsEmpty ? brokerId : null,
  });
  if (change !== null) records.push(change);
  if (offline) lost.add(partition);
  return "NONE";
}

/** Even after a clean shutdown, a replica on another disk must not be elected as a member of the ISR or the ELR. */
function distrusted(
  { isr }: PartitionRegistration,
  brokerId: number,
): Pick<PartitionChange, "isr" | "uncleanShutdown"> {
  return { isr: isr.filter((id) => id !== brokerId), uncleanShutdown: [brokerId] };
}

/**
 * Whether the replica's previous directory is no longer among the broker's, so that its data is gone. This includes a
 * replica that was still moving to that directory: the source log of a move may silently lack the last records.
 */
function lostDisk(broker: BrokerRegistration, before: string): boolean {
  return !isReserved(before) && !hasOnlineDirectory(broker, before);
}
