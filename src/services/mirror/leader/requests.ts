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

export type LeaderRequest =
  /** Results in `PartitionStatus[]`. The topics in `recheck` are not verified until they were compared again. */
  | { readonly request: "status"; readonly mirror: string; readonly recheck?: readonly string[] }
  /** Results in the `SealedPartition[]` that the whole ISR has. */
  | { readonly request: "seal"; readonly topicIds: readonly string[]; readonly ownIds: IdRanges }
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
