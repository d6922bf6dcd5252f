/**
 * The types of KRaft: a replica's state (RaftState), its inputs (RaftEvent) and its outputs (Effect). All are immutable
 * values; `core.ts` computes the transitions.
 */

/** A replica is identified by its node id and its log's directory id, so a wiped disk is a new replica (KIP-853). */
export interface ReplicaKey {
  readonly id: number;
  /** ZERO_UUID if unknown (kraft.version 0). */
  readonly directoryId: string;
}

export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface Voter extends ReplicaKey {
  readonly endpoints: readonly Endpoint[];
  /** The kraft.version levels that this voter supports. */
  readonly kraftVersions: readonly [min: number, max: number];
}

/** Sorted by id. */
export type VoterSet = readonly Voter[];

/** A voter set or kraft.version that applies from the record at `offset`. -1 is a bootstrap or static value. */
export interface Since<Value> {
  readonly offset: number;
  readonly value: Value;
}

export interface OffsetAndEpoch {
  readonly offset: number;
  readonly epoch: number;
}

/** The core's view of the local log. */
export interface LogEnd {
  /** The log end offset, and the epoch of the last record (0 if the log is empty). */
  readonly offset: number;
  readonly epoch: number;
  /** All records below this offset are fsynced. */
  readonly durableOffset: number;
}

/** The leader's view of another replica. */
export interface Progress extends ReplicaKey {
  /** The replica's log end offset; null until its first fetch. */
  readonly endOffset: number | null;
  readonly lastFetchMs: number;
  readonly lastCaughtUpMs: number;
  /** The leader's log end offset at the last fetch. A replica that reaches it was caught up as of that fetch. */
  readonly leaderEndOffset: number;
}

export type Role =
  /** Follows no leader, and may have voted in this epoch. Observers without a leader also have this role. */
  | { readonly name: "unattached" }
  /** Runs a pre-vote, without increasing the epoch (KIP-996). */
  | { readonly name: "prospective"; readonly granted: readonly number[]; readonly rejected: readonly number[] }
  | { readonly name: "candidate"; readonly granted: readonly number[]; readonly rejected: readonly number[] }
  | {
      readonly name: "leader";
      readonly epochStartOffset: number;
      readonly granted: readonly number[];
      /** Voters and observers, without this node. */
      readonly progress: readonly Progress[];
      /** The voters that have fetched since the check-quorum timer was last reset. */
      readonly fetchers: readonly number[];
      /** The static voters with the directory ids that they have reported, for an upgrade to kraft.version 1. */
      readonly learned: VoterSet;
    }
  /**
   * `hasFetched`: a fetch has succeeded since the last timeout. `leaderIsGone`: the leader's process is known to be
   * dead.
   */
  | { readonly name: "follower"; readonly hasFetched: boolean; readonly leaderIsGone: boolean }
  /** Resigned as the leader of this epoch, and can neither lead nor vote in it again. */
  | { readonly name: "resigned" };

export interface RaftState {
  readonly self: ReplicaKey;
  readonly endpoints: readonly Endpoint[];
  readonly epoch: number;
  readonly leaderId: number | null;
  readonly votedFor: ReplicaKey | null;
  readonly role: Role;
  readonly log: LogEnd;
  /** Oldest first, and never empty. The last set applies, even if it is not committed. */
  readonly voters: readonly Since<VoterSet>[];
  readonly kraftVersion: readonly Since<number>[];
  /** Never above the local log end offset; null until it is known. */
  readonly highWatermark: number | null;
  /** The highest known high watermark of a leader. It may be above the local log end offset. */
  readonly leaderHighWatermark: number | null;
  /** Set from startup until the replica votes freely: see restart.ts. */
  readonly restart?: Restart;
}

export interface Restart {
  readonly startedEmpty: boolean;
  /** Where its log ended before that was set aside as corrupt. */
  readonly formerEnd?: OffsetAndEpoch;
  /** The number of `restartTimeout` events so far. From the first on, it does not wait for silent voters. */
  readonly expiredWaits?: number;
  /** It votes for an empty log, which founds a cluster, only once it knows that every voter's log is empty. */
  readonly foundsWithAllVoters?: boolean;
  /** By node id: the logs of the voters that have asked for votes, or that have lost their disks. */
  readonly logs: ReadonlyMap<number, KnownLog>;
}

/** Where the log in a directory ends. */
export interface KnownLog extends OffsetAndEpoch {
  readonly directoryId: string;
}

/** The part of the state that must survive a restart: the `quorum-state` file. */
export interface Election {
  readonly epoch: number;
  readonly leaderId: number | null;
  readonly votedFor: ReplicaKey | null;
  /** The replica has not caught up with a leader since it started with an empty disk. */
  readonly startedEmpty?: true;
  readonly formerEnd?: OffsetAndEpoch;
}

export interface VoteRequest {
  readonly type: "voteRequest";
  readonly from: ReplicaKey;
  readonly epoch: number;
  /** The intended voter. A reformatted node with the same id must not vote in place of the old replica. */
  readonly to: ReplicaKey;
  readonly logEnd: OffsetAndEpoch;
  readonly preVote: boolean;
}

export interface VoteReply {
  readonly type: "voteReply";
  readonly from: number;
  readonly epoch: number;
  readonly leaderId: number | null;
  readonly granted: boolean;
  readonly preVote: boolean;
}

export type RaftMessage = VoteRequest | VoteReply;

