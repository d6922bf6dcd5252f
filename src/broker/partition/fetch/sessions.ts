/**
 * Incremental fetch sessions (KIP-227). The broker caches a client's partitions, so requests and responses contain only
 * those that changed. Rules and limits follow Apache's FetchManager, FetchContext and FetchSessionCache.
 */

import type { Clock, Random } from "../../../../base/ports.ts";
import type { ErrorName } from "../../../../protocol/errors.ts";
import { PartitionMap } from "../partition-map.ts";
import { FollowerPace } from "./linger.ts";
import {
  type IdleCheck,
  type PartitionName,
  SessionPartitions,
  topicKeyOf,
  type WakeListener,
} from "./session-partitions.ts";

const INVALID_SESSION_ID = 0;
/** Requests a new session. */
const INITIAL_EPOCH = 0;
/** Closes the session, or fetches without one. */
const FINAL_EPOCH = -1;
/** A session that is unused for this long can be evicted by any new one. */
const EVICTION_MS = 120_000;
/** Limits the unknown partitions of a session. Otherwise each tiny request would look all of them up again. */
export const UNKNOWN_PARTITIONS_MAX = 1_000;
/** Limits the partitions of all sessions together. Apache limits only the number of sessions, not their size. */
const CACHED_PARTITIONS_MAX = 2_000_000;

/** One partition of a fetch request. */
export interface FetchTarget {
  /** Null while the topic id is unknown. */
  topic: string | null;
  /** ZERO_UUID before v13. */
  readonly topicId: string;
  readonly partition: number;
  fetchOffset: number;
  maxBytes: number;
  /** Set by followers only. */
  logStartOffset: number;
  /** -1: not given. */
  currentLeaderEpoch: number;
  /** -1: not given. */
  lastFetchedEpoch: number;
  /** The follower's known high watermark (KIP-1166). Infinity: a change does not complete its fetch. */
  highWatermark: number;
}

/** The fields of a partition response that decide whether an incremental fetch includes it. */
export interface PartitionResponse {
  readonly errorCode: number;
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly preferredReadReplica: number;
  readonly divergingEpoch: { readonly endOffset: number };
  readonly records: { readonly length: number } | null;
}

/** A requested partition and its response. */
export interface PartitionRead<A extends PartitionResponse> {
  readonly target: FetchTarget;
  readonly data: A;
}

export interface FetchReply<A extends PartitionResponse> {
  readonly error: ErrorName;
  readonly sessionId: number;
  readonly reads: readonly PartitionRead<A>[];
}

/** One request's view of its session. */
export interface FetchContext {
  /** The partitions to read, in order. The session's idle partitions are left out. */
  readonly targets: readonly FetchTarget[];
  readonly hasIdle: boolean;
  /** Null unless the request continues a follower's session. */
  readonly pace: FollowerPace | null;
  /** Until the response is sent, notifies the listener of idle partitions that must be read after all. */
  onWake(listener: WakeListener): void;
  /** Sorts partitions into the order of reading, in place. */
  sort(targets: FetchTarget[]): void;
  /** Selects the partitions to send and updates the session. Call it only once. */
  reply<A extends PartitionResponse>(reads: readonly PartitionRead<A>[], idleCheck?: IdleCheck<A>): FetchReply<A>;
  /** Returns what `reply` would send, without updating the session. */
  preview<A extends PartitionResponse>(reads: readonly PartitionRead<A>[]): readonly PartitionRead<A>[];
  /** Replaces `reply` with an empty response. The partitions that were read count as not sent. */
  withhold(): FetchReply<never>;
  /** Closes the session, or prevents its creation, so the next request is full. Call it before the response. */
  end(): void;
}

export interface FetchHead {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  /** v13 and later. */
  readonly usesTopicIds: boolean;
  /** Follower sessions are privileged in eviction. */
  readonly fromFollower: boolean;
  /** What else decides the result of a read, such as the principal. If an element changes, no partition stays idle. */
  readonly view: readonly unknown[];
}

interface Session {
  readonly id: number;
  readonly privileged: boolean;
  readonly usesTopicIds: boolean;
  readonly createdMs: number;
  readonly partitions: SessionPartitions;
  readonly pace: FollowerPace | null;
  epoch: number;
  lastUsedMs: number;
  /** The partition count at the last request, which eviction compares. */
  size: number;
}

const neverIdle = (): null => null;

const nextEpoch = (epoch: number): number => (epoch < 0 ? FINAL_EPOCH : epoch === 0x7fff_ffff ? 1 : epoch + 1);

export class FetchSessions {
  /** Sessions that were removed to make space for others. */
  evictions = 0;
  private readonly sessions = new Map<number, Session>();
  private cachedPartitions = 0;
  private readonly clock: Clock;
  private readonly random: Random;
  /** `max.incremental.fetch.session.cache.slots` */
  private readonly slots: () => number;
  private readonly cachedPartitionsMax: number;

