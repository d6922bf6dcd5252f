/** Reads the source's batches for the partitions of one mirror: the client's fetch loop, at `read_uncommitted`. */

import { messageOf } from "../../../../base/message-of.ts";
import type { Cancel } from "../../../../base/ports.ts";
import { ResponseSize } from "../../../../base/response-size.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { SocketClient } from "../../../client/client.ts";
import { FetchLoop, type FetchSummary } from "../../../client/consumer/fetch-loop.ts";
import type { PartitionFeed, Position, PositionOwner } from "../../../client/consumer/partition-feed.ts";
import { BACKLOG_BYTES, connectionOf, DISTANT_CONNECTIONS, isDistant } from "../../../client/network/long-links.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { MirrorContext } from "../context.ts";
import type { CopiedPartition, Fetched, SourceLeader } from "./copied-partition.ts";
import { checkRange, EpochCheck } from "./divergence.ts";
import { locate } from "./locate.ts";
import { confirmedOf, type Held, isCurrent, needsConfirmation } from "./same-topic.ts";
import type { Throttle } from "./throttle.ts";

/**
 * On a slow link a response takes about this long, so that all partitions advance and the lag is known. A much smaller
 * one would waste the link on the part of a batch with which it ends.
 */
const RESPONSE_MS = 10_000;
const WAIT_MS = 500;
/** While a partition waits for its ISR, its disk or its epoch. */
const BUSY_WAIT_MS = 10;
const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };

export interface SourceReaderOptions {
  readonly context: MirrorContext;
  readonly client: SocketClient;
  readonly sourceClusterId: string;
  readonly throttle: Throttle;
  /** All partitions of the mirror that this broker leads. */
  readonly partitions: () => Iterable<CopiedPartition>;
}

/** A copy as the fetch loop sees it. One without a source has no leader, so the loop asks for metadata. */
class SourceFollower implements PositionOwner {
  readonly copied: CopiedPartition;
  readonly loop: FetchLoop;
  readonly feed: PartitionFeed;
  isThrottled = false;
  epochCheck: EpochCheck | null = null;

  constructor(loop: FetchLoop, copied: CopiedPartition) {
    this.copied = copied;
    this.loop = loop;
    this.feed = loop.add(copied, "none", { reset: "none", topicId: copied.row.sourceTopicId, owner: this });
    copied.recheck();
  }

  get source(): SourceLeader | null {
    return this.copied.isActive ? this.copied.source : null;
  }

  get isReady(): boolean {
    return this.source === null || (!this.isThrottled && this.copied.isReady);
  }

  get uncheckedEpoch(): number | null {
    return this.source !== null && this.copied.unchecked === "epoch" ? (this.epochCheck as EpochCheck).epoch : null;
  }

  epochEnded(end: Position | undefined): void {
    if (this.source !== null) this.epochCheck?.ended(end);
    this.followCopy();
  }

  outOfRange(startOffset: number, endOffset: number): void {
    if (this.source !== null) checkRange(this.copied, this.source, startOffset, endOffset);
  }

  followCopy(): void {
    const { feed, copied } = this;
    feed.isPaused = !copied.isActive;
    if (copied.isActive && feed.offset !== copied.fetchOffset)
      feed.seek({ offset: copied.fetchOffset, leaderEpoch: -1 });
  }
}

export class SourceReader {
  readonly client: SocketClient;
  readonly #options: SourceReaderOptions;
  /** Each has its own connection to each broker. A distant source gets several once it has had a backlog. */
  readonly #loops: FetchLoop[] = [];
  /** The followers that belong to another loop, and move when they have no request in flight. */
  readonly #misplaced = new Set<SourceFollower>();
  /** By partition name. */
  readonly #followers = new Map<string, SourceFollower>();
  #cancelTimer: Cancel = () => {};

  /** It ends when the client is closed. */
  constructor(options: SourceReaderOptions) {
    this.client = options.client;
    this.#options = options;
    this.#loops.push(this.#newLoop());
  }

  #newLoop(): FetchLoop {
    const { context, client, throttle } = this.#options;
    const { clock } = context.ports;
    const purpose = `fetch-${this.#loops.length}`;
    const size = new ResponseSize(RESPONSE_MS);
    /** By the source's broker id: the parts of its response that wait for a confirmation. */
    const held = new Map<number, Held[]>();
    return new FetchLoop({
      client,
      purpose,
      settings: {
        isolationLevel: 0,
        maxWaitMs: WAIT_MS,
        retryBackoffMs: 50,
        get maxBytes() {
          return Math.min(throttle.responseBytes, size.bytes);
        },
        get partitionMaxBytes() {
          return Math.min(throttle.responseBytes, size.bytes);
        },
      },
      retryBackoffMaxMs: 2_000,
      metadata: {
        leaderOf: (topic, partition) => this.#followerOf({ topic, partition })?.source ?? NO_LEADER,
        refresh: (topics) => this.#locate(new Set(topics)),
      },
      outages: { failed: (name, cause) => this.#failed(this.#followers.get(name), cause), ended: () => {} },
      watch: (task) => void task.then(() => this.step()),
      raw: (feed, data, isByName) => this.#received(this.#followerOf(feed) as SourceFollower, data, isByName, held),
      onFetch: (brokerId) => {
        const sentMs = clock.ticksMs();
        held.set(brokerId, []);
        return (response) => {
          size.received(response.sizeBytes, clock.ticksMs() - sentMs);
          // More connections do not help where one needs that long for a full response.
          if (response.sizeBytes >= BACKLOG_BYTES && size.bytes >= throttle.responseBytes)
            this.#spreadIfDistant(brokerId, purpose);
          return this.#afterResponse(brokerId, response, sentMs, held.get(brokerId)?.splice(0) ?? [], purpose);
        };
      },
    });
  }

