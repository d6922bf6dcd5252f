/** Finds where a follower continues when its log end offset is outside the leader's local log. */
import { assert } from "../../../../base/assert.ts";
import type { Logger } from "../../../../base/ports.ts";
import { code, errorName, KafkaError } from "../../../../protocol/errors.ts";
import { ListOffsets } from "../../../../protocol/generated/list-offsets.ts";
import { OffsetForLeaderEpoch } from "../../../../protocol/generated/offset-for-leader-epoch.ts";
import type { Replica } from "../replica.ts";
import { startOfUnknownEpochs } from "./divergence.ts";
import type { LeaderChannel } from "./fetcher-options.ts";

const timestamps = { latest: -1, earliest: -2, earliestLocal: -4 } as const;

export interface FollowedLeader {
  /** The follower's broker id. */
  readonly nodeId: number;
  readonly channel: LeaderChannel;
  readonly timeoutMs: number;
  readonly replica: Replica;
  readonly leaderEpoch: number;
}

/**
 * Truncates or otherwise changes the follower's log. The replica fetcher calls it only if the partition's leader has
 * not changed since this function was created.
 */
export type Reset = () => Promise<unknown>;

/**
 * Handles OFFSET_OUT_OF_RANGE: asks the leader for its offsets, and returns the change to make to the follower's log.
 * Say that log ends at 100. If the leader's log ends at 80, as after an unclean election, the follower truncates to 80.
 * If the leader's log starts at 300, the follower empties its log, and continues at 300.
 */
export async function resetToLeaderRange(
  leader: FollowedLeader,
  logger: Logger,
  keepFrom: (offset: number) => Promise<void> | null,
): Promise<Reset> {
  const { log, name } = leader.replica;
  const warn = (target: string): void =>
    logger.warn(`Reset fetch offset for partition ${name} from ${log.logEndOffset} to the leader's ${target}`);
  const unknownFrom = startOfUnknownEpochs(leader.replica, leader.leaderEpoch);
  if (unknownFrom !== null) {
    await keepFrom(unknownFrom);
    return () => log.truncateTo(unknownFrom);
  }
  const leaderEnd = await leaderOffset(leader, "latest");
  if (leaderEnd < log.logEndOffset) {
    await keepFrom(leaderEnd);
    return () => {
      warn(`log end offset ${leaderEnd}`);
      return log.truncateTo(leaderEnd);
    };
  }
  const leaderStart = await leaderOffset(leader, "earliest");
  // The follower's log end offset is within the leader's log after all, so the leader's OFFSET_OUT_OF_RANGE came from
  // an election or a restart. Throwing makes the fetcher back off and fetch again.
  if (leaderStart <= log.logEndOffset) throw new KafkaError("OFFSET_OUT_OF_RANGE");
  return () => {
    assert(log.logEndOffset < leaderStart, "the leader has deleted every record of this log");
    warn(`log start offset ${leaderStart}`);
    return log.truncateFullyAndStartAt(leaderStart);
  };
}

/** After OFFSET_MOVED_TO_TIERED_STORAGE: the follower continues where the leader's local log starts. */
export async function resetAfterRemoteTier(leader: FollowedLeader): Promise<Reset> {
  const { replica } = leader;
  const { tier, log } = replica;
  if (tier === null) throw new Error("the leader has moved records to tiered storage, which is not enabled here");
  const localStart = await leaderOffset(leader, "earliestLocal");
  const logStartOffset = await leaderOffset(leader, "earliest");
  // The leader's log has changed since it returned OFFSET_MOVED_TO_TIERED_STORAGE, for example by retention, so the
  // follower has no remote records to skip. Throwing makes the fetcher back off and fetch again.
  if (localStart <= Math.max(logStartOffset, replica.logEndOffset)) throw new KafkaError("OFFSET_OUT_OF_RANGE");
  const history = await tier.historyAt(replica, localStart - 1, (epoch, offset) => isInEpoch(leader, epoch, offset));
  return () => {
    assert(log.logEndOffset <= history.endOffset, "the remote tier has every record of this log");
    return log.tiered.startAfter({ ...history, logStartOffset });
  };
}

export async function leaderOffset(leader: FollowedLeader, place: keyof typeof timestamps): Promise<number> {
  const { nodeId, channel, timeoutMs, leaderEpoch } = leader;
  const { topic, partition } = leader.replica;
  const wanted = { partitionIndex: partition, currentLeaderEpoch: leaderEpoch, timestamp: timestamps[place] };
  const request = { replicaId: nodeId, isolationLevel: 0, topics: [{ name: topic, partitions: [wanted] }], timeoutMs };
  const { topics } = await channel.send(ListOffsets, request, null, { timeoutMs });
  const partitions = topics.find(({ name }) => name === topic)?.partitions;
  return checked(partitions?.find((each) => each.partitionIndex === partition)).offset;
}

/** Asks the leader whether its log has that leader epoch, and whether the epoch ends after `offset` there. */
async function isInEpoch(leader: FollowedLeader, epoch: number, offset: number): Promise<boolean> {
  const { nodeId, channel, timeoutMs, leaderEpoch } = leader;
  const { topic, partition } = leader.replica;
  const partitions = [{ partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: epoch }];
  const request = { replicaId: nodeId, topics: [{ topic, partitions }] };
  const { topics } = await channel.send(OffsetForLeaderEpoch, request, null, { timeoutMs });
  const end = checked(topics[0]?.partitions[0]);
  return end.leaderEpoch === epoch && end.endOffset > offset;
}

export function checked<Response extends { readonly errorCode: number }>(response: Response | undefined): Response {
  if (response === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
  if (response.errorCode !== code("NONE")) throw new KafkaError(errorName(response.errorCode));
  return response;
}
