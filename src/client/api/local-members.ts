/**
 * The group members of this process. kafkajs's `sendOffsets` names only a group, so a transaction looks here for the
 * member whose offsets it sends. With that member's generation, the coordinator can fence it (KIP-447).
 */
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import type { ClientPorts } from "../client.ts";
import type { GroupMember, NextOffset } from "../requests/group-offsets.ts";
import { KafkaJSNonRetriableError } from "./errors.ts";
import { contextVariable } from "./platform.ts";

export type PartitionOffset = TopicPartition & { readonly offset: number };

export interface LocalMember {
  readonly groupId: string;
  readonly clusterId: string | null;
  subscribesTo(topic: string): boolean;
  owns(partition: TopicPartition): boolean;
  /** When the running handler of this partition began; Infinity if there is none. */
  handlingSinceMs(partition: TopicPartition): number;
  /** What a transaction commits for these offsets. It and the member's `epoch` throw once a partition is lost. */
  claim(offsets: readonly PartitionOffset[]): { member: GroupMember; positions: NextOffset[] };
}

export class LocalMembers {
  readonly #members = new Set<LocalMember>();
  /** By public consumer: the member of its last session. */
  readonly #ofConsumer = new WeakMap<object, LocalMember>();
  readonly #caller = contextVariable<LocalMember>();

  /** A consumer has begun a session. */
  add(consumer: object, member: LocalMember): void {
    this.#members.add(member);
    this.#ofConsumer.set(consumer, member);
  }

  remove(member: LocalMember): void {
    this.#members.delete(member);
  }

  /**
   * Runs a handler. If another member of this process has lost the partition but still handles it, the two handlers
   * must be told apart, so this one is marked. Marking all of them would slow down every promise of the process.
   */
  runHandler<Result>(member: LocalMember, partition: TopicPartition, handle: () => Result): Result {
    for (const other of this.#members) {
      const isRival = other !== member && other.groupId === member.groupId;
      if (isRival && other.handlingSinceMs(partition) < Infinity) return this.#caller.run(member, handle);
    }
    return handle();
  }

  /** @throws KafkaJSNonRetriableError */
  of(consumer: object, groupId: string | undefined): LocalMember {
    const member = this.#ofConsumer.get(consumer);
    if (member === undefined) throw new KafkaJSNonRetriableError("Invalid consumer: it must be a running consumer.");
    if (groupId === undefined || groupId === member.groupId) return member;
    throw new KafkaJSNonRetriableError(`The consumer is in the group ${member.groupId}, and not in ${groupId}.`);
  }

  /** The member that has read these partitions. Null if no member in this process subscribes to them. */
  find(clusterId: string | null, groupId: string, partitions: readonly TopicPartition[]): LocalMember | null {
    const members = [...this.#members].filter(
      (each) =>
        each.groupId === groupId &&
        each.clusterId === clusterId &&
        partitions.some(({ topic }) => each.subscribesTo(topic)),
    );
    const sinceMs = (member: LocalMember): number =>
      Math.min(...partitions.map((partition) => member.handlingSinceMs(partition)));
    const handling = members.filter((each) => sinceMs(each) < Infinity).sort((a, b) => sinceMs(a) - sinceMs(b));
    const caller = this.#caller.getStore();
    if (caller !== undefined && handling.includes(caller)) return caller;
    // Of several handlers, only the one that began first has no mark.
    const owner = members.find((each) => partitions.some((partition) => each.owns(partition)));
    return handling[0] ?? owner ?? members[0] ?? null;
  }
}

/** An application may give its producer and its consumer a `Kafka` each, so these belong to the process. */
const processMembers = new LocalMembers();

/** A `Kafka` with ports of its own stands for a process of the simulator. */
export function localMembersOf(ownPorts: ClientPorts | undefined): LocalMembers {
  return ownPorts === undefined ? processMembers : new LocalMembers();
}
