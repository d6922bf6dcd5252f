/**
 * The state machine of one `__share_group_state` partition. Each change is an update record. After a number of updates,
 * and for share partitions that have long been idle, the whole state is written as a snapshot, so the log before the
 * oldest snapshot can be deleted. Errors are returned in the reply, with the order and messages of Kafka's
 * ShareCoordinatorShard.
 */
import { PersistentMap } from "../../../../base/persistent-map.ts";
import { code, type ErrorName } from "../../../../protocol/errors.ts";
import type { ShareSnapshotValue } from "../../../../protocol/generated/records/share/share-snapshot-value.ts";
import { Draft } from "../../coordinator/draft.ts";
import {
  type AppliedRecord,
  type Outcome,
  replyOnly,
  type Shard,
  type ShardRecord,
  type TicketResponse,
} from "../../coordinator/outcome.ts";
import {
  deleteState,
  failure,
  initializeState,
  type PartitionRequest,
  type PartitionRequestOf,
  type PartitionResult,
  type PartitionResultOf,
  readState,
  readSummary,
  type StateApi,
  writeState,
} from "./apis.ts";
import { combineBatches, isRange, NO_START_OFFSET, type StateBatch } from "./batches.ts";
import { type PartitionState, withSnapshot, withUpdate } from "./partition-state.ts";
import { readRecord, type SharePartition, shareKey, snapshotRecord, tombstone, updateRecord } from "./records.ts";
import type { ShareStateSettings } from "./settings.ts";

export interface ShareState {
  readonly partitions: PersistentMap<string, PartitionState>;
  /** The offset of the last tombstone, unless a snapshot follows it. */
  readonly tombstoneOffset: number | null;
}

export type ShareStateEvent = "snapshotCold";
type ShareOutcome<Reply> = Outcome<Reply, ShareStateEvent>;

/** The contents of an update. A read by a new leader changes only the leader epoch. */
interface Change {
  readonly leaderEpoch: number;
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
  readonly stateBatches: readonly StateBatch[];
}

/** The topic's partition count; null if it does not exist. */
export type PartitionsOf = (topicId: string) => number | null;

const done = (partition: number) => ({ partition, errorCode: code("NONE"), errorMessage: null });

export class ShareStateShard implements Shard<ShareState, ShareStateEvent> {
  state: ShareState = { partitions: PersistentMap.empty(), tombstoneOffset: null };
  private readonly settings: ShareStateSettings;
  private readonly partitionsOf: PartitionsOf;

  constructor(settings: ShareStateSettings, partitionsOf: PartitionsOf) {
    this.settings = settings;
    this.partitionsOf = partitionsOf;
  }

  // Operations

  initialize(
    key: SharePartition,
    { stateEpoch, startOffset }: PartitionRequestOf<typeof initializeState>,
    nowMs: number,
  ): ShareOutcome<PartitionResultOf<typeof initializeState>> {
    const before = this.stateOf(key);
    if (key.partition < 0) return rejected(initializeState, key, NEGATIVE);
    if (stateEpoch < 0) return rejected(initializeState, key, NEGATIVE_STATE_EPOCH);
    if (isFenced(before?.stateEpochMax, stateEpoch)) return rejected(initializeState, key, ["FENCED_STATE_EPOCH"]);
    if (!this.exists(key)) return rejected(initializeState, key, MISSING);
    // A delayed duplicate must not reset a partition that the group has started to read.
    if (startOffset === NO_START_OFFSET && hasBegun(before)) return replyOnly(done(key.partition));
    // The epoch alone does not show a duplicate: Apache Kafka 4.4 and Odradek 0.8 reset offsets without a new one.
    if (before?.stateEpochMax === stateEpoch && before.startOffset === startOffset)
      return replyOnly(done(key.partition));
    const value = {
      snapshotEpoch: before === undefined ? 0 : before.snapshotEpoch + 1,
      stateEpoch,
      leaderEpoch: 0,
      startOffset,
      // Without a start offset there are no deliveries, and the lag is unknown.
      deliveryCompleteCount: startOffset === NO_START_OFFSET ? -1 : 0,
      stateBatches: [],
      createTimestamp: nowMs,
      writeTimestamp: nowMs,
    };
    return writes(snapshotRecord(key, value), done(key.partition));
  }

