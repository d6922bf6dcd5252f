/**
 * Ranges of remote objects in memory, least recently used first, within `odradek.remote.storage.cache.bytes`. Access is
 * synchronous: a miss starts the download and throws `NotLoaded`, and the caller repeats its whole read afterwards.
 */

import { Limiter } from "../../../../base/limiter.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { sleep } from "../../../../base/sleep.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RemoteWait } from "../../partition/remote-tier.ts";
import type { ReplicationQuota } from "../../partition/replication-quota.ts";
import { fetchQuota, type TierContext } from "../context.ts";
import { SharedBuffers } from "./shared-buffers.ts";

const RETRY_MS = 500;
/** How often a download that must wait for memory or for the queue is tried again. */
const ADMISSION_POLL_MS = 20;
/** A downloaded range is protected for this long while it waits for its first use. */
const UNREAD_MS = 2_000;
const IDLE_MS = 60_000;
/** A slower download is taken to be limited by its connection, so the next one starts beside it. */
const FAST_BYTES_PER_MS = 256 * 1024;

export class NotLoaded extends Error implements RemoteWait {
  override readonly name = "NotLoaded";
  readonly ready: Promise<void>;
  readonly error: KafkaError | null;

  constructor(ready: Promise<void>, error: KafkaError | null = null) {
    super(error?.message);
    this.ready = ready;
    this.error = error;
  }
}

export interface Range {
  readonly key: string;
  /** An estimate, for memory that is promised to a download. */
  readonly sizeBytes: number;
  /** After its first use it is the first to be evicted. */
  readonly isUsedOnce?: boolean;
  load(): Promise<Uint8Array>;
}

interface Entry {
  bytes: Uint8Array | null;
  sizeBytes: number;
  loading: Promise<void> | null;
  /** Resolves when the download has ended or has proved slow. */
  readonly next: PromiseWithResolvers<void>;
  /** It stays during the next attempt, so that readers get an error for as long as the store fails. */
  error: KafkaError | null;
  isUnread: boolean;
  usedMs: number;
}

export class RangeCache {
  sizeBytes = 0;
  /** Bytes from `get` that are used beyond the current turn must be retained here. */
  readonly buffers: SharedBuffers = new SharedBuffers();
  private readonly context: TierContext;
  private readonly entries = new Map<string, Entry>();
  /** The keys of the ranges that have had their one use. */
  private readonly spent = new Set<string>();
  private readonly quota: ReplicationQuota;
  private readonly slots: Limiter;

  constructor(context: TierContext) {
    this.context = context;
    this.quota = fetchQuota(context);
    this.slots = new Limiter(() => context.config.get("remote.log.reader.threads"));
  }

  /** @throws NotLoaded */
  get(range: Range): Uint8Array {
    const { clock } = this.context;
    const entry = this.entries.get(range.key);
    if (entry?.bytes) {
      entry.isUnread = false;
      if (range.isUsedOnce) this.spent.add(range.key);
      this.touch(range.key, entry);
      return entry.bytes;
    }
    const error = entry?.error ?? null;
    if (entry?.loading) throw new NotLoaded(entry.loading, error);
    const backoffMs = entry === undefined ? 0 : entry.usedMs + RETRY_MS - clock.ticksMs();
    const waitMs = Math.max(backoffMs, this.admissionMs(3 / 4));
    throw new NotLoaded(waitMs > 0 ? sleep(clock, waitMs) : this.load(range, error), error);
  }

  /** Whether the range is in memory, being downloaded, or has failed recently. */
  has({ key }: Range): boolean {
    return this.entries.has(key);
  }

  /**
   * Downloads the range if it is needed, once the download of `previous` has ended or has proved slow. Parallel
   * downloads from a fast store would only take the cores from local requests. False if there is no memory to spare.
   */
  prefetch(range: Range, previous: Range): boolean {
    if (this.has(range)) return true;
    if (this.admissionMs(1 / 2) > 0) return false;
    void this.load(range, null, this.entries.get(previous.key)?.next.promise);
    return true;
  }

