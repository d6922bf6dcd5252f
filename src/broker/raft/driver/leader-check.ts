/**
 * Checks that a new leader has what this replica knows to be committed, before the replica fetches from it. Raft
 * guarantees that only while a majority keeps its disks. If two of three voters start empty, they elect each other.
 *
 * Comparing epochs and offsets is not enough: the new quorum starts at epoch 1 again, so its record 40 of epoch 1 looks
 * like the survivor's record 40 of epoch 1. So the replica reads the leader's batch at its own last committed offset,
 * and compares the checksums. Where that batch cannot be compared, it compares the next one too.
 */

import { ZERO_UUID } from "../../../../base/uuid.ts";
import type { FetchRequest, PartitionData } from "../../../../protocol/generated/fetch.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { CorruptLog } from "../../../../storage/segment/corrupt-log.ts";
import { fetchRequest } from "./fetch-request.ts";
import type { HostAndPort, RaftHost } from "./host.ts";

/** The last record that is known to be committed. */
export interface CommittedRecord {
  readonly offset: number;
  readonly epoch: number;
  /** Of its batch; null if only a snapshot has the record. */
  readonly crc: number | null;
}

/** The node stops with this error. */
export class LeaderLacksMetadata extends Error {
  readonly leaderAddress: HostAndPort | null;

  constructor(message: string, leaderAddress: HostAndPort | null) {
    super(message);
    this.leaderAddress = leaderAddress;
  }
}

export class LeaderCheck {
  private readonly host: RaftHost;
  private readonly committedAtStartup: number;
  /** The epoch whose leader has passed. */
  passedEpoch = -1;

  /** `checkpointed` is the end of the committed records at the last checkpoint. */
  constructor(host: RaftHost, checkpointed: number) {
    this.host = host;
    const inLog = checkpointed <= host.log.logEndOffset ? checkpointed : 0;
    this.committedAtStartup = Math.max(inLog, host.snapshots.latestId?.offset ?? 0, provenByLog(host));
  }

  get committedOffset(): number {
    return Math.max(this.committedAtStartup, this.host.state.highWatermark ?? 0);
  }

  /** Null if nothing is known to be committed. */
  lastCommitted(): CommittedRecord | null {
    return this.committedOffset === 0 ? null : this.recordAt(this.committedOffset - 1);
  }

  /**
   * The record after the last committed one, if the checksum of that one may not be available. This replica has none
   * for a record in its snapshot, and a leader that has a snapshot never returns the batch at offset 0.
   */
  successorOf({ offset, crc }: CommittedRecord): CommittedRecord | null {
    const isNeeded = offset === 0 || crc === null;
    return isNeeded && offset + 1 < this.host.log.logEndOffset ? this.recordAt(offset + 1) : null;
  }

  private recordAt(offset: number): CommittedRecord {
    const { log, snapshots } = this.host;
    if (offset < log.logStartOffset) return { offset, epoch: snapshots.latestId?.epoch ?? 0, crc: null };
    try {
      const bytes = log.readCopy(offset, 1, log.logEndOffset, true);
      return { offset, epoch: batch.partitionLeaderEpoch(bytes, 0), crc: batch.crc(bytes, 0) };
    } catch (error) {
      if (!(error instanceof CorruptLog)) throw error;
      return { offset, epoch: log.epochs.epochFor(offset) ?? 0, crc: null };
    }
  }

  /**
   * Without a replica id, so that the leader does not take the offset for this replica's end. With the leader's own
   * epoch as the last fetched one, it returns the batch at any offset that it has.
   */
  request({ offset }: CommittedRecord, epoch: number): FetchRequest {
    const from = { id: -1, directoryId: ZERO_UUID };
    const fetch = { from, epoch, position: { offset, epoch }, highWatermark: -1, maxWaitMs: 0 };
    return { ...fetchRequest(this.host, fetch), maxBytes: 1 };
  }

  /** The error with which the node stops. */
  failure(leaderAddress: HostAndPort | null): Error {
    const { state, path } = this.host;
    return new LeaderLacksMetadata(
      `Controller ${state.leaderId} leads the quorum but lacks committed metadata that this node has in ${path}, up ` +
        `to offset ${this.committedOffset}. Nothing was truncated. If the other controllers run on the wrong disks, ` +
        "put the right ones back. If they have lost their disks, stop all nodes and run odradek controllers recover " +
        "on the best surviving controller. To give up this node's metadata instead, run odradek controllers replace " +
        "--discard-metadata here.",
      leaderAddress,
    );
  }
}

/** Judges the response to `LeaderCheck.request`. "unclear": ask again. */
export function judge(own: CommittedRecord, data: PartitionData): "has" | "lacks" | "unclear" {
  const { divergingEpoch, snapshotId, records } = data;
  if (divergingEpoch.epoch >= 0) return divergingEpoch.endOffset <= own.offset ? "lacks" : "unclear";
  if (snapshotId.epoch >= 0) {
    // The leader has deleted that part of its log. All that can be checked is that epochs grow with offsets.
    const last = snapshotId.endOffset - 1;
    const contradicts =
      (last <= own.offset && snapshotId.epoch > own.epoch) || (last >= own.offset && snapshotId.epoch < own.epoch);
    return contradicts ? "lacks" : "has";
  }
  if (records === null || records.length === 0) return "lacks";
  if (!startsWithValidBatch(records)) return "unclear";
  // No checksum covers the epoch, so a mismatch counts only where there are no checksums to compare.
  const isSame =
    own.crc === null ? batch.partitionLeaderEpoch(records, 0) === own.epoch : batch.crc(records, 0) === own.crc;
  return isSame ? "has" : "lacks";
}

/**
 * For a record that may be uncommitted, and that the leader may therefore lack. But an epoch has one leader, so
 * another batch with the same offset and epoch belongs to another history.
 */
export function judgeSuccessor(own: CommittedRecord, { records }: PartitionData): ReturnType<typeof judge> {
  if (own.crc === null || records === null || records.length === 0) return "has";
  if (!startsWithValidBatch(records)) return "unclear";
  return batch.partitionLeaderEpoch(records, 0) === own.epoch && batch.crc(records, 0) !== own.crc ? "lacks" : "has";
}

function startsWithValidBatch(records: Uint8Array): boolean {
  const isWhole = records.length >= batch.HEADER_SIZE && batch.sizeBytes(records, 0) <= records.length;
  return isWhole && batch.isValid(records, 0);
}

/**
 * The end of what the log alone proves to be committed, for a startup after a crash. A leader appends nothing more
 * until the first batch of its epoch is committed. So a second batch in an epoch proves the first, and all before it.
 */
function provenByLog({ log }: RaftHost): number {
  let end = log.logEndOffset;
  for (const { startOffset } of log.epochs.entries().toReversed()) {
    // At the log start offset, the entry may have lost the beginning of its epoch.
    if (startOffset > 0 && startOffset <= log.logStartOffset) break;
    if (startOffset >= end) continue;
    const afterFirst = batch.lastOffset(log.readCopy(startOffset, 1, end, true), 0) + 1;
    if (afterFirst < end) return afterFirst;
    end = startOffset;
  }
  return 0;
}