  write(
    key: SharePartition,
    requested: PartitionRequestOf<typeof writeState>,
    nowMs: number,
  ): ShareOutcome<PartitionResultOf<typeof writeState>> {
    const before = this.stateOf(key);
    if (key.partition < 0) return rejected(writeState, key, NEGATIVE);
    if (requested.leaderEpoch < 0) return rejected(writeState, key, NEGATIVE_LEADER_EPOCH);
    if (requested.stateEpoch < 0) return rejected(writeState, key, NEGATIVE_STATE_EPOCH);
    if (before === undefined) return rejected(writeState, key, uninitialized("Write"));
    if (isFenced(before.leaderEpochMax, requested.leaderEpoch))
      return rejected(writeState, key, ["FENCED_LEADER_EPOCH"]);
    if (isFenced(before.stateEpochMax, requested.stateEpoch)) return rejected(writeState, key, ["FENCED_STATE_EPOCH"]);
    if (!this.exists(key)) return rejected(writeState, key, MISSING);
    if (!requested.stateBatches.every(isRange)) return rejected(writeState, key, NO_RANGE);
    const change = { ...requested, ...laterProgress(before, requested), leaderEpoch: before.leaderEpoch };
    return writes(this.changeRecord(before, change, nowMs), done(key.partition));
  }

  /** A read with a higher leader epoch stores it, which fences earlier leaders. */
  read(
    key: SharePartition,
    { leaderEpoch }: PartitionRequestOf<typeof readState>,
    nowMs: number,
  ): ShareOutcome<PartitionResultOf<typeof readState>> {
    const state = this.stateOf(key);
    if (key.partition < 0) return rejected(readState, key, NEGATIVE);
    if (leaderEpoch < 0) return rejected(readState, key, NEGATIVE_LEADER_EPOCH);
    if (state === undefined) return rejected(readState, key, uninitialized("Read"));
    if (isFenced(state.leaderEpochMax, leaderEpoch)) return rejected(readState, key, ["FENCED_LEADER_EPOCH"]);
    if (!this.exists(key)) return rejected(readState, key, MISSING);
    const { stateEpoch, startOffset, deliveryCompleteCount, stateBatches } = state;
    const result = { ...done(key.partition), stateEpoch, startOffset, stateBatches: [...stateBatches] };
    if (leaderEpoch === state.leaderEpochMax) return replyOnly(result);
    const change = { leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: [] };
    return writes(this.changeRecord(state, change, nowMs), result);
  }

  readSummary(key: SharePartition): ShareOutcome<PartitionResultOf<typeof readSummary>> {
    if (key.partition < 0) return rejected(readSummary, key, NEGATIVE);
    if (!this.exists(key)) return rejected(readSummary, key, MISSING);
    const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = this.stateOf(key) ?? nothingYet;
    return replyOnly({ ...done(key.partition), stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount });
  }

  delete(key: SharePartition): ShareOutcome<PartitionResultOf<typeof deleteState>> {
    if (key.partition < 0) return rejected(deleteState, key, NEGATIVE);
    if (!this.exists(key)) return rejected(deleteState, key, MISSING);
    if (this.stateOf(key) === undefined) return replyOnly(done(key.partition));
    return writes(tombstone(key), done(key.partition));
  }

  /** Writes tombstones for the share partitions of deleted topics. */
  deleteTopics(topicIds: ReadonlySet<string>): ShareOutcome<void> {
    const draft = new Draft<ShareStateEvent>();
    draft.splittable();
    for (const [, { key }] of this.state.partitions) if (topicIds.has(key.topicId)) draft.write(tombstone(key));
    return draft.outcome(undefined);
  }

  /** The offset below which later snapshots supersede every record; null if nothing can be deleted. */
  redundantBefore(): ShareOutcome<number | null> {
    const { partitions, tombstoneOffset } = this.state;
    let offset = tombstoneOffset ?? Infinity;
    for (const [, { snapshotOffset }] of partitions) offset = Math.min(offset, snapshotOffset);
    return replyOnly(offset > 0 && offset < Infinity ? offset : null);
  }

  // Callbacks of the runtime

  apply({ key, value, offset }: AppliedRecord): void {
    const record = readRecord(key, value);
    if (record.type === "other") return;
    const { partitions } = this.state;
    const name = shareKey(record.key);
    const before = partitions.get(name);
    if (record.type === "update") {
      this.state = { ...this.state, partitions: partitions.with(name, withUpdate(before, record.key, record.value)) };
    } else if (record.value === null) {
      this.state = { partitions: partitions.without(name), tombstoneOffset: offset };
    } else {
      const next = withSnapshot(before, record.key, record.value, offset, this.settings.updatesPerSnapshot);
      this.state = { partitions: partitions.with(name, next), tombstoneOffset: null };
    }
  }

  /** `__share_group_state` has no transactional records. */
  applyMarker(): void {}

  loaded(): ShareOutcome<void> {
    const draft = new Draft<ShareStateEvent>();
    draft.setTimer("snapshotCold", this.settings.coldSnapshotIntervalMs, "snapshotCold");
    return draft.outcome(undefined);
  }

  unloaded(): TicketResponse[] {
    return [];
  }

