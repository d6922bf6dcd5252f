/**
 * A member of a classic consumer group, for clusters without streams groups. Rebalances are cooperative: the tasks go
 * on, and the leader never assigns a task that another member still claims.
 */
import { ClassicGroup, NO_GENERATION } from "../../client/consumer/classic-group.ts";
import { assignmentUserData, encodeSubscription } from "../../client/requests/consumer-protocol.ts";
import { assignAsLeader, type ClassicAssignment, fingerprintOf, fromUserData, toUserData } from "./classic-leader.ts";
import {
  type GroupMember,
  type GroupProtocol,
  HEARTBEAT_PURPOSE,
  LEAVE_LIMITS,
  MOVING_INTERVAL_MS,
  NOT_READY_INTERVAL_MS,
} from "./group-member.ts";
import { groupTopology, inputsOf } from "./group-topology.ts";
import { type Layout, prepareTopics } from "./topic-layout.ts";

/** A name of our own keeps Java's instances and plain consumers out of the group. */
const PROTOCOL_NAME = "odradek-streams-1";
/** How often the leader looks for new topics and partitions, unless `metadata.max.age.ms` is lower. */
const WATCH_INTERVAL_MS = 30_000;

export class ClassicProtocol implements GroupProtocol {
  readonly #member: GroupMember;
  readonly #group: ClassicGroup;
  #assignment: ClassicAssignment | null = null;
  #mustJoin = true;
  /** The active tasks of the last subscription. */
  #claimed: readonly string[] = [];
  /** The standbys that had caught up by the last subscription. */
  #warm: readonly string[] = [];
  /** Of the leader: the topics as it has assigned them. */
  #layout: Layout | null = null;
  #watchAtMs = 0;

  constructor(member: GroupMember) {
    const { applicationId: groupId, sessionTimeoutMs, pollIntervalMsMax: rebalanceTimeoutMs } = member.options.settings;
    const settings = { groupId, instanceId: member.instanceId, sessionTimeoutMs, rebalanceTimeoutMs };
    this.#member = member;
    this.#group = new ClassicGroup(member.coordinator, { ...settings, protocolType: "consumer" }, member);
    member.memberId = "";
    member.epoch = NO_GENERATION;
  }

  async step(): Promise<void> {
    try {
      await (this.#mustJoin ? this.#rebalance() : this.#heartbeat());
    } catch (failure) {
      const cause = this.#group.rejoinCause(failure);
      if (cause === null) throw failure;
      if (cause === "fenced") this.#member.lose();
      this.#mustJoin = true;
    }
  }

  async leave(): Promise<void> {
    await this.#group.leave("the instance is being closed", LEAVE_LIMITS);
  }

  /** If this fails, the member's session ends instead. */
  async giveWay(): Promise<void> {
    await this.#group.leave("the group has another topology", LEAVE_LIMITS, true).catch(() => {});
  }

  async #rebalance(): Promise<void> {
    const member = this.#member;
    const { options, epoch: lastGeneration } = member;
    const protocols = [{ name: PROTOCOL_NAME, metadata: this.#subscription() }];
    let layout: Layout | null = null;
    const synced = await this.#group.rebalance(protocols, async (joined, isLeader) => {
      member.hasJoined = true;
      // In a generation that this member has missed, its tasks may have had other owners.
      if (lastGeneration !== NO_GENERATION && joined.generationId > lastGeneration + 1) member.lose();
      layout = isLeader ? await prepareTopics(options) : null;
      return layout === null || joined.skipAssignment ? [] : assignAsLeader(options, layout, joined.members);
    });
    const assignment = synced && fromUserData<ClassicAssignment>(assignmentUserData(synced.assignment));
    if (assignment === null) return;
    // The coordinator expires the offsets of topics that no subscription names.
    this.#mustJoin = JSON.stringify(assignment.matched) !== JSON.stringify(this.#assignment?.matched ?? {});
    this.#assignment = assignment;
    this.#layout = layout;
    this.#watchAtMs = this.#member.options.ports.clock.ticksMs() + this.#watchIntervalMs();
    member.hosts = assignment.hosts;
    member.checkStatus(assignment.status);
    member.assign(assignment);
  }

  /** The generation makes it differ from the last one, or the coordinator would not rebalance for a follower. */
  #subscription(): Uint8Array {
    const { options, owned, target, epoch: generation } = this.#member;
    const { plan, settings } = options;
    const topics = groupTopology(plan, settings, this.#assignment?.matched).subtopologies.flatMap(inputsOf);
    this.#claimed = this.#member.claims.active;
    const standby = [...owned.standby, ...(target?.warmUp ?? [])];
    this.#warm = standby.filter((id) => this.#member.isWarm(id));
    // A task that is being closed must not be assigned to its owner again.
    const large = (target?.active ?? []).filter((id) => this.#member.isLarge(id));
    const tasks = { active: this.#claimed, standby, large, warm: this.#warm, stored: options.storedTasks() };
    const userData = toUserData({ ...tasks, generation, fingerprint: fingerprintOf(plan), server: settings.server });
    return encodeSubscription(topics, [], generation, null, userData);
  }

  async #heartbeat(): Promise<void> {
    const { signal, options } = this.#member;
    const { status, warmUp = [], isMoving } = this.#assignment as ClassicAssignment;
    const claims = new Set(this.#member.claims.active);
    // The task that it has given up is waiting for its new owner.
    const hasRevoked = this.#claimed.some((id) => !claims.has(id));
    const hasWarmedUp = warmUp.every((id) => this.#member.isWarm(id)) && warmUp.some((id) => !this.#warm.includes(id));
    if (hasRevoked || hasWarmedUp) {
      this.#mustJoin = true;
      return;
    }
    await this.#group.heartbeat({ purpose: HEARTBEAT_PURPOSE });
    this.#member.checkStatus(status);
    if (this.#layout !== null && this.#member.options.ports.clock.ticksMs() >= this.#watchAtMs)
      void this.#watch(this.#layout);
    await signal.wait(
      Math.min(options.settings.heartbeatIntervalMs, isMoving ? MOVING_INTERVAL_MS : this.#watchIntervalMs()),
    );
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
    this.#watchAtMs = this.#member.options.ports.clock.ticksMs() + this.#watchIntervalMs();
    if (assigned !== this.#layout || JSON.stringify(current) === JSON.stringify(assigned)) return;
    this.#mustJoin = true;
    this.#member.signal.notify();
  }
}
