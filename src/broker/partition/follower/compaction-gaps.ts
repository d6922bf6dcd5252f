/** Applies the rules of copy-lease.ts to a follower that is behind its leader. */
import type { Clock } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { PartitionData } from "../../../../protocol/generated/fetch.ts";
import { OffsetForLeaderEpoch } from "../../../../protocol/generated/offset-for-leader-epoch.ts";
import type { Log } from "../../../../storage/log/log.ts";
import {
  hasMissed,
  inheritedMarks,
  isBriefAbsence,
  type LeaderCompaction,
  lacksRecords,
  renewedLease,
} from "../copy-lease.ts";
import type { Replica } from "../replica.ts";
import { appendFetched } from "./append.ts";
import type { FetchState } from "./fetch-state.ts";
import { checked, type FollowedLeader, type Reset } from "./offset-reset.ts";

export class MustBeCopied extends Error {}

const isEmpty = (log: Log, leaderStartOffset: number): boolean =>
  log.logEndOffset <= Math.max(log.durableLogStartOffset, leaderStartOffset);

/**
 * Whether the follower must call `requestLease`, and then fetch these records again.
 * @throws MustBeCopied
 */
export function needsLease({ replica, leaderEpoch }: FetchState, data: PartitionData, clock: Clock): boolean {
  const { log } = replica;
  const { records, highWatermark, logStartOffset } = data;
  // Even records without a gap may be some that the copy's earlier leader had compacted away.
  const reliesOnSource = (log.compaction.marks.current.source?.offset ?? 0) > log.logEndOffset;
  if (log.logEndOffset >= highWatermark && !reliesOnSource) return false;
  const isNew = isEmpty(log, logStartOffset);
  const lease = renewedLease(replica.copyLease, isNew, leaderEpoch, clock);
  replica.copyLease = lease;
  if (lease?.kind === "granted" || records === null || records.length === 0 || log.tiered.isEnabled) return false;
  const hasGap = lacksRecords(records, log.logEndOffset, highWatermark);
  if (lease?.kind !== "unsupported") return hasGap || reliesOnSource || (isNew && replica.rules.compacted);
  if (hasGap && !isBriefAbsence(log.compaction, clock.nowMs())) copyAgain(replica);
  return false;
}

/** The result stores what the log inherits from its leader. It may throw MustBeCopied. */
export async function requestLease(leader: FollowedLeader, followed: FetchState, clock: Clock): Promise<Reset> {
  const { replica, leaderEpoch } = leader;
  const { log } = replica;
  const { source } = log.compaction.marks.current;
  const began = { leaderEpoch, ticksMs: clock.ticksMs(), wallMs: clock.nowMs() };
  const { compaction, sharedBelow } = await askLeader(leader, source?.leaderEpoch ?? leaderEpoch);
  return async () => {
    const follower = {
      endOffset: log.logEndOffset,
      compactedTo: isEmpty(log, followed.leaderStartOffset) ? Infinity : Math.min(source?.offset ?? 0, sharedBelow),
      hasOpenTransaction: log.producers.hasOpenTransaction,
    };
    const beganEmpty = replica.copyLease?.kind === "implied";
    if (compaction !== undefined && !beganEmpty && hasMissed(follower, compaction)) copyAgain(replica);
    // A leader that reports nothing may have removed anything that is committed, but not during a brief absence.
    const last = beganEmpty ? followed.leaderHighWatermark - 1 : -1;
    const reported = compaction ?? { tombstone: last, marker: last, cleanedTo: 0 };
    await log.compaction.marks.store(inheritedMarks(follower, reported, leaderEpoch));
    replica.copyLease = { ...began, kind: compaction !== undefined || beganEmpty ? "granted" : "unsupported" };
  };
}

/**
 * The result appends a batch from the replica's former files, which the leader cannot read. If the leader has removed
 * a later tombstone or marker, the batch could revive a deleted key or an aborted record.
 * @throws CORRUPT_MESSAGE in that case
 */
export async function prepareFormerBatch(leader: FollowedLeader, bytes: Uint8Array): Promise<Reset> {
  const { log, rules } = leader.replica;
  const { compaction } = await askLeader(leader, leader.leaderEpoch);
  const unreadable = `the leader cannot read offset ${log.logEndOffset}`;
  const { tombstone, marker } = compaction ?? { tombstone: rules.compacted ? Infinity : -1, marker: -1 };
  if (Math.max(tombstone, marker, log.compaction.lastExpiredOffset) >= log.logEndOffset) {
    throw new KafkaError(
      "CORRUPT_MESSAGE",
      `${unreadable}, and the batch in the former files could revive a deleted key`,
    );
  }
  return async () => {
    const { marks } = log.compaction;
    if (marks.current.source !== null) await marks.store({ source: null }); // the former files may be less compacted
    if (appendFetched(log, bytes, leader.leaderEpoch) === 0) throw new KafkaError("CORRUPT_MESSAGE", unreadable);
  };
}

/** `sharedBelow` is where that epoch ends in the leader's log. */
async function askLeader(
  { nodeId, channel, timeoutMs, replica, leaderEpoch }: FollowedLeader,
  epoch: number,
): Promise<{ compaction: LeaderCompaction | undefined; sharedBelow: number }> {
  const partitions = [{ partition: replica.partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: epoch }];
  const request = { replicaId: nodeId, topics: [{ topic: replica.topic, partitions }], wantsLease: true };
  const { topics, compaction } = await channel.send(OffsetForLeaderEpoch, request, null, { timeoutMs });
  return { compaction, sharedBelow: checked(topics[0]?.partitions[0]).endOffset };
}

function copyAgain(replica: Replica): never {
  replica.repairs?.request(replica, "compaction");
  throw new MustBeCopied(
    "this replica may have missed a tombstone or transaction marker, so it waits to be copied again",
  );
}
