/**
 * One share partition on its leader. It connects the pure state to the log, the lock timer and the share coordinator,
 * and lives as long as this broker leads the partition.
 */

import { expiryTimeMs } from "../../../../base/expiry-time.ts";
import { type Cancel, type Clock, DiskError, type Logger } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { LogRead } from "../../../../storage/segment/log-read.ts";
import { visibleEnd } from "../../partition/fetch/read.ts";
import { whenAcknowledgedVisible } from "../../partition/leader/acknowledged.ts";
import { openRead } from "../../partition/log-reader.ts";
import { readableBytes } from "../../partition/readable-bytes.ts";
import { isRemote } from "../../partition/remote-tier.ts";
import type { Replica } from "../../partition/replica.ts";
import type { DeadLetterTopics } from "../dead-letter-topics.ts";
import type { SharePersister } from "../persister.ts";
import type { Acknowledgement } from "./acknowledge.ts";
import type { Acquired, AcquireRequest } from "./acquire.ts";
import { DeadLetterQueue } from "./dead-letter-queue.ts";
import { FetchedLog, type SentBytes } from "./fetched-log.ts";
import type { Change, DeadLetters } from "./flights.ts";
import type { ShareRules } from "./rules.ts";
import { SharePartition } from "./share-partition.ts";
import { StateWriter } from "./state-writer.ts";
import { Turns } from "./turns.ts";

/** The limit of one log read. Apache Kafka reads as much as the client allows. */
const READ_BYTES_MAX = 1 << 20;

const REMOTE_LOOKUP_MS = 30_000;

export interface LedPartitionOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly persister: SharePersister;
  readonly deadLetterTopics: DeadLetterTopics;
  readonly rules: () => ShareRules;
  /** Called when the coordinator rejects this leader's epoch or state epoch. */
  readonly onFenced: (partition: LedPartition) => void;
}

export interface Taken {
  readonly acquired: readonly Acquired[];
  readonly records: SentBytes;
  /** Owns the bytes, and must be released after they are sent. Null if there are none. */
  readonly read: LogRead | null;
}

/** The oldest record that a group has not finished. */
export interface OldestRecord {
  readonly offset: number;
  /** Its failures under this leader that have used up no delivery. */
  readonly failures: number;
  /** The group has as many records in flight as it may, and later ones wait for this one. */
  readonly blocksOthers: boolean;
}

export type TakeRequest = Omit<AcquireRequest, "fetchOffset">;

export interface TakeLimits {
  /** A soft limit: the first batch is returned whole if it fits in `spaceBytes`. */
  readonly maxBytes: number;
  readonly spaceBytes: number;
}

const nothing: Taken = { acquired: [], records: { bytes: new Uint8Array(0), source: null }, read: null };

