/**
 * Waits until a share group has a start offset in every partition of a member's topics. A leader chooses it at the
 * group's first fetch, so a record that is sent before that may be skipped.
 */
import { type ShareOffset, shareGroupOffsets } from "../admin/share-groups.ts";
import type { Client } from "../client.ts";
import { isOutage } from "../errors.ts";
import { partitionName } from "../topic-partitions.ts";
import type { SharePartition } from "./share-session.ts";
import type { Subscription } from "./subscription.ts";

const CHECK_INTERVAL_MS = 100;
/**
 * Apache Kafka reports no start offset until the partition's first acknowledgement. There a partition counts as started
 * when this many checks in a row have followed a successful fetch.
 */
const UNREPORTED_CHECKS_MAX = 20;

export class ShareStarts {
  /**
   * The partitions without a start offset. The member fetches them even if they are another member's, which may be
   * dead.
   */
  pending: readonly SharePartition[] = [];
  /** By partition name: the checks since its fetches began to succeed. */
  readonly #checkCounts = new Map<string, number>();

  fetched(name: string, hasSucceeded: boolean): void {
    if (!hasSucceeded) this.#checkCounts.delete(name);
    else if (!this.#checkCounts.has(name)) this.#checkCounts.set(name, 0);
  }

  /** `fetch` is called with the partitions that still need a fetch. @throws KafkaError, but not for an outage */
  async wait(
    client: Client,
    groupId: string,
    subscription: Subscription,
    fetch: (partitions: readonly SharePartition[]) => void,
  ): Promise<void> {
    try {
      for (; !client.isClosed; await client.sleep(CHECK_INTERVAL_MS)) {
        const offsets = await shareGroupOffsets(client, groupId).catch((failure: unknown) => {
          if (!isOutage(failure)) throw failure;
          this.#checkCounts.clear();
          return [];
        });
        if (this.#check(subscription, offsets)) return;
        fetch(this.pending.filter((each) => !this.#checkCounts.has(partitionName(each))));
      }
    } finally {
      this.pending = [];
    }
  }

  /** Returns whether all partitions have started. */
  #check({ names, metadata }: Subscription, offsets: readonly ShareOffset[]): boolean {
    const starts = new Map(offsets.map((each) => [partitionName(each), each.startOffset]));
    for (const [name, count] of this.#checkCounts) this.#checkCounts.set(name, count + 1);
    const hasStarted = (name: string): boolean =>
      typeof starts.get(name) === "number" || (this.#checkCounts.get(name) ?? 0) > UNREPORTED_CHECKS_MAX;
    const unstarted = names
      .flatMap((name) => metadata.topics.get(name) ?? [])
      .flatMap(({ name, topicId, partitions }) =>
        partitions.map((_, partition) => ({ topic: name, topicId, partition })),
      )
      .filter((each) => !hasStarted(partitionName(each)));
    // The coordinator lists a partition once it has initialized it. A fetch before that would fail.
    this.pending = unstarted.filter((each) => starts.has(partitionName(each)));
    return unstarted.length === 0;
  }
}
