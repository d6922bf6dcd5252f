/**
 * One ShareFetch request. It waits until enough records can be acquired or its time is up, then reads the logs and
 * acquires them. As in Kafka's DelayedShareFetch, `maxBytes` is divided evenly among the partitions with records, and
 * an error in one partition does not affect the others.
 *
 * A fetch often reaches its limit in the first partition, so it starts with the one that the group was served from
 * longest ago. That order belongs to the partitions and not to a session, so it also holds for a member that closes its
 * session after every fetch.
 */
import type { Cancel, Clock } from "../../../../base/ports.ts";
import { code, type ErrorName } from "../../../../protocol/errors.ts";
import type { ViewHolder } from "../../../../storage/segment/log-read.ts";
import { errorNameOf } from "../../partition/error-codes.ts";
import { whenAcknowledgedVisible } from "../../partition/leader/acknowledged.ts";
import { ParkedFetch } from "../../partition/waiters.ts";
import type { Acquired } from "./acquire.ts";
import type { SentBytes } from "./fetched-log.ts";
import type { LedPartition, TakeLimits, Taken, TakeRequest } from "./led-partition.ts";
import type { LedPartitions, TopicIdPartition } from "./led-partitions.ts";

export interface ShareTarget extends TopicIdPartition {
  readonly topic: string;
}

export interface ShareFetchParams {
  readonly groupId: string;
  readonly memberId: string;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly recordsMax: number;
  readonly batchSize: number;
  readonly isRecordLimit: boolean;
  /** Whether to wait for the fsync of the records that were acknowledged to producers before this request. */
  readonly seesAcknowledged: boolean;
  readonly targets: readonly ShareTarget[];
}

export interface ShareFetchResult {
  readonly target: ShareTarget;
  readonly errorCode: number;
  readonly acquired: readonly Acquired[];
  readonly records: SentBytes;
}

const noRecords: SentBytes = { bytes: new Uint8Array(0), source: null };

export interface ShareFetchContext {
  readonly clock: Clock;
  readonly partitions: LedPartitions;
  /** Registers a callback for the close of the connection. */
  readonly onClose: (run: () => void) => Cancel;
  /** True if the member's session has ended, so that it must acquire nothing more. */
  readonly isOver: () => boolean;
}

export class ShareFetch {
  private readonly params: ShareFetchParams;
  private readonly context: ShareFetchContext;
  private readonly led = new Map<ShareTarget, LedPartition>();
  private readonly failed: ShareFetchResult[] = [];
  private readonly taken = new Map<LedPartition, Taken>();
  private readonly endsAtMs: number;
  private isGone = false;

  constructor(params: ShareFetchParams, context: ShareFetchContext) {
    this.params = params;
    this.context = context;
    this.endsAtMs = context.clock.ticksMs() + params.maxWaitMs;
  }

  async run(): Promise<readonly ShareFetchResult[]> {
    const { targets, recordsMax, maxBytes } = this.params;
    if (recordsMax === 0 || maxBytes === 0) return [];
    for (const target of targets) this.open(target);
    if (this.led.size === 0) return this.failed;
    const cancel = this.context.onClose(() => {
      this.isGone = true;
    });
    let isPrepared = false;
    try {
      const replicas = this.params.seesAcknowledged ? Array.from(this.led.values(), (led) => led.replica) : [];
      const synced = whenAcknowledgedVisible(this.context.clock, replicas);
      if (synced !== null) await synced;
      for (;;) {
        const isReady = this.isDue() || this.isLate;
        const ready = isReady ? (isPrepared ? null : this.prepare()) : this.wait();
        if (ready === null) break; // acquire in this turn, before another fetch takes the records
        isPrepared = isReady;
        await ready;
      }
      return this.isGone || this.context.isOver() ? [] : this.takeAll();
    } finally {
      cancel();
      this.wakeNext();
    }
  }

  /** Wakes the next parked fetch, for the records that this one did not take. */
  private wakeNext(): void {
    for (const { waiters } of this.led.values()) waiters.progressed();
  }

  /** Undoes the acquisitions, because the response was not sent. */
  giveBack(): void {
    for (const [led, { acquired }] of this.taken) led.giveBack(this.params.memberId, acquired);
    this.release();
  }

  /** Call when the response is certain to be sent. `holder` is the connection, which holds the bytes until then. */
  sending(holder: ViewHolder): void {
    let last = 0;
    for (const { servingOrder } of this.led.values()) last = Math.max(last, servingOrder);
    for (const [led, { acquired, read }] of this.taken) {
      if (acquired.length > 0) led.servingOrder = ++last;
      if (read !== null) read.holder = holder;
    }
  }

