/** Applies the rules of copy-lease.ts to a follower that is behind its leader. */
import type { Clock } from "../../../../base/ports.ts";
import type { PartitionData } from "../../../../protocol/generated/fetch.ts";
import type { Log } from "../../../../storage/log/log.ts";
import { hasMissed, inheritedMarks, isBriefAbsence, lacksRecords, renewedLease } from "../copy-lease.ts";
import { EpochEndWithLease } from "../lease-message.ts";
import type { Replica } from "../replica.ts";
import type { FetchState } from "./fetch-state.ts";
import { checked, type FollowedLeader, type Reset } from "./offset-reset.ts";

const isEmpty = (log: Log, leaderStartOffset: number): boolean =>
  log.logEndOffset <= Math.max(log.durableLogStartOffset, leaderStartOffset);

/**
 * Whether the follower must call `requestLease`, and then fetch these records again.
 * @throws Error if the log must be copied again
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

/** The result stores what the log inherits from its leader. It throws if the log must be copied again. */
export async function requestLease(leader: FollowedLeader, followed: FetchState, clock: Clock): Promise<Reset> {
  const { nodeId, channel, timeoutMs, replica, leaderEpoch } = leader;
  const { topic, partition, log } = replica;
  const { source } = log.compaction.marks.current;
  const began = { leaderEpoch, ticksMs: clock.ticksMs(), wallMs: clock.nowMs() };
  const partitions = [{ partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: source?.leaderEpoch ?? leaderEpoch }];
  const request = { replicaId: nodeId, topics: [{ topic, partitions }], wantsLease: true };
  const { topics, compaction } = await channel.send(EpochEndWithLease, request, null, { timeoutMs });
  const sharedBelow = checked(topics[0]?.partitions[0]).endOffset;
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

function copyAgain(replica: Replica): never {
  replica.repairs?.request(replica, "compaction");
  throw new Error("this replica may have missed a tombstone or transaction marker, so it waits to be copied again");
}
