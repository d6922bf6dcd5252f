/** What partitions need of tiered storage. `src/broker/tiered/` implements it, and is loaded only when tiering is on. */
import type { KafkaError } from "../../../protocol/errors.ts";
import * as batch from "../../../protocol/records/batch.ts";
import type { ReadRequest } from "../../../storage/log/reads.ts";
import type { LogHistory } from "../../../storage/log/truncation.ts";
import {
  type AbortedTransaction,
  emptyRead,
  type LogRead,
  type TimestampedOffset,
} from "../../../storage/segment/log-read.ts";
import type { Replica } from "./replica.ts";

export interface RemoteRecords {
  /** Whole, validated batches. Their memory may be reused after `release`. */
  readonly records: Uint8Array;
  readonly aborted: readonly AbortedTransaction[];
  readonly release?: () => void;
}

/** The records are not in memory yet, or the read must yield to produce requests. */
export interface RemoteWait {
  /** Resolves when the read should be repeated; never rejects. */
  readonly ready: Promise<void>;
  /** Set if the last attempt to load them failed. */
  readonly error: KafkaError | null;
}

/** Whether the leader's log has records of this epoch up to and including the offset. */
export type LineageCheck = (epoch: number, offset: number) => Promise<boolean>;

/**
 * How a leader truncates into the remote tier: it restarts its local log at the segment that is cut, and refills
 * it.
 */
export interface Rewind {
  restart(): Promise<void>;
  /** The next batches of that segment below the truncation offset; empty at the end. */
  read(offset: number): Promise<Uint8Array>;
}

export interface StoreStatus {
  /** The store's URL. */
  readonly location: string;
  /** Why the last request failed; null if it succeeded. */
  readonly error: string | null;
  /** Only if the error is that a copy of this node uses the store too. */
  readonly hasTwin?: true;
}

export interface TierCounters {
  copyBytes: number;
  copyRequests: number;
  copyErrors: number;
  fetchBytes: number;
  fetchRequests: number;
  fetchErrors: number;
  deleteRequests: number;
  deleteErrors: number;
}

export interface RemoteSize {
  readonly bytes: number;
  readonly segments: number;
}

/** The uploaded segments of a partition whose objects the store does not list. */
export interface MissingSegments {
  readonly topic: string;
  readonly partition: number;
  readonly segments: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface RemoteTier {
  readonly status: StoreStatus;
  readonly counters: Readonly<TierCounters>;
  readonly cachedBytes: number;
  /** Reads below the local log start offset, from memory. It never waits: missing bytes load in the background. */
  read(replica: Replica, request: ReadRequest, withAborted: boolean): RemoteRecords | RemoteWait;
  /** As `read`, for a copy of batches that are local too. Null if the offset has not been uploaded. */
  readUploaded(replica: Replica, request: ReadRequest): Uint8Array | RemoteWait | null;
  /** A leader on this broker appended a batch. Remote reads slow down while that happens often. */
  appended(): void;
  /** The first record of either tier with at least this timestamp. Rejects with a KafkaError. */
  offsetForTimestamp(replica: Replica, timestamp: number, timeoutMs: number): Promise<TimestampedOffset | null>;
  /** The start of the first segment that is only remote and reaches this timestamp. It does not read the store. */
  segmentStartFor(replica: Replica, timestamp: number): number | null;
  /** The offset after the last uploaded record; null if there is none. */
  copiedEndOffset(replica: Replica): number | null;
  /** The last offset that was uploaded, also after its segment has expired; -1 if this replica knows of none. */
  lastCopiedOffset(replica: Replica): number;
  /** The largest timestamp of the segments that have records below the local log; -1 if there are none. */
  maxTimestamp(replica: Replica): number;
  /**
   * Runs a mirror topic's uploads and local retention now. A mirror or a restore appends years of records at once, so
   * they cannot wait for `remote.log.manager.task.interval.ms`.
   */
  keepUp(replica: Replica): void;
  /** The disk is short of space: deletes local copies of about that many bytes, and starts the pending uploads. */
  evict(replica: Replica, bytes: number): void;
  /** Whether segments that local retention would delete are waiting for their upload. */
  hasUploadBacklog(replica: Replica): boolean;
  /**
   * Up to where both tiers still have the log after a truncation to `offset`. A truncation invalidates the whole remote
   * segment that it cuts, so this is lower if the local log lacks the beginning of that segment.
   */
  keptEndOffset(replica: Replica, offset: number): number;
  /** For a leader whose `keptEndOffset` is lower than the offset, or below its local log. Null for any other. */
  planRewind(replica: Replica, offset: number): Promise<Rewind | null>;
  /** The history up to the end of the remote segment that holds `offset` in the leader's log. */
  historyAt(replica: Replica, offset: number, isInLeaderLog: LineageCheck): Promise<Omit<LogHistory, "logStartOffset">>;
  /** Lists the store for each replica of this broker. Null until their metadata is loaded. @throws StoreError */
  missingSegments(): Promise<MissingSegments[] | null>;
  /** Works for any partition of the cluster. */
  sizeOf(topicId: string, partition: number): RemoteSize;
}

/** Remote records in the shape of a local read. */
export function logReadOf({ records, aborted, release }: RemoteRecords): LogRead {
  return {
    ...emptyRead(records.length === 0 ? 0 : batch.baseOffset(records, 0)),
    sizeBytes: records.length,
    mapped: records,
    readInto: (at, into) => into.set(records.subarray(at, at + into.length)),
    copy: () => new Uint8Array(records),
    aborted: () => [...aborted],
    release: () => release?.(),
  };
}

/** Whether the record at the offset exists only in the remote tier. */
export const isRemote = ({ log }: Replica, offset: number): boolean =>
  offset < log.localLogStartOffset && offset >= log.logStartOffset;
