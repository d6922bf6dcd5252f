/** When a public consumer commits, and what the application learns of it. */
import type { Client } from "../../client.ts";
import type { NextPosition } from "../../consumer/commit-queue.ts";
import { deletedTopicError } from "../../consumer/committed-offsets.ts";
import type { GroupConsumer } from "../../consumer/group-consumer.ts";
import { isError, lateCommitErrors } from "../../consumer/membership.ts";
import { isOutage } from "../../errors.ts";
import type { NextOffset } from "../../requests/group-offsets.ts";
import { byTopic, partitionName } from "../../topic-partitions.ts";
import type { Connection } from "../connection.ts";
import { KafkaJSProtocolError } from "../errors.ts";
import { protocolError, translate } from "../translate-errors.ts";
import type { Offsets } from "../types/config.ts";
import type { CommitConfig } from "../types/consumer.ts";
import { consumerEvents } from "./events.ts";
import type { OwnedPartition } from "./owned-partition.ts";

export interface CommitterOptions {
  readonly connection: Connection;
  readonly client: Client;
  readonly group: GroupConsumer<OwnedPartition>;
  readonly config: CommitConfig;
  isRunning(): boolean;
  subscribesTo(topic: string): boolean;
  /** Whether the topic's failed messages come back from retry topics. */
  hasRetryTopics(topic: string): boolean;
  /** An automatic commit was rejected for good. */
  onFatal(failure: unknown): void;
}

const COMMIT_TIMEOUT_MS = 30_000;
const COMMIT_DELAY_MS = 100;
/** A heartbeat adds no commit this soon after another. */
const PROGRESS_INTERVAL_MS = 500;

