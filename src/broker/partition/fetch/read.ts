/**
 * Reads the partitions of a Fetch request, like Apache's ReplicaManager.readFromLog. The response has at least one
 * batch; beyond that the request and partition limits apply. Larger records stay in their segments, which the
 * caller releases once the response is sent.
 */

import { CLUSTER, DATA } from "../../../../base/scheduler.ts";
import { eachStep, inSlices, type SliceClock } from "../../../../base/slices.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import type { FileRange, ResponsePart } from "../../../../protocol/bytes/file-range.ts";
import { REFERENCE_BYTES_MIN, WRITE_BYTES_MIN } from "../../../../protocol/bytes/writer.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type { FrameMemory } from "../../../../protocol/frame-cutter.ts";
import type { EpochEnd } from "../../../../storage/log/leader-epochs.ts";
import type { AbortedTransaction, LogRead } from "../../../../storage/segment/log-read.ts";
import { errorCodeOf, fetchErrorCodeOf } from "../error-codes.ts";
import type { FollowerFetch } from "../leader/follower-progress.ts";
import { readableBytes } from "../readable-bytes.ts";
import { isRemote, logReadOf } from "../remote-tier.ts";
import type { Replica } from "../replica.ts";
import type { ReplicationQuota } from "../replication-quota.ts";
import { LAG_MONITOR_CLIENT_ID } from "../traffic.ts";
import type { FetchOrigin } from "./consumer-positions.ts";
import { COPIED_BYTES_MAX, type Delivery, type FetchedPartition, FetchPass, type OutputMemory } from "./pass.ts";
import { preferredReadReplica, type RackSelector } from "./read-replica.ts";
import type { Idle } from "./session-partitions.ts";
import type { FetchTarget, PartitionRead } from "./sessions.ts";

/** How far a fetch may see: the high watermark, the last stable offset, or (replicas) the log end. */
export type FetchIsolation = "highWatermark" | "committed" | "logEnd";

export interface FetchLimits {
  /** A broker id, or negative for a consumer. */
  readonly replicaId: number;
  /** -1 if the Fetch version has no broker epoch. */
  readonly brokerEpoch: number;
  /** From metadata.version 3.5-IV1 every broker sends its epoch, so a replica fetch without one is rejected. */
  readonly brokerEpochRequired: boolean;
  readonly isolation: FetchIsolation;
  readonly minBytes: number;
  readonly maxBytes: number;
  /** Consumers before v11 and all replicas must read from the leader. */
  readonly leaderOnly: boolean;
  /** kafkajs advances only by records, so it would fetch a response of only empty batches for ever. */
  readonly skipsEmptyBatches?: boolean;
  /** Limits the bytes sent to throttled followers. */
  readonly quota: ReplicationQuota;
  /** Selects the preferred read replica (KIP-392); null if consumers are not redirected. */
  readonly selector: RackSelector | null;
  readonly delivery: Delivery;
  /** Counts the records that are copied for a consumer. */
  readonly output?: OutputMemory | undefined;
  /** Provides memory to read the records into. A mapped view would count toward the next garbage collection. */
  readonly allocate?: ((sizeBytes: number) => Uint8Array) | undefined;
  /** Lends the memory for copied records. It is not used for a reader that owns its copy. */
  readonly pool?: FrameMemory | undefined;
  /** Whether this broker may have lost a leadership without knowing it. Only set for a consumer. */
  readonly health?: { readonly mayLackMetadata: boolean };
  /** Only set for a consumer. */
  readonly origin?: FetchOrigin;
}

const noRecords = new Uint8Array(0);
const noDivergence = { epoch: -1, endOffset: -1 };
const noLeader = { leaderId: -1, leaderEpoch: -1 };
const noSnapshot = { endOffset: -1, epoch: -1 };

type EmptyPartition = Omit<FetchedPartition, "records"> & { readonly records: Uint8Array };

/** The response for a partition whose read failed. */
function failedPartition(partition: number, errorCode: number): EmptyPartition {
  return {
    partitionIndex: partition,
    errorCode,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    divergingEpoch: noDivergence,
    currentLeader: noLeader,
    snapshotId: noSnapshot,
    abortedTransactions: null,
    preferredReadReplica: -1,
    records: noRecords,
    changeCount: -1,
  };
}

