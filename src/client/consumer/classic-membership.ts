/** A member of a group with the classic protocol: JoinGroup, SyncGroup and Heartbeat, eager or cooperative. */

import { code } from "../../../protocol/errors.ts";
import { Heartbeat } from "../../../protocol/generated/heartbeat.ts";
import { JoinGroup, type JoinGroupResponse } from "../../../protocol/generated/join-group.ts";
import { LeaveGroup } from "../../../protocol/generated/leave-group.ts";
import { SyncGroup, type SyncGroupRequestAssignment } from "../../../protocol/generated/sync-group.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { Client } from "../client.ts";
import type { CoordinatorConnection } from "../coordinator-connection.ts";
import { ClientError } from "../errors.ts";
import {
  decodeAssignment,
  decodeSubscriber,
  encodeAssignment,
  encodeSubscription,
} from "../requests/consumer-protocol.ts";
import { partitionName } from "../topic-partitions.ts";
import { assign } from "./assignors.ts";
import {
  type AssignmentListener,
  isError,
  keepingSession,
  type Membership,
  MISSING_TOPIC_INTERVAL_MS,
} from "./membership.ts";
import { CLOSE_TIMEOUT_MS, type GroupSettings } from "./settings.ts";
import type { Subscription } from "./subscription.ts";

const PROTOCOL_TYPE = "consumer";
/** The coordinator holds JoinGroup and SyncGroup for up to the rebalance timeout. */
const REBALANCE_MARGIN_MS = 5_000;

export class ClassicMembership implements Membership {
  memberId = "";
  epoch = -1;
  generation: NonNullable<Membership["generation"]> | null = null;
  readonly #client: Client;
  readonly #coordinator: CoordinatorConnection;
  readonly #settings: GroupSettings;
  readonly #subscription: Subscription;
  readonly #listener: AssignmentListener;
  #owned: readonly TopicPartition[] = [];
  /** As the leader: the topics of all members, with the partition counts that were assigned. */
  #assignedCounts: ReadonlyMap<string, number> = new Map();
  #hasLeft = false;

  constructor(
    client: Client,
    coordinator: CoordinatorConnection,
    settings: GroupSettings,
    subscription: Subscription,
    listener: AssignmentListener,
  ) {
    this.#client = client;
    this.#coordinator = coordinator;
    this.#settings = settings;
    this.#subscription = subscription;
    this.#listener = listener;
  }

  async run(): Promise<void> {
    await this.#subscription.refresh();
    while (!this.#hasLeft) {
      try {
        const names = this.#subscription.names;
        if (await this.#rebalance(names)) await this.#heartbeatWhileStable(names);
      } catch (failure) {
        if (isError(failure, "UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION")) {
          if (isError(failure, "UNKNOWN_MEMBER_ID")) this.memberId = "";
          this.epoch = -1;
          await this.#revoke(this.#owned, true);
        } else if (isError(failure, "REBALANCE_IN_PROGRESS")) this.#listener.rebalancing?.();
        else throw failure;
      }
    }
  }

  /** A static member stays in the group until its session ends, as in Java. */
  async leave(): Promise<void> {
    const { groupId, instanceId } = this.#settings;
    const { memberId } = this;
    this.#hasLeft = true;
    if (memberId === "" || instanceId !== null) return;
    const members = [{ memberId, groupInstanceId: null, reason: "the consumer is being closed" }];
    await this.#coordinator.send(
      LeaveGroup,
      (version) => (version < 3 ? { groupId, memberId, members: [] } : { groupId, memberId: "", members }),
      (response) => [response],
      { timeoutMs: CLOSE_TIMEOUT_MS, retry: { timeoutMs: 0 } },
    );
  }