/** Errors that mean that this broker's copy of the state is stale. */
const fencing: ReadonlySet<string> = new Set([
  "NOT_LEADER_OR_FOLLOWER",
  "FENCED_STATE_EPOCH",
  "GROUP_ID_NOT_FOUND",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);

export class LedPartition {
  readonly groupId: string;
  readonly replica: Replica;
  /** Resolves when the state is loaded or `failure` is set. */
  readonly loaded: Promise<void>;
  failure: KafkaError | null = null;
  /** Parked fetches, which wait for new records, released records or the state. */
  readonly waiters: Turns;
  /** A fetch serves its partitions in the order of this number, and moves those that it has served to the end. */
  servingOrder = 0;
  private readonly options: LedPartitionOptions;
  private readonly leadsAloneSince: number;
  private readonly writer: StateWriter;
  private state: SharePartition | null = null;
  /** Null until the first dead letter. */
  private deadLetters: DeadLetterQueue | null = null;
  private cancelTimer: Cancel | null = null;
  private timerAtMs = Infinity;
  private isOver = false;

  /** `predecessor` had the partition on this node until its group became empty, and is still writing dead letters. */
  constructor(groupId: string, replica: Replica, options: LedPartitionOptions, predecessor?: LedPartition) {
    this.groupId = groupId;
    this.replica = replica;
    this.options = options;
    this.leadsAloneSince = replica.leadsAloneSince;
    this.waiters = new Turns(replica.fetches, () => this.availableBytes() ?? 0);
    const { topicId, partition, leaderEpoch } = replica;
    this.writer = new StateWriter(options.persister, { groupId, topicId, partition, leaderEpoch }, () => ({
      startOffset: this.state?.startOffset ?? -1,
      finishedCount: this.state?.finishedCount ?? 0,
    }));
    this.loaded = this.load(predecessor);
  }

  /** True if this broker has been the leader without interruption since the state was read. */
  get isCurrent(): boolean {
    return !this.isOver && this.isLeader;
  }

  private get isLeader(): boolean {
    return this.replica.isLeader && this.replica.leadsAloneSince === this.leadsAloneSince;
  }

  private async load(predecessor: LedPartition | undefined): Promise<void> {
    const endAtFirstFetch = this.replica.logEndOffset;
    try {
      if (predecessor !== undefined) {
        predecessor.stopDeadLetters();
        await predecessor.deadLettersDrained();
      }
      const { startOffset, batches } = await this.writer.read();
      const first = startOffset >= 0 ? startOffset : await this.chooseStart(endAtFirstFetch);
      this.state = new SharePartition(first, batches, this.options.rules());
      this.queueDeadLetters();
    } catch (cause) {
      this.failure = this.errorOf(cause);
    }
    this.waiters.progressed();
  }

  private errorOf(cause: unknown): KafkaError {
    if (cause instanceof KafkaError) return cause;
    this.options.logger.error(`Failed to load share state of ${this.replica.name} for group ${this.groupId}: ${cause}`);
    return new KafkaError(cause instanceof DiskError ? "KAFKA_STORAGE_ERROR" : "UNKNOWN_SERVER_ERROR");
  }

  /**
   * Stores the start offset before any record is delivered. Apache Kafka stores it with the first acknowledgement, and
   * until then chooses a later one at each load, which skips the records in between.
   */
  private async chooseStart(endAtFirstFetch: number): Promise<number> {
    // "latest" must be after all acknowledged records
    await whenAcknowledgedVisible(this.options.clock, [this.replica]);
    const offset = await this.firstOffset(endAtFirstFetch);
    await this.writer.writeStart(offset);
    return offset;
  }

  /** @throws OFFSET_NOT_AVAILABLE */
  private async firstOffset(endAtFirstFetch: number): Promise<number> {
    const { replica } = this;
    const { offsetReset } = this.options.rules();
    if (offsetReset === "earliest") return replica.log.logStartOffset;
    if (offsetReset !== "latest") {
      const timestamp = Math.max(0, expiryTimeMs(this.options.clock) - offsetReset);
      const found = await (replica.tier?.offsetForTimestamp(replica, timestamp, REMOTE_LOOKUP_MS) ??
        replica.log.offsetForTimestamp(timestamp));
      // A record above the high watermark may yet be truncated.
      if (found !== null && found.offset <= replica.highWatermark) return found.offset;
    }
    replica.checkHighWatermarkKnown();
    return Math.min(replica.highWatermark, endAtFirstFetch);
  }

  /** Called when leadership moves or the group's last session on this broker ends. */
  end(): void {
    this.isOver = true;
    this.cancelTimer?.();
    this.cancelTimer = null;
    this.waiters.wakeAll();
  }

  /** The bytes that a fetch could acquire now; null if it can acquire none, even after further appends. */
  availableBytes(): number | null {
    const state = this.current();
    const rules = this.options.rules();
    if (!state?.canAcquire(rules)) return null;
    const end = visibleEnd(this.replica, rules.readsCommitted ? "committed" : "highWatermark");
    if (this.isRemote && state.nextFetchOffset < end) return READ_BYTES_MAX;
    return readableBytes(this.replica, state.nextFetchOffset, end);
  }

  /** Null if no record is in flight. */
  get oldestRecord(): OldestRecord | null {
    const { state } = this;
    if (state === null || state.recordsInFlight === 0 || state.startOffset < this.replica.log.logStartOffset)
      return null;
    const isFull = state.recordsInFlight >= this.options.rules().recordLocksMax;
    const blocksOthers = isFull && state.endOffset < this.replica.lastStableOffset;
    return { offset: state.startOffset, failures: state.uncountedFailures, blocksOthers };
  }

  /** Whether the next records exist only in tiered storage. */
  get isRemote(): boolean {
    return this.state !== null && isRemote(this.replica, this.state.nextFetchOffset);
  }

  /** The state, after catching up with the log start offset. */
  private current(): SharePartition | null {
    const { logStartOffset } = this.replica.log;
    if (this.state !== null && this.state.startOffset < logStartOffset)
      this.replica.logStart.noteSkip(this.groupId, this.state.startOffset);
    this.state?.logStartMoved(logStartOffset);
    return this.state;
  }

  /** Null if the records can be read without blocking. Otherwise resolves when they are in memory and checked. */
  prepare(maxBytes: number): Promise<void> | null {
    const read = this.open(maxBytes);
    const preparing = read?.prepare(this.options.rules().readsCommitted) ?? null;
    read?.release();
    return preparing;
  }

  /** Null if there is nothing to read. */
  private open(maxBytes: number): LogRead | null {
    const state = this.current();
    const rules = this.options.rules();
    if (!state?.canAcquire(rules)) return null;
    const end = visibleEnd(this.replica, rules.readsCommitted ? "committed" : "highWatermark");
    const { nextFetchOffset } = state;
    if (nextFetchOffset >= end) return null;
    const request = {
      offset: nextFetchOffset,
      maxBytes: Math.min(maxBytes, READ_BYTES_MAX),
      upToOffset: end,
      minOneBatch: true,
    };
    return openRead(this.options.clock, this.replica, request, rules.readsCommitted);
  }

  /** Reads the log and acquires records for the member. @throws KafkaError, DiskError */
  take(request: TakeRequest, { maxBytes, spaceBytes }: TakeLimits): Taken {
    if (request.recordsMax <= 0 || spaceBytes <= 0) return nothing;
    const rules = this.options.rules();
    const read = this.open(Math.min(maxBytes, spaceBytes));
    const { state } = this;
    if (read === null || state === null) return nothing;
    if (read.sizeBytes > spaceBytes) {
      read.release();
      return nothing;
    }
    let acquired: readonly Acquired[] = [];
    try {
      const acquisition = { ...request, fetchOffset: state.nextFetchOffset };
      const fetched = new FetchedLog(read, rules.readsCommitted, state.endOffset, request.recordsMax);
      acquired = state.acquire(acquisition, fetched.batches, fetched.aborted, rules, this.options.clock.ticksMs());
      this.armTimer();
      const [first] = acquired;
      const last = acquired.at(-1);
      if (first !== undefined && last !== undefined) {
        return { acquired, records: fetched.bytesOf(first.firstOffset, last.lastOffset), read };
      }
    } catch (cause) {
      state.giveBack(request.memberId, acquired);
      read.release();
      throw cause;
    }
    read.release();
    return nothing;
  }

  /** Undoes an acquisition whose records were not sent. */
  giveBack(memberId: string, acquired: readonly Acquired[]): void {
    this.state?.giveBack(memberId, acquired);
    this.waiters.progressed();
  }

  /** Resolves when the change is persisted. @throws KafkaError */
  acknowledge(memberId: string, batches: readonly Acknowledgement[]): Promise<void> {
    const { state } = this;
    if (state === null) throw new KafkaError("INVALID_RECORD_STATE");
    const change = state.acknowledge(memberId, batches, this.options.rules(), this.options.clock.ticksMs());
    this.armTimer();
    return this.write(change);
  }

  /**
   * Releases the records of a member that has left. Resolves only when all earlier writes have completed too, so the
   * caller may drop this state: a reload finds everything, and no late write can overwrite a newer one.
   */
  async release(memberId: string): Promise<void> {
    try {
      // A successor must find the start offset that is being written, or it would store a later one.
      if (this.state === null) await this.loaded;
      await this.write(this.state?.release(memberId, this.options.rules()) ?? null);
    } finally {
      await this.writer.idle;
    }
  }

  private write(change: Change | null): Promise<void> {
    if (change === null) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.writer.write(change, (error) => {
        this.settled(change, error);
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  private settled(change: Change, error: KafkaError | null): void {
    this.state?.settle(change, error === null, this.options.clock.ticksMs());
    this.armTimer();
    if (error === null) this.logExhausted(change);
    if (error !== null && fencing.has(error.error)) this.options.onFenced(this);
    else this.queueDeadLetters();
    this.waiters.progressed();
  }

  /** Without a dead-letter topic, this line is all that tells of such records. */
  private logExhausted({ exhausted, deliveryCountMax, givenUp }: Change): void {
    if (exhausted === undefined || givenUp === "archiving") return;
    const offsets = exhausted.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(", ");
    this.options.logger.warn(
      `Share group ${this.groupId} gave up on offsets ${offsets} of ${this.replica.name} after ${deliveryCountMax} deliveries; it has no dead-letter topic`,
    );
  }

  private queueDeadLetters(): void {
    const letters = this.state?.takeDeadLetters() ?? [];
    if (letters.length === 0 || (this.isOver && this.deadLetters === null)) return;
    const { clock, logger, deadLetterTopics: topics } = this.options;
    this.deadLetters ??= new DeadLetterQueue({
      clock,
      logger,
      topics,
      groupId: this.groupId,
      replica: this.replica,
      isLeader: () => this.isLeader,
      archive: (written) => this.archive(written),
    });
    this.deadLetters.add(letters);
  }

  private archive(letters: readonly DeadLetters[]): void {
    const change = (this.state as SharePartition).finishArchiving(letters, this.options.rules());
    this.writer.write(change, (error) => this.settled(change, error));
    this.waiters.progressed();
  }

  get isWritingDeadLetters(): boolean {
    return this.deadLetters !== null && (this.deadLetters.isBusy || this.writer.isWriting);
  }

  /** Resolves when the queue is empty or stopped, and what it has archived is written. */
  async deadLettersDrained(): Promise<void> {
    await this.deadLetters?.idle;
    await this.writer.idle;
  }

  stopDeadLetters(): void {
    this.deadLetters?.stop();
  }

  /** One timer serves all acquisition locks. It may fire early, but never late. */
  private armTimer(): void {
    const wakeAtMs = this.state?.wakeAtMs ?? Infinity;
    if (wakeAtMs >= this.timerAtMs || this.isOver) return;
    this.cancelTimer?.();
    this.timerAtMs = wakeAtMs;
    const { clock } = this.options;
    this.cancelTimer = clock.after(Math.max(0, wakeAtMs - clock.ticksMs()), () => this.expire());
  }

  private expire(): void {
    this.timerAtMs = Infinity;
    this.cancelTimer = null;
    const { state } = this;
    if (state === null || !this.isCurrent) return;
    const change = state.expire(this.options.rules(), this.options.clock.ticksMs());
    this.armTimer();
    if (change === null) return;
    this.writer.write(change, (error) => this.settled(change, error));
    this.waiters.progressed();
  }
}