/** The response for a partition that was rejected before any read, like Apache's `FetchResponse.partitionResponse`. */
export function rejectedPartition(partition: number, errorCode: number): EmptyPartition {
  return { ...failedPartition(partition, errorCode), abortedTransactions: [] };
}

/** A smaller read is too quick to be worth splitting into time slices. */
const SLICED_BYTES_MIN = 256 << 10;

/**
 * `replicaOf` throws the error for a partition that is not hosted here. `mayBeCold` is false once the pages have been
 * prefetched. Only the first pass over a follower's fetch (`isFirst`) updates the follower's progress.
 */
export function readTargets(
  clock: SliceClock,
  targets: readonly FetchTarget[],
  limits: FetchLimits,
  replicaOf: (target: FetchTarget) => Replica,
  mayBeCold: boolean,
  isFirst: boolean,
  skipsRecords = false,
): FetchPass {
  const pass = new FetchPass(mayBeCold, skipsRecords);
  const readOne = (target: FetchTarget): void => {
    const maxBytes = Math.min(target.maxBytes, Math.max(0, limits.maxBytes - pass.bytes));
    let fetched: FetchedPartition;
    try {
      const replica = replicaOf(target);
      fetched = readTarget(replica, target, limits, maxBytes, pass.bytes === 0, pass, isFirst);
      if (replica.consumers && limits.origin && limits.origin.clientId !== LAG_MONITOR_CLIENT_ID) {
        replica.consumers.note(limits.origin, target.fetchOffset, target.fetchOffset >= replica.lastStableOffset);
      }
    } catch (cause) {
      fetched = failedPartition(target.partition, fetchErrorCodeOf(cause, limits.replicaId));
      pass.urgent = true;
    }
    pass.bytes += fetched.records?.length ?? 0;
    pass.partitions.push(fetched);
  };
  // Only a fetch that has its minimum bytes may yield. One that parks afterwards would miss changes made meanwhile.
  const enoughBytes = Math.max(limits.minBytes, SLICED_BYTES_MIN);
  let next = 0;
  while (next < targets.length && pass.bytes < enoughBytes) readOne(targets[next++] as FetchTarget);
  if (next === targets.length) return pass;
  const priority = limits.replicaId >= 0 ? CLUSTER : DATA;
  const rest = inSlices(clock, "reading for a fetch", eachStep(targets.slice(next), readOne), priority);
  if (rest instanceof Promise) {
    pass.rest = rest;
    pass.urgent = true;
  }
  return pass;
}

function readTarget(
  replica: Replica,
  target: FetchTarget,
  limits: FetchLimits,
  maxBytes: number,
  minOneBatch: boolean,
  pass: FetchPass,
  isFirst: boolean,
): FetchedPartition {
  if (target.topicId !== ZERO_UUID && target.topicId !== replica.topicId) {
    throw new KafkaError("INCONSISTENT_TOPIC_ID");
  }
  replica.check(target.currentLeaderEpoch, limits.leaderOnly);
  const fromFollower = limits.replicaId >= 0;
  if (fromFollower) checkFollower(replica, target, limits);
  else if (target.fetchOffset > replica.logEndOffset) rejectIfStale(replica, target, limits);
  const { log } = replica;
  const preferred = limits.selector === null ? -1 : preferredReadReplica(replica, target.fetchOffset, limits.selector);
  // Taken before the read, so that an append in between does not make a follower appear to lag.
  const { highWatermark, lastStableOffset, logStartOffset } = log;
  // For a redirected consumer, the preferred replica checks for divergence.
  const isCompared = target.lastFetchedEpoch !== -1 && preferred < 0;
  const divergingEpoch = isCompared ? divergence(replica, target, fromFollower) : noDivergence;
  const diverged = divergingEpoch !== noDivergence;
  if (diverged) pass.urgent = true;
  if (preferred >= 0) pass.urgent = true;
  else if (!diverged && isRemote(replica, target.fetchOffset)) {
    return readRemote(replica, target, limits, maxBytes, minOneBatch, pass);
  }
  const waits = isHeldBack(replica, limits);
  // The read throws for an offset outside the log, which must never count as a follower's progress.
  const isSkipped = pass.skipsRecords && target.fetchOffset >= logStartOffset && target.fetchOffset <= log.logEndOffset;
  const { records, aborted } =
    diverged || preferred >= 0 || isSkipped
      ? nothingRead
      : readRecords(replica, target.fetchOffset, waits ? 0 : maxBytes, limits, minOneBatch && !waits, pass);
  if (isFirst && !fromFollower && replica.hasUnsyncedAcks) noteUnsynced(pass, replica, target, limits, records.length);
  if (fromFollower && isFirst && !diverged) replica.followerFetched(progressOf(target, limits));
  // A follower's own fetch may have advanced the high watermark; return the new value.
  const committed = fromFollower ? log.highWatermark : highWatermark;
  return {
    partitionIndex: target.partition,
    errorCode: 0,
    highWatermark: committed,
    lastStableOffset,
    logStartOffset,
    divergingEpoch,
    currentLeader: noLeader,
    snapshotId: noSnapshot,
    abortedTransactions: limits.isolation === "committed" && !diverged ? aborted : null,
    preferredReadReplica: preferred,
    records,
    changeCount: replica.changes.count,
  };
}

