/**
 * A member of a classic consumer group, for clusters without streams groups. Rebalances are cooperative: the tasks go
 * on, and the leader never assigns a task that another member still claims.
 */
import { code } from "../../../protocol/errors.ts";
import { Heartbeat } from "../../../protocol/generated/heartbeat.ts";
import { JoinGroup, type JoinGroupResponse } from "../../../protocol/generated/join-group.ts";
import { LeaveGroup } from "../../../protocol/generated/leave-group.ts";
import { SyncGroup } from "../../../protocol/generated/sync-group.ts";
import { isError } from "../../client/consumer/membership.ts";
import { assignmentUserData, encodeSubscription } from "../../client/requests/consumer-protocol.ts";
import { assignAsLeader, type ClassicAssignment, fingerprintOf, fromUserData, toUserData } from "./classic-leader.ts";
import {
  type GroupMember,
  type GroupProtocol,
  HEARTBEAT_PURPOSE,
  LEAVE_TIMEOUT_MS,
  NOT_READY_INTERVAL_MS,
} from "./group-member.ts";
import { groupTopology, inputsOf } from "./group-topology.ts";
import { type Layout, prepareTopics } from "./topic-layout.ts";

const PROTOCOL_TYPE = "consumer";
/** A name of our own keeps Java's instances and plain consumers out of the group. */
const PROTOCOL_NAME = "odradek-streams-1";
const NO_GENERATION = -1;
/** The coordinator holds JoinGroup and SyncGroup for up to the rebalance timeout. */
const REBALANCE_MARGIN_MS = 5_000;
/** How often the leader looks for new topics and partitions, unless `metadata.max.age.ms` is lower. */
const WATCH_INTERVAL_MS = 30_000;

export class ClassicProtocol implements GroupProtocol {
  readonly #member: GroupMember;
  #assignment: ClassicAssignment | null = null;
  #mustJoin = true;
  /** The active tasks of the last subscription. */
  #claimed: readonly string[] = [];
  /** Of the leader: the topics as it has assigned them. */
  #layout: Layout | null = null;
  #watchAtMs = 0;

  constructor(member: GroupMember) {
    this.#member = member;
    member.memberId = "";
    member.epoch = NO_GENERATION;
  }

  async step(): Promise<void> {
    try {
      await (this.#mustJoin ? this.#rebalance() : this.#heartbeat());
    } catch (failure) {
      if (isError(failure, "UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION")) {
        this.#member.lose();
        this.#member.epoch = NO_GENERATION;
        if (isError(failure, "UNKNOWN_MEMBER_ID")) this.#member.memberId = "";
      } else if (!isError(failure, "REBALANCE_IN_PROGRESS")) throw failure;
      this.#mustJoin = true;
    }
  }

  /** A static member stays in the group until its session ends, as in Java. */
  async leave(): Promise<void> {
    const { memberId, instanceId, coordinator, options } = this.#member;
    if (memberId === "" || instanceId !== null) return;
    const groupId = options.settings.applicationId;
    const members = [{ memberId, groupInstanceId: null, reason: "the instance is being closed" }];
    await coordinator.send(
      LeaveGroup,
      (version) => (version < 3 ? { groupId, memberId, members: [] } : { groupId, memberId: "", members }),
      (response) => [response],
      { timeoutMs: LEAVE_TIMEOUT_MS, retry: { timeoutMs: LEAVE_TIMEOUT_MS } },
    );
  }

  #identity(): { groupId: string; generationId: number; memberId: string; groupInstanceId: string | null } {
    const { options, epoch, memberId, instanceId } = this.#member;
    return { groupId: options.settings.applicationId, generationId: epoch, memberId, groupInstanceId: instanceId };
  }