export class Committer {
  readonly isAutomatic: boolean;
  /** Messages that were resolved since the last commit. */
  resolvedCount = 0;
  readonly #options: CommitterOptions;
  #lastMs: number;
  #isBehind = false;
  #isScheduled = false;
  #queued: Promise<void> | null = null;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.isAutomatic = options.config.autoCommit ?? true;
    this.#lastMs = options.client.ports.clock.ticksMs();
  }

  /** By `autoCommitThreshold` or `autoCommitInterval`. */
  isDue(nowMs: number): boolean {
    const { autoCommitInterval, autoCommitThreshold } = this.#options.config;
    return (
      this.resolvedCount >= (autoCommitThreshold ?? Infinity) ||
      nowMs - this.#lastMs >= (autoCommitInterval ?? Infinity)
    );
  }

  uncommitted(): NextPosition[] {
    return this.#options.group.commits.uncommitted();
  }

  /** As `uncommitted`, without what a running `eachBatch` has resolved. The last commit of a session has that too. */
  #finished(): NextPosition[] {
    const { group, isRunning } = this.#options;
    return this.uncommitted().flatMap((position) => {
      const owned = group.owned.get(partitionName(position)) as OwnedPartition;
      const offset = owned.backgroundCommitLimit;
      if (position.offset <= offset || !isRunning()) return [position];
      const isProgress = offset > owned.committed.offset && offset >= owned.sentOffset;
      return isProgress ? [group.commits.positionOf({ ...position, offset })] : [];
    });
  }

  /**
   * Offsets that the application names. They belong to the topics whose messages it was given last. The coordinator
   * does not check who owns a partition, so an offset of another member's partition is left out here.
   *
   * An application that collects offsets names such a partition in every later commit, and also one of a deleted topic.
   * If the call rejected for those, its handler would never succeed again.
   * @throws KafkaJSProtocolError if nothing was committed because of a deleted topic
   */
  async commitGiven(offsets: readonly NextOffset[]): Promise<void> {
    const { group } = this.#options;
    const isDeleted = (each: NextOffset): boolean => group.owned.get(partitionName(each))?.hasReadDeletedTopic === true;
    const deleted = offsets.filter(isDeleted);
    const positions = offsets.filter((each) => !isDeleted(each)).map((each) => group.commits.positionOf(each));
    // The delayed commit of an earlier batch goes first, or it would replace these offsets.
    if (this.#isScheduled) void this.commitResolved();
    let own: NextPosition[] = [];
    const rejected = await this.#commit(() => {
      const current = positions.filter((each) => !this.#isOfRetriedMessage(each));
      const foreign = current.filter((each) => this.#isOfOtherMember(each));
      this.#warnOfUncommitted(foreign, "the consumer does not own these partitions");
      own = current.filter((each) => !this.#isOfOtherMember(each));
      for (const owned of group.ownedOf(own)) owned.yieldToGivenOffset();
      return own;
    });
    deleted.push(...rejected);
    if (deleted[0] !== undefined && rejected.length === own.length) throw deletedTopic(deleted[0].topic);
    this.#warnOfUncommitted(deleted, "their topic was deleted after its messages were read");
  }

  #warnOfUncommitted(offsets: readonly NextOffset[], reason: string): void {
    if (offsets.length === 0) return;
    this.#options.connection.warn(
      `The offsets of ${offsets.map(partitionName).join(", ")} were not committed: ${reason}.`,
    );
  }

  #isOfOtherMember(given: NextOffset): boolean {
    const { group, subscribesTo } = this.#options;
    return subscribesTo(given.topic) && group.owned.get(partitionName(given))?.isLost !== false;
  }

  /**
   * A handler sees a retried message with its first offset. The partition has long gone past that, and may be another
   * member's, so committing it would move the group back.
   */
  #isOfRetriedMessage(given: NextOffset): boolean {
    if (!this.#options.hasRetryTopics(given.topic)) return false;
    const owned = this.#options.group.owned.get(partitionName(given));
    return owned === undefined || owned.isLost || given.offset < Math.max(owned.committed.offset, owned.resolved);
  }

  commitUncommitted(): Promise<void> {
    return this.#inTurn(() => this.uncommitted());
  }

  /**
   * At each heartbeat. It saves the progress within a long batch, and repeats a failed commit: a quiet partition has no
   * next batch whose commit would make up for that.
   */
  commitProgress(): void {
    const { client, config } = this.#options;
    const hasOwnRule = config.autoCommitInterval !== undefined || config.autoCommitThreshold !== undefined;
    const isDue = !hasOwnRule && client.ports.clock.ticksMs() - this.#lastMs >= PROGRESS_INTERVAL_MS;
    if (this.#isBehind || (this.isAutomatic && isDue && this.#finished().length > 0)) void this.commitResolved();
  }

  /** In a trickle each message is a batch, and a commit for each would double the number of requests. */
  commitAfterBatch(): void {
    if (!this.isAutomatic) return;
    const nowMs = this.#options.client.ports.clock.ticksMs();
    const isQuiet = !this.#isScheduled && nowMs - this.#lastMs >= COMMIT_DELAY_MS;
    if (isQuiet || this.isDue(nowMs) || !this.#options.isRunning()) void this.commitResolved();
    else this.commitLater();
  }

  /** The offsets that are resolved meanwhile share the commit. */
  commitLater(): void {
    const { client, isRunning } = this.#options;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void client.sleep(COMMIT_DELAY_MS).then(() => {
      this.#isScheduled = false;
      // A session that has ended commits once more, before it leaves its group.
      if (isRunning()) void this.commitResolved();
    });
  }

  /** Commits what is resolved, with `autoCommit`. Calls share a request that has not left yet. Never rejects. */
  commitResolved(): Promise<void> {
    if (!this.isAutomatic) return this.#options.group.commits.settled();
    this.#queued ??= this.#inTurn(() => {
      this.#queued = null;
      this.#isBehind = false;
      return this.#finished();
    }).catch((failure: unknown) => this.#failed(failure));
    return this.#queued;
  }

  /** Emits COMMIT_OFFSETS. As in kafkajs, it is about processed messages, so a start position is left out. */
  report(positions: readonly NextPosition[]): void {
    const { owned, settings, membership } = this.#options.group;
    const processed = positions.filter(
      (each) => !this.isAutomatic || each.offset !== owned.get(partitionName(each))?.start?.offset,
    );
    if (processed.length === 0) return;
    this.#options.connection.events.emit(consumerEvents.COMMIT_OFFSETS, () => ({
      groupId: settings.groupId,
      memberId: membership.memberId,
      groupGenerationId: membership.epoch,
      ...nestedOffsets(processed),
    }));
  }

  async #inTurn(positions: () => readonly NextPosition[]): Promise<void> {
    const [rejected] = await this.#commit(positions);
    if (rejected !== undefined) throw deletedTopic(rejected.topic);
  }

  /** `positions` is read when it is this commit's turn. Resolves with those of deleted topics. */
  #commit(positions: () => readonly NextPosition[]): Promise<NextPosition[]> {
    const { client, group } = this.#options;
    const begin = (): readonly NextPosition[] => {
      this.resolvedCount = 0;
      this.#lastMs = client.ports.clock.ticksMs();
      return positions();
    };
    return group.commits.commit(begin, Math.min(client.requestTimeoutMs, COMMIT_TIMEOUT_MS));
  }

  #failed(failure: unknown): void {
    const { connection, client, onFatal } = this.#options;
    this.#isBehind = true;
    if (client.isClosed) return;
    const isStale = isError(failure, ...lateCommitErrors);
    const isDeleted = failure instanceof KafkaJSProtocolError;
    if (!isStale && !isDeleted && !isOutage(failure)) onFatal(failure);
    else connection.warn(`Cannot commit offsets, so messages may be delivered again: ${translate(failure).message}`);
  }
}

/** In the public form already: the client layer would take this code for an outage. */
const deletedTopic = (topic: string): KafkaJSProtocolError => protocolError(deletedTopicError(topic));

export function nestedOffsets(offsets: readonly NextOffset[]): Offsets {
  const topics = byTopic(offsets, (topic, own) => ({
    topic,
    partitions: own.map(({ partition, offset }) => ({ partition, offset: String(offset) })),
  }));
  return { topics };
}