/** A follower is sent to the local log start offset (KIP-405). A consumer gets what is in memory, if anything. */
function readRemote(
  replica: Replica,
  target: FetchTarget,
  { replicaId, isolation, delivery, allocate, output }: FetchLimits,
  wantedBytes: number,
  minOneBatch: boolean,
  pass: FetchPass,
): FetchedPartition {
  const { tier, log } = replica;
  if (tier === null) throw new KafkaError("OFFSET_OUT_OF_RANGE");
  const { highWatermark, lastStableOffset, logStartOffset } = log;
  const empty = { ...failedPartition(target.partition, 0), highWatermark, lastStableOffset, logStartOffset };
  if (replicaId >= 0) {
    pass.urgent = true;
    return { ...empty, errorCode: code("OFFSET_MOVED_TO_TIERED_STORAGE") };
  }
  const isCommitted = isolation === "committed";
  const maxBytes = Math.min(wantedBytes, pass.memoryLeft(output));
  const request = { offset: target.fetchOffset, maxBytes, upToOffset: visibleEnd(replica, isolation), minOneBatch };
  const read = tier.read(replica, request, isCommitted);
  if ("records" in read) {
    pass.keep(logReadOf(read), null);
    pass.copied(read.records.length, output);
    let { records } = read;
    if (delivery === "copy") {
      records = allocate?.(records.length) ?? new Uint8Array(records.length);
      records.set(read.records); // the tier reuses their memory after the release
    }
    if (read.records.length > 0) pass.urgent = true; // nothing that is appended later can add to them
    const abortedTransactions = isCommitted ? abortedOf(read.aborted) : null;
    return { ...empty, records, abortedTransactions };
  }
  // An error is not urgent: the client would fetch again at once, for as long as the store is down.
  pass.remoteWaits ??= new Map();
  pass.remoteWaits.set(target, read.ready);
  if (read.error !== null) return failedPartition(target.partition, errorCodeOf(read.error));
  return { ...empty, abortedTransactions: isCommitted ? [] : null };
}

function noteUnsynced(
  pass: FetchPass,
  replica: Replica,
  target: FetchTarget,
  limits: FetchLimits,
  bytes: number,
): void {
  const end = visibleEnd(replica, limits.isolation);
  if (target.fetchOffset < end && readableBytes(replica, target.fetchOffset, end) > bytes) pass.hasBacklog = true;
  else {
    pass.unsynced ??= [];
    pass.unsynced.push(replica);
  }
}

/** Whether the follower can advance its high watermark, which its log end offset bounds (KIP-1166). */
export function hasNews(highWatermark: number, { fetchOffset, highWatermark: known }: FetchTarget): boolean {
  return Math.min(highWatermark, fetchOffset) > known;
}

/**
 * Null unless reading the partition again would change nothing, for the client or for the leader, until the replica
 * notifies its `changes`.
 */