  async #rebalance(): Promise<void> {
    const member = this.#member;
    const { options } = member;
    const limits = { purpose: "rebalance", timeoutMs: options.settings.pollIntervalMsMax + REBALANCE_MARGIN_MS };
    const needsMemberId = ({ errorCode }: JoinGroupResponse): boolean => errorCode === code("MEMBER_ID_REQUIRED");
    const join = {
      ...this.#identity(),
      sessionTimeoutMs: options.settings.sessionTimeoutMs,
      rebalanceTimeoutMs: options.settings.pollIntervalMsMax,
      protocolType: PROTOCOL_TYPE,
      protocols: [{ name: PROTOCOL_NAME, metadata: this.#subscription() }],
      reason: null,
    };
    const joined = await member.coordinator.send(
      JoinGroup,
      join,
      (each) => (needsMemberId(each) ? [] : [each]),
      limits,
    );
    member.memberId = joined.memberId;
    if (needsMemberId(joined)) return;
    member.hasJoined = true;
    // In a generation that this member has missed, its tasks may have had other owners.
    if (joined.generationId > member.epoch + 1) member.lose();
    member.epoch = joined.generationId;
    const layout = joined.leader === joined.memberId ? await prepareTopics(options) : null;
    const assignments = layout === null || joined.skipAssignment ? [] : assignAsLeader(options, layout, joined.members);
    const sync = { ...this.#identity(), protocolType: PROTOCOL_TYPE, protocolName: PROTOCOL_NAME, assignments };
    const synced = await member.coordinator.send(SyncGroup, sync, (response) => [response], limits);
    const assignment = fromUserData<ClassicAssignment>(assignmentUserData(synced.assignment));
    if (assignment === null) return;
    // The coordinator expires the offsets of topics that no subscription names.
    this.#mustJoin = JSON.stringify(assignment.matched) !== JSON.stringify(this.#assignment?.matched ?? {});
    this.#assignment = assignment;
    this.#layout = layout;
    this.#watchAtMs = performance.now() + this.#watchIntervalMs();
    member.hosts = assignment.hosts;
    member.checkStatus(assignment.status);
    member.assign(assignment);
  }

  /** The generation makes it differ from the last one, or the coordinator would not rebalance for a follower. */
  #subscription(): Uint8Array {
    const { options, owned, epoch: generation } = this.#member;
    const { plan, settings } = options;
    const topics = groupTopology(plan, settings, this.#assignment?.matched).subtopologies.flatMap(inputsOf);
    this.#claimed = this.#member.claims.active;
    const tasks = { active: this.#claimed, standby: owned.standby, stored: options.storedTasks() };
    const userData = toUserData({ ...tasks, generation, fingerprint: fingerprintOf(plan), server: settings.server });
    return encodeSubscription(topics, [], generation, null, userData);
  }

  async #heartbeat(): Promise<void> {
    const { coordinator, signal, options } = this.#member;
    const { status } = this.#assignment as ClassicAssignment;
    const claims = new Set(this.#member.claims.active);
    // The task that it has given up is waiting for its new owner.
    if (this.#claimed.some((id) => !claims.has(id))) {
      this.#mustJoin = true;
      return;
    }
    await coordinator.send(Heartbeat, this.#identity(), (response) => [response], { purpose: HEARTBEAT_PURPOSE });
    this.#member.checkStatus(status);
    if (this.#layout !== null && performance.now() >= this.#watchAtMs) void this.#watch(this.#layout);
    await signal.wait(Math.min(options.settings.heartbeatIntervalMs, this.#watchIntervalMs()));
  }

  #watchIntervalMs(): number {
    if (this.#assignment?.status.length) return NOT_READY_INTERVAL_MS;
    const ageMs = this.#member.options.client.properties.int("metadata.max.age.ms", Infinity);
    return Math.max(NOT_READY_INTERVAL_MS, Math.min(ageMs, WATCH_INTERVAL_MS));
  }

  /** Beside the heartbeats. After a failure the next rebalance reports it, or the fetches do. */
  async #watch(assigned: Layout): Promise<void> {
    this.#watchAtMs = Infinity;
    const current = await prepareTopics(this.#member.options).catch(() => assigned);
    this.#watchAtMs = performance.now() + this.#watchIntervalMs();
    if (assigned !== this.#layout || JSON.stringify(current) === JSON.stringify(assigned)) return;
    this.#mustJoin = true;
    this.#member.signal.notify();
  }
}
