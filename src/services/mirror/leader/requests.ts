/** The coordinator's requests to the leaders of mirror partitions, and their responses. */
import type { Missed } from "../state.ts";
import type { PausedPartition } from "../types.ts";

export interface PartitionStatus {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** Of the topic's row, as the leader has it. */
  readonly generation: number;
  readonly startOffset: number;
  readonly highWatermark: number;
  readonly endOffset: number;
  readonly sourceEndOffset: number | null;
  readonly sourceSeenMs: number | null;
  readonly caughtUpMs: number | null;
  readonly lagSinceMs: number;
  /** Absent from a leader of 0.6. */
  readonly missed?: Missed;
  /** From here on, the source had compacted nothing when it was copied. Absent from a leader of 0.8. */
  readonly uncompactedFrom?: number;
  /**
   * Records up to this leader epoch come from the source. It is just below the leader's own epoch, so it also covers
   * the source's next elections. Absent until the log has been compared with the source, and from a leader of 0.8.
   */
  readonly copiedEpoch?: number;
  /** In a failback: offsets that the source still has, and that this log had deleted before. `to` is exclusive. */
  readonly lacks?: { readonly from: number; readonly to: number };
  readonly isPaused: boolean;
  /** The source says that the topic does not exist. */
  readonly isMissing: boolean;
  /** Since the last failure or leader change, the log was found to be a prefix of the source's. */
  readonly isVerified: boolean;
  /** The leader has stopped copying; the coordinator pauses the topic. */
  readonly halt: PausedPartition | null;
  readonly error: string | null;
}

export interface SealedPartition {
  readonly topicId: string;
  readonly partition: number;
  /** Where the copied records end. */
  readonly endOffset: number;
  readonly abortedTransactions: number;
}

export type DrainedPartition = Omit<SealedPartition, "abortedTransactions">;

/** Ranges of producer ids, each without its end. */
export type IdRanges = readonly (readonly [from: number, to: number])[];

/** The end of a log that a consistent failover writes again. */
export interface UndoneTail {
  readonly topicId: string;
  readonly partition: number;
  /** No undone transaction has records below this offset. */
  readonly stableOffset: number;
  /** The first COMMIT marker after the recovery point, and the end of the copy. */
  readonly from: number;
  readonly to: number;
  /** The leader epoch of the last copied batch. */
  readonly sourceEpoch: number;
}

export interface CommitSearch {
  readonly startOffset: number;
  readonly endOffset: number;
  /** The search goes on here, if that is below the end. */
  readonly nextOffset: number;
  readonly commit: { readonly tail: UndoneTail; readonly timeMs: number; readonly obstacle: string | null } | null;
}

export type LeaderRequest =
  /** Results in a `CommitSearch` from `offset` on, or in null. `isFinal`: only once the log can no longer change. */
  | ({ readonly request: "findCommit"; readonly offset: number; readonly isFinal: boolean } & Pick<
      UndoneTail,
      "topicId" | "partition" | "stableOffset"
    >)
  /** These result in whether the step is complete. Followers get `keepTail` too. */
  | { readonly request: "keepTail" | "undoTail"; readonly tail: UndoneTail }
  /** Results in the names of the mirror's topics that transactional producers have written to. */
  | { readonly request: "transactional"; readonly mirror: string }
  /** Results in `PartitionStatus[]`. The topics in `recheck` are not verified until they were compared again. */
  | { readonly request: "status"; readonly mirror: string; readonly recheck?: readonly string[] }
  /** Results in the `SealedPartition[]` that the whole ISR has. */
  | {
      readonly request: "seal";
      readonly topicIds: readonly string[];
      readonly ownIds: IdRanges;
      /** Otherwise the deletions that the recovery point has held back are followed first. */
      readonly isAtPoint?: boolean;
    }
  /** Results in the `DrainedPartition[]` of a switch: read-only, without an open transaction, and on the whole ISR. */
  | { readonly request: "drained"; readonly mirror: string }
  /** Results in whether the broker has seen the promotion of all these topics. */
  | { readonly request: "writable"; readonly topics: readonly string[] }
  /** Results in whether the whole ISR ends at or below the offset, or with `restarts` begins there. */
  | {
      readonly request: "truncate";
      readonly mirror: string;
      readonly topicId: string;
      readonly partition: number;
      readonly generation: number;
      readonly offset: number;
      readonly restarts: boolean;
    };
