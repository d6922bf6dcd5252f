/** One mirror partition at its leader: whether the source's batches continue its log, and how far behind it is. */

import { assert } from "../../../../base/assert.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { hasWholeBatch } from "../../../../protocol/records/whole-batch.ts";
import { isIntact, lastOffsetOf, maxTimestampOf } from "../../../../storage/segment/batch-facts.ts";
import { appendFetched } from "../../../broker/partition/follower/append.ts";
import { readBatch } from "../../../broker/partition/log-reader.ts";
import { isRemote } from "../../../broker/partition/remote-tier.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import type { MirrorContext } from "../context.ts";
import type { TopicRow } from "../state.ts";
import type { PausedPartition, PauseReason } from "../types.ts";
import { inspect, isSameBatch, lastBatch, lastEpoch } from "./batches.ts";
import { DelayedStart } from "./delayed-start.ts";
import { fillGap } from "./fill-gap.ts";
import { Gaps } from "./gaps.ts";
import type { PartitionStatus } from "./requests.ts";
import { rewrite } from "./truncation.ts";

/** The leader stops fetching while its ISR or its disk is this far behind. */
const UNCOMMITTED_BYTES_MAX = 16 << 20;
const PRODUCED_RECORDS_HINT =
  "If producers wrote to this copy while Apache Kafka ran, `odradek mirror failover` keeps their records.";

const gapText = (from: number, to: number): string =>
  `The source has deleted offsets ${from} to ${to - 1}, which were not copied.`;

export interface SourceLeader {
  readonly leaderId: number;
  /** -1 if the source does not report it. */
  readonly leaderEpoch: number;
  readonly topicId: string;
  /** Whether the source may compact the topic. Only known once the partition `needsPolicy`. */
  readonly mayCompact: boolean | undefined;
}

export interface Fetched {
  readonly records: Uint8Array | null;
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

interface Sighting {
  readonly endOffset: number;
  readonly timeMs: number;
}

export class CopiedPartition {
  readonly replica: Replica;
  row: TopicRow;
  isPaused = false;
  pausesAtGap = false;
  deleteDelayMs = 0;
  /** As of the last fetch. */
  sourceStartOffset = 0;
  /** After a consistent failover a group would read from here, so the log start stays at or below it. */
  neededFrom = Infinity;
  readonly gaps: Gaps = new Gaps();
  /** Null until the source's metadata has been read, and again after each failure. */
  source: SourceLeader | null = null;
  /** What is still to be compared with this source leader: the last leader epoch, then the last batch. */
  unchecked: "epoch" | "batch" | null = "epoch";
  /** The leader's epoch must be above every epoch in its log. */
  highestSourceEpoch = -1;
  halt: PausedPartition | null = null;
  error: string | null = null;
  /** The last metadata of the source said that the topic does not exist. */
  isMissing = false;
  /** An offset gap was met, which only the source's `cleanup.policy` can explain. */
  needsPolicy = false;
  copiedBytes = 0;
  readonly #context: MirrorContext;
  readonly #mirror: string;
  readonly #leadsSince: number;
  readonly #delayedStart = new DelayedStart();
  #dueStartOffset = 0;
  #uncompactedFrom: number;
  /** Only for an adopted log: from the source's log start to this log's start at the first fetch. It may be empty. */
  #lacks: PartitionStatus["lacks"];
  /** The timestamp of the last batch when this leader started. */
  readonly #lastTimestamp: number | null;
  /** The log is being restarted, or its last batch downloaded. */
  #busyCount = 0;
  /** Where the copy continues after the last gap, and when that gap emptied the log. */
  #gapEndOffset = 0;
  /** The end of a gap that the next fetch fills. Only its response shows where the first batch after it begins. */
  #skipsTo = 0;
  #emptiedMs = Number.NEGATIVE_INFINITY;
  /** The last batch, if it was only in tiered storage when the source was located. */
  #remoteLastBatch: Uint8Array | null = null;
  #caughtUpMs: number | null = null;
  #latest: Sighting | null = null;
  /** The oldest sighting that the high watermark has not reached. */
  #awaited: Sighting | null = null;