  /** False if another round must follow at once. */
  async #rebalance(names: readonly string[]): Promise<boolean> {
    const { groupId, instanceId: groupInstanceId, assignors, rebalanceTimeoutMs } = this.#settings;
    if (!assignors.every(({ isCooperative }) => isCooperative)) await this.#revoke(this.#owned, false);
    if (this.#hasLeft) return false;
    const options = { purpose: "rebalance", timeoutMs: rebalanceTimeoutMs + REBALANCE_MARGIN_MS };
    const needsMemberId = ({ errorCode }: JoinGroupResponse): boolean => errorCode === code("MEMBER_ID_REQUIRED");
    const metadata = encodeSubscription(names, this.#owned, this.epoch, this.#settings.rackId);
    const join = {
      groupId,
      sessionTimeoutMs: this.#settings.sessionTimeoutMs,
      rebalanceTimeoutMs,
      memberId: this.memberId,
      groupInstanceId,
      protocolType: PROTOCOL_TYPE,
      protocols: assignors.map((each) => ({
        name: each.name,
        metadata: "subscription" in each ? each.subscription(names) : metadata,
      })),
      reason: null,
    };
    const joined = await this.#coordinator.send(
      JoinGroup,
      join,
      (each) => (needsMemberId(each) ? [] : [each]),
      options,
    );
    this.memberId = joined.memberId;
    if (needsMemberId(joined)) return false;
    this.epoch = joined.generationId;
    this.generation = { leaderId: joined.leader, protocolName: joined.protocolName ?? "" };
    const sync = {
      groupId,
      generationId: this.epoch,
      memberId: this.memberId,
      groupInstanceId,
      protocolType: PROTOCOL_TYPE,
      protocolName: joined.protocolName,
      assignments: await this.#assignAsLeader(joined),
    };
    const sentMs = this.#client.ports.clock.ticksMs();
    const synced = await this.#coordinator.send(SyncGroup, sync, (response) => [response], options);
    this.#listener.renewed?.(sentMs);
    // An application's own assignor may name a partition twice.
    const target = [
      ...new Map(decodeAssignment(synced.assignment).map((each) => [partitionName(each), each])).values(),
    ];
    const removed = without(this.#owned, target);
    await this.#revoke(removed, false);
    await this.#keepingSession(this.#listener.assigned(without(target, this.#owned)));
    this.#owned = target;
    return removed.length === 0;
  }

  async #assignAsLeader(joined: JoinGroupResponse): Promise<SyncGroupRequestAssignment[]> {
    this.#assignedCounts = new Map();
    if (joined.leader !== joined.memberId) return [];
    const assignor = this.#settings.assignors.find(({ name }) => name === joined.protocolName);
    if (assignor === undefined) throw new ClientError(`The group chose the unknown assignor ${joined.protocolName}.`);
    const members = joined.members.map(decodeSubscriber);
    const topics = [...new Set(members.flatMap((member) => member.topics))];
    await this.#subscription.refresh(topics);
    this.#assignedCounts = new Map(topics.map((topic) => [topic, this.#partitionCount(topic)]));
    if (joined.skipAssignment) return [];
    if ("assign" in assignor) return assignor.assign(joined.members, topics);
    return [...assign(assignor, members, this.#assignedCounts)].map(([{ memberId }, partitions]) => ({
      memberId,
      assignment: encodeAssignment(partitions),
    }));
  }

  /** Returns when the subscription or, for the leader, a partition count changes. Throws when the group rebalances. */
  async #heartbeatWhileStable(names: readonly string[]): Promise<void> {
    const { heartbeatIntervalMs } = this.#settings;
    const subscription = this.#subscription;
    const counts = [...this.#assignedCounts];
    while (`${subscription.names}` === `${names}` && counts.every(([topic, n]) => this.#partitionCount(topic) === n)) {
      const isIncomplete = subscription.hasMissingTopics || counts.some(([, count]) => count === 0);
      await this.#client.sleep(Math.min(heartbeatIntervalMs, isIncomplete ? MISSING_TOPIC_INTERVAL_MS : Infinity));
      if (this.#hasLeft) return;
      await this.#heartbeat();
      if (isIncomplete || subscription.metadata.isStale) await subscription.refresh(counts.map(([topic]) => topic));
    }
  }

  #partitionCount(topic: string): number {
    return this.#subscription.metadata.topics.get(topic)?.partitions.length ?? 0;
  }

  async #revoke(partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    if (partitions.length === 0) return;
    this.#owned = without(this.#owned, partitions);
    const revoked = this.#listener.revoked(partitions, isLost);
    await (isLost ? revoked : this.#keepingSession(revoked));
  }

  #keepingSession(work: Promise<void>): Promise<void> {
    if (!this.#listener.keepsSession) return work;
    const { heartbeatIntervalMs: intervalMs, rebalanceTimeoutMs: timeoutMs } = this.#settings;
    return keepingSession(work, this.#client, { intervalMs, timeoutMs }, async () => {
      if (!this.#hasLeft) await this.#heartbeat();
    });
  }

  async #heartbeat(): Promise<void> {
    const { groupId, instanceId: groupInstanceId } = this.#settings;
    const request = { groupId, generationId: this.epoch, memberId: this.memberId, groupInstanceId };
    const sentMs = this.#client.ports.clock.ticksMs();
    await this.#coordinator.send(Heartbeat, request, (response) => [response]);
    this.#listener.renewed?.(sentMs);
  }
}

function without(partitions: readonly TopicPartition[], others: readonly TopicPartition[]): TopicPartition[] {
  const keys = new Set(others.map(partitionName));
  return partitions.filter((partition) => !keys.has(partitionName(partition)));
}
