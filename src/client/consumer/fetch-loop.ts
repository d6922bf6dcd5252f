/**
 * The one fetch loop. It fills the buffers of partitions, and owns what can go wrong on the way: retries, leader
 * changes, offsets that are out of range, truncated logs and topics that were created again.
 *
 * A broker has one request at a time, and a partition is fetched only while its buffer is empty. A partition with a
 * new leader does not wait for the old one's response, which a paused broker never sends.
 */
import { exponentialBackoffMs } from "../../../base/backoff.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { PartitionData } from "../../../protocol/generated/fetch.ts";
import type { TopicPartition } from "../admin/topics.ts";
import { failureOf, isOutage } from "../errors.ts";
import { whileOverdue } from "../overdue.ts";
import { type FetchOptions, type FetchResult, sendFetch } from "../requests/fetch.ts";
import type { ConsumerRecord, Shortcut } from "../requests/fetched-records.ts";
import { sendRawFetch } from "../requests/raw-fetch.ts";
import { SessionFetcher } from "../requests/session-fetch.ts";
import type { TopicMetadata } from "../topic-metadata.ts";
import { partitionName } from "../topic-partitions.ts";
import type { Outages } from "./outages.ts";
import { type FeedOptions, type FeedQuery, PartitionFeed, type Position } from "./partition-feed.ts";
import { Round, type RoundOptions } from "./round.ts";
import type { FetchSettings, OffsetReset } from "./settings.ts";

export interface FetchLoopOptions extends RoundOptions, Pick<FetchOptions, "rewrite"> {
  readonly settings: FetchOptions & Pick<FetchSettings, "isolationLevel" | "maxWaitMs" | "retryBackoffMs">;
  /** If set, the backoff of a partition that keeps failing doubles up to this limit. Otherwise it is constant. */
  readonly retryBackoffMaxMs?: number;
  /** `topics` is needed to follow a topic that is created again, and `maxAgeMs` to fetch from followers. */
  readonly metadata: Pick<TopicMetadata, "leaderOf" | "refresh"> & Partial<Pick<TopicMetadata, "topics" | "maxAgeMs">>;
  /** Decides how long a partition may keep failing. */
  readonly outages: Pick<Outages, "failed" | "ended">;
  /** Receives each background task. When one ends, call `fetch` again; it rejects if the loop cannot go on. */
  watch(task: Promise<void>): void;
  /** The partition has been moved to the start of a topic that was created again. */
  onRecreated?(feed: PartitionFeed): void;
  /**
   * Called when a Fetch request starts. The function that it returns is called with the response. The next request to
   * that broker waits for that function, and if it fails, the partitions of the request count as failed.
   */
  onFetch?(brokerId: number): (response: FetchSummary) => void | Promise<void>;
  /**
   * Receives the batches undecoded, instead of a buffer. They are valid only during the call, after which the caller
   * seeks. `isByName`: the broker is too old to reject a topic that was created again.
   */
  raw?(feed: PartitionFeed, data: PartitionData, isByName: boolean): void;
}

export interface FetchSummary {
  /** The partitions of the request that have not failed. */
  readonly feeds: ReadonlySet<PartitionFeed>;
  /** The number of partitions that got records. */
  readonly filledCount: number;
  readonly sizeBytes: number;
}

type Received = Omit<FetchResult, "records">;

/**
 * The Fetch wait while another partition of the broker still has buffered records or is retrying. It is short, because
 * that partition will soon need the connection.
 */
const BUSY_WAIT_MS = 10;
/** The wait doubles up to this while the responses are empty. */
const BUSY_WAIT_MAX_MS = 80;
const NO_BROKER = -1;
/** A broker has a limited number of fetch sessions, and one for fewer partitions saves next to nothing. */
const SESSION_PARTITIONS_MIN = 8;

export class FetchLoop {
  readonly #options: FetchLoopOptions;
  /** A partition that returned records moves to the end, so that `fetch.max.bytes` starves none. */
  readonly #feeds = new Set<PartitionFeed>();
  readonly #buffered = new Set<PartitionFeed>();
  /** By broker id. */
  readonly #rounds = new Map<number, Round>();
  readonly #sessions = new Map<number, SessionFetcher<FeedQuery>>();
  readonly #busyWaitsMs = new Map<number, number>();

  constructor(options: FetchLoopOptions) {
    this.#options = options;
  }

  add(partition: TopicPartition, position: Position | OffsetReset, options: FeedOptions): PartitionFeed {
    const feed = new PartitionFeed(partition, position, options);
    this.#feeds.add(feed);
    this.followTopicId(feed);
    return feed;
  }

