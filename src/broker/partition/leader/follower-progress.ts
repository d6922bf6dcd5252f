/**
 * The leader's state for one follower, taken from its fetches: log end offset, last caught-up time and broker epoch.
 * Times are monotonic. Corresponds to Kafka's Replica and ReplicaState.
 */
import { KafkaError } from "../../../../protocol/errors.ts";

/** One partition of a follower's fetch. */
export interface FollowerFetch {
  readonly nodeId: number;
  /** -1 if the Fetch version has no broker epoch (KIP-903). */
  readonly brokerEpoch: number;
  /** The follower has all records below it, fsynced unless it runs with `odradek.flush.before.ack=false`. */
  readonly fetchOffset: number;
  readonly logStartOffset: number;
}

export class FollowerProgress {
  readonly nodeId: number;
  /** -1 until the first fetch under this leader. */
  endOffset = -1;
  startOffset = -1;
  /** Counts the follower's fetches that read this partition. They skip it while it is idle. */
  fetchCount = 0;
  /** Null until the first fetch under this leader. */
  brokerEpoch: number | null = null;
  /** If it has a lease (copy-lease.ts): when it last fetched from outside the ISR, or below the high watermark. */
  behindMs = Number.NEGATIVE_INFINITY;
  /** Since when it could have been proposed for the ISR, had it not stepped aside. */
  keptOutSinceMs: number | null = null;
  /** The last time at which the follower is known to have had the leader's whole log. */
  private caughtUpMs = Number.NEGATIVE_INFINITY;
  private lastFetchMs = Number.NEGATIVE_INFINITY;
  /** The leader's log end at the last fetch. */
  private lastLeaderEndOffset = -1;

  constructor(nodeId: number) {
    this.nodeId = nodeId;
  }

  /**
   * Starts a leader epoch. An ISR member gets a full `replica.lag.time.max.ms` to fetch. If this broker has just become
   * the leader, the follower's offsets are unknown until it fetches.
   */
  reset(isNewLeader: boolean, isInSync: boolean, leaderEndOffset: number, nowMs: number): void {
    this.caughtUpMs = isInSync ? nowMs : Number.NEGATIVE_INFINITY;
    if (isNewLeader) {
      this.endOffset = -1;
      this.startOffset = -1;
      this.brokerEpoch = null;
      this.behindMs = Number.NEGATIVE_INFINITY;
      this.lastFetchMs = Number.NEGATIVE_INFINITY;
      this.lastLeaderEndOffset = -1;
    } else {
      this.lastFetchMs = isInSync ? nowMs : Number.NEGATIVE_INFINITY;
      this.lastLeaderEndOffset = leaderEndOffset;
    }
  }

  /**
   * A follower that fetches at the leader's log end offset is caught up now. One that has reached the end as of its
   * previous fetch was caught up then; otherwise a steady stream of small appends would keep it out of the ISR.
   * @throws NOT_LEADER_OR_FOLLOWER for a stale broker epoch.
   */
  fetched(fetch: FollowerFetch, registeredEpoch: number | undefined, leaderEndOffset: number, nowMs: number): void {
    const { brokerEpoch, fetchOffset, logStartOffset } = fetch;
    if (brokerEpoch !== -1 && registeredEpoch !== undefined && registeredEpoch > brokerEpoch) {
      const message = `Broker ${this.nodeId} fetched with stale broker epoch ${brokerEpoch}; its registered epoch is ${registeredEpoch}`;
      throw new KafkaError("NOT_LEADER_OR_FOLLOWER", message);
    }
    if (fetchOffset >= leaderEndOffset) this.caughtUpMs = Math.max(this.caughtUpMs, nowMs);
    else if (fetchOffset >= this.lastLeaderEndOffset) this.caughtUpMs = Math.max(this.caughtUpMs, this.lastFetchMs);
    this.fetchCount++;
    this.startOffset = logStartOffset;
    this.endOffset = fetchOffset;
    this.lastLeaderEndOffset = Math.max(leaderEndOffset, this.lastLeaderEndOffset);
    this.lastFetchMs = nowMs;
    this.brokerEpoch = brokerEpoch;
  }

  /** The follower's session fetched at that time, and skipped this partition because it was idle at the log end. */
  wasCaughtUpAt(fetchMs: number): void {
    this.caughtUpMs = Math.max(this.caughtUpMs, fetchMs);
    this.lastFetchMs = Math.max(this.lastFetchMs, fetchMs);
  }

  /** Whether the fetch reports nothing new. */
  matches({ brokerEpoch, fetchOffset, logStartOffset }: FollowerFetch): boolean {
    return this.endOffset === fetchOffset && this.startOffset === logStartOffset && this.brokerEpoch === brokerEpoch;
  }

  isCaughtUp(leaderEndOffset: number, nowMs: number, lagMaxMs: number): boolean {
    return this.endOffset === leaderEndOffset || nowMs - this.caughtUpMs <= lagMaxMs;
  }
}
