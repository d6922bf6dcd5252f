/** What a replica fetcher knows of one partition. */
import type { CommitListener } from "../../../../storage/log/commit-ticket.ts";
import type { FetchParams } from "../../../client/network/fetch-session.ts";
import type { ChangeWatcher } from "../change-watchers.ts";
import type { Replica } from "../replica.ts";

export interface FetchState extends ChangeWatcher, CommitListener {
  readonly key: string;
  readonly replica: Replica;
  readonly leaderEpoch: number;
  /** It was removed from this fetcher, or replaced by a state with another leader epoch. */
  isDropped: boolean;
  /** A full request lists partitions by ascending rank. One that got records gets the highest. */
  rank: number;
  /**
   * The running truncation, which must finish before anything else changes the log; null if there is none. A pending
   * commit round is not tracked here. The next owner of the log need not wait for it: a leader counts records only once
   * they are durable, and a new fetcher fsyncs the log first.
   */
  disk: Promise<void> | null;
  /** From the last response. */
  leaderHighWatermark: number;
  leaderStartOffset: number;
  /** For a replica that is copied again: where the log of this leader has ended at some time. Null until requested. */
  leaderEndOffset: number | null;
  /** The last request included it, by name or through the session. */
  isRequested: boolean;
  failures: number;
  delayedUntilMs: number;
  /** The log had reached the leader's high watermark at the last response, so it is not throttled. */
  caughtUp: boolean;
}

export function fetchParamsOf({ key, replica, leaderEpoch }: FetchState, maxBytes: number): FetchParams {
  const { log } = replica;
  return {
    key,
    topicId: replica.topicId,
    partition: replica.partition,
    fetchOffset: log.logEndOffset,
    logStartOffset: log.durableLogStartOffset,
    maxBytes,
    leaderEpoch,
    lastFetchedEpoch: log.epochs.latest?.epoch ?? -1,
    highWatermark: log.highWatermark,
  };
}

export const isThrottled = ({ replica }: FetchState): boolean =>
  replica.rules.isThrottled("follower", replica.partition);