  constructor(context: MirrorContext, mirror: string, replica: Replica, row: TopicRow) {
    this.#context = context;
    this.#mirror = mirror;
    this.replica = replica;
    this.row = row;
    this.#leadsSince = replica.leadsSince;
    this.#uncompactedFrom = replica.logEndOffset;
    const last = row.addedMs === null ? lastBatch(replica.log) : null;
    this.#lastTimestamp = last === null ? null : maxTimestampOf(last, 0);
  }

  get topic(): string {
    return this.replica.topic;
  }

  get partition(): number {
    return this.replica.partition;
  }

  /** False once this broker has been a follower, and once the topic is promoted. */
  get isLed(): boolean {
    const { isLeader, leadsSince, rules } = this.replica;
    return isLeader && leadsSince === this.#leadsSince && rules.mirror === this.#mirror;
  }

  get isActive(): boolean {
    return this.isLed && !this.isPaused && this.halt === null && !this.replica.rules.isMirrorStopped;
  }

  get hasTransactions(): boolean {
    const producers = this.replica.log.producers.active();
    return producers.some((each) => each.coordinatorEpoch >= 0 || each.currentTxnStartOffset >= 0);
  }

  get needsEpoch(): boolean {
    return this.replica.leaderEpoch <= this.highestSourceEpoch;
  }

  get isReady(): boolean {
    const { log, tier } = this.replica;
    if (this.needsEpoch || this.#busyCount > 0) return false;
    if (tier?.hasUploadBacklog(this.replica)) {
      tier.keepUp(this.replica);
      return false;
    }
    const isCommitted = log.highWatermark === log.logEndOffset;
    return isCommitted || log.bytesBetween(log.highWatermark, log.logEndOffset) < UNCOMMITTED_BYTES_MAX;
  }

  /** The next offset to copy. */
  get position(): number {
    const { logStartOffset, logEndOffset } = this.replica.log;
    if (logEndOffset > logStartOffset) return Math.max(logEndOffset, this.#skipsTo);
    return Math.max(logEndOffset, this.row.startOffsets[this.partition] ?? 0, this.#gapEndOffset);
  }

  get fetchOffset(): number {
    return this.unchecked === "batch" ? this.position - 1 : this.position;
  }

  /**
   * The epoch to look up on the source. An adopted log that retention has emptied has no last record, but the source
   * may have other records below its end.
   */
  get checkedEpoch(): number {
    const { log } = this.replica;
    if (log.logEndOffset > log.logStartOffset) return lastEpoch(log);
    const { adoptedEpochs, startOffsets } = this.row;
    const isAsAdopted = log.logEndOffset > 0 && this.caughtUpMs === null && startOffsets.length === 0;
    return isAsAdopted ? (adoptedEpochs?.[this.partition] ?? -1) : -1;
  }

  located(source: SourceLeader): void {
    const { log } = this.replica;
    this.source = source;
    this.#skipsTo = 0;
    this.unchecked = log.logEndOffset > log.logStartOffset ? "epoch" : null;
    if (log.logEndOffset === log.logStartOffset && this.checkedEpoch >= 0) this.unchecked = "epoch";
    this.highestSourceEpoch = Math.max(this.highestSourceEpoch, source.leaderEpoch);
    // Elsewhere the topic's id and the epochs are proof enough, and an outage of the store must not stop the copy.
    const needsBatch = this.#mayHaveOwnRecords || source.topicId === ZERO_UUID;
    if (needsBatch && this.lastBatch === null && isRemote(this.replica, log.logEndOffset - 1)) {
      void this.#whileBusy(async () => {
        const bytes = await readBatch(this.replica, log.logEndOffset - 1);
        this.#remoteLastBatch = hasWholeBatch(bytes, 0) ? bytes : null;
      });
    }
  }

  get lastBatch(): Uint8Array | null {
    const { log } = this.replica;
    const remote = this.#remoteLastBatch;
    return remote !== null && lastOffsetOf(remote, 0) === log.logEndOffset - 1 ? remote : lastBatch(log);
  }

  /**
   * Apache Kafka lets producers write to a mirror topic. Their records get this cluster's leader epoch, which is above
   * every epoch that was copied before. The checkpoint lags by one round of the coordinator, so this is not proof.
   */
  get #mayHaveProducedRecords(): boolean {
    const copiedEpoch = this.row.copiedEpochs?.[this.partition] ?? Infinity;
    return this.#latest === null && lastEpoch(this.replica.log) > copiedEpoch;
  }