  fire(event: ShareStateEvent, nowMs: number): ShareOutcome<void> {
    const draft = new Draft<ShareStateEvent>();
    draft.splittable();
    draft.setTimer(event, this.settings.coldSnapshotIntervalMs, event);
    if (!this.settings.hasShareGroups) return draft.outcome(undefined);
    const states = [...this.state.partitions].map(([, state]) => state);
    // The topic may have been deleted while no shard was loaded.
    const isGone = ({ key }: PartitionState): boolean => this.partitionsOf(key.topicId) === null;
    for (const { key } of states.filter(isGone)) draft.write(tombstone(key));
    for (const record of this.coldSnapshots(
      states.filter((state) => !isGone(state)),
      nowMs,
    ))
      draft.write(record);
    return draft.outcome(undefined);
  }

  settled(): ShareOutcome<void> {
    return replyOnly(undefined);
  }

  /**
   * Snapshots idle share partitions, whose old snapshots prevent pruning. If every last snapshot was such a cold one,
   * nothing has changed, and none is written.
   */
  private coldSnapshots(states: readonly PartitionState[], nowMs: number): ShardRecord[] {
    if (states.every(({ createdMs, writtenMs }) => createdMs !== writtenMs)) return [];
    const untilMs = nowMs - this.settings.coldSnapshotIntervalMs;
    return states
      .filter(({ writtenMs }) => writtenMs <= untilMs)
      .map((state) => snapshotRecord(state.key, nextSnapshot(state, state.createdMs, nowMs)));
  }

  private changeRecord(state: PartitionState, change: Change, nowMs: number): ShardRecord {
    const { leaderEpoch, startOffset, deliveryCompleteCount, stateBatches } = change;
    if (state.updates < this.settings.updatesPerSnapshot) {
      const { snapshotEpoch } = state;
      const batches = [...combineBatches([], stateBatches, startOffset)];
      const value = { snapshotEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: batches };
      return updateRecord(state.key, value);
    }
    const next = {
      ...nextSnapshot(state, nowMs, nowMs),
      leaderEpoch,
      startOffset,
      deliveryCompleteCount,
      stateBatches: [...combineBatches(state.stateBatches, stateBatches, startOffset)],
    };
    return snapshotRecord(state.key, next);
  }

  private stateOf(key: SharePartition): PartitionState | undefined {
    return this.state.partitions.get(shareKey(key));
  }

  private exists({ topicId, partition }: SharePartition): boolean {
    return partition < (this.partitionsOf(topicId) ?? 0);
  }
}

const nothingYet = { stateEpoch: 0, leaderEpoch: 0, startOffset: NO_START_OFFSET, deliveryCompleteCount: -1 };

const hasBegun = (state: PartitionState | undefined): boolean =>
  state !== undefined && state.startOffset !== NO_START_OFFSET;

type Progress = Pick<Change, "startOffset" | "deliveryCompleteCount">;

/** Writes may arrive out of order, so neither the start offset nor its delivery-complete count may decrease. */
function laterProgress(stored: Progress, written: Progress): Progress {
  const order =
    written.startOffset - stored.startOffset || written.deliveryCompleteCount - stored.deliveryCompleteCount;
  const { startOffset, deliveryCompleteCount } = order > 0 ? written : stored;
  return { startOffset, deliveryCompleteCount };
}

type Rejection = readonly [error: ErrorName, message?: string];

const NEGATIVE: Rejection = ["INVALID_REQUEST", "The partition id cannot be a negative number."];
const NEGATIVE_LEADER_EPOCH: Rejection = ["INVALID_REQUEST", "The leader epoch cannot be a negative number."];
const NEGATIVE_STATE_EPOCH: Rejection = ["INVALID_REQUEST", "The state epoch cannot be a negative number."];
const MISSING: Rejection = ["UNKNOWN_TOPIC_OR_PARTITION"];
/** Apache Kafka loops for ever on such a batch. */
const NO_RANGE: Rejection = ["INVALID_REQUEST", "A state batch ends before it begins."];
const uninitialized = (operation: "Read" | "Write"): Rejection => [
  "INVALID_REQUEST",
  `${operation} operation on uninitialized share partition not allowed.`,
];

function rejected<Requested extends PartitionRequest, Result extends PartitionResult>(
  api: StateApi<Requested, Result>,
  { partition }: SharePartition,
  rejection: Rejection,
): ShareOutcome<Result> {
  return replyOnly(failure(api, partition, ...rejection));
}

function isFenced(known: number | undefined, requested: number): boolean {
  return known !== undefined && known > requested;
}

function nextSnapshot(state: PartitionState, createTimestamp: number, writeTimestamp: number): ShareSnapshotValue {
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches } = state;
  return {
    snapshotEpoch: state.snapshotEpoch + 1,
    stateEpoch,
    leaderEpoch,
    startOffset,
    deliveryCompleteCount,
    createTimestamp,
    writeTimestamp,
    stateBatches: [...stateBatches],
  };
}

function writes<Reply>(record: ShardRecord, reply: Reply): ShareOutcome<Reply> {
  return { ...replyOnly(reply), records: [record] };
}
