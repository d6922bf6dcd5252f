/**
 * The partitions of one fetch session, and what the client has been sent of each. A partition is active or idle. A
 * fetch reads only the active ones; an idle one becomes active when a request names it or its replica changes.
 */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import type { ChangeWatcher } from "../change-watchers.ts";
import type { FollowerProgress } from "../leader/follower-progress.ts";
import { PartitionMap } from "../partition-map.ts";
import type { Replica } from "../replica.ts";
import type { NotedConsumer } from "./consumer-positions.ts";
import type { FetchTarget, PartitionRead, PartitionResponse } from "./sessions.ts";

export type PartitionName = Pick<FetchTarget, "topic" | "topicId" | "partition">;

/** A read of the partition would find nothing to send until this replica changes. */
export interface Idle {
  readonly replica: Replica;
  /** Null for a consumer. */
  readonly follower: FollowerProgress | null;
  /** A consumer's position, if the disk budget may delete records of the partition. */
  readonly consumer?: NotedConsumer | undefined;
}

/** Returns null if the partition has to be read by the next fetch. */
export type IdleCheck<A extends PartitionResponse> = (reads: PartitionRead<A>) => Idle | null;

/** Notifies the current request that an idle partition has become active. */
export type WakeListener = (target: FetchTarget, replica: Replica) => void;

/** The topic's id, or its name before v13. A later request may have the zero id, and then has no name either. */
export const topicKeyOf = ({ topic, topicId }: PartitionName): string =>
  topicId === ZERO_UUID ? (topic ?? "") : topicId;

/** A partition of the session. Fetches read it as their target, so its response leads back to it without a lookup. */
class Entry implements FetchTarget, ChangeWatcher {
  topic: string | null;
  readonly topicId: string;
  readonly partition: number;
  fetchOffset = 0;
  maxBytes = 0;
  logStartOffset = 0;
  currentLeaderEpoch = 0;
  lastFetchedEpoch = 0;
  highWatermark = 0;
  readonly session: SessionPartitions;
  /** Partitions are read by ascending rank. One that had records gets the highest. */
  rank: number;
  sentHighWatermark = -1;
  sentLogStartOffset = -1;
  idle: Idle | null = null;
  isForgotten = false;
  /** Whether the session's list of active partitions has it, which may still be so while it is idle. */
  isListed = false;

  constructor(session: SessionPartitions, target: FetchTarget, rank: number) {
    this.topic = target.topic;
    this.topicId = target.topicId;
    this.partition = target.partition;
    this.session = session;
    this.rank = rank;
    copyPosition(this, target);
  }

  get isActive(): boolean {
    return this.idle === null && !this.isForgotten;
  }

  partitionChanged(): void {
    this.session.activate(this);
  }
}

const rankOf = (target: FetchTarget): number => (target instanceof Entry ? target.rank : 0);
const byRank = (a: FetchTarget, b: FetchTarget): number => rankOf(a) - rankOf(b);

export class SessionPartitions {
  onWake: WakeListener | null = null;
  /** When the last request arrived. It also fetched every idle partition, at its unchanged offset. */
  lastFetchMs: number;
  private readonly entries = new PartitionMap<Entry>();
  /** Every active partition, and those that have stopped being active since the last request. */
  private listed: Entry[] = [];
  private idleCount = 0;
  private nextRank = 0;
  private view: readonly unknown[];
  private isClosed = false;

  constructor(view: readonly unknown[], nowMs: number) {
    this.view = view;
    this.lastFetchMs = nowMs;
  }

  get size(): number {
    return this.entries.size;
  }

  get hasIdle(): boolean {
    return this.idleCount > 0;
  }

  /** Applies a request. The previous one, if it is still parked, is woken no more. */
  update(targets: readonly FetchTarget[], forgotten: readonly PartitionName[], view: readonly unknown[]): void {
    this.onWake = null;
    if (view.some((each, i) => each !== this.view[i])) this.activateAll();
    this.view = view;
    for (const target of targets) {
      const known = this.entries.get(topicKeyOf(target), target.partition);
      if (known === undefined) this.add(target);
      else {
        this.activate(known);
        copyPosition(known, target);
      }
    }
    for (const name of forgotten) {
      const known = this.entries.get(topicKeyOf(name), name.partition);
      if (known === undefined) continue;
      this.activate(known);
      this.entries.delete(topicKeyOf(name), name.partition);
      known.isForgotten = true;
    }
  }

