/** A consumer's session as the transactions see it that send its offsets. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { TopicPartition } from "../../admin/topics.ts";
import { fetchCommitted } from "../../consumer/committed-offsets.ts";
import type { GroupConsumer } from "../../consumer/group-consumer.ts";
import { partitionName } from "../../topic-partitions.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import type { LocalMember, PartitionOffset } from "../local-members.ts";
import { protocolError } from "../translate-errors.ts";
import type { HandlerHost } from "./handlers.ts";
import type { OwnedPartition } from "./owned-partition.ts";

export interface TransactionMemberOptions {
  readonly host: HandlerHost;
  readonly group: GroupConsumer;
  readonly topics: { has(topic: string): boolean };
}

export class TransactionMember implements LocalMember {
  readonly groupId: string;
  readonly #options: TransactionMemberOptions;

  constructor(options: TransactionMemberOptions) {
    this.groupId = options.group.settings.groupId;
    this.#options = options;
  }

  get clusterId(): string | null {
    return this.#options.host.client.clusterId;
  }

  subscribesTo(topic: string): boolean {
    return this.#options.topics.has(topic);
  }

  owns(partition: TopicPartition): boolean {
    return this.#ownedOf(partition)?.isLost === false;
  }

  handlingSinceMs(partition: TopicPartition): number {
    return this.#ownedOf(partition)?.handlingSinceMs ?? Infinity;
  }

  claim(offsets: readonly PartitionOffset[]): ReturnType<LocalMember["claim"]> {
    const { host, group } = this.#options;
    const { settings, membership } = group;
    if (host.config.concurrency !== undefined || host.retryTopics !== null) {
      throw new KafkaJSNonRetriableError(
        "A transaction cannot send the offsets of a consumer with concurrency or retryTopics, whose messages finish out of order.",
      );
    }
    if (host.config.handlerTimeout !== undefined) {
      throw new KafkaJSNonRetriableError(
        "A transaction cannot send the offsets of a consumer with handlerTimeout: a handler that has timed out could commit its output beside the next attempt's.",
      );
    }
    const claimed = offsets.map((each) => ({ ...each, owned: this.#ownedOf(each) }));
    // A member that was removed from its group has no generation, and the coordinator checks none without one.
    const requireOwnership = (): void => {
      const lost = claimed.find(({ owned }) => owned === undefined || owned.isLost || owned.hasReadDeletedTopic);
      if (lost === undefined) return;
      const message = `The consumer does not own ${partitionName(lost)} any more; abort the transaction.`;
      throw protocolError(new KafkaError("ILLEGAL_GENERATION", message));
    };
    requireOwnership();
    for (const { owned, offset } of claimed) (owned as OwnedPartition).sentInTransaction(offset);
    const member = {
      groupId: this.groupId,
      instanceId: settings.instanceId,
      memberId: membership.memberId,
      get epoch() {
        requireOwnership();
        return membership.epoch;
      },
    };
    return { member, positions: offsets.map((each) => group.commits.positionOf(each)) };
  }

  /**
   * After a handler: its transaction may have committed although the handler failed, as when the response was lost.
   * Handling the messages again would then repeat the output, so the partition waits for the transaction's outcome.
   */
  followTransaction(owned: OwnedPartition): void {
    const { host, group } = this.#options;
    const { feed, sentOffset, seekCount } = owned;
    if (sentOffset <= feed.offset || owned.isRevoked || !host.isRunning) return;
    const follow = async (): Promise<void> => {
      const committed = (await fetchCommitted(group.coordinator, this.groupId, [feed])).get(partitionName(feed));
      if (owned.seekCount === seekCount) owned.transactionEnded(sentOffset, committed);
    };
    host.hold(owned, follow());
  }

  #ownedOf(partition: TopicPartition): OwnedPartition | undefined {
    return this.#options.host.owned.get(partitionName(partition));
  }
}
