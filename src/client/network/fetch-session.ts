/**
 * The fetcher's side of an incremental fetch session (KIP-227), for followers and consumers. A request lists only
 * changed and forgotten partitions. Corresponds to Kafka's class of the same name.
 */

import { NameMap } from "../../../base/name-map.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { code } from "../../../protocol/errors.ts";
import type { FetchPartition, FetchTopic, ForgottenTopic } from "../../../protocol/generated/fetch.ts";

/** The fetch parameters of one partition. */
export interface FetchParams {
  /** Identifies the partition, as `keyOf` does. */
  readonly key: string;
  /** For a request before version 13, which names its topics. */
  readonly topic?: string;
  readonly topicId: string;
  readonly partition: number;
  readonly fetchOffset: number;
  readonly logStartOffset: number;
  readonly maxBytes: number;
  readonly leaderEpoch: number;
  /** -1 for an empty log. */
  readonly lastFetchedEpoch: number;
  /** The follower's high watermark (KIP-1166). */
  readonly highWatermark: number;
}

/** The session part of a Fetch request. */
export interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly topics: FetchTopic[];
  readonly forgotten: ForgottenTopic[];
}

const NO_SESSION = 0;
/** Requests a new session, and closes the one whose id is sent. */
const NEW = 0;

export class FetchSessionHandler {
  private id = NO_SESSION;
  private epoch = NEW;
  /** By key, as last sent. */
  private readonly sent = new NameMap<FetchParams>();

  /** Null if the broker has given this fetcher no session. */
  get sessionId(): number | null {
    return this.id === NO_SESSION ? null : this.id;
  }

  /** Whether the next request has to name every partition. */
  get isFull(): boolean {
    return this.epoch === NEW;
  }

  /**
   * Builds the next request. `wanted` has the partitions that may have changed, or all if it `isFull`. `leftOut` has
   * the keys of those to forget. The others stay in the session unchanged.
   */
  next(wanted: readonly FetchParams[], leftOut: Iterable<string> = []): SessionRequest {
    const { id: sessionId, epoch: sessionEpoch, sent } = this;
    if (sessionEpoch === NEW) sent.clear();
    const removed: FetchParams[] = [];
    for (const key of leftOut) {
      const before = sent.get(key);
      if (before !== undefined && sent.delete(key)) removed.push(before);
    }
    const changed = wanted.filter((each) => isNew(sent.get(each.key), each));
    for (const each of changed) sent.set(each.key, each);
    return { sessionId, sessionEpoch, topics: byTopic(changed), forgotten: forgottenByTopic(removed) };
  }

  /** Returns false for a top-level error. The next request then starts a new session. */
  handleResponse(response: { readonly errorCode: number; readonly sessionId: number }): boolean {
    if (response.errorCode !== code("NONE")) {
      if (response.errorCode === code("FETCH_SESSION_ID_NOT_FOUND")) this.id = NO_SESSION;
      this.epoch = NEW;
      return false;
    }
    this.epoch = response.sessionId === NO_SESSION ? NEW : this.epoch === 0x7fff_ffff ? 1 : this.epoch + 1;
    this.id = response.sessionId;
    return true;
  }

  /** Without a response the leader's session state is unknown, so the next request is full. */
  failed(): void {
    this.epoch = NEW;
  }
}

export const keyOf = (topicId: string, partition: number): string => `${partition}:${topicId}`;

function isNew(before: FetchParams | undefined, now: FetchParams): boolean {
  return (
    before === undefined ||
    before.fetchOffset !== now.fetchOffset ||
    before.logStartOffset !== now.logStartOffset ||
    before.maxBytes !== now.maxBytes ||
    before.leaderEpoch !== now.leaderEpoch ||
    before.lastFetchedEpoch !== now.lastFetchedEpoch ||
    before.highWatermark !== now.highWatermark
  );
}

const topicKeyOf = ({ topic, topicId }: FetchParams): string => topic ?? topicId;

function byTopic(wanted: readonly FetchParams[]): FetchTopic[] {
  // Most incremental requests name one partition or none.
  if (wanted.length <= 1) return wanted.map(withOnePartition);
  const topics = new Map<string, FetchTopic>();
  for (const each of wanted) {
    const topic = topics.get(topicKeyOf(each));
    if (topic === undefined) topics.set(topicKeyOf(each), withOnePartition(each));
    else topic.partitions.push(toFetchPartition(each));
  }
  return [...topics.values()];
}

const withOnePartition = (wanted: FetchParams): FetchTopic => ({
  topic: wanted.topic ?? "",
  topicId: wanted.topicId,
  partitions: [toFetchPartition(wanted)],
});

const toFetchPartition = (wanted: FetchParams): FetchPartition => ({
  partition: wanted.partition,
  currentLeaderEpoch: wanted.leaderEpoch,
  fetchOffset: wanted.fetchOffset,
  lastFetchedEpoch: wanted.lastFetchedEpoch,
  logStartOffset: wanted.logStartOffset,
  partitionMaxBytes: wanted.maxBytes,
  replicaDirectoryId: ZERO_UUID,
  highWatermark: wanted.highWatermark,
});

function forgottenByTopic(removed: readonly FetchParams[]): ForgottenTopic[] {
  return byTopic(removed).map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(({ partition }) => partition),
  }));
}
