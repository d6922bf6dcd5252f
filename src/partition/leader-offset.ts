/** Asks a leader where its log begins or ends, as a follower whose own offset is out of the leader's local range. */
import { code, errorName, KafkaError } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/generated/list-offsets.ts";
import { OffsetForLeaderEpoch } from "../../protocol/generated/offset-for-leader-epoch.ts";
import type { LogHistory } from "../../storage/log/truncation.ts";
import type { LeaderChannel } from "./fetcher.ts";
import type { Replica } from "./replica.ts";

const timestamps = { latest: -1, earliest: -2, earliestLocal: -4 } as const;

export interface Asking {
  readonly nodeId: number;
  readonly channel: LeaderChannel;
  readonly timeoutMs: number;
  readonly topic: string;
}

export async function leaderOffset(
  { nodeId, channel, timeoutMs, topic }: Asking,
  { partition, leaderEpoch }: { readonly partition: number; readonly leaderEpoch: number },
  place: keyof typeof timestamps,
): Promise<number> {
  const wanted = { partitionIndex: partition, currentLeaderEpoch: leaderEpoch, timestamp: timestamps[place] };
  const request = { replicaId: nodeId, isolationLevel: 0, topics: [{ name: topic, partitions: [wanted] }], timeoutMs };
  const { topics } = await channel.send(ListOffsets, request, null, { timeoutMs });
  const answer = topics
    .find(({ name }) => name === topic)
    ?.partitions.find((each) => each.partitionIndex === partition);
  if (answer === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
  if (answer.errorCode !== code("NONE")) throw new KafkaError(errorName(answer.errorCode));
  return answer.offset;
}

/** After OFFSET_MOVED_TO_TIERED_STORAGE: what the follower needs in order to continue in the leader's local log. */
export async function remoteHistory(asking: Asking, replica: Replica, leaderEpoch: number): Promise<LogHistory> {
  const { tier, partition } = replica;
  if (tier === null) throw new Error("the leader has moved records to tiered storage, which is not enabled here");
  const localStart = await leaderOffset(asking, { partition, leaderEpoch }, "earliestLocal");
  const logStartOffset = await leaderOffset(asking, { partition, leaderEpoch }, "earliest");
  // Retention on the leader has overtaken the response: the next fetch gets OFFSET_OUT_OF_RANGE.
  if (localStart <= Math.max(logStartOffset, replica.logEndOffset)) throw new KafkaError("OFFSET_OUT_OF_RANGE");
  const history = await tier.historyAt(replica, localStart - 1, async (epoch, offset) => {
    const { nodeId, channel, timeoutMs, topic } = asking;
    const partitions = [{ partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: epoch }];
    const request = { replicaId: nodeId, topics: [{ topic, partitions }] };
    const end = (await channel.send(OffsetForLeaderEpoch, request, null, { timeoutMs })).topics[0]?.partitions[0];
    if (end === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
    if (end.errorCode !== code("NONE")) throw new KafkaError(errorName(end.errorCode));
    return end.leaderEpoch === epoch && end.endOffset > offset;
  });
  return { ...history, logStartOffset };
}