  /** Adds a partition of the full response that begins the session. */
  addSent<A extends PartitionResponse>(reads: PartitionRead<A>, idleCheck: IdleCheck<A>): void {
    const entry = this.add(reads.target);
    entry.sentHighWatermark = reads.data.highWatermark;
    entry.sentLogStartOffset = reads.data.logStartOffset;
    this.rest(entry, idleCheck(reads));
  }

  /** The active partitions, in the order of reading. Call it once for each request. */
  targets(): FetchTarget[] {
    const active: Entry[] = [];
    for (const entry of this.listed) {
      entry.isListed = entry.isActive;
      if (entry.isListed) active.push(entry);
    }
    this.listed = active;
    this.sort(active);
    return active.slice();
  }

  /** Sorts active partitions into the order of reading, in place. Most often they are in that order already. */
  sort(targets: FetchTarget[]): void {
    for (let i = 1; i < targets.length; i++) {
      if (byRank(targets[i - 1] as FetchTarget, targets[i] as FetchTarget) <= 0) continue;
      targets.sort(byRank);
      return;
    }
  }

  hasNews({ target, data }: PartitionRead<PartitionResponse>): boolean {
    return target instanceof Entry && target.isActive && hasNews(target, data);
  }

  /** As `hasNews`, and records the response as sent. */
  mustSend<A extends PartitionResponse>(reads: PartitionRead<A>, idleCheck: IdleCheck<A>): boolean {
    const { target: entry, data } = reads;
    if (!(entry instanceof Entry && entry.isActive)) return false;
    const isNew = hasNews(entry, data);
    // After an error nothing counts as sent, so that the partition comes again when the error is over.
    entry.sentHighWatermark = data.errorCode !== 0 ? -1 : data.highWatermark;
    entry.sentLogStartOffset = data.logStartOffset;
    if (hasRecords(data)) entry.rank = this.nextRank++;
    else this.rest(entry, idleCheck(reads));
    return isNew;
  }

  /** The session has ended. A request that is still parked watches all its partitions itself. */
  close(): void {
    this.isClosed = true;
    this.activateAll();
  }

  activate(entry: Entry): void {
    const { idle } = entry;
    if (idle === null) return;
    entry.idle = null;
    this.idleCount--;
    idle.replica.changes.delete(entry);
    idle.follower?.wasCaughtUpAt(this.lastFetchMs);
    if (idle.consumer !== undefined) {
      idle.consumer.isIdle = false;
      idle.consumer.fetchedMs = Math.max(idle.consumer.fetchedMs, this.lastFetchMs);
    }
    this.list(entry);
    this.onWake?.(entry, idle.replica);
  }

  private activateAll(): void {
    for (const entry of this.entries.values()) this.activate(entry);
  }

  private add(target: FetchTarget): Entry {
    const entry = new Entry(this, target, this.nextRank++);
    this.entries.set(topicKeyOf(target), target.partition, entry);
    this.list(entry);
    return entry;
  }

  private list(entry: Entry): void {
    if (!entry.isListed) this.listed.push(entry);
    entry.isListed = true;
  }

  private rest(entry: Entry, idle: Idle | null): void {
    if (idle === null || this.isClosed) return;
    entry.idle = idle;
    this.idleCount++;
    idle.replica.changes.add(entry);
    if (idle.consumer !== undefined) idle.consumer.isIdle = true;
  }
}

function copyPosition(to: FetchTarget, from: FetchTarget): void {
  to.maxBytes = from.maxBytes;
  to.fetchOffset = from.fetchOffset;
  to.logStartOffset = from.logStartOffset;
  to.currentLeaderEpoch = from.currentLeaderEpoch;
  to.lastFetchedEpoch = from.lastFetchedEpoch;
  to.highWatermark = from.highWatermark;
}

const hasRecords = ({ records }: PartitionResponse): boolean => records !== null && records.length > 0;

function hasNews({ highWatermark, sentHighWatermark, sentLogStartOffset }: Entry, data: PartitionResponse): boolean {
  // A follower that does not know what it was sent has not got it: it had another role when it came.
  const moved =
    sentHighWatermark !== data.highWatermark ||
    sentLogStartOffset !== data.logStartOffset ||
    data.highWatermark > highWatermark;
  const isElsewhere = data.preferredReadReplica !== -1 || data.divergingEpoch.endOffset >= 0;
  return hasRecords(data) || data.errorCode !== 0 || moved || isElsewhere;
}