export function idleState(
  replica: Replica,
  { target, data }: PartitionRead<FetchedPartition>,
  limits: FetchLimits,
): Idle | null {
  const isPlain = data.errorCode === 0 && data.preferredReadReplica === -1 && data.divergingEpoch.endOffset < 0;
  if (data.changeCount !== replica.changes.count) return null;
  if (!isPlain || target.fetchOffset < visibleEnd(replica, limits.isolation)) return null;
  if (data.highWatermark > target.highWatermark || isRemote(replica, target.fetchOffset)) return null;
  // Any fetch of a follower may commit records, and a consumer's may have to wait for their fsync.
  if (replica.highWatermark < replica.logEndOffset) return null;
  if (limits.replicaId < 0) {
    const consumer = limits.origin && replica.consumers?.of(limits.origin);
    // The disk budget needs every fetch of a reader without a connection of its own, to know that it is still there.
    return replica.consumers && consumer === undefined ? null : { replica, follower: null, consumer };
  }
  // Each fetch of a follower outside the ISR may be the one that adds it.
  if (!replica.role.isr.includes(limits.replicaId)) return null;
  const follower = replica.followers?.progressOf(limits.replicaId);
  return follower?.matches(progressOf(target, limits)) ? { replica, follower } : null;
}

/**
 * A follower outside the ISR gets no records of a throttled partition while the quota is exceeded, unless the high
 * watermark already waits for it: that would delay acks=all.
 */
export function isHeldBack(replica: Replica, { replicaId, quota }: FetchLimits): boolean {
  if (replicaId < 0 || replica.role.isr.includes(replicaId)) return false;
  const isLimited = quota.isExceeded && replica.rules.isThrottled("leader", replica.partition);
  return isLimited && replica.followers?.waitsFor(replicaId) !== true;
}

const progressOf = (target: FetchTarget, limits: FetchLimits): FollowerFetch => ({
  nodeId: limits.replicaId,
  brokerEpoch: limits.brokerEpoch,
  fetchOffset: target.fetchOffset,
  logStartOffset: target.logStartOffset,
});

/** The first offset that the fetch may not see. */
export function visibleEnd(replica: Replica, isolation: FetchIsolation): number {
  switch (isolation) {
    case "highWatermark":
      return replica.highWatermark;
    case "committed":
      return replica.lastStableOffset;
    case "logEnd":
      return replica.log.logEndOffset;
  }
}

interface ReadResult {
  readonly records: ResponsePart;
  /** The aborted transactions in the range; collected only for read_committed. */
  readonly aborted: { producerId: number; firstOffset: number }[];
}

const nothingRead: ReadResult = { records: noRecords, aborted: [] };

function readRecords(
  replica: Replica,
  offset: number,
  maxBytes: number,
  limits: FetchLimits,
  minOneBatch: boolean,
  pass: FetchPass,
): ReadResult {
  const { log } = replica;
  const { isolation, delivery, allocate, pool, output } = limits;
  if (offset === log.logEndOffset) return nothingRead; // the usual case for a follower
  const end = visibleEnd(replica, isolation);
  const read = log.read(offset, maxBytes, end, minOneBatch, limits.skipsEmptyBatches);
  // A consumer cannot use a partial batch. It gets the whole batch when this partition comes first in a response.
  if (read.sizeBytes === 0 || (read.firstBatchIncomplete && !minOneBatch)) {
    read.release();
    return nothingRead;
  }
  const leftBytes = pass.memoryLeft(output);
  const form = formOf(read, delivery, pass.copiedBytes >= COPIED_BYTES_MAX || read.sizeBytes > leftBytes);
  const takesMemory = form === "copy" || form === "view"; // a view is a copy where files cannot be mapped
  if (takesMemory && Math.min(read.sizeBytes, maxBytes) > leftBytes) {
    pass.urgent = true; // waiting for `minBytes` would not make the response larger
    return readRecords(replica, offset, leftBytes, limits, minOneBatch, pass);
  }
  const isCommitted = isolation === "committed";
  const preparing = pass.mayBeCold ? read.prepare(isCommitted) : null;
  pass.keep(read, preparing);
  const aborted = isCommitted && preparing === null ? abortedOf(read.aborted()) : nothingRead.aborted;
  if (takesMemory) pass.copied(read.sizeBytes, output);
  // While pages are cold only the size counts: the next pass replaces this one.
  if (preparing !== null) return { records: rangeOf(read, false), aborted };
  if (form === "copy") {
    const isLeased = pool !== undefined && delivery !== "copy";
    return { records: read.copy(isLeased ? pass.lease(pool, read.sizeBytes) : allocate?.(read.sizeBytes)), aborted };
  }
  read.check();
  read.hold();
  return { records: form === "view" ? (read.view?.bytes ?? noRecords) : rangeOf(read, form === "sendFile"), aborted };
}