  constructor(clock: Clock, random: Random, slots: () => number, cachedPartitionsMax = CACHED_PARTITIONS_MAX) {
    this.clock = clock;
    this.random = random;
    this.slots = slots;
    this.cachedPartitionsMax = cachedPartitionsMax;
  }

  get count(): number {
    return this.sessions.size;
  }

  get partitionCount(): number {
    return this.cachedPartitions;
  }

  /** `nameOf` resolves topic ids that were unknown when they were added to the session. */
  open(
    head: FetchHead,
    targets: FetchTarget[],
    forgotten: readonly PartitionName[],
    nameOf: (topicId: string) => string | null,
  ): FetchContext {
    const full = head.sessionEpoch === INITIAL_EPOCH || head.sessionEpoch === FINAL_EPOCH;
    if (!full) return this.openIncremental(head, targets, forgotten, nameOf);
    this.forget(head.sessionId);
    const distinct = distinctTargets(targets);
    return head.sessionEpoch === FINAL_EPOCH ? sessionless(distinct) : this.openFull(head, distinct);
  }

  private openFull(head: FetchHead, targets: readonly FetchTarget[]): FetchContext {
    let isKept = true;
    const arrivedMs = this.clock.ticksMs();
    return {
      ...sessionless(targets),
      reply: (reads, idleCheck = neverIdle) => {
        const sessionId = isKept ? this.create(head, arrivedMs, reads, idleCheck) : INVALID_SESSION_ID;
        return { error: "NONE", sessionId, reads };
      },
      end: () => {
        isKept = false;
      },
    };
  }

  private openIncremental(
    head: FetchHead,
    targets: FetchTarget[],
    forgotten: readonly PartitionName[],
    nameOf: (topicId: string) => string | null,
  ): FetchContext {
    const session = this.sessions.get(head.sessionId);
    if (session === undefined) return failedContext("FETCH_SESSION_ID_NOT_FOUND");
    if (session.epoch !== head.sessionEpoch) return failedContext("INVALID_FETCH_SESSION_EPOCH");
    if (session.usesTopicIds !== head.usesTopicIds) return failedContext("FETCH_SESSION_TOPIC_ID_ERROR");
    session.lastUsedMs = this.clock.ticksMs();
    if (!this.hasRoomFor(targets.length)) {
      this.forget(session.id);
      return failedContext("FETCH_SESSION_ID_NOT_FOUND"); // the client sends a full request, and gets no session
    }
    const before = session.partitions.size;
    session.partitions.update(targets, forgotten, head.view);
    session.partitions.lastFetchMs = session.lastUsedMs;
    this.cachedPartitions += session.partitions.size - before;
    if (session.partitions.size === 0) {
      this.forget(session.id);
      return sessionless(distinctTargets(targets));
    }
    session.size = session.partitions.size;
    session.epoch = nextEpoch(session.epoch);
    return new IncrementalFetch(session, targetsOf(session, nameOf), () => this.forget(session.id));
  }

  private create<A extends PartitionResponse>(
    head: FetchHead,
    arrivedMs: number,
    reads: readonly PartitionRead<A>[],
    idleCheck: IdleCheck<A>,
  ): number {
    const nowMs = this.clock.ticksMs();
    if (!this.hasRoomFor(reads.length)) return INVALID_SESSION_ID;
    if (this.sessions.size >= this.slots() && !this.evict(head.fromFollower, reads.length, nowMs)) {
      return INVALID_SESSION_ID;
    }
    const partitions = new SessionPartitions(head.view, arrivedMs);
    for (const each of reads) partitions.addSent(each, idleCheck);
    const id = this.newId();
    this.cachedPartitions += partitions.size;
    this.sessions.set(id, {
      id,
      privileged: head.fromFollower,
      usesTopicIds: head.usesTopicIds,
      createdMs: nowMs,
      partitions,
      pace: head.fromFollower ? new FollowerPace() : null,
      epoch: nextEpoch(INITIAL_EPOCH),
      lastUsedMs: nowMs,
      size: partitions.size,
    });
    return id;
  }

  /** Evicts stale sessions if needed. While slots are free, nothing else removes those of departed clients. */
  private hasRoomFor(partitions: number): boolean {
    if (this.cachedPartitions + partitions <= this.cachedPartitionsMax) return true;
    const staleMs = this.clock.ticksMs() - EVICTION_MS;
    for (const { id, lastUsedMs } of this.sessions.values()) {
      if (lastUsedMs < staleMs && this.forget(id)) this.evictions++;
    }
    return this.cachedPartitions + partitions <= this.cachedPartitionsMax;
  }

  private newId(): number {
    for (;;) {
      const id = 1 + this.random.below(0x7fff_fffe);
      if (!this.sessions.has(id)) return id;
    }
  }