  /** The bytes were wrong: the range is downloaded again after a pause. Returns what to throw. */
  reject(keys: Iterable<string>, cause: unknown): NotLoaded {
    const error = retriable(cause);
    for (const key of keys) {
      const entry = this.entries.get(key);
      if (!entry?.bytes) continue;
      // Its buffer is not freed: the read that found the fault may still return the batches before it.
      this.sizeBytes -= entry.sizeBytes;
      Object.assign(entry, { bytes: null, error, isUnread: false, usedMs: this.context.clock.ticksMs() });
    }
    return new NotLoaded(sleep(this.context.clock, RETRY_MS), error);
  }

  /** Drops what exceeds the limit or has been idle. The newest range stays, even if it alone is larger. */
  evict(): void {
    const { clock, config } = this.context;
    for (const key of this.spent) {
      if (this.sizeBytes <= config.get("odradek.remote.storage.cache.bytes")) break;
      this.drop(key, this.entries.get(key) as Entry);
    }
    const newest = [...this.entries.keys()].at(-1);
    for (const [key, entry] of this.entries) {
      const isOver = this.sizeBytes > config.get("odradek.remote.storage.cache.bytes") && key !== newest;
      if (!isOver && clock.ticksMs() - entry.usedMs < IDLE_MS) return;
      this.drop(key, entry);
    }
  }

  private drop(key: string, entry: Entry): void {
    this.spent.delete(key);
    if (entry.loading !== null) return;
    this.entries.delete(key);
    if (entry.bytes === null) return;
    this.sizeBytes -= entry.sizeBytes;
    this.buffers.release(entry.bytes);
  }

  /**
   * How long a download must wait. Ranges that have not been used yet may fill only a share of the cache, or many
   * readers would evict each other's downloads.
   */
  private admissionMs(share: number): number {
    const { clock, config } = this.context;
    const nowMs = clock.ticksMs();
    let [promised, loads] = [0, 0];
    for (const { loading, isUnread, usedMs, sizeBytes } of this.entries.values()) {
      if (loading !== null || (isUnread && nowMs - usedMs < UNREAD_MS)) promised += sizeBytes;
      if (loading !== null) loads++;
    }
    const isFull =
      promised >= share * config.get("odradek.remote.storage.cache.bytes") ||
      loads >= config.get("remote.log.reader.threads") + config.get("remote.log.reader.max.pending.tasks");
    return isFull ? ADMISSION_POLL_MS : this.quota.excessMs;
  }

  private load({ key, sizeBytes, load }: Range, error: KafkaError | null, after?: Promise<void>): Promise<void> {
    const next = Promise.withResolvers<void>();
    const entry: Entry = { bytes: null, sizeBytes, loading: null, next, error, isUnread: false, usedMs: 0 };
    const download = (): Promise<Uint8Array> => {
      const cancel = this.context.clock.after(Math.ceil(sizeBytes / FAST_BYTES_PER_MS), next.resolve);
      return load().finally(cancel).finally(next.resolve);
    };
    this.touch(key, entry);
    this.quota.record(sizeBytes);
    entry.loading = Promise.resolve(after)
      .then(() => this.slots.run(download))
      .then(
        (bytes) => {
          Object.assign(entry, { bytes, sizeBytes: bytes.length, error: null, isUnread: true });
          this.buffers.add(bytes);
          this.sizeBytes += entry.sizeBytes;
        },
        (cause: unknown) => {
          entry.error = retriable(cause);
        },
      )
      .then(() => {
        entry.loading = null;
        this.touch(key, entry);
        this.evict();
      });
    return entry.loading;
  }

  private touch(key: string, entry: Entry): void {
    entry.usedMs = this.context.clock.ticksMs();
    this.entries.delete(key);
    this.entries.set(key, entry);
  }
}

/** Consumers retry after KAFKA_STORAGE_ERROR. */
export const retriable = (cause: unknown): KafkaError => new KafkaError("KAFKA_STORAGE_ERROR", messageOf(cause));