/** Small records are copied. The connection joins them into one write, and JavaScript must not read a view. */
function formOf(read: LogRead, delivery: Delivery, savesMemory: boolean): Delivery {
  if (delivery === "copy" || !read.mayHold) return "copy";
  if (delivery === "sendFile" && read.canSend) return "sendFile";
  if (read.sizeBytes >= WRITE_BYTES_MIN) return delivery === "read" ? "read" : "view";
  return savesMemory && delivery !== "view" && read.sizeBytes >= REFERENCE_BYTES_MIN ? "read" : "copy";
}

const rangeOf = (read: LogRead, sendsFile: boolean): FileRange => ({
  length: read.sizeBytes,
  readInto: (at, into) => read.readInto(at, into),
  sendTo: sendsFile ? (socket, at, length) => read.sendTo(socket, at, length) : null,
});

/** The index has them by last offset. The protocol allows any order, but kafkajs needs them by first offset. */
function abortedOf(aborted: readonly AbortedTransaction[]): ReadResult["aborted"] {
  return aborted
    .map(({ producerId, firstOffset }) => ({ producerId, firstOffset }))
    .sort((a, b) => a.firstOffset - b.firstOffset);
}

/**
 * After a pause or a cut, this broker still names itself as the leader for a moment, and its log is behind. A consumer
 * that ignores leader epochs can come back to it with an offset from the new leader. OFFSET_OUT_OF_RANGE would make
 * that consumer reset its offset, and so skip records.
 */
function rejectIfStale(replica: Replica, { currentLeaderEpoch }: FetchTarget, { health }: FetchLimits): void {
  if (currentLeaderEpoch !== -1 || replica.replicaIds.length === 1 || health?.mayLackMetadata !== true) return;
  throw new KafkaError("NOT_LEADER_OR_FOLLOWER", `Another broker may have become the leader of ${replica.name}`);
}

/** Rejects a fetch from a broker that the metadata does not list as a follower, or that lacks a required epoch. */
function checkFollower(replica: Replica, target: FetchTarget, limits: FetchLimits): void {
  const { replicaId, brokerEpoch, brokerEpochRequired } = limits;
  if (!replica.replicaIds.includes(replicaId) || replicaId === replica.role.leader) {
    const name = target.currentLeaderEpoch === -1 ? "NOT_LEADER_OR_FOLLOWER" : "UNKNOWN_LEADER_EPOCH";
    throw new KafkaError(name, `Broker ${replicaId} is not a replica of ${replica.topic}-${replica.partition}`);
  }
  if (brokerEpochRequired && brokerEpoch === -1) {
    throw new KafkaError("NOT_LEADER_OR_FOLLOWER", `The fetch request of broker ${replicaId} has no broker epoch`);
  }
}

/** Returns the diverging epoch of the fetcher's log (KIP-595), or `noDivergence`. */
function divergence(replica: Replica, target: FetchTarget, fromFollower: boolean): EpochEnd {
  const { log } = replica;
  const found = replica.endOfEpoch(target.lastFetchedEpoch);
  if (found.epoch === -1 || found.endOffset === -1 || target.fetchOffset < log.logStartOffset) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Could not determine the end offset of the last fetched epoch ${target.lastFetchedEpoch}`,
    );
  }
  const { epoch } = found;
  const endOffset = fromFollower ? certainEnd(replica, found.endOffset, target) : found.endOffset;
  return epoch < target.lastFetchedEpoch || endOffset < target.fetchOffset ? { epoch, endOffset } : noDivergence;
}

/**
 * Returns the offset up to which a follower's records of an epoch that ends at `endOffset` certainly match the
 * leader's. In a log that was replicated from a compacted one, the next epoch starts at its first retained batch, but
 * may really have started anywhere in the gap before it. The follower's records in that gap were either superseded or
 * never committed, so it keeps only those below its high watermark. A follower that sends no high watermark keeps all
 * (ADR 0020).
 */
function certainEnd(replica: Replica, endOffset: number, { highWatermark, fetchOffset }: FetchTarget): number {
  const { log } = replica;
  if (endOffset === log.logEndOffset || highWatermark >= Math.min(endOffset, fetchOffset)) return endOffset;
  if (isRemote(replica, endOffset - 1)) return endOffset; // no local segment has these records, but they are no gap
  return Math.min(endOffset, Math.max(highWatermark, log.compaction.startOfGapBefore(endOffset)));
}
