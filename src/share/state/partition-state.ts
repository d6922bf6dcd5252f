/** What a share coordinator keeps of one share partition, and how records change it. As Kafka's ShareGroupOffset. */
import type { ShareSnapshotValue } from "../../../protocol/generated/records/share/share-snapshot-value.ts";
import type { ShareUpdateValue } from "../../../protocol/generated/records/share/share-update-value.ts";
import { combineBatches, NO_START_OFFSET, type StateBatch } from "./batches.ts";
import type { SharePartition } from "./records.ts";

/** In updates and requests: as it is. */
const NO_EPOCH = -1;

export interface PartitionState {
  readonly key: SharePartition;
  /** Counts the snapshots. */
  readonly snapshotEpoch: number;
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
  readonly stateBatches: readonly StateBatch[];
  /** Of the last snapshot that a request has caused, and of the last one. */
  readonly createdMs: number;
  readonly writtenMs: number;
  /** The highest that any record had: who comes with a lower one is fenced. */
  readonly leaderEpochMax: number;
  readonly stateEpochMax: number;
  /** Since a snapshot was made because of their number. */
  readonly updates: number;
  /** Where the last snapshot is in the log; Infinity where there was none. */
  readonly snapshotOffset: number;
}

export function withSnapshot(
  before: PartitionState | undefined,
  key: SharePartition,
  value: ShareSnapshotValue,
  offset: number,
  updatesPerSnapshot: number,
): PartitionState {
  const updates = before?.updates ?? 0;
  return {
    key,
    snapshotEpoch: value.snapshotEpoch,
    stateEpoch: value.stateEpoch,
    leaderEpoch: value.leaderEpoch,
    startOffset: value.startOffset,
    deliveryCompleteCount: value.deliveryCompleteCount,
    stateBatches: value.stateBatches,
    createdMs: value.createTimestamp,
    writtenMs: value.writeTimestamp,
    leaderEpochMax: Math.max(before?.leaderEpochMax ?? -Infinity, value.leaderEpoch),
    stateEpochMax: Math.max(before?.stateEpochMax ?? -Infinity, value.stateEpoch),
    updates: updates >= updatesPerSnapshot ? 0 : updates,
    snapshotOffset: offset,
  };
}

export function withUpdate(
  before: PartitionState | undefined,
  key: SharePartition,
  value: ShareUpdateValue,
): PartitionState {
  const { leaderEpoch, startOffset, deliveryCompleteCount } = value;
  if (before === undefined) {
    const { snapshotEpoch, stateBatches } = value;
    return {
      ...{ key, snapshotEpoch, stateEpoch: 0, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches },
      ...{ createdMs: 0, writtenMs: 0, leaderEpochMax: leaderEpoch, stateEpochMax: -Infinity },
      ...{ updates: 1, snapshotOffset: Infinity },
    };
  }
  const start = startOffset === NO_START_OFFSET ? before.startOffset : startOffset;
  return {
    ...before,
    leaderEpoch: leaderEpoch === NO_EPOCH ? before.leaderEpoch : leaderEpoch,
    startOffset: start,
    deliveryCompleteCount,
    stateBatches: combineBatches(before.stateBatches, value.stateBatches, start),
    leaderEpochMax: Math.max(before.leaderEpochMax, leaderEpoch),
    updates: before.updates + 1,
  };
}
