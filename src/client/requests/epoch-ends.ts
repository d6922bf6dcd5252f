/** One OffsetForLeaderEpoch request of a consumer to one broker. */
import { OffsetForLeaderEpoch } from "../../../protocol/generated/offset-for-leader-epoch.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import type { Client } from "../client.ts";
import type { Position } from "../consumer/partition-feed.ts";
import { failureOf, nullIfUnsupported } from "../errors.ts";
import type { PartitionResults } from "../partition-leaders.ts";
import { byTopic } from "../topic-partitions.ts";

export interface EpochQuery extends TopicPartition {
  readonly leaderEpoch: number;
  readonly currentLeaderEpoch: number;
}

const CONSUMER = -1;

/**
 * Where each epoch ends in the leader's log; -1 if the leader does not know it. A partition is left out if the broker
 * does not tell consumers: before 2.3 that needs a cluster ACL. The fetch still checks the ACL of the topic.
 */
export async function sendEpochEnds(
  client: Client,
  brokerId: number,
  queries: readonly EpochQuery[],
  purpose = "fetch",
): Promise<PartitionResults<Position>> {
  const topics = byTopic(queries, (topic, items) => ({
    topic,
    partitions: items.map(({ partition, currentLeaderEpoch, leaderEpoch }) => ({
      partition,
      currentLeaderEpoch,
      leaderEpoch,
    })),
  }));
  const response = await client
    .send(brokerId, OffsetForLeaderEpoch, { replicaId: CONSUMER, topics }, { purpose })
    .catch(nullIfUnsupported);
  const results: PartitionResults<Position> = [];
  for (const { topic, partitions } of response?.topics ?? []) {
    for (const each of partitions) {
      const failure = failureOf(each);
      if (failure?.error.endsWith("_AUTHORIZATION_FAILED")) continue;
      results.push([
        `${topic}-${each.partition}`,
        failure ?? { offset: each.endOffset, leaderEpoch: each.leaderEpoch },
      ]);
    }
  }
  return results;
}
