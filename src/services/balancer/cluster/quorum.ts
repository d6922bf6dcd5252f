/** The voters of the KRaft quorum, and whether they keep their majority without some nodes. */

import { sleep } from "../../../../base/sleep.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import {
  DescribeQuorum,
  type DescribeQuorumResponsePartitionData,
} from "../../../../protocol/generated/describe-quorum.ts";
import { check } from "../../../client/errors.ts";
import type { ClusterAccess } from "./access.ts";

export type Quorum = DescribeQuorumResponsePartitionData;

/** The leader holds a fetch for up to 500 ms, and counts it again when it responds, even if the voter has died. */
const HELD_FETCH_MS = 750;
const FETCH_WAIT_MS = 3_000;
const POLL_MS = 100;

export async function readQuorum(access: Pick<ClusterAccess, "send">): Promise<Quorum> {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  const response = await access.send(DescribeQuorum, { topics });
  check(response);
  const quorum = response.topics[0]?.partitions[0];
  if (quorum === undefined) throw new KafkaError("LEADER_NOT_AVAILABLE", "The quorum has no leader.");
  check(quorum);
  return quorum;
}

/**
 * The voters, other than `without`, that fetch after `first` was read and have all that was committed by then. A recent
 * fetch alone does not show that a voter still runs. It returns as soon as it has found `needed`.
 */
export async function healthyVoters(
  access: Pick<ClusterAccess, "send" | "clock">,
  first: Quorum,
  without: readonly number[],
  needed: number,
): Promise<number[]> {
  const { clock } = access;
  const sinceMs = Math.max(...first.currentVoters.map((voter) => voter.lastFetchTimestamp)) + HELD_FETCH_MS;
  const endMs = clock.ticksMs() + FETCH_WAIT_MS;
  for (let quorum = first; ; quorum = await readQuorum(access)) {
    const others = quorum.currentVoters.filter(({ replicaId }) => !without.includes(replicaId));
    const healthy = others.filter(
      ({ replicaId: id, lastFetchTimestamp, logEndOffset }) =>
        id === quorum.leaderId || (lastFetchTimestamp > sinceMs && logEndOffset >= first.highWatermark),
    );
    if (healthy.length >= Math.min(needed, others.length) || clock.ticksMs() >= endMs) {
      return healthy.map(({ replicaId }) => replicaId);
    }
    await sleep(clock, POLL_MS);
  }
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
