/**
 * Periodic elections for partitions that have no leader, or not the preferred one. As Kafka's
 * ReplicationControlManager.maybeBalancePartitionLeaders and .maybeElectUncleanLeaders.
 */
import type { Steps } from "../../../../base/slices.ts";
import { NO_LEADER, type PartitionRegistration, type TopicImage } from "../image.ts";
import type { MetadataRecord } from "../records/record.ts";
import { eachPartition, electionOf } from "./leader-updates.ts";
import { baseChange, type Election, partitionChange } from "./partition-change.ts";
import { type ControllerResult, result } from "./result.ts";
import type { ControllerState } from "./state.ts";

/** The most elections in one operation. The rest follow immediately in further operations. */
const ELECTIONS_MAX = 1_000;

/** Elects the preferred replica if it is in the ISR. The reply is true if there may be more to do. */
export function balanceLeaders(state: ControllerState): Steps<ControllerResult<boolean>> {
  const isImbalanced = ({ leader, replicas }: PartitionRegistration) => leader !== replicas[0];
  return runElections(state, "preferred", isImbalanced);
}

/** Elects an out-of-sync leader for each leaderless partition that has `unclean.leader.election.enable`. */
export function electUncleanLeaders(state: ControllerState): Steps<ControllerResult<boolean>> {
  const { image, topicConfigs } = state;
  const needsUnclean = (partition: PartitionRegistration, { name }: TopicImage) =>
    partition.leader === NO_LEADER && electionOf(topicConfigs, image, name, partition) === "unclean";
  return runElections(state, "unclean", needsUnclean);
}

function* runElections(
  state: ControllerState,
  election: Election,
  selects: (partition: PartitionRegistration, topic: TopicImage) => boolean,
): Steps<ControllerResult<boolean>> {
  const records: MetadataRecord[] = [];
  yield* eachPartition(state.image, (topic, partitionId, partition) => {
    if (!selects(partition, topic)) return false;
    const change = partitionChange({ ...baseChange(state, topic, partitionId, partition), election });
    if (change !== null) records.push(change);
    return records.length === ELECTIONS_MAX;
  });
  return result(records, records.length === ELECTIONS_MAX);
}