  /** In a failback or after Apache Kafka, until the log has been compared with the source or was truncated. */
  get #mayHaveOwnRecords(): boolean {
    if (this.#mayHaveProducedRecords) return true;
    const { log } = this.replica;
    const { addedMs, adoptedEpochs, startOffsets } = this.row;
    if (addedMs !== null || startOffsets.length > 0 || log.logEndOffset === log.logStartOffset) return false;
    const hasCopied = lastEpoch(log) > (adoptedEpochs?.[this.partition] ?? -1);
    return !hasCopied && this.#latest === null && this.caughtUpMs === null;
  }

  /** False for the start of a source that was itself copied without its history. */
  #isDeletion(sourceStartOffset: number): boolean {
    return sourceStartOffset > (this.row.historyEndOffsets?.[this.partition] ?? 0);
  }

  /**
   * Pauses the copy if the source has deleted everything below `offset`, where the logs seem to part. A source
   * reports its log start as the end of a leader epoch that it no longer has, so they may have parted earlier.
   * Following that log start would then remove records that only this cluster has.
   */
  stopIfIncomparable(offset: number, sourceStartOffset = this.row.sourceStartOffsets?.[this.partition] ?? 0): boolean {
    const { logStartOffset, logEndOffset } = this.replica.log;
    const isDeleted = logStartOffset < offset && offset <= sourceStartOffset && this.#isDeletion(sourceStartOffset);
    if (!isDeleted || !this.#mayHaveOwnRecords) return false;
    const cause = `The source has deleted its records below offset ${sourceStartOffset}`;
    const message = `${cause}, so they cannot be compared. This cluster may have records that the source never had.`;
    this.stop(offset < logEndOffset ? "diverged" : "deleted", message, logStartOffset);
    return true;
  }

  /** The source's log starts above the copy's end. Without a delete delay, following it empties the copy. */
  meetGap(startOffset: number): void {
    const { position } = this;
    const { log, rules } = this.replica;
    const isDelayed = this.deleteDelayMs > 0 && log.logEndOffset > log.logStartOffset;
    const gap = gapText(position, startOffset);
    const keepsHistory = log.logEndOffset > log.logStartOffset && !this.#isDeletion(startOffset);
    if (this.#mayHaveOwnRecords || keepsHistory) {
      this.stop("deleted", `${gap} This cluster may have records that the source never had.`, log.logStartOffset);
    } else if (this.pausesAtGap || (isDelayed && rules.compacted)) {
      // The gap of a compacted topic may have had tombstones for the records that the delay keeps.
      this.stop("deleted", gap, log.logStartOffset);
    } else if (isDelayed) {
      this.#skipsTo = startOffset;
      this.unchecked = null; // the source has nothing left to compare
    } else {
      void this.#restartAt(startOffset, () => {
        this.#missed(position, startOffset);
        this.#gapEndOffset = startOffset;
        this.#emptiedMs = this.#context.ports.clock.nowMs();
        this.unchecked = null; // nothing is left to compare
      });
    }
  }

  #missed(from: number, to: number): void {
    this.gaps.add(from, to);
    this.#context.ports.logger.warn(
      `Mirror ${this.#mirror} missed ${to - from} records of ${this.replica.name}, and continues. ${gapText(from, to)}`,
    );
  }

  /** Compares the topic's id and the end of the log with the source again. */
  recheck(): void {
    this.source = null;
  }

  failed(error: string): void {
    this.source = null;
    this.error = error;
  }

  /** `truncatesTo`: from where `resume --truncate` removes records. Without it, the topic is copied again. */
  stop(reason: PauseReason, cause: string, truncatesTo?: number): void {
    const message = this.#mayHaveProducedRecords ? `${cause} ${PRODUCED_RECORDS_HINT}` : cause;
    const { logStartOffset, logEndOffset: losesTo } = this.replica.log;
    const losesFrom = truncatesTo ?? logStartOffset;
    this.source = null;
    this.error = null;
    this.halt = { partition: this.partition, reason, message, losesFrom, losesTo, recopies: truncatesTo === undefined };
  }

  /** Handles the response for `fetchOffset`. @throws KafkaError, DiskError */
  fetched({ records, highWatermark, logStartOffset }: Fetched): void {
    let bytes = records !== null && hasWholeBatch(records, 0) ? records : null;
    if (bytes === null && records !== null && records.length >= batch.HEADER_UP_TO_MAGIC) {
      const isCutShort = batch.sizeBytes(records, 0) > records.length;
      if (!isCutShort) throw new KafkaError("CORRUPT_MESSAGE", "The source sent a batch of an invalid size.");
    }
    if (this.unchecked === "batch") {
      if (bytes === null) return;
      bytes = this.#afterLastBatch(bytes);
      if (this.halt !== null) return;
      this.unchecked = null;
    }
    this.#saw(highWatermark);
    const { log } = this.replica;
    // The source's log may start inside a batch.
    const first = Math.min(this.position, bytes === null ? Infinity : batch.baseOffset(bytes, 0));
    if (log.logEndOffset === log.logStartOffset && first !== log.logEndOffset) {
      if (bytes === null && highWatermark > first) return;
      // The response is kept: over a slow link, the source's log start may pass these records before a second fetch.
      const kept = { records: bytes && new Uint8Array(bytes), highWatermark, logStartOffset };
      const { source } = this;
      void this.#restartAt(first, () => {
        if (this.isActive && this.source === source) this.fetched(kept);
      });
      return;
    }
    const { logEndOffset } = log;
    if (first > logEndOffset && bytes === null && highWatermark > first) return;
    try {
      if (first > logEndOffset) {
        if (!fillGap(this.replica, first, this.#context.ports.clock.nowMs())) {
          const cause = `${gapText(logEndOffset, first)} That is too few offsets to end the open transactions.`;
          this.stop("deleted", cause, log.logStartOffset);
          return;
        }
        this.#missed(logEndOffset, first);
      }
      if (bytes !== null) this.#append(bytes);
    } finally {
      // Also if the disk is full, because only the source's deletions can then free it.
      if (this.source !== null) this.#sawLogStart(logStartOffset);
    }
    if (this.source !== null) this.error = null;
  }

  #sawLogStart(logStartOffset: number): void {
    const { log } = this.replica;
    if (this.row.adoptedEpochs !== undefined)
      this.#lacks = { from: logStartOffset, to: this.#lacks?.to ?? log.logStartOffset };
    this.sourceStartOffset = logStartOffset;
    const due = this.#delayedStart.follow(logStartOffset, this.#context.ports.clock.ticksMs(), this.deleteDelayMs);
    this.#dueStartOffset = this.#isDeletion(due) ? due : 0;
    this.followLogStart(this.neededFrom);
  }

  /** Deletes what the source has deleted, except the records from `keptFrom` on. */
  followLogStart(keptFrom: number): void {
    const { log } = this.replica;
    const start = Math.min(this.#dueStartOffset, keptFrom, log.highWatermark);
    if (start > log.logStartOffset && log.advanceLogStart(start, "leader")) this.replica.mirrorMoved();
  }

  /** Whether the source's first batch is the last one here, or follows it because compaction has removed that. */
  endsWith(bytes: Uint8Array): boolean {
    const { log, rules } = this.replica;
    if (batch.baseOffset(bytes, 0) >= log.logEndOffset) return rules.compacted || batch.magic(bytes, 0) >= 2;
    const ours = this.lastBatch;
    if (lastOffsetOf(bytes, 0) !== log.logEndOffset - 1) return false;
    return ours === null || isSameBatch(ours, bytes, rules.compacted);
  }

  /** Compares the source's first batch with the last one here, and returns the bytes that follow it. */
  #afterLastBatch(bytes: Uint8Array): Uint8Array | null {
    const { log } = this.replica;
    const isSame = this.endsWith(bytes);
    if (isSame && batch.baseOffset(bytes, 0) >= log.logEndOffset) return bytes;
    if (!isIntact(bytes, 0)) throw new KafkaError("CORRUPT_MESSAGE", "The source sent a batch with a wrong checksum.");
    if (!isSame) this.stop("recreated", `The source has another record at offset ${log.logEndOffset - 1}.`);
    const rest = bytes.subarray(batch.sizeBytes(bytes, 0));
    return hasWholeBatch(rest, 0) ? rest : null;
  }

  #append(bytes: Uint8Array): void {
    const { replica } = this;
    const { log } = replica;
    const endOffset = log.logEndOffset;
    const facts = inspect(bytes, endOffset, lastEpoch(log), this.row.acceptedOffsets[this.partition] ?? 0);
    this.highestSourceEpoch = Math.max(this.highestSourceEpoch, facts.highestEpoch);
    if (facts.earlierEpochAt !== null) {
      const reason = facts.earlierEpochAt === endOffset ? "recreated" : "unsupported";
      this.stop(reason, `The source's leader epochs go back at offset ${facts.earlierEpochAt}.`);
    } else if (facts.largeIdAt !== null) {
      this.stop("unsupported", `The producer id at offset ${facts.largeIdAt} is above 2^53.`);
    } else if (facts.holeAt !== null && this.#mayMissTombstones()) {
      this.#onLateGap(facts.holeAt);
    }
    if (this.source === null) return;
    const sizeBefore = log.sizeBytes;
    try {
      appendFetched(log, bytes, replica.leaderEpoch - 1, 0, replica.flushesBeforeAck);
    } catch (cause) {
      if (!(cause instanceof KafkaError) || cause.error !== "INVALID_TXN_STATE") throw cause;
      this.stop(
        "expired",
        `The source no longer has the marker of a transaction that is open at offset ${log.logEndOffset}.`,
      );
    } finally {
      const isAccepted = endOffset < (this.row.acceptedOffsets[this.partition] ?? 0);
      if (facts.holeAt !== null || isAccepted) this.#uncompactedFrom = log.logEndOffset;
      if (log.logEndOffset > endOffset) {
        const sizeBytes = log.sizeBytes - sizeBefore;
        this.copiedBytes += sizeBytes;
        this.#context.replicas.trafficOf(this.topic).appended(log.logEndOffset - endOffset, sizeBytes);
        replica.mirrored(sizeBytes);
      }
    }
  }

  /** Without compaction a gap loses nothing: Redpanda gives offsets to batches that it does not serve. */
  #onLateGap(offset: number): void {
    const mayCompact = this.replica.rules.compacted || this.source?.mayCompact;
    if (mayCompact === undefined) {
      this.needsPolicy = true;
      this.recheck();
    } else if (mayCompact) {
      const cause = `The copy is further behind than delete.retention.ms, and the source has compacted offset ${offset}`;
      this.stop("expired", `${cause}: tombstones and transaction markers may be gone.`);
    }
  }

  /** A tombstone stays for `delete.retention.ms` after the compaction that removed the records it deletes. */
  #mayMissTombstones(): boolean {
    const { log } = this.replica;
    if (log.logEndOffset === log.logStartOffset) return false;
    const retentionMs = this.#context.config.topic(this.topic).get("delete.retention.ms");
    return this.#context.ports.clock.nowMs() - Math.max(this.lagSinceMs, this.#emptiedMs) > retentionMs;
  }

  /**
   * Empties the log, unless it has changed meanwhile. If the copy ends at 100, and the source now starts at 300, the
   * copy continues at 300.
   */
  #restartAt(offset: number, onRestarted: () => void): Promise<void> {
    const { replica } = this;
    const { logEndOffset } = replica;
    return this.#whileBusy(() =>
      rewrite(this.#context, replica, async () => {
        if (!this.isActive || replica.logEndOffset !== logEndOffset) return;
        assert(
          offset > logEndOffset || replica.log.logStartOffset >= logEndOffset,
          "the source has none of the records",
        );
        await replica.log.truncateFullyAndStartAt(offset);
        onRestarted();
      }),
    );
  }

  /** Nothing is fetched for the partition meanwhile. */
  async #whileBusy(work: () => Promise<void>): Promise<void> {
    this.#busyCount++;
    await work().catch((cause) => this.failed(messageOf(cause)));
    this.#busyCount--;
  }

  #saw(endOffset: number): void {
    this.#settle();
    this.#latest = { endOffset, timeMs: this.#context.ports.clock.nowMs() };
    this.#awaited ??= this.#latest;
  }

  #settle(): void {
    for (const sighting of [this.#awaited, this.#latest]) {
      if (sighting === null || sighting.endOffset > this.replica.highWatermark) continue;
      this.#caughtUpMs = sighting.timeMs;
      this.#awaited = null;
    }
  }

  /** Everything that the source had at that time is committed here. */
  get caughtUpMs(): number | null {
    this.#settle();
    return this.#caughtUpMs ?? this.row.caughtUpMs;
  }

  get lagSinceMs(): number {
    const nowMs = this.#context.ports.clock.nowMs();
    return Math.min(nowMs, this.caughtUpMs ?? this.row.addedMs ?? this.#lastTimestamp ?? nowMs);
  }

  get #uploadFailure(): string | null {
    const { tier } = this.replica;
    const isStuck = tier !== null && tier.status.error !== null && tier.hasUploadBacklog(this.replica);
    return isStuck ? `The copy waits for this cluster's tiered storage: ${tier.status.error}` : null;
  }

  status(): PartitionStatus {
    const { topic, partition, row, halt, error, isPaused, isMissing, caughtUpMs, lagSinceMs } = this;
    const { topicId, log } = this.replica;
    const seen = this.#latest !== null && this.#latest.timeMs >= (row.sourceSeenMs ?? 0) ? this.#latest : null;
    return {
      topic,
      topicId,
      partition,
      generation: row.generation,
      halt,
      error: error ?? this.#uploadFailure,
      isPaused,
      isMissing,
      caughtUpMs,
      lagSinceMs,
      missed: this.gaps.addedTo(row.missed?.[partition]),
      uncompactedFrom: this.replica.rules.compacted ? this.#uncompactedFrom : 0,
      ...(this.#lacks && this.#lacks.from < this.#lacks.to && { lacks: this.#lacks }),
      ...(this.#latest && this.isLed && { copiedEpoch: this.replica.leaderEpoch - 1 }),
      startOffset: log.logStartOffset,
      highWatermark: log.highWatermark,
      endOffset: log.logEndOffset,
      sourceEndOffset: seen?.endOffset ?? row.sourceEndOffsets[partition] ?? null,
      sourceSeenMs: seen?.timeMs ?? row.sourceSeenMs,
      isVerified: this.source !== null && this.unchecked === null && this.#latest !== null && error === null,
    };
  }
}
