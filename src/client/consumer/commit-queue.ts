/** Commits a consumer's offsets, one request at a time, so that a retry cannot move an offset back. */
import type { CoordinatorConnection } from "../coordinator-connection.ts";
import type { NextOffset } from "../requests/group-offsets.ts";
import { partitionName } from "../topic-partitions.ts";
import { commit } from "./committed-offsets.ts";
import type { Membership } from "./membership.ts";
import type { PartitionFeed, Position } from "./partition-feed.ts";
import type { PartitionProgress } from "./partition-progress.ts";
import type { GroupSettings } from "./settings.ts";

export type NextPosition = NextOffset & Position;

export interface CommitQueueOptions {
  readonly coordinator: CoordinatorConnection;
  readonly settings: GroupSettings;
  /** By partition name. */
  readonly owned: ReadonlyMap<string, PartitionProgress>;
  member(): Pick<Membership, "memberId" | "epoch">;
  /** The metadata for an offset that has none of the application's. */
  metadataOf?(feed: PartitionFeed): string;
  /** The coordinator has stored these offsets. */
  onCommitted?(positions: readonly NextPosition[]): void;
}

export class CommitQueue {
  /** A request has named its topics, so its offsets may have reached a topic that was created again. */
  hasCommittedByName = false;
  readonly #options: CommitQueueOptions;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: CommitQueueOptions) {
    this.#options = options;
  }

  /** What is resolved and not committed yet. */
  uncommitted(partitions: Iterable<PartitionProgress> = this.#options.owned.values()): NextPosition[] {
    return [...partitions]
      .filter(({ isUncommitted }) => isUncommitted)
      .map(({ feed: { topic, partition }, resolved: offset }) => this.positionOf({ topic, partition, offset }));
  }

  /** With the leader epoch and the topic id, where this member knows them. */
  positionOf(next: NextOffset): NextPosition {
    const feed = this.#options.owned.get(partitionName(next))?.feed;
    const metadata = next.metadata || (feed && this.#options.metadataOf?.(feed)) || "";
    return { ...next, metadata, leaderEpoch: feed?.positionAt(next.offset).leaderEpoch ?? -1, topicId: feed?.topicId };
  }

  /**
   * `positions` is read when it is this commit's turn. Resolves with those that were rejected, as of deleted topics.
   */
  commit(positions: () => readonly NextPosition[], timeoutMs: number): Promise<NextPosition[]> {
    const committed = this.#last.then(() => this.#send(positions(), timeoutMs));
    this.#last = committed.catch(() => {});
    return committed;
  }

  async settled(): Promise<void> {
    await this.#last;
  }

  async #send(positions: readonly NextPosition[], timeoutMs: number): Promise<NextPosition[]> {
    const { coordinator, settings, owned, member, onCommitted } = this.#options;
    // A partition may be revoked and assigned again before the response.
    const owners = positions.map((each) => owned.get(partitionName(each)));
    const unknownIds = await commit(coordinator, settings, member(), positions, timeoutMs, () => {
      this.hasCommittedByName = true;
    });
    const isRejected = ({ topicId = "" }: NextPosition): boolean => unknownIds.includes(topicId);
    for (const [at, each] of positions.entries()) {
      if (!isRejected(each) && each.topicId === owners[at]?.feed.topicId) owners[at]?.setCommitted(each);
    }
    onCommitted?.(positions.filter((each) => !isRejected(each)));
    return positions.filter(isRejected);
  }
}