export type ControlRecord =
  | { readonly type: "leaderChange"; readonly leaderId: number; readonly voters: number[]; readonly granting: number[] }
  | { readonly type: "kraftVersion"; readonly level: number }
  | { readonly type: "voters"; readonly voters: VoterSet };

/** One batch to append: either control records or encoded metadata records. */
export type Entries = { readonly control: readonly ControlRecord[] } | { readonly records: readonly Uint8Array[] };

export type RaftEvent =
  | { readonly type: "started" }
  | { readonly type: "electionTimeout" }
  /** The other voters have had time to start too. */
  | { readonly type: "restartTimeout" }
  /** The voter's node runs with another directory than the voter set has. */
  | { readonly type: "voterReplaced"; readonly voter: ReplicaKey }
  | VoteRequest
  | VoteReply
  /** The controller appends, as the leader of `epoch`. */
  | { readonly type: "append"; readonly epoch: number; readonly records: readonly Uint8Array[] }
  /** The local log is fsynced below `offset`. */
  | { readonly type: "durable"; readonly offset: number }
  | { readonly type: "resign"; readonly epoch: number }
  /** The leader of `epoch` changes the voter set. */
  | { readonly type: "changeVoters"; readonly epoch: number; readonly voters: VoterSet }
  /** A voter has reported its endpoints and supported versions to the leader of `epoch`. */
  | { readonly type: "updateVoter"; readonly epoch: number; readonly voter: Voter }
  /** The leader of `epoch` finalizes another kraft.version. */
  | { readonly type: "upgradeKraftVersion"; readonly epoch: number; readonly level: number }
  /** Another replica has reported an epoch, and its leader if known. */
  | { readonly type: "leaderFound"; readonly epoch: number; readonly leaderId: number | null }
  /** The leader of `epoch` has responded to a fetch. */
  | { readonly type: "fetchResponse"; readonly epoch: number }
  /** Records from the leader of `epoch` are appended, but not yet fsynced. */
  | {
      readonly type: "replicated";
      readonly epoch: number;
      readonly endOffset: number;
      readonly lastEpoch: number;
      readonly voters: readonly Since<VoterSet>[];
      readonly kraftVersion: readonly Since<number>[];
    }
  /** The local log diverges from the leader's at `endOffset`. `lastEpoch` is the epoch of the record before it. */
  | { readonly type: "diverged"; readonly endOffset: number; readonly lastEpoch: number }
  /** The leader of `epoch` has reported its high watermark. */
  | { readonly type: "leaderCommitted"; readonly epoch: number; readonly offset: number }
  /** The leader's snapshot is fsynced, and replaces the whole log. */
  | {
      readonly type: "snapshotLoaded";
      readonly id: OffsetAndEpoch;
      readonly voters: readonly Since<VoterSet>[];
      readonly kraftVersion: readonly Since<number>[];
    }
  /** A replica has fetched from `offset`, so it has all earlier records. A voter has also fsynced them. */
  | { readonly type: "fetched"; readonly from: ReplicaKey; readonly offset: number; readonly nowMs: number }
  /** A replica has fetched part of a snapshot, which counts for check quorum. */
  | { readonly type: "snapshotFetched"; readonly from: ReplicaKey }
  | { readonly type: "checkQuorumTimeout" }
  /** The leader's process is dead: its connection closed, and a new one was refused. */
  | { readonly type: "leaderGone"; readonly epoch: number }
  /** The leader has resigned. This replica may start an election after `delayMs`. */
  | { readonly type: "epochEnded"; readonly epoch: number; readonly leaderId: number; readonly delayMs: number };

/** Effects are performed strictly in order. Each starts only when the previous one has completed. */
export type Effect =
  /** Fsynced before the next effect, which may send a message that relies on it. */
  | { readonly do: "persistElection"; readonly election: Election }
  /** Writes to the page cache. A "durable" event follows the fsync. */
  | { readonly do: "append"; readonly baseOffset: number; readonly epoch: number; readonly entries: Entries }
  /** Fsynced before the next effect. */
  | { readonly do: "truncateLog"; readonly endOffset: number }
  /** Durably empties the log, and restarts it at `offset`. */
  | { readonly do: "startLogAt"; readonly offset: number }
  | { readonly do: "send"; readonly to: ReplicaKey; readonly message: RaftMessage }
  /**
   * Replaces the role's single timer. It fires "electionTimeout" after `delayMs`, or after a random election timeout.
   */
  | { readonly do: "armElectionTimer"; readonly delayMs?: number }
  /** Fires "electionTimeout" after the fetch timeout. */
  | { readonly do: "armFetchTimer" }
  /** Fires "checkQuorumTimeout" unless a majority fetches first. */
  | { readonly do: "armCheckQuorumTimer" }
  | { readonly do: "cancelTimer" }
  /** Sends BeginQuorumEpoch to the other voters, and repeats it for those that do not fetch. */
  | { readonly do: "beginQuorumEpoch"; readonly epoch: number }
  /** Sends EndQuorumEpoch to the other voters, with the preferred successor first. */
  | { readonly do: "endQuorumEpoch"; readonly epoch: number; readonly successors: readonly ReplicaKey[] }
  | { readonly do: "leaderChanged"; readonly leaderId: number | null; readonly epoch: number }
  | { readonly do: "highWatermark"; readonly offset: number };

export interface Step {
  readonly state: RaftState;
  readonly effects: readonly Effect[];
}