  /** Call after the bytes have been sent. */
  release(): void {
    for (const { read } of this.taken.values()) read?.release();
    this.taken.clear();
  }

  private open(target: ShareTarget): void {
    try {
      this.led.set(target, this.context.partitions.open(this.params.groupId, target.topic, target.partition));
    } catch (cause) {
      this.failed.push(errorResult(target, errorNameOf(cause)));
    }
  }

  private get isLate(): boolean {
    return this.isGone || this.context.clock.ticksMs() >= this.endsAtMs;
  }

  /** True if enough can be acquired, or a partition's leader has changed, which the client must learn at once. */
  private isDue(): boolean {
    let bytes = 0;
    const shares = this.readable();
    for (const [led, available] of shares) {
      if (!led.isCurrent) return true;
      bytes += Math.min(available, this.bytesFor(shares.length));
    }
    return shares.length > 0 && bytes >= this.params.minBytes;
  }

  /** The partitions in which records can be acquired, with their available bytes. */
  private readable(): [LedPartition, number][] {
    const found: [LedPartition, number][] = [];
    for (const led of this.led.values()) {
      if (led.failure !== null) continue; // reported with the others, so that the client does not retry in a tight loop
      const available = led.isCurrent ? led.availableBytes() : 0;
      if (available !== null) found.push([led, available]);
    }
    return found;
  }

  private bytesFor(partitions: number): number {
    return Math.max(1, Math.floor(this.params.maxBytes / Math.max(1, partitions)));
  }

  private wait(): Promise<unknown> {
    const { clock, onClose } = this.context;
    this.wakeNext();
    return new Promise<void>((resolve) => {
      const parked = new ParkedFetch(Math.max(1, this.params.minBytes), resolve);
      const maxBytes = this.bytesFor(this.readable().length);
      for (const led of this.led.values()) {
        const { waiters } = led;
        parked.watch(waiters, led.availableBytes() ?? 0, maxBytes, () => waiters.availableBytes);
        led.replica.wantCommit();
      }
      parked.until(clock.after(Math.max(0, this.endsAtMs - clock.ticksMs()), () => parked.complete()));
      parked.until(onClose(() => parked.complete()));
    });
  }

  /** Reads cold records into memory. Null if all are there already. */
  private prepare(): Promise<unknown> | null {
    const readable = this.readable();
    const hasLocal = readable.some(([led, available]) => available > 0 && !led.isRemote);
    const preparing = readable.flatMap(([led, available]) => {
      if (led.isRemote && hasLocal) return []; // `take` starts its download; local records do not wait for that
      return available > 0 ? (this.prepareOne(led, this.bytesFor(readable.length)) ?? []) : [];
    });
    return preparing.length === 0 ? null : Promise.allSettled(preparing);
  }

  /** Ignores errors: the read that follows reports them for this partition alone. */
  private prepareOne(led: LedPartition, maxBytes: number): Promise<unknown> | null {
    try {
      return led.prepare(maxBytes);
    } catch {
      return null;
    }
  }

  private takeAll(): readonly ShareFetchResult[] {
    const { memberId, isRecordLimit, batchSize } = this.params;
    const maxBytes = this.bytesFor(this.readable().length);
    const results: ShareFetchResult[] = [...this.failed];
    let recordsMax = this.params.recordsMax;
    let sentBytes = 0;
    for (const [target, led] of [...this.led].sort(([, a], [, b]) => a.servingOrder - b.servingOrder)) {
      if (led.failure !== null) results.push(errorResult(target, led.failure.error));
      else if (!led.isCurrent) results.push(errorResult(target, "NOT_LEADER_OR_FOLLOWER"));
      else {
        const request = { memberId, isRecordLimit, batchSize, recordsMax };
        // The first batch is returned whatever its size, or an oversized one would block the group.
        const spaceBytes = sentBytes === 0 ? Infinity : this.params.maxBytes - sentBytes;
        const result = this.take(target, led, request, { maxBytes, spaceBytes });
        sentBytes += result.records.bytes.length;
        for (const { firstOffset, lastOffset } of result.acquired) recordsMax -= lastOffset - firstOffset + 1;
        results.push(result);
      }
    }
    return results;
  }

  private take(target: ShareTarget, led: LedPartition, request: TakeRequest, limits: TakeLimits): ShareFetchResult {
    try {
      const taken = led.take(request, limits);
      this.taken.set(led, taken);
      return { target, errorCode: 0, acquired: taken.acquired, records: taken.records };
    } catch (cause) {
      return errorResult(target, errorNameOf(cause));
    }
  }
}

const errorResult = (target: ShareTarget, error: ErrorName): ShareFetchResult => ({
  target,
  errorCode: code(error),
  acquired: [],
  records: noRecords,
});