  remove(feed: PartitionFeed): void {
    this.#feeds.delete(feed);
    this.release(feed);
    // `StartPositions` keeps the feed, but has no use for its records.
    feed.buffered = null;
    this.#buffered.delete(feed);
    this.#options.outages.ended(partitionName(feed));
  }

  /** The partition leaves the requests that are under way, and the next `fetch` asks for it again. */
  release(feed: PartitionFeed): void {
    for (const round of this.#rounds.values()) round.release(feed);
  }

  /** For a loop that fetches no more: frees its slots in the brokers' caches of fetch sessions. Never rejects. */
  async closeSessions(): Promise<void> {
    const { brokers } = this.#options.client;
    const known = [...this.#sessions].filter(([brokerId]) => brokers.has(brokerId));
    await Promise.allSettled(known.map(([, session]) => session.close()));
  }

  /** The partition that has waited longest with records, among those that are not paused. */
  nextBuffered(accepts?: (feed: PartitionFeed) => boolean): PartitionFeed | null {
    for (const feed of this.#buffered) {
      if (feed.buffered === null) this.#buffered.delete(feed);
      else if (!feed.isPaused && (accepts?.(feed) ?? true)) return feed;
    }
    return null;
  }

  /** Of the fetched batches that are not read to their end. */
  get bufferedBytes(): number {
    let bytes = 0;
    for (const { buffered } of this.#buffered) bytes += buffered?.sizeBytes ?? 0;
    return bytes;
  }

  /** For a consumer that polls: buffered records of one partition. Also starts the requests that are due. */
  take(countMax: number, accepts?: (feed: PartitionFeed) => boolean, shortcut?: Shortcut): ConsumerRecord[] {
    let records: ConsumerRecord[] = [];
    let hasIdlePartitions = false;
    while (records.length === 0) {
      const feed = this.nextBuffered(accepts);
      if (feed !== null) records = feed.read(countMax, shortcut);
      hasIdlePartitions ||= feed === null || feed.buffered === null;
      if (feed === null) break;
    }
    if (hasIdlePartitions) this.fetch(false);
    return records;
  }

  /**
   * Starts the requests that are due. A broker is asked only when all its records have been taken, so that at most
   * fetch.max.bytes are held for it; with `isEager` also when only some of its partitions are empty. A partition
   * for which `hasRoom` is false is left out.
   */
  fetch(isEager: boolean, hasRoom: (feed: PartitionFeed) => boolean = () => true): void {
    const { settings, watch } = this.#options;
    for (const round of this.#rounds.values()) {
      for (const feed of round.feeds) if (this.#brokerOf(feed) !== round.brokerId) round.release(feed);
      for (const feed of round.failures.keys()) if (this.#brokerOf(feed) !== round.brokerId) round.release(feed);
    }
    let requestedCount = 0;
    for (const round of this.#rounds.values()) requestedCount += round.feeds.size;
    if (requestedCount === this.#feeds.size) return;
    for (const [brokerId, all] of Map.groupBy(this.#feeds, (feed) => (feed.isPaused ? null : this.#brokerOf(feed)))) {
      if (brokerId === null || this.#rounds.has(brokerId)) continue;
      const empty = all.filter(
        (feed) => feed.buffered === null && !feed.isBusy && feed.owner?.isReady !== false && hasRoom(feed),
      );
      if (empty.length === 0 || (!isEager && all.some((feed) => feed.buffered !== null))) continue;
      const busyWaitMs = empty.length < all.length ? (this.#busyWaitsMs.get(brokerId) ?? BUSY_WAIT_MS) : Infinity;
      // The first response says where a partition ends, which an eager caller may be waiting for.
      const isNew = isEager && empty.some(({ endOffset }) => endOffset < 0);
      watch(this.#request(brokerId, empty, isNew ? 0 : Math.min(busyWaitMs, settings.maxWaitMs)));
    }
  }

  /**
   * The broker to fetch from: the preferred read replica while it is valid, otherwise the leader. A position that must
   * be reset or validated always goes to the leader.
   */
  #brokerOf(feed: PartitionFeed): number {
    const { client, metadata } = this.#options;
    const { leaderId, leaderEpoch } = metadata.leaderOf(feed.topic, feed.partition);
    if (feed.replica === null) return leaderId;
    const isUsable = feed.offset >= 0 && feed.validatedEpoch === leaderEpoch;
    if (!isUsable || client.ports.clock.ticksMs() >= feed.replica.untilMs) feed.replica = null;
    return feed.replica?.brokerId ?? leaderId;
  }

  async #request(brokerId: number, feeds: readonly PartitionFeed[], maxWaitMs: number): Promise<void> {
    const { client, watch } = this.#options;
    const round = new Round(this.#options, brokerId, feeds);
    this.#rounds.set(brokerId, round);
    const broker = client.brokers.get(brokerId);
    const cancel = whileOverdue(client.ports.clock, maxWaitMs, async () => {
      await this.#lookForSuccessors(brokerId);
      client.abandonIfMoved(broker, this.#options.purpose ?? "fetch");
    });
    try {
      if (brokerId === NO_BROKER) {
        throw new KafkaError("LEADER_NOT_AVAILABLE", "The partition does not exist or has no leader.");
      }
      for (const feed of feeds) this.followTopicId(feed);
      await round.validate();
      await round.reset();
      await this.#fetch(round, maxWaitMs);
    } catch (failure) {
      for (const feed of round.feeds) round.fail(feed, failure);
    }
    cancel();
    this.#rounds.delete(brokerId);
    for (const feed of round.feeds) feed.isBusy = false;
    if (round.failures.size > 0) watch(this.#recover(round));
  }

  /**
   * Refreshes the metadata while a broker's response is overdue, so that its partitions can move to new leaders. A
   * partition that reads from a silent follower returns to its leader once that follower has left the ISR.
   */
  async #lookForSuccessors(brokerId: number): Promise<void> {
    const { client, metadata, watch } = this.#options;
    client.transport.avoid?.(client.brokers.get(brokerId));
    const waiting = [...this.#feeds].filter((feed) => this.#brokerOf(feed) === brokerId);
    if (waiting.length > 0) await metadata.refresh([...new Set(waiting.map(({ topic }) => topic))]);
    for (const feed of waiting) {
      const isr = metadata.topics?.get(feed.topic)?.partitions[feed.partition]?.isrNodes;
      if (!isr?.includes(brokerId)) feed.replica = null;
    }
    watch(Promise.resolve());
  }

  /** Only the failed partitions wait: the others of their broker are fetched meanwhile. */
  async #recover({ failures }: Round): Promise<void> {
    const { client, metadata, outages, settings, retryBackoffMaxMs = settings.retryBackoffMs } = this.#options;
    let failureCount = Infinity;
    for (const [feed, failure] of failures) {
      failureCount = Math.min(failureCount, feed.failureCount++);
      feed.replica = null;
      if (this.#feeds.has(feed)) outages.failed(partitionName(feed), failure);
    }
    await client.sleep(exponentialBackoffMs(settings.retryBackoffMs, failureCount, retryBackoffMaxMs));
    const topics = new Set([...failures.keys()].filter((feed) => this.#feeds.has(feed)).map(({ topic }) => topic));
    // If the refresh fails because of an outage, go on: the next request fails too, and `outages` counts that.
    await metadata.refresh([...topics]).catch((failure: unknown) => {
      if (!isOutage(failure) && !client.isClosed) throw client.explain(failure);
    });
    for (const feed of failures.keys()) feed.isBusy = false;
  }

  /** Moves the partition to the start of its topic, if the metadata shows that this was created again. */
  followTopicId(feed: PartitionFeed): void {
    const topicId = this.#options.metadata.topics?.get(feed.topic)?.topicId ?? ZERO_UUID;
    const previous = feed.topicId;
    // A broker before 2.8 has no ids.
    if (
      topicId === previous ||
      !feed.followsRecreation ||
      topicId === ZERO_UUID ||
      feed.deletedTopicIds.includes(topicId)
    )
      return;
    feed.topicId = topicId;
    if (previous === undefined) return;
    feed.deletedTopicIds.push(previous);
    feed.endOffset = -1;
    this.#options.warn?.(`Topic ${feed.topic} was deleted and created again, so its positions are reset.`);
    feed.seek(feed.reset === "none" ? "none" : "earliest");
    this.#options.onRecreated?.(feed);
  }

  async #fetch(round: Round, maxWaitMs: number): Promise<void> {
    const { client, settings, outages, rewrite, raw, purpose = "fetch" } = this.#options;
    const { brokerId, feeds } = round;
    const positions: FeedQuery[] = [];
    for (const feed of feeds) if (feed.offset >= 0) positions.push(feed.query);
    if (positions.length === 0) return;
    const served: PartitionFeed[] = [];
    const outOfRange: PartitionFeed[] = [];
    const summary = { feeds, filledCount: 0, sizeBytes: 0 };
    const receive = (
      query: FeedQuery | undefined,
      result: KafkaError | Received,
      take: (feed: PartitionFeed) => void,
    ): void => {
      const { feed, position } = query ?? {};
      if (!(result instanceof KafkaError)) summary.sizeBytes += result.sizeBytes;
      if (feed === undefined || feed.position !== position) return;
      if (result instanceof KafkaError && result.error === "OFFSET_OUT_OF_RANGE") outOfRange.push(feed);
      else {
        round.handle(feed, result, (received) => {
          this.#received(feed, received);
          served.push(feed);
          if (received.sizeBytes > 0) summary.filledCount++;
          take(feed);
        });
      }
    };
    const options = { ...settings, maxWaitMs, timeoutMs: client.requestTimeoutMs + maxWaitMs, rewrite };
    const onResponse = this.#options.onFetch?.(brokerId);
    const session = this.#sessionFor(brokerId, positions.length);
    if (session !== undefined) {
      for (const [query, result] of await session.fetch(positions, options)) {
        receive(query, result, (feed) => this.#buffer(feed, result as FetchResult));
      }
    } else if (raw === undefined) {
      const queryOf = onceByName(positions);
      for (const [name, result] of await sendFetch(client, brokerId, positions, options)) {
        receive(queryOf(name), result, (feed) => this.#buffer(feed, result as FetchResult));
      }
    } else {
      const queryOf = onceByName(positions);
      const throttleMs = await sendRawFetch(
        client,
        brokerId,
        positions,
        { ...options, purpose },
        (name, data, isByName) => {
          const result = failureOf(data) ?? { ...data, sizeBytes: data.records?.length ?? 0 };
          receive(queryOf(name), result, (feed) => raw(feed, data, isByName));
        },
      );
      if (throttleMs > 0) await client.sleep(Math.min(throttleMs, client.requestTimeoutMs));
    }
    const busyWaitMs = summary.filledCount > 0 ? 0 : Math.min(2 * maxWaitMs, BUSY_WAIT_MAX_MS);
    this.#busyWaitsMs.set(brokerId, Math.max(BUSY_WAIT_MS, busyWaitMs));
    try {
      if (outOfRange.length > 0) await round.outOfRange(outOfRange.filter((feed) => feeds.has(feed)));
    } catch (failure) {
      for (const feed of outOfRange) round.fail(feed, failure);
    }
    await onResponse?.(summary);
    for (const feed of served.filter((each) => feeds.has(each))) {
      outages.ended(partitionName(feed));
      // Reset the backoff only if the feed's owner could use the records. If it could not, it is not ready, or has
      // stopped fetching from this broker.
      if (feed.failureCount > 0 && feed.owner?.isReady !== false && this.#brokerOf(feed) === brokerId) {
        feed.failureCount = 0;
      }
    }
  }

  /** A caller with `raw` decides the order of its partitions in each response, which a session leaves to the broker. */
  #sessionFor(brokerId: number, partitionCount: number): SessionFetcher<FeedQuery> | undefined {
    const { client, raw } = this.#options;
    // A node does not forward a fetch session (ADR 21).
    const isInNode = client.transport.leaderOf !== undefined;
    if (raw !== undefined || isInNode) return undefined;
    if (partitionCount < SESSION_PARTITIONS_MIN) return this.#sessions.get(brokerId);
    return this.#sessions.getOrInsertComputed(brokerId, () => new SessionFetcher(client, brokerId));
  }

  #received(feed: PartitionFeed, received: Received): void {
    const { client, metadata, settings } = this.#options;
    feed.highWatermark = received.highWatermark;
    feed.endOffset = settings.isolationLevel === 1 ? received.lastStableOffset : received.highWatermark;
    if (received.preferredReadReplica >= 0 && metadata.maxAgeMs !== undefined) {
      const untilMs = client.ports.clock.ticksMs() + metadata.maxAgeMs;
      feed.replica = { brokerId: received.preferredReadReplica, untilMs };
    }
    if (received.sizeBytes > 0) moveToEnd(this.#feeds, feed);
  }

  #buffer(feed: PartitionFeed, { records, sizeBytes }: FetchResult): void {
    if (sizeBytes === 0) return;
    feed.buffered = records;
    moveToEnd(this.#buffered, feed);
  }
}

/** Finds the query of a partition in a response. If the response repeats a partition, only the first counts. */
function onceByName(queries: readonly FeedQuery[]): (name: string) => FeedQuery | undefined {
  const unanswered = new Map(queries.map((query) => [query.name, query]));
  return (name) => {
    const query = unanswered.get(name);
    unanswered.delete(name);
    return query;
  };
}

function moveToEnd(order: Set<PartitionFeed>, feed: PartitionFeed): void {
  order.delete(feed);
  order.add(feed);
}