  /** Evicts a session that is stale or has a lower priority than the new one. Returns false if there is none. */
  private evict(privileged: boolean, size: number, nowMs: number): boolean {
    let oldest: Session | null = null;
    let least: Session | null = null;
    for (const session of this.sessions.values()) {
      if (oldest === null || session.lastUsedMs < oldest.lastUsedMs) oldest = session;
      // A young session can be evicted only if it is a consumer's and the new one is a follower's.
      const evictable = nowMs - session.createdMs > EVICTION_MS || (privileged && !session.privileged);
      if (evictable && (least === null || evictionPriority(session) < evictionPriority(least))) least = session;
    }
    const stale = oldest !== null && nowMs - oldest.lastUsedMs > EVICTION_MS ? oldest : null;
    const victim =
      stale ?? (least !== null && evictionPriority({ privileged, size }) > evictionPriority(least) ? least : null);
    if (victim === null) return false;
    this.evictions++;
    return this.forget(victim.id);
  }

  private forget(id: number): boolean {
    const partitions = this.sessions.get(id)?.partitions;
    this.cachedPartitions -= partitions?.size ?? 0;
    partitions?.close();
    return this.sessions.delete(id);
  }
}

/** Followers rank first, then larger sessions. Sizes are int32, so one number holds both. */
const evictionPriority = (session: { readonly privileged: boolean; readonly size: number }): number =>
  (session.privileged ? 0x8000_0000 : 0) + session.size;

const emptyReply: FetchReply<never> = { error: "NONE", sessionId: INVALID_SESSION_ID, reads: [] };

const failedContext = (error: ErrorName): FetchContext => ({
  ...sessionless([]),
  reply: () => ({ ...emptyReply, error }),
  preview: () => [],
  withhold: () => emptyReply, // as in Kafka, the next request gets the error
});

const sessionless = (targets: readonly FetchTarget[]): FetchContext => ({
  targets,
  hasIdle: false,
  pace: null,
  onWake: () => {},
  sort: () => {},
  reply: (reads) => ({ error: "NONE", sessionId: INVALID_SESSION_ID, reads }),
  preview: (reads) => reads,
  withhold: () => emptyReply,
  end: () => {},
});

/** A request that continues its session, as nearly every fetch does. */
class IncrementalFetch implements FetchContext {
  readonly targets: readonly FetchTarget[];
  readonly hasIdle: boolean;
  readonly pace: FollowerPace | null;
  private readonly session: Session;
  private readonly forget: () => void;
  private readonly epoch: number;
  private sessionId: number;

  constructor(session: Session, targets: readonly FetchTarget[], forget: () => void) {
    this.targets = targets;
    this.hasIdle = session.partitions.hasIdle;
    this.pace = session.pace;
    this.session = session;
    this.forget = forget;
    this.epoch = session.epoch;
    this.sessionId = session.id;
  }

  /** False if a second request has used the session while this one was parked. */
  private get isLatest(): boolean {
    return this.session.epoch === this.epoch;
  }

  onWake(listener: WakeListener): void {
    this.session.partitions.onWake = listener;
  }

  sort(targets: FetchTarget[]): void {
    this.session.partitions.sort(targets);
  }

  reply<A extends PartitionResponse>(
    reads: readonly PartitionRead<A>[],
    idleCheck: IdleCheck<A> = neverIdle,
  ): FetchReply<A> {
    if (!this.isLatest) return this.withhold();
    const { partitions } = this.session;
    partitions.onWake = null;
    const sent = reads.filter((each) => partitions.mustSend(each, idleCheck));
    return { error: "NONE", sessionId: this.sessionId, reads: sent };
  }

  preview<A extends PartitionResponse>(reads: readonly PartitionRead<A>[]): readonly PartitionRead<A>[] {
    return this.isLatest ? reads.filter((each) => this.session.partitions.hasNews(each)) : [];
  }

  withhold(): FetchReply<never> {
    if (this.isLatest) this.session.partitions.onWake = null;
    return { error: this.isLatest ? "NONE" : "INVALID_FETCH_SESSION_EPOCH", sessionId: this.sessionId, reads: [] };
  }

  end(): void {
    this.forget();
    this.sessionId = INVALID_SESSION_ID;
  }
}

/** A partition that is listed twice is read once, with its last entry. */
function distinctTargets(targets: FetchTarget[]): FetchTarget[] {
  if (targets.length < 2) return targets;
  const places = new PartitionMap<number>();
  const distinct: FetchTarget[] = [];
  for (const target of targets) {
    const place = places.get(topicKeyOf(target), target.partition) ?? distinct.length;
    places.set(topicKeyOf(target), target.partition, place);
    distinct[place] = target;
  }
  return distinct;
}

function targetsOf(session: Session, nameOf: (topicId: string) => string | null): FetchTarget[] {
  const targets = session.partitions.targets();
  if (session.usesTopicIds) for (const target of targets) target.topic ??= nameOf(target.topicId);
  return targets;
}