  #spreadIfDistant(brokerId: number, purpose: string): void {
    const broker = this.client.brokers.get(brokerId);
    if (this.#loops.length > 1 || broker === undefined || this.client.isClosed) return;
    if (!isDistant(this.client.transport.channel(broker, purpose).roundTripMs)) return;
    while (this.#loops.length < DISTANT_CONNECTIONS) this.#loops.push(this.#newLoop());
    for (const follower of this.#followers.values()) {
      if (follower.loop !== this.#loopOf(follower.copied)) this.#misplaced.add(follower);
    }
  }

  #loopOf(copied: CopiedPartition): FetchLoop {
    return this.#loops[connectionOf(copied, this.#loops.length)] as FetchLoop;
  }

  /** Follows the copies, and starts the requests that are due. */
  step(): void {
    const { context, client, throttle, partitions } = this.#options;
    const { clock } = context.ports;
    this.#cancelTimer();
    if (client.isClosed) return;
    const current = new Set(partitions());
    for (const [name, follower] of this.#followers) {
      const { copied, feed, loop } = follower;
      const moves = !feed.isBusy && this.#misplaced.has(follower);
      if (!moves && current.delete(copied)) continue;
      loop.remove(feed);
      this.#misplaced.delete(follower);
      this.#followers.delete(name);
    }
    for (const copied of current)
      this.#followers.set(partitionName(copied), new SourceFollower(this.#loopOf(copied), copied));
    const throttleMs = throttle.waitMs(clock.ticksMs());
    let isWaiting = false;
    for (const follower of this.#followers.values()) {
      follower.isThrottled = throttleMs > 0;
      follower.followCopy();
      isWaiting ||= !follower.isReady;
    }
    for (const loop of this.#loops) loop.fetch(true);
    if (!isWaiting) return;
    this.#cancelTimer = clock.after(throttleMs > 0 ? Math.min(throttleMs, WAIT_MS) : BUSY_WAIT_MS, () => this.step());
  }

  #followerOf(partition: TopicPartition): SourceFollower | undefined {
    return this.#followers.get(partitionName(partition));
  }

  /** The loop forgets what it has asked the previous source of a partition. */
  #locate(topics: ReadonlySet<string>): Promise<void> {
    const { client, sourceClusterId } = this.#options;
    const copies = [...this.#followers.values()].map(({ copied }) => copied).filter(({ topic }) => topics.has(topic));
    return locate(client, sourceClusterId, copies, (copied, source) => {
      const follower = this.#followerOf(copied);
      if (follower?.copied !== copied) return;
      follower.feed.topicId = source.topicId;
      follower.epochCheck = new EpochCheck(copied, source);
      follower.loop.release(follower.feed);
    });
  }

  /** New properties replace the client, which is no failure. */
  #failed(follower: SourceFollower | undefined, cause: unknown): void {
    if (follower?.source && !this.client.isClosed) follower.copied.failed(messageOf(this.client.explain(cause)));
  }

  #received(
    { copied, source }: SourceFollower,
    data: Fetched,
    isByName: boolean,
    held: ReadonlyMap<number, Held[]>,
  ): void {
    if (source === null) return;
    if (data.highWatermark < 0) throw new KafkaError("OFFSET_NOT_AVAILABLE");
    if (!isByName || !needsConfirmation({ copied, source }, data)) copied.fetched(data);
    else {
      const records = data.records && new Uint8Array(data.records);
      held.get(source.leaderId)?.push({ copied, source, data: { ...data, records } });
    }
  }

  async #afterResponse(
    brokerId: number,
    { sizeBytes }: FetchSummary,
    sentMs: number,
    held: readonly Held[],
    purpose: string,
  ): Promise<void> {
    const { context, client, throttle } = this.#options;
    throttle.received(sizeBytes, sentMs);
    const confirmed = await confirmedOf(client, brokerId, held, purpose, (bytes) => throttle.received(bytes, sentMs));
    for (const { copied, data } of held.filter(isCurrent)) {
      try {
        if (confirmed.has(copied)) copied.fetched(data);
        else copied.recheck();
      } catch (cause) {
        this.#failed(this.#followerOf(copied), cause);
      }
    }
    await context.replicas.pressure.relief();
  }
}
