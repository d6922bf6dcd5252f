/** The share partitions that this broker leads, by group. Each is created by its first fetch. */
import { NameMap } from "../../../../base/name-map.ts";
import type { Clock, Logger } from "../../../../base/ports.ts";
import type { Replica } from "../../partition/replica.ts";
import type { DeadLetterTopics } from "../dead-letter-topics.ts";
import type { SharePersister } from "../persister.ts";
import type { Acknowledgement } from "./acknowledge.ts";
import { LedPartition } from "./led-partition.ts";
import type { ShareRules } from "./rules.ts";

export interface LedPartitionsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly persister: SharePersister;
  readonly deadLetterTopics: DeadLetterTopics;
  /** @throws KafkaError if this broker has no such replica */
  readonly replicaOf: (topic: string, partition: number) => Replica;
  readonly rulesOf: (groupId: string) => ShareRules;
}

export interface TopicIdPartition {
  readonly topicId: string;
  readonly partition: number;
}

const keyOf = ({ topicId, partition }: TopicIdPartition): string => `${partition}:${topicId}`;

export class LedPartitions {
  /** The records whose acknowledgement has succeeded since startup, by acknowledge type. */
  readonly acknowledged = new Map<number, number>();
  private readonly options: LedPartitionsOptions;
  private readonly groups = new NameMap<Map<string, LedPartition>>();
  /** Partitions of groups without a session here, which are still writing dead letters. */
  private readonly draining = new Set<LedPartition>();

  constructor(options: LedPartitionsOptions) {
    this.options = options;
  }

  *all(): Iterable<LedPartition> {
    for (const partitions of this.groups.values()) yield* partitions.values();
  }

  /** Undefined if no member has fetched from it under the current leadership. */
  get(groupId: string, partition: TopicIdPartition): LedPartition | undefined {
    const led = this.groups.get(groupId)?.get(keyOf(partition));
    return led?.isCurrent === true ? led : undefined;
  }

  /** @throws KafkaError if this broker is not the leader */
  open(groupId: string, topic: string, partition: number): LedPartition {
    const { rulesOf, replicaOf, ...shared } = this.options;
    const replica = replicaOf(topic, partition);
    replica.checkLeader();
    const known = this.groups.get(groupId)?.get(keyOf(replica));
    if (known?.isCurrent === true && known.replica === replica) return known;
    if (known !== undefined) this.forget(known);
    const rules = (): ShareRules => rulesOf(groupId);
    const onFenced = (fenced: LedPartition): void => this.forget(fenced);
    const predecessor = this.draining.values().find((each) => each.replica === replica && each.groupId === groupId);
    const led = new LedPartition(groupId, replica, { ...shared, rules, onFenced }, predecessor);
    const partitions = this.groups.get(groupId) ?? new Map<string, LedPartition>();
    this.groups.set(groupId, partitions.set(keyOf(replica), led));
    void led.loaded.then(() => {
      if (led.failure !== null) this.forget(led); // the next fetch tries again
    });
    return led;
  }

  countAcknowledged(batches: readonly Acknowledgement[]): void {
    for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
      const records = types.length === 1 ? lastOffset - firstOffset + 1 : 1;
      for (const type of types) this.acknowledged.set(type, (this.acknowledged.get(type) ?? 0) + records);
    }
  }

  /** The next fetch reloads the state. */
  private forget(led: LedPartition): void {
    led.stopDeadLetters();
    this.remove(led);
  }

  private remove(led: LedPartition): void {
    led.end();
    const partitions = this.groups.get(led.groupId);
    const key = keyOf(led.replica);
    if (partitions?.get(key) !== led) return;
    partitions.delete(key);
    if (partitions.size === 0) this.groups.delete(led.groupId);
  }

  /** Releases the records of a member whose session has ended. Resolves when the writes have completed or failed. */
  async release(groupId: string, memberId: string): Promise<void> {
    const partitions = this.groups.get(groupId)?.values() ?? [];
    await Promise.allSettled(Array.from(partitions, (led) => led.release(memberId)));
  }

  /** Called when the group's last session on this broker has ended. */
  forgetGroup(groupId: string): void {
    for (const led of [...(this.groups.get(groupId)?.values() ?? [])]) {
      this.remove(led);
      if (!led.isWritingDeadLetters) continue;
      this.draining.add(led);
      void led.deadLettersDrained().then(() => this.draining.delete(led));
    }
  }

  /** Drops the partitions whose leadership has changed. */
  rolesChanged(): void {
    for (const led of [...this.all()]) if (!led.isCurrent) this.forget(led);
  }

  close(): void {
    for (const led of [...this.all(), ...this.draining]) this.forget(led);
  }
}
